// The identity of an archive: a random id that a cluster also keeps in `meta`. It stays when the objects move to another address.
// It is never encrypted. Archives of release 0.3.0 have none.
import type { ObjectStore } from '../../env/objects.ts'
import { encodeEnvelope, readEnvelope, unlessLost } from './envelope.ts'
import { IDENTITY } from './names.ts'

export interface Identity {
  readonly id: string
  /** When the archive got it, in milliseconds since 1970. */
  readonly timeMs: number
}

export function encodeIdentity({ id, timeMs }: Identity): Buffer {
  return encodeEnvelope('identity', [id, timeMs])
}

/** @returns undefined if it is missing or damaged @throws EnvError if the store does not answer */
export async function readIdentity(plain: ObjectStore): Promise<Identity | undefined> {
  const stored = await unlessLost(readEnvelope<[id: string, timeMs: number]>(plain, 'identity', IDENTITY))
  return stored && { id: stored[0], timeMs: stored[1] }
}
