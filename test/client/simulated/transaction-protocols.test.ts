// The client chooses the transaction protocol by the cluster's feature level, and is safe from late requests in both.
import { describe, expect, test } from 'vitest'
import { type Hooks, Kafka } from '../../../src/client/kafka.ts'
import { sleep } from '../../../src/env/env.ts'
import { InitProducerId } from '../../../src/protocol/api/22-init-producer-id.ts'
import { EndTxn } from '../../../src/protocol/api/26-end-txn.ts'
import { TxnOffsetCommit } from '../../../src/protocol/api/28-txn-offset-commit.ts'
import { KafkaError, NETWORK_EXCEPTION, NONE, NOT_COORDINATOR, PRODUCER_FENCED } from '../../../src/protocol/errors.ts'
import { hostOf, withCluster } from '../../node/cluster/test-cluster.ts'
import { type Scene, withNode } from '../../node/test-node.ts'
import { checkLateCase, LATE_CASES } from '../late-transactions.ts'

const BOOTSTRAP = 'broker:9092'
const atLevel = (level: number) => ({ 'initial.feature.levels': `transaction.version=${level}` })

/** A transactional producer. `sent()` returns its transactional requests since the last call. */
async function openProducer({ world }: Scene, hooks: Hooks = {}) {
  const requests: string[] = []
  const observe: Hooks['observe'] = ({ api, version, body }) => {
    const abort = (body as { committed?: boolean }).committed === false ? ' abort' : ''
    if (/Txn|Produce/.test(api.name)) requests.push(/^(Add|Init)/.test(api.name) ? api.name : `${api.name} v${version}${abort}`)
    return () => undefined
  }
  const kafka = new Kafka(world.env('client'), { bootstrapServers: BOOTSTRAP }, undefined, undefined, { observe, ...hooks })
  await kafka.admin().createTopics([{ name: 't', numPartitions: 1 }])
  const producer = kafka.producer({ transactionalId: 't' })
  const consumer = kafka.consumer({ groupId: 'g', autoCommit: false })
  const copy = () =>
    producer.transaction(async tx => {
      await tx.send({ topic: 't', value: 'a' })
      await tx.commitOffsets(consumer, [{ topic: 't', partition: 0, offset: 1 }])
    })
  // The first transaction waits for the internal topics, and repeats requests.
  await copy()
  requests.length = 0
  return { kafka, copy, sent: () => requests.splice(0) }
}

const REQUESTS: Readonly<Record<number, readonly string[]>> = {
  1: ['AddPartitionsToTxn', 'Produce v11', 'AddOffsetsToTxn', 'TxnOffsetCommit v4', 'EndTxn v4'],
  2: ['Produce v13', 'TxnOffsetCommit v5', 'EndTxn v5'],
}

describe.each([1, 2])('with transaction.version %i', level => {
  test.each(LATE_CASES.map(late => [late.name, late] as const))('%s', (_, late) =>
    withNode(({ world }) => checkLateCase(world.env('client'), BOOTSTRAP, 't', late), atLevel(level)),
  )

  test('a transaction sends the requests of that protocol and no others', () =>
    withNode(async scene => {
      const { kafka, copy, sent } = await openProducer(scene)
      await copy()
      expect(sent()).toEqual(REQUESTS[level])
      await kafka.close()
    }, atLevel(level)))

  test('a transaction that is left open is aborted before the producer asks for a new epoch, or Kafka would fence it', () =>
    withNode(async scene => {
      let isCut = false
      const rewriter: Hooks['rewriter'] = {
        request: api => (isCut && api === EndTxn ? Promise.reject(new KafkaError(NETWORK_EXCEPTION)) : undefined),
        response: () => undefined,
      }
      const { kafka, copy, sent } = await openProducer(scene, { rewriter })
      isCut = true
      await expect(copy()).rejects.toThrow('may have been committed')
      isCut = false
      sent()
      await copy()
      expect(sent()).toEqual([`${REQUESTS[level]!.at(-1)} abort`, 'InitProducerId', ...REQUESTS[level]!])
      await kafka.close()
    }, atLevel(level)))

  test('a commit that only gets errors of a coordinator that has lost its role may have been committed', () =>
    withNode(async scene => {
      let hasMoved = false
      const rewriter: Hooks['rewriter'] = {
        request: () => undefined,
        response: (api, body) =>
          hasMoved && api === EndTxn ? Promise.resolve({ ...(body as object), errorCode: NOT_COORDINATOR }) : undefined,
      }
      const { kafka, copy } = await openProducer(scene, { rewriter })
      hasMoved = true
      await expect(copy()).rejects.toThrow('the transaction may have been committed')
      hasMoved = false
      await copy()
      await kafka.close()
    }, atLevel(level)))
})

