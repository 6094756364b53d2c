// A question to the writer of an archive, and its answer. They pass through the store, so they reach the writer wherever it runs.
// An archive has at most one of each, and only for a moment (../ownership/roll-call.ts).
import type { ObjectStore } from '../../env/objects.ts'
import type { PartitionExtent } from './catalogue.ts'
import { encodeEnvelope, readEnvelope, unlessLost } from './envelope.ts'
import { loadPartitions, type StoredPartitions, storePartitions } from './manifests.ts'
import { ANSWER, QUESTION } from './names.ts'

export interface WriterRequest {
  /** Random digits, which the answer repeats. */
  readonly nonce: string
  /**
   * - alive: does the writer live?
   * - repair: it is to store the damaged records again, and to say when it is done.
   * - changed: a command has changed the archive. Nobody waits for an answer.
   */
  readonly about: 'alive' | 'repair' | 'changed'
  readonly damaged: readonly PartitionExtent[]
}

export interface WriterResponse {
  readonly nonce: string
  /** False while the repair goes on. */
  readonly isDone: boolean
}

export async function putWriterRequest(store: ObjectStore, { nonce, about, damaged }: WriterRequest): Promise<void> {
  const unused = { logStartOffset: 0, endOffset: 0, epochs: [], behindSinceMs: null }
  const partitions = damaged.map(({ topicId, partition, extent }) => ({ topicId, partition, ...unused, extents: [extent] }))
  await store.put(QUESTION, encodeEnvelope('question', [nonce, about, storePartitions(partitions)]))
}

/** @returns undefined if there is none that can be read */
export async function readWriterRequest(store: ObjectStore): Promise<WriterRequest | undefined> {
  const stored = await unlessLost(readEnvelope<[string, WriterRequest['about'], StoredPartitions]>(store, 'question', QUESTION))
  if (stored === undefined) return undefined
  const damaged = loadPartitions(stored[2]).flatMap(({ topicId, partition, extents }) =>
    extents.map(extent => ({ topicId, partition, extent })),
  )
  return { nonce: stored[0], about: stored[1], damaged }
}

export async function putWriterResponse(store: ObjectStore, { nonce, isDone }: WriterResponse): Promise<void> {
  await store.put(ANSWER, encodeEnvelope('answer', [nonce, isDone]))
}

/** @returns undefined if there is none that can be read */
export async function readWriterResponse(store: ObjectStore): Promise<WriterResponse | undefined> {
  const stored = await unlessLost(readEnvelope<[string, boolean]>(store, 'answer', ANSWER))
  return stored && { nonce: stored[0], isDone: stored[1] }
}
