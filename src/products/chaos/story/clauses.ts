// Puts the life of a record into words: one clause for each thing that happened to it, to its process, or to the cluster meanwhile.

import { counted } from '../../../util/words.ts'
import { emptyingOf, LOOP } from './dependency-causes.ts'
import { type EventOf, eventsOf, type LogEvent, NO_ANSWER, OK } from './events.ts'
import { type Effect, type EventIndex, type HarmKind, hasFailed, isAt, type RecordHistory, skippingStart } from './life.ts'
import { outputName, recordName } from './nouns.ts'

/** A longer story loses its middle. */
const MAX_CLAUSES = 16
const MAX_QUOTE_LENGTH = 90
/** A process that fetches this long after the last fault has not stopped because of it. */
const STILL_FETCHING_MS = 30_000

export interface Clause {
  readonly atMs: number
  /** The type of the event in the log. */
  readonly type: LogEvent['type']
  readonly process?: string
  /** A clause in the past tense. "It" is the record. */
  readonly text: string
}

/** Returns the word for a process. */
export type Naming = (process: string) => string

/** @param o.hasCause  the record's own requests then show the faults of requests, so those are left out, unless the record still waits */
export function clausesOf(life: RecordHistory, { harm, name, hasCause }: { harm: HarmKind; name: Naming; hasCause: boolean }): Clause[] {
  const own = [
    ...inputClauses(life, harm, name),
    ...writeClauses(life).filter(({ type }) => harm !== 'aborted' || type === 'write'),
    ...life.requests.map(call => ({ ...clauseOf(call, effectText(call, name)), process: call.server })),
    ...effectClauses(life, name),
    ...commitClauses(life, harm, name),
  ]
  const faults = life.facts.of('fault', 'healed')
  const ofRequests = faults.filter((each, index) => [each, faults[index - 1]].find(one => one?.type === 'fault')?.kind === undefined)
  const isShown = ({ type, atMs }: Clause) =>
    !hasCause || harm === 'stuck' || harm === 'gone' || !ofRequests.some(each => each.type === type && each.atMs === atMs)
  const all = [...surroundings(life, own, harm, name).filter(isShown), ...own].sort((a, b) => a.atMs - b.atMs || rank(a) - rank(b))
  const clauses = all.flatMap((clause, index) => {
    const times = [...all.slice(index), undefined].findIndex(later => later?.text !== clause.text)
    return clause.text === all[index - 1]?.text ? [] : [times === 1 ? clause : { ...clause, text: `${clause.text} (${times} times)` }]
  })
  if (clauses.length <= MAX_CLAUSES) return clauses
  // Reads tell the least, so they go first.
  const isRead = (each: Effect) => each.type === 'statement' && !each.subject && !hasFailed(each) && /^\s*select\b/i.test(each.sql)
  const effects = life.effects.filter(each => !isRead(each) || each === life.effects.at(-1))
  if (effects.length < life.effects.length) return clausesOf({ ...life, effects }, { harm, name, hasCause })
  const [head, left, tail] = [MAX_CLAUSES - 5, clauses.length - MAX_CLAUSES + 1, -4]
  return [
    ...clauses.slice(0, head),
    { atMs: clauses[head]!.atMs, type: 'gap', text: `${left} more things happened` },
    ...clauses.slice(tail),
  ]
}

/** A fault that aims at a request has the time of that request, and comes after it. */
const rank = ({ type }: Clause): number => (['fault', 'end', 'pause', 'stop'].includes(type) ? 1 : 0)

export function clauseOf(event: LogEvent, text: string): Clause {
  // A proxy notes a statement or a call when its connection ends, which is after the kill that has aimed at it.
  const atMs = (['statement', 'call', 'exchange'].includes(event.type) && event.processEndMs) || event.atMs
  return { atMs, type: event.type, ...('process' in event && { process: event.process }), text }
}

