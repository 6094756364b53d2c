// A partition accepts the first batch of a transaction only if the transaction coordinator knows that the partition belongs to it.
// Otherwise nobody would write the marker that ends the transaction there, and consumers with read_committed would wait for ever. KIP-890;
// org.apache.kafka.server.transaction.AddPartitionsToTxnManager, UnifiedLog.analyzeAndValidateProducerState.
// - up to version 11 of Produce the client has added the partition to the transaction, and the coordinator confirms it
// - from version 12 on the coordinator adds the partition now
// Later batches need no verification, because the log knows the open transaction. TxnOffsetCommit verifies its partition of
// __consumer_offsets in the same way.
// We differ from Kafka: if the coordinator has just died, the next one is asked. An error would cost the client its retry backoff.
import { sleep } from '../../env/env.ts'
import {
  CONCURRENT_TRANSACTIONS,
  COORDINATOR_LOAD_IN_PROGRESS,
  COORDINATOR_NOT_AVAILABLE,
  INVALID_PRODUCER_EPOCH,
  INVALID_TXN_STATE,
  NETWORK_EXCEPTION,
  NONE,
  NOT_COORDINATOR,
  NOT_ENOUGH_REPLICAS,
  NOT_LEADER_OR_FOLLOWER,
  PRODUCER_FENCED,
  REQUEST_TIMED_OUT,
  TRANSACTION_ABORTABLE,
} from '../../protocol/errors.ts'
import type { LocalReplica, Verification } from '../../replication/local-replica.ts'
import type { Broker } from '../broker.ts'

/** Access to a producer's transaction coordinator, which may be on this broker or on another one. */
export interface TransactionPartitions {
  /**
   * Adds partitions to an open transaction, or only confirms that they belong to it.
   * @returns error codes by `topic:partition`; a partition without an entry has succeeded
   */
  addPartitions(o: {
    readonly transactionalId: string
    readonly producerId: number
    readonly producerEpoch: number
    readonly verifyOnly: boolean
    readonly topics: readonly { readonly name: string; readonly partitions: readonly number[] }[]
  }): Promise<ReadonlyMap<string, number>>
}

/** The first batch of a transaction in one partition. */
export interface FirstBatch {
  readonly replica: LocalReplica
  readonly producerId: number
  readonly producerEpoch: number
}

/** The coordinator's verification result. It is no longer valid once the transaction has ended, so read it with `unverifiedError`. */
export interface VerificationResult {
  readonly errorCode: number
  readonly verification: Verification
}

/** The first version of Produce whose partitions are added to the transaction by the broker. */
export const FIRST_VERSION_THAT_ADDS = 12
/** The first version of Produce whose clients know TRANSACTION_ABORTABLE. */
const FIRST_VERSION_WITH_ABORTABLE = 11
/** How long to retry while the coordinator completes the producer's previous transaction. That usually takes a few milliseconds. */
const MAX_WAIT_MS = 100
/** How long verification is retried while a newly elected transaction coordinator loads its state. */
const MAX_LOAD_MS = 250
const RETRY_MS = 20

/**
 * Transient coordinator errors. Produce reports them as NOT_ENOUGH_REPLICAS, because old clients would not retry them properly, or would
 * mistake them for a leader change.
 */
const TRANSIENT_ERRORS: ReadonlySet<number> = new Set([
  NETWORK_EXCEPTION,
  COORDINATOR_LOAD_IN_PROGRESS,
  COORDINATOR_NOT_AVAILABLE,
  NOT_COORDINATOR,
  REQUEST_TIMED_OUT,
])

