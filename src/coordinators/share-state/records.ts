// The records of __share_group_state (KIP-932), in Kafka's format: one for each partition that a share group reads. Each record holds the
// whole state and replaces the one before. A null value deletes.
// Difference from Kafka: there are no records with mere updates, so the topic can be compacted.
import { CODEC_NONE } from '../../protocol/compression.ts'
import { encodeBatch } from '../../protocol/records.ts'
import { ShareSnapshot } from '../../protocol/stored/share-state.ts'
import type { Uuid } from '../../util/uuid.ts'
import { recordsOfType } from '../runtime/stored-records.ts'

export const SHARE_TOPIC = '__share_group_state'

/** A partition as one share group reads it. */
export interface ShareKey {
  readonly groupId: string
  readonly topicId: Uuid
  readonly partition: number
}

/** Records in a row with the same state. The numbers of the states are Kafka's. */
export interface StoredRun {
  readonly firstOffset: number
  readonly lastOffset: number
  /** 0: available, 2: acknowledged, 4: archived. */
  readonly deliveryState: number
  readonly deliveryCount: number
}

export interface ShareState {
  /** Rises when an administrator sets the start offset or deletes the state. Writes with an earlier epoch are refused. */
  readonly stateEpoch: number
  /** The epoch of the last leader of the partition that read the state; -1: none. Writes of earlier leaders are refused. */
  readonly leaderEpoch: number
  /** All records below are done; -1: not chosen yet. */
  readonly startOffset: number
  /** Number of records from `startOffset` on that are done; -1: not known. */
  readonly doneCount: number
  /** In ascending order. Records that are in none of them have not been delivered, or not been acknowledged yet. */
  readonly runs: readonly StoredRun[]
}

export interface ShareRecord extends ShareKey {
  /** Null: the state is deleted. */
  readonly value: ShareState | null
}

const RUN_BYTES = 20

/** The text by which the partition of __share_group_state is found, as in Kafka. */
export function textOf({ groupId, topicId, partition }: ShareKey): string {
  return `${groupId}:${topicId}:${partition}`
}

/** Encodes one batch. The log sets its offsets and epoch. */
export function encodeShareRecords(records: readonly ShareRecord[], wallTimeMs: number): Buffer {
  return encodeBatch({
    codec: CODEC_NONE,
    records: records.map(({ groupId, topicId, partition, value }) => ({
      key: ShareSnapshot.encodeKey({ groupId, topicId, partition }),
      value: value === null ? null : encodeValue(value, wallTimeMs),
      timestamp: wallTimeMs,
    })),
  })
}

function encodeValue({ stateEpoch, leaderEpoch, startOffset, doneCount, runs }: ShareState, wallTimeMs: number): Buffer {
  return ShareSnapshot.encodeValue(0, {
    snapshotEpoch: 0,
    stateEpoch,
    leaderEpoch,
    startOffset,
    deliveryCompleteCount: doneCount,
    createTimestamp: wallTimeMs,
    writeTimestamp: wallTimeMs,
    stateBatches: runs,
  })
}

/** About how many bytes a record takes in a batch. */
export function roughBytes({ groupId, value }: ShareRecord): number {
  return 160 + 3 * groupId.length + RUN_BYTES * (value?.runs.length ?? 0)
}

/** Reads whole batches of the log. @throws ProtocolError when records are damaged */
export function* readShareRecords(b: Buffer): Generator<ShareRecord> {
  for (const { key, value } of recordsOfType(b, ShareSnapshot.type))
    yield { ...ShareSnapshot.decodeKey(key), value: value && decodeValue(value) }
}

function decodeValue(bytes: Buffer): ShareState {
  const {
    stateEpoch,
    leaderEpoch,
    startOffset,
    deliveryCompleteCount: doneCount,
    stateBatches: runs,
  } = ShareSnapshot.decodeValue(bytes).value
  return { stateEpoch, leaderEpoch, startOffset, doneCount, runs }
}
