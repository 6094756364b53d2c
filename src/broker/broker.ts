// The parts of the node that handlers use. Handlers keep no state of their own.

import type { Config } from '../config/config.ts'
import type { GroupCoordinator } from '../coordinators/group/coordinator.ts'
import type { TransactionCoordinator } from '../coordinators/transaction/coordinator.ts'
import type { Env } from '../env/env.ts'
import type { DiskSpace } from '../limits/disk-space.ts'
import type { ReadMemory } from '../limits/read-memory.ts'
import type { RemoteStorage } from '../log/remote/remote-storage.ts'
import type { ControllerOperations, OperationResult } from '../metadata/controller/controller.ts'
import type { MetadataImage } from '../metadata/image/image.ts'
import type { SupportedFeature } from '../metadata/image/records.ts'
import type { NodeReport, ProgressReport } from '../metrics/node-report.ts'
import type { Replicas } from '../replication/replicas.ts'
import type { MessageName, RequestTo, ResponseTo } from './between-brokers/messages.ts'
import type { Departures } from './departures/departures.ts'
import type { Grants } from './disk-budget/grants.ts'
import type { AnswerMemory } from './fetch/answer-memory.ts'
import type { FetchSessions } from './fetch/fetch-sessions.ts'
import type { Confirmations } from './leadership-proof.ts'
import type { Certificates } from './maintenance/certificate-settings.ts'
import type { TopicCreation } from './maintenance/topic-creation.ts'
import type { ProducerIds } from './producer-ids.ts'
import type { DeadLetters } from './share-delivery/dead-letters.ts'
import type { ShareSessions } from './share-delivery/share-sessions.ts'

/** Address of a broker for the clients of one listener. */
export interface BrokerEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

export interface Broker {
  readonly env: Env
  readonly nodeId: number
  readonly clusterId: string
  /** With the dynamic values that are in force now. */
  readonly config: Config
  /** The configuration that the node was started with. */
  readonly startConfig: Config
  /** The metadata that this broker has applied. It changes in place, so read it again after every `await`. */
  readonly image: MetadataImage
  /** Features that this release supports. The levels that the cluster uses are in the image. */
  readonly supportedFeatures: readonly SupportedFeature[]
  readonly replicas: Replicas
  readonly controller: ControllerOperations
  readonly producerIds: ProducerIds
  readonly fetchSessions: FetchSessions
  readonly groups: GroupCoordinator
  /** Undefined while the cluster allows no transactions, because some nodes may not know them. */
  readonly transactions: TransactionCoordinator | undefined
  /** Undefined while the cluster allows no share groups, because some nodes may not know them. */
  readonly shares: ShareSessions | undefined
  readonly deadLetters: DeadLetters
  readonly answerMemory: AnswerMemory
  readonly readMemory: ReadMemory
  /** Undefined: this broker has no tiered storage. */
  readonly remote: RemoteStorage | undefined
  readonly diskSpace: DiskSpace
  /** The disk budgets of this node and of its followers. */
  readonly grants: Grants
  readonly departures: Departures
  readonly confirmations: Confirmations
  readonly certificates: Certificates
  /** Path of the data directory, as it was configured. */
  readonly directory: string
  readonly topicCreation: TopicCreation
  /** The node is closing, so requests must not wait any more. */
  readonly closing: boolean
  /** The facts about this node that only Ottla reports. */
  report(): Promise<NodeReport>
  /** The work of this broker that has stalled. It needs no disk. */
  progress(): Promise<ProgressReport>
  /**
   * Sends a message of the table in between-brokers/messages.ts. One to this broker itself is answered without the network.
   * @returns undefined when another broker gave no answer. It may have carried out the request all the same
   */
  ask<N extends MessageName>(brokerId: number, name: N, request: RequestTo<N>): Promise<ResponseTo<N> | undefined>
  /** Settles with the controller's response when this broker has applied the decision. */
  agreed<T>(answer: Promise<OperationResult<T>>): Promise<T>
  /** Includes fenced brokers. Undefined when the broker is not registered or has no such listener. */
  endpointOf(brokerId: number, listenerName: string): BrokerEndpoint | undefined
  /** Leaves out brokers without an endpoint on that listener. */
  endpointsOf(brokerIds: Iterable<number>, listenerName: string): readonly BrokerEndpoint[]
  /** The endpoints of all brokers that are registered and not fenced. */
  liveEndpoints(listenerName: string): readonly BrokerEndpoint[]
}

/** The parts that a controller without a broker has too. They suffice for the requests of its admin listener. */
export type AdminNode = Pick<
  Broker,
  'env' | 'nodeId' | 'clusterId' | 'config' | 'startConfig' | 'image' | 'supportedFeatures' | 'controller' | 'certificates' | 'agreed'
>
