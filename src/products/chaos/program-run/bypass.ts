// Notices a program that works without the database of the run. It may be writing to its real one, so the run must stop.
import { DEPENDENCIES, type DependencyKind } from '../dependencies/kinds.ts'
import type { LogEvent } from '../story/events.ts'

/** A pool may connect at its first use, and a batch may wait for that. These are its times after each sign of work, in milliseconds. */
const CONNECTING_MS = { handled: 3000, delivered: 15_000 }

/** The reason to stop, if the program goes on without a dependency that it must connect to. Undefined if it has reached them all. */
export function bypassOf(dependencies: readonly DependencyKind[], reached: ReadonlySet<DependencyKind>): string | undefined {
  return dependencies.flatMap(kind => (reached.has(kind) ? [] : (DEPENDENCIES[kind].bypass ?? [])))[0]
}

/** @param events  of a program that has not connected */
export function isBypassing(events: readonly LogEvent[], nowMs: number): boolean {
  return events.some(event =>
    event.type === 'delivery'
      ? nowMs - event.atMs > CONNECTING_MS.delivered
      : isHandling(event) && nowMs - event.atMs > CONNECTING_MS.handled,
  )
}

function isHandling(event: LogEvent): boolean {
  if (event.type === 'write') return event.records.some(({ ids }) => ids.length > 0)
  if (event.type === 'call') return (event.ids?.length ?? 0) > 0
  return event.type === 'accepted' || (event.type === 'commit' && event.offset > 0)
}
