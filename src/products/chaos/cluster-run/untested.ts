// Finds out whether `ottla chaos run` without a command has tested anything. A cluster that takes no write loses none.
import { some } from '../../../util/words.ts'
import type { HistoryEvent } from '../judge/history.ts'

export interface Tested {
  /** Wall time at which the last fault ended. Undefined if there was none. */
  readonly lastFaultAtMs: number | undefined
  /** False for a cluster that the run cannot break. */
  readonly needsFault: boolean
  /** True if the load writes to each partition all the time. Transactions choose theirs at random. */
  readonly isSteady: boolean
}

/** Says what the run has not tested, as a clause; undefined if the absence of anomalies means something. */
export function untestedOf(events: readonly HistoryEvent[], { lastFaultAtMs, needsFault, isSteady }: Tested): string | undefined {
  const acked = new Set(events.flatMap(event => (event.type === 'acked' && event.timeMs! >= (lastFaultAtMs ?? 0) ? [event.id] : [])))
  const sent = events.filter(event => event.type === 'sent')
  const since = lastFaultAtMs === undefined ? '' : ' since the last fault ended'
  const reasonOf = (ids: ReadonlySet<string>) => {
    const refused = events.findLast(event => event.type === 'refused' && ids.has(event.id))
    return refused?.type === 'refused' ? ` (${refused.reason})` : ''
  }
  if (acked.size === 0) return `no record was acknowledged${since}${reasonOf(new Set(sent.map(({ id }) => id)))}`
  const working = new Set(sent.flatMap(({ id, partition }) => (acked.has(id) ? [partition] : [])))
  const idle = isSteady ? sent.filter(({ partition }) => !working.has(partition)) : []
  if (idle.length > 0) {
    const partitions = some([...new Set(idle.map(({ partition }) => `partition ${partition}`))])
    return `no record of ${partitions} was acknowledged${since}${reasonOf(new Set(idle.map(({ id }) => id)))}`
  }
  return needsFault && lastFaultAtMs === undefined ? 'the run was too short for a fault; give it a --duration of 2 s or more' : undefined
}