function inputClauses(life: RecordHistory, harm: HarmKind, name: Naming): Clause[] {
  const { deliveries, accepted, facts, record } = life
  const clauses = deliveries.map((delivery, index) => {
    const note = harm === 'aborted' && index === 0 ? ', though the transaction that wrote it was aborted' : ''
    const to = name(delivery.process) === 'the program' ? '' : ` to ${delivery.process}`
    return clauseOf(delivery, `it was delivered${index === 0 ? '' : ' again'}${to}${note}`)
  })
  if (accepted?.type === 'accepted') clauses.push(clauseOf(accepted, 'it was accepted'))
  if (deliveries.length === 0 && life.requests.length === 0 && record.ownTopic === undefined && record.writtenAtMs !== undefined)
    clauses.push({ atMs: record.writtenAtMs, type: 'accepted', text: record.place ? 'it was written' : 'it was sent to the program' })
  const start = skippingStart(life)
  if (start !== undefined) {
    const hasAsked = facts.of('position').some(({ source }) => source === 'committed')
    const text = `${hasAsked ? 'found no committed offset, and ' : ''}began at the end of ${start.topic}-${start.partition}`
    clauses.push(clauseOf(start, `${name(start.process)} ${text}: at offset ${start.offset}, past this record at ${record.place!.offset}`))
  }
  const [other] = facts.writesOf(record.overtakenBy ?? '', life.outputs).filter(write => facts.validFromMs(write) !== undefined)
  if (other !== undefined) {
    const later = recordName(record.place?.topic ?? record.ownTopic, record.overtakenBy!)
    clauses.push(
      clauseOf(other, `${record.ownTopic ? '' : 'the output of '}the later ${later} was stored in ${other.topic}-${other.partition}`),
    )
  }
  return clauses
}

/** Attempts in a row with the same outcome are one clause. */
function writeClauses(life: RecordHistory): Clause[] {
  const { facts, writes, record } = life
  const runs: EventOf<'write'>[][] = []
  for (const write of writes) {
    const last = runs.at(-1)?.at(-1)
    const isSame = last !== undefined && !last.isDone && !write.isDone && isAt(last, write) && facts.isSameProcess(last, write)
    if (isSame && (last.answer === write.answer || !isError(write.answer))) runs.at(-1)!.push(write)
    else runs.push([write])
  }
  const hasSeveral = new Set([...writes, ...life.deliveries].map(({ process }) => process)).size > 1
  const ends = new Set(writes.flatMap(write => (write.isDone ? (facts.transactionEndOf(write) ?? []) : [])))
  return [
    ...runs.map(([first, ...others]) => {
      const write = first!
      const earlier = writes.slice(0, writes.indexOf(write)).filter(each => each.topic === write.topic && (each.isDone || each.isTaken))
      const isKnown = write.sequence !== undefined && earlier.some(({ sequence }) => sequence === write.sequence)
      const from = hasSeveral ? ` (from ${write.process})` : ''
      const where = record.overtakenBy === undefined ? '' : ` in ${write.topic}-${write.partition}`
      const again = earlier.some(({ isDone }) => isDone) ? 'stored again' : earlier.length > 0 ? 'sent again, stored' : 'stored'
      const stored = isKnown ? 'sent again, recognized as a retry' : `${again}${where}`
      return clauseOf(write, `${record.ownTopic ? 'it' : outputName(write.topic)} ${outcomeOf(write, stored, others.length + 1)}${from}`)
    }),
    ...[...ends].map(end => {
      const whose = hasSeveral && end.verb !== 'init' ? `the transaction of ${end.process}` : 'that transaction'
      return clauseOf(end, `${whose} was ${end.verb === 'commit' ? 'committed' : 'aborted'}`)
    }),
  ]
}

const isError = (answer: string | undefined): answer is string => answer !== undefined && answer !== OK && answer !== NO_ANSWER

function outcomeOf({ acks, answer, isDone, transactionalId }: EventOf<'write'>, stored: string, times: number): string {
  const often = times === 1 ? '' : ` ${counted(times, 'time')}`
  if (acks === 0) return `was sent${often} with acks=0, which asks for no response`
  if (answer === OK && acks === 1) return `was ${stored} and acknowledged by the leader alone (acks=1)`
  if (answer === OK) return transactionalId === undefined ? `was ${stored} and acknowledged` : `was ${stored} in a transaction`
  if (isDone) return `was ${stored}, but the response ${isError(answer) ? `was ${answer}` : 'did not arrive'}`
  return isError(answer) ? `was refused${often} (${answer})` : `was sent${often} and got no response`
}

