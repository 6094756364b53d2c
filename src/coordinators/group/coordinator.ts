// The group coordinator of a broker. A group lives in one partition of __consumer_offsets, and the leader of that partition coordinates it.
// The first FindCoordinator request creates the topic. Facts: Kafka's GroupCoordinatorService.
import { type Config, groupSetting, isQuick, isSetForGroup, keepUnreadMs, rackTagsOf } from '../../config/config.ts'
import type { Clock, Env } from '../../env/env.ts'
import { MEMORY } from '../../limits/budgets.ts'
import { groupResource, type ImageChange, type MetadataImage, topicResource } from '../../metadata/image/image.ts'
import { NONE, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT, UNSTABLE_OFFSET_COMMIT } from '../../protocol/errors.ts'
import type { TxnMarker } from '../../protocol/txn-marker.ts'
import { fullHost } from '../../util/address.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import { CoordinatorRuntime, partitionOfKey, type Read, type ShardRequest } from '../runtime/coordinator-runtime.ts'
import type { RequestToken } from '../runtime/shard.ts'
import type { KindName } from './assigned/kinds.ts'
import type { AssignedSettings, Topics } from './assigned/types.ts'
import type { Heartbeat, ListedGroup } from './assigned-groups.ts'
import type { ConsumerSettings } from './consumer/types.ts'
import { isGone } from './existing-partitions.ts'
import { IdleGroups } from './idle-groups.ts'
import { mayTimeOut, Pace } from './pace.ts'
import { OFFSETS_TOPIC } from './records.ts'
import { Shard, type ShardSettings } from './shard.ts'
import type { StreamsSettings } from './streams/group.ts'

const MINUTE_MS = 60_000

/** The features with which a cluster allows groups with the consumer protocol, and streams groups. */
export const GROUP_VERSION = 'group.version'
export const STREAMS_VERSION = 'streams.version'

const keysOf = (kind: KindName) =>
  ({
    session: `${kind}.session.timeout.ms`,
    heartbeat: `${kind}.heartbeat.interval.ms`,
    assignment: `${kind}.assignment.interval.ms`,
    maxSize: `group.${kind}.max.size`,
  }) as const

/** The settings that each heartbeat reads. Their names are put together once: to look up a new string is slow. */
const KEYS = { consumer: keysOf('consumer'), share: keysOf('share'), streams: keysOf('streams') }

/** The fields that the answers to heartbeats of all kinds of groups have. */
interface HeartbeatAnswer {
  readonly errorCode?: number | undefined
  readonly heartbeatIntervalMs: number
}

export class GroupCoordinator {
  /** The broker reports to it which partitions it leads. */
  readonly runtime: CoordinatorRuntime<Shard>
  readonly idleGroups = new IdleGroups()
  readonly #clock: Clock
  readonly #pace = new Pace()
  readonly #config: () => Config
  readonly #image: () => MetadataImage
  #settings: { readonly of: Config; readonly settings: ShardSettings } | undefined
  /** Offset of the metadata with the last change of topics; undefined: none since the start. */
  #topicsVersion: number | undefined

