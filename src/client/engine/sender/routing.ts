// Puts records into the queues of their partitions. Records whose topic or partition is not known yet wait for metadata.
// Part of the producer's core; does no I/O.
import * as errors from '../../../protocol/errors.ts'
import type { RecordInput } from '../../../protocol/records.ts'
import { shown } from '../../../util/quote.ts'
import { leaderOf } from '../cluster/metadata.ts'
import { addToShares, appendToQueue, emptyQueue, type PartitionQueue, recordSizeBytes, type Share, type Ticket } from './accumulator.ts'
import { isTurnOver, nextTurn, type PartitionChoice, type Partitioner, partitionForKey, type StickyState } from './partitioner.ts'
import type { Failure, SenderEffect, SenderState, SendItem } from './sender-state.ts'

/** Records that were given in one call, and their common settings. */
export interface Given {
  /** Where each record goes. Without a partition, the partitioner chooses. */
  readonly targets: readonly { readonly topic: string; readonly partition?: number | undefined }[]
  /** In the order of `targets`. */
  readonly records: readonly RecordInput[]
  readonly ticket: Ticket
  readonly deadlineMs: number
  readonly metadataDeadlineMs: number
}

/** The state of one topic, so that records for the same topic need not look it up again. */
interface Route {
  readonly topic: string
  /** 0 while the topic is not known. */
  readonly partitionCount: number
  readonly queues: (PartitionQueue | undefined)[]
  readonly sticky: StickyState
}

/** Puts each record into the queue of its partition, or into `waiting` if the partition is not known yet. */
export function route(state: SenderState, given: Given, now: number): void {
  const { targets, records, ticket, deadlineMs, metadataDeadlineMs } = given
  const limits = { batchBytes: state.options.batchBytes, lingerUntilMs: now + state.options.lingerMs, deadlineMs }
  let way: Route | undefined
  for (let index = 0; index < records.length; index++) {
    const { topic, partition } = targets[index]!
    const record = records[index]!
    const sizeBytes = recordSizeBytes(record)
    state.bufferedBytes += sizeBytes
    if (topic !== way?.topic) way = routeTo(state, topic)
    const chosen = choosePartition(state, way, partition, record, sizeBytes)
    if (typeof chosen === 'number') {
      appendToQueue(queueOf(state, way, chosen), { record, ticket, index, sizeBytes }, limits)
      continue
    }
    const item = { topic, partition, record, ticket, index, sizeBytes, deadlineMs, metadataDeadlineMs, lingers: true }
    if (chosen !== undefined) {
      state.refused.push({ item, failure: chosen })
      continue
    }
    const waiting = state.waiting.get(topic)
    if (waiting === undefined) state.waiting.set(topic, [item])
    else waiting.push(item)
  }
}

/** Handles a metadata change: moves waiting records into their queues, and fails those whose topic the broker refuses for good. */
export function routeWaiting(state: SenderState, now: number, effects: SenderEffect[]): void {
  for (const [topic, items] of [...state.waiting]) {
    const refusal = state.metadata.topicErrors.get(topic)?.errorCode ?? errors.NONE
    if (refusal !== errors.NONE && !errors.isRetriable(refusal)) {
      state.waiting.delete(topic)
      failItems(state, items, whyUnrouted(state, items[0]!), effects)
      continue
    }
    keepWaiting(
      state,
      topic,
      items.filter(item => !place(state, item, now)),
    )
  }
}

/** Fails records whose topic or partition did not become known in time. */
export function expireWaiting(state: SenderState, now: number, effects: SenderEffect[]): void {
  for (const [topic, items] of [...state.waiting]) {
    if (items[0]!.metadataDeadlineMs > now) continue
    for (const item of items) if (item.metadataDeadlineMs <= now) failItems(state, [item], whyUnrouted(state, item), effects)
    keepWaiting(
      state,
      topic,
      items.filter(item => item.metadataDeadlineMs > now),
    )
  }
}

/** @param items  records for one topic */
export function failItems(state: SenderState, items: readonly SendItem[], failure: Failure, effects: SenderEffect[]): void {
  for (const item of items) state.bufferedBytes -= item.sizeBytes
  const { topic, partition, deadlineMs } = items[0]!
  const shares: Share[] = []
  for (const item of items) addToShares(shares, item)
  effects.push({ type: 'failed', records: { topic, partition, deadlineMs, shares }, failure })
}

function keepWaiting(state: SenderState, topic: string, items: SendItem[]): void {
  if (items.length > 0) state.waiting.set(topic, items)
  else state.waiting.delete(topic)
}

