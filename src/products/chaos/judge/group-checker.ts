// Checks the consumer groups in a history: the last committed offset is the one that is read, generations only rise,
// and each partition has one owner per generation. Positions in the history serve as times:
// an operation happened between `since` (its request was sent) and its own position (it was answered).

import type { Anomaly, GroupAnomalyKind } from './anomalies.ts'
import type { GroupAssigned, GroupCommit, GroupEvent, GroupPlanned, GroupSaw, HistoryEvent, HistoryFacts } from './history.ts'

type Placed<T> = T & { readonly at: number }

/** @returns all errors; empty if there are none */
export function checkGroups(events: readonly HistoryEvent[], facts: HistoryFacts = {}): Anomaly[] {
  const byGroup = new Map<string, Placed<GroupEvent>[]>()
  for (const [at, event] of events.entries()) {
    if (!isOfGroup(event)) continue
    let list = byGroup.get(event.group)
    if (list === undefined) byGroup.set(event.group, (list = []))
    list.push({ ...event, at })
  }
  return [...byGroup].flatMap(([group, list]) => [
    ...generationFaults(group, list),
    ...assignmentFaults(group, list),
    ...fencingFaults(group, list),
    ...commitFaults(group, list),
    ...skips(group, list),
    ...(facts.groupsGoForward === true ? stepsBack(group, list) : []),
  ])
}

function isOfGroup(event: HistoryEvent): event is GroupEvent {
  return 'group' in event
}

function ofType<T extends GroupEvent['type']>(events: readonly Placed<GroupEvent>[], type: T) {
  return events.filter((event): event is Placed<Extract<GroupEvent, { type: T }>> => event.type === type)
}

/**
 * A generation is on disk before its assignments are answered.
 * So no later join may return an earlier generation, or form the same one again.
 */
function generationFaults(group: string, events: readonly Placed<GroupEvent>[]): Anomaly[] {
  const assigned = ofType(events, 'groupAssigned')
  return ofType(events, 'groupJoined').flatMap(event => {
    const { since, generation, isFormed, member } = event
    const known = Math.max(-1, ...assigned.filter(({ at }) => at < since).map(({ generation }) => generation))
    if (generation > known || (generation === known && !isFormed)) return []
    return [
      fault(
        'generation went back',
        `${member} joined ${group} in generation ${generation}, but the group had already reached generation ${known}`,
        event,
      ),
    ]
  })
}

function assignmentFaults(group: string, events: readonly Placed<GroupEvent>[]): Anomaly[] {
  const faults: Anomaly[] = []
  const holders = new Map<string, string>()
  const plans = ofType(events, 'groupPlanned')
  for (const event of ofType(events, 'groupAssigned')) {
    for (const partition of event.partitions) {
      const place = `${event.generation} ${partition}`
      const holder = holders.get(place) ?? event.member
      if (holder !== event.member)
        faults.push(
          fault('held twice', `${partition} by ${holder} and ${event.member} in generation ${event.generation} of ${group}`, event),
        )
      holders.set(place, holder)
    }
    if (plans.length > 0 && !plans.some(plan => isPlanned(plan, event)))
      faults.push(
        fault(
          'wrong assignment',
          `${event.member} got ${event.partitions.join(', ')} in generation ${event.generation} of ${group}`,
          event,
        ),
      )
  }
  return faults
}

function isPlanned(plan: GroupPlanned, { generation, member, partitions }: GroupAssigned): boolean {
  return plan.generation === generation && (plan.shares.get(member) ?? []).join() === partitions.join()
}

function fencingFaults(group: string, events: readonly Placed<GroupEvent>[]): Anomaly[] {
  const assigned = ofType(events, 'groupAssigned')
  return ofType(events, 'groupCommit').flatMap(event => {
    const { outcome, since, generation, member, partition, offset } = event
    if (outcome !== 'done' || generation < 0) return []
    const later = assigned.find(each => each.generation > generation && each.at < since)
    if (later === undefined) return []
    return [
      fault(
        'fenced commit',
        `${member} of generation ${generation} committed ${offset} for ${partition} of ${group}, in ${later.generation}`,
        event,
      ),
    ]
  })
}

/**
 * A fetched offset must come from a commit that was sent before the answer,
 * and that was not replaced by another commit entirely between the two.
 */
