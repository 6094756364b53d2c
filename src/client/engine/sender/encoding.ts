// Encodes the batches of a Produce request. Does no I/O.
import type { Codec } from '../../../protocol/compression.ts'
import { INVALID_RECORD, KafkaError } from '../../../protocol/errors.ts'
import { encodeBatch } from '../../../protocol/records.ts'
import { BufferPool, type BufferRef } from '../../../util/buffer-pool.ts'
import { ZERO_UUID } from '../../../util/uuid.ts'
import type { Batch } from './accumulator.ts'
import { type BatchResult, type SenderState, WRITTEN } from './sender-state.ts'

/** Node has a pool of its own for smaller Buffers. */
const SMALLEST_POOLED_BYTES = 4096
/** Two full requests. */
const MAX_IDLE_BYTES = 2 * 1024 * 1024

/** Memory of encoded batches that is used again. Fresh memory for each batch costs page faults and full garbage collections. */
export function openBatchMemory(): BufferPool {
  return new BufferPool({ smallestBytes: SMALLEST_POOLED_BYTES, maxIdleBytes: MAX_IDLE_BYTES, poisons: false })
}

export interface EncodedBatches {
  readonly encoded: ReadonlyMap<Batch, Buffer>
  readonly refused: ReadonlyMap<Batch, BatchResult>
  /** Lets later batches overwrite these. Without this call, the garbage collector frees them. */
  release(): void
}

export function encodeAll(
  batches: readonly Batch[],
  o: { readonly codecOf: (topic: string) => Codec; readonly transactional: boolean; readonly memory: BufferPool },
): EncodedBatches {
  const { codecOf, transactional, memory } = o
  const encoded = new Map<Batch, Buffer>()
  const refused = new Map<Batch, BatchResult>()
  const bufferRefs: BufferRef[] = []
  const allocate = (bytes: number): Buffer => {
    const bufferRef = memory.take(bytes)
    if (bufferRef === undefined) return Buffer.allocUnsafe(bytes)
    bufferRefs.push(bufferRef)
    return bufferRef.bytes
  }
  for (const batch of batches) {
    const { topic, records, sizeBytes: maxBytes, producerId, producerEpoch, baseSequence } = batch
    const codec = codecOf(topic)
    try {
      encoded.set(batch, encodeBatch({ records, codec, producerId, producerEpoch, baseSequence, transactional, allocate, maxBytes }))
    } catch (error) {
      // The library for the compression is missing or has failed, or a record cannot be encoded. No caller could catch the error here.
      const { code, message } =
        error instanceof KafkaError ? error : { code: INVALID_RECORD, message: `the records cannot be encoded: ${String(error)}` }
      refused.set(batch, { ...WRITTEN, errorCode: code, errorMessage: message })
    }
  }
  return {
    encoded,
    refused,
    release() {
      for (const bufferRef of bufferRefs.splice(0)) bufferRef.release()
    },
  }
}

export function topicDataOf(batches: readonly Batch[], encoded: ReadonlyMap<Batch, Buffer>, sender: SenderState) {
  const topics = new Map<string, { index: number; records: Buffer }[]>()
  for (const batch of batches) {
    const records = encoded.get(batch)
    if (records === undefined) continue
    const partitionData = topics.get(batch.topic) ?? []
    topics.set(batch.topic, partitionData)
    partitionData.push({ index: batch.partition, records })
  }
  return [...topics].map(([name, partitionData]) => ({
    name,
    topicId: sender.metadata.topics.get(name)?.topicId ?? ZERO_UUID,
    partitionData,
  }))
}
