// Detects conflicting *histories* of the metadata log: two logs with different committed entries at the same offsets.
//
// Raft rules this out, as long as no voter loses data. But a voter may be restored from an old copy of its data directory, unnoticed by
// acknowledged.ts. It can then form a majority with voters that were down, and reuse committed offsets and epochs. To detect that:
// - The first entry of each epoch carries a *mark*, the random id of the leader's process. If two logs have the same epoch and mark at an
//   offset, they are equal up to that offset.
// - Each node stores its committed offset across restarts.
// - Every vote request and fetch request summarises the sender's log. Once per epoch would not be enough: a leader that is restored from an
//   old copy can win the same epoch again while a follower is paused.
// A node that conflicts with the leader gets no entries and does not count towards a majority. It *yields*: it discards its log
// (src/node/recovery/other-history.ts). The exception is when brokers have acted on (*used*) only that node's history.
//
// Invariants, which fuzz/raft checks against the contents of the logs:
// 1. Without an old copy, there is no conflict, and all guarantees of Raft hold.
// 2. No log mixes two histories: each log is a prefix of a log that some leader had.
// 3. A node loses an entry that it knows to be committed only by discarding its whole log, and it reports that.
// 4. When all voters run, they converge on one history: the only one that brokers have used, or else the running leader's. But if every
//    majority needs a voter that is known to be an old copy, the quorum waits for an operator (acknowledged.ts).
//
// Example. Voters 1, 2 and 3 have offsets 0 to 2. Voter 3 goes down, and the directory of 2 is copied. 1 and 2 commit offsets 3 to 5 in
// epoch 2, and stop. Then 2 starts on the copy, and 3 starts too. Neither knows of epoch 2, so they use it again for offsets 3 to 7.
//
//   offset      0  1  2  3  4  5  6  7
//   voter 1     1a 1a 1a 2b 2b 2b          epoch and mark
//   voters 2, 3 1a 1a 1a 2c 2c 2c 2c 2c
//
// Voter 1 returns, and fetches at offset 6 with last epoch 2. In plain Raft the logs would match, and 1 would append offsets 6 and 7. Here
// the leader sees two marks for epoch 2, and responds that the logs split at 3. If brokers have used the entries 2c, voter 1 yields. If
// they have used only the entries 2b, the leader resigns, and 2 and 3 elect 1 although its log is shorter. Then 2 and 3 yield.
//
// Difference from Kafka: Kafka compares only epochs and offsets.
import type { EntryBatch } from '../store.ts'
import type { RaftOptions } from '../types.ts'
import { readEpochs } from '../voter-entry.ts'
import { isVoter } from '../voters.ts'
import type { RaftState } from './state.ts'

/** The number of recent epochs that a node remembers and sends. If two nodes' lists do not overlap, only Raft's usual check applies. */
const MAX_EPOCHS = 64

export interface MarkedEpoch {
  readonly epoch: number
  /** First offset of the epoch. The oldest epoch in a list may really have started earlier. */
  readonly startOffset: number
  /** The random id of the process that led this epoch; 0 if unknown, because an older release wrote or replicated the entry. */
  readonly mark: number
}

/** A summary of a node's log. Nodes exchange it to detect conflicting committed entries. */
export interface History {
  /** The most recent epochs of the log in ascending order, including epochs whose entries are now in a snapshot. */
  readonly epochs: readonly MarkedEpoch[]
  readonly endOffset: number
  /** The node knows that all entries before this offset are committed. */
  readonly committedOffset: number
  /**
   * Brokers have received the entries before this offset, and may have acted on them, for example by accepting writes as partition leaders.
   * At most `committedOffset`.
   */
  readonly usedOffset: number
}

/** The offsets of `History` that are stored on disk, so that they survive a restart. */
export interface Committed extends Pick<History, 'committedOffset' | 'usedOffset'> {
  /** Epoch of the entry before `committedOffset`. If the log has another epoch there at startup, an older release has changed the log. */
  readonly epoch: number
  /** The epoch in which this node last discarded its log to copy the leader's; 0 if it never did. */
  readonly yieldedEpoch: number
}

