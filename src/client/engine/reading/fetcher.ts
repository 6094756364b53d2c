// The consumer's rules of fetching: which partitions are fetched from which broker, from which offset, and what follows from the answers.
// Pure; the state is in fetch-state.ts, and reading.ts sends the requests.
//
// Promises: each partition's records come in offset order, none twice and none left out, except where the log itself has a gap or the
// position was reset. One round is fetched ahead: while the user works on some records, the next ones are under way.
//
// Facts:
// - A broker gets one Fetch at a time, because it answers in order.
// - A position outside the log is refused with OFFSET_OUT_OF_RANGE. auto.offset.reset says where to go on.
// - A request carries the leader epoch that the consumer knows, so that a deposed leader refuses it.
// - Fetch sessions (KIP-227) are not used: each request names all partitions that it wants.
// - A broker holds a fetch back until it has records. So a node is asked only when all its partitions have space: a fetch for the idle ones
//   alone would be held back while the busy ones run dry (KAFKA-17182).
// - A log that was cut (after an unclean election or a lost disk) may have other records below the position (KIP-320). So a position knows
//   the leader epoch of the record before it, and a new leader must first say that this epoch reaches up to the position in its log.
//   The leader of that same epoch need not be asked: it wrote the record, and gets a new epoch whenever it starts again.
import * as errors from '../../../protocol/errors.ts'
import { assert } from '../../../util/assert.ts'
import { ZERO_UUID } from '../../../util/uuid.ts'
import { leaderOf, type PartitionMetadata } from '../cluster/metadata.ts'
import { asksForMetadata, backoffMs, UNKNOWN_GRACE_MS } from '../cluster/retry.ts'
import { type Entry, type FetcherState, type FetchPartition, moveTo, nameOf, resetOf } from './fetch-state.ts'
import { type AbortedTransaction, openFetched } from './fetched-records.ts'
import type { FoundOffset, OffsetSpec } from './offsets.ts'

export interface PartitionFetch {
  readonly topic: string
  readonly partition: number
  readonly fetchOffset: number
  readonly currentLeaderEpoch: number
  readonly lastFetchedEpoch: number
}

export interface EpochQuestion {
  readonly topic: string
  readonly partition: number
  readonly currentLeaderEpoch: number
  /** The epoch whose end is asked for. */
  readonly leaderEpoch: number
}

/**
 * The end of an epoch in the leader's log; if the log has no records of it, the end of the epoch before. Both -1: unknown to the leader.
 */
export interface EpochEnd {
  readonly leaderEpoch: number
  readonly endOffset: number
}

/** A broker's answer for one partition of a fetch. */
export interface PartitionFetched {
  readonly topic: string
  readonly partition: number
  readonly errorCode: number
  readonly highWatermark: number
  readonly records: Buffer | null
  readonly aborted: readonly AbortedTransaction[] | null
  /** Set when the leader's log lacks the record that was read last. */
  readonly diverging: EpochEnd | undefined
}

export interface PartitionValidated extends EpochEnd {
  readonly topic: string
  readonly partition: number
  readonly errorCode: number
}

/** Result of a lookup. If no record is at or after the requested time, it is the log's end from before the search. */
type Found = Pick<FoundOffset, 'offset' | 'leaderEpoch'>

export type FetcherEvent =
  | { readonly type: 'tick' }
  | { readonly type: 'metadataChanged' }
  /** `reason` explains the errorCode of the whole request. */
  | {
      readonly type: 'fetched'
      readonly requestId: number
      readonly errorCode: number
      readonly reason?: string
      readonly partitions: readonly PartitionFetched[]
    }
  | {
      readonly type: 'validated'
      readonly requestId: number
      readonly errorCode: number
      readonly reason?: string
      readonly partitions: readonly PartitionValidated[]
    }
  /** No answer to a fetch or validation. */
  | { readonly type: 'unfetched'; readonly requestId: number }
  /** For each query, in order: the offset, or the error. */
  | { readonly type: 'lookedUp'; readonly requestId: number; readonly results: readonly (Found | errors.KafkaError)[] }

export type FetcherEffect =
  | { readonly type: 'fetch'; readonly requestId: number; readonly nodeId: number; readonly partitions: readonly PartitionFetch[] }
  | { readonly type: 'validate'; readonly requestId: number; readonly nodeId: number; readonly partitions: readonly EpochQuestion[] }
  | {
      readonly type: 'lookUp'
      readonly requestId: number
      readonly queries: readonly { readonly topic: string; readonly partition: number; readonly spec: OffsetSpec }[]
    }
  | { readonly type: 'stale' }
  /** `takePolled` has records, or an error to throw. */
  | { readonly type: 'available' }

