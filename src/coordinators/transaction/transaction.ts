// The state of one transactional id, as its record in __transaction_state has it.
// Facts: KIP-98, KIP-360, KIP-890; Kafka's TransactionMetadata and TransactionState.

/** In the order of their numbers in the record. The names are on the wire. */
export const STATUSES = ['Empty', 'Ongoing', 'PrepareCommit', 'PrepareAbort', 'CompleteCommit', 'CompleteAbort'] as const

export type TransactionStatus = (typeof STATUSES)[number]

/** Partition indexes by topic name. */
export type Partitions = ReadonlyMap<string, ReadonlySet<number>>

export interface TopicPartitions {
  readonly topic: string
  readonly partitions: readonly number[]
}

export interface Transaction {
  readonly status: TransactionStatus
  readonly producerId: number
  readonly producerEpoch: number
  /** The epoch before the last change that a producer asked for; -1: none. A repeated request has it. */
  readonly lastProducerEpoch: number
  /** The producer id before the last change. */
  readonly previousProducerId: number
  /** The producer id from the end of this transaction on; -1: the same. */
  readonly nextProducerId: number
  readonly timeoutMs: number
  /** The partitions that need a marker when the transaction ends. */
  readonly partitions: Partitions
  /** Milliseconds since 1970; -1: no transaction has begun. */
  readonly startedMs: number
  /** Milliseconds since 1970. */
  readonly updatedMs: number
  /** The transaction version of the client, KIP-890. From 2 on the epoch is raised at the end of each transaction. */
  readonly clientVersion: number
}

/** The highest epoch of a producer id. No client gets it: it is kept for fencing the last one. */
export const MAX_EPOCH = 0x7fff
export const LAST_CLIENT_EPOCH = MAX_EPOCH - 1
export const NO_PARTITIONS: Partitions = new Map()

export function includesAll(partitions: Partitions, topics: readonly TopicPartitions[]): boolean {
  return topics.every(({ topic, partitions: wanted }) => wanted.every(partition => partitions.get(topic)?.has(partition) === true))
}

export function withPartitions(partitions: Partitions, topics: readonly TopicPartitions[]): Partitions {
  const result = new Map(partitions)
  for (const { topic, partitions: added } of topics) result.set(topic, new Set([...(result.get(topic) ?? []), ...added]))
  return result
}

export function withoutPartitions(partitions: Partitions, topics: readonly TopicPartitions[]): Partitions {
  const result = new Map(partitions)
  for (const { topic, partitions: removed } of topics) {
    const left = new Set(result.get(topic) ?? [])
    for (const partition of removed) left.delete(partition)
    if (left.size === 0) result.delete(topic)
    else result.set(topic, left)
  }
  return result
}

export function listOf(partitions: Partitions): TopicPartitions[] {
  return [...partitions].map(([topic, indexes]) => ({ topic, partitions: [...indexes].sort((a, b) => a - b) }))
}