export interface HistoryState {
  /** The random id of this process. As leader, it stores the id in the first entry of its epoch. */
  readonly mark: number
  readonly isBroker: boolean
  epochs: readonly MarkedEpoch[]
  /** The committed offset that was stored before this process started. */
  storedOffset: number
  /** The highest committed offset that any observer is known to have stored. Observers are brokers, which act on these entries. */
  usedOffset: number
  /** The epoch in which this node last discarded its log to copy the leader's; 0 if it never did. */
  yieldedEpoch: number
  /** The result of the last comparison with a leader's history, and which leader and epoch that was. */
  compared: { readonly epoch: number; readonly leaderId: number; readonly result: 'same' | 'conflict' | 'must yield' } | undefined
}

/** Tells a follower that its history of the log conflicts with the leader's. */
export interface Split {
  /** Both logs are equal before this offset; 0 if it is unknown where they diverge. */
  readonly commonOffset: number
  /** True if the follower must discard its log. False if it is not decided yet which of the two logs is kept. */
  readonly mustYield: boolean
}

export function newHistory({ durable, mark = 0, isBroker = false }: RaftOptions): HistoryState {
  const epochs = withBatches(durable.epochs ?? epochsOfSnapshot(durable.snapshot, undefined), durable.batches)
  const last = durable.batches.at(-1)
  const endOffset = last === undefined ? durable.startOffset : last.baseOffset + last.payloads.length
  const { committedOffset = 0, usedOffset = 0, yieldedEpoch = 0, epoch } = durable.committed ?? {}
  const isValid = committedOffset <= endOffset && entryAt(epochs, committedOffset - 1)?.epoch === epoch
  const storedOffset = isValid ? committedOffset : 0
  return { mark, isBroker, epochs, storedOffset, usedOffset, yieldedEpoch, compared: undefined }
}

export function historyOf(state: RaftState): History {
  const { history, log, highWatermark } = state
  const committedOffset = Math.max(history.storedOffset, highWatermark)
  const usedOffset = history.isBroker ? committedOffset : Math.min(committedOffset, history.usedOffset)
  return { epochs: history.epochs, endOffset: log.endOffset, committedOffset, usedOffset }
}

/** The offsets to store for the next start. The committed offset is capped at the flushed offset. */
export function committedOf(state: RaftState): Committed {
  const { epochs, usedOffset, committedOffset: known } = historyOf(state)
  const committedOffset = Math.min(known, state.log.flushedOffset)
  const { yieldedEpoch } = state.history
  return { committedOffset, usedOffset, yieldedEpoch, epoch: entryAt(epochs, committedOffset - 1)?.epoch ?? 0 }
}

/**
 * The log summary that this node sends to others. With `acceptsOldCopy`, it claims that no broker has acted on its entries (`usedOffset`
 * 0), so that this log can be discarded in a conflict.
 */
export function claimOf(state: RaftState): History {
  return { ...historyOf(state), ...(state.acceptsOldCopy && { usedOffset: 0 }) }
}

export function withBatches(epochs: readonly MarkedEpoch[], batches: readonly EntryBatch[]): readonly MarkedEpoch[] {
  let all = epochs
  for (const { epoch, baseOffset: startOffset, mark = 0 } of batches)
    if (epoch !== all.at(-1)?.epoch) all = [...all.slice(1 - MAX_EPOCHS), { epoch, startOffset, mark }]
  return all
}

export function epochsBefore({ history }: RaftState, endOffset: number): readonly MarkedEpoch[] {
  return history.epochs.filter(({ startOffset }) => startOffset < endOffset)
}

/** The epochs that a snapshot covers. If an older release or a quorum recovery wrote it, only the epoch of its last entry is known. */
export function epochsOfSnapshot(
  snapshot: { readonly endOffset: number; readonly epoch: number } | undefined,
  firstChunk: Uint8Array | undefined,
): readonly MarkedEpoch[] {
  if (snapshot === undefined || snapshot.endOffset === 0) return []
  const stored = readEpochs(firstChunk)
  return stored.length > 0 ? stored : [{ epoch: snapshot.epoch, startOffset: snapshot.endOffset - 1, mark: 0 }]
}

/** True if the epochs of this node's log match those of the leader's log, false if they conflict; undefined until they are compared. */
export function isLeadersHistory({ history: { compared }, epoch, leaderId }: RaftState): boolean | undefined {
  return compared?.epoch === epoch && compared.leaderId === leaderId ? compared.result === 'same' : undefined
}

/**
 * Leader only. Checks whether the sender's history conflicts with the leader's. Uncommitted entries may differ in Raft. They are
 * no conflict unless two leaders have used the same epoch.
 * @returns undefined if there is no conflict. `prevails` is true if the sender is a voter whose log wins, so that it should lead
 */
