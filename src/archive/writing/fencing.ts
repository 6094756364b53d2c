// One cluster writes to an archive at a time, and in it one broker writes the notes. That broker claims the next epoch, and only then looks
// for the newest note. A writer stores a note, and only then looks for a later claim, before anybody acts on the note. So of two writers,
// either the new one sees the note, or the old one sees the claim. ../ownership/take-over.ts has the checks before a claim.
import { type Env, EnvError } from '../../env/env.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type Claim, encodeClaim, isClaimed, readClaim } from '../format/claims.ts'
import { unlessLost } from '../format/envelope.ts'
import { claimName, copyName, randomId } from '../format/names.ts'
import { listNotes } from '../format/notes.ts'
import { type ArchiveStores, checkKeyOf, type OpenedArchive } from '../format/open.ts'

export type ClaimId = Pick<Claim, 'epoch' | 'writerId'>

export function isSameClaim(a: ClaimId, b: ClaimId): boolean {
  return a.epoch === b.epoch && a.writerId === b.writerId
}

/** Lets a cluster claim the archive. The writer before it stops at its next note. @throws EnvError EBUSY if another writer was faster */
export function handOver({ clock, random }: Env, archive: OpenedArchive, clusterId: Uuid): Promise<Claim> {
  const claim = { clusterId, writerId: randomId(random), keyId: archive.keyId, timeMs: clock.wallTime(), broker: null }
  return putClaim(archive, claim, archive.highestEpoch)
}

/** Claims the epoch after `highestEpoch`. @throws EnvError EBUSY if another writer was faster */
export async function putClaim({ plain }: ArchiveStores, own: Omit<Claim, 'epoch'>, highestEpoch: number): Promise<Claim> {
  // Somebody may have deleted the claims, and not the notes.
  const { value: newestNote } = await listNotes(plain).next()
  const claim = { ...own, epoch: Math.max(highestEpoch, newestNote?.epoch ?? 0) + 1 }
  await plain.put(claimName(claim.epoch), encodeClaim(claim), { onlyIfAbsent: true })
  if (!(await isOwn(plain, claim))) throw new EnvError('EBUSY', `another writer has claimed ${plain.address} at the same moment`)
  await plain.put(copyName(claimName(claim.epoch)), encodeClaim(claim))
  return claim
}

/** Returns whether the claim is in the store, and is the newest one. */
export async function isInForce({ plain }: ArchiveStores, claim: ClaimId): Promise<boolean> {
  const [isThere, isReplaced] = await Promise.all([isOwn(plain, claim), isClaimed(plain, claim.epoch + 1)])
  return isThere && !isReplaced
}

/**
 * Checks that this broker has the archive of the writer, with the same key.
 * @returns false if a later writer has replaced that one
 * @throws EnvError ENOENT, ENOKEY
 */
export async function checkWriter(stores: ArchiveStores, writer: ClaimId): Promise<boolean> {
  const { plain } = stores
  await checkSameStore(plain, writer)
  checkKeyOf(stores, await readClaim(plain, writer.epoch))
  return !(await isClaimed(plain, writer.epoch + 1))
}

/** A folder is created by a `put`, so a drive that is no longer mounted takes objects without an error. @throws EnvError ENOENT */
export async function checkSameStore(plain: ArchiveStores['plain'], writer: ClaimId): Promise<void> {
  if (await isOwn(plain, writer)) return
  throw new EnvError('ENOENT', `the other nodes do not write to ${plain.address} as this node sees it. All need the same bucket or folder`)
}

/** Returns whether the store has the claim of this writer. */
export async function isOwn(plain: ArchiveStores['plain'], { epoch, writerId }: ClaimId): Promise<boolean> {
  return (await unlessLost(readClaim(plain, epoch)))?.writerId === writerId
}