  constructor(env: Env, o: { config: () => Config; image: () => MetadataImage; fail: (error: Error) => void }) {
    this.#clock = env.clock
    this.#config = o.config
    this.#image = o.image
    const memory = { heldBytes: 0, maxBytes: MEMORY.groupMembers.size }
    this.runtime = new CoordinatorRuntime(env, {
      topic: OFFSETS_TOPIC,
      kind: 'group',
      newShard: ({ log }) =>
        new Shard(() => this.#shardSettings(log.config.maxMessageBytes), memory, {
          topics: () => this.topics,
          settingsOf: groupId => this.#consumerSettings(groupId),
          shareSettingsOf: groupId => this.#assignedSettings('share', groupId),
          streamsSettingsOf: groupId => this.#streamsSettings(groupId),
        }),
      loaded: shard => shard.topicsDeleted((topic, topicId) => isGone(o.image(), topic, topicId)),
      maintenance: { intervalMs: () => o.config()['offsets.retention.check.interval.ms'], decide: (shard, at) => shard.expire(at) },
      fail: o.fail,
    })
  }

  /** To be called with every committed change, after the image has it. */
  applied(changes: readonly ImageChange[]): void {
    const isOfTopics = ({ type }: ImageChange) => type === 'topicCreated' || type === 'topicDeleted'
    if (changes.some(change => isOfTopics(change) || (change.type === 'partitionChanged' && change.previous === undefined)))
      this.#topicsVersion = this.#image().offset
    const gone = new Map<string, string>()
    for (const change of changes) if (change.type === 'topicDeleted') gone.set(change.topic.name, change.topic.topicId)
    if (gone.size === 0) return
    const isDeleted = (topic: string, topicId: string) => gone.has(topic) && (topicId === ZERO_UUID || topicId === gone.get(topic))
    this.runtime.decideAll(shard => shard.topicsDeleted(isDeleted))
  }

  /** Whether all nodes of the cluster know groups with the consumer protocol, and this broker serves them. */
  get allowsConsumerProtocol(): boolean {
    return (this.#image().features.get(GROUP_VERSION) ?? 0) > 0 && this.#serves('consumer')
  }

  /** Whether all nodes of the cluster know streams groups, and this broker serves them. */
  get allowsStreamsGroups(): boolean {
    return (this.#image().features.get(STREAMS_VERSION) ?? 0) > 0 && this.#serves('streams')
  }

  #serves(kind: KindName): boolean {
    return this.#config()['group.coordinator.rebalance.protocols'].includes(kind)
  }

  /** The topics of the cluster, as groups need them whose partitions the coordinator assigns. */
  get topics(): Topics {
    const { topics: byName, topicsById: byId, offset } = this.#image()
    this.#topicsVersion ??= offset
    return { version: this.#topicsVersion, byName, byId }
  }

  /** The partition of __consumer_offsets in which the group lives. Undefined: the topic does not exist yet. */
  partitionOf(groupId: string): number | undefined {
    const topic = this.#image().topics.get(OFFSETS_TOPIC)
    return topic === undefined ? undefined : partitionOfKey(groupId, topic.partitions.length)
  }

  /** Lets the shard of a group decide about a request. */
  ask<T>(groupId: string, o: ShardRequest<Shard, T>): T | Promise<T> {
    return this.runtime.ask(this.partitionOf(groupId), o)
  }

  /**
   * Gives the answer to a heartbeat the time until the next one (pace.ts). The configured interval stays if somebody has set it.
   * @param o.askedAt  when the shard was asked, as `Clock.now`
   * @param o.softwareName  only for the consumer protocol: the client's name in ApiVersions
   */
  paced<T extends HeartbeatAnswer>(
    { kind, body }: Heartbeat,
    answer: T,
    o: { askedAt: number; connectionId: number; softwareName?: string | undefined },
  ): T {
    const { groupId, memberId, memberEpoch } = body
    if (memberEpoch < 0) this.#pace.left(body)
    if (memberEpoch < 0 || answer.errorCode !== NONE || this.#keepsInterval(kind, groupId)) return answer
    const isWaiting = this.read(groupId, { read: shard => shard.assigned.isWaiting(groupId, memberId), refused: () => false })
    // No spread here: it would cost five times as much as all the rest.
    const { askedAt, connectionId } = o
    const beat = {
      askedAt,
      connectionId,
      groupId,
      memberId,
      isWaiting,
      answeredAt: this.#clock.now(),
      configuredMs: answer.heartbeatIntervalMs,
    }
    // Every member is noted, for `mayHaveMissedAnswer`.
    const heartbeatIntervalMs = this.#pace.next(beat)
    return mayTimeOut(o.softwareName) ? answer : { ...answer, heartbeatIntervalMs }
  }

  /** Whether a member with a short interval has come on a new connection, and so may have missed its last answer. */
  mayHaveMissedAnswer(member: { readonly groupId: string; readonly memberId: string }, connectionId: number): boolean {
    return this.#pace.hasReconnected(member, connectionId)
  }

  #keepsInterval(kind: KindName, groupId: string): boolean {
    const config = this.#config()
    const own = this.#image().configs.get(groupResource(groupId))
    return !isQuick(config) || isSetForGroup(config, own, KEYS[kind].heartbeat)
  }

  /** Reads durable state from the shard of a group. */
  read<T>(groupId: string, o: Read<Shard, T>): T {
    return this.runtime.read(this.partitionOf(groupId), o)
  }

  /** Reads when everything decided so far is durable. If that takes too long, the answer is `refused(UNSTABLE_OFFSET_COMMIT)`. */
  readStable<T>(groupId: string, { read, refused }: Read<Shard, T>): Promise<T> {
    return this.runtime.readStable(this.partitionOf(groupId), {
      read,
      refused: errorCode => refused(errorCode === REQUEST_TIMED_OUT ? UNSTABLE_OFFSET_COMMIT : errorCode),
      timeoutMs: this.#config()['offsets.commit.timeout.ms'],
    })
  }

  /**
   * Writes the marker that ends a transaction to a partition of __consumer_offsets. The offsets that were committed in it count from then
   * on, or are forgotten.
   * @returns NONE when the marker is durable, or the error for the transaction coordinator
   */
  async endTransaction(
    partition: number,
    { transactionVersion = 0, ...marker }: TxnMarker & { transactionVersion?: number },
  ): Promise<number> {
    return this.runtime.ask<number>(partition, {
      decide: (shard, request) => shard.endTransaction({ request, marker, transactionVersion }),
      refused: errorCode => (errorCode === NOT_COORDINATOR ? NOT_LEADER_OR_FOLLOWER : errorCode),
    })
  }

  /** All groups of this broker, or COORDINATOR_LOAD_IN_PROGRESS. */
  list(): ListedGroup[] | number {
    return this.runtime.readAll(shard => shard.list())
  }

  /** To be called when the client of a parked request has gone. */
  gone(groupId: string, request: RequestToken): void {
    this.runtime.clientGone(this.partitionOf(groupId), request, (shard, at) => shard.gone(groupId, request, at))
  }

  #assignedSettings(kind: KindName, groupId: string): AssignedSettings {
    const config = this.#config()
    const own = this.#image().configs.get(groupResource(groupId))
    const keys = KEYS[kind]
    return {
      sessionTimeoutMs: groupSetting(config, own, keys.session),
      heartbeatIntervalMs: groupSetting(config, own, keys.heartbeat),
      assignmentIntervalMs: groupSetting(config, own, keys.assignment),
      maxSize: config[keys.maxSize],
    }
  }

  #consumerSettings(groupId: string): ConsumerSettings {
    const config = this.#config()
    const policy = config['group.consumer.migration.policy'].toLowerCase()
    return {
      mayUpgrade: policy === 'bidirectional' || policy === 'upgrade',
      mayDowngrade: policy === 'bidirectional' || policy === 'downgrade',
      assignors: config['group.consumer.assignors'],
      ...this.#assignedSettings('consumer', groupId),
    }
  }

  #streamsSettings(groupId: string): StreamsSettings {
    const config = this.#config()
    const own = this.#image().configs.get(groupResource(groupId))
    return {
      initialDelayMs: groupSetting(config, own, 'streams.initial.rebalance.delay.ms'),
      standbyReplicas: groupSetting(config, own, 'streams.num.standby.replicas'),
      rackTags: rackTagsOf(config, own),
      ...this.#assignedSettings('streams', groupId),
    }
  }

  #shardSettings(maxRecordBytes: number): ShardSettings {
    const config = this.#config()
    if (this.#settings?.of !== config || this.#settings.settings.maxRecordBytes !== maxRecordBytes) {
      const settings: ShardSettings = {
        minSessionTimeoutMs: config['group.min.session.timeout.ms'],
        maxSessionTimeoutMs: config['group.max.session.timeout.ms'],
        maxSize: config['group.max.size'],
        initialRebalanceDelayMs: config['group.initial.rebalance.delay.ms'],
        maxRecordBytes,
        metadataMaxBytes: config['offset.metadata.max.bytes'],
        commitTimeoutMs: config['offsets.commit.timeout.ms'],
        retentionMs: config['offsets.retention.minutes'] * MINUTE_MS,
        keepUnreadMsOf: topic => keepUnreadMs(config, { topic: this.#image().configs.get(topicResource(topic)) }),
      }
      this.#settings = { of: config, settings }
    }
    return this.#settings.settings
  }
}

/** The address of a client as DescribeGroups shows it: `/127.0.0.1`, in the form of Java's InetAddress without a host name. */
export function clientHostOf(address: string): string {
  return `/${fullHost(address)}`
}
