// One cluster writes to an archive at a time, and in it one broker writes the notes. That broker claims the next epoch, and only then looks
// for the newest note. A writer stores a note, and only then looks for a later claim, before anybody acts on the note. So of two writers,
// either the new one sees the note, or the old one sees the claim.
import { type Env, EnvError, type Kv } from '../../env/env.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import { shellWord } from '../../util/quote.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type Claim, encodeClaim, isClaimed, isHandedOver, newestClaim, readClaim } from '../format/claims.ts'
import { unlessLost } from '../format/envelope.ts'
import { claimName, randomId } from '../format/names.ts'
import { listNotes } from '../format/notes.ts'
import { type ArchiveStores, checkKeyOf, type OpenedArchive } from '../format/open.ts'

/** The entry of `meta` with a claim that another copy of this cluster's data directories has made. */
const OTHER_COPY_KEY = Buffer.from('archive/other-copy')

type ClaimId = Pick<Claim, 'epoch' | 'writerId'>

export interface Claimant {
  readonly nodeId: number
  readonly image: MetadataImage
  readonly meta: Kv
}

/**
 * Claims the archive for a broker of this cluster.
 * @throws EnvError EEXIST if it belongs to another cluster; ENOKEY if it has another key; EBUSY if another writer was faster
 */
export async function claimArchive(stores: ArchiveStores, claimant: Claimant, own: Omit<Claim, 'epoch' | 'keyId'>): Promise<Claim> {
  const { claim: before, highestEpoch } = await newestClaim(stores.plain)
  if (before !== undefined) await checkOwner(stores, claimant, before)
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

async function checkOwner(stores: ArchiveStores, claimant: Claimant, claim: Claim): Promise<void> {
  const { address } = stores.plain
  const { clusterId } = claimant.image
  const advice = `Name another archive, or let this cluster continue it: ottla archive hand-over ${shellWord(address)} --to ${clusterId}`
  if (claim.clusterId !== clusterId)
    throw new EnvError('EEXIST', `${address} is the archive of another cluster, ${claim.clusterId}, so nothing is written. ${advice}`)
  checkKeyOf(stores, claim)
  if (await isOfAnotherCopy(stores, claimant, claim))
    throw new EnvError(
      'EEXIST',
      `another copy of this cluster's data directories has written to ${address}, so nothing is written. ${advice}`,
    )
}

/**
 * The metadata log of this cluster has every registration that came before a claim of its own. The image has only the newest one of each
 * broker, so a restart would hide the difference: the claim is remembered until a hand-over follows it.
 */
async function isOfAnotherCopy({ plain }: ArchiveStores, { nodeId, image, meta }: Claimant, claim: Claim): Promise<boolean> {
  const remembered = await meta.get(OTHER_COPY_KEY)
  const other: ClaimId | undefined = remembered && JSON.parse(String(remembered))
  if (other !== undefined && (await isOwn(plain, other)) && !(await isHandedOver(plain, other.epoch, claim.epoch + 1))) return true
  const { broker, epoch, writerId } = claim
  const known = broker && image.brokers.get(broker.nodeId)
  if (!broker || !known || known.brokerEpoch > broker.brokerEpoch || known.incarnationId === broker.incarnationId) return false
  // Otherwise the image may only be behind.
  if (broker.nodeId === nodeId || image.offset > broker.brokerEpoch)
    await meta.batch([{ type: 'put', key: OTHER_COPY_KEY, value: Buffer.from(JSON.stringify({ epoch, writerId })) }], { sync: true })
  return true
}

/** Returns whether the store has the claim of this writer. */
export async function isOwn(plain: ArchiveStores['plain'], { epoch, writerId }: ClaimId): Promise<boolean> {
  return (await unlessLost(readClaim(plain, epoch)))?.writerId === writerId
}
