// No request holds the event loop, whatever it waits for and whichever budget is used up.
import { describe, expect, test } from 'vitest'
import { ADVERTISED } from '../../../src/broker/advertised.ts'
import { HANDLERS } from '../../../src/broker/api-table.ts'
import { type Parking, park } from '../../../src/broker/fetch/park.ts'
import { sleep } from '../../../src/env/env.ts'
import { COUNTS } from '../../../src/limits/budgets.ts'
import { Fetch } from '../../../src/protocol/api/01-fetch.ts'
import { ShareFetch } from '../../../src/protocol/api/78-share-fetch.ts'
import { NONE } from '../../../src/protocol/errors.ts'
import { FetchWaits } from '../../../src/replication/purgatory.ts'
import { sharing } from '../../coordinators/group/share-group/sharing.ts'
import { batchOf, createTopic, produce, type Scene, withNode } from '../../node/test-node.ts'
import { sampleOf } from '../../protocol/sample-request.ts'

/** A request for this many partitions may not wait when the node awaits too many. */
const PARTITIONS = 101
const LONG_MS = 600_000
const times = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i))

function useUpBudgets({ node }: Scene): void {
  const { responseMemory } = node.broker
  expect(responseMemory.watch(COUNTS.awaitedPartitions.size)).toBe(true)
  const budget = responseMemory.budgetFor(Number.POSITIVE_INFINITY)
  while (responseMemory.allowsOneBatch) budget.reserve(Number.MAX_SAFE_INTEGER)
}

/** No virtual time passes in a loop that keeps its turn. Such a loop fails at the clock, or the test would never end. */
function failEndlessLoops({ env: { clock } }: Scene): void {
  const now = clock.now.bind(clock)
  let [last, polls] = [0, 0]
  clock.now = () => {
    polls = now() === last ? polls + 1 : 0
    last = now()
    if (polls === 100_000) throw new Error('the event loop is held')
    return last
  }
}

/** The sample request, for all partitions of a topic that exists, and with the longest waits. */
function widened(value: unknown, topicId: string, field = ''): unknown {
  if (field === 'partitions' || field === 'partitionData') return times(PARTITIONS, i => numbered((value as unknown[])[0], i))
  if (field === 'forgottenTopicsData') return []
  if (Array.isArray(value)) return value.map(each => widened(each, topicId))
  if (typeof value === 'object' && value !== null && !Buffer.isBuffer(value))
    return Object.fromEntries(Object.entries(value).map(([name, below]) => [name, widened(below, topicId, name)]))
  const waiting = { topicId, maxWaitMs: LONG_MS, timeoutMs: LONG_MS, sessionId: 0, sessionEpoch: -1, shareSessionEpoch: 0 }
  return Reflect.get(waiting, field) ?? value
}

function numbered(partition: unknown, i: number): unknown {
  if (typeof partition === 'number') return i
  const first = { currentLeaderEpoch: -1, lastFetchedEpoch: -1, fetchOffset: 0, acknowledgementBatches: [] }
  return { ...(partition as object), ...first, partition: i, partitionIndex: i, index: i }
}

describe('with the budgets of the node used up', () => {
  test('a timer goes on beside the requests of every API', () =>
    withNode(
      async scene => {
        const admin = await scene.connect()
        failEndlessLoops(scene)
        useUpBudgets(scene)
        const held: string[] = []
        for (const { apiKey, maxVersion } of ADVERTISED) {
          const { api } = HANDLERS.get(apiKey)!
          if (!scene.node.image.topics.has('a')) {
            await createTopic(admin, 'a', { partitions: PARTITIONS })
            await produce(admin, 'a', batchOf('1'))
          }
          const client = await scene.connect()
          client.send(api, maxVersion, widened(sampleOf(api.request), scene.node.image.topics.get('a')!.topicId) as never)
          for (let tick = 0; tick < 20; tick++) await sleep(scene.env.clock, 5)
          if (scene.world.host('broker').lines.some(line => line.includes('the event loop is held'))) held.push(api.name)
          client.close()
        }
        expect(held).toEqual([])
      },
      // The sample requests remove node 1.
      { 'node.id': '7' },
    ))

  test.each([Fetch, ShareFetch])('$name for many partitions gets a response at once', api =>
    withNode(async scene => {
      const client = await scene.connect()
      const { topicId } = await createTopic(client, 'a', { partitions: PARTITIONS })
      failEndlessLoops(scene)
      useUpBudgets(scene)
      const request = { ...(widened(sampleOf(api.request), topicId!) as object), isolationLevel: 0, replicaState: undefined }
      const sentAt = scene.world.now
      expect(await client.ask(api, api.maxVersion, request as never)).toMatchObject({ errorCode: NONE })
      expect(scene.world.now - sentAt).toBeLessThan(100)
    }),
  )

  test('a share fetch for few partitions waits for its time, and gets no records', () =>
    sharing(['1'], async ({ scene, member }) => {
      const a = await member('a')
      await a.beat(0)
      failEndlessLoops(scene)
      useUpBudgets(scene)
      const sentAt = scene.world.now
      expect(await a.fetch({ maxWaitMs: 700 })).toBe('')
      expect(scene.world.now - sentAt).toBeGreaterThanOrEqual(700)
    }))
})

describe('parking', () => {
  const source = { visibleBytes: 0, fetchWaits: new FetchWaits() }
  const watch = { source, visibleBytesAtRead: 0, readBytes: 0, maxBytes: 100 }
  const waiting: Parking = { watches: [watch], minBytes: 1, maxWaitMs: 500 }

  test.each([
    ['enough bytes are there already', { watches: [{ ...watch, readBytes: 1 }] }, false, 'read again'],
    ['no time is left', { maxWaitMs: 0 }, false, 'respond now'],
    ['its time passes', {}, false, 'respond now'],
    ['too many partitions are awaited', { watches: times(COUNTS.awaitedPartitions.size + 1, () => watch) }, false, 'respond now'],
    ['the client has gone', {}, true, 'gone'],
  ])('gives up its turn when %s', (_, parking, closed, expected) =>
    withNode(async ({ node, env }) => {
      const order: string[] = []
      const connection = { closed, onClose: () => () => {} }
      env.clock.turn(() => order.push('other work'))
      order.push(await park(node.broker, { ...waiting, ...parking }, { connection } as never))
      expect(order).toEqual(['other work', expected])
      expect(source.fetchWaits.size).toBe(0)
    }),
  )
})
