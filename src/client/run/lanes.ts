// Which records may be processed at the same time. A lane is a queue of records whose order counts: those of one partition, or those of one
// key. Each lane has at most one job. Pure; run.ts does the jobs.

import { keyOf } from '../../protocol/assignment/topic-partition.ts'
import type { ConsumedRecord } from '../api.ts'

export interface LaneOptions {
  readonly order: 'partition' | 'key'
  /** Largest number of jobs at the same time. */
  readonly concurrency: number
  /** Largest number of records in a job. */
  readonly maxRecords: number
}

export interface Lanes {
  readonly options: LaneOptions
  readonly partitions: Map<string, PartitionWork>
  /** Lanes that have records and no job, the longest waiting first. */
  readonly ready: Set<Lane>
  jobCount: number
}

interface PartitionWork {
  readonly name: string
  /** Records that were taken from the consumer and whose processing has not ended, by offset. */
  readonly unfinished: Set<ConsumedRecord>
  readonly lanes: Map<string, Lane>
  /** Too many records are unfinished: no more are taken until half of them are done. */
  isFull: boolean
  /** The highest offset whose processing has begun; -1 before the first. */
  begunOffset: number
  /** The highest offset that is processed; -1 before the first. */
  doneOffset: number
}

/**
 * Which records of a partition may begin. 'begun': those below the highest offset that has begun, so that afterwards all processed offsets
 * can be committed.
 */
export type Limit = 'all' | 'begun' | 'none'

interface Lane {
  readonly key: string
  readonly partition: PartitionWork
  readonly waiting: ConsumedRecord[]
}

/** Records to process together. */
export interface Job {
  readonly lane: Lane
  readonly records: readonly ConsumedRecord[]
}

/**
 * Number of unfinished records from which on a partition is full. It also limits how many processed records come again after a crash
 * because an earlier one was unfinished.
 */
const FULL = 500

export function openLanes(options: LaneOptions): Lanes {
  return { options, partitions: new Map(), ready: new Set(), jobCount: 0 }
}

/** Whether more records of this partition should be taken. */
export function hasSpace({ partitions }: Lanes, partition: string): boolean {
  return partitions.get(partition)?.isFull !== true
}

/** Adds a record. Those of a partition must come in order. */
export function addRecord(lanes: Lanes, record: ConsumedRecord): void {
  const name = keyOf(record)
  let partition = lanes.partitions.get(name)
  if (partition === undefined) {
    partition = { name, unfinished: new Set(), lanes: new Map(), isFull: false, begunOffset: -1, doneOffset: -1 }
    lanes.partitions.set(name, partition)
  }
  partition.unfinished.add(record)
  if (partition.unfinished.size >= FULL) partition.isFull = true
  const key = laneKey(lanes.options, record)
  let lane = partition.lanes.get(key)
  if (lane === undefined) {
    lane = { key, partition, waiting: [] }
    partition.lanes.set(key, lane)
    lanes.ready.add(lane)
  }
  lane.waiting.push(record)
}

/** Records without a key have no order, so each has a lane of its own. */
function laneKey({ order }: LaneOptions, { key, offset }: ConsumedRecord): string {
  if (order === 'partition') return ''
  return key === null ? `offset ${offset}` : `key ${key.toString('latin1')}`
}

/**
 * Begins the next job. `endJob` must follow.
 * @param limitOf  the limit of each partition
 * @returns undefined if there is none, or if enough jobs are under way
 */
export function beginJob(lanes: Lanes, limitOf: (partition: string) => Limit): Job | undefined {
  if (lanes.jobCount >= lanes.options.concurrency) return undefined
  for (const lane of lanes.ready) {
    const { partition, waiting } = lane
    const limit = limitOf(partition.name)
    if (limit === 'none' || (limit === 'begun' && waiting[0]!.offset > partition.begunOffset)) continue
    lanes.ready.delete(lane)
    lanes.jobCount++
    const records = waiting.splice(0, limit === 'begun' ? 1 : lanes.options.maxRecords)
    partition.begunOffset = Math.max(partition.begunOffset, records.at(-1)!.offset)
    return { lane, records }
  }
  return undefined
}

/** Whether all records up to the highest offset that has begun are processed. */
export function isSettled({ partitions }: Lanes, name: string): boolean {
  const partition = partitions.get(name)
  const [first] = partition?.unfinished ?? []
  return first === undefined || first.offset > partition!.begunOffset
}

/** Whether a processed record would come again if the first unfinished one did. */
export function hasDoneBehind({ partitions }: Lanes, name: string): boolean {
  const partition = partitions.get(name)
  const [first] = partition?.unfinished ?? []
  return first !== undefined && first.offset < partition!.doneOffset
}

/**
 * @param isDone  false if the records are to come again
 * @returns whether the partition has space again
 */
export function endJob(lanes: Lanes, { lane, records }: Job, isDone: boolean): boolean {
  lanes.jobCount--
  const { partition } = lane
  if (lanes.partitions.get(partition.name) !== partition) return false
  if (isDone) {
    for (const record of records) partition.unfinished.delete(record)
    partition.doneOffset = Math.max(partition.doneOffset, records.at(-1)!.offset)
  } else lane.waiting.unshift(...records)
  if (lane.waiting.length > 0) lanes.ready.add(lane)
  else partition.lanes.delete(lane.key)
  if (!partition.isFull || partition.unfinished.size > FULL / 2) return false
  partition.isFull = false
  return true
}

/** Forgets the records of a partition. Its jobs go on, but count no more for what is committed. */
export function dropRecords(lanes: Lanes, name: string): void {
  for (const lane of lanes.partitions.get(name)?.lanes.values() ?? []) lanes.ready.delete(lane)
  lanes.partitions.delete(name)
}

/** The first record of each partition whose processing has not ended. */
export function firstUnfinished({ partitions }: Lanes): Map<string, ConsumedRecord> {
  const first = new Map<string, ConsumedRecord>()
  for (const { name, unfinished } of partitions.values()) {
    for (const record of unfinished) {
      first.set(name, record)
      break
    }
  }
  return first
}
