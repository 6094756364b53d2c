// The idempotent and transactional producers of a partition, so that a retried batch is not stored twice and no batch is stored out of
// order (KIP-98, KIP-360; Kafka's ProducerAppendInfo, ProducerStateEntry, ProducerStateManager).
//
// A leader checks a batch with `judge` before it writes the batch and calls `apply`. Followers and recovery only call `apply`: a leader has
// checked the batches in the log. Rules:
// - A batch is a duplicate if its epoch and sequences are exactly those of a remembered batch. The producer gets the original offsets, and
//   nothing is stored. Any other old sequence is out of order: nothing shows that these records were stored.
// - A lower epoch than the known one is fenced. A higher epoch starts at sequence 0, and the batches of the old one are forgotten.
// - Within an epoch each batch starts where the last one ended; 0 follows 2^31-1. After a transaction marker that raised the epoch, the
//   next batch starts at 0.
// - An unknown producer may start at any sequence: its state may have expired, or its records may be deleted.
// - While a producer has an open transaction in this partition, its batches must be transactional.
//
// Example: a producer's batches with sequences 0-4 and 5-9 are stored at offsets 100 and 105. A retry of 0-4 is a duplicate, and gets
// offset 100. A batch with 10-12 is appended. Batches with 3-6 or 11-12 get OUT_OF_ORDER_SEQUENCE_NUMBER.
//
// When the log start moves, no producer is forgotten, as in Kafka since KIP-360. We differ from Kafka:
// - Expiration counts from the arrival of the last batch, not from its records' timestamps. A producer that writes old records would
//   otherwise expire between a batch and its retry.
// - 10 batches are remembered, not 5: when the leader moves, a producer may have five in flight to the old leader and five to the new one.
// - The last 5 batches that a former leader stored are remembered too. Their request may wait there for another partition, while the
//   producer sends any number of batches to the new leader.
// - A snapshot keeps the last 10 batches (Kafka: the last) and the transactions whose marker is not replicated yet (Kafka: none). So
//   retries get the same response after a restart.

import {
  INVALID_PRODUCER_EPOCH,
  INVALID_TXN_STATE,
  OUT_OF_ORDER_SEQUENCE_NUMBER,
  TRANSACTION_COORDINATOR_FENCED,
} from '../../protocol/errors.ts'
import { type DataBatch, type MarkerBatch, type ProducerBatch, readProducerBatch } from '../batches/producer-batch.ts'

export { type DataBatch, type MarkerBatch, type ProducerBatch, readProducerBatch } from '../batches/producer-batch.ts'

export interface Producer {
  readonly producerId: number
  epoch: number
  /** Coordinator epoch of the last transaction marker; -1 before the first. */
  coordinatorEpoch: number
  /** Timestamp of the last batch or marker, in milliseconds since 1970. */
  lastTimestamp: number
  /** Arrival time of the last batch or marker, in milliseconds since 1970. After a restart it is estimated from the batch's timestamp. */
  lastSeenMs: number
  /** First offset of the open transaction; -1: none is open. */
  transactionFirstOffset: number
  /**
   * The first sequence seen in this producer epoch. All sequences since then were stored without a gap.
   * It is -1 if unknown or after a gap, and 0 if a marker has bumped the epoch and no batch has arrived yet.
   */
  startSequence: number
  /** The last batches of this epoch, oldest first, at most REMEMBERED_BATCHES. */
  batches: readonly RememberedBatch[]
  /** Leader epoch of this producer's last batch; -1 if unknown. Producer snapshots do not store it. */
  leaderEpoch: number
  /** The producer's last batches under the two previous partition leaders, oldest first, to detect late retries. Kept in memory only. */
  batchesOfFormerLeaders: readonly RememberedBatch[]
}

export interface RememberedBatch {
  readonly firstSequence: number
  readonly lastSequence: number
  readonly baseOffset: number
  readonly lastOffset: number
  readonly timestamp: number
}

export interface OpenTransaction {
  readonly producerId: number
  readonly firstOffset: number
}

export interface EndedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** Offset of the commit or abort marker. */
  readonly lastOffset: number
}

export interface CompletedTransaction extends EndedTransaction {
  readonly aborted: boolean
  /** The last stable offset once the marker is replicated. */
  readonly lastStableOffset: number
}