function commitFaults(group: string, events: readonly Placed<GroupEvent>[]): Anomaly[] {
  const writes = ofType(events, 'groupCommit').filter(({ outcome }) => outcome !== 'refused')
  const writesTo = new Map<string, Placed<GroupCommit>[]>()
  for (const write of writes) {
    const list = writesTo.get(write.partition)
    if (list === undefined) writesTo.set(write.partition, [write])
    else list.push(write)
  }
  return ofType(events, 'groupSaw').flatMap(seen => {
    const candidates = writesTo.get(seen.partition) ?? []
    if (isLastWritten(seen, candidates)) return []
    const done = candidates.filter(({ outcome, at }) => outcome === 'done' && at < seen.since)
    return [
      fault(
        'stale commit',
        `${seen.partition} of ${group}: ${seen.offset} was fetched, ${done.at(-1)?.offset ?? 'nothing'} was committed last`,
        seen,
      ),
    ]
  })
}

const NOT_COMMITTED = -1

function isLastWritten(seen: Placed<GroupSaw>, writes: readonly Placed<GroupCommit>[]): boolean {
  const isReplaced = (endedAt: number) =>
    writes.some(({ since, at, outcome, offset }) => outcome === 'done' && since > endedAt && at < seen.since && offset !== seen.offset)
  if (seen.offset === NOT_COMMITTED && !isReplaced(-1)) return true
  return writes.some(
    ({ since, at, outcome, offset }) =>
      offset === seen.offset && since <= seen.at && !isReplaced(outcome === 'done' ? at : Number.POSITIVE_INFINITY),
  )
}

/**
 * Finds records below the committed offset that no member got,
 * starting at the first record that the group got after its offsets were last moved.
 */
function skips(group: string, events: readonly Placed<GroupEvent>[]): Anomaly[] {
  const given = new Map<string, { from: number; to: number }[]>()
  const committed = new Map<string, number>()
  for (const event of events) {
    if (event.type === 'groupMoved') {
      given.delete(event.partition)
      committed.delete(event.partition)
    } else if (event.type === 'groupGiven') {
      const ranges = given.get(event.partition)
      if (ranges === undefined) given.set(event.partition, [{ from: event.from, to: event.to }])
      else ranges.push({ from: event.from, to: event.to })
    } else if (event.type === 'groupCommit' && event.outcome === 'done')
      committed.set(event.partition, Math.max(committed.get(event.partition) ?? 0, event.offset))
  }
  return [...given].flatMap(([partition, ranges]) => {
    ranges.sort((a, b) => a.from - b.from)
    const end = committed.get(partition) ?? 0
    let to = ranges[0]!.to
    for (const range of ranges) {
      if (range.from > to && to < end) return [fault('skipped by the group', `${to}…${range.from - 1} of ${partition} in ${group}`)]
      to = Math.max(to, range.to)
    }
    return to >= end ? [] : [fault('skipped by the group', `${to}…${end - 1} of ${partition} in ${group}`)]
  })
}

/**
 * For groups that only go forward:
 * finds commits below an acknowledged commit, and records that a member got again although they were committed.
 */
function stepsBack(group: string, events: readonly Placed<GroupEvent>[]): Anomaly[] {
  const faults: Anomaly[] = []
  /** For each partition, the acknowledged commits that were higher than all before them. */
  const highest = new Map<string, Placed<GroupCommit>[]>()
  for (const event of events) {
    if (event.type === 'groupMoved') highest.delete(event.partition)
    if (event.type !== 'groupCommit' && event.type !== 'groupGiven') continue
    const commits = highest.get(event.partition) ?? []
    const before = commits.findLast(({ at }) => at < event.since)
    const where = `of ${event.partition} in ${group}`
    if (event.type === 'groupGiven') {
      if (before !== undefined && event.from < before.offset)
        faults.push(fault('commit forgotten', `offset ${event.from} ${where} was given out, though ${before.offset} was committed`, event))
      continue
    }
    if (event.outcome !== 'done') continue
    if (before !== undefined && event.offset < before.offset)
      faults.push(fault('commit went back', `${event.member} committed ${event.offset} ${where}, after ${before.offset}`, event))
    if (event.offset > (commits.at(-1)?.offset ?? -1)) highest.set(event.partition, [...commits.slice(-MOST_AT_ONCE), event])
  }
  return faults
}

/** Upper bound for the number of simultaneous requests of a group for one partition. */
const MOST_AT_ONCE = 100

function fault(kind: GroupAnomalyKind, what: string, event?: HistoryEvent): Anomaly {
  return { kind, what, timeMs: event?.timeMs }
}
