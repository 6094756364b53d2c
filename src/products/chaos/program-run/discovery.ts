// A short run for a user who has named no topics: it finds those that the program reads and writes.
// A consumer fetches only from a topic that exists, so each topic that the program asks for is created.
import { RealClock } from '../../../env/real/clock.ts'
import { holdWhile } from '../../../env/real/hold.ts'
import { KafkaError } from '../../../protocol/errors.ts'
import type { World } from '../../testing/embedded/machines.ts'
import { type AddressProblems, addressProblemsIn } from '../story/addresses.ts'
import { readable, withoutRepeats } from '../story/output.ts'
import { seenOf } from '../story/seen.ts'
import { crashLoopOf, readsOnlyFirstPartition } from './beginning.ts'
import { createTopic, PARTITIONS } from './cluster.ts'
import { type ExperimentResult, WITHOUT_FAULTS } from './result.ts'
import type { OpenSubject, RunSettings } from './subject.ts'
import { Testbed } from './testbed.ts'
import { STUCK_MS } from './verdict.ts'

export type Discovery = Pick<RunSettings, 'in' | 'out' | 'onePartition'> & Pick<ExperimentResult, 'output' | 'brokersSaw'> & AddressProblems

/** The program gets an input in each of these rounds. */
const ROUNDS = 20
const ROUND_MS = 300
const OUTPUT_LINES = 10
const GRACE_MS = 3000
/** The topics of Kafka itself, and those of Kafka Streams. */
const INTERNAL = /^__|-(changelog|repartition)$/

export function discoverTopics(settings: RunSettings, open: OpenSubject, signal?: AbortSignal, world?: World): Promise<Discovery> {
  return holdWhile(async () => {
    const clock = world?.clock ?? new RealClock()
    const testbed = await Testbed.open({
      clock,
      world,
      // A topic that the program creates by asking for it must also show which partitions the program reads.
      settings: { ...settings, config: { 'num.partitions': String(PARTITIONS.length), ...settings.config } },
      open,
      signal,
      profile: undefined,
      layout: undefined,
      job: 1,
      experiment: WITHOUT_FAULTS,
      onWait() {},
    })
    try {
      return await observe(testbed)
    } finally {
      await testbed.close(signal?.aborted ? 0 : GRACE_MS)
    }
  })
}

async function observe(testbed: Testbed): Promise<Discovery> {
  const { settings, view, traffic, nowMs } = testbed
  const named = (apis: RegExp) =>
    [...new Set(testbed.since(0, 'requests').flatMap(({ api, topics }) => (apis.test(api) ? topics : [])))].filter(
      topic => !INTERNAL.test(topic),
    )
  const [read, written] = [() => named(/^(Share)?Fetch$/).filter(topic => view.topic(topic)), () => named(/^Produce$/)]
  const inputs = () => read().filter(topic => !written().includes(topic))
  testbed.supervisor.start(0)
  for (let round = 0; round < ROUNDS && (round > 0 || nowMs() < (settings.stuckMs ?? STUCK_MS)) && !crashLoopOf(testbed);) {
    // The program may create it at the same time, or its name may be invalid.
    for (const topic of named(/^Metadata$/).filter(name => !view.topic(name)))
      await createTopic(view, topic).catch(error => error instanceof KafkaError || Promise.reject(error))
    await Promise.all(inputs().map(topic => traffic.write({ topic, partition: 0, line: round % settings.lineCount })))
    if (round > 0 || read().length > 0) round++
    await testbed.wait('its requests', ROUND_MS)
  }
  return {
    in: inputs(),
    out: written().filter(topic => !read().includes(topic)),
    onePartition: readsOnlyFirstPartition(testbed),
    output: withoutRepeats(testbed.since(0, 'output'))
      .slice(-OUTPUT_LINES)
      .map(({ text }) => readable(text)),
    brokersSaw: seenOf(testbed.log.events, settings.dependencies),
    ...addressProblemsIn(testbed.log.events),
  }
}
