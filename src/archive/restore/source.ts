// The restore point of an archive that a restore brings back.
import { EnvError } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import { isLost } from '../format/envelope.ts'
import {
  findRestorePoint,
  type LostManifest,
  listManifests,
  type ManifestHeader,
  type RestorePoint,
  type RestorePointSearch,
  readManifest,
  readRestorePoint,
} from '../format/manifests.ts'
import { type ArchivedMetadata, readMetadata } from '../format/metadata.ts'
import { compareStamps, type ManifestName, METADATA } from '../format/names.ts'
import { nearestMetadata } from './damage/nearest-metadata.ts'
import { isEmpty, NoBackupError, SKIP_ADVICE } from './opening.ts'
import type { ReplacedMetadata } from './report.ts'

interface MetadataOfRestorePoint extends ArchivedMetadata {
  /** Undefined if the metadata are the restore point's own. */
  readonly replaced?: ReplacedMetadata | undefined
}

export interface Source extends MetadataOfRestorePoint {
  /** The last manifest at or before the wanted time. Records and metadata come from it. */
  readonly latest: RestorePoint
  /** The last consistent manifest up to that one, from which transactions and groups come. Undefined if none is known or wanted. */
  readonly consistent: (RestorePoint & { readonly image: MetadataImage }) | undefined
  /** Newer manifests that cannot be read. */
  readonly lost: readonly LostManifest[]
}

export interface SourceOptions {
  /** Milliseconds since 1970. Default: the newest manifest. */
  readonly atMs?: number | undefined
  /** True: transactions and groups come from the last manifest, even if it is not consistent. */
  readonly acceptsInconsistent?: boolean | undefined
  /** As in `readMetadata`. */
  readonly clusterSecret?: string | undefined
  /** True: the intact records of damaged objects are restored, and other metadata stand in for lost ones. */
  readonly skipsDamaged?: boolean | undefined
}

/** @throws NoBackupError; EnvError ENOENT if the archive has no manifest for that time; the errors of the store */
export async function findSource(store: ObjectStore, options: SourceOptions): Promise<Source> {
  const { atMs, acceptsInconsistent, clusterSecret, skipsDamaged } = options
  const { restorePoint, lost: newer, nextMs } = await findRestorePoint(store, atMs)
  const lost = [...newer]
  const found = restorePoint && (await newestWhole(store, restorePoint.manifest, { fits: () => true, lost, clusterSecret, skipsDamaged }))
  if (found === undefined) throw await whyNoRestorePoint(store, { lost, nextMs }, options)
  const { image, missingUsers, replaced, ...latest } = found
  const { isConsistent, lastConsistent } = latest.manifest
  const earlier = isConsistent || acceptsInconsistent === true ? null : lastConsistent
  const consistent = earlier && (await newestWhole(store, earlier, { fits: manifest => manifest.isConsistent, lost: [], skipsDamaged }))
  return { image, missingUsers, replaced, latest, consistent: isConsistent ? found : (consistent ?? undefined), lost }
}

interface Search extends Pick<SourceOptions, 'clusterSecret' | 'skipsDamaged'> {
  readonly fits: (manifest: ManifestHeader) => boolean
  /** Gets the manifests that cannot be used. */
  readonly lost: LostManifest[]
}

/** The cluster has no intact metadata at all, so no earlier restore point can help. */
class NoMetadataError extends EnvError {}

/** Returns the newest restore point up to the manifest `from` that fits, and that can be read with its metadata. */
async function newestWhole(
  store: ObjectStore,
  from: ManifestName,
  search: Search,
): Promise<(RestorePoint & MetadataOfRestorePoint) | undefined> {
  for await (const name of manifestsFrom(store, from)) {
    try {
      const manifest = await readManifest(store, name)
      if (search.fits(manifest)) return await withMetadata(store, manifest, search)
    } catch (error) {
      if (!isLost(error) || error instanceof NoMetadataError) throw error
      search.lost.push({ manifest: name, cause: error.message })
    }
  }
  return undefined
}

async function withMetadata(store: ObjectStore, manifest: ManifestHeader, search: Search): Promise<RestorePoint & MetadataOfRestorePoint> {
  const own = await readMetadata(store, manifest.metadata, search).catch((error: unknown) => {
    if (isLost(error) && search.skipsDamaged === true) return error
    throw error
  })
  const restorePoint = await readRestorePoint(store, manifest)
  if (!(own instanceof EnvError)) return { ...own, ...restorePoint }
  const nearest = await nearestMetadata(store, restorePoint, search)
  if (nearest === undefined) throw new NoMetadataError('ECORRUPT', `${own.message}. No other object under ${METADATA} is intact.`)
  const { replacement, ...metadata } = nearest
  return { ...metadata, ...restorePoint, replaced: { ...replacement, cause: own.message } }
}

/** A listing may still lack the first one. */
async function* manifestsFrom(store: ObjectStore, from: ManifestName): AsyncGenerator<ManifestName> {
  yield from
  for await (const name of listManifests(store)) if (compareStamps(name, from) < 0) yield name
}

/** Goes by the listing of the search, because a running cluster may have written its first manifest since then. */
async function whyNoRestorePoint(
  store: ObjectStore,
  { lost, nextMs }: Omit<RestorePointSearch, 'restorePoint'>,
  { skipsDamaged }: SourceOptions,
): Promise<EnvError> {
  if (lost.length > 0) {
    const { cause } = lost[0]!
    const advice = skipsDamaged !== true && cause.includes(METADATA) ? `. If another restore point has intact metadata, ${SKIP_ADVICE}` : ''
    return new EnvError('ECORRUPT', `${store.address} has no restore point that can be read: ${cause}${advice}`)
  }
  if (nextMs === undefined) {
    const message = `${store.address} has no backup yet. Its cluster has not finished the first copy`
    if (await isEmpty(store)) return new NoBackupError('ENOENT', `${message}.`)
    return new EnvError('ENOENT', `${message}, or the objects under notes/ are lost (the archive does contain records).`)
  }
  return new EnvError(
    'ENOENT',
    `The earliest restore point in ${store.address} is ${new Date(nextMs).toISOString()}. Choose that time or a later one.`,
  )
}