export function splitWith(
  state: RaftState,
  sender: { readonly nodeId: number; readonly directoryId: string },
  theirs: History,
): (Split & { readonly prevails: boolean }) | undefined {
  const ours = historyOf(state)
  const { offset, isExact, isEpochReused } = compare(ours, theirs)
  if (theirs.committedOffset <= offset && !isEpochReused) return undefined
  const isOnlyTheirsUsed = theirs.usedOffset > offset && ours.usedOffset <= offset
  const voters = [...state.leader.replicas.values()].filter(replica => replica.isVoter)
  // The two logs diverge at `offset`. Once all voters have flushed the leader's entries beyond it, the sender can no longer be elected.
  const isDecided = voters.length > 0 && voters.every(({ flushedOffset }) => flushedOffset > offset)
  // A node that has yielded votes only for a log that reaches this epoch (election.ts), so one such log must survive a power cut.
  const isEpochFlushed = entryAt(ours.epochs, state.log.flushedOffset - 1)?.epoch === state.epoch
  return {
    commonOffset: isExact ? offset : 0,
    mustYield: ours.committedOffset > offset && isEpochFlushed && (!isOnlyTheirsUsed || isDecided),
    prevails: isOnlyTheirsUsed && isVoter(state.voters, sender),
  }
}

/**
 * Compares a candidate's log with this node's log by their committed entries.
 * - complete: the candidate has all of this node's committed entries, and further ones that this node lacks.
 * - incomplete: the candidate lacks entries that this node knows to be committed.
 * - rival: the committed entries conflict, and brokers have acted on this node's. This node must keep its log.
 * - prevailing: the committed entries conflict, and brokers have acted only on the candidate's. The candidate's log wins.
 * - open: none of these. Raft's usual comparison of last epoch and end offset decides.
 */
export function standingOf(state: RaftState, theirs: History | undefined): 'complete' | 'incomplete' | 'open' | 'prevailing' | 'rival' {
  if (theirs === undefined) return 'open'
  const ours = claimOf(state)
  const { offset } = compare(ours, theirs)
  if (ours.committedOffset <= offset) return theirs.committedOffset > offset ? 'complete' : 'open'
  if (theirs.committedOffset <= offset) return 'incomplete'
  if (ours.usedOffset > offset) return 'rival'
  return theirs.usedOffset > offset ? 'prevailing' : 'open'
}

/** Leader only. Records how far brokers may have acted on the log: up to the highest committed offset that an observer has flushed. */
export function noteUse({ history, leader, highWatermark }: RaftState): void {
  for (const { isVoter, flushedOffset } of leader.replicas.values())
    if (!isVoter) history.usedOffset = Math.max(history.usedOffset, Math.min(flushedOffset, highWatermark))
}

/**
 * Finds where two logs diverge.
 * @returns `offset`: the first offset at which the logs are known to differ, or at which the shorter one ends.
 *   `isExact`: the logs are known to be equal before `offset`. `isEpochReused`: two different leaders have used the same epoch
 */
function compare(a: History, b: History): { readonly offset: number; readonly isExact: boolean; readonly isEpochReused: boolean } {
  const end = Math.min(a.endOffset, b.endOffset)
  const start = Math.max(a.epochs[0]?.startOffset ?? 0, b.epochs[0]?.startOffset ?? 0)
  const differs = (offset: number) => {
    const [x, y] = [entryAt(a.epochs, offset), entryAt(b.epochs, offset)]
    return x !== undefined && y !== undefined && (x.epoch !== y.epoch || areTwoLeaders(x, y))
  }
  const starts = [...a.epochs, ...b.epochs].map(({ startOffset }) => startOffset)
  const offset = Math.min(end, ...starts.filter(each => each >= start && each < end && differs(each)))
  return { offset, isExact: offset > start, isEpochReused: a.epochs.some(x => b.epochs.some(y => areTwoLeaders(x, y))) }
}

function areTwoLeaders(a: MarkedEpoch, b: MarkedEpoch): boolean {
  return a.epoch === b.epoch && a.mark !== b.mark && a.mark !== 0 && b.mark !== 0
}

function entryAt(epochs: readonly MarkedEpoch[], offset: number): MarkedEpoch | undefined {
  return epochs.findLast(({ startOffset }) => startOffset <= offset)
}
