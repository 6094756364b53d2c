// Opens an archive. Its newest writer epoch says whether it is encrypted, and with which key.
import { type Env, EnvError } from '../../env/env.ts'
import { listAll, type ObjectStore, openObjects } from '../../env/objects.ts'
import { readArchiveKey } from '../../security/archive-key.ts'
import { encryptedObjects } from '../../security/encrypted-objects.ts'
import type { Uuid } from '../../util/uuid.ts'
import { REMOVED, topicOfRemoval } from './names.ts'
import { newestWriterEpoch, type WriterEpoch } from './writer-epochs.ts'

export interface ArchivePlace {
  readonly address: string
  readonly keyFile?: string | undefined
}

export interface ArchiveStores {
  /** For writer epochs and removals, which are never encrypted. */
  readonly plain: ObjectStore
  /** For all other objects. The caller closes it, which closes `plain` too. */
  readonly store: ObjectStore
  /** Null if `store` does not encrypt. */
  readonly keyId: string | null
}

export interface OpenedArchive extends ArchiveStores {
  readonly writerEpoch: WriterEpoch
  /** The highest epoch that is taken, also by a damaged object. */
  readonly highestEpoch: number
  /** Ids of the topics whose records were removed from the archive. */
  readonly removedTopics: ReadonlySet<Uuid>
}

/** Reads the key, and does not contact the store. @throws EnvError EINVAL if the address is not valid; ENOKEY if the key file is not */
export async function openStores(env: Env, { address, keyFile }: ArchivePlace): Promise<ArchiveStores> {
  const key = keyFile === undefined ? undefined : await readArchiveKey(env, keyFile)
  const plain = await openObjects(env, address)
  if (key === undefined) return { plain, store: plain, keyId: null }
  return { plain, store: encryptedObjects(plain, { key, random: env.random }), keyId: key.id }
}

/**
 * Opens an archive that exists.
 * @throws EnvError ENOENT if there is no archive; ENOKEY if the key is missing or another one; the errors of the store
 */
export async function openArchive(env: Env, place: ArchivePlace): Promise<OpenedArchive> {
  const stores = await openStores(env, place)
  const { plain } = stores
  try {
    const { writerEpoch, highestEpoch } = await newestWriterEpoch(plain)
    if (highestEpoch === 0)
      throw new EnvError('ENOENT', `There is no archive at ${plain.address}. Use the address that the cluster was given with --archive.`)
    if (writerEpoch === undefined) throw new EnvError('ECORRUPT', `All objects under writers/ in ${plain.address} are damaged.`)
    checkKeyOf(stores, writerEpoch)
    return { ...stores, writerEpoch, highestEpoch, removedTopics: await removedTopicsOf(plain) }
  } catch (error) {
    await plain.close()
    throw error
  }
}

/** @throws EnvError ENOKEY unless the stores have the key of the writer epoch, or both have none */
export function checkKeyOf({ plain: { address }, keyId }: ArchiveStores, writerEpoch: WriterEpoch): void {
  if (keyId === writerEpoch.keyId) return
  if (writerEpoch.keyId === null)
    throw new EnvError(
      'ENOKEY',
      `${address} is not encrypted. Leave out --archive-key-file, or start an encrypted archive at another address.`,
    )
  const needed = `${address} is encrypted with the key ${writerEpoch.keyId}`
  throw new EnvError(
    'ENOKEY',
    keyId === null ? `${needed}. Pass the key file with --archive-key-file.` : `${needed}, but the key file holds the key ${keyId}.`,
  )
}

export async function removedTopicsOf(plain: ObjectStore): Promise<Set<Uuid>> {
  const topicIds = new Set<Uuid>()
  for await (const { name } of listAll(plain, REMOVED)) {
    const topicId = topicOfRemoval(name)
    if (topicId !== undefined) topicIds.add(topicId)
  }
  return topicIds
}
