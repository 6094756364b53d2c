// Detects a stalled leader: one that is reachable, but holds up the quorum. The leader times one entry at a time, until the entry is
// committed and on its own disk. A voter is *waiting* if it keeps fetching and has flushed all that it received, but either makes no
// progress towards that entry or already has it. If a majority waits for too long, the leader resigns, whatever the cause:
//
//   fault                                the voters                                       the leader
//   the leader's disk hangs              have flushed the entry, and wait                 resigns
//   its links stall at a large message   request the entry again and again                resigns
//   all disks are slow, or hang          have not flushed what they received              stays
//   the voters are paused, or down       do not fetch                                     stays (but see `silenceEndsAt` in leading.ts)
//
// Difference from Kafka: its leader resigns only if a majority does not fetch.

import { stretched } from '../../env/lateness.ts'
import { QUORUM_BACK_OFF, STALLED_WRITE, WAIT_TIMEOUTS } from '../../limits/leadership.ts'
import type { Fetch, FetchSnapshot, FlushReport } from '../messages.ts'
import { majorityOf } from '../voters.ts'
import { delayOf, type RaftState, type Step, voteIsSaved } from './state.ts'

export interface WatchedEntry {
  /** The offset after the entry whose replication the leader is timing. */
  readonly endOffset: number
  readonly appendedAt: number
  /** Milliseconds since `appendedAt` in which the leader's process may have been paused. They do not count as a stall. */
  pausedMs: number
  /** Each voter's progress towards this entry, by node id. */
  readonly waits: Map<number, Wait>
}

interface Wait {
  /** The highest flushed offset in the voter's requests; -1 while it has only requested a snapshot. */
  readonly flushedOffset: number
  /** The highest snapshot chunk index that the voter has requested. */
  readonly chunkIndex: number
  /** `firstAt` and `lastAt` are the times of the voter's first and latest request since it last made progress. */
  readonly firstAt: number
  readonly lastAt: number
}

/**
 * Leader only. To detect a stall, the leader times one entry until it is committed and flushed locally. This function then picks the next
 * entry to time: the newest one that is still pending.
 */
export function watchNextEntry(state: RaftState): void {
  const { endOffset, flushedOffset } = state.log
  const doneOffset = Math.min(state.highWatermark, flushedOffset)
  if (state.leader.watched !== undefined && state.leader.watched.endOffset > doneOffset) return
  state.leader.watched =
    endOffset > doneOffset ? { endOffset, appendedAt: state.leader.appendedAt, pausedMs: 0, waits: new Map() } : undefined
}

/** Leader only. Records whether a voter's request shows progress towards the entry that the leader is timing. */
export function noteWait({ state, now }: Step, request: Fetch | FlushReport | FetchSnapshot): void {
  const { watched } = state.leader
  if (watched === undefined) return
  const before = watched.waits.get(request.from) ?? { flushedOffset: -1, chunkIndex: 0, firstAt: now, lastAt: now }
  const flushedOffset = Math.max(before.flushedOffset, request.type === 'fetchSnapshot' ? -1 : request.flushedOffset)
  const chunkIndex = Math.max(before.chunkIndex, request.type === 'fetchSnapshot' ? request.index : 0)
  // A voter with unflushed entries and no flush progress is waiting for its own disk. Do not count that as waiting for the leader.
  if (request.type !== 'fetchSnapshot' && request.flushedOffset < request.fetchOffset && flushedOffset === before.flushedOffset) return
  const hasFlushedMore = before.flushedOffset >= 0 && Math.min(flushedOffset, watched.endOffset) > before.flushedOffset
  const isNearer = hasFlushedMore || chunkIndex > before.chunkIndex
  const wasAway = now - before.lastAt >= state.fetchTimeoutMs
  watched.waits.set(request.from, { flushedOffset, chunkIndex, firstAt: isNearer || wasAway ? now : before.firstAt, lastAt: now })
}

/** Leader only. True if this node's disk or network has held up a majority of the voters for too long, so that it should resign. */
export function isMajorityWaiting({ state, now }: Step): boolean {
  const { voters, fetchTimeoutMs } = state
  const { watched } = state.leader
  if (watched === undefined || watched.waits.size < majorityOf(voters)) return false
  const limitMs = stretched(WAIT_TIMEOUTS * fetchTimeoutMs, { delayMs: delayOf(state) })
  const waiting = voters.filter(({ nodeId }) => {
    const wait = watched.waits.get(nodeId)
    if (wait === undefined || now - wait.lastAt >= fetchTimeoutMs || state.gone.has(nodeId)) return false
    const waitedMs = wait.lastAt - wait.firstAt - watched.pausedMs
    if (wait.flushedOffset < watched.endOffset) return waitedMs >= limitMs * backOffOf(state, now)
    const ownWriteMs = wait.firstAt - watched.appendedAt
    return waitedMs >= Math.max(limitMs, STALLED_WRITE * ownWriteMs)
  })
  return waiting.length >= majorityOf(voters)
}

/**
 * Called when this leader resigns because of a stall. If it leads again soon, it allows more time for an entry to reach the voters. If all
 * links are slow, each leader would otherwise resign in turn, and a large entry would never be committed.
 */
export function backOff({ state, now }: Step): void {
  const { times, mostTimes, forMs } = QUORUM_BACK_OFF
  state.leader.backOff = { times: Math.min(times * backOffOf(state, now), mostTimes), until: now + forMs }
}

export function backOffOf({ leader }: RaftState, now: number): number {
  return now < leader.backOff.until ? leader.backOff.times : 1
}

/** Tracks how long disk writes take. Call it after each event. @param hasWritten  true if the event reports a finished write */
export function watchDisk({ state, now }: Step, hasWritten: boolean): void {
  if (hasWritten && now > state.disk.writingSince)
    state.disk.longWriteMs = Math.max(now - state.disk.writingSince, state.disk.longWriteMs / 2)
  const hasWork = !voteIsSaved(state) || state.log.flushedOffset < state.log.endOffset
  if (!hasWork) state.disk.writingSince = Number.POSITIVE_INFINITY
  else if (hasWritten || state.disk.writingSince > now) state.disk.writingSince = now
}

/** True if this node's current disk write has taken far longer than its recent writes. Saving a vote would have to wait for that write. */
export function isDiskStalled({ disk, fetchTimeoutMs }: RaftState, now: number): boolean {
  return now - disk.writingSince > Math.max(fetchTimeoutMs, STALLED_WRITE * disk.longWriteMs)
}
