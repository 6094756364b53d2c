// The place where a playground runs: three brokers, and machines for programs. embedded.ts has real ports, simulated.ts virtual time.
import type { Kafka, KafkaSettings } from '../../../client/kafka.ts'
import type { Clock } from '../../../env/env.ts'
import type { RecordPlace } from '../../chaos/report/observer.ts'
import type { ClusterFrame, StoredRecord } from '../../operations/drawing/cluster-frame.ts'
import type { NodeFault } from '../../operations/drawing/playground.ts'
import type { RequestFaults } from '../../testing/requests/request-faults.ts'

export const NODE_IDS: readonly number[] = [1, 2, 3]

export interface Stage {
  readonly clock: Clock
  /** `host:port,…`, if programs outside the stage can connect. */
  readonly address: string | null
  readonly requestFaults: RequestFaults
  poll(): ClusterFrame
  recordAt(place: RecordPlace): StoredRecord | undefined
  /** Resolves when the fault has begun. A fault that the node's condition does not allow has no effect. */
  apply(nodeId: number, fault: NodeFault): Promise<void>
  startProgram(clientId: string): Program
}

/** A process with a client. */
export interface Program {
  readonly kafka: Kafka
  readonly clock: Clock
  /** Like SIGKILL: its connections close, and none of its timers and promises go on. */
  kill(): void
}

export const CLIENT_SETTINGS: Omit<KafkaSettings, 'bootstrapServers'> = {
  requestTimeoutMs: 5000,
  connectTimeoutMs: 2000,
  retryBackoffMaxMs: 300,
}

export const NODE_SETTINGS: Readonly<Record<string, string>> = {
  'num.partitions': '3',
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.replication.factor': '3',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  // A slow disk stays in sight until the reader mends it.
  'broker.demotion.enable': 'false',
  // Nobody watches a dead consumer for 45 s.
  'group.min.session.timeout.ms': '3000',
  'group.share.min.session.timeout.ms': '3000',
  'group.share.session.timeout.ms': '3000',
  'group.share.min.heartbeat.interval.ms': '500',
  'group.share.heartbeat.interval.ms': '500',
  // The disks are in memory, and a person's own client may write much.
  'log.segment.bytes': String(4 * 1024 * 1024),
  'log.retention.bytes': String(8 * 1024 * 1024),
  'log.retention.check.interval.ms': '5000',
  'offsets.topic.segment.bytes': String(1024 * 1024),
}
