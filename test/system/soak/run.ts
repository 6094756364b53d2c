// npm run soak: three real nodes under a mixed load, with a fault every minute. See docs/internals/testing.md.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as after } from 'node:timers/promises'
import { Command } from 'commander'
import { Kafka } from '../../../src/index.ts'
import { CLI } from '../../harness/broker.ts'
import { run } from '../../harness/process.ts'
import { percentile } from '../chaos/gaps.ts'
import type { Nodes } from '../chaos/nodes.ts'
import { pause, type Trial, underLoad } from '../chaos/trial.ts'
import { timeFlushes } from './flushes.ts'
import { growthOf, p99ByMinute, percentileOf, type Sample, type Usage } from './growth.ts'
import { CLUSTER, timeWrites, WORKLOADS } from './workloads.ts'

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
  ['SIGKILL', 2],
  ['SIGSTOP', MEASURED_ID],
  ['SIGTERM', 2],
  ['SIGKILL', 3],
  ['SIGSTOP', 3],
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

const command = new Command('npm run soak --').option('--minutes <count>', 'length of the run', Number, 60)
const { minutes } = command.parse().opts<{ minutes: number }>()
if (!(Number.isInteger(minutes) && minutes >= LEAST_MINUTES)) command.error(`--minutes must be a whole number from ${LEAST_MINUTES}`)

const folder = mkdtempSync(join(tmpdir(), 'ottla-soak-'))
const [archive, usageFile] = [join(folder, 'archive'), join(folder, 'usage')]
const failures: string[] = []
const report = await underLoad(
  {
    ...CLUSTER,
    settings: [...SETTINGS, `archive.address=${archive}`],
    nodeOptions: ['--expose-gc', '--import', new URL(`probe.js?${new URLSearchParams({ file: usageFile })}`, import.meta.url).href],
  },
  play,
)
await run(process.execPath, [CLI, 'archive', 'verify', archive], { timeoutMs: ENDING_MS })
failures.push(...report.failures, ...report.refusals)
const acked = [...report.verdicts.values()].reduce((sum, verdict) => sum + verdict.acked, 0)
console.log([...failures, `${acked} acknowledged records, ${minutes} faults, ${failures.length} failures`].join('\n'))
rmSync(folder, { recursive: true })
process.exit(failures.length === 0 ? 0 : 1)

async function play(trial: Trial): Promise<void> {
  await trial.acksSince(Date.now(), 'before the first fault')
  const [beganMs, beganWallMs, lengthMs] = [performance.now(), Date.now(), minutes * MINUTE_MS]
  const load = { kafka: new Kafka({ bootstrapServers: trial.nodes.bootstrap }), isOver: () => performance.now() > beganMs + lengthMs }
  const latencies: Sample[] = []
  const flushes: Sample[] = []
  const noteIn = (samples: Sample[]) => (sentMs: number, ackedMs: number) => {
    const ofMinuteMs = (sentMs - beganMs) % MINUTE_MS
    if (ofMinuteMs > CALM_MS.from && ofMinuteMs < CALM_MS.to)
      samples.push({ at: (sentMs - beganMs) / lengthMs, value: 1000 * (ackedMs - sentMs) })
  }
  const beside = Promise.all([causeFaults(trial, beganMs), timeFlushes(load, join(folder, 'flushed'), noteIn(flushes))])
  const working = Promise.all([beside, timeWrites(load, noteIn(latencies)), ...WORKLOADS.map(work => work(load))])
  const [, ...counts] = await Promise.race([working, after(lengthMs + ENDING_MS).then(() => assert.fail('a workload is stuck'))])
  await load.kafka.close()
  console.log(counts.join(', '))

  const usages = readFileSync(usageFile, 'utf8')
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as Usage & { atMs: number })
  for (const key of ['memoryKiB', 'files', 'timers'] as const) {
    console.log(`${key} by minute: ${usages.map(usage => usage[key]).join(' ')}`)
    compare(
      key,
      growthOf(
        usages.map(usage => ({ at: (usage.atMs - beganWallMs) / lengthMs, value: usage[key] })),
        percentileOf(0.5),
      ),
    )
  }
  printTimes('bare flush', flushes)
  printTimes('latency', latencies)
  const whole = growthOf(latencies, percentileOf(0.99))
  console.log(`p99 latency in µs, of whole periods: ${whole.early} early, ${whole.late} late`)
  compare('p99 latency in µs', growthOf(latencies, p99ByMinute(minutes)))
}

/** One value for each cycle of the faults, so that a trend can be told from a few bad minutes. */
function printTimes(what: string, samples: readonly Sample[]): void {
  const cycles = Array.from({ length: Math.ceil(minutes / FAULTS.length) }, (_, cycle) =>
    samples.filter(({ at }) => Math.floor((at * minutes) / FAULTS.length) === cycle).map(({ value }) => value),
  )
  for (const rank of [50, 99])
    console.log(`p${rank} ${what} in µs, by ${FAULTS.length} minutes: ${cycles.map(values => percentile(values, rank / 100)).join(' ')}`)
}

function compare(what: string, { early, late, isSteady }: ReturnType<typeof growthOf>): void {
  console.log(`${what}: ${early} early, ${late} late`)
  if (!isSteady) failures.push(`${what} has grown by more than a fifth, or was not measured`)
}

async function causeFaults(trial: Trial, beganMs: number): Promise<void> {
  const until = (ms: number) => pause(Math.max(0, beganMs + ms - performance.now()))
  for (let minute = 0; minute < minutes; minute++) {
    await until(minute * MINUTE_MS)
    await causeFault(trial.nodes, FAULTS[minute % FAULTS.length]!)
    await trial.whole()
    await trial.acksSince(Date.now(), `after the fault of minute ${minute}`)
    await until(minute * MINUTE_MS + CALM_MS.to)
    assert(
      trial.nodes.ids.every(id => trial.nodes.running(id)),
      `a node has exited; ${trial.lastWords()}`,
    )
    trial.nodes.signal(MEASURED_ID, 'SIGUSR2')
  }
}

async function causeFault(nodes: Nodes, [signal, id]: (typeof FAULTS)[number]): Promise<void> {
  if (signal === 'SIGSTOP') nodes.signal(id, signal)
  else await nodes.end(id, signal)
  await pause(FAULT_MS)
  if (signal === 'SIGSTOP') nodes.signal(id, 'SIGCONT')
  else nodes.start(id)
}
