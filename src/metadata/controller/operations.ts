// Every operation of the metadata controller, one row each. The controller, the router and the messages between nodes derive from this
// table. To add one: its messages, its decide function (src/metadata/decide), and a row with the next free number.
import { DeleteTopics } from '../../protocol/api/20-delete-topics.ts'
import { CreateAcls } from '../../protocol/api/30-create-acls.ts'
import { DeleteAcls } from '../../protocol/api/31-delete-acls.ts'
import { AlterConfigs } from '../../protocol/api/33-alter-configs.ts'
import { CreatePartitions } from '../../protocol/api/37-create-partitions.ts'
import { ElectLeaders } from '../../protocol/api/43-elect-leaders.ts'
import { IncrementalAlterConfigs } from '../../protocol/api/44-incremental-alter-configs.ts'
import { AlterPartitionReassignments } from '../../protocol/api/45-alter-partition-reassignments.ts'
import { AlterClientQuotas } from '../../protocol/api/49-alter-client-quotas.ts'
import { AlterUserScramCredentials } from '../../protocol/api/51-alter-user-scram-credentials.ts'
import { DescribeQuorum } from '../../protocol/api/55-describe-quorum.ts'
import { UpdateFeatures } from '../../protocol/api/57-update-features.ts'
import { AddRaftVoter } from '../../protocol/api/80-add-raft-voter.ts'
import { RemoveRaftVoter } from '../../protocol/api/81-remove-raft-voter.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import type { VoterChange } from '../../raft/core/membership.ts'
import { decideCreateAcls, decideDeleteAcls } from '../decide/access/acls.ts'
import { decideAlterClientQuotas } from '../decide/access/client-quotas.ts'
import { decideAlterUserScramCredentials } from '../decide/access/scram-credentials.ts'
import {
  decideFenceBroker,
  decideRegisterBroker,
  decideReportOldLeader,
  decideRuinReplica,
  decideUnregisterBroker,
  decideYieldLeadership,
} from '../decide/brokers.ts'
import { decideAlterConfigs, decideIncrementalAlterConfigs } from '../decide/configs.ts'
import type { ApiError, Decision } from '../decide/decision.ts'
import { decideElectLeaders } from '../decide/elections.ts'
import { decideUpdateFeatures } from '../decide/features.ts'
import { decideAlterPartition } from '../decide/isr-changes.ts'
import { decideCreatePartitions } from '../decide/new-partitions.ts'
import { decideAllocateProducerIds } from '../decide/producer-ids.ts'
import { decideAlterPartitionReassignments } from '../decide/reassignments.ts'
import { decideCreateTopics, decideDeleteTopics } from '../decide/topics.ts'
import { additionOf, removalOf } from '../decide/voter-changes.ts'
import type { MetadataImage } from '../image/image.ts'
import type { ControllerContext } from './context.ts'
import { answerHeartbeat } from './heartbeats.ts'
import * as messages from './operation-messages.ts'
import { messagesOfApi, messagesOfVoterChange, type OperationMessages } from './operation-messages.ts'
import { describeQuorum } from './quorum-state.ts'

export interface OperationResult<T> {
  readonly response: T
  /** End of the metadata log that the response depends on. A node that has applied the log up to here sees what was decided. */
  readonly offset: number
}

/** Reads the image, which holds the controller's pending decisions too. It changes nothing: the controller applies the records. */
export type Decide<Request, Response> = (image: MetadataImage, request: Request, context: ControllerContext) => Decision<Response>

/** A change of the quorum's voters is no metadata record: the quorum carries it out, one at a time. */
export type ChooseVoterChange<Request> = (image: MetadataImage, request: Request, context: ControllerContext) => VoterChange | ApiError

export interface Operation<Request, Response> {
  /** Names the operation in messages between nodes. It never changes, and is never given to another operation. */
  readonly number: number
  readonly messages: OperationMessages
  /** Space that the disk of the controller's node must have left. `none`: the operation is never refused for a full disk. */
  readonly needsDiskSpace: NeededSpace
  /** About the most records that a request can lead to. Missing: few. */
  readonly recordCountOf?: (request: Request) => number
  readonly carriedOutBy: { readonly decide: Decide<Request, Response> } | { readonly changeVoters: ChooseVoterChange<Request> }
}

/** `toDelete` is little, because the operation frees space. */
export type NeededSpace = 'none' | 'toDelete' | 'toChange'

