// A claim says which cluster may write to an archive, and with which key. The one with the highest epoch counts. Claims are never
// encrypted, so that a reader can say which key it lacks.
import { listAll, type ObjectStore } from '../../env/objects.ts'
import type { Packable } from '../../util/pack.ts'
import type { Uuid } from '../../util/uuid.ts'
import { encodeEnvelope, exists, readEnvelope, unlessLost } from './envelope.ts'
import { CLAIMS, COPIES, claimName, copyName, epochOfClaim } from './names.ts'

export interface Claim {
  readonly epoch: number
  readonly clusterId: Uuid
  /** As in the names of its notes. */
  readonly writerId: string
  /** The id of the key that encrypts all other objects; null if they are not encrypted. */
  readonly keyId: string | null
  /** Milliseconds since 1970. */
  readonly timeMs: number
  /** The registration of the broker that writes the notes; null in a claim that hands the archive over to a cluster. */
  readonly broker: { readonly nodeId: number; readonly brokerEpoch: number; readonly incarnationId: Uuid } | null
  /** The writer answers a question this often (questions.ts), in milliseconds. Missing in a hand-over, and in claims of release 0.3.0. */
  readonly intervalMs?: number
}

type StoredClaim = [
  clusterId: Uuid,
  writerId: string,
  keyId: string | null,
  timeMs: number,
  broker: [nodeId: number, brokerEpoch: number, incarnationId: Uuid] | null,
  intervalMs?: number,
]

export function encodeClaim({ clusterId, writerId, keyId, timeMs, broker, intervalMs }: Claim): Buffer {
  const stored: StoredClaim = [clusterId, writerId, keyId, timeMs, broker && [broker.nodeId, broker.brokerEpoch, broker.incarnationId]]
  return encodeEnvelope('claim', intervalMs === undefined ? (stored as Packable[]) : [...(stored as Packable[]), intervalMs])
}

/** @throws as `readEnvelope` */
export async function readClaim(plain: ObjectStore, epoch: number): Promise<Claim> {
  const [clusterId, writerId, keyId, timeMs, by, intervalMs] = await readEnvelope<StoredClaim>(plain, 'claim', claimName(epoch))
  const broker = by && { nodeId: by[0], brokerEpoch: by[1], incarnationId: by[2] }
  return { epoch, clusterId, writerId, keyId, timeMs, broker, ...(intervalMs === undefined ? {} : { intervalMs }) }
}

/** Returns whether an epoch is taken, also by a damaged claim. */
export async function isClaimed(plain: ObjectStore, epoch: number): Promise<boolean> {
  return (await unlessLost(plain.get(claimName(epoch)))) !== undefined
}

/** Returns whether a claim between two epochs has handed the archive over. */
export async function isHandedOver(plain: ObjectStore, afterEpoch: number, beforeEpoch: number): Promise<boolean> {
  for (let epoch = afterEpoch + 1; epoch < beforeEpoch; epoch++)
    if ((await unlessLost(readClaim(plain, epoch)))?.broker === null) return true
  return false
}

/**
 * Returns the newest claim that can be read, and the highest epoch that is taken; 0 if there is none. Epochs follow each other without a
 * gap, so a claim that is not listed yet is found too.
 * @throws EnvError if the store does not answer
 */
export async function newestClaim(plain: ObjectStore): Promise<{ readonly claim: Claim | undefined; readonly highestEpoch: number }> {
  let highestEpoch = (await listEpochs(plain, CLAIMS).next()).value ?? (await listEpochs(plain, copyName(CLAIMS)).next()).value ?? 0
  const isTaken = async (epoch: number) => (await isClaimed(plain, epoch)) || exists(plain, copyName(claimName(epoch)))
  while (await isTaken(highestEpoch + 1)) highestEpoch++
  for (let epoch = highestEpoch; epoch > 0; epoch--) {
    const claim = await unlessLost(readClaim(plain, epoch))
    if (claim !== undefined) return { claim, highestEpoch }
    if (!(await isTaken(epoch))) break
  }
  return { claim: undefined, highestEpoch }
}

/** Yields the epochs of the claims or of their copies, the highest first. */
export async function* listEpochs(plain: ObjectStore, prefix: string): AsyncGenerator<number, undefined> {
  for await (const { name } of listAll(plain, prefix)) {
    const epoch = epochOfClaim(name.replace(COPIES, ''))
    if (epoch !== undefined) yield epoch
  }
}
