// The records of __consumer_offsets, in Kafka's formats: an OffsetCommit record for each committed partition, a GroupMetadata record for
// each finished rebalance of a classic group, and those of consumer, share and streams groups (assigned/records.ts). A null value deletes.
// Facts: GroupCoordinatorRecordHelpers, GroupCoordinatorRecordSerde; KIP-915. The partition of a group is abs(Java's hash code of its id)
// modulo the number of partitions. Monitors and Kafka's tools rely on that.
import { readProducerBatch } from '../../log/batches/producer-batch.ts'
import * as batch from '../../protocol/batch.ts'
import { CODEC_NONE } from '../../protocol/compression.ts'
import { encodeBatch, openBody, RecordWalk } from '../../protocol/records.ts'
import { GroupMetadata, LegacyOffsetCommit, OffsetCommit } from '../../protocol/stored/classic-group.ts'
import { encodeTxnMarker, type TxnMarker } from '../../protocol/txn-marker.ts'
import type { Uuid } from '../../util/uuid.ts'
import { RecordCodec } from './assigned/records.ts'
import type { ClassicRecord, GroupMetadataValue } from './classic/types.ts'
import { CONSUMER_LAYOUTS } from './consumer/records.ts'
import type { ConsumerRecord } from './consumer/types.ts'
import type { ShareGroupRecord } from './share-group/group.ts'
import { SHARE_LAYOUTS } from './share-group/records.ts'
import type { StreamsRecord } from './streams/group.ts'
import { STREAMS_LAYOUTS } from './streams/records.ts'

export const OFFSETS_TOPIC = '__consumer_offsets'

export interface CommittedOffset {
  readonly offset: number
  /** The leader epoch of the last record that the consumer has read; -1: the client did not send it. */
  readonly leaderEpoch: number
  readonly metadata: string
  /** Milliseconds since 1970. */
  readonly commitTimestampMs: number
  /** Milliseconds since 1970; -1: offsets.retention.minutes applies. Clients with OffsetCommit 2–4 can ask for a retention of their own. */
  readonly expireTimestampMs: number
  /** The zero UUID if an older version wrote the record. */
  readonly topicId: Uuid
}

/** A producer whose transaction contains a commit. */
export interface CommittingProducer {
  readonly producerId: number
  readonly producerEpoch: number
}

export interface OffsetRecord {
  readonly type: 'offset'
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  /** Null: the offset is deleted. */
  readonly value: CommittedOffset | null
  /** Set if the offset counts only when the transaction of this producer is committed. All records of a batch have the same. */
  readonly producer?: CommittingProducer | undefined
}

/** The marker that ends a transaction. It has a batch of its own. */
export interface MarkerRecord {
  readonly type: 'marker'
  readonly marker: TxnMarker
  /** The offsets of its transaction. They are known when the log has taken the marker. */
  ended: readonly OffsetRecord[]
  /** Those of them that count from now on. */
  committed: readonly OffsetRecord[]
}

/** A record that belongs to one group. */
export type RecordOfGroup = OffsetRecord | ClassicRecord | AssignedRecord

/** A record of a group to whose members the coordinator assigns partitions or tasks. */
export type AssignedRecord = ConsumerRecord | ShareGroupRecord | StreamsRecord

export type GroupRecord = RecordOfGroup | MarkerRecord

const ASSIGNED = new RecordCodec<AssignedRecord>({ consumer: CONSUMER_LAYOUTS, share: SHARE_LAYOUTS, streams: STREAMS_LAYOUTS })

/** Longer lists of records are cut into batches of about this size. */
const BATCH_BYTES = 512 * 1024
const GROUP_METADATA_VERSION = 3
const OFFSET_COMMIT_VERSION = 4
/** The only version of the record with a field for the expiry. */
const OFFSET_COMMIT_VERSION_WITH_EXPIRY = 1

/** Encodes one batch. The log sets its offsets and epoch. */
export function encodeGroupRecords(records: readonly GroupRecord[], wallTimeMs: number): Buffer {
  const [first] = records
  if (first?.type === 'marker') return encodeTxnMarker({ ...first.marker, timestamp: wallTimeMs })
  const ofGroups = records as readonly RecordOfGroup[]
  return encodeBatch({
    codec: CODEC_NONE,
    records: ofGroups.map(record => ({ key: encodeKey(record), value: encodeValue(record), timestamp: wallTimeMs })),
    ...(first?.type === 'offset' && first.producer !== undefined ? { ...first.producer, transactional: true } : {}),
  })
}

function encodeKey(record: RecordOfGroup): Buffer {
  if ('kind' in record) return ASSIGNED.encodeKey(record)
  if (record.type === 'group') return GroupMetadata.encodeKey({ group: record.groupId })
  return OffsetCommit.encodeKey({ group: record.groupId, topic: record.topic, partition: record.partition })
}

function encodeValue(record: RecordOfGroup): Buffer | null {
  if ('kind' in record) return ASSIGNED.encodeValue(record)
  if (record.value === null) return null
  if (record.type === 'group') return GroupMetadata.encodeValue(GROUP_METADATA_VERSION, record.value)
  const { offset, leaderEpoch, metadata, commitTimestampMs, expireTimestampMs, topicId } = record.value
  const version = expireTimestampMs === -1 ? OFFSET_COMMIT_VERSION : OFFSET_COMMIT_VERSION_WITH_EXPIRY
  return OffsetCommit.encodeValue(version, {
    offset,
    leaderEpoch,
    metadata,
    commitTimestamp: commitTimestampMs,
    expireTimestamp: expireTimestampMs,
    topicId,
  })
}

