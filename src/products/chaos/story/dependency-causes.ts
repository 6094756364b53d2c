// The evidence for the rows of causes.ts that concern a database, a call, or a record that cannot be parsed.
import { DEPENDENCIES, type DependencyKind } from '../dependencies/kinds.ts'
import { type EventOf, eventsOf } from './events.ts'
import { type Effect, hasFailed, isAcknowledged, isAt, type RecordHistory } from './life.ts'

/** A process that lives this long after its last attempt has stopped trying. Clients wait at most a second by default. */
export const GIVEN_UP_MS = 2000
/** A loop is the same thing this many times. */
export const LOOP = 3

const UNIQUE_VIOLATION = '23505'
const IN_FAILED_TRANSACTION = '25P02'
const EMPTIES = /^\s*(drop\s+(table|schema)|truncate|delete\s+from\s+\S+\s*$)/i

/** True if a fault has made work on the record fail, and the process has gone on without it. */
export function skipsFailed(life: RecordHistory, kind: DependencyKind): boolean {
  const { facts, commit, deliveries, accepted } = life
  const delivery = deliveries.at(-1)
  if (!facts.of('fault').some(fault => fault.kind === kind) || (delivery ?? accepted) === undefined) return false
  const failure = lastFailure(life, DEPENDENCIES[kind].effect)
  if (failure === undefined || failure.processEndMs !== undefined || failure.atMs < (delivery?.atMs ?? 0)) return false
  const outlives = (facts.endAfter(failure)?.atMs ?? Number.POSITIVE_INFINITY) > failure.atMs + GIVEN_UP_MS
  return outlives || (commit !== undefined && commit.atMs >= failure.atMs && facts.isSameProcess(failure, commit))
}

/** The last failure that no success of the same work has followed. COPY fails before the wire shows its ids. */
function lastFailure({ facts, effects, deliveries, commit }: RecordHistory, type: Effect['type']): Effect | undefined {
  const own = effects.filter(effect => effect.type === type)
  const lasts = [...new Map(own.map(effect => [effect.subject, effect])).values()]
  const ends = lasts.map(last => (last.type === 'statement' && !hasFailed(last) && facts.borderAfter(last)) || last)
  const isMeanwhile = ({ atMs, process }: Effect) => process === deliveries.at(-1)?.process && atMs <= (commit?.atMs ?? 0)
  const unnamed = () => facts.of(type).filter(each => each.subject !== undefined && each.ids?.length === 0 && isMeanwhile(each))
  return ends.findLast(each => hasFailed(each) || each.isAnswerLost) ?? unnamed().findLast(hasFailed)
}

/** A call that the service has ignored for its idempotency key, if no other call of that route has done the work for this input. */
export function ignoredCallOf(effects: readonly Effect[], id: string): EventOf<'call'> | undefined {
  const calls = eventsOf(effects, 'call').filter(call => call.ids?.includes(id) && !hasFailed(call))
  return calls.find(({ subject }) => calls.every(call => call.subject !== subject || call.reusedKey?.ignoredIds.includes(id)))
}

/** True if the last attempt has found a row of an earlier one, and has done nothing more. */
export function takesPartForWhole({ facts, effects, deliveries, writes, record }: RecordHistory): boolean {
  const last = record.isEntity ? undefined : effects.at(-1)
  if (last?.type !== 'statement' || writes.some(write => write.atMs >= last.atMs || isAcknowledged(write))) return false
  const findsRow = last.code === UNIQUE_VIOLATION || (/^\s*select\b/i.test(last.sql) ? (last.rowCount ?? 0) > 0 : last.rowCount === 0)
  const stored = findsRow ? eventsOf(effects, 'statement').find(each => facts.isLasting(each)) : undefined
  const breaks = [...deliveries, ...facts.of('fault').filter(({ kind = '' }) => kind in DEPENDENCIES)]
  return stored !== undefined && breaks.some(({ atMs }) => stored.atMs <= atMs && atMs < last.atMs)
}

