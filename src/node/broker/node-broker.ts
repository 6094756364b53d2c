// The parts of a node that request handlers use (src/broker/broker.ts).

import type { MessageName, RequestTo, ResponseTo } from '../../broker/between-brokers/messages.ts'
import { type BrokerNetwork, Messenger } from '../../broker/between-brokers/messenger.ts'
import type { Broker, BrokerEndpoint } from '../../broker/broker.ts'
import { Departures, type DeparturesOptions } from '../../broker/departures/departures.ts'
import type { Grants } from '../../broker/disk-budget/grants.ts'
import { FetchSessions } from '../../broker/fetch/fetch-sessions.ts'
import { ResponseMemory } from '../../broker/fetch/response-memory.ts'
import { LeadershipProof, MetadataConfirmations } from '../../broker/leadership-proof.ts'
import type { BrokerArchive } from '../../broker/maintenance/archive.ts'
import type { Certificates } from '../../broker/maintenance/certificate-settings.ts'
import { type CreationResult, type NewTopic, TopicCreation } from '../../broker/maintenance/topic-creation.ts'
import { type ProducerIdBlock, ProducerIds } from '../../broker/producer-ids.ts'
import { DeadLetters } from '../../broker/share-delivery/dead-letters.ts'
import { ShareSessions } from '../../broker/share-delivery/share-sessions.ts'
import { ConnectionOrder } from '../../broker/transactions/connection-order.ts'
import type { Config } from '../../config/config.ts'
import type { GroupCoordinator } from '../../coordinators/group/coordinator.ts'
import { ownTopic } from '../../coordinators/internal-topics.ts'
import type { ShareCoordinator } from '../../coordinators/share-state/coordinator.ts'
import type { TransactionCoordinator } from '../../coordinators/transaction/coordinator.ts'
import type { Env } from '../../env/env.ts'
import { Turnstile } from '../../env/turnstile.ts'
import { COUNTS, memoryFor } from '../../limits/budgets.ts'
import type { DiskSpace } from '../../limits/disk-space.ts'
import { ReadMemory } from '../../limits/read-memory.ts'
import type { RemoteStorage } from '../../log/remote/remote-storage.ts'
import type { ControllerOperations, OperationResult } from '../../metadata/controller/controller.ts'
import { OFFSETS_FACTOR } from '../../metadata/decide/growth.ts'
import { growsAt } from '../../metadata/image/bootstrap.ts'
import type { ImageChange, MetadataImage } from '../../metadata/image/image.ts'
import type { MetadataPublisher } from '../../metadata/image/publisher.ts'
import type { SupportedFeature } from '../../metadata/image/records.ts'
import type { NodeReport, ProgressReport } from '../../metrics/node-report.ts'
import { KafkaError, NONE } from '../../protocol/errors.ts'
import type { Replicas } from '../../replication/replicas.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { Identity } from '../directory/identity.ts'
import type { Lifetime } from '../lifetime.ts'
import type { DynamicConfig } from './dynamic-config.ts'

const FETCH_SESSION_EVICTION_MS = 120_000
const CREATION_TIMEOUT_MS = 60_000

export class NodeBroker implements Broker {
  readonly env: Env
  readonly nodeId: number
  readonly clusterId: Uuid
  readonly startConfig: Config
  readonly controller: ControllerOperations
  readonly supportedFeatures: readonly SupportedFeature[]
  readonly replicas: Replicas
  readonly producerIds: ProducerIds
  readonly fetchSessions: FetchSessions
  readonly connectionOrder: ConnectionOrder
  readonly groups: GroupCoordinator
  readonly deadLetters: DeadLetters
  readonly responseMemory: ResponseMemory
  readonly readMemory: ReadMemory
  readonly remote: RemoteStorage | undefined
  readonly diskSpace: DiskSpace
  readonly grants: Grants
  readonly departures: Departures
  readonly confirmations: MetadataConfirmations = new MetadataConfirmations(this)
  readonly duplicateReads = new Turnstile(COUNTS.duplicateReads.size)
  readonly cutOff = { retryCount: 0 }
  readonly certificates: Certificates
  readonly directory: string
  readonly topicCreation: TopicCreation
  readonly report: () => Promise<NodeReport>
  readonly progress: () => Promise<ProgressReport>
  readonly #transactions: TransactionCoordinator
  readonly #shares: ShareSessions
  readonly #messenger: Messenger
  readonly #publisher: MetadataPublisher
  readonly #lifetime: Lifetime
  readonly #config: DynamicConfig
  #stopsParking = false

