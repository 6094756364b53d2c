// A manifest describes one restore point of the cluster: its metadata, and the catalogue of all partitions. It is written after every
// object that it names, so nothing depends on a listing to be complete, or on an object to be whole. A full manifest has the whole
// catalogue. The manifests after it have only changes, and name the manifests since the full one: together they are a chain. A writer
// begins with a full manifest.
import { listAll, type ObjectStore } from '../../env/objects.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type ArchivedPartition, applyChanges, type Catalogue, type CatalogueChanges, EXTENT_KINDS, type Extent } from './catalogue.ts'
import { encodeEnvelope, exists, isLost, readEnvelope } from './envelope.ts'
import {
  COPIES,
  compareStamps,
  copyName,
  MANIFESTS,
  type ManifestName,
  manifestName,
  nameOf,
  parseManifestName,
  type Stamp,
} from './names.ts'

export interface ManifestHeader extends ManifestName {
  readonly clusterId: Uuid
  /** The name of the object with the metadata. */
  readonly metadata: string
  /**
   * True if the ends of all partitions are one cut, as a power cut would leave it: an open transaction is committed exactly if
   * `__transaction_state` says so, and no group is ahead of the records that it has read or written.
   */
  readonly isConsistent: boolean
  /** The newest consistent manifest of this cluster before this one; null if there is none. */
  readonly lastConsistent: ManifestName | null
  /** The times of the earlier manifests of its chain, oldest first. Empty in a full manifest. */
  readonly chain: readonly number[]
  /** No later manifest of this writer adds an object whose name has a lower sequence. */
  readonly acceptsFrom: number
  /**
   * Set if the cluster has several brokers, and only the writer took part in the round (../ownership/witness.ts). Releases up to 0.5.0
   * leave it out.
   */
  readonly alone?: { readonly nodeId: number; readonly witnessed: Stamp }
}

export interface Manifest extends ManifestHeader, CatalogueChanges {}

/** The cluster at the time of one manifest. */
export interface RestorePoint {
  readonly manifest: ManifestHeader
  readonly catalogue: Catalogue
}

/** A manifest that cannot be used, because it or an earlier one of its chain is missing or damaged. */
export interface LostManifest {
  readonly manifest: ManifestName
  readonly cause: string
}

/** An idle cluster writes a manifest this often, so that a reader sees that nothing is missing. */
export const IDLE_MANIFEST_MS = 300_000
export const PARALLEL_READS = 16

/**
 * Yields the names of the manifests, the newest first. Their times descend too, unless a clock was set back.
 * A copy without its manifest counts only if it is newer than all manifests, because release 0.3.0 leaves the copies of expired ones.
 */
export async function* listManifests(store: ObjectStore): AsyncGenerator<ManifestName> {
  const manifests = listUnder(store, MANIFESTS)
  const { value: first } = await manifests.next()
  for await (const copy of listUnder(store, copyName(MANIFESTS))) {
    if (first !== undefined && compareStamps(copy, first) <= 0) break
    yield copy
  }
  if (first !== undefined) yield first
  yield* manifests
}

/** Yields the names of the manifests or of their copies, the newest first. */
export async function* listUnder(store: ObjectStore, prefix: string): AsyncGenerator<ManifestName, undefined> {
  for await (const { name } of listAll(store, prefix)) {
    const manifest = parseManifestName(name.replace(COPIES, ''))
    if (manifest !== undefined) yield manifest
  }
}

export interface RestorePointSearch {
  readonly restorePoint: RestorePoint | undefined
  /** The newer manifests at or before the wanted time. */
  readonly lost: readonly LostManifest[]
  /** The earliest time of the manifests that were passed over as too new. Undefined if there were none. */
  readonly nextMs: number | undefined
}

/**
 * Finds the newest manifest at or before a time that can be read.
 * @throws EnvError if the store does not answer. PackError if a manifest needs a newer release
 */
export async function findRestorePoint(store: ObjectStore, atMs = Number.POSITIVE_INFINITY): Promise<RestorePointSearch> {
  const lost: LostManifest[] = []
  let nextMs: number | undefined
  const reader = rememberingManifests(store)
  for await (const manifest of listManifests(store)) {
    if (manifest.timeMs > atMs) {
      nextMs = Math.min(nextMs ?? manifest.timeMs, manifest.timeMs)
      continue
    }
    try {
      return { restorePoint: await restorePointOf(reader, manifest), lost, nextMs }
    } catch (error) {
      if (!isLost(error)) throw error
      lost.push({ manifest, cause: error.message })
    }
  }
  return { restorePoint: undefined, lost, nextMs }
}

/** Returns whether the store has the manifest or its copy, whole or damaged. */
export async function hasManifest(store: ObjectStore, manifest: ManifestName): Promise<boolean> {
  return (await exists(store, manifestName(manifest))) || exists(store, copyName(manifestName(manifest)))
}

/** Returns the names of all manifests, the newest first. */
export async function manifestNamesOf(store: ObjectStore): Promise<ManifestName[]> {
  const names: ManifestName[] = []
  for await (const name of listManifests(store)) names.push(name)
  return names
}

/** @throws as `readManifest`, for any manifest of the chain */
export function readRestorePoint(store: ObjectStore, name: ManifestName): Promise<RestorePoint> {
  return restorePointOf(each => readManifest(store, each), name)
}

type ManifestReader = (name: ManifestName) => Promise<Manifest>

