// Finds the events of a request log that concern one input record. The causes and the sentences of a story both stand on them.

import { type EventOf, eventsOf, type LogEvent, OK, type Place, type Times } from './events.ts'

/** `aborted`: an aborted input has an output. `stuck` and `gone`: the input still waits, and the program runs or does not come back. */
export type HarmKind = 'lost' | 'twice' | 'reordered' | 'aborted' | 'stuck' | 'gone'

export interface HarmedRecord {
  readonly id: string
  /** Undefined for an input that did not come through Kafka. */
  readonly place?: (Place & { readonly offset: number }) | undefined
  /** The topic of a record that is no input: the program has made it itself. */
  readonly ownTopic?: string | undefined
  readonly writtenAtMs?: number | undefined
  /** True if it is the first of several events with one id. Their statements look like further attempts. */
  readonly isEntity?: true
  /** The id of a later input whose output came first. */
  readonly overtakenBy?: string | undefined
}

const CHANGES_ROWS = /^\s*(with\b.*)?\b(insert|update|delete|merge)\b/is
export const BORDER = /^\s*(begin|start transaction|commit|end|abort|rollback(?!\s+to))\b/i
const BEGINS = /^\s*(begin|start)/i
const COMMITS = /^\s*(commit|end)/i

type Write = EventOf<'write'>
type Commit = EventOf<'commit'>
export type Effect = EventOf<'call' | 'statement' | 'exchange'>

/** A log, sorted by the type of its events. */
export class EventIndex {
  readonly all: readonly LogEvent[]
  readonly #byType = new Map<string, LogEvent[]>()

  /** @param o.endsProcesses  whether the run ends its processes when it is over */
  constructor(events: readonly LogEvent[], o = { endsProcesses: true }) {
    this.all = o.endsProcesses ? withoutCleanUp(events) : events
  }

  of<Type extends LogEvent['type']>(...types: Type[]): readonly EventOf<Type>[] {
    const found = this.#byType.get(types.join()) ?? eventsOf(this.all, ...types)
    this.#byType.set(types.join(), found)
    return found as EventOf<Type>[]
  }

  /** The end of the process that has done this. A request may arrive after that end. */
  endAfter({ process, atMs, processEndMs }: Times & { readonly process: string }): EventOf<'end'> | undefined {
    return this.of('end').find(end => end.process === process && end.atMs >= (processEndMs ?? atMs))
  }

  isSameProcess(earlier: LogEvent & { readonly process: string }, later: LogEvent & { readonly process: string }): boolean {
    return earlier.process === later.process && this.endAfter(earlier) === this.endAfter(later)
  }

  /** The request that ended its transaction; undefined if it has none, or if that is still open. */
  transactionEndOf({ transactionalId, atMs, process }: Write | Commit): EventOf<'transaction'> | undefined {
    if (transactionalId === undefined) return undefined
    return this.of('transaction').find(
      end => end.transactionalId === transactionalId && end.isDone && end.atMs > atMs && (end.verb === 'init' || end.process === process),
    )
  }

  /** The time from which it counts for others: in a transaction, that of its commit. Undefined: never. */
  validFromMs(event: Write | Commit): number | undefined {
    if (!event.isDone && !(event.type === 'write' && mayBeStored(event))) return undefined
    if (event.transactionalId === undefined) return event.atMs
    const end = this.transactionEndOf(event)
    return end?.verb === 'commit' ? end.atMs : undefined
  }

  /** Whether the statement has changed rows for good: outside a transaction, or in one that was committed. */
  isLasting(statement: EventOf<'statement'>): boolean {
    const isWrite = statement.subject !== undefined || CHANGES_ROWS.test(statement.sql)
    if (!isWrite || statement.error !== undefined || statement.rowCount === 0) return false
    const border = this.borderAfter(statement)
    return border === null || (border !== undefined && COMMITS.test(border.sql) && border.error === undefined)
  }

  /** The COMMIT or ROLLBACK of a statement. Null outside a transaction; undefined if that has not ended. */
  borderAfter(statement: EventOf<'statement'>): EventOf<'statement'> | null | undefined {
    const all = this.of('statement')
    const index = all.indexOf(statement)
    const isBorder = (each: EventOf<'statement'>) =>
      each.connection === statement.connection && each.process === statement.process && BORDER.test(each.sql)
    const before = all.findLast((each, at) => at < index && isBorder(each))
    if (before === undefined || !BEGINS.test(before.sql) || !this.isSameProcess(before, statement)) return null
    const after = all.find((each, at) => at > index && isBorder(each))
    return after === undefined || BEGINS.test(after.sql) ? undefined : after
  }

  writesOf(id: string, topics: readonly string[]): Write[] {
    return this.of('write').filter(({ topic, records }) => topics.includes(topic) && records.some(({ ids }) => ids.includes(id)))
  }
}

/** Without an answer of the broker, or with one of these errors, the log may have the batch or not. */
function mayBeStored({ answer = '', isTaken }: Write): boolean {
  return isTaken === true || ['REQUEST_TIMED_OUT', 'NOT_ENOUGH_REPLICAS_AFTER_APPEND'].includes(answer)
}

