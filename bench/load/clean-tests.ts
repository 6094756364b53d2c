// Short tests as in a test suite. Each has a new topic and a new consumer group, and starts and closes the clients of its application.
// With Ottla, the fixture of `ottla/node-test` gives each test its topic, and removes everything afterwards. Apache Kafka runs already, and
// what the tests leave behind stays there. Both get the same client, in a process of its own (clean-tests-child.ts).
// librdkafka's mock cluster is used with librdkafka's client, in one process.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { built, ROOT } from '../../build/root.ts'
import type { Bench } from '../bench.ts'
import { startKafka } from '../peers.ts'
import { median, type PeerName } from '../results.ts'

const exec = promisify(execFile)

export interface CleanTestFigures {
  /** Time of each test in milliseconds. */
  readonly times: readonly number[]
  /** How long the thread of the application works for a test, on average. With Apache Kafka it runs the client alone. */
  readonly busyMs: number
}
/** One test with the mock takes some 3 s, because its groups wait for more members. */
const MOCK_TESTS = 5

export async function benchCleanTests(bench: Bench): Promise<void> {
  const count = bench.quick ? 30 : 300
  const run = async (name: PeerName, build: string, ...bootstrap: string[]) => {
    const { stdout } = await exec(process.execPath, [built('bench/load/clean-tests-child.js'), build, String(count), ...bootstrap])
    const { times, busyMs } = JSON.parse(stdout) as CleanTestFigures
    bench.results.add('clean-tests.kafka', name, median(times))
    bench.results.add('clean-tests.busy', name, busyMs)
    if (name === 'ottla') bench.results.add('clean-tests.mock', name, median(times))
    bench.say(`${name}, median of ${count} tests: ${median(times).toFixed(1)} ms`)
  }
  const { against } = bench
  // With its default, Apache Kafka would hold each new group for 3 s.
  const kafka = bench.peerNames.includes('kafka') ? await startKafka(['group.initial.rebalance.delay.ms=0']) : undefined
  try {
    for (let round = 0; round < bench.rounds(3); round++) {
      await run('ottla', ROOT)
      if (kafka !== undefined) await run('kafka', ROOT, kafka.bootstrap)
      if (against !== undefined) await run('other', against)
    }
  } finally {
    await kafka?.stop()
  }
  if (!bench.inFull || kafka === undefined) return
  const mock = await (await bench.probe()).mockTests(MOCK_TESTS)
  bench.results.add('clean-tests.mock', 'kafka', median(mock))
  bench.say(`librdkafka's mock cluster, median of ${MOCK_TESTS} tests: ${median(mock).toFixed(0)} ms`)
}