/** The statement with which a later process has removed the row of the record. */
export function emptyingOf({ facts, effects }: RecordHistory): EventOf<'statement'> | undefined {
  const emptying = facts.of('statement').filter(({ sql, error }) => EMPTIES.test(sql) && error === undefined)
  const stored = emptying.length === 0 ? undefined : eventsOf(effects, 'statement').findLast(each => facts.isLasting(each))
  const table =
    stored?.subject
      ?.replace(/ (SET |#).*/, '')
      .split(' ')
      .at(-1)
      ?.toLowerCase() ?? ''
  const isOfTable = (sql: string) =>
    sql
      .toLowerCase()
      .match(/\w+/g)!
      .some(word => word === table || word === 'schema')
  return stored && emptying.find(each => each.atMs > stored.atMs && !facts.isSameProcess(stored, each) && isOfTable(each.sql))
}

/** True if the program still reads, but has neither connected nor sent a statement since its connection was cut. */
export function neverReconnects({ facts }: RecordHistory): boolean {
  const cut = facts.of('fault').findLast(({ kind, isCut }) => (kind === 'postgres' || kind === 'proxy') && isCut)
  if (cut === undefined) return false
  const overMs = cut.untilMs ?? facts.of('healed').at(-1)?.atMs ?? cut.atMs
  const isBack = facts
    .of('connection', 'start', 'statement', 'exchange')
    .some(
      each => each.atMs > overMs && ((each.type !== 'statement' && each.type !== 'exchange') || !(hasFailed(each) || each.isAnswerLost)),
    )
  return !isBack && facts.of('delivery').some(({ atMs }) => atMs > overMs + GIVEN_UP_MS)
}

export function neverRollsBack({ facts }: RecordHistory): boolean {
  const lasts = facts.of('statement').slice(-LOOP)
  return lasts.length === LOOP && lasts.every(({ code }) => code === IN_FAILED_TRANSACTION)
}

/** The harmed records wait behind the one that fails, so this looks at all statements. */
export function failsAtOwnRow({ facts }: RecordHistory): boolean {
  const statements = facts.of('statement')
  const failed = statements.filter(({ code }) => code === UNIQUE_VIOLATION)
  const isStored = (id: string) => statements.some(each => each.ids?.includes(id) && facts.isLasting(each))
  // Each start may begin with another partition, and so fail at another record.
  const endsWork = (failure: EventOf<'statement'>) =>
    failure.ids?.some(isStored) && statements.findLast(each => each.ids?.length && facts.isSameProcess(failure, each)) === failure
  if (failed.slice(-LOOP).filter(endsWork).length === LOOP) return true
  return failed.at(-1)?.ids?.some(id => failed.filter(({ ids }) => ids?.includes(id)).length >= LOOP && isStored(id)) ?? false
}

/** True if a process has got the record while the schema registry was down, has done nothing for it, and has committed past it. */
export function skipsWithoutSchema({ facts, deliveries, writes, effects, commit }: RecordHistory): boolean {
  const [fault, delivery] = [facts.of('fault').find(({ kind }) => kind === 'registry'), deliveries.at(-1)]
  if (fault === undefined || delivery === undefined || commit === undefined || delivery.processEndMs !== undefined) return false
  const isMeanwhile = delivery.atMs > fault.atMs && facts.of('healed').every(({ atMs }) => atMs > delivery.atMs)
  return isMeanwhile && facts.isSameProcess(delivery, commit) && [...writes, ...effects].every(({ atMs }) => atMs < delivery.atMs)
}

/** True if the record has come in one response with a bad record. The deliveries of a response are noted within a moment. */
export function cameWithBadRecord({ facts, deliveries }: RecordHistory): boolean {
  return deliveriesOfBad(facts).some(bad =>
    deliveries.some(({ process, atMs }) => process === bad.process && Math.abs(atMs - bad.atMs) < 5),
  )
}

export function waitsBehindBadRecord({ facts, record: { place } }: RecordHistory): boolean {
  return deliveriesOfBad(facts).length > 0 && facts.of('bad-record').some(bad => isAt(bad, place) && bad.offset < place!.offset)
}

function deliveriesOfBad(facts: RecordHistory['facts']): EventOf<'delivery'>[] {
  return facts
    .of('bad-record')
    .flatMap(bad => facts.of('delivery').filter(each => isAt(each, bad) && each.firstOffset <= bad.offset && bad.offset <= each.lastOffset))
}