export function effectText(effect: Effect, name: Naming): string {
  const lost = effect.isAnswerLost ? ', but the response did not arrive' : ''
  if (effect.type === 'call') {
    const outcome = effect.status === undefined ? 'got no response' : `${effect.server} responded with ${effect.status}${lost}`
    const { key, firstIds: [first = 'an earlier call'] = [] } = effect.reusedKey ?? {}
    const reuse = key === undefined ? '' : ` with the idempotency key '${quoted(key)}', as for ${quoted(first)}`
    return `${name(effect.process)} called ${effect.method} ${quoted(effect.url)}${reuse}, and ${outcome}`
  }
  if (effect.type === 'exchange')
    return `${name(effect.process)} sent a request to $${effect.server}, which ${hasFailed(effect) ? 'did not reach' : 'reached'} the server${lost}`
  const { sql, parameters = [], error, rowCount } = effect
  const result = error === undefined ? (rowCount === undefined ? '' : ` (${counted(rowCount, 'row')})`) : `, which failed: ${quoted(error)}`
  if (error === NO_ANSWER) return `${name(effect.process)} sent ${quoted(effect.subject ?? sql)}, and got no response`
  return `${name(effect.process)} ran ${quoted(effect.subject ?? sql)}${parameters.length === 0 ? '' : ` with ${quoted(parameters.join(', '))}`}${result}${lost}`
}

/** Attempts that fail in a loop are one clause, and the other statements of that loop are left out. */
function effectClauses(life: RecordHistory, name: Naming): Clause[] {
  const [first, ...later] = life.effects.filter(hasFailed)
  const again = later.filter(each => effectText(each, name) === effectText(first!, name))
  const last = again.length + 1 >= LOOP ? again.at(-1) : undefined
  const [from, to] = last === undefined ? [0, 0] : [life.effects.indexOf(first!), life.effects.indexOf(last)]
  const effects = life.effects.filter((_, index) => index <= from || index > to)
  const times = last === undefined ? '' : ` (${again.length + 1} times in ${((last.atMs - first!.atMs) / 1000).toFixed(1)} s)`
  return [
    ...[effects, emptyingOf(life) ?? []]
      .flat()
      .map(effect => clauseOf(effect, `${effectText(effect, name)}${effect === first ? times : ''}`)),
    ...endsOfTransactions({ ...life, effects }, name),
  ]
}

/** The COMMIT or ROLLBACK after each of its statements that has one. */
function endsOfTransactions({ facts, effects }: RecordHistory, name: Naming): Clause[] {
  const ends = new Set(eventsOf(effects, 'statement').flatMap(statement => facts.borderAfter(statement) ?? []))
  return [...ends].map(end => clauseOf(end, effectText({ ...end, rowCount: undefined }, name)))
}

function quoted(text: string): string {
  const line = text.trim().replace(/\s+/g, ' ')
  return line.length > MAX_QUOTE_LENGTH ? `${line.slice(0, MAX_QUOTE_LENGTH)}…` : line
}

function commitClauses(life: RecordHistory, harm: HarmKind, name: Naming): Clause[] {
  const { commits, commit, deliveries } = life
  const failed = harm === 'lost' ? undefined : commits.find(({ isDone }) => !isDone)
  const clauses: Clause[] = []
  if (failed !== undefined) {
    const outcome = isError(failed.answer) ? `was refused (${failed.answer})` : 'did not arrive'
    clauses.push(clauseOf(failed, `${name(failed.process)}'s commit ${outcome}`))
  }
  // The commit that ends a story of doubles or of order explains nothing.
  const isLast = commit !== undefined && deliveries.every(({ atMs }) => atMs <= commit.atMs)
  if (commit === undefined || (harm !== 'lost' && isLast) || skippingStart(life) !== undefined) return clauses
  const verb = commit.share === undefined ? 'committed a later offset' : `${commit.share.verb}ed it`
  const isUntried = life.outputs.length > 0 && life.writes.length === 0
  const note = isUntried ? `, though ${life.outputs.length === 1 ? outputName(life.outputs[0]!) : 'its output'} never reached a broker` : ''
  return [...clauses, clauseOf(commit, `${name(commit.process)} ${verb}${note}`), ...(harm === 'twice' ? stepBack(life, name) : [])]
}

