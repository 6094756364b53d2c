// The partitions that one consumer reads: their state, and the loop that fetches ahead. ../record-reader.ts owns and closes it;
// a group adds and removes partitions (../group/rebalance.ts). The rules of fetching are in fetcher.ts.

import { keyOf, type TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { KafkaError, NETWORK_EXCEPTION } from '../../../protocol/errors.ts'
import { Alarm } from '../cluster/alarm.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure, Deadline } from '../cluster/operation.ts'
import type { OffsetToCommit } from '../group/offsets.ts'
import { type ClosingState, openClosing } from './closing.ts'
import { askEpochEnds } from './epoch-ends.ts'
import { type FetchOptions, sendFetch } from './fetch-request.ts'
import {
  type FetcherOptions,
  type FetcherState,
  type FetchPartition,
  isOfDeletedTopic,
  openFetcher,
  type Position,
  seek,
  unassign,
} from './fetch-state.ts'
import type { ConsumedRecord } from './fetched-records.ts'
import { type FetcherEffect, type FetcherEvent, step } from './fetcher.ts'
import { type LentRecords, notConsumed } from './lent-records.ts'
import { lookUpPositions } from './offsets.ts'
import { Turns } from './turns.ts'

export interface ReadingOptions extends FetcherOptions, FetchOptions {
  /** Time for a lookup of offsets, retries included. */
  readonly operationTimeoutMs: number
}

export interface Reading {
  readonly cluster: Cluster
  readonly options: ReadingOptions
  /** The assigned partitions, their positions, and the records fetched ahead. */
  readonly fetcher: FetcherState
  /** Steps the fetcher when a retry is due. */
  readonly alarm: Alarm
  /** One for each caller that waits for records, a position, or a task of the group. */
  readonly wakers: Set<() => void>
  /** A `poll` is under way. */
  isPolling: boolean
  /** The records that a `for await` loop goes through; undefined between two polls of the loop, and without a loop. */
  lent: LentRecords | undefined
  /** The `run` under way; undefined without one. */
  running: Running | undefined
  /** When the metadata of the assigned topics was last asked for. */
  wantedAtMs: number
  readonly turns: Turns
  /** When the consumer is closed, nothing is fetched any more, and late answers are ignored. */
  readonly closing: ClosingState
}

/** A run: it takes records from `poll`, and processes them later. */
export interface Running {
  /** Resolves when the run is over and its last call has ended. */
  done(): Promise<void>
  /** Whether the present call comes from the program's function, or from one that it awaits. */
  readonly isCaller: boolean
  /** The first record of each partition whose processing has not ended: offsets are committed up to it. */
  readonly unfinished: Map<string, ConsumedRecord>
  /** Begins as many calls as possible. */
  start(): void
  /** The partition was given up or moved to another position. */
  drop(target: TopicPartition): void
  /** The partition was given up. Its calls that still run are stale: their records come again, to this member or to another. */
  disown(target: TopicPartition): void
  /** The partitions that have stale calls. */
  readonly stale: readonly TopicPartition[]
  /** Waits for the calls of these partitions, which are about to be given up. */
  settle(partitions: readonly TopicPartition[], timeoutMs: number): Promise<void>
  /** The settled partitions are given up, or stay after all. */
  release(partitions: readonly TopicPartition[]): void
  /** The time for closing is over. */
  abandon(): void
}

export function openReading(cluster: Cluster, options: ReadingOptions, hasGroup: boolean): Reading {
  const { clock, random } = cluster.env
  const reading: Reading = {
    cluster,
    options,
    fetcher: openFetcher(options, cluster.metadata, random),
    alarm: new Alarm(clock, () => drive(reading, { type: 'tick' })),
    wakers: new Set(),
    isPolling: false,
    lent: undefined,
    running: undefined,
    wantedAtMs: 0,
    turns: new Turns(clock),
    closing: openClosing(hasGroup),
  }
  cluster.onChange(() => drive(reading, { type: 'metadataChanged' }))
  return reading
}

// --------------------------------------------------------------------------------------------------------------------------- partitions

export function assignedPartitions({ fetcher }: Reading): TopicPartition[] {
  return [...fetcher.partitions.values()].map(({ topic, partition }) => ({ topic, partition }))
}

export function findPartition({ fetcher }: Reading, target: TopicPartition): FetchPartition | undefined {
  return fetcher.partitions.get(keyOf(target))
}

/** Assigns a partition, or moves it to another position. `drive` with a tick must follow. */
export function movePartition(reading: Reading, target: TopicPartition, position: Position): void {
  reading.lent?.moved.add(keyOf(target))
  reading.running?.drop(target)
  seek(reading.fetcher, target.topic, target.partition, position)
}

export function dropPartition(reading: Reading, target: TopicPartition): void {
  reading.lent?.moved.add(keyOf(target))
  reading.running?.drop(target)
  unassign(reading.fetcher, target.topic, target.partition)
}

/** Keeps the metadata of the assigned topics fresh for some minutes. */
export function wantTopics(reading: Reading): void {
  const { cluster, fetcher } = reading
  reading.wantedAtMs = cluster.env.clock.now()
  for (const topic of new Set([...fetcher.partitions.values()].map(target => target.topic))) cluster.want(topic)
}

/** The offset to commit for each partition that has a position: that of the first record that was not consumed. */
export function consumedPositions({ fetcher, lent, running }: Reading): OffsetToCommit[] {
  const waiting = running?.unfinished ?? notConsumed(lent)
  return [...fetcher.partitions].flatMap(([key, target]) => {
    const { topic, partition, position, positionEpoch } = target
    if (position === undefined || isOfDeletedTopic(fetcher, target)) return []
    const { offset, leaderEpoch } = waiting.get(key) ?? { offset: position, leaderEpoch: positionEpoch }
    return [{ topic, partition, offset, leaderEpoch }]
  })
}

/** As `consumedPositions`, for a commit by the user: it includes the record that the loop works on. */
export function positionsSoFar(reading: Reading): OffsetToCommit[] {
  const { lent } = reading
  if (lent !== undefined) lent.committedCount = lent.consumedCount + 1
  return consumedPositions(reading)
}

/** False if the record was given up or paused since it was lent. A later poll gives out a paused one. */
export function isStillLent(reading: Reading, { moved, paused }: LentRecords, record: ConsumedRecord): boolean {
  if (moved.size === 0 && paused.size === 0) return true
  const key = keyOf(record)
  if (moved.has(key)) return false
  if (paused.has(key)) movePartition(reading, record, { offset: record.offset, leaderEpoch: record.leaderEpoch })
  return !paused.has(key)
}

/** The loop ended: the next poll gives out the records that it did not consume. */
export function takeBack(reading: Reading, lent: LentRecords): void {
  reading.lent = undefined
  for (const { topic, partition, offset, leaderEpoch } of notConsumed(lent).values()) {
    seek(reading.fetcher, topic, partition, { offset, leaderEpoch })
  }
  drive(reading, { type: 'tick' })
}

// ------------------------------------------------------------------------------------------------------------------------------ waiting

/** Settles at the next `wake`, or after `timeoutMs`. */
export function woken({ cluster, wakers }: Reading, timeoutMs: number): Promise<void> {
  return new Promise(resolve => {
    const timer = cluster.env.clock.setTimer(timeoutMs, () => waker())
    const waker = (): void => {
      wakers.delete(waker)
      timer.cancel()
      resolve()
    }
    wakers.add(waker)
  })
}

export function wake({ wakers }: Reading): void {
  for (const waker of [...wakers]) waker()
}

// ----------------------------------------------------------------------------------------------------------------------------- fetching

/** Steps the fetcher and carries out its effects. */
export function drive(reading: Reading, event: FetcherEvent): void {
  if (reading.closing.phase === 'closed') return
  for (const effect of step(reading.fetcher, event, reading.cluster.env.clock.now())) perform(reading, effect)
  reading.alarm.set(reading.fetcher.wakeAtMs)
}

function perform(reading: Reading, effect: FetcherEffect): void {
  const { cluster, options } = reading
  switch (effect.type) {
    case 'fetch':
      void sendFetch(cluster, options, effect).then(event => drive(reading, event))
      break
    case 'validate':
      void askEpochEnds(cluster, effect).then(event => drive(reading, event))
      break
    case 'lookUp':
      void lookUp(reading, effect)
      break
    case 'stale':
      cluster.stale()
      break
    case 'available':
      wake(reading)
      break
  }
}

async function lookUp(reading: Reading, { requestId, queries }: Extract<FetcherEffect, { type: 'lookUp' }>): Promise<void> {
  const { cluster, options } = reading
  const deadline = new Deadline(cluster.env.clock, options.operationTimeoutMs)
  const found = await lookUpPositions(cluster, queries, { isolationLevel: options.isolationLevel, deadline }).catch(asFailure)
  // It fails as a whole only when the consumer is closed.
  if (found instanceof Error) return
  const results = found.map(result => (result instanceof Error ? kafkaError(result) : result))
  drive(reading, { type: 'lookedUp', requestId, results })
}

function kafkaError(error: Error): KafkaError {
  if (error instanceof KafkaError) return error
  return new KafkaError(NETWORK_EXCEPTION, error.message, { cause: error })
}
