// The partitions that a consumer reads: their positions, and the records fetched ahead. The functions here do what the user's calls ask
// for: assign, seek, poll. fetcher.ts decides what is fetched. Pure.
import type { TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import * as errors from '../../../protocol/errors.ts'
import { type Uuid, ZERO_UUID } from '../../../util/uuid.ts'
import type { MetadataState } from '../cluster/metadata.ts'
import type { Backoff } from '../cluster/retry.ts'
import { type ConsumedRecord, type FetchedBytes, isExhausted, type MakeRecord, takeRecords, toConsumed } from './fetched-records.ts'
import type { OffsetSpec } from './offsets.ts'

export type AutoOffsetReset = 'earliest' | 'latest' | 'none'

export interface FetcherOptions {
  /** May differ between topics. */
  readonly autoOffsetReset: AutoOffsetReset | ((topic: string) => AutoOffsetReset)
  /** Above this limit only partitions without fetched records are fetched from. */
  readonly maxBufferedBytes: number
  /** Largest size of a batch after decompression. */
  readonly maxBatchBytes: number
  readonly backoff: Backoff
}

export interface FetchPartition {
  readonly topic: string
  readonly partition: number
  /** Id of the topic that the position belongs to; undefined: not known. */
  topicId: Uuid | undefined
  /** Offset of the next record that `poll` returns; undefined while it is looked up. */
  position: number | undefined
  /** Leader epoch of the record before `position`; -1 when not known. */
  positionEpoch: number
  /** The position to look up; undefined when it is known. 'committed': the group finds the offset, and seeks. */
  lookup: OffsetSpec | 'committed' | undefined
  /** Offset to fetch from next: the one after the records in `held`. */
  fetchOffset: number
  /** Leader epoch of the record before `fetchOffset`; -1 when not known. */
  fetchEpoch: number
  /** Epoch of the leader that confirmed the records before `fetchOffset`; -1: none was asked. */
  validatedEpoch: number
  highWatermark: number
  paused: boolean
  /** Fetched records that `poll` has not returned yet, oldest first. */
  readonly held: FetchedBytes[]
  /** A fetch, lookup or validation is under way. */
  busy: boolean
  /** Rises with each seek: answers to earlier requests are ignored. */
  generation: number
  attempts: number
  retryAtMs: number
  /** The leader that was asked last. Another one is asked at once, without waiting for `retryAtMs`. */
  failedLeader: { leaderId: number; leaderEpoch: number } | undefined
  /** The next `poll` throws it. */
  failure: errors.KafkaError | undefined
}

export interface FetcherState {
  readonly options: FetcherOptions
  readonly metadata: MetadataState
  readonly random: { fraction(): number }
  /** By name. `takePolled` begins with the first one and moves it to the end. */
  readonly partitions: Map<string, FetchPartition>
  /** The partitions come from a group: the group notices a deleted topic, so `poll` reports no error for it. */
  toleratesUnknownTopics: boolean
  /** Nodes with a fetch under way. */
  readonly fetching: Set<number>
  /** Requests without an answer yet, by request id. `nodeId` is set for fetches only. */
  readonly inFlight: Map<number, { readonly nodeId: number | undefined; readonly entries: readonly Entry[] }>
  lastRequestId: number
  /** Size of all fetched records in `partitions`. */
  bufferedBytes: number
  /** When the next `tick` is due; Infinity: none. */
  wakeAtMs: number
}

/** A partition in a request. */
export interface Entry {
  readonly target: FetchPartition
  /** The partition's generation when the request was sent. */
  readonly generation: number
}

export type Position = OffsetSpec | 'committed' | { readonly offset: number; readonly leaderEpoch?: number }

export function resetOf({ options: { autoOffsetReset } }: FetcherState, { topic }: Pick<FetchPartition, 'topic'>): AutoOffsetReset {
  return typeof autoOffsetReset === 'function' ? autoOffsetReset(topic) : autoOffsetReset
}

export function openFetcher(options: FetcherOptions, metadata: MetadataState, random: { fraction(): number }): FetcherState {
  return {
    options,
    metadata,
    random,
    partitions: new Map(),
    toleratesUnknownTopics: false,
    fetching: new Set(),
    inFlight: new Map(),
    lastRequestId: 0,
    bufferedBytes: 0,
    wakeAtMs: Number.POSITIVE_INFINITY,
  }
}

/** Adds a partition, or moves it to another position. A `tick` must follow. */
export function seek(state: FetcherState, topic: string, partition: number, position: Position): void {
  const key = `${topic}-${partition}`
  let target = state.partitions.get(key)
  if (target === undefined) state.partitions.set(key, (target = newPartition(topic, partition)))
  moveTo(state, target, position)
}

export function unassign(state: FetcherState, topic: string, partition: number): void {
  const target = state.partitions.get(`${topic}-${partition}`)
  if (target === undefined) return
  moveTo(state, target, 'latest')
  state.partitions.delete(`${topic}-${partition}`)
}

function newPartition(topic: string, partition: number): FetchPartition {
  return {
    topic,
    partition,
    topicId: undefined,
    position: undefined,
    positionEpoch: -1,
    lookup: undefined,
    fetchOffset: -1,
    fetchEpoch: -1,
    validatedEpoch: -1,
    highWatermark: -1,
    paused: false,
    held: [],
    busy: false,
    generation: 0,
    attempts: 0,
    retryAtMs: 0,
    failedLeader: undefined,
    failure: undefined,
  }
}

export function moveTo(state: FetcherState, target: FetchPartition, position: Position): void {
  for (const fetched of target.held.splice(0)) state.bufferedBytes -= fetched.end
  target.generation++
  target.busy = false
  target.attempts = 0
  target.retryAtMs = 0
  target.failure = undefined
  target.validatedEpoch = -1
  target.topicId = undefined
  if (typeof position === 'object' && 'offset' in position) {
    target.position = target.fetchOffset = position.offset
    target.positionEpoch = target.fetchEpoch = position.leaderEpoch ?? -1
    target.lookup = undefined
  } else {
    target.position = undefined
    target.positionEpoch = target.fetchEpoch = -1
    target.lookup = position
  }
}

const ANY = () => true

/**
 * Returns up to `maxRecords` records; partitions take turns. A `tick` should follow, because there is space for the next fetch.
 * @param accepts  whether records of the partition with this name are wanted
 * @throws KafkaError the failure of a partition, once, when there are no records to return
 */
export function takePolled(state: FetcherState, maxRecords: number, accepts: (name: string) => boolean = ANY): ConsumedRecord[] {
  const out: ConsumedRecord[] = []
  for (const [key, target] of [...state.partitions]) {
    if (out.length >= maxRecords) break
    if (target.paused || target.held.length === 0 || !accepts(key)) continue
    takeFrom(state, target, maxRecords - out.length, out)
    state.partitions.delete(key)
    state.partitions.set(key, target)
  }
  if (out.length === 0) throwFailure(state)
  return out
}

/** @throws KafkaError the failure of a partition, once */
export function throwFailure(state: FetcherState): void {
  for (const target of state.partitions.values()) {
    if (target.failure === undefined) continue
    const { failure } = target
    target.failure = undefined
    throw failure
  }
}

function takeFrom(state: FetcherState, target: FetchPartition, maxRecords: number, out: ConsumedRecord[]): void {
  const limit = out.length + maxRecords
  while (out.length < limit && target.held.length > 0) takeFromAnswer(state, target, limit - out.length, toConsumed, out)
}

/** The part of an answer to a fetch that belongs to one partition. */
export interface PartitionFetchResult<R> extends TopicPartition {
  /** The partition's position before these records. */
  readonly fetchedOffset: number
  /** Its position after them. */
  readonly nextOffset: number
  readonly highWatermark: number
  /** Empty if the answer holds only transaction markers and records of aborted transactions. */
  readonly records: R[]
}

/** Takes one answer from each of up to `maxCount` partitions; partitions take turns. A damaged one becomes the failure of its partition. */
export function takeFetchResults<R>(
  state: FetcherState,
  maxCount: number,
  accepts: (name: string) => boolean,
  make: MakeRecord<R>,
): PartitionFetchResult<R>[] {
  const answers: PartitionFetchResult<R>[] = []
  for (const [key, target] of [...state.partitions]) {
    if (answers.length >= maxCount) break
    if (target.paused || target.held.length === 0 || !accepts(key)) continue
    state.partitions.delete(key)
    state.partitions.set(key, target)
    const { topic, partition, highWatermark, position } = target
    const records: R[] = []
    takeFromAnswer(state, target, Number.POSITIVE_INFINITY, make, records)
    if (target.failure === undefined)
      answers.push({ topic, partition, fetchedOffset: position!, nextOffset: target.position!, highWatermark, records })
  }
  return answers
}

function takeFromAnswer<R>(state: FetcherState, target: FetchPartition, maxRecords: number, make: MakeRecord<R>, out: R[]): void {
  const fetched = target.held[0]!
  try {
    takeRecords(fetched, { maxRecords, maxBatchBytes: state.options.maxBatchBytes, make }, out)
  } catch (error) {
    if (!(error instanceof errors.ProtocolError)) throw error
    const message = `${target.topic}-${target.partition} holds a damaged batch at offset ${fetched.nextOffset}: ${error.message}; seek past it to continue`
    moveTo(state, target, { offset: fetched.nextOffset })
    target.failure = new errors.KafkaError(errors.CORRUPT_MESSAGE, message, { cause: error }).about(target)
    return
  }
  target.position = fetched.nextOffset
  target.positionEpoch = fetched.openedEpoch
  if (!isExhausted(fetched)) return
  target.held.shift()
  state.bufferedBytes -= fetched.end
}

/** The group has no committed offset for the partition: autoOffsetReset says where to begin. */
export function resetPosition(state: FetcherState, target: FetchPartition): void {
  const autoOffsetReset = resetOf(state, target)
  if (autoOffsetReset === 'none') {
    const message = `the group has committed no offset for ${nameOf(target)}; seek to an offset, or set autoOffsetReset to 'earliest' or 'latest'`
    target.failure = new errors.KafkaError(errors.OFFSET_OUT_OF_RANGE, message).about(target)
  } else moveTo(state, target, autoOffsetReset)
}

/** Whether `takePolled` has records, or an error to throw. */
export function hasPolled(state: FetcherState, accepts: (name: string) => boolean = ANY): boolean {
  for (const [key, target] of state.partitions) {
    if (target.failure !== undefined || (!target.paused && target.held.length > 0 && accepts(key))) return true
  }
  return false
}

/** Whether the topic was deleted, and perhaps created again: then the position is meaningless. */
export function isOfDeletedTopic({ metadata }: FetcherState, { topic, topicId }: FetchPartition): boolean {
  if (metadata.topicErrors.get(topic)?.errorCode === errors.UNKNOWN_TOPIC_OR_PARTITION) return true
  const { topicId: present = ZERO_UUID } = metadata.topics.get(topic) ?? {}
  return topicId !== undefined && present !== ZERO_UUID && present !== topicId
}

export function nameOf(target: FetchPartition): string {
  return `${target.topic}-${target.partition}`
}
