// Other brokers give out producer ids beyond 2^53. Here, the answers of a real node are changed to have such an id.
import { expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import { InitProducerId } from '../../../src/protocol/api/22-init-producer-id.ts'
import { ListTransactions } from '../../../src/protocol/api/66-list-transactions.ts'
import { decodeResponse, encodeResponse } from '../../../src/protocol/message.ts'
import type { Api, ResponseOf } from '../../../src/protocol/schema.ts'
import { withNode } from '../../node/test-node.ts'
import { BrokenBroker } from './broken-broker.ts'

const WIDE_ID = 2n ** 62n + 1n

function withAnswer<A extends Api>(api: A, body: ResponseOf<A>, run: (kafka: Kafka) => Promise<void>): Promise<void> {
  return withNode(
    async ({ world }) => {
      const broker = await BrokenBroker.listen(world.env('before'), { host: 'before', port: 9092 })
      broker.node = { host: 'broker', port: 9092 }
      broker.damage(api, (frame, version) => {
        const { correlationId } = decodeResponse(api, version, frame.subarray(4))
        return { bytes: Buffer.concat(encodeResponse(api, version, correlationId, body)) }
      })
      const kafka = new Kafka(world.env('client'), { bootstrapServers: 'before:9092' })
      await run(kafka)
      await kafka.close()
      await broker.close()
    },
    { 'advertised.listeners': 'PLAINTEXT://before:9092' },
  )
}

test('a producer writes its batches with an id beyond 2^53, which our broker refuses by name', () =>
  withAnswer(InitProducerId, { errorCode: 0, producerId: WIDE_ID, producerEpoch: 0 }, async kafka => {
    await expect(kafka.producer().send({ topic: 't', value: 'x' })).rejects.toThrow(`producer id ${WIDE_ID} is beyond 2^53`)
  }))

test('the admin client lists a producer id beyond 2^53 with its exact digits, and a smaller one without them', () => {
  const transactionStates = [
    { transactionalId: 'a', producerId: WIDE_ID, transactionState: 'Ongoing' },
    { transactionalId: 'b', producerId: 7, transactionState: 'Ongoing' },
  ]
  return withAnswer(ListTransactions, { errorCode: 0, unknownStateFilters: [], transactionStates }, async kafka => {
    const common = { state: 'Ongoing', coordinatorId: expect.any(Number) }
    expect(await kafka.admin().listTransactions()).toStrictEqual([
      { ...common, transactionalId: 'a', producerId: 2 ** 62, exactProducerId: '4611686018427387905' },
      { ...common, transactionalId: 'b', producerId: 7 },
    ])
  })
})
