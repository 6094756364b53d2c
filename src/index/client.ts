/**
 * The package `ottla/client`: connects to any Kafka cluster. It is the client of `ottla` without the broker, so it loads faster.
 * @module ottla/client
 */

export type { Acl, AclAdmin, AclFilter, NewAcl } from '../client/admin/access/acls.ts'
export type { ClientQuota, QuotaAdmin, QuotaChange, QuotaTarget } from '../client/admin/access/quotas.ts'
export type { NewUser, UserAdmin, UserDescription, UserMechanism } from '../client/admin/access/users.ts'
export type { Admin, AdminOptions } from '../client/admin/admin.ts'
export type {
  BrokerDescription,
  ClusterDescription,
  LogDescription,
  LogDirDescription,
  QuorumDescription,
  QuorumReplica,
  RaftVoter,
} from '../client/admin/cluster.ts'
export type { ConfigDescription, ConfigEntry, ConfigResource, ConfigUpdate } from '../client/admin/configs.ts'
export type { DeletedRecords, RecordsToDelete } from '../client/admin/delete-records.ts'
export type { Election, ElectionType } from '../client/admin/elections.ts'
export type { FeatureDescription } from '../client/admin/features.ts'
export type { GroupDescription, GroupFilter, GroupListing, GroupMemberDescription, GroupState } from '../client/admin/groups/groups.ts'
export type { OngoingReassignment, Reassignment, ReassignmentResult } from '../client/admin/reassignments.ts'
export type { CreatedTopic, NewTopic, PartitionDescription, TopicDescription, TopicListing } from '../client/admin/topics.ts'
export type {
  OpenTransaction,
  TransactionAdmin,
  TransactionDescription,
  TransactionFilter,
  TransactionListing,
  TransactionState,
} from '../client/admin/transactions.ts'
export type { Connectivity } from '../client/cluster/reachability.ts'
export type { WaitOptions } from '../client/cluster/signal.ts'
export type { Assignment, ConsumedRecord, Consumer, ConsumerGroupMetadata, TopicPartition } from '../client/consumer/consumer.ts'
export type { AutoOffsetReset } from '../client/consumer/fetch-state.ts'
export type { FoundOffset, IsolationLevel, OffsetSpec } from '../client/consumer/offsets.ts'
export type { AssignorName } from '../client/group/assignors.ts'
export type { CommittedOffset, OffsetToCommit } from '../client/group/offsets.ts'
export type { RebalanceListener } from '../client/group/session.ts'
export type {
  AdminSettings,
  Compression,
  ConsumerSettings,
  GroupSettings,
  KafkaSettings,
  ProducerSettings,
  ShareConsumerSettings,
} from '../client/kafka.ts'
export type { ClientEvent, ClientEvents, GroupEvent, Outcome } from '../client/observing/events.ts'
export type { PartitionChoice, Partitioner } from '../client/producer/partitioner.ts'
export type { DeliveredRecord, Producer, ProducerRecord } from '../client/producer/producer.ts'
export type { Transaction } from '../client/producer/transaction.ts'
export type { RunOptions, RunSettings } from '../client/run/run.ts'
export type { BearerToken, SaslOptions } from '../client/sasl.ts'
export type { SharedRecord } from '../client/share/acquired.ts'
export type { ShareConsumer } from '../client/share/share-consumer.ts'
export type { ShareRunOptions } from '../client/share/share-run.ts'
export type { Pem, TlsOptions } from '../client/tls.ts'
export {
  bytes,
  confluent,
  type Format,
  json,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
  text,
} from '../client/topic/formats.ts'
export { DecodeError, type TopicFormats, type TypedInput, type TypedRecord, type TypedTopic } from '../client/topic/topic.ts'
export type { Env, Logger, LogLevel } from '../env/env.ts'
export { EnvError } from '../env/env.ts'
export { type ClientCredentialsOptions, clientCredentials } from '../env/real/tokens/client-credentials.ts'
export { KafkaError } from '../protocol/errors.ts'
export type { RecordHeader } from '../protocol/records.ts'
export { Kafka, type KafkaOptions } from './kafka.ts'
