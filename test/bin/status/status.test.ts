// The output of `cluster status` and `cluster watch`, for constructed data.
import { describe, expect, test } from 'vitest'
import { frameLines } from '../../../bin/commands/status/frame.ts'
import { RateMeter } from '../../../bin/commands/status/rates.ts'
import { statusText } from '../../../bin/commands/status/text.ts'
import { sizeText } from '../../../src/limits/sizes.ts'
import { duration } from '../../../src/util/words.ts'
import { archive, BROKEN, broker, budget, type Edit, member, partition, polled, quorum } from '../../products/operations/state/examples.ts'

const status = (...edits: readonly Edit[]) => polled(edits).status
const text = (...edits: readonly Edit[]) => statusText(status(...edits), { topicCount: 9 })
const WITHOUT_2 = [
  broker(2, { isFenced: true }),
  quorum({ voters: [member(1), member(2, { logEndOffset: 40, agoMs: 15_000 }), member(3)] }),
  partition(0, { leaderId: -1, isr: [2] }),
  partition(1, { leaderId: 3, isr: [3] }),
]

describe('a status', () => {
  test('reports that a healthy cluster is healthy', () => {
    expect(text(quorum({ observers: [member(7, { logEndOffset: 10 })] }))).toBe(
      `kHnQ  3 brokers, 1 topic, 2 partitions
Quorum: led by node 1, epoch 5, high watermark 200, voters 1, 2, 3, observers 7

NODE  ADDRESS         STATE  QUORUM                LEADS  IN SYNC    DATA     FREE
   1  127.0.0.1:9092  up     leader                    1  2/2      1.2 MB  50.0 GB
   2  127.0.0.1:9093  up     voter                     1  2/2      1.2 MB  50.0 GB
   3  127.0.0.1:9094  up     voter                     0  2/2      1.2 MB  50.0 GB
   7                         observer, 190 behind      0  0/0

All replicas are in sync.

TOPIC   PARTITIONS  REPLICAS  IN SYNC  LED BY (NODE:PARTITIONS)
orders           2         3  6/6      1:1 2:1
`,
    )
  })

  test('says how much the archive lacks', () => {
    expect(text(archive([1, 2], { missingRecords: 600, missingBytes: 155_000 }))).toContain(
      'Archive: s3://b/shop, complete up to 4 s ago, 1,200 newer records (310 kB) missing\n',
    )
  })

  test('names the problems of a cluster, and the affected partitions', () => {
    const found = status(...WITHOUT_2)
    expect(found).toMatchObject({ leaderless: ['orders-0'], belowMinInsync: ['orders-1'], warnings: [] })
    expect(found.underReplicated).toEqual(['orders-0', 'orders-1'])
    expect(found.nodes[1]).toMatchObject({ id: 2, state: 'down', role: 'voter', silentMs: 15_000, metadataLag: 160, outOfSync: 1 })
    expect(text(...WITHOUT_2)).toMatch(/3 brokers \(1 down\).*\n +2 +127\.0\.0\.1:9093 +down +voter, silent for 15 s\s/s)
    expect(text(...WITHOUT_2)).toContain('orders           2         3  2/6      none:1 3:1')
  })

  test('shows the brokers, the reason and the way out if the quorum does not answer', () => {
    const edits = [...BROKEN['no-quorum']![0], broker(2, { isSilent: true }), broker(3, { isSilent: true })]
    expect(text(...edits)).toMatch(/Quorum: not known\. No response came in time\.\n\nNODE.*ottla quorum recover/s)
  })

  test('suggests no recovery of the quorum while a majority of the voters is up', () => {
    expect(text(...BROKEN['no-quorum']![0])).toMatch(/although 3 of 3 voters are up.*An election waits for the disks/s)
    expect(text(...BROKEN['no-quorum']![0])).not.toContain('quorum recover')
  })

  test('reports a node that came back with an empty disk and follows without a vote', () => {
    const [edits] = BROKEN['vote-lost']!
    expect(status(...edits).nodes[1]).toMatchObject({ id: 2, state: 'up', role: 'observer', lostVote: true, metadataLag: 0 })
    expect(text(...edits)).toMatch(/up +observer, no vote/)
  })

  test('shows a broker as silent if it does not answer but the other brokers still count on it', () => {
    expect(status(broker(2, { isSilent: true })).nodes.map(({ state }) => state)).toEqual(['up', 'silent', 'up'])
    expect(text(broker(2, { isSilent: true }))).toContain('3 brokers (1 silent)')
  })

  test('shows a broker as down if only its replicas are known', () => {
    const { nodes } = status(partition(0, { replicas: [1, 2, 9], isr: [1, 2] }))
    expect(nodes.find(({ id }) => id === 9)).toMatchObject({ state: 'down', host: null, replicas: 1, outOfSync: 1 })
  })

  test('warns of default settings for fewer brokers, with the command that changes them', () => {
    expect(status(...BROKEN['few-default-replicas']![0]).warnings).toEqual([
      `New topics get 1 replica (default.replication.factor), although there are 3 brokers.
  To get 3 replicas from now on: ottla config set --brokers default.replication.factor=3 offsets.topic.replication.factor=3 min.insync.replicas=2`,
    ])
  })

  test('names the smallest budget among the replicas of a topic', () => {
    const smallest = (replicas: number[]) =>
      status(budget(2, { budgetBytes: 20e9 }), budget(3, {}), partition(0, { replicas }), partition(1, { replicas })).topics[0]!
        .smallestBudget
    expect([[1, 2, 3], [1, 2], [1]].map(replicas => smallest(replicas)?.nodeId)).toEqual([3, 2, undefined])
  })
})

