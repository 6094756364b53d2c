// Ottla's extension of Produce for `ottla restore`. Kafka has no way to write a record at a chosen offset.
// As Kafka does with `__admin_client` for its internal topics, the client id chooses the extension. With this one:
// - the records of a partition may be many batches, with gaps, markers and any timestamps, as a follower gets them;
// - each batch keeps its offsets. If the first one begins below the end of the log, the error is OFFSET_OUT_OF_RANGE;
// - `baseOffset` in the response is the end of the log before the append;
// - the client needs ALTER on the cluster, because the broker checks only headers and checksums.

export const RESTORE_CLIENT_ID = '__ottla_restore'

/** Brokers that support this level of ottla.version know the extension. The cluster need not be at that level. */
export const RESTORE_LEVEL = 4

/** Restored batches have no producer id, or one from here on. No cluster gives out these, so no producer meets their sequences. */
export const FIRST_RESTORED_PRODUCER_ID = 2 ** 52

/** A segment holds offsets up to this distance from its base offset. So no batch may end further behind the one before it. */
export const MAX_OFFSET_STEP = 2 ** 31 - 1
