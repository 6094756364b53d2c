// The rule for who leads after a restart. The *holders* are the members of the ISR and the ELR. Each had all committed records, but one
// of them may have come back with an old copy of its data directory, and cannot know that.
//
// 1. A holder that has not restarted since it was in sync leads at once. Any other replica is *doubted*, and first compares logs.
// 2. It waits for the report of a second holder. If there is none, it waits for all replicas that run, and also for
//    those that are down if damage has left it alone.
// 3. The best log leads: the latest epoch (src/log/state/reached-epoch.ts), then the highest end offset. An epoch without
//    records does not count for a log that lacks what a holder knows as committed.
// 4. A better log whose broker cannot commit is replaced before this replica has caught up. After MOST_HANDOVERS such rounds it counts
//    as absent, unless a log knows that this replica lacks committed records, or the partition needs that broker for its minimum ISR.
//
// Example: brokers 1 and 2 have committed offsets 0 to 9, and 3 is out of sync. All three stop. Broker 1 returns from a backup with 0 to
// 5, and is elected. The report of 3 does not end the wait. That of 2 does, and 2 leads.
//
// fuzz/model/who-leads.pml is a model of this rule. Kafka's unclean recovery (KIP-966) compares logs in the same way.
import type { EpochEntry } from '../../log/state/epochs.ts'
import type { PartitionImage } from '../../metadata/image/image.ts'

export const MOST_HANDOVERS = 5

/** A replica's log, as its first fetch in a leader epoch describes it. */
export interface LogReport {
  readonly fetchOffset: number
  /** The log has all records that were committed before this epoch; -1 if the replica knows of none, or runs release 0.6.0. */
  readonly reachedEpoch: number
  /** The log's leader epochs, starting with that of its last committed record. */
  readonly recentEpochs: readonly EpochEntry[]
  /** The replica's high watermark; -1 if it runs release 0.6.0. */
  readonly committedOffset: number
  /** Set if the broker has offered its records instead of a report (LocalReplica.offeredBy). It then counts as no holder. */
  readonly isOffer?: true
}

/** The values of a fetch that says nothing about its log, beside its offset. */
export const NO_REPORT: Omit<LogReport, 'fetchOffset'> = { reachedEpoch: -1, recentEpochs: [], committedOffset: -1 }

/** All that an elected replica knows while it compares. */
export interface Reports {
  /** Its `leader` is the elected replica. */
  readonly state: Pick<PartitionImage, 'leader' | 'replicas' | 'isr' | 'elr'>
  readonly own: LogReport
  /** A log that lacks the records below this offset cannot win. 0 in an unclean election, where any log can. */
  readonly highWatermark: number
  /** True if the elected replica is known to be unreliable (PartitionLog.isUncompared). */
  readonly isSuspect: boolean
  /** By broker id. Each comes from its broker's present process. */
  readonly others: ReadonlyMap<number, LogReport>
  /** The replicas that belong to "all replicas" even while their brokers are down. */
  readonly expectedIds: readonly number[]
  /** True once the time limit has passed. The replicas that run and have reported then decide. */
  readonly isLate: boolean
  /** The number of comparisons that this replica has lost since it became doubted. */
  readonly handoverCount: number
  /** The effective min.insync.replicas. */
  readonly minIsr: number
  readonly isLive: (brokerId: number) => boolean
}

/** If there are holders among `awaitedIds`, one of them is enough. `passedId` has a better log, and loses by rule 4. */
export type Outcome = { readonly leaderId: number; readonly passedId?: number } | { readonly awaitedIds: readonly number[] }

