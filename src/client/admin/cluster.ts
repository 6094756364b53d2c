// Requests of the admin client about the cluster itself: the metadata quorum, brokers (fenced ones too) and log directories.
// Facts: KIP-595, KIP-836 and KIP-853 (DescribeQuorum; every broker forwards it to the leader of the metadata log), KIP-700 and KIP-1073
// (DescribeCluster, fenced brokers from version 2 on), KIP-113 and KIP-827 (DescribeLogDirs, which asks one broker at a time).

import { type DemotionReport, type NodeReport, olderRelease, type ProgressReport } from '../../metrics/node-report.ts'
import type { Connection } from '../../net/kafka/connection.ts'
import { DescribeLogDirs } from '../../protocol/api/35-describe-log-dirs.ts'
import { DescribeQuorum } from '../../protocol/api/55-describe-quorum.ts'
import { DescribeCluster } from '../../protocol/api/60-describe-cluster.ts'
import { UnregisterBroker } from '../../protocol/api/64-unregister-broker.ts'
import { AddRaftVoter } from '../../protocol/api/80-add-raft-voter.ts'
import { RemoveRaftVoter } from '../../protocol/api/81-remove-raft-voter.ts'
import { KafkaError, NONE, UNKNOWN_SERVER_ERROR, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import type { ResponseOut } from '../../protocol/schema.ts'
import { type Given, option } from '../../util/input/options.ts'
import { flag } from '../../util/input/shape.ts'
import { type Uuid, ZERO_UUID } from '../../util/uuid.ts'
import { type BrokerEndpoint, refusal } from '../engine.ts'
import type { Arguments } from './arguments.ts'
import { type AdminCall, type AdminOptions, askAny, askBroker, askController, metadataOf } from './call.ts'
import { askForFeatures } from './features.ts'

/** The metadata quorum: its leader, and how far each node has followed the metadata log. */
export interface QuorumDescription {
  /** Node id of the leader of the metadata log; -1 if there is none at the moment. */
  readonly leaderId: number
  readonly leaderEpoch: number
  /** End offset, exclusive, of the part of the metadata log that a majority of the voters has. */
  readonly highWatermark: number
  /** Nodes that vote, the leader among them. */
  readonly voters: readonly QuorumReplica[]
  /** Nodes that follow the metadata log without a vote. */
  readonly observers: readonly QuorumReplica[]
  /**
   * Nodes whose clock is wrong. `offsetMs` is how far the clock is ahead of the other nodes' clocks, in milliseconds;
   * negative if it is behind. Always empty from Apache Kafka.
   */
  readonly clocksOff: readonly { readonly nodeId: number; readonly offsetMs: number }[]
}

/** How far one node has followed the metadata log. */
export interface QuorumReplica {
  readonly nodeId: number
  /** Id of the node's data directory; null if the leader does not know it. */
  readonly directoryId: Uuid | null
  /** End offset, exclusive, of the node's copy of the metadata log; -1 if not known. */
  readonly logEndOffset: number
  /**
   * Time of the node's last fetch by the leader's clock, in milliseconds since 1970; -1 if not known.
   * For the leader itself: the time of the answer.
   */
  readonly lastFetchTimestamp: number
  /** Last time the node had the whole log, by the leader's clock, in milliseconds since 1970; -1 if not known. */
  readonly lastCaughtUpTimestamp: number
}

/** A registered broker and its address for clients. */
export interface BrokerDescription extends BrokerEndpoint {
  /** True if the broker is registered but out of service: its process has stopped or does not answer, or it has just started. */
  readonly isFenced: boolean
}

/** The cluster's id, controller and brokers. */
export interface ClusterDescription {
  /** Null if the brokers do not report it. */
  readonly clusterId: string | null
  /** Node id of the broker to which changes are sent; -1 if not known. */
  readonly controllerId: number
  /** Sorted by node id. */
  readonly brokers: readonly BrokerDescription[]
}

/** One log directory of a broker. */
export interface LogDirDescription {
  /** Absolute path on the broker's machine. */
  readonly path: string
  /** Why the directory cannot be used; undefined if it works. */
  readonly error: KafkaError | undefined
  /** Size in bytes of the file system that holds the directory; -1 if the broker does not report it. */
  readonly totalBytes: number
  /** Free bytes on that file system; -1 if the broker does not report them. */
  readonly usableBytes: number
  readonly partitions: readonly LogDescription[]
}

/** One broker's log of a partition. */
export interface LogDescription {
  readonly topic: string
  readonly partition: number
  /** Size of its files in bytes. */
  readonly sizeBytes: number
  /** Number of records by which this log is behind the partition's high watermark. */
  readonly offsetLag: number
  /** True if the log is being moved into this directory from another directory of the same broker. */
  readonly isFuture: boolean
}

export const DESCRIBE_CLUSTER_OPTIONS = {
  /** True: also list brokers that are registered but out of service. Needs Ottla or Apache Kafka 4.0. Default: false. */
  includeFencedBrokers: option(flag, false),
}

/** Options of `describeCluster`. */
export interface DescribeClusterOptions extends AdminOptions, Given<typeof DESCRIBE_CLUSTER_OPTIONS> {}

export async function describeCluster(call: AdminCall, { options }: Arguments<'describeCluster'>): Promise<ClusterDescription> {
  const { clusterId, controllerId, brokers } = await metadataOf(call, [])
  const fenced = options.includeFencedBrokers ? (await askAny(call, askForUnhealthyBrokers))?.fenced : undefined
  const live = brokers.map(({ nodeId, host, port, rack }) => ({ nodeId, host, port, rack, isFenced: false }))
  const gone = (fenced ?? []).filter(({ nodeId }) => !brokers.some(broker => broker.nodeId === nodeId))
  return { clusterId, controllerId, brokers: [...live, ...gone].sort((a, b) => a.nodeId - b.nodeId) }
}

export function describeMetadataQuorum(call: AdminCall): Promise<QuorumDescription> {
  return askAny(call, askForQuorum)
}

export function addRaftVoter(call: AdminCall, { voter }: Arguments<'addRaftVoter'>): Promise<void> {
  return askAny(call, (connection, ask) => askToChangeVoters(connection, { type: 'add', voter }, ask))
}

export function removeRaftVoter(call: AdminCall, { voter }: Arguments<'removeRaftVoter'>): Promise<void> {
  return askAny(call, (connection, ask) => askToChangeVoters(connection, { type: 'remove', voter }, ask))
}

export function describeLogDirs(call: AdminCall, { brokerId }: Arguments<'describeLogDirs'>): Promise<LogDirDescription[]> {
  return askBroker(call, brokerId, askForLogDirs)
}

export function describeNode(call: AdminCall, { brokerId }: Arguments<'describeNode'>): Promise<NodeReport | undefined> {
  return askBroker(call, brokerId, (connection, ask) => askForNodeReport(connection, brokerId, ask))
}

export function unregisterBroker(call: AdminCall, { brokerId }: Arguments<'unregisterBroker'>): Promise<void> {
  return askController(call, async (connection, ask) => {
    const answer = await connection.request(UnregisterBroker, { brokerId }, ask)
    if (answer.errorCode !== NONE) throw refusal(answer.errorCode, `broker ${brokerId}`, answer.errorMessage)
  })
}

const METADATA_TOPIC = '__cluster_metadata'
const FIRST_VERSION_WITH_FENCED = 2

interface AskOptions {
  readonly timeoutMs: number
}

/**
 * Sends DescribeQuorum.
 * @throws KafkaError NOT_LEADER_OR_FOLLOWER while there is no leader; UNSUPPORTED_VERSION if the broker has no metadata quorum
 */
export async function askForQuorum(connection: Connection, options: AskOptions): Promise<QuorumDescription> {
  if (connection.versionOf(DescribeQuorum) === undefined)
    throw new KafkaError(UNSUPPORTED_VERSION, 'the broker has no metadata quorum: it does not run in KRaft mode')
  const request = { topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }] }
  const answer = await connection.request(DescribeQuorum, request, options)
  const partition = answer.topics[0]?.partitions[0]
  const [errorCode, message] =
    answer.errorCode !== NONE ? [answer.errorCode, answer.errorMessage] : [partition?.errorCode, partition?.errorMessage]
  if (partition === undefined || errorCode !== NONE)
    throw refusal(errorCode ?? UNKNOWN_SERVER_ERROR, 'the metadata quorum', (message ?? '') === '' ? null : message!)
  const { leaderId, leaderEpoch, highWatermark } = partition
  return {
    leaderId,
    leaderEpoch,
    highWatermark,
    voters: partition.currentVoters.map(quorumReplica),
    observers: partition.observers.map(quorumReplica),
    clocksOff: answer.clocksOff,
  }
}

