import type { Admin } from '../../client/api.ts'
import type { Kafka } from '../../client/kafka.ts'
import type { Clock } from '../../env/env.ts'

export type KafkaClient = Pick<Kafka, 'admin' | 'consumer' | 'producer'>

/** The cluster that the pages show. */
export interface ShownCluster {
  readonly clock: Clock
  /** Serves all pages, because each admin client has connections of its own. */
  readonly admin: Admin
  readonly kafka: KafkaClient
}

/** A page without an answer from the cluster says so after this time. */
export const PATIENCE_MS = 10_000