/** Returns false while the partition is not known. */
function place(state: SenderState, item: SendItem, now: number): boolean {
  const way = routeTo(state, item.topic)
  const partition = choosePartition(state, way, item.partition, item.record, item.sizeBytes)
  if (partition === undefined) return false
  if (typeof partition === 'object') state.refused.push({ item, failure: partition })
  else {
    appendToQueue(queueOf(state, way, partition), item, {
      batchBytes: state.options.batchBytes,
      lingerUntilMs: item.lingers ? now + state.options.lingerMs : Number.NEGATIVE_INFINITY,
      deadlineMs: item.deadlineMs,
    })
  }
  return true
}

function routeTo(state: SenderState, topic: string): Route {
  const partitionCount = state.metadata.topics.get(topic)?.partitions.length ?? 0
  if (partitionCount === 0) return { topic, partitionCount, queues: [], sticky: UNCHOSEN }
  let queues = state.topics.get(topic)
  if (queues === undefined) state.topics.set(topic, (queues = []))
  let sticky = state.sticky.get(topic)
  if (sticky === undefined) state.sticky.set(topic, (sticky = { ...UNCHOSEN }))
  return { topic, partitionCount, queues, sticky }
}

const UNCHOSEN: StickyState = { partition: -1, bytesLeft: 0 }

/** Returns the queue of a partition that is about to get a record. */
function queueOf(state: SenderState, { topic, queues }: Route, partition: number): PartitionQueue {
  const queue = (queues[partition] ??= emptyQueue(topic, partition))
  if (queue.batches.length === 0) state.active.add(queue)
  return queue
}

/** Fails records for which the user's partitioner returned no valid partition. Other records are not affected. */
export function failRefused(state: SenderState, effects: SenderEffect[]): void {
  for (const { item, failure } of state.refused.splice(0)) failItems(state, [item], failure, effects)
}

/** Returns undefined while the topic, or the requested partition, is not known. */
function choosePartition(
  state: SenderState,
  { topic, partitionCount, sticky }: Route,
  wanted: number | undefined,
  { key, value }: RecordInput,
  sizeBytes: number,
): number | Failure | undefined {
  if (partitionCount === 0) return undefined
  const { partitioner } = state.options
  const asked = wanted ?? (partitioner && askPartitioner(partitioner, { topic, key, value, partitionCount }))
  if (typeof asked === 'object') return asked
  if (asked !== undefined) return asked < partitionCount ? asked : undefined
  if (key !== null) return partitionForKey(key, partitionCount)
  if (isTurnOver(sticky, partitionCount)) turn(state, topic, partitionCount, sticky)
  sticky.bytesLeft -= sizeBytes
  return sticky.partition
}

function turn(state: SenderState, topic: string, partitionCount: number, sticky: StickyState): void {
  const led = Array.from({ length: partitionCount }, (_, i) => i).filter(
    partition => leaderOf(state.metadata, topic, partition) !== undefined,
  )
  nextTurn(sticky, { batchBytes: state.options.batchBytes, partitionCount }, led, bound => state.random.integer(bound))
}

function askPartitioner(partitioner: Partitioner, choice: PartitionChoice): number | Failure | undefined {
  const refused = (message: string): Failure => ({ code: errors.INVALID_RECORD, message, recordErrors: [] })
  try {
    const partition = partitioner(choice) ?? undefined
    if (partition === undefined || (Number.isInteger(partition) && partition >= 0)) return partition
    return refused(`the partitioner must return a non-negative integer, or undefined, not ${shown(partition)}`)
  } catch (error) {
    return refused(`the partitioner threw: ${error instanceof Error ? error.message : shown(error)}`)
  }
}

function whyUnrouted(state: SenderState, item: SendItem): Failure {
  const known = state.metadata.topics.get(item.topic)
  const refusal = state.metadata.topicErrors.get(item.topic)
  const code = refusal?.errorCode
  const waited = `within ${state.options.metadataTimeoutMs} ms`
  if (known !== undefined) {
    const asked = item.partition === undefined ? 'the one its partitioner chose' : item.partition
    const message = `topic '${item.topic}' has partitions 0 to ${known.partitions.length - 1}; partition ${asked} did not appear ${waited}`
    return { code: errors.UNKNOWN_TOPIC_OR_PARTITION, message, recordErrors: [] }
  }
  if (code === errors.UNKNOWN_TOPIC_OR_PARTITION) {
    const message = `topic '${item.topic}' did not appear ${waited}: create it, or let the brokers do so (auto.create.topics.enable)`
    return { code, message, recordErrors: [] }
  }
  if (refusal !== undefined) {
    return { code: refusal.errorCode, message: `topic '${item.topic}': ${refusal.reason}`, recordErrors: [] }
  }
  const why = state.metadata.failure === undefined ? '' : `: ${state.metadata.failure}`
  return { code: errors.REQUEST_TIMED_OUT, message: `no broker responded for topic '${item.topic}' ${waited}${why}`, recordErrors: [] }
}
