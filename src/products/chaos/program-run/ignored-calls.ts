// An input is lost if the HTTP service has ignored its call for the idempotency key. Pure.
// No comparison shows this, because it also happens without faults.
import { plainText } from '../../../util/quote.ts'
import { ignoredCallOf } from '../story/dependency-causes.ts'
import { eventsOf, type LogEvent } from '../story/events.ts'
import { steadyPlacesOf } from './tally.ts'
import type { Decision } from './verdict.ts'

/** Only the routes of usual results count: alerts may share a key on purpose. */
export function withIgnoredCalls(decision: Decision, events: readonly LogEvent[]): Decision {
  const { judged, findings, expectations } = decision
  const places = new Set(steadyPlacesOf(expectations))
  const calls = eventsOf(events, 'call').filter(({ subject = '' }) => places.has(subject))
  const suspects = new Set(calls.flatMap(({ reusedKey }) => reusedKey?.ignoredIds ?? []))
  const missing = [...new Set(judged.map(({ id }) => id))].filter(id => suspects.has(id) && ignoredCallOf(calls, id))
  if (missing.length === 0 || findings.missing.length > 0) return decision
  const { subject, reusedKey } = ignoredCallOf(calls, missing[0]!)!
  const detail = `${subject} has got the idempotency key '${plainText(reusedKey!.key)}' for different inputs`
  return { ...decision, outcome: 'lost', detail, findings: { ...findings, missing } }
}