/**
 * A voter of the metadata quorum.
 * The directory id makes sure that only this copy of the node's data votes: a node with an empty disk is another voter.
 */
export interface RaftVoter {
  readonly nodeId: number
  /** Id of the data directory, as `describeMetadataQuorum` returns it. */
  readonly directoryId: Uuid
}

/**
 * Sends AddRaftVoter or RemoveRaftVoter.
 * @throws KafkaError with the code with which the leader of the metadata log refuses the change
 */
async function askToChangeVoters(
  connection: Connection,
  { type, voter }: { readonly type: 'add' | 'remove'; readonly voter: RaftVoter },
  options: AskOptions,
): Promise<void> {
  if (connection.versionOf(RemoveRaftVoter) === undefined)
    throw new KafkaError(UNSUPPORTED_VERSION, 'the broker cannot change the voters of its metadata quorum')
  const request = { clusterId: null, voterId: voter.nodeId, voterDirectoryId: voter.directoryId }
  const { errorCode, errorMessage } =
    type === 'remove'
      ? await connection.request(RemoveRaftVoter, request, options)
      : await connection.request(AddRaftVoter, { ...request, timeoutMs: options.timeoutMs, listeners: [] }, options)
  if (errorCode !== NONE) throw refusal(errorCode, `voter ${voter.nodeId}`, errorMessage)
}

