// Every API answers a client without permissions, with DESCRIBE only, and with the permissions that it needs, as Apache Kafka 4.3.1 answers
// with the same ACLs. answers-of-kafka.txt was measured: `UPDATE=1 npm run prove -- differential --permissions`.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ADVERTISED } from '../../../../src/broker/advertised.ts'
import { CreateAcls } from '../../../../src/protocol/api/30-create-acls.ts'
import { RawClient, withNode } from '../../../node/test-node.ts'
import { allowOnly, answersTo } from './answers.ts'
import { QUESTIONS } from './questions.ts'

/** Questions whose answers differ on purpose. */
const DIFFERENT: Readonly<Record<string, string>> = {
  'Metadata v12 that creates a topic': 'the topic is there before the answer',
  'OffsetFetch v8': 'the error of a group is repeated at its partitions, for librdkafka',
  'StreamsGroupTopologyDescriptionUpdate v0': 'Kafka keeps descriptions only with a plugin',
}

/** The question stands in the first line, and its answers in the next ones. */
function byQuestion(text: string): [question: string, answers: string][] {
  return text.split(/\n(?=\S)/).map(part => [part.slice(0, part.indexOf('\n')), part.slice(part.indexOf('\n')).trimEnd()])
}

const kafka = new Map(byQuestion(readFileSync(new URL('./answers-of-kafka.txt', import.meta.url), 'utf8')))
const served = QUESTIONS.filter(({ api }) => ADVERTISED.some(({ apiKey }) => apiKey === api.key))

test('responses depend on permissions as in Apache Kafka', async () => {
  const lines: string[] = []
  await withNode(
    async ({ connect, world }) => {
      const administrator = await connect()
      await administrator.ask(CreateAcls, 3, allowOnly('client'))
      const client = await RawClient.connect(world.env('other-client'), 9092)
      const pause = () => new Promise<void>(resolve => world.env('client').clock.setTimer(10, resolve))
      lines.push(...(await answersTo(served, { administrator, client, host: 'other-client', pause })))
    },
    {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
      'group.initial.rebalance.delay.ms': '0',
    },
  )
  const different = byQuestion(lines.join('\n')).filter(([question, answers]) => kafka.get(question) !== answers)
  const unexpected = different.filter(([question]) => !(question in DIFFERENT))
  expect(unexpected).toEqual(unexpected.map(([question]) => [question, kafka.get(question)]))
  expect(different.map(([question]) => question)).toEqual(Object.keys(DIFFERENT))
})
