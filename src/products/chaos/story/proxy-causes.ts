// The evidence for the rows of causes.ts that concern a server of `--proxy`. The log shows which requests arrived, and not what they did.
import { type EventOf, eventsOf } from './events.ts'
import { hasFailed, isAcknowledged, type RecordHistory } from './life.ts'

/** True if a request has reached the server before a fault, and the attempt after that fault has stopped short without an error. */
export function marksBeforeWork({ facts, effects, deliveries, writes, outputs }: RecordHistory): boolean {
  const breaks = [...deliveries, ...effects.filter(each => hasFailed(each) || each.isAnswerLost)]
  const breakMs = Math.max(...breaks.map(({ atMs }) => atMs))
  const isMarked = eventsOf(effects, 'exchange').some(each => each.atMs <= breakMs && !hasFailed(each))
  const again = effects.filter(({ atMs }) => atMs > breakMs)
  if (!isMarked || again.at(-1)?.type !== 'exchange' || writes.some(write => write.atMs > breakMs || isAcknowledged(write))) return false
  const counts = new Map<string, number>()
  for (const id of facts.of('call', 'statement', 'exchange').flatMap(({ ids = [] }) => ids)) counts.set(id, (counts.get(id) ?? 0) + 1)
  const usualCount = [...counts.values()].sort((a, b) => a - b)[counts.size >> 1]!
  return outputs.length > 0 || again.length < usualCount
}

/** True if a process has lost a response, and has sent more without getting a record again. A sum or TLS hides which record it was. */
export function repeatsRequest(life: RecordHistory): boolean {
  return [...Map.groupBy(life.facts.of('exchange'), ({ server }) => server).values()].some(exchanges => repeatsAmong(exchanges, life))
}

function repeatsAmong(exchanges: readonly EventOf<'exchange'>[], { facts, record, deliveries }: RecordHistory): boolean {
  const isKnown = exchanges.some(({ ids }) => ids.includes(record.id))
  const candidates = isKnown ? exchanges.filter(({ inputs }) => inputs.includes(record.id)) : exchanges
  return candidates.some((lost, index) => {
    const again = lost.isAnswerLost && candidates.slice(index + 1).find(each => !hasFailed(each) && facts.isSameProcess(lost, each))
    if (!again || again.processEndMs !== undefined) return false
    if (isKnown) return !deliveries.some(({ atMs }) => lost.atMs < atMs && atMs <= again.atMs)
    return record.place === undefined ? facts.of('end').length === 0 : deliveries.length === 1
  })
}
