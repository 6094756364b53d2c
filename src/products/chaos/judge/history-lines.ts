// Converts a history to and from lines of JSON, one event per line, so that clients in other languages can record one. Names and fields are
// those of history.ts. Optional fields have their default here. `shares` of `groupPlanned` is an object with the partitions by member.
import { nearestName } from '../../../util/nearest.ts'
import type { HistoryEvent } from './history.ts'

type Kind = 'text' | 'number' | 'flag' | 'texts' | 'records' | 'shares'
type Fields = Readonly<Record<string, Kind>>

const PLACE = { topic: 'text', partition: 'number' } as const
const OF_GROUP = { group: 'text', since: 'number' } as const

const FIELDS: Readonly<Record<HistoryEvent['type'], Fields>> = {
  sent: { id: 'text', ...PLACE, producer: 'text', acks: 'number', idempotent: 'flag', transaction: 'text', source: 'text' },
  acked: { id: 'text', offset: 'number' },
  refused: { id: 'text', certain: 'flag', reason: 'text' },
  committing: { transaction: 'text' },
  read: { ...PLACE, reader: 'text', records: 'records' },
  final: { ...PLACE, logStartOffset: 'number', endOffset: 'number', records: 'records' },
  highWatermark: { ...PLACE, leaderEpoch: 'number', offset: 'number' },
  lastStableOffset: { ...PLACE, offset: 'number' },
  powerCut: {},
  damaged: PLACE,
  deletedRecords: { ...PLACE, lowWatermark: 'number' },
  led: { ...PLACE, incarnation: 'number', leaderEpoch: 'number' },
  producerId: { producerId: 'number', producerEpoch: 'number' },
  groupJoined: { ...OF_GROUP, member: 'text', generation: 'number', isFormed: 'flag' },
  groupPlanned: { ...OF_GROUP, generation: 'number', shares: 'shares' },
  groupAssigned: { ...OF_GROUP, member: 'text', generation: 'number', partitions: 'texts' },
  groupCommit: { ...OF_GROUP, member: 'text', generation: 'number', partition: 'text', offset: 'number', outcome: 'text' },
  groupSaw: { ...OF_GROUP, partition: 'text', offset: 'number' },
  groupGiven: { ...OF_GROUP, partition: 'text', from: 'number', to: 'number' },
  groupMoved: { ...OF_GROUP, partition: 'text' },
}

/** Fields of `sent` that may be absent. */
const OPTIONAL: ReadonlySet<string> = new Set(['transaction', 'source'])

const LEFT_OUT: Readonly<Record<string, unknown>> = {
  acks: -1,
  idempotent: true,
  certain: false,
  reason: '',
  generation: -1,
  outcome: 'done',
}
const OF_RECORDS = ['offset', 'id', 'intact']
const ACKS = [-1, 0, 1]
const OUTCOMES = ['done', 'refused', 'unknown']

/** Returns an event as a line of JSON, without a line end. */
export function historyLine(event: HistoryEvent): string {
  return JSON.stringify(event, (_, value) => (value instanceof Map ? Object.fromEntries(value) : value))
}

/**
 * Parses a line that `historyLine` or another client wrote.
 * @param line  the line, without its line end
 * @param index  number of events before this one.
 * It is the default of `since` in group events, which means that nothing else happened during the request
 * @throws Error that says what is wrong with the line, and what was expected
 */
export function parseHistoryLine(line: string, index: number): HistoryEvent {
  const where = `line ${index + 1} of the history`
  let found: unknown
  try {
    found = JSON.parse(line)
  } catch (cause) {
    throw new Error(`${where} is not JSON: expected one event per line, such as {"type":"acked","id":"a1","offset":0}`, { cause })
  }
  if (typeof found !== 'object' || found === null) throw new Error(`${where} is ${line.slice(0, 80)}: expected an object`)
  const given = found as Record<string, unknown>
  const type = String(given['type'])
  if (!Object.hasOwn(FIELDS, type)) throw new Error(`${where} has the type ${type}: expected one of ${Object.keys(FIELDS).join(', ')}`)
  const fields = FIELDS[type as HistoryEvent['type']]
  refuseMisspelt(given, Object.keys(fields), `${where}, ${type}`)
  if (Array.isArray(given['records'])) for (const record of given['records']) refuseMisspelt(record ?? {}, OF_RECORDS, `${where}, ${type}`)
  const event: Record<string, unknown> = { type }
  for (const [name, kind] of Object.entries(fields)) {
    const value = given[name] ?? (name === 'since' ? index : LEFT_OUT[name])
    if (value === undefined && type === 'sent' && OPTIONAL.has(name)) continue
    const read = fieldOf(kind, value)
    if (
      read === undefined ||
      (name === 'acks' && !ACKS.includes(value as number)) ||
      (name === 'outcome' && !OUTCOMES.includes(value as string))
    )
      throw new Error(`${where}, ${type}: ${name} is ${JSON.stringify(value)}, expected ${EXPECTED[name] ?? EXPECTED[kind]}`)
    event[name] = read
  }
  if (typeof given['timeMs'] === 'number') event['timeMs'] = given['timeMs']
  return event as unknown as HistoryEvent
}

/** A recorder may add fields of its own. But a misspelt field would get its default, and change the verdict. */
function refuseMisspelt(given: object, known: readonly string[], where: string): void {
  for (const name of Object.keys(given)) {
    if (known.includes(name) || name === 'type' || name === 'timeMs') continue
    const meant = nearestName(name, known)
    if (meant !== undefined && !Object.hasOwn(given, meant)) throw new Error(`${where}: there is no field ${name}. Did you mean ${meant}?`)
  }
}

const EXPECTED: Readonly<Record<string, string>> = {
  text: 'a text',
  number: 'a whole number',
  flag: 'true or false',
  texts: 'a list of strings',
  records: 'a list of {"offset":0,"id":"a1"}',
  shares: 'an object: member → list of partitions',
  acks: ACKS.join(', '),
  outcome: OUTCOMES.join(', '),
}

/** @returns undefined when it is something else */
function fieldOf(kind: Kind, value: unknown): unknown {
  switch (kind) {
    case 'text':
      return typeof value === 'string' ? value : undefined
    case 'number':
      return Number.isSafeInteger(value) ? value : undefined
    case 'flag':
      return typeof value === 'boolean' ? value : undefined
    case 'texts':
      return isTexts(value) ? value : undefined
    case 'shares': {
      if (typeof value !== 'object' || value === null) return undefined
      return Object.values(value).every(isTexts) ? new Map(Object.entries(value)) : undefined
    }
    case 'records': {
      if (!Array.isArray(value)) return undefined
      const records = value.map(record => ({ offset: record?.offset, id: record?.id ?? undefined, intact: record?.intact ?? true }))
      const isRecord = (record: (typeof records)[number]) =>
        Number.isSafeInteger(record.offset) &&
        (record.id === undefined || typeof record.id === 'string') &&
        typeof record.intact === 'boolean'
      return records.every(isRecord) ? records : undefined
    }
  }
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every(each => typeof each === 'string')
}
