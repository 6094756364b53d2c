// Reads what a cluster has stored, with Ottla's client.
import type { ConsumedRecord } from '../../src/client/api.ts'
import type { Kafka } from '../../src/index.ts'
import type { TopicPartition } from '../../src/protocol/assignment/topic-partition.ts'
import { KafkaError } from '../../src/protocol/errors.ts'

export interface StoredRecord {
  readonly offset: number
  readonly key?: string | undefined
  readonly value: string
}

export interface PartitionLog extends TopicPartition {
  readonly logStartOffset: number
  readonly endOffset: number
  readonly records: readonly StoredRecord[]
}

const TIMEOUT_MS = 90_000

export const partitionsOf = (topic: string, count: number): TopicPartition[] =>
  Array.from({ length: count }, (_, partition) => ({ topic, partition }))

export const storedRecord = ({ offset, key, value }: ConsumedRecord): StoredRecord => ({
  offset,
  key: key?.toString(),
  value: String(value),
})

/** Reads whole partitions. Retention may delete records meanwhile, so each log start offset is fetched last. */
export async function readLogs(
  kafka: Kafka,
  partitions: readonly TopicPartition[],
  isolationLevel: 'read_committed' | 'read_uncommitted' = 'read_uncommitted',
): Promise<PartitionLog[]> {
  const [consumer, admin] = [kafka.consumer({ autoOffsetReset: 'earliest', fetchMaxWaitMs: 20, isolationLevel }), kafka.admin()]
  const logs: PartitionLog[] = []
  for (const { topic, partition } of partitions) {
    const offsetOf = async (spec: 'earliest' | 'latest') =>
      (await admin.listOffsets([{ topic, partition, spec }], { timeoutMs: TIMEOUT_MS, isolationLevel }))[0]!.offset
    const endOffset = await offsetOf('latest')
    const records: StoredRecord[] = []
    consumer.assign([{ topic, partition, position: 'earliest' }])
    for (const deadline = performance.now() + TIMEOUT_MS; (await consumer.position({ topic, partition })) < endOffset;) {
      if (performance.now() > deadline) throw new Error(`${topic}-${partition} cannot be read up to its end offset ${endOffset}`)
      for (const record of await consumer.poll({ maxWaitMs: 200 })) if (record.offset < endOffset) records.push(storedRecord(record))
    }
    const logStartOffset = await offsetOf('earliest')
    logs.push({ topic, partition, logStartOffset, endOffset, records: records.filter(({ offset }) => offset >= logStartOffset) })
  }
  await Promise.all([consumer.close(), admin.close()])
  return logs
}

/** For `catch`. A request that is retried after a fault may find its work done. */
export function ignoring(...codeNames: string[]): (error: unknown) => void {
  return error => {
    if (!(error instanceof KafkaError && codeNames.includes(error.codeName))) throw error
  }
}
