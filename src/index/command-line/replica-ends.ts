// For the command line: the log ends of partitions without a leader.
import type { TopicDescription } from '../../client/api.ts'
import { Kafka, type KafkaSettings } from '../../client/kafka.ts'
import { holdProcess } from '../../env/real/hold.ts'
import { clientLogger, realNetworkEnv } from '../../env/real/network-env.ts'
import { type ReplicaEnd, replicaEnds } from '../../products/operations/logs/replica-ends.ts'

export type { ReplicaEnd }

export function readReplicaEnds(connection: KafkaSettings, topics: readonly TopicDescription[]): Promise<ReplicaEnd[]> {
  const kafka = new Kafka(realNetworkEnv({ logger: clientLogger() }), { ...connection, clientId: 'ottla-cli' }, holdProcess)
  return replicaEnds(kafka, topics).finally(() => kafka.close())
}
