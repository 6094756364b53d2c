// Random correct histories, and histories with one change.
// Each change must be found as the right kind of anomaly, and a correct history has none.
import { describe, expect, test } from 'vitest'
import { SeededRandom } from '../../../../src/env/virtual/random.ts'
import type { AnomalyKind } from '../../../../src/products/chaos/judge/anomalies.ts'
import { checkHistory } from '../../../../src/products/chaos/judge/check-history.ts'
import type { HistoryEvent, SeenRecord } from '../../../../src/products/chaos/judge/history.ts'
import { seriesLength } from '../../../series.ts'

const SEEDS = seriesLength(100)
const FACTS = { readersFinish: true, groupsGoForward: true }

type Of<T extends HistoryEvent['type']> = Extract<HistoryEvent, { type: T }>

/** Creates a history of correct clients: several writes are in flight, answers arrive late or never, and readers and a group follow. */
function cleanHistory(random: SeededRandom, o: { looksAtEnd: boolean }): HistoryEvent[] {
  const events: HistoryEvent[] = []
  const logs: SeenRecord[][] = [[], []]
  const underWay: { id: string; partition: number; offset: number }[] = []
  const positions = new Map<string, number>()
  let committed = [0, 0]
  const readSome = (reader: string, partition: number, most: number) => {
    const from = positions.get(`${reader}-${partition}`) ?? 0
    const records = logs[partition]!.slice(from, from + most)
    if (records.length === 0) return 0
    positions.set(`${reader}-${partition}`, from + records.length)
    events.push({ type: 'read', topic: 't', partition, reader, records })
    return records.length
  }
  const groupGoesOn = (partition: number, most: number) => {
    const [since, from] = [events.length, committed[partition]!]
    const to = Math.min(logs[partition]!.length, from + most)
    if (to === from) return
    const place = { group: 'g', partition: `t-${partition}` }
    events.push({ type: 'groupGiven', ...place, since, from, to })
    events.push({ type: 'groupCommit', ...place, since: since + 1, member: 'm', generation: 1, offset: to, outcome: 'done' })
    events.push({ type: 'groupSaw', ...place, since: since + 2, offset: to })
    committed = committed.with(partition, to)
  }
  const answerOne = () => {
    const [answered] = underWay.splice(random.integer(underWay.length), 1)
    if (answered !== undefined && random.chance(0.95)) events.push({ type: 'acked', id: answered.id, offset: answered.offset })
  }
  for (let i = 0; i < 80; i++) {
    const partition = random.integer(2)
    const id = `r${i}`
    const producer = `p${partition === 0 ? 0 : random.integer(3)}`
    events.push({ type: 'sent', topic: 't', partition, id, producer, acks: -1, idempotent: true })
    if (random.chance(0.04)) events.push({ type: 'refused', id, certain: true, reason: 'MESSAGE_TOO_LARGE' })
    else {
      underWay.push({ id, partition, offset: logs[partition]!.length })
      logs[partition]!.push({ offset: logs[partition]!.length, id, intact: true })
    }
    while (underWay.length > 3) answerOne()
    if (random.chance(0.3)) readSome(`reader${random.integer(2)}`, random.integer(2), 1 + random.integer(5))
    if (random.chance(0.2)) groupGoesOn(random.integer(2), 1 + random.integer(8))
  }
  while (underWay.length > 0) answerOne()
  for (const [partition, records] of logs.entries()) {
    for (const reader of ['reader0', 'reader1']) while (readSome(reader, partition, 7) > 0);
    groupGoesOn(partition, records.length)
    if (o.looksAtEnd) events.push({ type: 'final', topic: 't', partition, logStartOffset: 0, endOffset: records.length, records })
  }
  return events
}

/** Returns the history without a record, or with a different record, in all places. */
function withLog(events: readonly HistoryEvent[], partition: number, change: (records: SeenRecord[]) => SeenRecord[]): HistoryEvent[] {
  return events.map(event =>
    (event.type === 'read' || event.type === 'final') && event.partition === partition
      ? { ...event, records: change([...event.records]) }
      : event,
  )
}

