// One cluster writes to an archive at a time, and in it one broker writes the notes. That broker claims the next epoch, and only then looks
// for the newest note. A writer stores a note, and only then looks for a later claim, before anybody acts on the note. So of two writers,
// either the new one sees the note, or the old one sees the claim.
import { type Env, EnvError } from '../../env/env.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type Claim, encodeClaim, isClaimed, newestClaim, readClaim } from '../format/claims.ts'
import { unlessLost } from '../format/envelope.ts'
import { claimName, randomId } from '../format/names.ts'
import { listNotes } from '../format/notes.ts'
import { type ArchiveStores, checkKeyOf, type OpenedArchive } from '../format/open.ts'

/**
 * Claims the archive for a broker of this cluster.
 * @throws EnvError EEXIST if it belongs to another cluster; ENOKEY if it has another key; EBUSY if another writer was faster
 */
export async function claimArchive(stores: ArchiveStores, image: MetadataImage, own: Omit<Claim, 'epoch' | 'keyId'>): Promise<Claim> {
  const { claim: before, highestEpoch } = await newestClaim(stores.plain)
  if (before !== undefined) checkOwner(stores, image, before)
  return putClaim(stores, { ...own, keyId: stores.keyId }, highestEpoch)
}

/** Lets a cluster claim the archive. The writer before it stops at its next note. @throws EnvError EBUSY if another writer was faster */
export function handOver({ clock, random }: Env, archive: OpenedArchive, clusterId: Uuid): Promise<Claim> {
  const claim = { clusterId, writerId: randomId(random), keyId: archive.keyId, timeMs: clock.wallTime(), broker: null }
  return putClaim(archive, claim, archive.highestEpoch)
}

async function putClaim({ plain }: ArchiveStores, own: Omit<Claim, 'epoch'>, highestEpoch: number): Promise<Claim> {
  // Somebody may have deleted the claims, and not the notes.
  const { value: newestNote } = await listNotes(plain).next()
  const claim = { ...own, epoch: Math.max(highestEpoch, newestNote?.epoch ?? 0) + 1 }
  await plain.put(claimName(claim.epoch), encodeClaim(claim), { onlyIfAbsent: true })
  if (await isOwn(plain, claim)) return claim
  throw new EnvError('EBUSY', `another writer has claimed ${plain.address} at the same moment`)
}

/** Returns whether the claim is in the store, and is the newest one. */
export async function isInForce({ plain }: ArchiveStores, claim: Pick<Claim, 'epoch' | 'writerId'>): Promise<boolean> {
  const [isThere, isReplaced] = await Promise.all([isOwn(plain, claim), isClaimed(plain, claim.epoch + 1)])
  return isThere && !isReplaced
}

/**
 * Checks that this broker has the archive of the writer, with the same key.
 * @returns false if a later writer has replaced that one
 * @throws EnvError ENOENT, ENOKEY
 */
export async function checkWriter(stores: ArchiveStores, writer: Pick<Claim, 'epoch' | 'writerId'>): Promise<boolean> {
  const { plain } = stores
  if (!(await isOwn(plain, writer)))
    throw new EnvError(
      'ENOENT',
      `the other nodes do not write to ${plain.address} as this node sees it. All need the same bucket or folder`,
    )
  checkKeyOf(stores, await readClaim(plain, writer.epoch))
  return !(await isClaimed(plain, writer.epoch + 1))
}

/** With another key, every note would look damaged. @throws EnvError ENOKEY */
export async function checkKey(stores: ArchiveStores): Promise<void> {
  const { claim } = await newestClaim(stores.plain)
  if (claim !== undefined) checkKeyOf(stores, claim)
}

function checkOwner(stores: ArchiveStores, { clusterId, brokers }: MetadataImage, claim: Claim): void {
  const { address } = stores.plain
  const advice = `Name another archive, or let this cluster continue it: ottla archive hand-over ${address} --to ${clusterId}`
  if (claim.clusterId !== clusterId)
    throw new EnvError('EEXIST', `${address} is the archive of another cluster, ${claim.clusterId}, so nothing is written. ${advice}`)
  checkKeyOf(stores, claim)
  const { broker } = claim
  const known = broker && brokers.get(broker.nodeId)
  // The metadata log of this cluster has every registration that came before the claim.
  if (broker && known && known.brokerEpoch <= broker.brokerEpoch && known.incarnationId !== broker.incarnationId)
    throw new EnvError(
      'EEXIST',
      `another copy of this cluster's data directories has written to ${address}, so nothing is written. ${advice}`,
    )
}

async function isOwn(plain: ArchiveStores['plain'], { epoch, writerId }: Pick<Claim, 'epoch' | 'writerId'>): Promise<boolean> {
  return (await unlessLost(readClaim(plain, epoch)))?.writerId === writerId
}