  constructor(
    env: Env,
    o: {
      config: DynamicConfig
      identity: Identity
      publisher: MetadataPublisher
      controller: ControllerOperations
      supportedFeatures: readonly SupportedFeature[]
      replicas: Replicas
      groups: GroupCoordinator
      transactions: TransactionCoordinator
      shareStates: ShareCoordinator
      archive: BrokerArchive | undefined
      /** Undefined on a node alone. */
      network: BrokerNetwork | undefined
      prober: DeparturesOptions['prober']
      diskSpace: DiskSpace
      grants: Grants
      certificates: Certificates
      directory: string
      lifetime: Lifetime
      epoch: () => number
      report: () => Promise<NodeReport>
      progress: () => Promise<ProgressReport>
      /** Returns the bytes of responses that clients have not read. */
      unsentBytes: () => number
    },
  ) {
    this.env = env
    this.nodeId = o.identity.nodeId
    this.clusterId = o.identity.clusterId
    this.startConfig = o.config.atStart
    this.controller = o.controller
    this.replicas = o.replicas
    this.groups = o.groups
    this.remote = o.archive?.remote
    this.#transactions = o.transactions
    const { transactions, shareStates, archive } = o
    this.#messenger = new Messenger({ broker: this, transactions, shareStates, archive }, o.network)
    this.deadLetters = new DeadLetters(this)
    this.#shares = new ShareSessions(env, {
      states: o.shareStates,
      deadLetters: this.deadLetters,
      hasBudget: () => !o.grants.isEmpty,
      config: () => this.config,
      image: () => this.image,
    })
    this.diskSpace = o.diskSpace
    this.grants = o.grants
    this.certificates = o.certificates
    this.departures = new Departures(env, {
      nodeId: this.nodeId,
      image: () => this.image,
      rolesTaken: () => o.replicas.allSettled(),
      prober: o.prober,
    })
    this.supportedFeatures = o.supportedFeatures
    this.directory = o.directory
    this.report = o.report
    this.progress = o.progress
    this.#publisher = o.publisher
    this.#lifetime = o.lifetime
    this.#config = o.config
    this.producerIds = new ProducerIds(() => this.#allocateProducerIds(o.epoch()))
    this.connectionOrder = new ConnectionOrder({ maxBytes: memoryFor(env, 'connectionOrder') })
    this.fetchSessions = new FetchSessions({
      maxSessions: o.config.atStart['max.incremental.fetch.session.cache.slots'],
      maxBytes: memoryFor(env, 'fetchSessions'),
      evictionMs: FETCH_SESSION_EVICTION_MS,
      randomId: () => 1 + env.random.integer(0x7fffffff),
    })
    this.responseMemory = new ResponseMemory(o.unsentBytes, env)
    this.readMemory = new ReadMemory(env)
    this.topicCreation = new TopicCreation(env, topic => this.#createTopic(topic))
  }

  get config(): Config {
    return this.#config.current
  }
  get image(): MetadataImage {
    return this.#publisher.image
  }
  get transactions(): TransactionCoordinator | undefined {
    return this.#transactions.isAllowed ? this.#transactions : undefined
  }
  get shares(): ShareSessions | undefined {
    return this.#shares.states.isAllowed ? this.#shares : undefined
  }
  get closing(): boolean {
    return this.#stopsParking || this.#lifetime.failure !== undefined
  }

  /** The node is closing. Requests no longer wait for an event, because leaderships are passed to other nodes. */
  stopParking(): void {
    this.#stopsParking = true
  }

  request<N extends MessageName>(brokerId: number, name: N, request: RequestTo<N>): Promise<ResponseTo<N> | undefined> {
    return this.#messenger.request(brokerId, name, request)
  }

  async afterApplied<T>(answer: Promise<OperationResult<T>>): Promise<T> {
    const { response, offset } = await answer
    await this.#publisher.whenApplied(offset)
    return response
  }

  endpointOf(brokerId: number, listenerName: string): BrokerEndpoint | undefined {
    const broker = this.image.brokers.get(brokerId)
    const listener = broker?.listeners.find(({ name }) => name === listenerName)
    return listener && { nodeId: brokerId, host: listener.host, port: listener.port, rack: broker!.rack }
  }

  endpointsOf(brokerIds: Iterable<number>, listenerName: string): readonly BrokerEndpoint[] {
    return [...brokerIds].map(id => this.endpointOf(id, listenerName)).filter(endpoint => endpoint !== undefined)
  }

  liveEndpoints(listenerName: string): readonly BrokerEndpoint[] {
    const live = [...this.image.brokers.values()].filter(({ fenced }) => !fenced)
    return this.endpointsOf(
      live.map(({ brokerId }) => brokerId),
      listenerName,
    )
  }

  stillCoordinates(topic: string, partition: number): Promise<boolean> {
    return new LeadershipProof(this).holdsForCoordinator(topic, partition)
  }

  /** Call it with every change, after the image contains it. */
  applied(changes: readonly ImageChange[]): void {
    this.#config.applied(changes)
    this.replicas.apply(changes)
    this.groups.applied(changes)
    this.#shares.states.applied(changes)
    this.departures.applied(changes)
    this.topicCreation.applied(changes)
    this.grants.applied(changes)
  }

  async #allocateProducerIds(brokerEpoch: number): Promise<ProducerIdBlock> {
    const { errorCode, errorMessage, ...block } = await this.afterApplied(
      this.controller.allocateProducerIds({ brokerId: this.nodeId, brokerEpoch }),
    )
    if (errorCode !== NONE) throw new KafkaError(errorCode, errorMessage ?? undefined)
    return block
  }

  /** The settings of this broker go before those of the controller, which -1 stands for. Facts: KIP-1211. */
  #settingsOf(topic: NewTopic): Required<NewTopic> {
    const own = (key: 'num.partitions' | 'default.replication.factor' | typeof OFFSETS_FACTOR) =>
      this.#config.isOwn(key) ? this.config[key] : -1
    // While the cluster grows, the controller may know of a broker that this one has not heard of yet.
    const offsetsFactor = growsAt(this.image) === undefined ? this.config[OFFSETS_FACTOR] : own(OFFSETS_FACTOR)
    const { name, numPartitions = -1, replicationFactor = -1, configs = [] } = topic
    return {
      name,
      numPartitions: numPartitions === -1 ? own('num.partitions') : numPartitions,
      replicationFactor: replicationFactor === -1 ? own('default.replication.factor') : replicationFactor,
      configs,
      ...ownTopic(name, { ...this.config, [OFFSETS_FACTOR]: offsetsFactor }),
    }
  }

  async #createTopic(topic: NewTopic): Promise<CreationResult> {
    const settings = this.#settingsOf(topic)
    const request = {
      topics: [{ ...settings, configs: [...settings.configs], assignments: [] }],
      timeoutMs: CREATION_TIMEOUT_MS,
      validateOnly: false,
    }
    const { topics } = await this.afterApplied(this.controller.createTopics(request))
    const { errorCode, errorMessage, topicId } = topics[0]!
    if (topicId !== undefined) await this.replicas.settledWithin([topicId], CREATION_TIMEOUT_MS)
    return { errorCode: errorCode ?? NONE, errorMessage: errorMessage ?? null }
  }
}