export function step(state: FetcherState, event: FetcherEvent, now: number): FetcherEffect[] {
  const effects: FetcherEffect[] = []
  if (event.type === 'fetched') {
    for (const { target, answer, errorCode } of answered(state, event)) {
      if (errorCode === errors.NONE) takeFetched(state, target, answer!, now, effects)
      else refused(state, target, { errorCode, reason: event.reason }, now, effects)
    }
  } else if (event.type === 'validated') {
    for (const { target, answer, errorCode } of answered(state, event)) {
      // The broker is too old for this request, so its log is trusted.
      if (errorCode === errors.UNSUPPORTED_VERSION) target.validatedEpoch = target.failedLeader!.leaderEpoch
      else if (errorCode === errors.NONE) takeEpochEnd(state, target, answer!, effects)
      else refused(state, target, { errorCode, reason: event.reason }, now, effects)
    }
  } else if (event.type === 'unfetched') {
    for (const { target, generation } of settle(state, event.requestId)) {
      if (generation !== target.generation) continue
      target.busy = false
      retryLater(state, target, now)
    }
    effects.push({ type: 'stale' })
  } else if (event.type === 'lookedUp') {
    settle(state, event.requestId).forEach(({ target, generation }, i) => {
      if (generation !== target.generation) return
      target.busy = false
      takeLookup(state, target, event.results[i]!, now, effects)
    })
  }
  ask(state, now, effects)
  return effects
}

// ------------------------------------------------------------------------------------------------------------------------------- asking

/** A partition that holds more fetched answers than this gets no further fetch: `poll` returns one while the next waits. */
const HELD_ROUNDS = 1

function ask(state: FetcherState, now: number, effects: FetcherEffect[]): void {
  state.wakeAtMs = Number.POSITIVE_INFINITY
  const fetches = new Map<number, { entries: Entry[]; partitions: PartitionFetch[] }>()
  const validations = new Map<number, { entries: Entry[]; partitions: EpochQuestion[] }>()
  const full = fullNodes(state)
  const lookups: Entry[] = []
  for (const target of state.partitions.values()) {
    if (target.busy || target.failure !== undefined) continue
    if (target.position !== undefined) compareTopic(state, target, effects)
    if (target.failure !== undefined || target.lookup === 'committed') continue
    if (target.lookup !== undefined) {
      if (isDue(state, target, undefined, now)) lookups.push({ target, generation: target.generation })
      continue
    }
    if (target.paused) continue
    const leader = leaderOf(state.metadata, target.topic, target.partition)
    if (leader === undefined) {
      noteRefusal(state, target, now, effects)
      continue
    }
    const { leaderId, leaderEpoch } = leader
    const { topic, partition, fetchOffset, fetchEpoch } = target
    const entry = { target, generation: target.generation }
    if (fetchEpoch >= 0 && fetchEpoch !== leaderEpoch && leaderEpoch >= 0 && target.validatedEpoch !== leaderEpoch) {
      if (!isDue(state, target, leader, now)) continue
      const validation = validations.get(leaderId) ?? { entries: [], partitions: [] }
      validations.set(leaderId, validation)
      validation.entries.push(entry)
      validation.partitions.push({ topic, partition, currentLeaderEpoch: leaderEpoch, leaderEpoch: fetchEpoch })
    } else {
      if (full.has(leaderId) || state.fetching.has(leaderId) || !isDue(state, target, leader, now)) continue
      const fetch = fetches.get(leaderId) ?? { entries: [], partitions: [] }
      fetches.set(leaderId, fetch)
      fetch.entries.push(entry)
      fetch.partitions.push({ topic, partition, fetchOffset, currentLeaderEpoch: leaderEpoch, lastFetchedEpoch: fetchEpoch })
      target.validatedEpoch = leaderEpoch
    }
    target.failedLeader = { leaderId, leaderEpoch }
  }
  for (const [nodeId, { entries, partitions }] of validations) {
    effects.push({ type: 'validate', requestId: begin(state, undefined, entries), nodeId, partitions })
  }
  for (const [nodeId, { entries, partitions }] of fetches) {
    state.fetching.add(nodeId)
    effects.push({ type: 'fetch', requestId: begin(state, nodeId, entries), nodeId, partitions })
  }
  if (lookups.length > 0) {
    const queries = lookups.map(({ target }) => ({ topic: target.topic, partition: target.partition, spec: target.lookup as OffsetSpec }))
    effects.push({ type: 'lookUp', requestId: begin(state, undefined, lookups), queries })
  }
}

/**
 * A topic that was deleted and created again has other records at the same offsets, all of them newer than those that were read. So reading
 * begins again at the earliest offset. We differ from Kafka's clients, which go on at the old position and miss the records before it.
 */