test('while a late offset may arrive, a transaction of the older protocol repeats its offsets, because Kafka 3 would drop them', () =>
  withNode(async scene => {
    let lostCount = 0
    const rewriter: Hooks['rewriter'] = {
      request: api => (api === TxnOffsetCommit && lostCount-- > 0 ? Promise.reject(new KafkaError(NETWORK_EXCEPTION)) : undefined),
      response: () => undefined,
    }
    const { kafka, copy, sent } = await openProducer(scene, { rewriter })
    lostCount = 1
    await copy()
    expect(sent().slice(-2)).toEqual(['EndTxn v4', 'InitProducerId'])
    await copy()
    expect(sent().slice(-3)).toEqual(['TxnOffsetCommit v4', 'TxnOffsetCommit v4', 'EndTxn v4'])
    await sleep(scene.env.clock, 15 * 60_000)
    await copy()
    expect(sent()).toEqual(REQUESTS[1])
    await kafka.close()
  }, atLevel(1)))

test('a producer goes on when the level rises, and changes the protocol under a new epoch once it has reconnected', () =>
  withNode(async scene => {
    const { kafka, copy, sent } = await openProducer(scene)
    await kafka.admin().upgradeFeatures({ 'transaction.version': 2 })
    await copy()
    expect(sent()).toEqual(REQUESTS[1])
    await scene.restart('cleanly')
    await copy()
    sent()
    await copy()
    expect(sent()).toEqual(['InitProducerId', ...REQUESTS[2]!])
    await kafka.close()
  }, atLevel(1)))

test('a producer goes on after a commit whose response was lost, although its coordinator has restarted since', () =>
  withNode(async scene => {
    let isLost = false
    const rewriter: Hooks['rewriter'] = {
      request: () => undefined,
      response: api => (isLost && api === EndTxn ? Promise.reject(new KafkaError(NETWORK_EXCEPTION)) : undefined),
    }
    const { kafka, copy } = await openProducer(scene, { rewriter })
    isLost = true
    await expect(copy()).rejects.toThrow('may have been committed')
    isLost = false
    await scene.restart('cleanly')
    await copy()
    await kafka.close()
  }, atLevel(2)))

test("a fenced producer does not take its successor's epoch from the response to its abort", () =>
  withNode(async scene => {
    let successor: { readonly producerId: unknown; readonly producerEpoch: number } | undefined
    // As Kafka responds if the successor has the older protocol, and has aborted a transaction.
    const rewriter: Hooks['rewriter'] = {
      request: () => undefined,
      response: (api, body) =>
        successor && api === EndTxn ? Promise.resolve({ ...(body as object), errorCode: NONE, ...successor }) : undefined,
    }
    const { kafka, copy } = await openProducer(scene, { rewriter })
    const request = { transactionalId: 't', transactionTimeoutMs: 60_000 }
    const { producerId, producerEpoch } = await (await scene.connect()).ask(InitProducerId, 4, request)
    successor = { producerId, producerEpoch }
    for (let i = 0; i < 2; i++) await expect(copy()).rejects.toMatchObject({ code: PRODUCER_FENCED })
    await kafka.close()
  }, atLevel(2)))

test('a producer whose transaction has timed out goes on, although its coordinator has restarted since', () =>
  withNode(async scene => {
    const { kafka } = await openProducer(scene)
    const producer = kafka.producer({ transactionalId: 'slow', transactionTimeoutMs: 6000 })
    const write = (pauseMs: number) =>
      producer.transaction(async tx => {
        await tx.send({ topic: 't', value: 'a' })
        await sleep(scene.env.clock, pauseMs)
        await tx.send({ topic: 't', value: 'b' })
      })
    await expect(write(9000)).rejects.toMatchObject({ code: PRODUCER_FENCED })
    await scene.restart('cleanly')
    await write(0)
    await kafka.close()
  }, atLevel(2)))

test("a late refusal of one transaction's offsets does not fence the next transactions", () =>
  withCluster(
    async cluster => {
      const { kafka, clientEnv, world } = cluster
      const producer = kafka.producer({ transactionalId: 'x', transactionTimeoutMs: 10_000 })
      const consumer = kafka.consumer({ groupId: 'g', autoCommit: false })
      const copy = () =>
        producer.transaction(async tx => {
          await tx.send({ topic: 't', value: 'a' })
          await tx.commitOffsets(consumer, [{ topic: 't', partition: 0, offset: 1 }])
        })
      // Node 3 is only the group's coordinator.
      await kafka.admin().createTopics([
        { name: 't', assignments: [[1]] },
        { name: '__transaction_state', assignments: [[1, 2, 3]] },
        { name: '__consumer_offsets', assignments: [[3, 1, 2]] },
      ])
      await copy()
      world.network.partition(['client'], [hostOf(3)])
      void sleep(clientEnv.clock, 12_000).then(() => cluster.heal())
      await expect(copy()).rejects.toThrow(KafkaError)
      for (let i = 0; i < 3; i++) await copy()
    },
    { properties: { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' } },
  ))