describe('the screen', () => {
  const rates = { brokers: new Map([[1, 12_345.6]]), topics: new Map([['orders', 12_345.6]]) }
  const event = { kind: 'node', severity: 'ok', subject: { type: 'cluster' } } as const
  const events = Array.from({ length: 40 }, (_, id) => ({
    ...event,
    id,
    happenedAt: id,
    count: 1,
    firstAt: id,
    sentence: `broker ${id} is up`,
  })).reverse()
  const frame = (width: number, height: number, colours = false) =>
    frameLines({ status: status(...WITHOUT_2), rates, events, note: undefined, width, height, colours })

  test.each([
    [80, 24],
    [200, 60],
    [40, 10],
    [20, 3],
    [1, 1],
  ])('fits into %d × %d', (width, height) => {
    const lines = frame(width, height)
    expect(lines).toHaveLength(height)
    expect(Math.max(...lines.map(line => line.length))).toBeLessThanOrEqual(width)
  })

  test('shows rates, the newest events last, and how to quit', () => {
    const lines = frame(160, 40)
    expect(lines.some(line => /^ +1 .* 12,346$/.test(line))).toBe(true)
    expect(lines.filter(line => line.endsWith('is up')).at(-1)).toContain('broker 39 is up')
    expect(lines.at(-1)).toContain('Ctrl-C')
  })

  test('says in red that the cluster does not respond', () => {
    const note = 'The cluster does not respond: no broker responded.'
    const lines = frameLines({ status: status(...WITHOUT_2), rates, events, note, width: 80, height: 24, colours: true })
    expect(lines.at(-1)).toBe(`\x1b[31m${note}\x1b[0m`)
  })

  test('marks problems with colours, if colours are allowed', () => {
    const down = frame(160, 40, true).find(line => line.includes(' down '))!
    expect([down.startsWith('\x1b[31m'), down.endsWith('\x1b[0m')]).toEqual([true, true])
    expect(frame(160, 40, true)).toContain('\x1b[31m1 partition has no leader: orders-0.\x1b[0m')
    expect(frame(160, 40).join('')).not.toContain('\x1b')
  })
})

test('rates are computed from two end offsets, and end when there are no new ones', () => {
  const meter = new RateMeter()
  const end = (offset: number, atMs: number, leader = 1) => [{ topic: 't', partition: 0, leader, offset, atMs }]
  meter.add(end(100, 1000))
  expect(meter.rates(1000).topics.size).toBe(0)
  meter.add(end(600, 1500, 2))
  expect(meter.rates(1500).brokers).toEqual(new Map([[2, 1000]]))
  expect(meter.rates(1500).topics.get('t')).toBe(1000)
  expect(meter.rates(9000).topics.size).toBe(0)
  meter.add(end(5, 9000))
  meter.add(end(4, 9100))
  expect(meter.rates(9100).topics.size).toBe(0)
})

test.each([
  [0, '0 B'],
  [999, '999 B'],
  [1000, '1.0 kB'],
  [99_949, '99.9 kB'],
  [999_600, '1.0 MB'],
  [123_456_789, '123 MB'],
  [null, ''],
])('%j bytes are %j', (bytes, text) => {
  expect(sizeText(bytes)).toBe(text)
})

test.each([
  [12.3, '12 ms'],
  [1500, '2 s'],
  [99_000, '99 s'],
  [120_000, '2 min'],
  [7_200_000, '2 h'],
])('%d ms are %j', (ms, text) => {
  expect(duration(ms)).toBe(text)
})