const ofType = <T extends HistoryEvent['type']>(events: readonly HistoryEvent[], type: T) =>
  events.filter((event): event is Of<T> => event.type === type)

const replace = (events: readonly HistoryEvent[], old: HistoryEvent, ...now: HistoryEvent[]) =>
  events.flatMap(event => (event === old ? now : [event]))

type Mutation = (events: readonly HistoryEvent[], random: SeededRandom) => HistoryEvent[]

const someAcked: (events: readonly HistoryEvent[], random: SeededRandom) => Of<'acked'> & { partition: number } = (events, random) => {
  const acked = random.pick(ofType(events, 'acked'))
  return { ...acked, partition: ofType(events, 'sent').find(({ id }) => id === acked.id)!.partition }
}

const renumbered = (event: Of<'final'>, records: readonly SeenRecord[]): HistoryEvent => ({
  ...event,
  endOffset: records.length,
  records: records.map((record, offset) => ({ ...record, offset })),
})

const MUTATIONS: readonly [what: string, kind: AnomalyKind, looksAtEnd: boolean, Mutation][] = [
  [
    'an acknowledged record is removed, and the others move up',
    'lost',
    true,
    (events, random) => {
      const { id, partition } = someAcked(events, random)
      const final = ofType(events, 'final').find(event => event.partition === partition)!
      const kept = replace(
        events,
        final,
        renumbered(
          final,
          final.records.filter(record => record.id !== id),
        ),
      )
      return kept.filter(({ type }) => type !== 'read')
    },
  ],
  [
    'an acknowledged record is lost, and another one has its offset',
    'inconsistent offset',
    true,
    (events, random) => {
      const { id, partition, offset } = someAcked(events, random)
      const other = id === 'r0' ? 'r1' : 'r0'
      return withLog(events, partition, records =>
        records.map(record => (record.offset === offset ? { ...record, id: other } : record)),
      ).map(event => (event.type === 'acked' && event.id === other ? { ...event, offset: -1 } : event))
    },
  ],
  [
    'a record that only its producer knew is lost',
    'lost',
    false,
    (events, random) => {
      const reads = ofType(events, 'read')
      const { id, partition } = someAcked(
        events.filter(event => event.type !== 'acked' || !isLast(reads, event.id)),
        random,
      )
      return withLog(events, partition, records => records.filter(record => record.id !== id))
    },
  ],
  [
    'two records change places',
    'reordered',
    true,
    (events, random) => {
      const final = ofType(events, 'final')[0]!
      const at = random.integer(final.records.length - 1)
      const swapped = [...final.records]
      ;[swapped[at], swapped[at + 1]] = [swapped[at + 1]!, swapped[at]!]
      return replace(events, final, renumbered(final, swapped))
    },
  ],
  [
    'a record is written again',
    'duplicated',
    true,
    (events, random) => {
      const final = random.pick(ofType(events, 'final'))
      return replace(events, final, renumbered(final, [...final.records, random.pick(final.records)]))
    },
  ],
  [
    'the result of a poll is returned again',
    'poll went back',
    true,
    (events, random) => {
      const read = random.pick(ofType(events, 'read'))
      return replace(events, read, read, read)
    },
  ],
  [
    'the result of a poll is missing',
    'poll skipped',
    true,
    (events, random) => {
      const reads = ofType(events, 'read')
      const between = reads.filter(
        read =>
          read.records[0]!.offset > 0 &&
          reads.findLast(({ reader, partition }) => reader === read.reader && partition === read.partition) !== read,
      )
      return replace(events, random.pick(between))
    },
  ],
  [
    'a refused record is read',
    'aborted read',
    true,
    (events, random) => {
      const refused: HistoryEvent = { type: 'refused', id: someRead(events, random), certain: true, reason: 'aborted' }
      return [...events, refused].sort(refusedFirst)
    },
  ],
  [
    'an acknowledgement names another offset',
    'inconsistent offset',
    true,
    (events, random) => {
      const acked = random.pick(ofType(events, 'acked'))
      return replace(events, acked, { ...acked, offset: acked.offset + 1 + random.integer(100) })
    },
  ],
  [
    'a commit goes back',
    'commit went back',
    true,
    (events, random) => {
      const commit = random.pick(ofType(events, 'groupCommit').filter(({ offset }) => offset > 1))
      return [...events, { ...commit, since: events.length, offset: commit.offset - 1 }]
    },
  ],
  [
    'a commit is forgotten',
    'commit forgotten',
    true,
    (events, random) => {
      const commit = random.pick(ofType(events, 'groupCommit'))
      return [
        ...events,
        { type: 'groupGiven', group: 'g', partition: commit.partition, since: events.length, from: commit.offset - 1, to: commit.offset },
      ]
    },
  ],
  [
    'an old commit is returned',
    'stale commit',
    true,
    (events, random) => {
      const saw = random.pick(ofType(events, 'groupSaw'))
      return replace(events, saw, { ...saw, offset: saw.offset - 1 })
    },
  ],
  [
    'a group is not given some records',
    'skipped by the group',
    true,
    (events, random) => {
      const given = random.pick(ofType(events, 'groupGiven').filter(({ from }) => from > 0))
      return replace(events, given, { ...given, from: given.from + 1 })
    },
  ],
  [
    'no reader gets the last records',
    'unseen',
    true,
    events => {
      const last = ofType(events, 'acked').at(-1)!
      return events.map(event => (event.type === 'read' ? { ...event, records: event.records.filter(({ id }) => id !== last.id) } : event))
    },
  ],
  [
    'the only producer of a partition skips an offset',
    'send skipped',
    false,
    events => {
      const offsets = new Map(ofType(events, 'acked').map(({ id, offset }) => [id, offset]))
      const alone = ofType(events, 'sent').filter(({ partition }) => partition === 0)
      const second = alone.findIndex(({ id }, i) => i > 0 && offsets.has(id) && offsets.has(alone[i - 1]!.id))
      const moved = new Set(alone.slice(second).map(({ id }) => id))
      return events
        .filter(({ type }) => type === 'sent' || type === 'acked')
        .map(event => (event.type === 'acked' && moved.has(event.id) ? { ...event, offset: event.offset + 1 } : event))
    },
  ],
]

