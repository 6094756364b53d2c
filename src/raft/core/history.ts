// Tells two histories of the metadata log apart. Raft assumes that no voter forgets anything. If one has an old copy of its data directory,
// and no running node knows that (acknowledged.ts), it forms a majority with voters that were down. That majority lacks committed entries,
// and uses their offsets and epochs again. So:
// - The first entry of an epoch carries a mark of its leader's process. Equal epoch, mark and offset mean equal logs up to there.
// - Each node remembers across restarts how much of its log is committed.
// - Each vote request and each fetch request describes the sender's log. A node with another history is not counted and gets
//   no entries. It gives its history up (src/node/recovery/other-history.ts), unless only its history was used by brokers.
//   One comparison per epoch is not enough: on an old copy, the same leader can win the same epoch again while a follower is paused.
//
// Invariants, which fuzz/raft checks by the contents of the logs:
// 1. Without an old copy, no node meets another history, and all guarantees of Raft hold.
// 2. No log mixes two histories: each one is the beginning of a log that some leader had.
// 3. A node loses an entry that it knows to be committed only by giving up its whole history, which it reports.
// 4. When all voters run, they settle on one history. If brokers have used only one, that one wins; if both, the running leader's.
//    But if every majority needs a voter that is known to be an old copy, the quorum waits for an operator (acknowledged.ts).
//
// Example. Voters 1, 2 and 3 have offsets 0 to 2. Voter 3 goes down, and the directory of 2 is copied. 1 and 2 commit offsets 3 to 5 in
// epoch 2, and stop. Then 2 starts on the copy, and 3 starts too. Neither knows of epoch 2, so they use it again for offsets 3 to 7.
//
//   offset      0  1  2  3  4  5  6  7
//   voter 1     1a 1a 1a 2b 2b 2b          epoch and mark
//   voters 2, 3 1a 1a 1a 2c 2c 2c 2c 2c
//
// Voter 1 returns, and fetches at offset 6 with last epoch 2. In plain Raft the logs match, and it appends 6 and 7 to other entries.
// Here the leader sees two marks for epoch 2, and responds that the logs split at 3. If brokers have used its later entries, 1 gives
// up its log. If they have used only those of 1, the leader resigns, and 2 and 3 elect 1 although its log is shorter. Then they yield.
//
// Difference from Kafka: Kafka compares only epochs and offsets.
import type { EntryBatch } from '../store.ts'
import type { RaftOptions } from '../types.ts'
import { readEpochs } from '../voter-entry.ts'
import { isVoter } from '../voters.ts'
import type { RaftState } from './state.ts'

/** Epochs that a node remembers and sends. Logs that have none of them in common are compared as in plain Raft. */
const MAX_EPOCHS = 64

export interface MarkedEpoch {
  readonly epoch: number
  /** In the first epoch of a list: the first offset that is known to belong to it. */
  readonly startOffset: number
  /** Identifies the leader's process; 0 if it is unknown, because an older release wrote or passed on the entry. */
  readonly mark: number
}

/** The description of a log. */
export interface History {
  /** The newest epochs without gaps, in ascending order, also those that a snapshot has replaced. */
  readonly epochs: readonly MarkedEpoch[]
  readonly endOffset: number
  /** Exclusive. The entries before it are known to be committed. */
  readonly committedOffset: number
  /** At most `committedOffset`. A broker has had the entries before it, and may have acknowledged records under them. */
  readonly usedOffset: number
}

/** The part of a history that is stored beside the log. */
export interface Committed extends Pick<History, 'committedOffset' | 'usedOffset'> {
  /** Epoch of the entry before `committedOffset`. It shows whether an older release has changed the log since. */
  readonly epoch: number
  /** As in HistoryState. */
  readonly yieldedEpoch: number
}

export interface HistoryState {
  /** The mark of this process. */
  readonly mark: number
  readonly isBroker: boolean
  epochs: readonly MarkedEpoch[]
  /** The committed offset that was stored before this process started. */
  storedOffset: number
  /** As in History, for the observers. */
  usedOffset: number
  /** The epoch of the leader for which this node last gave up its history; 0 if it never did. */
  yieldedEpoch: number
  /** The result of the last comparison with a leader. */
  compared: { readonly epoch: number; readonly leaderId: number; readonly isSame: boolean } | undefined
}

/** The leader's finding that a node has another history. */
export interface Split {
  /** Both logs are equal before this offset; 0 if the place of the split is unknown. */
  readonly commonOffset: number
  /** True if the node must give its history up. False: that history may still win. */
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

/** The committed entries that are on disk. */
export function committedOf(state: RaftState): Committed {
  const { epochs, usedOffset, committedOffset: known } = historyOf(state)
  const committedOffset = Math.min(known, state.log.flushedOffset)
  const { yieldedEpoch } = state.history
  return { committedOffset, usedOffset, yieldedEpoch, epoch: entryAt(epochs, committedOffset - 1)?.epoch ?? 0 }
}

/** The description that this node sends to other nodes. With `acceptsOldCopy` it claims nothing that would keep it from yielding. */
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

/** A snapshot of an older release, or of a recovery, tells only the epoch of its last entry. */
export function epochsOfSnapshot(
  snapshot: { readonly endOffset: number; readonly epoch: number } | undefined,
  firstChunk: Uint8Array | undefined,
): readonly MarkedEpoch[] {
  if (snapshot === undefined || snapshot.endOffset === 0) return []
  const stored = readEpochs(firstChunk)
  return stored.length > 0 ? stored : [{ epoch: snapshot.epoch, startOffset: snapshot.endOffset - 1, mark: 0 }]
}

/** True if the present leader has the history of this node, false if it has another one; undefined until they have compared. */
export function isLeadersHistory({ history: { compared }, epoch, leaderId }: RaftState): boolean | undefined {
  return compared?.epoch === epoch && compared.leaderId === leaderId ? compared.isSame : undefined
}

/**
 * Leader only. A log that merely ends with entries that were never committed is no other history.
 * @returns `prevails`: the other log is a voter's, and that voter should lead; undefined if both have the same history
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
  // No voter is left that could bring the other history back.
  const isDecided = voters.length > 0 && voters.every(({ flushedOffset }) => flushedOffset > offset)
  return {
    commonOffset: isExact ? offset : 0,
    mustYield: ours.committedOffset > offset && (!isOnlyTheirsUsed || isDecided),
    prevails: isOnlyTheirsUsed && isVoter(state.voters, sender),
  }
}

/**
 * How a candidate's log stands to the entries that are known to be committed.
 * - complete: it has committed entries that this node lacks, so the end of our log does not count.
 * - incomplete: it lacks entries that this node knows to be committed.
 * - open: neither, or two histories that no broker has used. Raft's own rule decides.
 * - prevailing, rival: each has committed entries that the other lacks. This node may give up its own, or must keep them.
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

/** Leader only: notes how much of the committed log the observers have. */
export function noteUse({ history, leader, highWatermark }: RaftState): void {
  for (const { isVoter, flushedOffset } of leader.replicas.values())
    if (!isVoter) history.usedOffset = Math.max(history.usedOffset, Math.min(flushedOffset, highWatermark))
}

/**
 * @returns `offset`: the first offset at which the logs are known to differ, or at which one of them ends;
 *   `isExact`: they are known to be equal before it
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