export const OPERATIONS = {
  // number, messages, disk space, decide function
  createTopics: large(row(1, messages.CREATE_TOPICS, 'toChange', decideCreateTopics), ({ topics }) =>
    topics.reduce((sum, { numPartitions, assignments }) => sum + Math.max(1, numPartitions, assignments.length), 0),
  ),
  deleteTopics: row(2, messagesOfApi(DeleteTopics), 'toDelete', decideDeleteTopics),
  createPartitions: large(row(3, messagesOfApi(CreatePartitions), 'toChange', decideCreatePartitions), ({ topics }) =>
    topics.reduce((sum, { count }) => sum + count, 0),
  ),
  incrementalAlterConfigs: row(4, messagesOfApi(IncrementalAlterConfigs), 'toChange', decideIncrementalAlterConfigs),
  alterConfigs: row(5, messagesOfApi(AlterConfigs), 'toChange', decideAlterConfigs),
  electLeaders: row(6, messagesOfApi(ElectLeaders), 'none', decideElectLeaders),
  updateFeatures: row(7, messagesOfApi(UpdateFeatures), 'toChange', (image, request: RequestOf<typeof UpdateFeatures>, context) =>
    decideUpdateFeatures(image, request, context, context.formatsOfVoters()),
  ),
  /** Decides nothing: only the leader of the quorum knows how far each replica is. */
  describeQuorum: row(8, messagesOfApi(DescribeQuorum), 'none', (image, request: RequestOf<typeof DescribeQuorum>, context) => ({
    records: [],
    response: describeQuorum(image, request, context),
    // It must also tell of a quorum that cannot commit.
    holdsFromOffset: 0,
  })),
  /** The leader of partitions changes their in-sync sets. It learns from the metadata log what is in force. */
  alterPartition: row(9, messages.ALTER_PARTITION, 'none', decideAlterPartition),
  /** Every registered broker sends one each broker.heartbeat.interval.ms. */
  heartbeat: row(10, messages.HEARTBEAT, 'none', answerHeartbeat),
  /** A broker found one of its logs damaged while it ran. */
  ruinReplica: row(11, messages.RUIN_REPLICA, 'none', decideRuinReplica),
  registerBroker: row(12, messages.REGISTER_BROKER, 'none', decideRegisterBroker),
  fenceBroker: row(13, messages.FENCE_BROKER, 'none', decideFenceBroker),
  unregisterBroker: row(14, messages.UNREGISTER_BROKER, 'none', (image, { brokerId }: { readonly brokerId: number }, context) =>
    decideUnregisterBroker(image, brokerId, context),
  ),
  /** Needs little space: it is one record for 1,000 producers, and without it none can start, whichever disk they write to. */
  allocateProducerIds: row(15, messages.ALLOCATE_PRODUCER_IDS, 'toDelete', decideAllocateProducerIds),
  /** Moves replicas off a full disk, so it needs little space. */
  alterPartitionReassignments: row(20, messagesOfApi(AlterPartitionReassignments), 'toDelete', decideAlterPartitionReassignments),
  addVoter: voterRow(21, messagesOfVoterChange('addVoter', AddRaftVoter), 'toChange', additionOf),
  /** Lets a node with a full disk go. */
  removeVoter: voterRow(22, messagesOfVoterChange('removeVoter', RemoveRaftVoter), 'none', removalOf),
  /** A follower has acknowledged records that its leader does not have. A controller of an older release may answer UNSUPPORTED_VERSION. */
  reportOldLeader: row(23, messages.REPORT_OLD_LEADER, 'none', decideReportOldLeader),
  /** The leader's disk has no space for opening its log. A controller of an older release may answer UNSUPPORTED_VERSION. */
  yieldLeadership: row(24, messages.YIELD_LEADERSHIP, 'none', decideYieldLeadership),
  createAcls: row(25, messagesOfApi(CreateAcls), 'toChange', decideCreateAcls),
  deleteAcls: row(26, messagesOfApi(DeleteAcls), 'toDelete', decideDeleteAcls),
  alterClientQuotas: row(27, messagesOfApi(AlterClientQuotas), 'toChange', decideAlterClientQuotas),
  alterUserScramCredentials: row(29, messagesOfApi(AlterUserScramCredentials), 'toChange', decideAlterUserScramCredentials),
  /**
   * Decides nothing. The offset of the answer covers every change that any controller had committed before the request, whatever the
   * clocks say. A controller of an older release answers UNSUPPORTED_VERSION.
   */
  confirmMetadata: row(30, messages.CONFIRM_METADATA, 'none', (_image, _request: { readonly timeoutMs?: number }) => ({
    records: [],
    response: {},
    // No broker knows a decision that is not committed. With slow disks, the wait for one would outlast the request.
    holdsFromOffset: 0,
  })),
} as const

export type OperationName = keyof typeof OPERATIONS
export const OPERATION_NAMES = Object.keys(OPERATIONS) as OperationName[]

/**
 * The controller as brokers see it, on this node or another one. Requests and responses are plain data; an expected failure is an error
 * code in the response. Rejects with KafkaError NOT_CONTROLLER when the controller is not here, or stopped being here before its decision
 * was committed; the decision may have been committed all the same. The router tries again until its deadline and then rejects with
 * REQUEST_TIMED_OUT. So every operation must be safe to repeat. One whose second attempt fails on the first needs a row in repeats.ts.
 */
export type ControllerOperations = {
  readonly [Name in OperationName]: (typeof OPERATIONS)[Name] extends Operation<infer Request, infer Response>
    ? (request: Request) => Promise<OperationResult<Response>>
    : never
}

/** One function for each operation, all of them carried out by `perform`. */
export function operationsBy(perform: (name: OperationName, request: unknown) => Promise<OperationResult<unknown>>): ControllerOperations {
  const operations = OPERATION_NAMES.map(name => [name, (request: unknown) => perform(name, request)])
  return Object.fromEntries(operations) as ControllerOperations
}

function row<Request, Response>(
  number: number,
  operationMessages: OperationMessages,
  needsDiskSpace: NeededSpace,
  decide: Decide<Request, Response>,
): Operation<Request, Response> {
  return { number, messages: operationMessages, needsDiskSpace, carriedOutBy: { decide } }
}

function voterRow<Request>(
  number: number,
  operationMessages: OperationMessages,
  needsDiskSpace: NeededSpace,
  changeVoters: ChooseVoterChange<Request>,
): Operation<Request, ApiError> {
  return { number, messages: operationMessages, needsDiskSpace, carriedOutBy: { changeVoters } }
}

function large<Request, Response>(
  operation: Operation<Request, Response>,
  recordCountOf: (request: Request) => number,
): Operation<Request, Response> {
  return { ...operation, recordCountOf }
}