function compareTopic(state: FetcherState, target: FetchPartition, effects: FetcherEffect[]): void {
  const topicId = state.metadata.topics.get(target.topic)?.topicId ?? ZERO_UUID
  if (topicId === ZERO_UUID) return
  target.topicId ??= topicId
  if (target.topicId === topicId) return
  if (resetOf(state, target) !== 'none') {
    moveTo(state, target, 'earliest')
    return
  }
  const message = `topic '${target.topic}' was deleted and recreated; seek to a new offset, or set autoOffsetReset to 'earliest' or 'latest'`
  failPartition(target, new errors.KafkaError(errors.OFFSET_OUT_OF_RANGE, message), effects)
}

/** Nodes that lead a partition with enough fetched records. */
function fullNodes(state: FetcherState): Set<number> {
  const full = new Set<number>()
  const maxRounds = state.bufferedBytes >= state.options.maxBufferedBytes ? 0 : HELD_ROUNDS
  for (const target of state.partitions.values()) {
    if (target.paused || target.held.length <= maxRounds) continue
    const leader = leaderOf(state.metadata, target.topic, target.partition)
    if (leader !== undefined) full.add(leader.leaderId)
  }
  return full
}

/** The partition has no known leader: maybe the topic does not exist, or may not be read. */
function noteRefusal(state: FetcherState, target: FetchPartition, now: number, effects: FetcherEffect[]): void {
  const refusal = state.metadata.topicErrors.get(target.topic)
  if (refusal === undefined || (state.toleratesUnknownTopics && errors.isRetriable(refusal.errorCode))) return
  const dueAtMs = errors.isRetriable(refusal.errorCode) ? refusal.sinceMs + UNKNOWN_GRACE_MS : now
  if (now < dueAtMs) {
    state.wakeAtMs = Math.min(state.wakeAtMs, dueAtMs)
  } else if (refusal.errorCode !== errors.LEADER_NOT_AVAILABLE) {
    const message = `topic '${target.topic}': ${refusal.reason}`
    failPartition(target, new errors.KafkaError(refusal.errorCode, message), effects)
  }
}

function begin(state: FetcherState, nodeId: number | undefined, entries: readonly Entry[]): number {
  for (const { target } of entries) target.busy = true
  state.inFlight.set(++state.lastRequestId, { nodeId, entries })
  return state.lastRequestId
}

function settle(state: FetcherState, requestId: number): readonly Entry[] {
  const request = state.inFlight.get(requestId)
  assert(request !== undefined, `received a response to request ${requestId}, which is not in flight`)
  state.inFlight.delete(requestId)
  if (request.nodeId !== undefined) state.fetching.delete(request.nodeId)
  return request.entries
}

/** A retry waits for its time, unless another leader has taken over since. */
function isDue(state: FetcherState, target: FetchPartition, leader: PartitionMetadata | undefined, now: number): boolean {
  if (now >= target.retryAtMs) return true
  const failed = target.failedLeader
  if (leader !== undefined && (failed?.leaderId !== leader.leaderId || failed.leaderEpoch < leader.leaderEpoch)) return true
  state.wakeAtMs = Math.min(state.wakeAtMs, target.retryAtMs)
  return false
}

// ------------------------------------------------------------------------------------------------------------------------------ answers

/** Answers for the partitions that were not moved since the request. */
function answered<Answer extends { readonly topic: string; readonly partition: number; readonly errorCode: number }>(
  state: FetcherState,
  event: { readonly requestId: number; readonly errorCode: number; readonly partitions: readonly Answer[] },
): { target: FetchPartition; answer: Answer | undefined; errorCode: number }[] {
  const answers = new Map(event.partitions.map(answer => [`${answer.topic}-${answer.partition}`, answer]))
  const current = settle(state, event.requestId).filter(({ target, generation }) => generation === target.generation)
  return current.map(({ target }) => {
    target.busy = false
    const answer = answers.get(nameOf(target))
    return { target, answer, errorCode: event.errorCode || (answer?.errorCode ?? errors.UNKNOWN_SERVER_ERROR) }
  })
}

function refused(
  state: FetcherState,
  target: FetchPartition,
  { errorCode: code, reason = errors.errorMessage(code) }: { readonly errorCode: number; readonly reason: string | undefined },
  now: number,
  effects: FetcherEffect[],
): void {
  if (asksForMetadata(code)) effects.push({ type: 'stale' })
  if (code === errors.OFFSET_OUT_OF_RANGE) {
    outOfRange(state, target, now, effects)
  } else if (errors.isRetriable(code) || code === errors.UNKNOWN_SERVER_ERROR) {
    retryLater(state, target, now)
  } else {
    failPartition(target, new errors.KafkaError(code, `fetch of ${nameOf(target)}: ${reason}`), effects)
  }
}

