// Makes each cause of a stalled group on Apache Kafka. The first sentence of `ottla why` must name it.
import assert from 'node:assert/strict'
import { LocalKafka } from '../../harness/apache-kafka.ts'
import { CLI } from '../../harness/broker.ts'
import { Cluster } from '../../harness/cluster.ts'
import { run } from '../../harness/process.ts'
import { scenario } from '../../harness/scenario.ts'
import { CASES, play } from '../../products/operations/why/cases.ts'

export const why = scenario({}, async ({ folder }) => {
  await using cluster = await Cluster.start({ folder, brokers: 1, kafka: await LocalKafka.install({ fetch: true }) })
  await cluster.untilServing()
  for (const [i, each] of Object.values(CASES).entries()) {
    const name = `${each.kind}-${i}`
    const diagnose = async () => {
      const { stdout } = await run(process.execPath, [CLI, 'why', name, '-b', cluster.bootstrap], { expect: 'any' })
      const sentence = String(stdout).split('\n')[0]!
      assert.match(sentence, each.sentence)
      return sentence
    }
    const end = await play(each, cluster.bootstrap, name)
    console.log(await cluster.until(`the cause ${each.kind} is named`, diagnose, 60_000).finally(end))
  }
  return { diagnoses: Object.keys(CASES).length }
})