export function decideLeader(reports: Reports): Outcome {
  const { state, own, others, expectedIds, isLate, handoverCount, minIsr, isLive } = reports
  const followers = state.replicas.filter(id => id !== state.leader)
  const heard = followers.filter(id => others.has(id) && (!isLate || isLive(id)))
  const holders = followers.filter(id => isHolder(id, state) && !others.get(id)?.isOffer)
  const heardHolders = holders.filter(id => heard.includes(id))
  const awaitedIds = holders.length > 0 ? holders : followers.filter(id => !others.has(id) && (expectedIds.includes(id) || isLive(id)))
  if (heardHolders.length === 0 && awaitedIds.length > 0 && !isLate) return { awaitedIds }

  const rivals = (heardHolders.length > 0 ? heardHolders : heard).map(id => ({ ...others.get(id)!, id }))
  const reported = [{ ...own, id: state.leader }, ...rivals.filter(report => hasCommitted(report, own, reports.highWatermark))]
  // An old copy that has served has stored its epoch too, which then wrongly says that it has all earlier records. A sound holder is
  // refuted only by another one: what other replicas know as committed may have been dropped by an unclean election.
  const witnesses = reported.filter(({ id }) => reports.isSuspect || isHolder(id, state))
  const logs = reported.map(log => (witnesses.some(other => hasCommittedMore(other, log)) ? { ...log, reachedEpoch: -1 } : log))
  // A log that retention has emptied may know no epoch. The logs that end before it would reuse its offsets.
  const leastOffset = Math.max(0, ...logs.filter(isEmptied).map(({ fetchOffset }) => fetchOffset))
  const best = logs.filter(({ fetchOffset }) => fetchOffset >= leastOffset).reduce((a, b) => (isLater(b, a) ? b : a))
  // A change of leader costs time, so a log that has all records of the best one is as good.
  if (contains(own, best)) return { leaderId: state.leader }
  const hasAllKnown = logs.every(log => hasCommitted(own, log, log.committedOffset))
  const canCommitWithout = state.replicas.filter(id => id !== best.id && isLive(id)).length >= minIsr
  if (handoverCount >= MOST_HANDOVERS && hasAllKnown && canCommitWithout) return { leaderId: state.leader, passedId: best.id }
  return isLive(best.id) ? { leaderId: best.id } : { awaitedIds: [best.id] }
}

/** True if this change has elected the broker uncleanly. The last step of a move also elects a new replica, but leaves other holders. */
export function isElectedUncleanly(brokerId: number, before: PartitionImage, { leader, isr, elr }: PartitionImage): boolean {
  return leader === brokerId && isr.length + elr.length === 1 && !isHolder(brokerId, before) && !before.lastKnownElr.includes(brokerId)
}

/** Returns the replicas that should have the best log: the holders, or all replicas if damage has left too few holders. */
export function candidatesOf(state: Reports['state'], minIsr: number): readonly number[] {
  const holders = state.replicas.filter(id => isHolder(id, state))
  return holders.length >= minIsr ? holders : state.replicas
}

/** True if the broker may lack committed records, and will still be elected when no holder is left. */
export function isLastResort(brokerId: number, state: PartitionImage): boolean {
  return state.lastKnownElr.includes(brokerId) && !isHolder(brokerId, state)
}

/** True if the broker was no holder, and has won a comparison. Only that handover adds a replica from outside the ISR to the ELR. */
export function hasWon(brokerId: number, before: PartitionImage, { elr, partitionEpoch }: PartitionImage): boolean {
  return !isHolder(brokerId, before) && elr.includes(brokerId) && partitionEpoch === before.partitionEpoch + 1
}

function isHolder(brokerId: number, { isr, elr }: Reports['state']): boolean {
  return isr.includes(brokerId) || elr.includes(brokerId)
}

function isLater(a: LogReport, b: LogReport): boolean {
  return (epochOf(a) - epochOf(b) || a.fetchOffset - b.fetchOffset) > 0
}

function epochOf(log: LogReport): number {
  return Math.max(log.reachedEpoch, epochAt(log, log.fetchOffset - 1) ?? -1)
}

function isEmptied(log: LogReport): boolean {
  return epochAt(log, log.fetchOffset - 1) === undefined
}

/** True if `a` has all records of `b`. */
function contains(a: LogReport, b: LogReport): boolean {
  return a.fetchOffset >= b.fetchOffset && epochAt(a, b.fetchOffset - 1) === epochAt(b, b.fetchOffset - 1)
}

/** False if the reports show that `a` lacks a record that `b` has below `endOffset`. */
function hasCommitted(a: LogReport, b: LogReport, endOffset: number): boolean {
  const [ofA, ofB] = [epochAt(a, endOffset - 1), epochAt(b, endOffset - 1)]
  return a.fetchOffset >= endOffset && (ofA === undefined || ofB === undefined || ofA === ofB)
}

/** True if `a` has the records that `b` knows as committed, and `b` lacks one that `a` knows so. */
function hasCommittedMore(a: LogReport, b: LogReport): boolean {
  return hasCommitted(a, b, b.committedOffset) && !hasCommitted(b, a, a.committedOffset)
}

/** Undefined if the report's epochs begin later. */
function epochAt({ recentEpochs }: LogReport, offset: number): number | undefined {
  return recentEpochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch
}