async function restorePointOf(read: ManifestReader, name: ManifestName): Promise<RestorePoint> {
  const last = await read(name)
  const earlier = chainOf(last)
  const catalogue: Catalogue = new Map()
  for (let i = 0; i < earlier.length; i += PARALLEL_READS)
    for (const manifest of await Promise.all(earlier.slice(i, i + PARALLEL_READS).map(read))) applyChanges(catalogue, manifest)
  applyChanges(catalogue, last)
  return { manifest: headerOf(last), catalogue }
}

/** One damaged manifest makes the rest of its chain useless. With this reader, finding that out reads each manifest once. */
function rememberingManifests(store: ObjectStore): ManifestReader {
  const manifests = new Map<string, Promise<Manifest>>()
  return name => {
    const manifest = manifests.get(manifestName(name)) ?? readManifest(store, name)
    manifests.set(manifestName(name), manifest)
    return manifest
  }
}

/** Returns the names of the earlier manifests of the chain, the full one first. */
export function chainOf({ epoch, sequence, writerId, chain }: ManifestHeader): ManifestName[] {
  return chain.map((timeMs, i) => ({ epoch, sequence: sequence - chain.length + i, timeMs, writerId }))
}

/** Returns the manifest itself if it is consistent, otherwise the last one that was; null if there is none. */
export function lastWholeOf(manifest: ManifestHeader): ManifestName | null {
  return manifest.isConsistent ? nameOf(manifest) : manifest.lastConsistent
}

export function headerOf({ changed: _, dropped: __, ...header }: Manifest): ManifestHeader {
  return header
}

// ------------------------------------------------------------------------------------------------------------------------------- bytes

type StoredExtent = [
  kind: number,
  object: number,
  position: number,
  sizeBytes: number,
  checksum: number,
  baseOffset: number,
  endOffset: number,
  maxTimestamp: number,
  copiedAtMs: number,
]
type StoredPartition = [
  topicId: Uuid,
  partition: number,
  logStartOffset: number,
  endOffset: number,
  epochs: [epoch: number, startOffset: number][],
  behindSinceMs: number | null,
  extents: StoredExtent[],
]
/** Many extents lie in one object, so its name is stored once. */
export type StoredPartitions = [objects: string[], partitions: StoredPartition[]]
type StoredManifest = [
  clusterId: Uuid,
  metadata: string,
  isConsistent: boolean,
  lastConsistent: string | null,
  chain: readonly number[],
  dropped: readonly Uuid[],
  changed: StoredPartitions,
  acceptsFrom: number,
]
type StoredAlone = [nodeId: number, epoch: number, sequence: number]

export function encodeManifest({
  clusterId,
  metadata,
  isConsistent,
  lastConsistent,
  chain,
  dropped,
  changed,
  acceptsFrom,
  alone,
}: Manifest): Buffer {
  const consistent = lastConsistent && manifestName(lastConsistent)
  const stored: StoredManifest = [clusterId, metadata, isConsistent, consistent, chain, dropped, storePartitions(changed), acceptsFrom]
  const tail: StoredAlone[] = alone === undefined ? [] : [[alone.nodeId, alone.witnessed.epoch, alone.witnessed.sequence]]
  return encodeEnvelope('manifest', [...stored, ...tail])
}

/** @throws as `readEnvelope` */
export async function readManifest(store: ObjectStore, name: ManifestName): Promise<Manifest> {
  const stored = await readEnvelope<[...StoredManifest, alone?: StoredAlone]>(store, 'manifest', manifestName(name))
  const [clusterId, metadata, isConsistent, consistent, chain, dropped, changed, acceptsFrom, alone] = stored
  const lastConsistent = parseManifestName(consistent ?? '') ?? null
  return {
    ...nameOf(name),
    clusterId,
    metadata,
    isConsistent,
    lastConsistent,
    chain,
    acceptsFrom,
    ...(alone && { alone: { nodeId: alone[0], witnessed: { epoch: alone[1], sequence: alone[2] } } }),
    dropped,
    changed: loadPartitions(changed),
  }
}

export function storePartitions(partitions: readonly ArchivedPartition[]): StoredPartitions {
  const objects = new Map<string, number>()
  const storeExtent = ({ kind, name, position, sizeBytes, checksum, baseOffset, endOffset, ...times }: Extent): StoredExtent => {
    if (!objects.has(name)) objects.set(name, objects.size)
    const place = [objects.get(name)!, position, sizeBytes] as const
    return [EXTENT_KINDS.indexOf(kind), ...place, checksum, baseOffset, endOffset, times.maxTimestamp, times.copiedAtMs]
  }
  const stored = partitions.map(
    ({ topicId, partition, logStartOffset, endOffset, epochs, behindSinceMs, extents }): StoredPartition => [
      topicId,
      partition,
      logStartOffset,
      endOffset,
      epochs.map(({ epoch, startOffset }) => [epoch, startOffset]),
      behindSinceMs,
      extents.map(storeExtent),
    ],
  )
  return [[...objects.keys()], stored]
}

export function loadPartitions([objects, partitions]: StoredPartitions): ArchivedPartition[] {
  const loadExtent = (stored: StoredExtent): Extent => {
    const [kind, object, position, sizeBytes, checksum, baseOffset, endOffset, maxTimestamp, copiedAtMs] = stored
    const name = objects[object]!
    return { kind: EXTENT_KINDS[kind]!, name, position, sizeBytes, checksum, baseOffset, endOffset, maxTimestamp, copiedAtMs }
  }
  return partitions.map(([topicId, partition, logStartOffset, endOffset, epochs, behindSinceMs, extents]) => ({
    topicId,
    partition,
    logStartOffset,
    endOffset,
    epochs: epochs.map(([epoch, startOffset]) => ({ epoch, startOffset })),
    behindSinceMs,
    extents: extents.map(loadExtent),
  }))
}
