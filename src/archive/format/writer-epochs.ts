// A writer epoch is an object that says which cluster may write to an archive, and with which key. The highest one counts. It is never
// encrypted, so that a reader can say which key it lacks.
import { EnvError } from '../../env/env.ts'
import { listAll, type ObjectStore } from '../../env/objects.ts'
import type { Packable } from '../../util/pack.ts'
import type { Uuid } from '../../util/uuid.ts'
import { encodeEnvelope, exists, readEnvelope, unlessLost } from './envelope.ts'
import { COPIES, copyName, parseWriterEpochName, WRITER_EPOCHS, writerEpochName } from './names.ts'

/** The attempts to read one writer epoch of a long row. */
const MOST_READS = 4

export interface WriterEpoch {
  readonly epoch: number
  readonly clusterId: Uuid
  /** As in the names of its manifests. */
  readonly writerId: string
  /** The id of the key that encrypts all other objects; null if they are not encrypted. */
  readonly keyId: string | null
  /** Milliseconds since 1970. */
  readonly timeMs: number
  /** The registration of the broker that writes the manifests; null in a writer epoch that hands the archive over to a cluster. */
  readonly broker: { readonly nodeId: number; readonly brokerEpoch: number; readonly incarnationId: Uuid } | null
  /**
   * The writer answers a question this often (questions.ts), in milliseconds. Missing in a hand-over, and in writer epochs of release
   * 0.3.0.
   */
  readonly intervalMs?: number
}

type StoredWriterEpoch = [
  clusterId: Uuid,
  writerId: string,
  keyId: string | null,
  timeMs: number,
  broker: [nodeId: number, brokerEpoch: number, incarnationId: Uuid] | null,
  intervalMs?: number,
]

export function encodeWriterEpoch({ clusterId, writerId, keyId, timeMs, broker, intervalMs }: WriterEpoch): Buffer {
  const stored: StoredWriterEpoch = [
    clusterId,
    writerId,
    keyId,
    timeMs,
    broker && [broker.nodeId, broker.brokerEpoch, broker.incarnationId],
  ]
  return encodeEnvelope('writer epoch', intervalMs === undefined ? (stored as Packable[]) : [...(stored as Packable[]), intervalMs])
}

/** @throws as `readEnvelope` */
export async function readWriterEpoch(plain: ObjectStore, epoch: number): Promise<WriterEpoch> {
  const [clusterId, writerId, keyId, timeMs, by, intervalMs] = await readEnvelope<StoredWriterEpoch>(
    plain,
    'writer epoch',
    writerEpochName(epoch),
  )
  const broker = by && { nodeId: by[0], brokerEpoch: by[1], incarnationId: by[2] }
  return { epoch, clusterId, writerId, keyId, timeMs, broker, ...(intervalMs === undefined ? {} : { intervalMs }) }
}

/** Returns whether an epoch is taken, also by a damaged object. */
export async function isEpochTaken(plain: ObjectStore, epoch: number): Promise<boolean> {
  return (await unlessLost(plain.get(writerEpochName(epoch)))) !== undefined
}

/** Returns whether a writer epoch between these two has handed the archive over. */
export async function isHandedOver(plain: ObjectStore, afterEpoch: number, beforeEpoch: number): Promise<boolean> {
  for (let epoch = afterEpoch + 1; epoch < beforeEpoch; epoch++) if ((await readRetrying(plain, epoch))?.broker === null) return true
  return false
}

/**
 * Each failed attempt to become the writer leaves a writer epoch, which the next attempt must read. If one failed read ended an attempt, a
 * store that fails some reads would make each one less likely to succeed, until none does.
 * @returns undefined if the writer epoch is lost
 */
async function readRetrying(plain: ObjectStore, epoch: number): Promise<WriterEpoch | undefined> {
  for (let count = 1; ; count++) {
    try {
      return await unlessLost(readWriterEpoch(plain, epoch))
    } catch (error) {
      if (count === MOST_READS || !(error instanceof EnvError)) throw error
    }
  }
}

/**
 * Returns the newest writer epoch that can be read, and the highest epoch that is taken; 0 if there is none. Epochs follow each other
 * without a gap, so a writer epoch that is not listed yet is found too.
 * @throws EnvError if the store does not answer
 */
export async function newestWriterEpoch(
  plain: ObjectStore,
): Promise<{ readonly writerEpoch: WriterEpoch | undefined; readonly highestEpoch: number }> {
  let highestEpoch =
    (await listEpochs(plain, WRITER_EPOCHS).next()).value ?? (await listEpochs(plain, copyName(WRITER_EPOCHS)).next()).value ?? 0
  const isTaken = async (epoch: number) => (await isEpochTaken(plain, epoch)) || exists(plain, copyName(writerEpochName(epoch)))
  while (await isTaken(highestEpoch + 1)) highestEpoch++
  for (let epoch = highestEpoch; epoch > 0; epoch--) {
    const writerEpoch = await unlessLost(readWriterEpoch(plain, epoch))
    if (writerEpoch !== undefined) return { writerEpoch, highestEpoch }
    if (!(await isTaken(epoch))) break
  }
  return { writerEpoch: undefined, highestEpoch }
}

/** Yields the numbers of the writer epochs or of their copies, the highest first. */
export async function* listEpochs(plain: ObjectStore, prefix: string): AsyncGenerator<number, undefined> {
  for await (const { name } of listAll(plain, prefix)) {
    const epoch = parseWriterEpochName(name.replace(COPIES, ''))
    if (epoch !== undefined) yield epoch
  }
}
