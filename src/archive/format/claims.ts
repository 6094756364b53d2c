// A claim says which cluster may write to an archive, and with which key. The one with the highest epoch counts. Claims are never
// encrypted, so that a reader can say which key it lacks.
import { listAll, type ObjectStore } from '../../env/objects.ts'
import type { Uuid } from '../../util/uuid.ts'
import { encodeEnvelope, isLost, readEnvelope } from './envelope.ts'
import { CLAIMS, claimName, epochOfClaim } from './names.ts'

export interface Claim {
  readonly epoch: number
  readonly clusterId: Uuid
  /** As in the names of its notes. */
  readonly writerId: string
  /** The id of the key that encrypts all other objects; null if they are not encrypted. */
  readonly keyId: string | null
  /** Milliseconds since 1970. */
  readonly timeMs: number
}

type StoredClaim = [clusterId: Uuid, writerId: string, keyId: string | null, timeMs: number]

export function encodeClaim({ clusterId, writerId, keyId, timeMs }: Claim): Buffer {
  return encodeEnvelope('claim', [clusterId, writerId, keyId, timeMs] satisfies StoredClaim)
}

/** @throws as `readEnvelope` */
export async function readClaim(plain: ObjectStore, epoch: number): Promise<Claim> {
  const [clusterId, writerId, keyId, timeMs] = await readEnvelope<StoredClaim>(plain, 'claim', claimName(epoch))
  return { epoch, clusterId, writerId, keyId, timeMs }
}

/**
 * Returns the newest claim that can be read, and the highest epoch that is taken, also by a damaged claim; 0 if there is none.
 * @throws EnvError if the store does not answer
 */
export async function newestClaim(plain: ObjectStore): Promise<{ readonly claim: Claim | undefined; readonly highestEpoch: number }> {
  let highestEpoch = 0
  for await (const { name } of listAll(plain, CLAIMS)) {
    const epoch = epochOfClaim(name)
    if (epoch === undefined) continue
    highestEpoch = Math.max(highestEpoch, epoch)
    try {
      return { claim: await readClaim(plain, epoch), highestEpoch }
    } catch (error) {
      if (!isLost(error)) throw error
    }
  }
  return { claim: undefined, highestEpoch }
}