export type Judgement =
  | { readonly type: 'append' }
  | { readonly type: 'duplicate'; readonly of: RememberedBatch }
  | { readonly type: 'reject'; readonly errorCode: number; readonly errorMessage: string }

export const REMEMBERED_BATCHES = 10
/** Requests that an idempotent producer may have in flight to one broker. */
const MAX_IN_FLIGHT = 5
export const NO_BATCHES: readonly RememberedBatch[] = []
/** Above this many producers, the map is kept in least-recently-used order for eviction. Smaller maps are never evicted from. */
const ORDERED_FROM = 500
/** Grace period before producers that were loaded from disk can expire. It is longer than clients keep retrying a batch. */
const EXPIRY_GRACE_MS = 3_600_000
const MAX_SEQUENCE = 0x7fffffff
const MAX_EPOCH = 0x7fff
const APPEND: Judgement = { type: 'append' }

export class ProducerState {
  /** Producers by id. Above ORDERED_FROM entries, each batch moves its producer to the end, so the longest-idle producers come first. */
  readonly producers = new Map<number, Producer>()
  /** Open transactions by first offset, ascending. */
  readonly openTransactions = new Map<number, OpenTransaction>()
  /**
   * Transactions whose marker is not below the high watermark yet, in the order of the markers: read_committed consumers do not read them.
   */
  unreplicatedTransactions: EndedTransaction[] = []

  /**
   * Decides whether the leader appends the batch, treats it as a duplicate, or rejects it. Changes nothing.
   * @param o.origin  batches from a coordinator have no sequence to check
   * @param o.transactionVersion  for markers: from version 2 on, the coordinator bumps the producer epoch before each marker
   */
  judge(it: ProducerBatch, o: { readonly origin: 'client' | 'coordinator'; readonly transactionVersion?: number | undefined }): Judgement {
    const producer = this.producers.get(it.producerId)
    if (producer === undefined) return APPEND
    if (it.type === 'marker') return judgeMarker(producer, it, o.transactionVersion ?? 0)
    if (o.origin === 'client') {
      const duplicate = this.findDuplicate(it)
      if (duplicate !== undefined) return { type: 'duplicate', of: duplicate }
    }
    if (it.producerEpoch < producer.epoch) return fenced(producer, it)
    if (o.origin === 'client') {
      const expected = expectedSequence(producer, it.producerEpoch)
      if (expected !== undefined && it.firstSequence !== expected) return outOfOrder(producer, it, expected)
    }
    if (producer.transactionFirstOffset >= 0 && !it.transactional) return outsideTransaction(producer)
    return APPEND
  }

  /** Whether the producer's next batch is accepted with any sequence, because no earlier batch of it is known. */
  takesAnySequence(producerId: number, producerEpoch: number): boolean {
    const producer = this.producers.get(producerId)
    return producer === undefined || expectedSequence(producer, producerEpoch) === undefined
  }

  hasOpenTransaction(producerId: number, producerEpoch: number): boolean {
    const producer = this.producers.get(producerId)
    return producer !== undefined && producer.transactionFirstOffset >= 0 && producer.epoch === producerEpoch
  }

  /** Finds the recently stored batch with the same producer, epoch and sequences; undefined if there is none. */
  findDuplicate(it: DataBatch): RememberedBatch | undefined {
    const producer = this.producers.get(it.producerId)
    if (producer === undefined || it.producerEpoch !== producer.epoch) return undefined
    const isSame = ({ firstSequence, lastSequence }: RememberedBatch) =>
      firstSequence === it.firstSequence && lastSequence === it.lastSequence
    return producer.batches.find(isSame) ?? producer.batchesOfFormerLeaders.find(isSame)
  }

