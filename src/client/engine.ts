// The engine of the client, as the public classes and `ottla/kafkajs` see it.

export { askMetadata, reachAny } from './engine/cluster/ask-metadata.ts'
export { Cluster, type ClusterOptions } from './engine/cluster/cluster.ts'
export {
  type BrokerEndpoint,
  leaderOf,
  type MetadataAnswer,
  type PartitionMetadata,
  type TopicMetadata,
} from './engine/cluster/metadata.ts'
export {
  ANSWER_MARGIN_MS,
  asFailure,
  connectedInTime,
  Deadline,
  type Hold,
  inTime,
  mayWorkLater,
  refusal,
  retrying,
} from './engine/cluster/operation.ts'
export { Reachability } from './engine/cluster/reachability.ts'
export { UNKNOWN_GRACE_MS } from './engine/cluster/retry.ts'
export { ASSIGNORS, type CustomAssignor } from './engine/group/assignors.ts'
export { GroupCoordinator } from './engine/group/coordinator.ts'
export type { Group } from './engine/group/group.ts'
export { commitOffsets, fetchCommitted, OUTSIDER } from './engine/group/offsets.ts'
export type { GroupOptions } from './engine/group/session.ts'
export type { Answer, Position } from './engine/reading/fetch-state.ts'
export type { MakeRecord } from './engine/reading/fetched-records.ts'
export { lookUpOffsets, lookUpPositions } from './engine/reading/offsets.ts'
export { OwnCalls } from './engine/reading/own-calls.ts'
export type { ReadingOptions, Running } from './engine/reading/reading.ts'
export { type ReaderOptions, RecordReader } from './engine/record-reader.ts'
export { RecordSender, type RecordSenderOptions } from './engine/record-sender.ts'
export { REMEMBERED_BATCHES } from './engine/sender/accumulator.ts'
export { type Identity, patienceOf, TransactionSession, type TransactionSettings } from './engine/sender/transaction-session.ts'
