// Reads every object that a kept manifest names, once, and compares all checksums. The cluster may go on writing and deleting meanwhile.
import type { ObjectStore } from '../../env/objects.ts'
import { forEachAtOnce } from '../../util/at-once.ts'
import {
  type ArchivedPartition,
  applyChanges,
  type Catalogue,
  type Extent,
  isCovered,
  partitionIn,
  partitionsIn,
} from '../format/catalogue.ts'
import { type ObjectReader, unlessLost } from '../format/envelope.ts'
import { chainOf, hasManifest, type Manifest, manifestNamesOf, PARALLEL_READS, readManifest } from '../format/manifests.ts'
import { readMetadata } from '../format/metadata.ts'
import { COPIES, copyName, IDENTITY, type ManifestName, manifestName, WRITER_EPOCHS, writerEpochName } from '../format/names.ts'
import type { OpenedArchive } from '../format/open.ts'
import { listEpochs } from '../format/writer-epochs.ts'
import { checkExtent, checkPair, type Damage, lossOf } from './damage.ts'
import { type Entry, readHistory } from './history.ts'

type CheckedArchive = Pick<OpenedArchive, 'plain' | 'store' | 'removedTopics'>

export interface VerifyResult {
  readonly noteCount: number
  /** The manifests whose objects are all there and whole. */
  readonly intactCount: number
  /** The time of the newest of these; null if there is none. */
  readonly newestIntactMs: number | null
  /** Bytes of record batches that were read. */
  readonly sizeBytes: number
  /** A sentence for each missing or damaged object. */
  readonly faults: readonly string[]
}

export interface VerifyOptions {
  /** Checks only the objects of the newest manifest. */
  readonly isNewestOnly: boolean
  /** True: only `onDamage` matters. Judging each manifest costs time once an object is lost, so the result stays empty. */
  readonly isForRepair?: boolean
  /** Default: 4. */
  readonly objectsAtOnce?: number
  /**
   * Gets the damage of one object as it is found. The result has it even if this function repairs it.
   * @param o.hasExpired  the manifest that named the object was deleted meanwhile, so the object may be gone for that reason
   */
  readonly onDamage?: (damages: readonly Damage[], o: { readonly hasExpired: boolean }) => Promise<void>
  readonly onProgress?: (checked: Pick<VerifyResult, 'noteCount' | 'sizeBytes'> & { readonly ofManifests: number }) => void
}

const PARALLEL_OBJECTS = 4
/** The small extents of a tail are read together. */
const WINDOW_BYTES = 4 * 1024 * 1024

/** @throws EnvError if the store does not answer. PackError if an object needs a newer release */
export async function verifyArchive(archive: CheckedArchive, options: VerifyOptions): Promise<VerifyResult> {
  const { isNewestOnly, onProgress } = options
  const { store } = archive
  const all = await manifestNamesOf(store)
  const names = isNewestOnly ? await newestChainOf(store, all) : all
  const check = new Check(archive, options)
  await check.writerEpochs()
  for await (const entries of readHistory(store, names)) {
    if (isNewestOnly) await check.onlyManifest(entries, names[0]!)
    else await check.add(entries.filter(entry => !isUnfinished(entry, all)))
    await check.copiesOf(entries, all)
    onProgress?.({ ...check.result, ofManifests: isNewestOnly ? 1 : names.length })
  }
  return check.result
}

async function newestChainOf(store: ObjectStore, [newest]: readonly ManifestName[]): Promise<ManifestName[]> {
  if (newest === undefined) return []
  const manifest = await unlessLost(readManifest(store, newest))
  return [newest, ...(manifest === undefined ? [] : chainOf(manifest).toReversed())]
}

/** A writer that has ended may have left half of its last manifest. Nothing builds on that one. */
function isUnfinished(entry: Entry, all: readonly ManifestName[]): boolean {
  if (entry.manifest !== undefined || !entry.lost.message.includes(manifestName(entry.name))) return false
  // A listed manifest that is missing is half of a copy.
  if (entry.name.epoch === all[0]!.epoch && entry.lost.code !== 'ENOENT') return false
  return all.find(({ epoch }) => epoch === entry.name.epoch)!.sequence === entry.name.sequence
}

/** The objects that one manifest is the first to name. */
interface Work {
  readonly manifest: Manifest
  readonly metadata: string | undefined
  readonly extents: readonly Place[]
}

interface Place {
  readonly manifest: ManifestName
  readonly partition: ArchivedPartition
  readonly extent: Extent
}