  /**
   * Updates the state for an appended batch. Batches must be applied in offset order.
   * @param now  the batch's arrival time. A replay from disk uses the default, the batch's timestamp
   * @returns for a marker, the transaction that it ends, if that transaction has records in this partition
   */
  apply(it: ProducerBatch, now = it.timestamp): CompletedTransaction | undefined {
    const producer = this.#findOrAdd(it)
    if (producer.epoch !== it.producerEpoch) {
      producer.epoch = it.producerEpoch
      producer.batches = producer.batchesOfFormerLeaders = NO_BATCHES
      producer.startSequence = 0
    }
    producer.lastTimestamp = it.timestamp
    producer.lastSeenMs = now
    if (it.type === 'marker') return this.#endTransaction(producer, it)

    const { firstSequence, lastSequence, baseOffset, lastOffset, timestamp } = it
    const remembered = { firstSequence, lastSequence, baseOffset, lastOffset, timestamp }
    if (producer.leaderEpoch !== it.leaderEpoch) changeLeader(producer, it.leaderEpoch)
    const before = producer.batches.at(-1)
    if (before === undefined) producer.startSequence = firstSequence
    // The sequence wrapped around, or jumped because the producer had expired on the leader. New records may now reuse old sequences, so
    // the batches from former leaders must no longer count as duplicates.
    if (lastSequence < firstSequence || (before !== undefined && firstSequence !== before.lastSequence + 1)) {
      producer.startSequence = -1
      producer.batchesOfFormerLeaders = NO_BATCHES
    }
    producer.batches = [...producer.batches.slice(1 - REMEMBERED_BATCHES), remembered]
    if (it.transactional && producer.transactionFirstOffset < 0) {
      producer.transactionFirstOffset = baseOffset
      this.openTransactions.set(baseOffset, { producerId: it.producerId, firstOffset: baseOffset })
    }
    return undefined
  }

  /** Applies the stored batch at `p`, if it has a producer id. @throws ProtocolError when a control batch cannot be read */
  replay(b: Buffer, p: number): CompletedTransaction | undefined {
    const it = readProducerBatch(b, p)
    return it === undefined ? undefined : this.apply(it)
  }

  /**
   * First offset of the oldest transaction that is open or whose marker is not replicated yet; undefined if there is none.
   * Example: a transaction starts at offset 5, and its marker is at 9. The result is 5 until the high watermark reaches 10.
   */
  get firstUnstableOffset(): number | undefined {
    if (this.openTransactions.size === 0 && this.unreplicatedTransactions.length === 0) return undefined
    let [first] = this.openTransactions.keys()
    for (const ended of this.unreplicatedTransactions) {
      if (first === undefined || ended.firstOffset < first) first = ended.firstOffset
    }
    return first
  }

  /** The high watermark or the log start moved to `offset`: transactions whose marker lies below it are complete. */
  replicatedUpTo(offset: number): void {
    const ended = this.unreplicatedTransactions
    let count = 0
    while (count < ended.length && ended[count]!.lastOffset < offset) count++
    if (count > 0) ended.splice(0, count)
  }

  /** Evicts up to `count` producers without an open transaction, longest idle first. @returns the number evicted */
  evictIdle(count: number): number {
    let removed = 0
    for (const producer of this.producers.values()) {
      if (removed === count) break
      if (producer.transactionFirstOffset >= 0) continue
      this.producers.delete(producer.producerId)
      removed++
    }
    return removed
  }

  /**
   * Gives all producers a grace period after the state was loaded from disk. Arrival times are not stored, only record timestamps. A
   * producer that writes old timestamps would otherwise expire at once, and its retries would be stored as duplicates.
   */
  postponeExpiry(o: { now: number; expirationMs: number }): void {
    const lastSeenMs = o.now - Math.max(0, o.expirationMs - EXPIRY_GRACE_MS)
    for (const producer of this.producers.values()) producer.lastSeenMs = Math.max(producer.lastSeenMs, lastSeenMs)
  }

  /** Removes producers that have no open transaction and have been idle for `expirationMs`. @returns the number removed */
  removeExpired(o: { now: number; expirationMs: number }): number {
    let removed = 0
    for (const producer of this.producers.values()) {
      if (producer.transactionFirstOffset >= 0 || o.now - producer.lastSeenMs < o.expirationMs) continue
      this.producers.delete(producer.producerId)
      removed++
    }
    return removed
  }

