// Rescues records after a split brain of the metadata quorum (src/node/recovery/split-logs.ts). A replica from the losing side offers its
// records to the current leader. The leader appends them only if they continue its log, so no record changes its offset or order.
// Example: the replica offers offsets 5-9. A leader that has the same 5-6 and nothing after them appends 7-9. A leader that has a different
// record at 7 appends nothing. A follower that gets an offer only compares it with its own log.
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import * as batch from '../../protocol/batch.ts'
import { KafkaError, NONE, REPLICA_NOT_AVAILABLE } from '../../protocol/errors.ts'
import { arr, bool, bytes, FIRST_OWN_TAG, i16, i32, i64, schema, uuid } from '../../protocol/schema.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Broker } from '../broker.ts'
import { withAbortMarkers } from './expired-markers.ts'

const OFFER = schema('offer of records', '0', {
  flex: 0,
  fields: {
    topicId: uuid,
    partition: i32,
    /** A leader epoch of the sender's log. The response says at which offset this epoch ends in the receiver's log. */
    epoch: i32,
    /** The sender's and the receiver's logs are identical below this offset. */
    offset: i64,
    /** The offered records, as whole batches from `offset` on. May be empty. */
    records: bytes,
    /** The broker that makes the offer; -1 if its log is damaged, so that a comparison must go on waiting for other logs. */
    replicaId: i32.tag(FIRST_OWN_TAG, '0+', -1),
    /** These two are the fields of `ExpiredMarkers`. */
    splitOffset: i64.tag(FIRST_OWN_TAG + 1, '0+', -1),
    keptProducerIds: arr(i64).tag(FIRST_OWN_TAG + 2, '0+'),
  },
})
const RESPONSE = schema('response to an offer of records', '0', {
  flex: 0,
  fields: {
    errorCode: i16,
    /** The largest leader epoch in the receiver's log that is not above the request's `epoch`; -1 if there is none. */
    epoch: i32,
    epochEndOffset: i64,
    logEndOffset: i64,
    /** The offered records below this offset are now in the receiver's log, or are below its log start offset. */
    sameOffset: i64,
    /** True if the receiver is a leader that accepts writes, and the records below `sameOffset` are committed. */
    isTaken: bool,
    /** True if the leader cannot reach min.insync.replicas without the offering replica, so retrying the offer is pointless. */
    needsReplica: bool.tag(FIRST_OWN_TAG, '0+', false),
  },
})
export const OFFERED_RECORDS = codecOfSchemas(OFFER, RESPONSE)

export type Offer = ReturnType<typeof OFFERED_RECORDS.request.decode>
export type OfferResponse = ReturnType<typeof OFFERED_RECORDS.response.decode>

export async function handleOffer({ replicas, env }: Broker, offer: Offer): Promise<OfferResponse> {
  const refused = {
    errorCode: REPLICA_NOT_AVAILABLE,
    epoch: -1,
    epochEndOffset: -1,
    logEndOffset: -1,
    sameOffset: -1,
    isTaken: false,
    needsReplica: false,
  }
  const replica = replicas.replicaOf(offer.topicId, offer.partition)
  if (replica === undefined) return refused
  const { log, leader } = replica
  const needsReplica = leader !== undefined && leader.followers.size < leader.effectiveMinIsr
  // A leader that cannot take the records must go on waiting: that broker will register, and report its log.
  if (!needsReplica) replica.offeredBy(offer.replicaId)
  const { epoch, endOffset: epochEndOffset } = log.epochs.endOffsetFor(Math.min(offer.epoch, log.epochs.latestEpoch))
  try {
    const taken = await take(replica, offer, env.clock.wallTime())
    return { errorCode: NONE, epoch, epochEndOffset, needsReplica, ...taken, logEndOffset: log.logEndOffset }
  } catch (error) {
    // The log is unreadable, and has already reported the error.
    if (error instanceof KafkaError) return refused
    throw error
  }
}

async function take(replica: LocalReplica, offer: Offer, timestamp: number): Promise<Pick<OfferResponse, 'sameOffset' | 'isTaken'>> {
  const { offset, records } = offer
  const { log, leaderEpoch } = replica
  let [p, sameOffset] = [0, offset]
  for (; p + batch.BATCH_HEADER_BYTES <= records.length && sameOffset < log.logEndOffset; p += batch.batchSize(records, p)) {
    if (batch.batchSize(records, p) < batch.BATCH_HEADER_BYTES || !(await hasBatch(replica, records, p))) break
    sameOffset = batch.lastOffset(records, p) + 1
  }
  if (replica.leaderEpoch !== leaderEpoch || replica.acksAllRefusal !== NONE) return { sameOffset, isTaken: false }
  const continuesLog = p < records.length && sameOffset === log.logEndOffset
  const batches = continuesLog ? withAbortMarkers(log, records.subarray(p), { ...offer, timestamp }) : undefined
  if (batches !== undefined) {
    const result = replica.appendOffered(batches)
    if (!result.ok) return { sameOffset, isTaken: false }
    sameOffset = result.lastOffset + 1
  }
  if (sameOffset === offset || sameOffset <= replica.highWatermark) return { sameOffset, isTaken: true }
  const errorCode = await new Promise(resolve => replica.highWatermarkWaits.add(sameOffset, { settle: (_, code) => resolve(code) }, 0))
  return { sameOffset, isTaken: errorCode === NONE }
}

/** Whether the log has the batch at position `p` of `records`. Compares the base offset and the CRC, which excludes the leader epoch. */
async function hasBatch({ log }: LocalReplica, records: Buffer, p: number): Promise<boolean> {
  const offset = batch.baseOffset(records, p)
  if (batch.lastOffset(records, p) < log.logStartOffset) return true
  if (offset >= log.logEndOffset) return false
  if (offset >= log.writtenOffset) await log.flush().catch(() => {}) // If the flush fails, the read below does not return the batch.
  const bounds = { offset: Math.max(offset, log.logStartOffset), endOffset: log.logEndOffset, maxBytes: 1, minOneBatch: true }
  const own = Buffer.concat((await log.read({ ...bounds, withEmpty: true })).chunks)
  return own.length > 0 && batch.baseOffset(own, 0) === offset && batch.crc(own, 0) === batch.crc(records, p)
}
