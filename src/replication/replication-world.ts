// The interface between replication and the node around it. Through it replicas send fetches and promises to leaders, and changes of
// in-sync sets to the controller. The node passes in the fetches and promises of followers (Replicas.answerFollower, Replicas.promised),
// every renewed lease (Replicas.leaseRenewed) and the changes of the metadata log (Replicas.apply).
import type { LocalStart } from '../log/tiers.ts'
import type { OldLeader } from '../metadata/decide/brokers.ts'
import type { MetadataImage } from '../metadata/image/image.ts'
import type { BufferRef } from '../util/buffer-pool.ts'
import type { Uuid } from '../util/uuid.ts'

/** The version of Kafka's Fetch that our own nodes use among themselves. */
export const FOLLOWER_FETCH_VERSION = 17

export interface PartitionId {
  readonly topicId: Uuid
  readonly partition: number
}

export function keyOf({ topicId, partition }: PartitionId): string {
  return `${topicId}/${partition}`
}

/** A broker with the epoch of its registration, as a proposed in-sync set names it (KIP-903). */
export interface IsrMember {
  readonly brokerId: number
  readonly brokerEpoch: number
}

/** In-sync sets that leaders of this broker propose. */
export interface IsrRequest {
  readonly brokerId: number
  readonly brokerEpoch: number
  readonly topics: readonly {
    readonly topicId: Uuid
    readonly partitions: readonly {
      readonly partition: number
      readonly leaderEpoch: number
      readonly partitionEpoch: number
      readonly newIsr: readonly IsrMember[]
    }[]
  }[]
}

/** An error says that a change was not made. NONE says nothing: a change that was made arrives with the metadata log. */
export interface IsrResponse {
  readonly errorCode: number
  readonly topics: readonly {
    readonly topicId: Uuid
    readonly partitions: readonly { readonly partition: number; readonly errorCode: number }[]
  }[]
}

export interface ReplicationWorld {
  /** The metadata log as far as it is applied here. */
  image(): MetadataImage
  /** Until this time (clock.now()) this broker may acknowledge records of its partitions; infinite for a quorum of one. */
  leaseUntil(): number
  /** The delay with which the timers of this node have come repeatedly (src/env/lateness.ts), and its longest recent flush. Missing: 0. */
  slowness?(): { readonly delayMs: number; readonly flushMs: number }
  /** Whether the last process of that broker was demoted, or the present one. Missing: false. */
  wasDemoted?(brokerId: number): boolean
  /** Sends proposals to the active controller. Rejects with any error if the outcome is unknown; the request is then repeated. */
  alterPartition(request: IsrRequest): Promise<IsrResponse>
  /**
   * Tells the active controller that the leader of that epoch lacks acknowledged records that this broker has.
   * @returns whether another copy leads next; false: no other copy counts, and the leader stays. Rejects with any error if the outcome is
   * unknown
   */
  reportOldLeader(report: OldLeader): Promise<boolean>
  /**
   * Method 4 (fetch), data lane. Rejects with any error if there is no answer in time, or if the connection ends. The caller must release
   * the buffer reference of the response.
   */
  fetchFrom(
    leaderId: number,
    payload: readonly Uint8Array[],
    timeoutMs: number,
  ): Promise<{ readonly payload: Buffer; readonly bufferRef: BufferRef | undefined }>
  /**
   * Asks the leader of that epoch where a follower begins that does not copy its remote records.
   * @returns undefined if the leader gives no answer, or cannot tell. Missing: it never does
   */
  localStartOf?(
    leaderId: number,
    request: PartitionId & { readonly leaderEpoch: number; readonly isEmpty: boolean },
  ): Promise<LocalStart | undefined>
  /** Method 5 (promise), control lane. The message may be lost; the caller repeats it. */
  sendAcks(leaderId: number, payload: readonly Uint8Array[]): void
}

/** A broker at the other end of an internal connection (an RpcSender is one). */
export interface FollowerPeer {
  readonly nodeId: number
  /** @returns stops listening */
  onClose(listener: () => void): () => void
}

/** Settings of the fetches between brokers. */
export interface FollowerSettings {
  readonly lagTimeMaxMs: number
  /** High watermarks that moved are stored at least this often. */
  readonly highWatermarkCheckpointMs: number
  readonly fetchWaitMaxMs: number
  /** 1 when not given. */
  readonly fetchMinBytes?: number
  /** The most bytes of one partition in one answer. A larger batch is sent alone. */
  readonly fetchMaxBytes: number
  readonly fetchResponseMaxBytes: number
  readonly fetchBackoffMs: number
}

/** The world of a cluster with one broker. */
export const ALONE: Omit<ReplicationWorld, 'image'> = {
  leaseUntil: () => Number.POSITIVE_INFINITY,
  alterPartition: () => Promise.reject(new Error('this broker is alone')),
  fetchFrom: () => Promise.reject(new Error('this broker is alone')),
  sendAcks: () => {},
  reportOldLeader: () => Promise.reject(new Error('this broker is alone')),
}

export const DEFAULT_FOLLOWER_SETTINGS: FollowerSettings = {
  lagTimeMaxMs: 1500,
  highWatermarkCheckpointMs: 5000,
  fetchWaitMaxMs: 500,
  fetchMinBytes: 1,
  fetchMaxBytes: 1024 * 1024,
  fetchResponseMaxBytes: 10 * 1024 * 1024,
  fetchBackoffMs: 100,
}
