// The newest manifest of this cluster, with its catalogue, as every broker keeps it in memory. Its name is also kept in `meta`
// (../ownership/memory.ts).
import type { Logger } from '../../env/env.ts'
import { shellWord } from '../../util/quote.ts'
import type { Uuid } from '../../util/uuid.ts'
import { applyChanges, type Catalogue, partitionsIn } from '../format/catalogue.ts'
import { putTwice, unlessLost } from '../format/envelope.ts'
import {
  chainOf,
  encodeManifest,
  findRestorePoint,
  headerOf,
  type Manifest,
  type RestorePoint,
  readManifest,
  readRestorePoint,
} from '../format/manifests.ts'
import { readMetadata } from '../format/metadata.ts'
import { compareStamps, type ManifestName, manifestName, nameOf } from '../format/names.ts'
import type { ArchiveStores } from '../format/open.ts'
import { isHandedOver, type WriterEpoch } from '../format/writer-epochs.ts'
import type { ArchiveAddress } from '../ownership/address.ts'
import { isOwn } from './fencing.ts'

interface NewestManifestOptions {
  readonly stores: ArchiveStores
  readonly address: Pick<ArchiveAddress, 'keptManifest' | 'keep'>
  readonly clusterId: Uuid
  readonly logger: Logger
}

export class NewestManifest {
  readonly #o: NewestManifestOptions
  readonly #listeners: (() => void)[] = []
  /** Null: this broker knows no manifest that the archive has. Undefined: the store has not answered yet. */
  #restorePoint: RestorePoint | null | undefined
  /** Changes run one after another. Never rejects. */
  #changing: Promise<unknown> = Promise.resolve()

  constructor(o: NewestManifestOptions) {
    this.#o = o
  }

  get isLoaded(): boolean {
    return this.#restorePoint !== undefined
  }

