// The admin client: topics, configurations, offsets, consumer groups and the cluster.
// Each operation finds the broker that can do it, and is retried while that may help.
// Facts: changes go to the controller, which Metadata names. Brokers of a KRaft cluster forward them; older ones answer NOT_CONTROLLER.
// A broker's configuration is read from that broker. If the answer to a change is lost, the change is sent again.
// So a topic that was just created may be reported as TOPIC_ALREADY_EXISTS, and a deleted one as unknown, as with Kafka's own client.
import type { Connection } from '../../net/kafka/connection.ts'
import { CreateTopics } from '../../protocol/api/19-create-topics.ts'
import { DeleteTopics } from '../../protocol/api/20-delete-topics.ts'
import { DescribeConfigs } from '../../protocol/api/32-describe-configs.ts'
import { CreatePartitions } from '../../protocol/api/37-create-partitions.ts'
import { IncrementalAlterConfigs } from '../../protocol/api/44-incremental-alter-configs.ts'
import { UnregisterBroker } from '../../protocol/api/64-unregister-broker.ts'
import type { TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import { NONE } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import type { CommittedOffset, FoundOffset, IsolationLevel, OffsetSpec, OffsetToCommit } from '../api.ts'
import {
  ANSWER_MARGIN_MS,
  askMetadata,
  type Cluster,
  connectedInTime,
  Deadline,
  lookUpOffsets,
  type MetadataAnswer,
  reachAny,
  refusal,
  retrying,
} from '../engine.ts'
import type { WaitOptions } from '../signal.ts'
import { AclAdmin, type AskAny } from './access/acls.ts'
import { QuotaAdmin } from './access/quotas.ts'
import { UserAdmin } from './access/users.ts'
import {
  askForFencedBrokers,
  askForLogDirs,
  askForNodeReport,
  askForQuorum,
  askToChangeVoters,
  type ClusterDescription,
  type LogDirDescription,
  type QuorumDescription,
  type RaftVoter,
} from './cluster.ts'
import {
  ANY_NODE,
  type ConfigDescription,
  type ConfigResource,
  type ConfigUpdate,
  configDescription,
  groupByNode,
  OPERATION_NUMBERS,
  RESOURCE_NUMBERS,
} from './configs.ts'
import { connectionTo, controllerOf } from './connections.ts'
import { type DeletedRecords, deleteRecords, type RecordsToDelete } from './delete-records.ts'
import { askForElection, type Election, type ElectionType } from './elections.ts'
import { askForFeatures, askToUpgradeFeatures, type FeatureDescription } from './features.ts'
import {
  alterGroupOffsets,
  deleteGroup,
  deleteGroupOffsets,
  describeGroup,
  type GroupDescription,
  type GroupFilter,
  type GroupListing,
  listGroupOffsets,
  listGroups,
} from './groups/groups.ts'
import { ProgressAdmin } from './groups/progress.ts'
import { changeEach, type ItemResult, outcomeOf, valuesOf } from './outcomes.ts'
import {
  askForReassignments,
  askToReassign,
  type OngoingReassignment,
  type Reassignment,
  type ReassignmentResult,
} from './reassignments.ts'
import { type CreatedTopic, creatableTopic, type NewTopic, type TopicDescription, type TopicListing, topicDescription } from './topics.ts'
import { TransactionAdmin } from './transactions.ts'

/** Options of every operation of the admin client. */
export interface AdminOptions extends WaitOptions {
  /** Time limit for the operation in milliseconds, retries included. Default: `timeoutMs` of `kafka.admin()`, 60 s. */
  readonly timeoutMs?: number
}

type Ask<T> = (connection: Connection, options: { readonly timeoutMs: number }) => Promise<T>

/**
 * Manages topics, configurations, consumer groups and the cluster. Created by `kafka.admin()`.
 *
 * Errors that may pass are retried until `timeoutMs` is over. The operation then fails with the last error,
 * or with REQUEST_TIMED_OUT if no broker could be reached. A wrong argument throws a TypeError or RangeError before anything is sent.
 * @example
 * ```ts
 * await using admin = kafka.admin()
 * await admin.createTopics([{ name: 'orders', numPartitions: 6, configs: { 'retention.ms': 86_400_000 } }])
 * ```
 */
export class Admin {
  /** Lists, describes and aborts transactions. */
  readonly transactions: TransactionAdmin
  /** Lists, creates and deletes ACLs. */
  readonly acls: AclAdmin
  /** Limits how much each user, client id or address may use. */
  readonly quotas: QuotaAdmin
  /** Lists, adds and removes users that log in by SCRAM. */
  readonly users: UserAdmin
  /** @internal Offsets and lag of groups of any type. */
  readonly progress: ProgressAdmin
  readonly #cluster: Cluster
  readonly #timeoutMs: number
  readonly #onClose: () => void

  /** @internal Created by `Kafka.admin`. */
  constructor(cluster: Cluster, options: { readonly timeoutMs: number }, onClose: () => void) {
    this.#cluster = cluster
    this.#timeoutMs = options.timeoutMs
    this.#onClose = onClose
    this.transactions = new TransactionAdmin(cluster, {
      deadline: options => this.#deadline(options),
      brokers: deadline => this.#brokers(deadline),
    })
    this.progress = new ProgressAdmin(this, cluster, () => this.#deadline({}))
    const askAny: AskAny = (options, ask) => this.#askAny(options, ask)
    this.acls = new AclAdmin(askAny)
    this.quotas = new QuotaAdmin(askAny)
    this.users = new UserAdmin(cluster.env, askAny, options => this.#deadline(options))
  }

  /**
   * Creates topics. If some fail, the others are created all the same.
   * @param topics  topics to create
   * @param options.validateOnly  true: only check whether the topics could be created. Default: false
   * @returns the new topics, in the order given
   * @throws KafkaError TOPIC_ALREADY_EXISTS (also if this call created the topic and the answer was lost), INVALID_TOPIC_EXCEPTION,
   * INVALID_REPLICATION_FACTOR, INVALID_CONFIG …
   */
  async createTopics(
    topics: readonly NewTopic[],
    options: AdminOptions & { readonly validateOnly?: boolean } = {},
  ): Promise<CreatedTopic[]> {
    const validateOnly = options.validateOnly ?? false
    const created = await this.#changeEach(
      'createTopics',
      topics,
      topic => topic.name,
      options,
      async (connection, pending, timeoutMs) => {
        const request = { topics: pending.map(creatableTopic), timeoutMs, validateOnly }
        const answer = await connection.request(CreateTopics, request, { timeoutMs: timeoutMs + ANSWER_MARGIN_MS })
        return answer.topics.map(result => [result.name, result])
      },
    )
    return topics.map(({ name }) => {
      const { topicId, numPartitions, replicationFactor } = created.get(name)!
      return { name, topicId, numPartitions, replicationFactor }
    })
  }

  /**
   * Deletes topics with all their records. If some fail, the others are deleted all the same.
   * @param names  names of the topics
   * @throws KafkaError UNKNOWN_TOPIC_OR_PARTITION, TOPIC_DELETION_DISABLED …
   */
  async deleteTopics(names: readonly string[], options: AdminOptions = {}): Promise<void> {
    await this.#changeEach(
      'deleteTopics',
      names,
      name => name,
      options,
      async (connection, pending, timeoutMs) => {
        const request = { topics: pending.map(name => ({ name, topicId: ZERO_UUID })), topicNames: pending, timeoutMs }
        const answer = await connection.request(DeleteTopics, request, { timeoutMs: timeoutMs + ANSWER_MARGIN_MS })
        return answer.responses.map(result => [result.name ?? '', result])
      },
    )
    for (const name of names) this.#cluster.unwant(name)
  }

  /**
   * Adds partitions to topics. Records stay where they are, but keys may map to other partitions from then on.
   * @param topics  `count` is the new total number of partitions; `assignments` holds the broker ids of each new partition's replicas
   * @param options.validateOnly  true: only check whether the change is possible. Default: false
   * @throws KafkaError INVALID_PARTITIONS, UNKNOWN_TOPIC_OR_PARTITION …
   */
  async createPartitions(
    topics: readonly { readonly name: string; readonly count: number; readonly assignments?: readonly (readonly number[])[] }[],
    options: AdminOptions & { readonly validateOnly?: boolean } = {},
  ): Promise<void> {
    const validateOnly = options.validateOnly ?? false
    await this.#changeEach(
      'createPartitions',
      topics,
      topic => topic.name,
      options,
      async (connection, pending, timeoutMs) => {
        const resized = pending.map(({ name, count, assignments }) => ({
          name,
          count,
          assignments: assignments?.map(brokerIds => ({ brokerIds })) ?? null,
        }))
        const request = { topics: resized, timeoutMs, validateOnly }
        const answer = await connection.request(CreatePartitions, request, {
          timeoutMs: timeoutMs + this.#cluster.options.requestTimeoutMs,
        })
        return answer.results.map(result => [result.name, result])
      },
    )
    this.#cluster.stale()
  }

  /**
   * Lists the topics of the cluster, sorted by name.
   * @param options.includeInternal  true: also list internal topics such as `__consumer_offsets`. Default: false
   */
  async listTopics(options: AdminOptions & { readonly includeInternal?: boolean } = {}): Promise<TopicListing[]> {
    const { topics } = await this.#metadata(null, options)
    return topics
      .filter(({ topic }) => options.includeInternal === true || !topic.isInternal)
      .map(({ topic: { name, topicId, isInternal } }) => ({ name, topicId, isInternal }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /**
   * Describes topics with their partitions, leaders and replicas.
   * @param names  names of the topics; null: all topics, internal ones too, sorted by name
   * @returns the topics, in the order given
   * @throws KafkaError UNKNOWN_TOPIC_OR_PARTITION … for the first topic that failed
   */
  async describeTopics(names: readonly string[] | null, options: AdminOptions = {}): Promise<TopicDescription[]> {
    const { topics } = await this.#metadata(names, options)
    const described = new Map(topics.map(entry => [entry.topic.name, entry]))
    return (names ?? [...described.keys()].sort()).map(name => {
      const { errorCode, topic } = described.get(name)!
      if (errorCode !== NONE) throw refusal(errorCode, `topic '${name}'`, null).about({ topic: name })
      return topicDescription(topic)
    })
  }

  /**
   * Describes the cluster: its id, its controller and its brokers.
   * @param options.includeFencedBrokers  true: also list brokers that are registered but out of service. Needs Ottla or Apache Kafka 4.0.
   * Default: false
   */
  async describeCluster(options: AdminOptions & { readonly includeFencedBrokers?: boolean } = {}): Promise<ClusterDescription> {
    const deadline = this.#deadline(options)
    const { clusterId, controllerId, brokers } = await this.#metadata([], deadline)
    const fenced = options.includeFencedBrokers === true ? await this.#askAny(deadline, askForFencedBrokers) : undefined
    const live = brokers.map(({ nodeId, host, port, rack }) => ({ nodeId, host, port, rack, isFenced: false }))
    const gone = (fenced ?? []).filter(({ nodeId }) => !brokers.some(broker => broker.nodeId === nodeId))
    return { clusterId, controllerId, brokers: [...live, ...gone].sort((a, b) => a.nodeId - b.nodeId) }
  }

  /**
   * Describes the metadata quorum: its leader, its voters, and how far each node has followed the metadata log.
   * @throws KafkaError UNSUPPORTED_VERSION if the brokers have no metadata quorum
   */
  describeMetadataQuorum(options: AdminOptions = {}): Promise<QuorumDescription> {
    return this.#askAny(options, askForQuorum)
  }

  /**
   * Makes a node that follows the metadata log a voter of the metadata quorum, and waits until the node has caught up.
   * An Ottla cluster finds the node by its registration as a broker.
   * @throws KafkaError DUPLICATE_VOTER if it already votes; INVALID_REQUEST with the reason in the message
   */
  addRaftVoter(voter: RaftVoter, options: AdminOptions = {}): Promise<void> {
    return this.#askAny(options, (connection, ask) => askToChangeVoters(connection, { type: 'add', voter }, ask))
  }

  /**
   * Removes a voter from the metadata quorum. The node still follows the metadata log.
   * @throws KafkaError VOTER_NOT_FOUND; INVALID_REQUEST with the reason in the message
   */
  removeRaftVoter(voter: RaftVoter, options: AdminOptions = {}): Promise<void> {
    return this.#askAny(options, (connection, ask) => askToChangeVoters(connection, { type: 'remove', voter }, ask))
  }

  /**
   * Returns the level of each feature that the cluster uses, and the levels that one broker supports.
   * @param brokerId  node id of the broker
   */
  describeFeatures(brokerId: number, options: AdminOptions = {}): Promise<FeatureDescription[]> {
    return this.#askBroker(brokerId, options, askForFeatures)
  }

  /**
   * Raises feature levels, for example after all nodes run a new release. Either all are raised or none.
   * @param levels  the new level of each feature, such as `{ 'metadata.version': 25 }`
   * @param options.validateOnly  true: only check whether the change is possible. Default: false
   * @throws KafkaError INVALID_UPDATE_VERSION if a level is lower than the current one, or if a node does not support it;
   * the message names the node
   */
  upgradeFeatures(
    levels: Readonly<Record<string, number>>,
    options: AdminOptions & { readonly validateOnly?: boolean } = {},
  ): Promise<void> {
    const validateOnly = options.validateOnly ?? false
    return this.#askAny(options, (connection, ask) => askToUpgradeFeatures(connection, levels, { ...ask, validateOnly }))
  }

  /**
   * Describes the log directories of one broker, with the size of each log.
   * @param brokerId  node id of the broker
   */
  describeLogDirs(brokerId: number, options: AdminOptions = {}): Promise<LogDirDescription[]> {
    return this.#askBroker(brokerId, options, askForLogDirs)
  }

  /** @internal For `ottla cluster status`. */
  describeNode(brokerId: number, options: AdminOptions = {}): ReturnType<typeof askForNodeReport> {
    return this.#askBroker(brokerId, options, (connection, ask) => askForNodeReport(connection, brokerId, ask))
  }

  /**
   * Reads configurations of topics, brokers or groups.
   * @returns the configurations, in the order given
   * @throws KafkaError UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST … for the first resource that failed
   * @example const [orders] = await admin.describeConfigs([{ type: 'topic', name: 'orders', keys: ['retention.ms'] }])
   */
  async describeConfigs(resources: readonly ConfigResource[], options: AdminOptions = {}): Promise<ConfigDescription[]> {
    const deadline = this.#deadline(options)
    const groups = groupByNode(resources)
    const described = await Promise.all(
      [...groups].map(([nodeId, group]) =>
        retrying(this.#cluster, deadline, async () => {
          const connection = await connectionTo(this.#cluster, nodeId, deadline)
          const asked = group.map(({ type, name, keys }) => ({
            resourceType: RESOURCE_NUMBERS[type],
            resourceName: name,
            configurationKeys: keys ?? null,
          }))
          const request = { resources: asked, includeSynonyms: true, includeDocumentation: false }
          const answer = await connection.request(DescribeConfigs, request, { timeoutMs: this.#answerTimeoutMs(deadline) })
          return answer.results.map(result => {
            const description = configDescription(result)
            const what = `configuration of ${description.type} '${description.name}'`
            return outcomeOf(result.errorCode, what, result.errorMessage, description)
          })
        }),
      ),
    )
    const found = new Map(valuesOf(described.flat()).map(description => [`${description.type}/${description.name}`, description]))
    return resources.map(({ type, name }) => found.get(`${type}/${name}`)!)
  }

  /**
   * Changes single configuration values; all other values stay as they are. If one resource fails, others may have been changed.
   * @param options.validateOnly  true: only check whether the change is possible. Default: false
   * @throws KafkaError INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION … for the first resource that failed
   * @example
   * const operations = [{ operation: 'set', name: 'retention.ms', value: 60_000 }]
   * await admin.incrementalAlterConfigs([{ type: 'topic', name: 'orders', operations }])
   */
  async incrementalAlterConfigs(
    updates: readonly ConfigUpdate[],
    options: AdminOptions & { readonly validateOnly?: boolean } = {},
  ): Promise<void> {
    const deadline = this.#deadline(options)
    const validateOnly = options.validateOnly ?? false
    for (const [nodeId, group] of groupByNode(updates)) {
      const outcomes = await retrying(this.#cluster, deadline, async () => {
        const connection =
          nodeId === ANY_NODE ? await controllerOf(this.#cluster, deadline) : await connectionTo(this.#cluster, nodeId, deadline)
        const resources = group.map(({ type, name, operations }) => ({
          resourceType: RESOURCE_NUMBERS[type],
          resourceName: name,
          configs: operations.map(operation => ({
            name: operation.name,
            configOperation: OPERATION_NUMBERS[operation.operation],
            value: (operation.value as string | null | undefined) ?? null,
          })),
        }))
        const request = { resources, validateOnly }
        const answer = await connection.request(IncrementalAlterConfigs, request, { timeoutMs: this.#answerTimeoutMs(deadline) })
        return answer.responses.map(({ errorCode, errorMessage, resourceName }) =>
          outcomeOf(errorCode, `configuration of '${resourceName}'`, errorMessage, undefined),
        )
      })
      valuesOf(outcomes)
    }
  }

  /**
   * Elects leaders for partitions.
   * @param type  `preferred`, or `unclean`, which may lose records
   * @param partitions  null: all partitions of the cluster; the result then omits those that need no election
   * @returns the result for each partition; a partition that failed has `error`, and does not make the call throw
   */
  electLeaders(
    type: ElectionType,
    partitions: readonly { readonly topic: string; readonly partition: number }[] | null,
    options: AdminOptions = {},
  ): Promise<Election[]> {
    return this.#askController(options, (connection, ask) => askForElection(connection, { type, partitions, ...ask }))
  }

  /**
   * Moves partitions to other brokers, or cancels moves.
   * Resolves when the moves have begun; `listPartitionReassignments` shows those that are not finished.
   * @returns the result for each partition, in the order given; a partition that was refused has `error`, and does not make the call throw
   */
  alterPartitionReassignments(reassignments: readonly Reassignment[], options: AdminOptions = {}): Promise<ReassignmentResult[]> {
    return this.#askController(options, (connection, ask) => askToReassign(connection, reassignments, ask))
  }

  /** Lists the partitions that are being moved to other brokers. */
  listPartitionReassignments(options: AdminOptions = {}): Promise<OngoingReassignment[]> {
    return this.#askController(options, askForReassignments)
  }

  /**
   * Removes the registration of a broker that will not return. The id can be used again by a broker with an empty data directory.
   * @throws KafkaError BROKER_ID_NOT_REGISTERED; INVALID_REQUEST from Ottla if the broker is still in service
   */
  unregisterBroker(brokerId: number, options: AdminOptions = {}): Promise<void> {
    return this.#askController(options, async (connection, ask) => {
      const answer = await connection.request(UnregisterBroker, { brokerId }, ask)
      if (answer.errorCode !== NONE) throw refusal(answer.errorCode, `broker ${brokerId}`, answer.errorMessage)
    })
  }

  /**
   * Deletes all records before an offset in each partition.
   * @returns the new start offset of each partition, in the order given
   * @throws KafkaError OFFSET_OUT_OF_RANGE, POLICY_VIOLATION (the topic is compacted),
   * UNKNOWN_TOPIC_OR_PARTITION … for the first partition that failed
   */
  deleteRecords(partitions: readonly RecordsToDelete[], options: AdminOptions = {}): Promise<DeletedRecords[]> {
    return deleteRecords(this.#cluster, partitions, this.#deadline(options))
  }

  /**
   * Lists the consumer groups of all brokers, sorted by id.
   * @throws KafkaError UNSUPPORTED_VERSION if a broker is too old for the filter
   */
  async listGroups(options: AdminOptions & GroupFilter = {}): Promise<GroupListing[]> {
    const deadline = this.#deadline(options)
    return listGroups(this.#cluster, await this.#brokers(deadline), options, deadline)
  }

  /** The ids of all brokers, which can be reached. */
  async #brokers(deadline: Deadline): Promise<readonly number[]> {
    const { brokers } = await this.#metadata([], deadline)
    const connect = () => Promise.all(brokers.map(({ nodeId }) => connectionTo(this.#cluster, nodeId, deadline)))
    await this.#cluster.occupancy.during(connect, deadline.signal)
    return brokers.map(({ nodeId }) => nodeId)
  }

  /**
   * Describes consumer groups, share groups and streams groups with their members.
   * @returns the groups, in the order given
   * @throws KafkaError GROUP_ID_NOT_FOUND, GROUP_AUTHORIZATION_FAILED … for the first group that failed
   */
  describeGroups(groupIds: readonly string[], options: AdminOptions = {}): Promise<GroupDescription[]> {
    const deadline = this.#deadline(options)
    return Promise.all(groupIds.map(groupId => describeGroup(this.#cluster, groupId, deadline)))
  }

  /**
   * Returns the offsets that a group has committed, sorted by topic and partition.
   * Partitions without a committed offset are left out, so the result for an unknown group is empty.
   * @param options.partitions  partitions to look up. Default: all
   */
  listGroupOffsets(
    groupId: string,
    options: AdminOptions & { readonly partitions?: readonly TopicPartition[] } = {},
  ): Promise<CommittedOffset[]> {
    return listGroupOffsets(this.#cluster, groupId, options.partitions ?? null, this.#deadline(options))
  }

  /**
   * Sets committed offsets of a group that has no members at the moment. Its consumers start from these offsets.
   * @throws KafkaError UNKNOWN_MEMBER_ID if the group has members, UNKNOWN_TOPIC_OR_PARTITION … for the first partition that failed
   * @example await admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 42 }])
   */
  alterGroupOffsets(groupId: string, offsets: readonly OffsetToCommit[], options: AdminOptions = {}): Promise<void> {
    return alterGroupOffsets(this.#cluster, groupId, offsets, this.#deadline(options))
  }

  /**
   * Deletes committed offsets of a group.
   * @throws KafkaError GROUP_SUBSCRIBED_TO_TOPIC if a member still reads the topic,
   * GROUP_ID_NOT_FOUND … for the first partition that failed
   */
  deleteGroupOffsets(groupId: string, partitions: readonly TopicPartition[], options: AdminOptions = {}): Promise<void> {
    return deleteGroupOffsets(this.#cluster, groupId, partitions, this.#deadline(options))
  }

  /**
   * Deletes consumer groups with their committed offsets. If one group fails, others may have been deleted.
   * @throws KafkaError NON_EMPTY_GROUP if a group has members, GROUP_ID_NOT_FOUND … for the first group that failed
   */
  async deleteGroups(groupIds: readonly string[], options: AdminOptions = {}): Promise<void> {
    const deadline = this.#deadline(options)
    await Promise.all(groupIds.map(groupId => deleteGroup(this.#cluster, groupId, deadline)))
  }

  /**
   * Looks up offsets by position or by time.
   * @param queries  `spec` is 'earliest', 'latest', 'maxTimestamp' (the record with the highest timestamp),
   * or `{ timestamp }` in milliseconds since 1970 (the first record that is not older)
   * @param options.isolationLevel  with 'read_committed', 'latest' is the last stable offset. Default: 'read_uncommitted'
   * @returns the offsets, in the order given; -1 if there is no such record
   * @throws KafkaError for the first partition that failed
   */
  async listOffsets(
    queries: readonly { readonly topic: string; readonly partition: number; readonly spec: OffsetSpec }[],
    options: AdminOptions & { readonly isolationLevel?: IsolationLevel } = {},
  ): Promise<FoundOffset[]> {
    const isolationLevel = options.isolationLevel ?? 'read_uncommitted'
    const results = await lookUpOffsets(this.#cluster, queries, { isolationLevel, deadline: this.#deadline(options) })
    return results.map(result => {
      if (result instanceof Error) throw result
      return result
    })
  }

  /** Closes the connections. Operations under way are rejected. Can be called more than once. */
  async close(): Promise<void> {
    this.#cluster.close()
    this.#onClose()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** A call with several steps passes its deadline to them in place of its options. */
  #deadline(options: AdminOptions): Deadline {
    if (options instanceof Deadline) return options
    return new Deadline(this.#cluster.env.clock, options.timeoutMs ?? this.#timeoutMs, options.signal)
  }

  /**
   * Connects to any broker, and tries each known one once. For programs that tell their user at once that no broker is there.
   * @internal
   * @throws the error of the last broker
   */
  async reach(): Promise<void> {
    await this.#cluster.occupancy.during(() => reachAny(this.#cluster, this.#timeoutMs))
  }

  #metadata(topics: readonly string[] | null, options: AdminOptions): Promise<MetadataAnswer> {
    const deadline = this.#deadline(options)
    return retrying(this.#cluster, deadline, async () => {
      const connection = await connectedInTime(this.#cluster, deadline, this.#cluster.anyConnection())
      return askMetadata(connection, topics, { allowAutoTopicCreation: false, timeoutMs: this.#answerTimeoutMs(deadline) })
    })
  }

  #askAny<T>(options: AdminOptions, ask: Ask<T>): Promise<T> {
    return this.#askBroker(ANY_NODE, options, ask)
  }

  #askBroker<T>(nodeId: number, options: AdminOptions, ask: Ask<T>): Promise<T> {
    const deadline = this.#deadline(options)
    return retrying(this.#cluster, deadline, async () =>
      ask(await connectionTo(this.#cluster, nodeId, deadline), { timeoutMs: this.#answerTimeoutMs(deadline) }),
    )
  }

  #askController<T>(options: AdminOptions, ask: Ask<T>): Promise<T> {
    const deadline = this.#deadline(options)
    return retrying(this.#cluster, deadline, async () =>
      ask(await controllerOf(this.#cluster, deadline), { timeoutMs: this.#answerTimeoutMs(deadline) }),
    )
  }

  #answerTimeoutMs(deadline: Deadline): number {
    return Math.ceil(Math.min(deadline.leftMs, this.#cluster.options.requestTimeoutMs))
  }

  #changeEach<T, R extends ItemResult>(
    operation: string,
    items: readonly T[],
    nameOf: (item: T) => string,
    options: AdminOptions,
    send: (connection: Connection, pending: readonly T[], timeoutMs: number) => Promise<(readonly [string, R])[]>,
  ): Promise<Map<string, R>> {
    const deadline = this.#deadline(options)
    return changeEach(this.#cluster, deadline, {
      operation,
      items,
      nameOf,
      send: async pending => send(await controllerOf(this.#cluster, deadline), pending, this.#answerTimeoutMs(deadline)),
    })
  }
}