/** The step that has undone the commit past the record: a commit of an older offset, or else a read from there. */
function stepBack({ facts, commit, record: { place } }: RecordHistory, name: Naming): Clause[] {
  const back = facts.of('commit', 'position').find(each => {
    if (!isAt(each, place) || each.offset > place!.offset || each.atMs <= facts.validFromMs(commit!)!) return false
    return each.type === 'position' ? each.source === 'fetch' : each.share === undefined && facts.validFromMs(each) !== undefined
  })
  if (back === undefined) return []
  const text =
    back.type === 'commit'
      ? `committed the older offset ${back.offset}`
      : `began to read ${back.topic}-${back.partition} at offset ${back.offset}, before the committed offset`
  return [clauseOf(back, `${name(back.process)} ${text}`)]
}

/** The faults between the record's own clauses, and what became of the processes that had it. */
function surroundings({ facts, writes }: RecordHistory, own: readonly Clause[], harm: HarmKind, name: Naming): Clause[] {
  const times = own.map(({ atMs }) => atMs)
  const waits = harm === 'stuck' || harm === 'gone'
  const fromMs = waits ? Math.min(...times, facts.of('fault', 'stop', 'pause', 'end')[0]?.atMs ?? 0) : Math.min(...times)
  const lastMs = Math.max(...times)
  const holders = new Set(own.flatMap(({ process }) => process ?? []))
  const concerns = ({ process }: { readonly process: string }) => waits || holders.size === 0 || holders.has(process)
  // A loss is complete only with the fault that follows it.
  const later = harm === 'lost' ? facts.of('fault', 'end').filter(({ atMs }) => atMs >= lastMs) : []
  const isOnLeader = writes.some(({ acks, answer }) => acks === 1 && answer === OK)
  const next = later.find(event => (event.type === 'end' ? !isOnLeader && concerns(event) : isOnLeader && event.kind))
  const untilMs = waits ? Number.POSITIVE_INFINITY : Math.max(lastMs, next?.atMs ?? 0)
  const inForce = facts.of('fault', 'healed').findLast(({ atMs }) => atMs < fromMs)
  const events = facts.all.filter(event => event.atMs >= fromMs && event.atMs <= untilMs && (!('process' in event) || concerns(event)))
  const isStill = inForce?.type === 'fault' && (inForce.untilMs ?? Number.POSITIVE_INFINITY) >= fromMs
  const firstRebalance = events.find(event => event.type === 'member' && event.change === 'rebalance' && event.atMs > fromMs)
  const clauses = [...(isStill ? [inForce] : []), ...events].flatMap(event => {
    if (event.type === 'member' && event.change === 'rebalance' && (event !== firstRebalance || waits)) return []
    const text = event.type === 'start' && !waits ? undefined : happeningText(event, name)
    return text === undefined ? [] : [clauseOf(event, text)]
  })
  return waits ? [...clauses, ...lastFetch(facts, name)] : clauses
}

function lastFetch(facts: EventIndex, name: Naming): Clause[] {
  const fetches = facts.of('requests').filter(({ api }) => api === 'Fetch' || api === 'ShareFetch')
  const [last] = fetches.toSorted((a, b) => b.lastMs - a.lastMs)
  if (last === undefined) return []
  const isStill = facts.of('fault', 'healed', 'end', 'resume').every(({ atMs }) => last.lastMs - atMs > STILL_FETCHING_MS)
  const text = `${name(last.process)} ${isStill ? 'was still fetching' : 'fetched for the last time'}`
  return [{ ...clauseOf(last, text), atMs: last.lastMs }]
}

/** The words for a fault, or for an event of a process. Undefined for all other events. */
export function happeningText(event: LogEvent, name: Naming): string | undefined {
  switch (event.type) {
    case 'fault':
      return `a fault began: ${event.text}`
    case 'healed':
      return `the fault ended: ${event.text}`
    case 'start':
      return `${name(event.process)} started`
    case 'stop':
      return `${name(event.process)} got SIGTERM`
    case 'pause':
      return `${name(event.process)} was paused`
    case 'resume':
      return `${name(event.process)} woke up`
    case 'end':
      if (event.how === 'killed') return `${name(event.process)} was killed`
      if (event.error !== undefined) return `${name(event.process)} crashed: ${quoted(event.error)}`
      return `${name(event.process)} exited${event.code ? ` with code ${event.code}` : ''}`
    case 'member':
      if (event.change === 'removed') return `${name(event.process)} learned that it had been removed from the group`
      return event.change === 'rebalance' ? `${name(event.process)} learned of a rebalance` : undefined
    default:
      return undefined
  }
}
