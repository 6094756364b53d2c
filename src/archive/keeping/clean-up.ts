// Deletes the objects that no kept manifest names. The archive keeps every restore point of the last `archive.retention.ms`, the newest one
// and the last consistent one, each with all records that the cluster had then.
//
// The broker that writes the manifests does this after a round, once an hour, or once in `archive.retention.ms` if that is shorter. It
// waits while the newest manifest lacks remote segments of a log (`finish` in ../writing/writer-core.ts), and while an object is damaged or
// a cluster with tiered topics has not confirmed its archive (`#cleanUp` in ../writing/writer.ts).
//
// The oldest kept manifest is a full one. An object that it does not name is named by no later manifest either, unless it was still on its
// way at that time; `acceptsFrom` of the manifest tells these apart by their names. So few manifests are read, and a late listing only
// delays the work. In doubt nothing is deleted: without a restore point that has all partitions, or if a manifest that may name older
// objects cannot be read.
import { listAll, type ObjectStore } from '../../env/objects.ts'
import { partitionsIn } from '../format/catalogue.ts'
import { unlessLost } from '../format/envelope.ts'
import {
  chainOf,
  lastWholeOf,
  listUnder,
  type Manifest,
  type ManifestHeader,
  manifestNamesOf,
  type RestorePoint,
  readManifest,
} from '../format/manifests.ts'
import {
  COPIES,
  compareStamps,
  copyName,
  descriptionName,
  MANIFESTS,
  type ManifestName,
  METADATA,
  manifestName,
  SEGMENTS,
  stampOf,
  TAILS,
} from '../format/names.ts'

export interface Deleted {
  readonly objectCount: number
  /** Without those of the manifests. */
  readonly sizeBytes: number
}

const PARALLEL_DELETIONS = 8
/** A manifest that the listing still lacks after this time is lost, or an interrupted clean-up has deleted it. */
const LISTED_WITHIN_MS = 60_000
const NOTHING: Deleted = { objectCount: 0, sizeBytes: 0 }

/**
 * @param newest  it stays however old it is, and so does the last consistent manifest
 * @param keptFromMs  the oldest time to which the cluster can still be restored afterwards
 * @throws EnvError of the store
 */
export async function deleteExpired(store: ObjectStore, newest: RestorePoint, keptFromMs: number): Promise<Deleted> {
  if (lastWholeOf(newest.manifest) === null) return NOTHING
  // The listing may lack the manifest that took these over from an expired one.
  const named = new Set(objectsOf({ metadata: newest.manifest.metadata, changed: [...partitionsIn(newest.catalogue)] }))
  const manifests = await manifestNamesOf(store)
  const expired = expiredOf(manifests, newest.manifest, keptFromMs)
  const oldest = await oldestKept(store, await beforeGaps(store, expired, newest.manifest.timeMs))
  if (oldest === undefined) return NOTHING
  for (const name of objectsOf(oldest)) named.add(name)
  // The first manifest of a later writer may build on a manifest before `oldest`, and may name segments that were found by their names.
  for (const first of firstManifestsAfter(manifests, oldest)) {
    const manifest = await unlessLost(readFirstOfChain(store, first.name))
    if (manifest === undefined && !first.isAlone) return NOTHING
    for (const name of objectsOf(manifest)) named.add(name)
  }
  // The copies first, so that none looks like that of a lost manifest. Then the newest first, so that no manifest is left without its
  // chain: one at a time, because the store may refuse any request.
  const doomed = manifests.filter(manifest => compareStamps(manifest, oldest) < 0).map(manifestName)
  // The listing may still lack a copy, from which the self-check would bring its manifest back.
  const copies = new Set(doomed.map(copyName))
  for await (const copy of listUnder(store, copyName(MANIFESTS)))
    if (compareStamps(copy, oldest) < 0) copies.add(copyName(manifestName(copy)))
  await deleteAll(store, [...copies])
  for (const name of doomed) await store.delete(name)
  let [objectCount, sizeBytes] = [doomed.length, 0]
  const pendingFrom = { epoch: oldest.epoch, sequence: oldest.acceptsFrom }
  for (const prefix of [copyName(METADATA), METADATA, TAILS, SEGMENTS]) {
    const names: string[] = []
    for await (const object of listAll(store, prefix)) {
      const stamp = stampOf(object.name)
      if (stamp === undefined || compareStamps(stamp, pendingFrom) >= 0 || named.has(object.name.replace(COPIES, ''))) continue
      names.push(object.name)
      sizeBytes += object.sizeBytes
    }
    await deleteAll(store, names)
    objectCount += names.length
  }
  return { objectCount, sizeBytes }
}

