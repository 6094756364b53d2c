// The part of a topic's configuration that concerns its logs. Names and meanings are Kafka's; src/config has the table with bounds and
// documentation.

export interface LogConfig {
  /** The active segment rolls before a batch would make it larger than this. */
  readonly segmentBytes: number
  /** A segment is closed when the next batch is this much newer than its first one, by timestamp. */
  readonly segmentMs: number
  /** A random part of this time is subtracted from segmentMs, so that partitions do not close their segments at the same time. */
  readonly segmentJitterMs: number
  /** 1: only flushed records are acknowledged. N: written records are acknowledged, and a flush starts after N unflushed ones. */
  readonly flushMessages: number
  /** With flushMessages above 1: the longest time until a written record is flushed. */
  readonly flushMs: number
  /** For both retentionMs and retentionBytes, -1 means no limit. */
  readonly retentionMs: number
  readonly retentionBytes: number
  /** Retention keeps records that a consumer group has not read, if the group had a member within this time. -1 disables this. */
  readonly keepUnreadMs: number
  /** Largest size of a batch as it is stored. */
  readonly maxMessageBytes: number
  /** Maximum decompressed size of one record in a compressed batch. */
  readonly maxDecompressedMessageBytes: number
  readonly indexIntervalBytes: number
  /** Time before the files of a deleted partition are deleted. */
  readonly fileDeleteDelayMs: number
  readonly messageTimestampType: 'CreateTime' | 'LogAppendTime'
  readonly messageTimestampBeforeMaxMs: number
  readonly messageTimestampAfterMaxMs: number
  readonly compressionType: 'producer' | 'uncompressed' | 'gzip' | 'snappy' | 'lz4' | 'zstd'
  readonly compressionGzipLevel: number
  readonly compressionLz4Level: number
  readonly compressionZstdLevel: number
  readonly cleanupPolicy: readonly ('delete' | 'compact')[]
  /** A compacted log is cleaned when more than this share of it is dirty, or when a dirty record is older than maxCompactionLagMs. */
  readonly minCleanableDirtyRatio: number
  /** A segment is not compacted while it has a record younger than this. */
  readonly minCompactionLagMs: number
  readonly maxCompactionLagMs: number
  /** How long a tombstone is kept, counted from the first time that compaction processes it. */
  readonly deleteRetentionMs: number
  readonly producerIdExpirationMs: number
  /** Set for a topic with remote.storage.enable. */
  readonly tiering?: Tiering | undefined
  /** True if tiered storage is off and remote.log.delete.on.disable is set. The log start offset then moves past all remote records. */
  readonly dropsRemote?: boolean
}

export interface Tiering {
  /** Like retentionMs and retentionBytes, but for local segments. Only uploaded segments are deleted. -1 means no limit. */
  readonly localRetentionMs: number
  readonly localRetentionBytes: number
  /** remote.log.copy.disable. While it is set, local retention deletes no segments. */
  readonly isCopyDisabled: boolean
}

const NO_LIMIT = Number.MAX_SAFE_INTEGER

/** Kafka's defaults, except for flushMessages: in Kafka records are acknowledged unflushed. */
export const DEFAULT_LOG_CONFIG: LogConfig = {
  segmentBytes: 1024 ** 3,
  segmentMs: 7 * 24 * 3600 * 1000,
  segmentJitterMs: 0,
  flushMessages: 1,
  flushMs: NO_LIMIT,
  retentionMs: 7 * 24 * 3600 * 1000,
  retentionBytes: -1,
  keepUnreadMs: -1,
  maxMessageBytes: 1_048_588,
  maxDecompressedMessageBytes: 2_147_483_639,
  indexIntervalBytes: 4096,
  fileDeleteDelayMs: 60_000,
  messageTimestampType: 'CreateTime',
  messageTimestampBeforeMaxMs: NO_LIMIT,
  messageTimestampAfterMaxMs: 3600 * 1000,
  compressionType: 'producer',
  compressionGzipLevel: -1,
  compressionLz4Level: 9,
  compressionZstdLevel: 3,
  cleanupPolicy: ['delete'],
  minCleanableDirtyRatio: 0.5,
  minCompactionLagMs: 0,
  maxCompactionLagMs: NO_LIMIT,
  deleteRetentionMs: 24 * 3600 * 1000,
  producerIdExpirationMs: 24 * 3600 * 1000,
}
