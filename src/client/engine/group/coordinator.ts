// Finds the broker that coordinates a group or a transactional id, and sends requests to it.
// Facts: FindCoordinator asks for one group up to version 3 and for several from version 4 on (KIP-699).
// If the coordinator is unknown or unreachable, the next request looks it up; there is no search in the background.

import { CLIENT_SOFTWARE } from '../../../net/kafka/api-versions.ts'
import type { Connection } from '../../../net/kafka/connection.ts'
import { FindCoordinator } from '../../../protocol/api/10-find-coordinator.ts'
import { ApiVersions } from '../../../protocol/api/18-api-versions.ts'
import type { TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { COORDINATOR_NOT_AVAILABLE, KafkaError, NONE, NOT_COORDINATOR, UNKNOWN_TOPIC_OR_PARTITION } from '../../../protocol/errors.ts'
import type { Api, RequestIn, ResponseOut } from '../../../protocol/schema.ts'
import { type Address, formatAddress } from '../../../util/address.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure, type Deadline, refusal } from '../cluster/operation.ts'
import { coordinatorIsAway } from '../cluster/retry.ts'
import { type CommittedOffset, commitOffsets, fetchCommitted, type OffsetToCommit, OUTSIDER } from './offsets.ts'

/** The key types of FindCoordinator. */
const KEY_TYPES = { group: 0, 'transactional id': 1 } as const
const FIRST_VERSION_WITH_LIST = 4
/** Brokers answer FindCoordinator from memory, so one that takes longer is probably down and another one is asked. */
const FIND_TIMEOUT_MS = 5000
/** Interval of checks during a join. A waiting JoinGroup does not show whether its coordinator is alive. */
const CHECK_EVERY_MS = 2000
/** After this many searches with the same result, another broker is asked. */
const MOST_EQUAL_FINDS = 4

export class GroupCoordinator {
  readonly groupId: string
  readonly cluster: Cluster
  readonly #kind: keyof typeof KEY_TYPES
  /** Pending during the search. All callers share the promise. */
  #address: Promise<Address & { readonly nodeId: number }> | undefined
  #groupConnection: Connection | undefined
  #changes = 0
  /** The result of the last search, the broker that gave it, and the number of searches in a row that had it. */
  #found: { readonly nodeId: number; readonly namedBy?: Address; readonly count: number } = { nodeId: -1, count: 0 }

  /** @param kind  the kind of `groupId` */
  constructor(cluster: Cluster, groupId: string, kind: keyof typeof KEY_TYPES = 'group') {
    this.cluster = cluster
    this.groupId = groupId
    this.#kind = kind
  }

  /**
   * Returns the connection to the coordinator, and finds the coordinator first if it is not known.
   * @param options.lane  'join' for requests that the coordinator answers only when all members have joined
   * @throws KafkaError COORDINATOR_NOT_AVAILABLE, GROUP_AUTHORIZATION_FAILED …;
   * EnvError or ProtocolError if the connection cannot be opened
   */
  async connection(lane: 'group' | 'join' = 'group'): Promise<Connection> {
    this.#address ??= this.#find()
    const address = this.#address
    try {
      const connection = await this.cluster.connectionTo(await address, lane)
      if (lane === 'group' && connection !== this.#groupConnection) {
        if (this.#groupConnection !== undefined) this.#changes++
        this.#groupConnection = connection
      }
      return connection
    } catch (error) {
      if (this.#address === address) this.#address = undefined
      throw error
    }
  }

  async request<A extends Api>(
    api: A,
    body: RequestIn<A>,
    options: { readonly lane?: 'group' | 'join'; readonly timeoutMs?: number; readonly version?: number } = {},
  ): Promise<ResponseOut<A>> {
    // Heartbeats and commits follow a join, so their connection is opened at the same time.
    if (options.lane === 'join') this.connection().catch(asFailure)
    const connection = await this.connection(options.lane)
    const timeoutMs = options.timeoutMs ?? this.cluster.options.requestTimeoutMs
    const version = options.version === undefined ? {} : { version: options.version }
    // The coordinator answers a join only when all members have joined, so its silence until then is no error.
    const heldBackMs = options.lane === 'join' ? timeoutMs : 0
    const answer = connection.request(api, body, { timeoutMs, heldBackMs, ...version })
    return await (options.lane === 'join' ? this.#unlessForgotten(connection, answer, timeoutMs) : answer)
  }

  /**
   * Waits for the answer to a join, and checks meanwhile whether the coordinator still knows of it.
   * - The group may have moved to another coordinator.
   * - The coordinator's machine may have restarted without closing the connection. Its kernel shows that only when more bytes arrive,
   *   so a request is sent after the join.
   * @throws KafkaError NOT_COORDINATOR if the group has moved; EnvError if the connection is over
   */
  #unlessForgotten<T>(connection: Connection, answer: Promise<T>, timeoutMs: number): Promise<T> {
    const { clock } = this.cluster.env
    const { host, port } = connection
    return new Promise((resolve, reject) => {
      let isOver = false
      const check = async () => {
        connection.request(ApiVersions, CLIENT_SOFTWARE, { timeoutMs, heldBackMs: timeoutMs }).catch(asFailure)
        const found = await this.#find().catch(error => void asFailure(error))
        if (isOver) return
        if (found === undefined || (found.host === host && found.port === port)) timer = clock.setTimer(CHECK_EVERY_MS, check)
        else {
          const message = `${formatAddress(connection)} does not coordinate group '${this.groupId}' any more`
          // All requests on this connection wait for the same coordinator.
          connection.abandon(new KafkaError(NOT_COORDINATOR, message))
        }
      }
      let timer = clock.setTimer(CHECK_EVERY_MS, check)
      const end = () => {
        isOver = true
        timer.cancel()
      }
      answer.finally(end).then(resolve, reject)
    })
  }

  /** Returns the node id of the coordinator. Throws as `connection` does. */
  async nodeId(): Promise<number> {
    this.#address ??= this.#find()
    return (await this.#address).nodeId
  }

  /** Number of times that another broker may have become coordinator, or that the same one may have reloaded the group from its log. */
  get changes(): number {
    return this.#changes
  }

  /** Makes the next request look up the coordinator again. */
  forget(): void {
    this.#changes++
    this.#address = undefined
  }

  /** As `Cluster.retrying`, but also looks up the coordinator again if it has moved or cannot be reached. */
  retrying<T>(deadline: Deadline, attempt: () => Promise<T>): Promise<T> {
    return this.cluster.retrying(deadline, async () => {
      try {
        return await attempt()
      } catch (error) {
        const failure = asFailure(error)
        if (!(failure instanceof KafkaError) || coordinatorIsAway(failure.code)) this.forget()
        throw failure
      }
    })
  }

  /**
   * Reads the group's committed offsets, without waiting for open transactions.
   * @param partitions  null: all partitions that have a committed offset
   */
  committedOffsets(partitions: readonly TopicPartition[] | null, deadline: Deadline): Promise<CommittedOffset[]> {
    return this.retrying(deadline, () => fetchCommitted(this, partitions, { requireStable: false }))
  }

  /**
   * Sets committed offsets of a group without members.
   * @throws KafkaError UNKNOWN_MEMBER_ID if the group has members, UNKNOWN_TOPIC_OR_PARTITION …: the first refusal
   */
  async setOffsets(offsets: readonly OffsetToCommit[], deadline: Deadline): Promise<void> {
    if (offsets.length === 0) return
    const refused = await this.retrying(deadline, async () => {
      const error = (await commitOffsets(this, OUTSIDER, offsets))[0]?.error
      // An unknown topic counts as a final refusal: the caller named the topic, so there is no wait for it to appear.
      if (error?.retriable && error.code !== UNKNOWN_TOPIC_OR_PARTITION) throw error
      return error
    })
    if (refused !== undefined) throw refused
  }

  async #find(): Promise<Address & { readonly nodeId: number }> {
    const doubted = this.#found.count < MOST_EQUAL_FINDS ? undefined : this.#found.namedBy
    // The other brokers may have been down when the client got its list.
    if (doubted !== undefined) this.cluster.stale()
    const connection = await this.cluster.anyConnection(doubted)
    const isList = (connection.versionOf(FindCoordinator) ?? 0) >= FIRST_VERSION_WITH_LIST
    const request = { key: this.groupId, keyType: KEY_TYPES[this.#kind], coordinatorKeys: [this.groupId] }
    const timeoutMs = Math.min(FIND_TIMEOUT_MS, this.cluster.options.requestTimeoutMs)
    const answer = await connection.request(FindCoordinator, request, { timeoutMs })
    const found = isList ? answer.coordinators[0] : answer
    const nodeId = found?.nodeId ?? -1
    this.#found = {
      nodeId,
      namedBy: { host: connection.host, port: connection.port },
      count: nodeId === this.#found.nodeId ? this.#found.count + 1 : 1,
    }
    if (found === undefined)
      throw new KafkaError(COORDINATOR_NOT_AVAILABLE, `the broker returned no coordinator for ${this.#kind} '${this.groupId}'`)
    if (found.errorCode !== NONE)
      throw refusal(found.errorCode, `coordinator of ${this.#kind} '${this.groupId}'`, found.errorMessage || null)
    return { nodeId: found.nodeId, host: found.host, port: found.port }
  }
}