/**
 * Returns the manifests behind all that are needed for their own sake, the newest first. The first of them still describes the start of the
 * kept time.
 * @param manifests  the newest first. Their times need not descend, because a clock may have been set back
 */
export function expiredOf(manifests: readonly ManifestName[], newest: ManifestHeader, keptFromMs: number): ManifestName[] {
  const lastWhole = lastWholeOf(newest) ?? newest
  let [timeMs, keptCount] = [newest.timeMs, 0]
  for (const [i, manifest] of manifests.entries()) {
    // A manifest from the future counts as being as old as the one after it. Otherwise it would keep all later ones until its time comes.
    if (manifest.timeMs <= newest.timeMs) timeMs = manifest.timeMs
    if (timeMs > keptFromMs || compareStamps(manifest, lastWhole) > 0) keptCount = i + 1
  }
  return manifests.slice(keptCount)
}

/**
 * Returns the manifests that are older than each recent gap in the listing. If it has 24 and 26 but not yet 25, the deletion of 24 would
 * leave 25 without its chain or its objects. A gap at the end of a writer's manifests shows only if a consistent one is missing.
 * @param expired  the newest first
 */
async function beforeGaps(store: ObjectStore, expired: readonly ManifestName[], nowMs: number): Promise<readonly ManifestName[]> {
  for (let i = expired.length - 1; i > 0; i--) {
    const [older, newer] = [expired[i]!, expired[i - 1]!]
    if (Math.abs(nowMs - newer.timeMs) > LISTED_WITHIN_MS) continue
    const before =
      newer.sequence > 0 ? { ...newer, sequence: newer.sequence - 1 } : (await unlessLost(readManifest(store, newer)))?.lastConsistent
    if (before != null && compareStamps(before, older) > 0) return expired.slice(i)
  }
  return expired
}

/**
 * Returns the earliest listed manifest of each later writer. If it is alone, its writer may have left only half of it.
 * @param manifests  the newest first
 */
function firstManifestsAfter(
  manifests: readonly ManifestName[],
  oldest: ManifestName,
): { readonly name: ManifestName; readonly isAlone: boolean }[] {
  return manifests.flatMap((name, i) =>
    name.epoch > oldest.epoch && manifests[i + 1]?.epoch !== name.epoch ? [{ name, isAlone: manifests[i - 1]?.epoch !== name.epoch }] : [],
  )
}

function objectsOf(manifest: Pick<Manifest, 'metadata' | 'changed'> | undefined): string[] {
  if (manifest === undefined) return []
  const extents = manifest.changed.flatMap(partition => partition.extents)
  return [manifest.metadata, ...extents.flatMap(({ kind, name }) => (kind === 'segment' ? [name, descriptionName(name)] : [name]))]
}

export async function deleteAll(store: ObjectStore, names: readonly string[]): Promise<void> {
  for (let i = 0; i < names.length; i += PARALLEL_DELETIONS)
    await Promise.all(names.slice(i, i + PARALLEL_DELETIONS).map(name => store.delete(name)))
}

/** Returns the full manifest with which the chain of the first readable manifest begins. */
async function oldestKept(store: ObjectStore, expired: readonly ManifestName[]): Promise<Manifest | undefined> {
  for (const name of expired) {
    const full = await unlessLost(readFirstOfChain(store, name))
    if (full !== undefined) return full
  }
  return undefined
}

async function readFirstOfChain(store: ObjectStore, name: ManifestName): Promise<Manifest> {
  const manifest = await readManifest(store, name)
  const [first] = chainOf(manifest)
  return first === undefined ? manifest : readManifest(store, first)
}