type ReplicaState = ResponseOut<typeof DescribeQuorum>['topics'][number]['partitions'][number]['observers'][number]

function quorumReplica({ replicaId, replicaDirectoryId, logEndOffset, ...times }: ReplicaState): QuorumReplica {
  const known = (replicaDirectoryId ?? ZERO_UUID) !== ZERO_UUID
  return { nodeId: replicaId, directoryId: known ? replicaDirectoryId : null, logEndOffset, ...times }
}

/** The brokers that Metadata does not tell about. */
export interface UnhealthyBrokers {
  readonly fenced: readonly BrokerDescription[]
  /** Always empty from Apache Kafka. */
  readonly demotions: readonly DemotionReport[]
  /** About the responding broker; undefined from Apache Kafka and releases up to 0.5.0. */
  readonly progress: ProgressReport | undefined
}

/** Returns undefined if the broker is too old to report them. */
export async function askForUnhealthyBrokers(connection: Connection, options: AskOptions): Promise<UnhealthyBrokers | undefined> {
  if ((connection.versionOf(DescribeCluster) ?? 0) < FIRST_VERSION_WITH_FENCED) return undefined
  const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true, wantsDemotions: true, wantsProgress: true }
  const answer = await connection.request(DescribeCluster, request, options)
  if (answer.errorCode !== NONE) throw refusal(answer.errorCode, 'the cluster', answer.errorMessage)
  const fenced = answer.brokers.flatMap(({ brokerId: nodeId, host, port, rack, isFenced }) =>
    isFenced ? [{ nodeId, host, port, rack, isFenced }] : [],
  )
  return { fenced, demotions: answer.demotions, progress: answer.progress[0] }
}

/** Returns the log directories of the broker at the other end of the connection, with all their logs. */
async function askForLogDirs(connection: Connection, options: AskOptions): Promise<LogDirDescription[]> {
  const answer = await connection.request(DescribeLogDirs, { topics: null }, options)
  if (answer.errorCode !== NONE) throw refusal(answer.errorCode, 'the log directories', null)
  return answer.results.map(({ errorCode, logDir, topics, totalBytes, usableBytes }) => ({
    path: logDir,
    error: errorCode === NONE ? undefined : refusal(errorCode, logDir, null),
    totalBytes,
    usableBytes,
    partitions: topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => ({
        topic: name,
        partition: partitionIndex,
        sizeBytes: partitionSize,
        offsetLag,
        isFuture: isFutureKey,
      })),
    ),
  }))
}

/** Returns the report of the broker at the other end of the connection; undefined if it is not Ottla. */
export async function askForNodeReport(connection: Connection, nodeId: number, options: AskOptions): Promise<NodeReport | undefined> {
  const { errorCode, reports } = await connection.request(DescribeLogDirs, { topics: [], wantsReport: true }, options)
  if (errorCode !== NONE) throw refusal(errorCode, 'the node', null)
  if (reports.length > 0) return reports[0]
  const formats = (await askForFeatures(connection, options)).find(({ name }) => name === 'ottla.version')
  return (
    formats && {
      releases: [{ nodeId, release: olderRelease(formats.maxLevel) }],
      slowFlushMs: 0,
      certificates: [],
      setAsideBytes: 0,
      diskBudgets: [],
      archives: [],
    }
  )
}
