// The story for a program whose work cannot be seen from outside: which records it had got and committed when another process took over.

import { type Clause, clauseOf, happeningText } from '../../chaos/story/clauses.ts'
import type { EventOf, LogEvent } from '../../chaos/story/events.ts'
import { type EventIndex, isAt, lifeOf, skippingStart } from '../../chaos/story/life.ts'
import { tellingOutput } from '../../chaos/story/output.ts'
import { capitalized } from '../../chaos/story/story.ts'
import { offsetsText } from '../../chaos/story/timeline.ts'
import type { DrawnStory } from '../../operations/drawing/timeline.ts'
import { exactDuration } from '../run/story.ts'

/** Work on a record that was delivered this long before the end of its process may not have been finished. */
const RECENT_MS = 1000
const SHOWN_REQUESTS = 3

type Delivery = EventOf<'delivery'>

/**
 * Tells of the first partition in which a fault has let records come twice, or may have lost them.
 * @param o.mayHaveLost  false if the program's outputs show that it has lost nothing
 */
export function handoverOf(facts: EventIndex, o: { readonly mayHaveLost: boolean }): DrawnStory | undefined {
  const deliveries = facts.of('delivery')
  for (const [index, last] of deliveries.entries()) {
    const next = deliveries.slice(index + 1).find(each => isAt(each, last))
    const goesOn =
      next === undefined ? facts.endAfter(last) === undefined : facts.isSameProcess(last, next) && next.firstOffset > last.lastOffset
    const story = goesOn ? undefined : storyBetween(facts, { last, next, ...o })
    if (story !== undefined) return story
  }
  return undefined
}

interface Handover {
  readonly last: Delivery
  readonly next: Delivery | undefined
  readonly mayHaveLost: boolean
}

function storyBetween(facts: EventIndex, { last, next, mayHaveLost }: Handover): DrawnStory | undefined {
  const { process, topic, partition } = last
  const untilMs = next?.atMs ?? Number.POSITIVE_INFINITY
  const isOwn = (event: Delivery | EventOf<'commit'>) => isAt(event, last) && facts.isSameProcess(event, last) && event.atMs < untilMs
  const commits = facts.of('commit').filter(each => isOwn(each) && facts.validFromMs(each) !== undefined && each.share === undefined)
  const committed = commits.at(-1)?.offset ?? 0
  const end = facts.endAfter(last)
  const endMs = mayHaveLost && end !== undefined && end.atMs <= untilMs ? end.atMs : undefined
  const own = facts.of('delivery').filter(isOwn)
  const atRisk = own.find(({ atMs, firstOffset }) => endMs !== undefined && atMs >= endMs - RECENT_MS && firstOffset < committed)
  const again = next !== undefined && next.firstOffset <= last.lastOffset ? next : undefined
  const start = skippingStart(lifeOf(facts, { id: '', place: { topic, partition, offset: last.lastOffset + 1 } }, []))
  const conclusions = [
    start &&
      `${offsetsText(last.lastOffset + 1, start.offset - 1)} never arrived: without a committed offset, the consumer started at the end.`,
    atRisk &&
      `${offsetsText(atRisk.firstOffset, committed - 1)} arrived in the last ${exactDuration(Math.ceil(endMs! - atRisk.atMs))} before ` +
        'the process ended, and never again after the commit. Any unfinished work on them is lost.',
    again && `${offsetsText(again.firstOffset, Math.min(last.lastOffset, again.lastOffset))} came twice.`,
  ].flatMap(text => (text ? [capitalized(text)] : []))
  if (conclusions.length === 0) return undefined
  const first = atRisk ?? own.find(({ lastOffset }) => lastOffset >= (again?.firstOffset ?? last.lastOffset))!
  const got = own.filter(({ atMs }) => atMs >= first.atMs)
  const isBetween = (event: LogEvent) =>
    event.atMs >= first.atMs && event.atMs <= untilMs && (!('process' in event) || event.process === process)
  const deliveryClause = (each: Delivery, lastOffset = each.lastOffset) =>
    clauseOf(each, `${each.process} ${lastOffset > each.lastOffset ? 'began to get' : 'got'} ${offsetsText(each.firstOffset, lastOffset)}`)
  const faults = facts.of('fault', 'stop', 'pause', 'resume', 'end').filter(isBetween)
  if (faults.length === 0) return undefined
  const failed = facts.of('commit').findLast(each => isOwn(each) && facts.validFromMs(each) === undefined && each.offset > committed)
  const clauses: Clause[] = [
    ...(got.length > SHOWN_REQUESTS
      ? [deliveryClause(first, got.at(-2)!.lastOffset), deliveryClause(last)]
      : got.map(each => deliveryClause(each))),
    ...commits
      .filter(isBetween)
      .slice(-SHOWN_REQUESTS)
      .map(commit => clauseOf(commit, `${process} committed offset ${commit.offset}`)),
    ...(failed === undefined ? [] : [clauseOf(failed, `${process} tried to commit offset ${failed.offset}, without effect`)]),
    ...faults.slice(0, SHOWN_REQUESTS).map(event => clauseOf(event, happeningText(event, name => name)!)),
    ...(next === undefined ? [] : [deliveryClause(next)]),
  ].sort((a, b) => a.atMs - b.atMs)
  return {
    title: `The records of ${topic}-${partition} around the fault`,
    clauses,
    conclusions,
    output: tellingOutput(facts, clauses, { id: '', nouns: [], hasErrors: true }),
  }
}