/** Cuts a list of records into batches, before they are encoded. */
export function batchesOf(records: readonly RecordOfGroup[]): RecordOfGroup[][] {
  const batches: RecordOfGroup[][] = []
  let bytes = BATCH_BYTES
  for (const record of records) {
    if (bytes >= BATCH_BYTES) {
      batches.push([])
      bytes = 0
    }
    batches.at(-1)!.push(record)
    bytes += roughBytes(record)
  }
  return batches
}

/** About how many bytes a record takes in a batch. */
export function roughBytes(record: GroupRecord): number {
  if (record.type === 'marker') return 128
  if ('kind' in record) return ASSIGNED.roughBytes(record)
  return 128 + 3 * record.groupId.length + (record.type === 'offset' ? record.topic.length + 3 * (record.value?.metadata.length ?? 0) : 0)
}

/** Takes the records of a log, in order. A later record replaces an earlier one with the same key. */
export interface GroupReplay {
  offset(record: OffsetRecord): void
  /** The transaction of the producer has ended. */
  ended(marker: { readonly producerId: number; readonly committed: boolean }): void
  group(groupId: string, value: GroupMetadataValue | null): void
  /** A record of any other group. */
  member(record: AssignedRecord): void
}

interface OffsetKey {
  readonly group: string
  readonly topic: string
  readonly partition: number
}

/** Reads the batches of a log. Skips records of kinds that this release does not know. */
export class GroupLogReader {
  readonly #replay: GroupReplay
  /** Decoded keys by their bytes. A log with a million commits has few different keys. */
  #keys = new Map<string, OffsetKey>()

  constructor(replay: GroupReplay) {
    this.#replay = replay
  }

  /** @param b  whole batches  @throws ProtocolError when records are damaged */
  read(b: Buffer): void {
    for (let p = 0; p < b.length; p += batch.batchSize(b, p)) {
      if (batch.isControl(b, p)) {
        const marker = readProducerBatch(b, p)
        if (marker?.type === 'marker') this.#replay.ended({ producerId: marker.producerId, committed: !marker.aborts })
        continue
      }
      const producer = batch.isTransactional(b, p)
        ? { producerId: batch.producerId(b, p), producerEpoch: batch.producerEpoch(b, p) }
        : undefined
      const body = openBody(b, p, { maxBytes: MAX_UNPACKED_BYTES })
      const walk = new RecordWalk(body.bytes, body.start, body.end, batch.recordCount(b, p))
      while (walk.next()) this.#one(body.bytes, walk, producer)
    }
  }

  #one(b: Buffer, { keyStart, keySize, valueStart, valueSize }: RecordWalk, producer: CommittingProducer | undefined): void {
    if (keySize < 2) return
    const keyEnd = keyStart + keySize
    const type = b.readInt16BE(keyStart)
    if (type === OffsetCommit.type || type === LegacyOffsetCommit.type) {
      const { group: groupId, topic, partition } = this.#keyOf(b, keyStart, keyEnd)
      const value = valueSize < 0 ? null : readOffset(b, valueStart, valueStart + valueSize)
      this.#replay.offset({ type: 'offset', groupId, topic, partition, value, producer })
    } else if (type === GroupMetadata.type) {
      const { group } = GroupMetadata.key.at(0).decode(b, keyStart + 2, keyEnd)
      this.#replay.group(group, valueSize < 0 ? null : readGroup(b, valueStart, valueStart + valueSize))
    } else {
      const value = valueSize < 0 ? null : b.subarray(valueStart, valueStart + valueSize)
      const key = b.subarray(keyStart, keyEnd)
      const record = ASSIGNED.decode(key, value)
      if (record !== undefined) this.#replay.member(record)
    }
  }

  #keyOf(b: Buffer, start: number, end: number): OffsetKey {
    const raw = b.toString('latin1', start + 2, end)
    let key = this.#keys.get(raw)
    if (key === undefined) {
      if (this.#keys.size >= MAX_REMEMBERED_KEYS) this.#keys = new Map()
      this.#keys.set(raw, (key = OffsetCommit.key.at(0).decode(b, start + 2, end)))
    }
    return key
  }
}

const MAX_REMEMBERED_KEYS = 100_000
const MAX_UNPACKED_BYTES = 64 * 1024 * 1024

function readOffset(b: Buffer, start: number, end: number): CommittedOffset {
  const value = OffsetCommit.value.at(b.readInt16BE(start)).decode(b, start + 2, end)
  return {
    offset: value.offset,
    leaderEpoch: value.leaderEpoch,
    metadata: value.metadata,
    commitTimestampMs: value.commitTimestamp,
    expireTimestampMs: value.expireTimestamp,
    topicId: value.topicId,
  }
}

/** Copies the bytes, so that the members do not keep the chunk of the log in memory. */
function readGroup(b: Buffer, start: number, end: number): GroupMetadataValue {
  return GroupMetadata.decodeValue(Buffer.from(b.subarray(start, end))).value
}
