// Finds the requests to the servers of `--proxy` that are the program's work, in the log of the run without faults. Pure.
// A connection alone proves nothing: a driver may ask the server for its peers, and then send its work to those.

import { type EventOf, eventsOf, type LogEvent } from '../story/events.ts'

/** Encrypted bytes may hold an id or two by chance. */
const LEAST_INPUTS = 3
/** Requests without ids are work if there is one for this many inputs. Logins and health checks are rarer. */
const INPUTS_PER_REQUEST = 4

/** The subjects at which faults can aim. */
export function proxyTargetsOf(events: readonly LogEvent[]): string[] {
  const arrivals = eventsOf(events, 'delivery', 'accepted')
  const inputCount = arrivals.reduce((sum, each) => sum + (each.type === 'delivery' ? each.lastOffset - each.firstOffset + 1 : 1), 0)
  const sinceMs = arrivals[0]?.atMs ?? Number.POSITIVE_INFINITY
  const isWork = (all: readonly EventOf<'exchange'>[]) =>
    new Set(all.flatMap(({ inputs }) => inputs)).size >= LEAST_INPUTS || all.length * INPUTS_PER_REQUEST >= inputCount
  const exchanges = eventsOf(events, 'exchange').filter(({ atMs }) => atMs >= sinceMs)
  return [...Map.groupBy(exchanges, ({ subject }) => subject)].flatMap(([subject, all]) => (isWork(all) ? subject : []))
}
