// One cluster writes to an archive at a time, and in it one broker writes the manifests. That broker takes the next writer epoch, and only
// then looks for the newest manifest. A writer stores a manifest, and only then looks for a later epoch, before anybody acts on it. So of
// two writers, either the new one sees the manifest, or the old one sees the writer epoch. ../ownership/take-over.ts has the checks before
// an epoch is taken.
import { type Env, EnvError } from '../../env/env.ts'
import type { Uuid } from '../../util/uuid.ts'
import { unlessLost } from '../format/envelope.ts'
import { listManifests } from '../format/manifests.ts'
import { copyName, randomId, writerEpochName } from '../format/names.ts'
import { type ArchiveStores, checkKeyOf, type OpenedArchive } from '../format/open.ts'
import { encodeWriterEpoch, isEpochTaken, readWriterEpoch, type WriterEpoch } from '../format/writer-epochs.ts'

export type WriterEpochId = Pick<WriterEpoch, 'epoch' | 'writerId'>

export function isSameWriterEpoch(a: WriterEpochId, b: WriterEpochId): boolean {
  return a.epoch === b.epoch && a.writerId === b.writerId
}

/**
 * Lets a cluster write to the archive. The writer before it stops at its next manifest.
 * @throws EnvError EBUSY if another writer was faster
 */
export function handOver({ clock, random }: Env, archive: OpenedArchive, clusterId: Uuid): Promise<WriterEpoch> {
  const writerEpoch = { clusterId, writerId: randomId(random), keyId: archive.keyId, timeMs: clock.wallTime(), broker: null }
  return takeWriterEpoch(archive, writerEpoch, archive.highestEpoch)
}

/** Takes the writer epoch after `highestEpoch`. @throws EnvError EBUSY if another writer was faster */
export async function takeWriterEpoch(
  { plain }: ArchiveStores,
  own: Omit<WriterEpoch, 'epoch'>,
  highestEpoch: number,
): Promise<WriterEpoch> {
  // Somebody may have deleted the writer epochs, and not the manifests.
  const { value: newestManifest } = await listManifests(plain).next()
  const writerEpoch = { ...own, epoch: Math.max(highestEpoch, newestManifest?.epoch ?? 0) + 1 }
  await plain.put(writerEpochName(writerEpoch.epoch), encodeWriterEpoch(writerEpoch), { onlyIfAbsent: true })
  if (!(await isOwn(plain, writerEpoch))) throw new EnvError('EBUSY', `another writer has taken over ${plain.address} at the same moment`)
  await plain.put(copyName(writerEpochName(writerEpoch.epoch)), encodeWriterEpoch(writerEpoch))
  return writerEpoch
}

/** Returns whether the writer epoch is in the store, and is the newest one. */
export async function isInForce({ plain }: ArchiveStores, writerEpoch: WriterEpochId): Promise<boolean> {
  const [isThere, isReplaced] = await Promise.all([isOwn(plain, writerEpoch), isEpochTaken(plain, writerEpoch.epoch + 1)])
  return isThere && !isReplaced
}

/**
 * Checks that this broker has the archive of the writer, with the same key.
 * @returns false if a later writer has replaced that one
 * @throws EnvError ENOENT, ENOKEY
 */
export async function checkWriter(stores: ArchiveStores, writer: WriterEpochId): Promise<boolean> {
  const { plain } = stores
  await checkSameStore(plain, writer)
  checkKeyOf(stores, await readWriterEpoch(plain, writer.epoch))
  return !(await isEpochTaken(plain, writer.epoch + 1))
}

/** A folder is created by a `put`, so a drive that is no longer mounted takes objects without an error. @throws EnvError ENOENT */
export async function checkSameStore(plain: ArchiveStores['plain'], writer: WriterEpochId): Promise<void> {
  if (await isOwn(plain, writer)) return
  throw new EnvError(
    'ENOENT',
    `this node cannot see the other nodes' writes in ${plain.address}. All nodes must use the same bucket or folder`,
  )
}

/** Returns whether the store has the epoch of this writer. */
export async function isOwn(plain: ArchiveStores['plain'], { epoch, writerId }: WriterEpochId): Promise<boolean> {
  return (await unlessLost(readWriterEpoch(plain, epoch)))?.writerId === writerId
}
