// The public names of the client library. `ottla/client` exports them all, and other parts of Ottla import them from here.

export type { TopicPartition } from '../protocol/assignment/topic-partition.ts'
export type { Acl, AclFilter, NewAcl } from './admin/access/acls.ts'
export type { ClientQuota, QuotaChange, QuotaTarget } from './admin/access/quotas.ts'
export type { NewUser, RemoveUserOptions, UserDescription, UserMechanism } from './admin/access/users.ts'
export type { Admin } from './admin/admin.ts'
export type { AdminOptions, ChangeOptions } from './admin/call.ts'
export type {
  BrokerDescription,
  ClusterDescription,
  DescribeClusterOptions,
  LogDescription,
  LogDirDescription,
  QuorumDescription,
  QuorumReplica,
  RaftVoter,
} from './admin/cluster.ts'
export type { ConfigDescription, ConfigEntry, ConfigResource, ConfigUpdate } from './admin/configs.ts'
export type { Election, ElectionType } from './admin/elections.ts'
export type { FeatureDescription } from './admin/features.ts'
export type { AclAdmin, QuotaAdmin, TransactionAdmin, UserAdmin } from './admin/former-names.ts'
export type {
  GroupDescription,
  GroupFilter,
  GroupListing,
  GroupMemberDescription,
  GroupState,
  ListGroupOffsetsOptions,
} from './admin/groups/groups.ts'
export type { OngoingReassignment, Reassignment, ReassignmentResult } from './admin/reassignments.ts'
export type { DeletedRecords, ListOffsetsOptions, OffsetQuery, RecordsToDelete } from './admin/records.ts'
export type {
  CreatedTopic,
  ListTopicsOptions,
  NewPartitions,
  NewTopic,
  PartitionDescription,
  TopicDescription,
  TopicListing,
} from './admin/topics.ts'
export type {
  HangingTransaction,
  OpenTransaction,
  ProducerIdentifier,
  TransactionDescription,
  TransactionFilter,
  TransactionListing,
  TransactionState,
} from './admin/transactions.ts'
export type { PollOptions } from './consumer/arguments.ts'
export type { Assignment, Consumer } from './consumer/consumer.ts'
export type { Connectivity } from './engine/cluster/reachability.ts'
export type { AssignorName } from './engine/group/assignors.ts'
export type { ConsumerGroupMetadata } from './engine/group/group.ts'
export type { CommittedOffset, OffsetToCommit } from './engine/group/offsets.ts'
export type { RebalanceListener } from './engine/group/session.ts'
export type { AutoOffsetReset } from './engine/reading/fetch-state.ts'
export type { ConsumedRecord } from './engine/reading/fetched-records.ts'
export type { FoundOffset, IsolationLevel, OffsetSpec, TierSpec } from './engine/reading/offsets.ts'
export type { DeliveredRecord } from './engine/sender/accumulator.ts'
export type { PartitionChoice, Partitioner } from './engine/sender/partitioner.ts'
export type { Transaction } from './engine/sender/transaction.ts'
export type { SharedRecord } from './engine/share-group/acquired.ts'
export type { CloseOptions } from './input.ts'
export type {
  AdminSettings,
  Compression,
  ConsumerSettings,
  GroupSettings,
  KafkaSettings,
  ProducerSettings,
  ShareConsumerSettings,
} from './kafka.ts'
export type { ClientEvent, ClientEvents, GroupEvent, Outcome } from './observing/events.ts'
export type { Producer } from './producer/producer.ts'
export type { ProducerRecord } from './record-input.ts'
export type { RunOptions, RunSettings, ShareRunOptions } from './run/options.ts'
export type { BearerToken, SaslOptions } from './sasl.ts'
export type { ShareConsumer } from './share-consumer/share-consumer.ts'
export type { WaitOptions } from './signal.ts'
export type { Pem, TlsOptions } from './tls.ts'
export {
  bytes,
  confluent,
  type Format,
  json,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
  text,
} from './topic/formats.ts'
export { DecodeError, type TopicFormats, type TypedInput, type TypedRecord, type TypedTopic } from './topic/topic.ts'
