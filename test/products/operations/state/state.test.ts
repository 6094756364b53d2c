// The state that facts amount to: a lost quorum, the changes between two polls, and the budget of the rates.
import { expect, test } from 'vitest'
import { withEvents } from '../../../../src/products/operations/state/build/events.ts'
import { withChanges } from '../../../../src/products/operations/state/build/row-index.ts'
import { withRate } from '../../../../src/products/operations/state/build/state.ts'
import type { ClusterChange, RateSeries } from '../../../../src/products/operations/state/cluster-state.ts'
import { broker, type Edit, NOW, partition, polled, quorum, quorumFails } from './examples.ts'

test('without a majority, brokers that do not answer are down although the last one still lists them', () => {
  const { state } = polled([broker(2, { isSilent: true }), broker(3, { isSilent: true }), quorumFails('unreachable')])
  expect(state.quorum).toMatchObject({ leaderId: null, epoch: 5 })
  expect(state.summary).toMatchObject({
    severity: 'critical',
    sentence: expect.stringMatching(/^2 of 3 brokers are down; there is no active controller/),
  })
  expect(state.concerns[0]!.sentence).toMatch(/^Only 1 of 3 voters is up/)
})

const BOTH = ['orders-0', 'orders-1']
const WITHOUT_1 = [broker(1, { isFenced: true }), partition(0, { leaderId: 3, isr: [2, 3] }), partition(1, { isr: [2, 3] })]
const away: Edit = ({ parts }) => Object.assign(parts, { nodes: { problem: { kind: 'unreachable', sentence: 'Nobody answers.' } } })

test.each<[string, Edit[][], ClusterChange[], string[]]>([
  ['nothing', [[], []], [], []],
  [
    'a node dies',
    [[], [...WITHOUT_1, quorum({ leaderId: 2, leaderEpoch: 6 })]],
    [
      { event: 'brokerDown', node: 1 },
      { event: 'quorumLeader', from: 1, to: 2, epoch: 6 },
      { event: 'leader', from: 1, to: 3, partitions: ['orders-0'] },
      { event: 'outOfSync', node: 1, partitions: BOTH },
    ],
    ['Broker 1 is down; broker 3 leads 1 of its partitions.', 'Broker 2 is the active controller, in epoch 6.'],
  ],
  [
    'a node returns',
    [WITHOUT_1, []],
    [
      { event: 'brokerUp', node: 1 },
      { event: 'leader', from: 3, to: 1, partitions: ['orders-0'] },
      { event: 'inSync', node: 1, partitions: BOTH },
    ],
    ['Broker 1 is up again.', 'Leaders have changed: broker 1 leads orders-0.', 'Broker 1 has caught up in 2 partitions.'],
  ],
  [
    'the broker of a voter registers',
    [[({ topics, brokers }) => [topics.clear(), brokers.delete(3)]], [({ topics }) => topics.clear()]],
    [{ event: 'brokerUp', node: 3 }],
    ['Broker 3 is up again.'],
  ],
  ['a broker falls silent', [[], [broker(2, { isSilent: true })]], [{ event: 'brokerSilent', node: 2 }], ['Broker 2 is down.']],
  ['a silent broker is fenced', [[broker(2, { isSilent: true })], [broker(2, { isFenced: true })]], [{ event: 'brokerDown', node: 2 }], []],
  [
    'a partition and the quorum lose their leaders',
    [[], [partition(0, { leaderId: -1 }), quorumFails('unreachable')]],
    [
      { event: 'quorumLeader', from: 1, to: -1, epoch: -1 },
      { event: 'leader', from: 1, to: -1, partitions: ['orders-0'] },
    ],
    ['No active controller responds.', 'Leaders have changed: orders-0 has no leader.'],
  ],
  [
    'a copy is moved away',
    [[], [partition(0, { replicas: [1, 2], isr: [1, 2] })]],
    [{ event: 'outOfSync', node: 3, partitions: ['orders-0'] }],
    [],
  ],
  [
    'a topic is deleted',
    [[], [({ topics }) => topics.clear()]],
    [{ event: 'topicDeleted', topic: 'orders' }],
    ['Topic orders was deleted.'],
  ],
  [
    'a broker fails while the cluster does not respond',
    [[], [away], [broker(3, { isFenced: true })]],
    [{ event: 'brokerDown', node: 3 }],
    ['Nobody answers.', 'The cluster responds again.', 'Broker 3 is down.'],
  ],
])('changes and events between two polls: %s', (_, polls, changes, events) => {
  const { state } = polled(...polls)
  expect(state.changes).toEqual(changes)
  expect(state.events.map(({ sentence }) => sentence).reverse()).toEqual(events)
})

test('rates are kept for 15 minutes, and a time in which nobody polled has none', () => {
  let rates: RateSeries | undefined
  for (let second = 0; second < 1000; second++) rates = withRate(rates, NOW + second * 1000, second)
  rates = withRate(rates, NOW + 1_003_500, 7)
  expect(rates.recordsPerSecond).toHaveLength(900)
  expect(rates.recordsPerSecond.slice(-5)).toEqual([999, null, null, null, 7])
  expect(rates.startAt).toBe(NOW + 104_000)
})

test('rows that are new, gone, changed or moved keep the list sorted', () => {
  const [a, b, c] = [{ rank: 1 }, { rank: 2 }, { rank: 3 }]
  const [first, sameB, lateA] = [{ rank: 0 }, { rank: 2, isNew: true }, { rank: 9 }]
  const changes = [
    { was: a, is: lateA },
    { was: b, is: sameB },
    { was: c, is: undefined },
    { was: undefined, is: first },
  ]
  expect(withChanges([a, b, c], changes, (x, y) => x.rank - y.rank)).toEqual([first, sameB, lateA])
})

test('events that differ only in their amounts are folded', () => {
  const behind = (waiting: string) =>
    ({
      kind: 'group',
      severity: 'warning',
      subject: { type: 'group', groupId: 'job' },
      sentence: `Group job is falling behind: ${waiting}.`,
    }) as const
  const events = withEvents([], ['1 record waits, the oldest for 2.5 h', '1,200 records wait, the oldest for 40 s'].map(behind), 0)
  expect(events.map(({ count }) => count)).toEqual([2])
})

test('events that repeat stand once with their number, and leave a dead broker in sight', () => {
  const ofGroup = (sentence: string) => ({ kind: 'group', severity: 'ok', subject: { type: 'group', groupId: 'job' }, sentence }) as const
  const ofTopic = (sentence: string) => ({ kind: 'topic', severity: 'ok', subject: { type: 'cluster' }, sentence }) as const
  let events = withEvents(
    [],
    [{ kind: 'node', severity: 'warning', subject: { type: 'node', nodeId: 3 }, sentence: 'Broker 3 is down.' }],
    0,
  )
  for (let at = 1; at <= 300; at++)
    events = withEvents(events, [ofGroup(`Group job has ${at} members now.`), ofGroup('Group job has lost its last member.')], at)
  events = withEvents(events, [ofTopic('Topic 1 was deleted.'), ofTopic('Topic 2 was deleted.')], 301)
  expect(events.map(({ id, count, firstAt, sentence }) => [id, count, firstAt, sentence])).toEqual([
    [603, 1, 301, 'Topic 2 was deleted.'],
    [602, 1, 301, 'Topic 1 was deleted.'],
    [601, 300, 1, 'Group job has lost its last member.'],
    [600, 300, 1, 'Group job has 300 members now.'],
    [1, 1, 0, 'Broker 3 is down.'],
  ])
})