  #findOrAdd({ producerId, producerEpoch: epoch }: ProducerBatch): Producer {
    const known = this.producers.get(producerId)
    if (known !== undefined) {
      if (this.producers.size > ORDERED_FROM) {
        this.producers.delete(producerId)
        this.producers.set(producerId, known)
      }
      return known
    }
    const nothing = {
      coordinatorEpoch: -1,
      lastTimestamp: -1,
      lastSeenMs: -1,
      transactionFirstOffset: -1,
      startSequence: -1,
      leaderEpoch: -1,
    }
    const producer: Producer = { producerId, epoch, ...nothing, batches: NO_BATCHES, batchesOfFormerLeaders: NO_BATCHES }
    this.producers.set(producerId, producer)
    return producer
  }

  #endTransaction(producer: Producer, marker: MarkerBatch): CompletedTransaction | undefined {
    const firstOffset = producer.transactionFirstOffset
    producer.coordinatorEpoch = marker.coordinatorEpoch
    producer.transactionFirstOffset = -1
    if (firstOffset < 0) return undefined
    this.openTransactions.delete(firstOffset)
    const ended = { producerId: marker.producerId, firstOffset, lastOffset: marker.offset }
    this.unreplicatedTransactions.push(ended)
    const [nextOpen] = this.openTransactions.keys()
    return { ...ended, aborted: marker.aborts, lastStableOffset: nextOpen ?? marker.offset + 1 }
  }
}

function changeLeader(producer: Producer, leaderEpoch: number): void {
  const { batches, batchesOfFormerLeaders } = producer
  producer.leaderEpoch = leaderEpoch
  if (batches.length === 0) return
  producer.batchesOfFormerLeaders = [...new Set([...batchesOfFormerLeaders, ...batches.slice(-MAX_IN_FLIGHT)])].slice(-2 * MAX_IN_FLIGHT)
}

/** The sequence that the next batch must start with. Undefined means any: the log has seen only a marker of this producer. */
function expectedSequence({ epoch, batches, startSequence }: Producer, epochOfBatch: number): number | undefined {
  const last = epochOfBatch === epoch ? batches.at(-1) : undefined
  if (last === undefined) return epochOfBatch === epoch && startSequence < 0 ? undefined : 0
  return last.lastSequence === MAX_SEQUENCE ? 0 : last.lastSequence + 1
}

/**
 * Decides whether a transaction marker may be appended. From transaction version 2 on, the coordinator bumps the producer epoch before each
 * marker, so a marker with the producer's current epoch is late or a retry. Such a marker is accepted only if the producer has no open
 * transaction (KAFKA-19999), or if the epoch is at its maximum and cannot be bumped.
 */
function judgeMarker(producer: Producer, it: MarkerBatch, transactionVersion: number): Judgement {
  const repeated = it.producerEpoch === producer.epoch && (producer.transactionFirstOffset < 0 || producer.epoch === MAX_EPOCH)
  const raised = transactionVersion < 2 || it.producerEpoch > producer.epoch || repeated
  if (it.producerEpoch < producer.epoch || !raised) return fenced(producer, it)
  if (it.coordinatorEpoch < producer.coordinatorEpoch) {
    return reject(
      TRANSACTION_COORDINATOR_FENCED,
      `The marker for producer ${it.producerId} has coordinator epoch ${it.coordinatorEpoch}, but the current coordinator epoch is ${producer.coordinatorEpoch}`,
    )
  }
  return APPEND
}

function outsideTransaction(producer: Producer): Judgement {
  return reject(
    INVALID_TXN_STATE,
    `Producer ${producer.producerId} sent a non-transactional batch while its transaction from offset ${producer.transactionFirstOffset} is still open`,
  )
}

function fenced(producer: Producer, it: ProducerBatch): Judgement {
  return reject(
    INVALID_PRODUCER_EPOCH,
    `Producer ${it.producerId} sent stale epoch ${it.producerEpoch}; its current epoch is ${producer.epoch}`,
  )
}

function outOfOrder(producer: Producer, it: DataBatch, expected: number): Judgement {
  const where = it.producerEpoch === producer.epoch ? '' : ` at the start of producer epoch ${it.producerEpoch}`
  return reject(
    OUT_OF_ORDER_SEQUENCE_NUMBER,
    `Producer ${it.producerId} sent sequence ${it.firstSequence}, but the broker expected ${expected}${where}`,
  )
}

function reject(errorCode: number, errorMessage: string): Judgement {
  return { type: 'reject', errorCode, errorMessage }
}
