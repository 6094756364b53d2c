// An hour under a light, mixed load, with a fault every minute. Memory, open files, timers and latency must not grow.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka } from '../../../../src/index.ts'
import { ottla } from '../../../harness/broker.ts'
import { Cluster } from '../../../harness/cluster.ts'
import { inject, kill, pause, shutDown } from '../../../harness/faults.ts'
import { Load, topicPerClient } from '../../../harness/load.ts'
import { scenario } from '../../../harness/scenario.ts'
import { sleepUntil } from '../../../harness/until.ts'
import { timeWrites, WORKLOADS, type Work } from '../workloads.ts'
import { growthOf, p99ByMinute, percentileOf, type Sample, type Usage } from './growth.ts'

const MINUTE_MS = 60_000
const FAULT_MS = 4000
/** Each minute begins with a fault. Latency counts between these times of it, and usage is measured afterwards. */
const CALM_MS = { from: 20_000, to: 55_000 }
/** In a shorter run, the disk budget is not reached. */
const LEAST_MINUTES = 8
const ENDING_MS = 3 * MINUTE_MS
/** This node is only ever paused, because a restart would hide a leak. */
const MEASURED_ID = 1
const FAULTS = [
  [kill, 2],
  [pause, MEASURED_ID],
  [shutDown, 2],
  [kill, 3],
  [pause, 3],
] as const
/** All that expires does so within the warm-up. */
const SETTINGS = [
  'disk.budget=120MB',
  'offsets.topic.num.partitions=3',
  'transaction.state.log.num.partitions=3',
  'log.retention.check.interval.ms=10000',
  'offsets.retention.minutes=2',
  'offsets.retention.check.interval.ms=30000',
  'transactional.id.expiration.ms=120000',
  'transaction.remove.expired.transaction.cleanup.interval.ms=30000',
  'producer.id.expiration.ms=120000',
  'producer.id.expiration.check.interval.ms=30000',
]

export const leaks = scenario({ minutes: 60 }, async ({ minutes, folder }) => {
  assert(minutes >= LEAST_MINUTES, `--minutes must be at least ${LEAST_MINUTES}`)
  const [archive, usageFile] = [join(folder, 'archive'), join(folder, 'usage')]
  const nodeOptions = ['--expose-gc', '--import', new URL(`probe.js?${new URLSearchParams({ file: usageFile })}`, import.meta.url).href]
  await using cluster = await Cluster.start({ folder, brokers: 3, nodeOptions, settings: [...SETTINGS, `archive.address=${archive}`] })
  await using load = await Load.start(cluster, topicPerClient({ partitions: 3, everyMs: 200 }))
  const beganMs = Date.now()
  const { latencies, flushes } = await runWorkloads(cluster, load, minutes)
  const records = await load.verify()
  await cluster.killAll()
  await ottla(['archive', 'verify', archive], { timeoutMs: ENDING_MS })

  const lines = readFileSync(usageFile, 'utf8').trim().split('\n')
  const usages = lines.map((line): Usage & { atMs: number } => JSON.parse(line))
  const growths = [{ what: 'p99 latency in µs', ...growthOf(latencies, p99ByMinute(minutes)) }]
  for (const what of ['memoryKiB', 'files', 'timers'] as const) {
    console.log(`${what} by minute: ${usages.map(usage => usage[what]).join(' ')}`)
    const samples = usages.map(usage => ({ at: (usage.atMs - beganMs) / (minutes * MINUTE_MS), value: usage[what] }))
    growths.push({ what, ...growthOf(samples, percentileOf(0.5)) })
  }
  printTimes('bare flush', flushes, minutes)
  printTimes('latency', latencies, minutes)
  console.table(growths)
  for (const { what, isSteady } of growths) assert(isSteady, `${what} has grown by more than a fifth, or was not measured`)
  return { records, faults: minutes }
})

/** @returns the times of writes and of bare flushes between the faults, in microseconds */
async function runWorkloads(cluster: Cluster, load: Load, minutes: number): Promise<{ latencies: Sample[]; flushes: Sample[] }> {
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrap })
  const [beganMs, lengthMs] = [performance.now(), minutes * MINUTE_MS]
  const work = { kafka, isOver: () => performance.now() > beganMs + lengthMs }
  const [latencies, flushes]: [Sample[], Sample[]] = [[], []]
  const noteIn = (samples: Sample[]) => (sentMs: number, ackedMs: number) => {
    const ofMinuteMs = (sentMs - beganMs) % MINUTE_MS
    if (ofMinuteMs > CALM_MS.from && ofMinuteMs < CALM_MS.to)
      samples.push({ at: (sentMs - beganMs) / lengthMs, value: 1000 * (ackedMs - sentMs) })
  }
  const beside = Promise.all([injectFaults(cluster, load, minutes), timeFlushes(work, join(cluster.folder, 'flushed'), noteIn(flushes))])
  const working = Promise.all([beside, timeWrites(work, noteIn(latencies)), ...WORKLOADS.map(workload => workload(work))])
  const [, ...done] = await Promise.race([working, sleep(lengthMs + ENDING_MS).then(() => assert.fail('a workload is stuck'))])
  console.log(done.join(', '))
  return { latencies, flushes }
}

async function injectFaults(cluster: Cluster, load: Load, minutes: number): Promise<void> {
  const beganMs = performance.now()
  for (let minute = 0; minute < minutes; minute++) {
    const [fault, node] = FAULTS[minute % FAULTS.length]!
    await sleepUntil(beganMs + minute * MINUTE_MS)
    await inject(cluster, fault, { node, forMs: FAULT_MS })
    await cluster.untilInSync()
    await load.untilAcked()
    await sleepUntil(beganMs + minute * MINUTE_MS + CALM_MS.to)
    cluster.node(MEASURED_ID).signal('SIGUSR2')
  }
}

/** If bare flushes slow down as the cluster's writes do, the machine may be the cause. */
async function timeFlushes({ isOver }: Work, path: string, note: (beganMs: number, endedMs: number) => void): Promise<void> {
  await using file = await open(path, 'a')
  for (; !isOver(); await sleep(100)) {
    const beganMs = performance.now()
    await file.write('a')
    await file.datasync()
    note(beganMs, performance.now())
  }
}

/** One value for each cycle of the faults, so that a trend can be told from a few bad minutes. */
function printTimes(what: string, samples: readonly Sample[], minutes: number): void {
  const cycles = Array.from({ length: Math.ceil(minutes / FAULTS.length) }, (_, cycle) =>
    samples.filter(({ at }) => Math.floor((at * minutes) / FAULTS.length) === cycle),
  )
  for (const rank of [50, 99])
    console.log(`p${rank} ${what} in µs, by ${FAULTS.length} minutes: ${cycles.map(percentileOf(rank / 100)).join(' ')}`)
}
