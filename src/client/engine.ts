// The engine of the client: all that it offers. The public classes stand on this list, and so do `ottla/kafkajs` and the schema registry.
// `ottla/kafkajs` may use this list, the public types (api.ts), and `Kafka.openCluster` (kafka.ts) for its connections; nothing else.
// No other file imports from engine/, except that api.ts takes public types from there (test/tidy.test.ts).
// If a user needs more, give one of these classes the operation, and do not export its parts.

// Connections and metadata, and requests with retries: to any broker, to the leaders of partitions, to a coordinator.

export { askMetadata } from './engine/cluster/ask-metadata.ts'
export { Cluster, type ClusterOptions } from './engine/cluster/cluster.ts'
export { GroupCoordinator } from './engine/group/coordinator.ts'
export { lookUpOffsets, lookUpPositions, NAMED_SPECS } from './engine/reading/offsets.ts'

// Reading, alone or in a group; reading in a share group; writing.

export { type FetchedBatches, fetchBatches, recordsIn, sizeOfRecords } from './engine/reading/single-fetch.ts'
export { type ReaderOptions, RecordReader } from './engine/record-reader.ts'
export { RecordSender, type RecordSenderOptions } from './engine/record-sender.ts'
export { type Identity, stepTimeoutMs, TransactionSession, type TransactionSettings } from './engine/sender/transaction-session.ts'
export { ShareReader } from './engine/share-reader.ts'

// Time limits and errors of requests, and the test for calls that must not wait for themselves.

export { ANSWER_MARGIN_MS, asFailure, Deadline, type Hold, mayWorkLater, refusal } from './engine/cluster/operation.ts'
export { backoffMs, coordinatorIsAway, UNKNOWN_GRACE_MS } from './engine/cluster/retry.ts'
export { OwnCalls } from './engine/reading/own-calls.ts'

// Parts of the options of these classes.

export { Reachability } from './engine/cluster/reachability.ts'
export { ASSIGNORS, type CustomAssignor } from './engine/group/assignors.ts'
export { REMEMBERED_BATCHES } from './engine/sender/accumulator.ts'

// Types of their parameters and results.

export type { BrokerEndpoint, MetadataAnswer, PartitionMetadata, TopicMetadata } from './engine/cluster/metadata.ts'
export { lostMeanwhile } from './engine/group/commits.ts'
export type { Group } from './engine/group/group.ts'
export type { GroupOptions } from './engine/group/session.ts'
export type { PartitionFetchResult, Position } from './engine/reading/fetch-state.ts'
export type { MakeRecord } from './engine/reading/fetched-records.ts'
export type { Running } from './engine/reading/reading.ts'