/** A run ends its processes when it is over. That is no part of any story. */
function withoutCleanUp(events: readonly LogEvent[]): readonly LogEvent[] {
  const last = events.findLastIndex(({ type }) => type !== 'end' && type !== 'stop' && type !== 'output')
  const cleanUp = events.findIndex(
    (event, index) => index > last && (event.type === 'stop' || (event.type === 'end' && event.how === 'killed')),
  )
  return cleanUp === -1 ? events : events.slice(0, cleanUp)
}

export interface RecordHistory {
  readonly facts: EventIndex
  readonly record: HarmedRecord
  /** The topics that its outputs belong in. Empty if they go elsewhere. */
  readonly outputs: readonly string[]
  readonly deliveries: readonly EventOf<'delivery'>[]
  /** Every attempt to write one of its outputs. */
  readonly writes: readonly Write[]
  /** The calls and statements that were made for it. */
  readonly effects: readonly Effect[]
  /** Every attempt to commit past it, up to `commit`. */
  readonly commits: readonly Commit[]
  /** The first commit past it that counts. */
  readonly commit: Commit | undefined
  /** The calls that have brought it, if it came by HTTP. */
  readonly requests: readonly EventOf<'call'>[]
  /** For an input that did not come through Kafka. */
  readonly accepted: EventOf<'accepted' | 'call'> | undefined
  /** True if the program keeps something outside Kafka that the log does not show, such as an outbox. */
  readonly hasHiddenStore?: boolean
}

export function lifeOf(facts: EventIndex, record: HarmedRecord, outputs: readonly string[]): RecordHistory {
  const { id, place } = record
  const offset = place?.offset ?? Number.NaN
  const deliveries = facts.of('delivery').filter(each => isAt(each, place) && each.firstOffset <= offset && offset <= each.lastOffset)
  const past = facts
    .of('commit')
    .filter(each => isAt(each, place) && each.offset > offset && (each.share?.firstOffset ?? 0) <= offset && each.share?.verb !== 'release')
  const commit = past.find(each => facts.validFromMs(each) !== undefined)
  const own = facts.of('call', 'statement', 'exchange').filter(({ ids }) => ids?.includes(id))
  const isInput = (effect: Effect) => effect.type === 'call' && effect.isInput === true
  const requests = eventsOf(own.filter(isInput), 'call')
  return {
    facts,
    record,
    outputs,
    deliveries,
    writes: facts.writesOf(id, outputs),
    effects: own.filter(effect => !isInput(effect)),
    requests,
    commits: commit === undefined ? past : past.slice(0, past.indexOf(commit) + 1),
    commit,
    accepted: facts.of('accepted').find(each => each.id === id) ?? requests.find(call => (call.status ?? 500) < 300 && !call.isAnswerLost),
  }
}

/**
 * The life of a record in each topic that it passes. A program may hand it to itself through a topic, as for a repartition or a retry.
 * A changelog is no such topic, though it is read again after a restart.
 */
export function stagesOf(facts: EventIndex, record: HarmedRecord, outputs: readonly string[]): RecordHistory[] {
  const read = new Set(facts.of('position', 'delivery').map(({ topic }) => topic))
  const written = new Set(facts.of('write').map(({ topic }) => topic))
  let ahead = [...written].filter(topic => read.has(topic) && !outputs.includes(topic) && !topic.endsWith('-changelog'))
  const stages: RecordHistory[] = []
  for (let current: HarmedRecord | undefined = record; current !== undefined;) {
    const { id, place }: HarmedRecord = current
    ahead = ahead.filter(topic => topic !== place?.topic)
    stages.push(lifeOf(facts, current, [...outputs, ...ahead]))
    const hop = facts
      .writesOf(id, ahead)
      .find(write => write.offset !== undefined && write.acks === -1 && facts.validFromMs(write) !== undefined)
    const offset = hop === undefined ? 0 : hop.offset! + hop.records.findIndex(({ ids }) => ids.includes(id))
    current = hop && { ...record, place: { topic: hop.topic, partition: hop.partition, offset }, writtenAtMs: hop.atMs }
  }
  return stages
}

export function isAt(event: Place, place: Place | undefined): boolean {
  return event.topic === place?.topic && event.partition === place.partition
}

export function hasFailed(effect: Effect): boolean {
  return effect.type === 'call' ? (effect.status ?? 500) >= 400 : effect.error !== undefined
}

export function isAcknowledged(write: Write): boolean {
  return write.answer === OK
}

/** The start from which the record was skipped: a process began to read behind it, though no commit had passed it. */
export function skippingStart({ facts, record: { place }, commit, writes }: RecordHistory): EventOf<'position'> | undefined {
  // A record that has been answered has lost nothing by it.
  if (writes.length > 0 && writes.every(isAcknowledged)) return undefined
  const positions = facts.of('position').filter(each => isAt(each, place) && each.atMs <= (commit?.atMs ?? Number.POSITIVE_INFINITY))
  const start = positions.find(({ source, offset }) => source === 'fetch' && offset > place!.offset)
  const before = positions.filter(each => start !== undefined && each.process === start.process && each.atMs <= start.atMs)
  const hasOffset = (before.findLast(({ source }) => source === 'committed')?.offset ?? -1) >= 0
  return !hasOffset && before.some(({ source, offset }) => source === 'latest' && offset === start!.offset) ? start : undefined
}