  /** Its catalogue changes in place, so read it again after every `await`. */
  get restorePoint(): RestorePoint | undefined {
    return this.#restorePoint ?? undefined
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /**
   * Reads the manifest that this broker had before its start. Later ones may be those of another copy of the data directories, so it goes
   * on only at the word of a writer.
   * @throws EnvError if the store does not answer
   */
  load(): Promise<void> {
    return this.#inTurn(async () => {
      if (!this.isLoaded) this.#publish((await this.#readKept()) ?? null)
    })
  }

  /**
   * Looks for the manifest on which the writer with this epoch builds. Manifests from before a hand-over count only if this broker has had
   * them: another copy of the data directories has the same cluster id, and may have other records under the same leader epochs.
   * @throws as `findRestorePoint`
   */
  findFor(writerEpoch: WriterEpoch): Promise<void> {
    return this.#inTurn(async () => {
      const { plain, store } = this.#o.stores
      const { restorePoint: found } = await findRestorePoint(store)
      const isOurs =
        found?.manifest.clusterId === writerEpoch.clusterId &&
        (await isOwn(plain, found.manifest)) &&
        !(await isHandedOver(plain, found.manifest.epoch, writerEpoch.epoch))
      const [listed, own] = [isOurs ? found : undefined, this.#restorePoint ?? (await this.#readKept())]
      const isOwnNewer = own !== undefined && (listed === undefined || compareStamps(own.manifest, listed.manifest) > 0)
      await this.#set((isOwnNewer ? await this.#readable(own) : undefined) ?? listed ?? null)
    })
  }

  /** Returns false if the store is not the one that has the manifest. @throws EnvError if the store does not answer */
  async isInStore(): Promise<boolean> {
    return this.restorePoint !== undefined && isOwn(this.#o.stores.plain, this.restorePoint.manifest)
  }

  /** Reads the chain of the manifest, and stores the manifest anew if a part is lost. @throws EnvError if the store does not answer */
  keepReadable(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#restorePoint != null) this.#restorePoint = (await this.#readable(this.#restorePoint)) ?? this.#restorePoint
    })
  }

  /**
   * Goes on to the manifest that the writer names.
   * @returns the manifest that this broker has, if it is newer and the archive still has its objects; it stays then
   * @throws as `readRestorePoint`
   */
  moveTo(name: ManifestName | null): Promise<ManifestName | undefined> {
    return this.#inTurn(async () => {
      const own = this.#restorePoint?.manifest
      if (own !== undefined && name !== null && manifestName(own) === manifestName(name)) return undefined
      const isOwnNewer = own !== undefined && (name === null || compareStamps(own, name) > 0)
      if (isOwnNewer && (await this.#readable(this.#restorePoint!)) !== undefined) return own
      if (name === null) await this.#set(null)
      else await this.#add(await readManifest(this.#o.stores.store, name))
      return undefined
    })
  }

  /** Goes on to a manifest that this broker has written. */
  add(manifest: Manifest): Promise<void> {
    return this.#inTurn(() => this.#add(manifest))
  }

  async #add(manifest: Manifest): Promise<void> {
    const { store } = this.#o.stores
    const [chain, own] = [chainOf(manifest), this.restorePoint]
    const ownAt = own === undefined ? -1 : chain.map(manifestName).indexOf(manifestName(own.manifest))
    if (chain.length > 0 && ownAt === -1) return this.#set(await readRestorePoint(store, manifest))
    // Each missed manifest is kept at once. If the store often fails, reading a long chain anew would never succeed.
    for (const missed of chain.slice(ownAt + 1)) await this.#add(await readManifest(store, missed))
    await this.#keepName(manifest)
    const catalogue: Catalogue = chain.length === 0 ? new Map() : this.#restorePoint!.catalogue
    applyChanges(catalogue, manifest)
    this.#publish({ manifest: headerOf(manifest), catalogue })
  }

  async #readKept(): Promise<RestorePoint | undefined> {
    const kept = this.#o.address.keptManifest
    const restorePoint = kept && (await unlessLost(readRestorePoint(this.#o.stores.store, kept)))
    return restorePoint?.manifest.clusterId === this.#o.clusterId ? restorePoint : undefined
  }

  /**
   * If the chain of a restore point is damaged, the catalogue in memory may be all that still names segments which have left the disks. It
   * is then stored as a full manifest, under the same name.
   * @returns undefined if the writer epoch or the metadata of the restore point are lost too: the store was emptied, or the restore point
   *   has expired
   */
  async #readable(restorePoint: RestorePoint): Promise<RestorePoint | undefined> {
    const { stores, logger } = this.#o
    const { manifest, catalogue } = restorePoint
    if ((await unlessLost(readRestorePoint(stores.store, manifest))) !== undefined) return restorePoint
    if (!(await isOwn(stores.plain, manifest)) || (await unlessLost(readMetadata(stores.store, manifest.metadata))) === undefined)
      return undefined
    const full = { ...manifest, chain: [] }
    await putTwice(stores.store, manifestName(manifest), encodeManifest({ ...full, changed: [...partitionsIn(catalogue)], dropped: [] }))
    logger.log('warn', 'stored a manifest of the archive anew', {
      cause: 'this manifest or an earlier one was damaged or deleted',
      advice: `run ottla archive verify ${shellWord(stores.plain.address)}`,
    })
    return { manifest: full, catalogue }
  }

  async #set(restorePoint: RestorePoint | null): Promise<void> {
    if (restorePoint !== null) await this.#keepName(restorePoint.manifest)
    this.#publish(restorePoint)
  }

  #publish(restorePoint: RestorePoint | null): void {
    this.#restorePoint = restorePoint
    for (const listener of this.#listeners) listener()
  }

  #keepName(manifest: ManifestName): Promise<void> {
    return this.#o.address.keep(nameOf(manifest))
  }

  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    const changed = this.#changing.then(change)
    this.#changing = changed.catch(() => {})
    return changed
  }
}