/** Compares the position with the end that its epoch has in the leader's log. Facts: SubscriptionState.maybeCompleteValidation. */
function takeEpochEnd(state: FetcherState, target: FetchPartition, { leaderEpoch, endOffset }: EpochEnd, effects: FetcherEffect[]): void {
  const { fetchOffset, fetchEpoch } = target
  const autoOffsetReset = resetOf(state, target)
  target.attempts = target.retryAtMs = 0
  if (endOffset >= fetchOffset) {
    target.validatedEpoch = target.failedLeader!.leaderEpoch
    target.fetchEpoch = Math.min(fetchEpoch, leaderEpoch)
  } else if (target.held.length > 0) {
    // The user has not seen the records fetched ahead, so the position before them is checked instead.
    moveTo(state, target, { offset: target.position!, leaderEpoch: target.positionEpoch })
  } else if (autoOffsetReset !== 'none') {
    moveTo(state, target, endOffset < 0 ? autoOffsetReset : { offset: endOffset, leaderEpoch })
  } else {
    target.validatedEpoch = -1
    const message =
      `the log of ${nameOf(target)} was truncated below offset ${fetchOffset}, the consumer's position in leader epoch ${fetchEpoch}: ` +
      (endOffset < 0 ? 'the leader does not know that epoch; ' : `the log diverges at offset ${endOffset}, epoch ${leaderEpoch}; `) +
      "seek to a new offset, or set autoOffsetReset to 'earliest' or 'latest'"
    failPartition(target, new errors.KafkaError(errors.OFFSET_OUT_OF_RANGE, message), effects)
  }
}

function takeFetched(state: FetcherState, target: FetchPartition, answer: PartitionFetched, now: number, effects: FetcherEffect[]): void {
  target.highWatermark = answer.highWatermark
  target.attempts = target.retryAtMs = 0
  if (answer.diverging !== undefined) {
    takeEpochEnd(state, target, answer.diverging, effects)
    return
  }
  if (answer.records === null || answer.records.length === 0) return
  try {
    const opened = openFetched(target, answer.records, answer.aborted)
    if (opened === undefined) throw new errors.ProtocolError(`${answer.records.length} bytes contain no complete batch`)
    target.fetchOffset = opened.nextFetchOffset
    target.fetchEpoch = opened.lastEpoch
    target.held.push(opened.fetched)
    state.bufferedBytes += opened.fetched.end
    if (!target.paused) effects.push({ type: 'available' })
  } catch (error) {
    if (!(error instanceof errors.ProtocolError)) throw error
    retryLater(state, target, now)
    const message = `fetch of ${nameOf(target)} at offset ${target.fetchOffset}: ${error.message}`
    failPartition(target, new errors.KafkaError(errors.CORRUPT_MESSAGE, message, { cause: error }), effects)
  }
}

function outOfRange(state: FetcherState, target: FetchPartition, now: number, effects: FetcherEffect[]): void {
  const autoOffsetReset = resetOf(state, target)
  // Records fetched before are returned first. After them the offset will still be out of range, and is handled then.
  if (target.held.length > 0) {
    retryLater(state, target, now)
  } else if (autoOffsetReset === 'none') {
    const message =
      `offset ${target.fetchOffset} of ${nameOf(target)} is out of range: its records were deleted, or the log was truncated; ` +
      "seek to an offset that exists, or set autoOffsetReset to 'earliest' or 'latest'"
    failPartition(target, new errors.KafkaError(errors.OFFSET_OUT_OF_RANGE, message), effects)
  } else moveTo(state, target, autoOffsetReset)
}

function takeLookup(
  state: FetcherState,
  target: FetchPartition,
  result: Found | errors.KafkaError,
  now: number,
  effects: FetcherEffect[],
): void {
  if (result instanceof errors.KafkaError) {
    if (result.retriable && result.code !== errors.UNKNOWN_TOPIC_OR_PARTITION) retryLater(state, target, now)
    else failPartition(target, result, effects)
  } else {
    target.position = target.fetchOffset = result.offset
    target.positionEpoch = target.fetchEpoch = result.leaderEpoch
    target.lookup = undefined
    target.attempts = 0
    effects.push({ type: 'available' })
  }
}

function retryLater(state: FetcherState, target: FetchPartition, now: number): void {
  target.attempts++
  target.retryAtMs = now + backoffMs(state.options.backoff, target.attempts, state.random.fraction())
}

function failPartition(target: FetchPartition, failure: errors.KafkaError, effects: FetcherEffect[]): void {
  target.failure = failure.about(target)
  effects.push({ type: 'available' })
}
