/**
 * The package `ottla/node-test`: the `test` of node:test with a Kafka for each test, and assertions.
 * @module ottla/node-test
 */
import { test as base, type TestContext, type TestOptions } from 'node:test'
import { holdProcessFor } from '../../env/real/hold.ts'
import { otherRuntime } from '../../env/real/process.ts'
import { processWide } from '../../env/real/process-wide.ts'
import { needsEmbeddedCluster } from '../../products/testing/fixtures/test-bed.ts'
import { beginTest, type KafkaFixtures } from '../../products/testing/fixtures/with-kafka.ts'
import type { KafkaTestOptions } from '../../products/testing/fixtures/worker-cluster.ts'

export { assertCommitted, assertEachOnce, assertLag, assertRecords } from '../../products/testing/fixtures/assertions.ts'
export type { TestLogin } from '../../products/testing/fixtures/client-access.ts'
export type { StoredParts, TestRecord } from '../../products/testing/fixtures/record-reader.ts'
export type { PatienceOptions, SendOptions, TestKafka, TopicOptions } from '../../products/testing/fixtures/test-kafka.ts'
export { storedParts } from '../../products/testing/fixtures/test-kafka.ts'
export type { TestValue } from '../../products/testing/fixtures/values.ts'
export { type KafkaFixtures, startKafka } from '../../products/testing/fixtures/with-kafka.ts'
export type { KafkaTestOptions } from '../../products/testing/fixtures/worker-cluster.ts'

/**
 * node:test ends a file at once when nothing keeps its process alive, and neither the cluster nor the time limit of a test does.
 * A test without a limit that has waited for this time, with no client at work, hangs.
 */
const IDLE_MS = 10_000
/** Hooks of the file may still close clients after the last test, and kafkajs needs 5 s for that. */
const REMINDER_MS = 8000

/** The body of a test. The second argument is the context of node:test. */
export type TestBody = (fixtures: KafkaFixtures, context: TestContext) => unknown

/** Defines a test. */
export interface DefineTest {
  (name: string, body: TestBody): Promise<void>
  (name: string, options: TestOptions, body: TestBody): Promise<void>
}

/** The `test` of node:test with the fixtures `kafka` and `topic`. */
export interface KafkaTest extends DefineTest {
  readonly only: DefineTest
  readonly skip: DefineTest
  readonly todo: DefineTest
}

/**
 * Returns a `test` with other options, for example with a cluster of three nodes.
 * @example const test = kafkaTest({ nodes: 3 })
 */
export function kafkaTest(options: KafkaTestOptions = {}): KafkaTest {
  const define = (more: TestOptions): DefineTest => {
    return (name: string, ...rest: [TestBody] | [TestOptions, TestBody]) => {
      const [own, body] = rest.length === 1 ? [{}, rest[0]] : rest
      return base(name, { ...own, ...more }, context =>
        run({ options, name, timeoutMs: own.timeout }, body, context).catch(error =>
          needsEmbeddedCluster(error) ? context.skip(error.message) : Promise.reject(error),
        ),
      )
    }
  }
  return Object.assign(define({}), { only: define({ only: true }), skip: define({ skip: true }), todo: define({ todo: true }) })
}

/** The `test` of node:test with the fixtures `kafka` and `topic`. */
export const test: KafkaTest = kafkaTest()

/** Each test ends the one before it on Bun, which tells a test nothing when the time limit of `bun test` is over. */
const LAST_TEST = processWide('last test on Bun 1', (): { end?: () => Promise<void> } => ({}))

async function run(
  {
    options,
    name,
    timeoutMs = IDLE_MS,
  }: { readonly options: KafkaTestOptions; readonly name: string; readonly timeoutMs: number | undefined },
  body: TestBody,
  context: TestContext,
): Promise<void> {
  // A failed clean-up is not the fault of this test.
  await LAST_TEST.end?.().catch(() => undefined)
  const running = await beginTest(options, name)
  const release = holdProcessFor(Number.isFinite(timeoutMs) ? Math.max(timeoutMs, IDLE_MS) : IDLE_MS)
  const end = async () => {
    await running.end().finally(release)
    running.worker.remindAfter(REMINDER_MS)
  }
  if (otherRuntime() === 'Bun') LAST_TEST.end = end
  if (context.signal.aborted) return end()
  // The signal comes when the time is over, and after a hook that failed and kept the later ones from running. The test has failed then.
  context.signal.addEventListener('abort', () => end().catch(error => context.diagnostic(`Kafka was not cleaned up: ${error}`)))
  try {
    await body({ kafka: running.kafka, topic: await running.kafka.createTopic() }, context)
  } finally {
    // Inside `describe`, Deno runs no hooks of the body.
    if (otherRuntime() === 'Deno' && context.fullName !== context.name) await end()
    // The hooks of the body come first: they stop the application, which still commits to the topics then.
    else if (!context.signal.aborted) context.after(end)
  }
}