class Check {
  readonly #archive: CheckedArchive
  readonly #options: VerifyOptions
  /** Two copies go through the manifests: the first finds the new extents of a group, the second judges its manifests afterwards. */
  readonly #ahead: Catalogue = new Map()
  readonly #judged: Catalogue = new Map()
  #metadata: string | undefined
  /** Why an extent or the metadata cannot be read, by `keyOf` or name. */
  readonly #lost = new Map<string, string>()
  readonly #faults = new Set<string>()
  readonly #counts = { noteCount: 0, intactCount: 0, sizeBytes: 0 }
  #newestIntactMs: number | null = null

  constructor(archive: CheckedArchive, options: VerifyOptions) {
    this.#archive = archive
    this.#options = options
  }

  get result(): VerifyResult {
    return { ...this.#counts, newestIntactMs: this.#newestIntactMs, faults: [...this.#faults] }
  }

  async add(entries: readonly Entry[]): Promise<void> {
    await this.#read(entries.flatMap(({ manifest }) => (manifest === undefined ? [] : [this.#workOf(manifest)])))
    if (this.#options.isForRepair !== true) for (const entry of entries) await this.#judge(entry)
  }

  /** A writer epoch without a sound copy may be half of one, on which nothing builds. */
  async writerEpochs(): Promise<void> {
    const { plain } = this.#archive
    const names = new Set([IDENTITY])
    for (const prefix of [WRITER_EPOCHS, copyName(WRITER_EPOCHS)])
      for await (const epoch of listEpochs(plain, prefix)) names.add(writerEpochName(epoch))
    for (const name of [...names].slice(0, this.#options.isNewestOnly ? 2 : undefined)) {
      const damage = await checkPair(plain, name)
      // These copies are stored last, so a writer may have left half of one.
      const isUnfinished = damage?.kind === 'one of two' && damage.name.startsWith(COPIES) && (await this.#isShorter(damage))
      await this.#addOneOfTwo(damage, { isUnfinished })
    }
  }

  /** The last manifest of a writer may be stored only once, or only in part. */
  async copiesOf(entries: readonly Entry[], all: readonly ManifestName[]): Promise<void> {
    const isLast = ({ epoch, sequence }: ManifestName) => all.find(each => each.epoch === epoch)?.sequence === sequence
    await forEachAtOnce(entries, this.#options.objectsAtOnce ?? PARALLEL_READS, async ({ name }) => {
      const damage = await checkPair(this.#archive.store, manifestName(name))
      if (damage?.kind === 'both of two') return this.#tell([damage], name)
      const mayBeHalf = damage?.kind === 'one of two' && isLast(name)
      const isUnfinished = mayBeHalf && (damage.isMissing || (name.epoch !== all[0]!.epoch && (await this.#isShorter(damage))))
      await this.#addOneOfTwo(damage, { isUnfinished })
    })
  }

  async #isShorter({ name, other }: { readonly name: string; readonly other: string }): Promise<boolean> {
    const [own, sound] = await Promise.all([name, other].map(each => unlessLost(this.#archive.plain.get(each))))
    return (own?.length ?? 0) < (sound?.length ?? 0)
  }

  /** The restore points are intact without it. Objects of release 0.3.0 have no copy, so a missing copy is no fault. */
  async #addOneOfTwo(damage: Damage | undefined, { isUnfinished = false } = {}): Promise<void> {
    if (damage?.kind !== 'one of two') return
    if (!isUnfinished && !(damage.isMissing && damage.name.startsWith(COPIES))) this.#faults.add(damage.cause)
    await this.#options.onDamage?.([{ ...damage, isMissing: damage.isMissing || isUnfinished }], { hasExpired: false })
  }

  async #tell(damages: readonly Damage[], manifest: ManifestName): Promise<void> {
    if (damages.length > 0) await this.#options.onDamage?.(damages, { hasExpired: !(await hasManifest(this.#archive.store, manifest)) })
  }

  /** Goes through a chain, and checks one manifest of it as if it were a full one. */
  async onlyManifest(entries: readonly Entry[], wanted: ManifestName): Promise<void> {
    for (const { manifest } of entries) if (manifest !== undefined) follow(this.#judged, manifest)
    const entry = entries.find(({ name }) => manifestName(name) === manifestName(wanted))
    if (entry === undefined) return
    const manifest = entry.manifest && { ...entry.manifest, chain: [], changed: [...partitionsIn(this.#judged)] }
    await this.add([manifest === undefined ? entry : { name: entry.name, manifest }])
  }

  #workOf(manifest: Manifest): Work {
    const changes = this.#keptOf(manifest.changed).map(change => {
      const known = new Set(manifest.chain.length > 0 ? [] : partitionIn(this.#ahead, change)?.extents.map(keyOf))
      return { ...change, extents: change.extents.filter(extent => !known.has(keyOf(extent))) }
    })
    const metadata = manifest.metadata === this.#metadata ? undefined : manifest.metadata
    follow(this.#ahead, manifest)
    this.#metadata = manifest.metadata
    const extents = changes.flatMap(change =>
      change.extents.map(extent => ({ manifest, partition: partitionIn(this.#ahead, change)!, extent })),
    )
    return { manifest, metadata, extents }
  }

  async #read(works: readonly Work[]): Promise<void> {
    const { store } = this.#archive
    for (const { manifest, metadata: name } of works) {
      if (name === undefined) continue
      const loss = await lossOf(readMetadata(store, name))
      if (loss === undefined) await this.#addOneOfTwo(await checkPair(store, name))
      else {
        this.#lost.set(name, loss.message)
        await this.#tell([{ kind: 'both of two', name, cause: loss.message }], manifest)
      }
    }
    const objects = new Map<string, Place[]>()
    for (const place of works.flatMap(({ extents }) => extents)) {
      if (!objects.has(place.extent.name)) objects.set(place.extent.name, [])
      objects.get(place.extent.name)!.push(place)
    }
    await forEachAtOnce([...objects.values()], this.#options.objectsAtOnce ?? PARALLEL_OBJECTS, async places => {
      const reading = { reader: inWindows(store), onRead: (sizeBytes: number) => void (this.#counts.sizeBytes += sizeBytes) }
      const damages: Damage[] = []
      for (const place of places.sort((a, b) => a.extent.position - b.extent.position)) {
        const damage = await checkExtent(store, place, reading)
        if (damage === undefined) continue
        this.#lost.set(keyOf(place.extent), damage.cause)
        damages.push(damage)
      }
      await this.#tell(damages, places[0]!.manifest)
    })
  }

  async #judge(entry: Entry): Promise<void> {
    const faults = entry.manifest === undefined ? [entry.lost.message] : this.#faultsOf(entry.manifest)
    // The cluster deletes an expired manifest before its objects.
    const isNew = faults.some(fault => !this.#faults.has(fault))
    if (isNew && !(await hasManifest(this.#archive.store, entry.name))) return
    for (const fault of faults) this.#faults.add(fault)
    this.#counts.noteCount++
    if (faults.length > 0) return
    this.#counts.intactCount++
    this.#newestIntactMs = entry.name.timeMs
  }

  #faultsOf(manifest: Manifest): string[] {
    follow(this.#judged, manifest)
    const holes = this.#keptOf(manifest.changed)
      .filter(change => !isCovered(partitionIn(this.#judged, change)!))
      .map(
        ({ topicId, partition }) =>
          `${manifestName(manifest)} has an offset gap in partition ${partition} of the topic with the id ${topicId}`,
      )
    if (this.#lost.size === 0) return holes
    const keys = this.#keptOf([...partitionsIn(this.#judged)]).flatMap(({ extents }) => extents.map(keyOf))
    return [...holes, ...[manifest.metadata, ...keys].flatMap(key => this.#lost.get(key) ?? [])]
  }

  #keptOf(partitions: readonly ArchivedPartition[]): ArchivedPartition[] {
    return partitions.filter(({ topicId }) => !this.#archive.removedTopics.has(topicId))
  }
}

function follow(catalogue: Catalogue, manifest: Manifest): void {
  if (manifest.chain.length === 0) catalogue.clear()
  applyChanges(catalogue, manifest)
}

function keyOf({ name, position }: Extent): string {
  return `${name} ${position}`
}

/** For ascending ranges of one object. A damaged block of an encrypted window fails only the ranges in it. */
function inWindows(store: ObjectStore): ObjectReader {
  let window: { readonly position: number; readonly bytes: Buffer } | undefined
  const get: ObjectStore['get'] = async (name, range) => {
    const { position, length } = range!
    if (window === undefined || position < window.position || position + length > window.position + window.bytes.length) {
      const wide = length < WINDOW_BYTES ? await unlessLost(store.get(name, { position, length: WINDOW_BYTES })) : undefined
      window = { position, bytes: wide ?? (await store.get(name, range)) }
    }
    return window.bytes.subarray(position - window.position, position - window.position + length)
  }
  return { address: store.address, get }
}
