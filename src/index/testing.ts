/**
 * The package `ottla/testing`: clusters for tests, faults, and a checker for client histories.
 * @module ottla/testing
 */

export type { Anomaly, AnomalyKind } from '../testing/anomalies.ts'
export { checkHistory } from '../testing/check-history.ts'
export {
  type CausedFault,
  type ClientRequest,
  type ClockJumpOptions,
  Cluster,
  type ClusterNode,
  type KillOptions,
  type NodeState,
  type OneWay,
  type Place,
  type RequestFault,
  type RequestFilter,
  type SlowDiskOptions,
  Snapshot,
  type StartClusterOptions,
  startCluster,
  type WaitForAllInSyncOptions,
  type WaitForLeaderOptions,
  type WaitOptions,
} from '../testing/cluster.ts'
export type { HistoryEvent, HistoryFacts, SeenRecord } from '../testing/history.ts'
export { historyLine, parseHistoryLine } from '../testing/history-lines.ts'
export {
  HistoryRecorder,
  type RecordableProducer,
  type RecordedConsumer,
  type RecordedProducer,
  type RecordedTransaction,
  type RecordToNote,
} from '../testing/recorder.ts'
