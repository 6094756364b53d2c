import { expect, test } from 'vitest'
import { ConnectionOrder } from '../../../src/broker/transactions/connection-order.ts'
import { MEMORY } from '../../../src/limits/budgets.ts'

const PRODUCER = { transactionalId: 't', producerId: 7, producerEpoch: 3 }
const [OLD, YOUNG, YOUNGEST] = [{ id: 1 }, { id: 2 }, { id: 3 }]
const newOrder = (maxBytes = 1_000_000) => new ConnectionOrder({ maxBytes })

test('a request is overtaken once a younger connection has carried one of its producer, and stays so', () => {
  const order = newOrder()
  const connections = [OLD, OLD, YOUNG, OLD, OLD, YOUNG]
  expect(connections.map(each => order.isOvertaken('transaction', PRODUCER, each))).toEqual([false, false, false, true, true, false])
})

test.each([
  ['another kind', 'offsets', {}],
  ['another transactional id', 'transaction', { transactionalId: 'u' }],
  ['another producer id', 'transaction', { producerId: 8 }],
  ['a later epoch', 'transaction', { producerEpoch: 4 }],
  ['an earlier epoch', 'transaction', { producerEpoch: 2 }],
] as const)('a request of %s may use an older connection', (_name, kind, difference) => {
  const order = newOrder()
  order.isOvertaken('transaction', PRODUCER, YOUNG)
  expect(order.isOvertaken(kind, { ...PRODUCER, ...difference }, OLD)).toBe(false)
})

test.each([
  ['a fenced epoch', { producerEpoch: 2 }],
  ['an epoch that a restore has undone', { producerEpoch: 9 }],
  ['a former producer id', { producerId: 6 }],
])('a process with %s neither disconnects the present producer nor ends its protection', (_name, difference) => {
  const order = newOrder()
  order.isOvertaken('transaction', PRODUCER, YOUNG)
  order.isOvertaken('transaction', { ...PRODUCER, ...difference }, YOUNGEST)
  expect([OLD, YOUNG].map(each => order.isOvertaken('transaction', PRODUCER, each))).toEqual([true, false])
})

test('a busy producer is not displaced by other producer ids of its transactional id', () => {
  const order = newOrder()
  for (let producerId = 100; producerId < 200; producerId++) {
    order.isOvertaken('transaction', PRODUCER, YOUNG)
    order.isOvertaken('transaction', { ...PRODUCER, producerId }, YOUNGEST)
    expect(order.isOvertaken('transaction', PRODUCER, OLD)).toBe(true)
  }
})

test('any number of producer ids under one transactional id displace no other transactional id', () => {
  const order = newOrder(5000)
  order.isOvertaken('transaction', PRODUCER, YOUNG)
  for (let producerId = 0; producerId < 1000; producerId++)
    order.isOvertaken('transaction', { ...PRODUCER, transactionalId: 'u', producerId }, OLD)
  expect(order.isOvertaken('transaction', PRODUCER, OLD)).toBe(true)
})

test('each older connection must repeat its InitProducerId once', () => {
  const order = newOrder()
  const connections = [YOUNGEST, OLD, YOUNG, OLD, YOUNG]
  expect(connections.map(each => order.mustRepeatInitialization('t', each))).toEqual([false, true, true, false, false])
})

test('a repeated InitProducerId is refused again if it has been overtaken too', () => {
  const order = newOrder()
  const connections = [YOUNG, OLD, YOUNGEST, OLD]
  expect(connections.map(each => order.mustRepeatInitialization('t', each))).toEqual([false, true, false, true])
})

test('beyond the memory budget, the ids that have been idle longest are forgotten', () => {
  const order = newOrder(50_000)
  const of = (letter: string) => ({ ...PRODUCER, transactionalId: letter.repeat(10_000) })
  for (const letter of 'abac') order.isOvertaken('transaction', of(letter), YOUNG)
  expect([...'acb'].map(letter => order.isOvertaken('transaction', of(letter), OLD))).toEqual([true, true, false])
})

test('the default budget holds 4,000 transactional ids whose producers get a new epoch with each transaction', () => {
  const order = newOrder(MEMORY.connectionOrder.size)
  order.isOvertaken('transaction', PRODUCER, YOUNG)
  for (let i = 0; i < 4000; i++) {
    const transactionalId = String(i).padStart(36, 'x')
    for (let epoch = 0; epoch < 20; epoch++) order.isOvertaken('transaction', { ...PRODUCER, transactionalId, producerEpoch: epoch }, OLD)
  }
  expect(order.isOvertaken('transaction', PRODUCER, OLD)).toBe(true)
})

test('markers with a number are accepted once and in order, whichever connection carries them', () => {
  const order = new ConnectionOrder({ maxBytes: 1000 })
  const isOvertaken = (incarnationId: string, connectionId: number, sequence: number) =>
    order.areMarkersOvertaken({ incarnationId, connectionId }, sequence)
  expect([isOvertaken('a', 9, 2), isOvertaken('a', 10, 2), isOvertaken('a', 10, 1), isOvertaken('a', 1, 3)]).toEqual([
    false,
    true,
    true,
    false,
  ])
  // The coordinator has restarted, and a request of its earlier process is still under way.
  expect([isOvertaken('b', 11, 1), isOvertaken('a', 10, 3)]).toEqual([false, true])
})