/** Verifies the batches with the coordinator, in one request per producer. @param version  the version of the Produce request */
export async function verifyAll(
  broker: Broker,
  transactions: TransactionPartitions,
  { transactionalId, version, batches }: { transactionalId: string; version: number; batches: readonly FirstBatch[] },
): Promise<ReadonlyMap<LocalReplica, VerificationResult>> {
  const verified = new Map<LocalReplica, VerificationResult>()
  const verifyOnly = version < FIRST_VERSION_THAT_ADDS
  const begun = batches.map(it => ({ ...it, verification: beginVerification(it, { verifyOnly }) }))
  await Promise.all(
    groupsOf(begun, ({ producerId, producerEpoch }) => `${producerId}@${producerEpoch}`).map(async theirs => {
      const { producerId, producerEpoch } = theirs[0]!
      const topics = groupsOf(theirs, ({ replica }) => replica.topic).map(some => ({
        name: some[0]!.replica.topic,
        partitions: some.map(({ replica }) => replica.partition),
      }))
      const errors = await withRetries(broker, () =>
        transactions.addPartitions({ transactionalId, producerId, producerEpoch, verifyOnly, topics }),
      )
      for (const { replica, verification } of theirs) {
        const errorCode = errorFor(version, errors.get(`${replica.topic}:${replica.partition}`) ?? NONE)
        // If the coordinator is unavailable and this broker's leadership lease has expired, this broker is probably cut off from the
        // cluster. NOT_LEADER_OR_FOLLOWER makes the client look for another leader.
        const isCutOff = errorCode === NOT_ENOUGH_REPLICAS && replica.isLeaseOver
        verified.set(replica, { errorCode: isCutOff ? NOT_LEADER_OR_FOLLOWER : errorCode, verification })
      }
    }),
  )
  return verified
}

/**
 * Watches for the end of the producer's transaction in the partition. Call it before the coordinator is asked, because the marker can
 * overtake the coordinator's response. Call `replica.endVerification` after the append.
 */
export function beginVerification({ replica, producerId, producerEpoch }: FirstBatch, o: { verifyOnly: boolean }): Verification {
  // Where brokers add the partitions, ending a transaction bumps the epoch. For a batch with epoch 5, a marker with epoch 5 then belongs
  // to the previous transaction, and only epoch 6 ends this one.
  return replica.beginVerification({ producerId, markerEpoch: o.verifyOnly ? producerEpoch : producerEpoch + 1 })
}

/**
 * Returns NONE if a batch may begin the transaction in its partition now. Returns an error if the coordinator has not verified the
 * transaction, or the transaction may have ended since. Nothing may be awaited between this call and the append.
 */
export function unverifiedError(verified: VerificationResult | undefined): number {
  if (verified === undefined) return INVALID_TXN_STATE
  return verified.errorCode === NONE ? verified.verification.errorCode : verified.errorCode
}

/** Groups items by key. */
function groupsOf<T>(items: readonly T[], keyOf: (item: T) => string): T[][] {
  const groups = new Map<string, T[]>()
  for (const item of items) {
    const group = groups.get(keyOf(item))
    if (group === undefined) groups.set(keyOf(item), [item])
    else group.push(item)
  }
  return [...groups.values()]
}

async function withRetries(
  { env: { clock }, departures }: Broker,
  send: () => Promise<ReadonlyMap<string, number>>,
): Promise<ReadonlyMap<string, number>> {
  let until = clock.now() + MAX_WAIT_MS
  let isAfterElection = false
  for (;;) {
    const sentAt = clock.now()
    const errors = await send()
    const codes = [...errors.values()]
    const isUnavailable = codes.some(code => TRANSIENT_ERRORS.has(code))
    const elected = isUnavailable && !isAfterElection ? departures.newLeadersSince(sentAt) : undefined
    if (elected !== undefined) {
      await elected
      isAfterElection = true
      until = clock.now() + MAX_LOAD_MS
    } else if (clock.now() < until && (codes.includes(CONCURRENT_TRANSACTIONS) || (isUnavailable && isAfterElection)))
      await sleep(clock, RETRY_MS)
    else return errors
  }
}

/** Maps a coordinator error to the error for this version of Produce. */
function errorFor(version: number, errorCode: number): number {
  if (errorCode === PRODUCER_FENCED) return INVALID_PRODUCER_EPOCH
  if (errorCode === TRANSACTION_ABORTABLE && version < FIRST_VERSION_WITH_ABORTABLE) return INVALID_TXN_STATE
  if (errorCode === CONCURRENT_TRANSACTIONS && version < FIRST_VERSION_THAT_ADDS) return NOT_ENOUGH_REPLICAS
  return TRANSIENT_ERRORS.has(errorCode) ? NOT_ENOUGH_REPLICAS : errorCode
}
