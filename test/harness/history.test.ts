// A planted fault for each property that the scenarios rely on, and the healthy cases that look like one.
import { expect, test } from 'vitest'
import { assertNoAnomalies, checkGroup, checkTopic, type TopicEvidence } from './history.ts'
import type { MemberEvent } from './member.ts'
import { type Ack, longestGapMs } from './writer.ts'

/** Values from offset 0 on, with commas between them. `-` is an offset without a record. */
const records = (values: string) => values.split(',').flatMap((value, offset) => (value === '-' ? [] : { offset, value }))
const ack = (sequence: number, offset = sequence, partition = 0): Ack => ({ at: 0, sequence, partition, offset })
const bareAck = (sequence: number, at = 0): Ack => ({ at, sequence })

type TopicCase = [what: string, acks: Ack[], stored: string, more?: Partial<TopicEvidence>]

function anomaliesOf(...[, acks, stored, more]: TopicCase) {
  const log = { topic: 't', partition: 0, endOffset: stored.split(',').length, records: records(stored) }
  return checkTopic({ writers: [{ name: 'a', acks }], logs: [{ ...log, logStartOffset: log.records[0]!.offset }], ...more })
}

test.each<TopicCase>([
  ['acknowledged records at their offsets', [ack(0), ack(1)], '0,1', { consumed: [records('0,1')] }],
  ['acknowledgements in another order', [ack(1), ack(0)], '0,1'],
  ['acknowledgements without an offset', [bareAck(0), ack(1, -1001)], '0,1'],
  ['a stored record that was not acknowledged', [ack(0)], '0,1'],
  ['a missing record that was not acknowledged', [ack(0), ack(2, 1)], '0,2'],
  ['two writers with the same sequence numbers', [ack(0), ack(1)], '0 a ,1 a x,0 b xx'],
  ['records that retention has deleted', [ack(0), ack(1)], '-,1', { deletesRecords: true }],
])('a topic passes with %s', (...healthy) => {
  assertNoAnomalies(anomaliesOf(...healthy))
})

test.each<[kind: string, ...TopicCase]>([
  ['lost', 'an acknowledged record is missing', [ack(0), ack(1)], '0'],
  ['lost', 'a record is missing that was acknowledged without an offset', [bareAck(5)], '0'],
  ['lost', 'the log start offset has moved without retention', [ack(0), ack(1)], '-,1'],
  ['lost', 'a record after the log start offset is missing', [ack(2)], '-,1', { deletesRecords: true }],
  ['lost', 'a consumed record is missing', [], '0', { consumed: [records('0,1')] }],
  ['duplicated', 'a record is stored twice', [], '0,1,0'],
  ['reordered', 'two records have changed places', [], '1,0'],
  ['inconsistent offset', 'another record has the acknowledged offset', [ack(1, 0)], '0,1'],
  ['inconsistent offset', 'the acknowledged offset is after the end', [ack(1, 4)], '0,1', { consumed: [records('0,1')] }],
  ['inconsistent offset', 'a consumed record has changed', [], '0,2,3', { consumed: [records('0,1,3')] }],
  ['phantom', 'a record is in another partition', [ack(0, 0, 1)], '0'],
  ['phantom', 'a value is damaged', [], '0 a x?x'],
  ['incomplete', 'the offsets have a gap', [], '0,-,1'],
  ['incomplete', 'the log cannot be read to its end', [], '0,-'],
  ['poll skipped', 'the consumer skips an offset', [], '0,1,2', { consumed: [records('0,-,2')] }],
  ['poll went back', 'the consumer repeats an offset', [], '0', { consumed: [[...records('0'), ...records('0')]] }],
  ['unseen', 'the consumer gets nothing', [ack(0)], '0', { consumed: [[]] }],
])('a topic fails with "%s" if %s', (kind, ...broken) => {
  expect(() => assertNoAnomalies(anomaliesOf(...broken))).toThrow(`\n${kind}: `)
})

const assigned = (at: number): MemberEvent => ({ kind: 'assigned', at, partitions: [0] })
const committed = (at: number, offset: number): MemberEvent => ({ kind: 'committed', at, partition: 0, offset })
const reads = (at: number, ...offsets: number[]): MemberEvent[] => offsets.map(offset => ({ kind: 'record', at, partition: 0, offset }))
const first = [assigned(1), ...reads(2, 0, 1)]

test.each<[what: string, kinds: string[], ...members: MemberEvent[][]]>([
  ['a member takes over at the last commit', [], [...first, committed(3, 1)], [assigned(5), ...reads(6, 1, 2)]],
  ['a commit is acknowledged too late for the next member', [], [...first, committed(5, 2)], [assigned(5), ...reads(6, 0, 1, 2)]],
  ['a member repeats uncommitted records after a rebalance', [], [...first, assigned(5), ...reads(5, 0, 1, 2)]],
  ['a member starts before the last commit', ['commit forgotten'], [...first, committed(4, 2)], [assigned(5), ...reads(6, 1, 2)]],
  ['a record is skipped in a rebalance', ['unseen'], [assigned(1), ...reads(2, 0)], [assigned(5), ...reads(6, 2)]],
  ['the first record is skipped', ['unseen'], [assigned(1), ...reads(2, 1, 2)]],
  ['the last record is never read', ['unseen'], first],
  ['no member reads anything', ['unseen'], []],
  ['a member jumps ahead', ['poll skipped'], first, [assigned(5), ...reads(6, 0, 2)]],
  ['a member goes back', ['poll went back'], [...first, ...reads(3, 1, 2)]],
  ["a member reads another member's partition", ['wrong assignment'], first, reads(3, 2)],
  ['a member reads before any assignment', ['wrong assignment'], reads(3, 0, 1, 2)],
])('if %s, a group has the anomalies %j', (_, kinds, ...outputs) => {
  const members = outputs.map((events, i) => ({ name: `member ${i}`, events }))
  const anomalies = checkGroup({ topic: 't', members, endOffsets: new Map([[0, 3]]) })
  expect([...new Set(anomalies.map(({ kind }) => kind))]).toEqual(kinds)
})

test.each([
  [['poll went back'], [0, 1, 2]],
  [[], [2]],
])('a member that must keep its position has the anomalies %j if it reads %j after a rebalance', (kinds, offsets) => {
  const members = [{ name: 'member', events: [...first, assigned(5), ...reads(5, ...offsets)] }]
  const anomalies = checkGroup({ topic: 't', members, endOffsets: new Map([[0, 3]]), keepsPosition: true })
  expect([...new Set(anomalies.map(({ kind }) => kind))]).toEqual(kinds)
})

test('a stall of one key is not hidden by the acknowledgements of another', () => {
  const acks = [bareAck(0, 100), bareAck(1, 110), bareAck(3, 500), bareAck(2, 900), bareAck(5, 910)]
  expect([0, 905].map(sinceMs => longestGapMs(acks, ({ sequence }) => sequence % 2, sinceMs))).toEqual([800, 410])
})