function isLast(reads: readonly Of<'read'>[], id: string): boolean {
  return [0, 1].some(partition => reads.findLast(read => read.partition === partition)?.records.at(-1)?.id === id)
}

function someRead(events: readonly HistoryEvent[], random: SeededRandom): string {
  return random.pick(random.pick(ofType(events, 'read')).records).id!
}

/** Refusals come before reads. */
function refusedFirst(a: HistoryEvent, b: HistoryEvent): number {
  const rank = ({ type }: HistoryEvent) => (type === 'sent' ? 0 : type === 'refused' ? 1 : 2)
  return rank(a) - rank(b)
}

describe(`${SEEDS} random histories`, () => {
  test.each([true, false])('no correct history has an anomaly (with a final pass over the log: %s)', looksAtEnd => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      expect(checkHistory(cleanHistory(new SeededRandom(seed, 'history'), { looksAtEnd }), FACTS), `seed ${seed}`).toEqual([])
    }
  })

  test.each(MUTATIONS)('every history has an anomaly if %s: %s', (_, kind, looksAtEnd, mutate) => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const random = new SeededRandom(seed, 'history')
      const events = mutate(cleanHistory(random, { looksAtEnd }), random)
      const facts = kind === 'send skipped' ? {} : FACTS
      const found = checkHistory(events, facts).map(anomaly => anomaly.kind)
      expect(found, `seed ${seed}`).toContain(kind)
    }
  })
})
