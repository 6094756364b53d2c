// The rules of the APIs 83 to 85. An epoch or offset of -1 in a request means that it is not given.
// Facts: KIP-932; Kafka's ShareCoordinatorShard and PersisterStateBatchCombiner.
import { FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, INVALID_REQUEST } from '../../protocol/errors.ts'
import type { ShareState, StoredRun } from './records.ts'

export type ToolRequest =
  | { readonly type: 'initialize'; readonly stateEpoch: number; readonly startOffset: number }
  /** Reads the state, and fences leaders with an older epoch. */
  | { readonly type: 'claim'; readonly leaderEpoch: number }
  | { readonly type: 'update'; readonly changes: ShareState }

/** Leaves space in the 32 bits for later resets of the offsets, each of which raises the epoch. */
const MAX_STATE_EPOCH = 2_000_000_000
/** Bounds the size of a state, and the time of a merge. */
const MAX_RUNS = 10_000
const LAST_DELIVERY_STATE = 4

/** @returns the new state, or the error code */
export function decideToolRequest(before: ShareState | null, request: ToolRequest): ShareState | number {
  const given = { stateEpoch: -1, leaderEpoch: -1, startOffset: -1, ...(request.type === 'update' ? request.changes : request) }
  if (given.stateEpoch > MAX_STATE_EPOCH || given.startOffset < -1 || !Number.isSafeInteger(given.startOffset)) return INVALID_REQUEST
  const leaderEpoch = Math.max(before?.leaderEpoch ?? -1, given.leaderEpoch)
  const stateEpoch = Math.max(before?.stateEpoch ?? 0, given.stateEpoch)
  if (given.leaderEpoch !== -1 && given.leaderEpoch < leaderEpoch) return FENCED_LEADER_EPOCH
  if (given.stateEpoch !== -1 && given.stateEpoch < stateEpoch) return FENCED_STATE_EPOCH
  if (request.type === 'initialize')
    return { stateEpoch, leaderEpoch, startOffset: given.startOffset, doneCount: given.startOffset === -1 ? -1 : 0, runs: [] }
  if (before === null) return INVALID_REQUEST
  if (request.type === 'claim') return leaderEpoch === before.leaderEpoch ? before : { ...before, leaderEpoch }
  const { runs: added, doneCount } = request.changes
  const startOffset = Math.max(before.startOffset, given.startOffset)
  if (added.length > MAX_RUNS || !added.every(isInOrder) || (startOffset === -1 && added.length > 0)) return INVALID_REQUEST
  const runs = merge([before.runs, added], startOffset)
  return runs.length > MAX_RUNS ? INVALID_REQUEST : { stateEpoch, leaderEpoch, startOffset, doneCount, runs }
}

function isInOrder({ firstOffset, lastOffset, deliveryState, deliveryCount }: StoredRun, i: number, runs: readonly StoredRun[]): boolean {
  const isRange = firstOffset > (runs[i - 1]?.lastOffset ?? -1) && firstOffset <= lastOffset && Number.isSafeInteger(lastOffset + 1)
  return isRange && deliveryCount >= 0 && deliveryState >= 0 && deliveryState <= LAST_DELIVERY_STATE
}

/** Merges ascending lists. Where runs overlap, the higher delivery count wins, and then the later state. */
function merge(lists: readonly (readonly StoredRun[])[], startOffset: number): StoredRun[] {
  const edges = new Set([startOffset, ...lists.flat().flatMap(run => [run.firstOffset, run.lastOffset + 1])])
  const starts = [...edges].filter(offset => offset >= startOffset).sort((a, b) => a - b)
  const stacks = lists.map(list => list.toReversed())
  const merged: StoredRun[] = []
  for (const [i, offset] of starts.entries()) {
    for (const stack of stacks) while (stack.length > 0 && stack.at(-1)!.lastOffset < offset) stack.pop()
    const [winner] = stacks
      .flatMap(stack => stack.slice(-1))
      .filter(run => run.firstOffset <= offset)
      .sort(byProgress)
    if (winner === undefined) continue
    const last = merged.at(-1)
    const continues = last?.lastOffset === offset - 1 && byProgress(last, winner) === 0
    const firstOffset = continues ? merged.pop()!.firstOffset : offset
    merged.push({ ...winner, firstOffset, lastOffset: starts[i + 1]! - 1 })
  }
  return merged
}

function byProgress(a: StoredRun, b: StoredRun): number {
  return b.deliveryCount - a.deliveryCount || b.deliveryState - a.deliveryState
}
