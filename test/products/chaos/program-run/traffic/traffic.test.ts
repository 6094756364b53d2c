import { expect, onTestFinished, test } from 'vitest'
import { Kafka } from '../../../../../src/client/kafka.ts'
import { quietEnv } from '../../../../../src/env/real/network-env.ts'
import { parseSample } from '../../../../../src/products/chaos/program-run/traffic/sample.ts'
import { KafkaTraffic, type SideDoors, type TrafficPlan } from '../../../../../src/products/chaos/program-run/traffic/traffic.ts'
import { startCluster } from '../../../../../src/products/testing/cluster.ts'

/** The outputs are read from `orders` too, so each input is its own result. */
async function open({ doors, ...given }: Partial<TrafficPlan> & { doors?: SideDoors } = {}) {
  const cluster = await startCluster({ nodes: 1 })
  const kafka = new Kafka(quietEnv(), { bootstrapServers: cluster.bootstrapServers })
  await kafka.admin().createTopics([{ name: 'orders', numPartitions: 2 }])
  let last = 482910000
  const plan = {
    sample: parseSample('{"id":1}\n{"id":"A-1"}', ['id']),
    nextNumber: () => ++last,
    out: ['orders'],
    ordered: false,
    ...given,
  }
  const traffic = await KafkaTraffic.open(quietEnv(), cluster.bootstrapServers, plan, doors)
  onTestFinished(async () => {
    await Promise.all([traffic.close(), kafka.close()])
    await cluster.close()
  })
  return { traffic, kafka }
}

test('committed records are outputs, and aborted ones are stored but are none', async () => {
  const { traffic } = await open()
  const [aborted] = await traffic.writeAborted([{ topic: 'orders', partition: 1, line: 0 }])
  const input = await traffic.write({ topic: 'orders', partition: 1, line: 1 })
  expect(aborted).toEqual({ id: '482910001', line: 0, place: { topic: 'orders', partition: 1, offset: 0 } })
  expect(input.id).toBe('A-482910002')
  await expect.poll(() => traffic.outputs()).toEqual([{ id: input.id, place: input.place }])
})

test.each([
  [false, ['482910001', '482910002']],
  [true, ['1', '1']],
])('with ordered %s, the inputs of a partition have the keys %j', async (ordered, keys) => {
  const { traffic, kafka } = await open({ ordered })
  await Promise.all([0, 0].map(line => traffic.write({ topic: 'orders', partition: 0, line })))
  const consumer = kafka.consumer()
  consumer.assign([{ topic: 'orders', partition: 0, position: { offset: 0 } }])
  expect((await consumer.poll({ maxWaitMs: 20_000 })).map(({ key }) => String(key))).toEqual(keys)
})

test('only an input that was accepted counts, once for each line of the check that holds its id', async () => {
  const lines = ['order_id', ' 482910001 ', '482910002', '482910001|paid', '482919999']
  const { traffic } = await open({ doors: { feed: async ({ id }) => id.endsWith('1'), check: async () => lines } })
  expect([await traffic.feed(0), await traffic.feed(0)]).toEqual([[{ id: '482910001', line: 0 }], []])
  expect(await traffic.outputs()).toEqual([{ id: '482910001' }, { id: '482910001' }])
})

test('inputs are encoded, the state has the decoded fields, and a binary key stays one if the input is ordered', async () => {
  const { traffic } = await open({
    sample: parseSample('{"key":{"base64":"AAAABw=="},"value":{"id":7}}', ['id']),
    ordered: true,
    encode: async record => ({ ...record, value: Buffer.from(`!${record.json}`) }),
    decode: async bytes => (String(bytes).startsWith('!') ? bytes!.subarray(1) : Buffer.from(bytes!.toString('hex'))),
  })
  const { id } = await traffic.write({ topic: 'orders', partition: 1, line: 0 })
  await expect.poll(() => traffic.outputs()).toHaveLength(1)
  expect(traffic.state().map(({ fields }) => fields)).toEqual([{ key: '00000002', 'value.id': id }])
})
