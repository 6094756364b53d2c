// The metadata of a cluster in the archive: a snapshot of its image. The credentials of users are never readable there. With a key file,
// the store encrypts the whole object. Without one they are sealed with the cluster secret, and without that they are left out.
import type { Random } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import { emptyImage, type MetadataImage } from '../../metadata/image/image.ts'
import { decodeSnapshot, encodeSnapshot } from '../../metadata/image/snapshot.ts'
import { seal, unseal } from '../../security/sealed.ts'
import { slowKey } from '../../util/hmac.ts'
import type { Uuid } from '../../util/uuid.ts'
import { encodeEnvelope, readEnvelope } from './envelope.ts'

const PURPOSE = 'credentials in an archive'
const NONCE_BYTES = 12

/** Protects the credentials of users. */
export type Protection =
  | { readonly by: 'key file' }
  | { readonly by: 'cluster secret'; readonly secret: string; readonly random: Random }
  | { readonly by: 'leaving out' }

export interface ArchivedMetadata {
  readonly image: MetadataImage
  /** The users whose credentials `image` lacks; undefined if there is none. */
  readonly missingUsers:
    | { readonly names: readonly string[]; readonly cause: 'left out' | 'no cluster secret' | 'wrong cluster secret' }
    | undefined
}

/** `users`: the users whose credentials are not in the snapshot. `sealed`: chunks of a snapshot with only these credentials. */
type StoredMetadata = [offset: number, epoch: number, snapshot: Buffer[], users: string[], sealed: string[] | null]

export function encodeMetadata(image: MetadataImage, protection: Protection): Buffer {
  const { offset, epoch, scramCredentials, features } = image
  const isHidden = protection.by !== 'key file' && scramCredentials.size > 0
  const snapshot = encodeSnapshot(isHidden ? { ...image, scramCredentials: new Map() } : image)
  const users = isHidden ? [...new Set([...scramCredentials.values()].map(({ name }) => name))] : []
  const stored: StoredMetadata = [offset, epoch, snapshot, users, null]
  if (isHidden && protection.by === 'cluster secret') {
    const key = keyOf(protection.secret, image.clusterId)
    stored[4] = encodeSnapshot({ ...emptyImage(), features, scramCredentials }).map(chunk =>
      seal(chunk.toString('base64'), { key, nonce: protection.random.bytes(NONCE_BYTES), purpose: PURPOSE }),
    )
  }
  return encodeEnvelope('metadata', stored)
}

/**
 * @param o.clusterSecret  that of the archived cluster; only needed for its users, in an archive without a key file
 * @throws as `readEnvelope` and `decodeSnapshot`
 */
export async function readMetadata(
  store: ObjectStore,
  name: string,
  o: { readonly clusterSecret?: string | undefined } = {},
): Promise<ArchivedMetadata> {
  const [endOffset, epoch, chunks, names, sealed] = await readEnvelope<StoredMetadata>(store, 'metadata', name)
  const image = decodeSnapshot({ endOffset, epoch, chunks })
  if (names.length === 0) return { image, missingUsers: undefined }
  if (sealed === null) return { image, missingUsers: { names, cause: 'left out' } }
  if (o.clusterSecret === undefined) return { image, missingUsers: { names, cause: 'no cluster secret' } }
  const key = keyOf(o.clusterSecret, image.clusterId)
  const opened = sealed.flatMap(text => unseal(text, { key, purpose: PURPOSE }) ?? []).map(text => Buffer.from(text, 'base64'))
  if (opened.length < sealed.length) return { image, missingUsers: { names, cause: 'wrong cluster secret' } }
  const { scramCredentials } = decodeSnapshot({ endOffset, epoch, chunks: opened })
  return { image: { ...image, scramCredentials }, missingUsers: undefined }
}

function keyOf(secret: string, clusterId: Uuid): Buffer {
  return slowKey(Buffer.from(secret), `${PURPOSE} ${clusterId}`)
}
