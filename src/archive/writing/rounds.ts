// Leads the rounds (messages.ts) under one writer epoch, and stores their manifests. writer-core.ts decides when.
import { ARCHIVE_FEATURE, type ArchiveHost } from '../../broker/maintenance/archive.ts'
import { within } from '../../env/env.ts'
import { TIME } from '../../limits/budgets.ts'
import { copyImage, type MetadataImage } from '../../metadata/image/image.ts'
import { encodeSnapshot } from '../../metadata/image/snapshot.ts'
import { keyOf } from '../../replication/replication-world.ts'
import { hashOf } from '../../util/hmac.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type CatalogueChanges, type PartitionExtent, partitionIn, type ReadonlyCatalogue } from '../format/catalogue.ts'
import { putTwice } from '../format/envelope.ts'
import { encodeManifest, IDLE_MANIFEST_MS, lastWholeOf, type Manifest, type ManifestHeader } from '../format/manifests.ts'
import { encodeMetadata, type Protection } from '../format/metadata.ts'
import { compareStamps, copyName, manifestName, metadataName, nameOf, randomId, stampOf } from '../format/names.ts'
import { type ArchiveStores, removedTopicsOf } from '../format/open.ts'
import type { WriterEpoch } from '../format/writer-epochs.ts'
import { deleteAll } from '../keeping/clean-up.ts'
import type { ArchiveAddress } from '../ownership/address.ts'
import type { ToldArchive } from '../ownership/standing.ts'
import { witnessedOf } from '../ownership/witness.ts'
import { isInForce, isOwn } from './fencing.ts'
import type { AskStep, Copied, RoundId, StepName, Steps } from './messages.ts'
import type { NewestManifest } from './newest-manifest.ts'
import { archivedPartitionsOf, asFull, changesOf, keysOf } from './next-manifest.ts'
import type { WriterEffect, WriterEvent } from './writer-core.ts'

/** A reader needs all manifests of a chain, and they are deleted together. */
const MAX_CHAIN_MANIFESTS = 180
const MAX_CHAIN_MS = 3_600_000
/** `remove-topic` tells the writer of its mark, but not that of release 0.3.0. Listings cost most, so there are few. */
const LIST_REMOVALS_MS = IDLE_MANIFEST_MS
/** Limits the step `begin`. Further objects follow when these are replaced. */
const MAX_DAMAGED_NAMES = 10_000

export interface RoundParts {
  readonly host: ArchiveHost
  readonly stores: ArchiveStores
  readonly address: ArchiveAddress
  readonly newest: NewestManifest
  readonly ask: AskStep
}

/** The writer's check of the archive (../keeping/self-check.ts). */
interface DamageCheck {
  readonly damaged: readonly string[]
  suspect(suspects: readonly PartitionExtent[]): Promise<void>
}

/** Returns the ids of the live brokers that have an archive, in the order in which they become the writer. */
export function archivingBrokers({ brokers }: MetadataImage): number[] {
  return [...brokers.values()]
    .filter(({ fenced, features }) => !fenced && features.some(({ name }) => name === ARCHIVE_FEATURE.name))
    .sort((a, b) => Number(a.shuttingDown) - Number(b.shuttingDown) || a.brokerId - b.brokerId)
    .map(({ brokerId }) => brokerId)
}

type EffectOf<Type> = Extract<WriterEffect, { type: Type }>

interface Cut {
  readonly round: RoundId
  readonly brokerIds: readonly number[]
  readonly timeMs: number
  readonly image: MetadataImage
  readonly acceptsFrom: number
  /** All transaction coordinators stood still. */
  readonly wasPaused: boolean
  /** The ends of all partitions are exact. */
  readonly isComplete: boolean
  /** As in the step `resume`, for all brokers. */
  readonly lackingCount: number
}

export class ArchiveRounds {
  readonly #parts: RoundParts
  readonly #writerEpoch: WriterEpoch
  readonly #check: DamageCheck
  /** The word of this writer on its archive, which holds for its whole epoch. */
  readonly #told: ToldArchive
  #removed: { readonly topics: ReadonlySet<Uuid>; readonly listedAt: number } | undefined
  #metadata: { readonly name: string; readonly offset: number; readonly hash: string } | undefined

  constructor(parts: RoundParts, writerEpoch: WriterEpoch, check: DamageCheck) {
    this.#parts = parts
    this.#writerEpoch = writerEpoch
    this.#check = check
    this.#told = { known: parts.address.known ?? null, isConfirmed: parts.address.isConfirmed }
  }

  get isConfirmed(): boolean {
    return this.#told.isConfirmed
  }

  /** The next round lists the removed topics. */
  forgetRemovals(): void {
    this.#removed = undefined
  }

  /** Leads a round up to its manifest, which is not stored yet. @throws EnvError of the store */
  async lead(brokerIds: readonly number[], { round, lastCutMs, waitsForExactCut }: EffectOf<'round'>): Promise<WriterEvent> {
    const { newest } = this.#parts
    const needsExactCut = waitsForExactCut && newest.restorePoint?.manifest.isConsistent !== false
    const removed = await this.#removedTopics()
    const cut = await this.#cut(round, brokerIds, removed)
    if (cut === undefined || (needsExactCut && !(cut.wasPaused && cut.isComplete))) return { type: 'inexact' }
    const answers = await this.#copy(cut)
    const { manifest: before, catalogue = new Map() } = newest.restorePoint ?? {}
    const partitions = archivedPartitionsOf(cut.image, removed)
    const { isWhole, ...changes } = changesOf(catalogue, { partitions, answers, lastCutMs: lastCutMs ?? before?.timeMs ?? 0 })
    if (this.#namesOldObjects(changes)) return { type: 'replaced' }
    const isConsistent = isWhole && cut.wasPaused
    const metadata = await this.#storeMetadata(cut.image)
    const isDue = isManifestDue(before, { ...changes, ...this.#writerEpoch, timeMs: cut.timeMs, metadata, isConsistent })
    if (isDue) this.#warnOfSkipped(catalogue, changes, cut.image)
    const manifest = isDue ? this.#manifestOf(cut, { metadata, isConsistent, changes }) : undefined
    return {
      type: 'copied',
      cut: { round, brokerIds: cut.brokerIds, timeMs: cut.timeMs, isWhole, lackingCount: cut.lackingCount },
      manifest,
    }
  }

  /**
   * Stores the manifest, if there is one. An idle cluster checks its writer epoch too, so it notices an archive that is gone.
   * @throws EnvError of the store
   */
  async confirm(manifest: Manifest | undefined): Promise<WriterEvent> {
    const { stores, newest } = this.#parts
    if (!(await isInForce(stores, this.#writerEpoch))) return { type: 'replaced' }
    if (manifest !== undefined) {
      await putTwice(stores.store, manifestName(manifest), encodeManifest(manifest))
      if (!(await isInForce(stores, this.#writerEpoch))) {
        // A drive was mounted meanwhile, so the manifest has gone to another archive.
        if (!(await isOwn(stores.plain, this.#writerEpoch)))
          await deleteAll(stores.store, [copyName(manifestName(manifest)), manifestName(manifest)])
        return { type: 'replaced' }
      }
      await newest.add(manifest)
    }
    return { type: 'confirmed', newest: newest.restorePoint!.manifest }
  }

  async announce({ cut, newest, wholeAtMs }: EffectOf<'announce'>): Promise<void> {
    await this.#askAll(cut.brokerIds, 'noted', { round: cut.round, newest, wholeAtMs })
  }

  /** The newest manifest, if it is one of this writer epoch. */
  get #ownManifest(): ManifestHeader | undefined {
    const manifest = this.#parts.newest.restorePoint?.manifest
    return manifest?.writerId === this.#writerEpoch.writerId && manifest.epoch === this.#writerEpoch.epoch ? manifest : undefined
  }

  get #nextSequence(): number {
    return (this.#ownManifest?.sequence ?? -1) + 1
  }

  /** Segments that were found by name may come back only in the first manifest of a writer epoch, which the clean-up reads. */
  #namesOldObjects({ changed }: CatalogueChanges): boolean {
    const own = this.#ownManifest
    const isOld = (name: string) => own !== undefined && compareStamps(stampOf(name)!, { epoch: own.epoch, sequence: own.acceptsFrom }) < 0
    return changed.some(({ extents }) => extents.some(({ name }) => isOld(name)))
  }

  /** @returns undefined if this writer had missed a manifest */
  async #cut(round: RoundId, brokerIds: readonly number[], removed: ReadonlySet<Uuid>): Promise<Cut | undefined> {
    const { host, newest } = this.#parts
    const [sequence, acceptsFrom] = [this.#nextSequence, this.#ownManifest?.acceptsFrom ?? 0]
    const begin = {
      round,
      newest: newest.restorePoint === undefined ? null : nameOf(newest.restorePoint.manifest),
      sequence,
      acceptsFrom,
      removed: [...removed],
      archive: this.#told,
      damaged: this.#check.damaged.slice(0, MAX_DAMAGED_NAMES),
    }
    const begun = await this.#askAll(brokerIds, 'begin', begin)
    void this.#check.suspect([...begun.values()].flatMap(({ suspects = [] }) => suspects))
    const missed = [...begun.values()].find(({ newer }) => newer !== null)?.newer
    if (missed != null) return void (await newest.moveTo(missed))
    const timeMs = host.broker.env.clock.wallTime()
    const paused = await this.#askAll(begun.keys(), 'pause', { round })
    const withPositions = await this.#askAll(paused.keys(), 'cut', { round, of: 'positions' })
    const withRecords = await this.#askAll(withPositions.keys(), 'cut', { round, of: 'records' })
    const resumed = await this.#askAll(withRecords.keys(), 'resume', { round })
    const ends = [...resumed.values()]
    const applied = host.whenApplied(Math.max(0, ...ends.map(({ metadataOffset }) => metadataOffset)))
    await within(host.broker.env.clock, TIME.archivePause.size, applied)
    const image = copyImage(host.broker.image)
    const exact = keysOf(ends.map(end => end.exact))
    return {
      round,
      brokerIds: [...resumed.keys()],
      timeMs,
      image,
      acceptsFrom: Math.min(sequence, ...[...begun.values()].map(({ oldestPending }) => oldestPending)),
      wasPaused: ends.every(({ wasPaused }) => wasPaused),
      isComplete: archivedPartitionsOf(image, removed).every(id => exact.has(keyOf(id))),
      lackingCount: ends.reduce((sum, { lackingCount = 0 }) => sum + lackingCount, 0),
    }
  }

  async #copy({ round, brokerIds }: Cut): Promise<Copied[]> {
    const { clock } = this.#parts.host.broker.env
    const until = clock.now() + TIME.archiveCopy.size
    const copying = brokerIds.map(async brokerId => {
      let answer: Copied | 'busy' | undefined = 'busy'
      while (answer === 'busy' && clock.now() < until) answer = await this.#parts.ask(brokerId, 'copy', { round })
      return answer === 'busy' || answer === undefined ? [] : [answer]
    })
    return (await Promise.all(copying)).flat()
  }

  /** @returns the answers by broker id */
  async #askAll<N extends StepName>(
    ids: Iterable<number>,
    step: N,
    request: Steps[N]['request'],
  ): Promise<Map<number, Steps[N]['answer']>> {
    const answers = await Promise.all([...ids].map(async id => [id, await this.#parts.ask(id, step, request)] as const))
    return new Map(answers.flatMap(([id, answer]) => (answer === undefined ? [] : [[id, answer]])))
  }

  #manifestOf(cut: Cut, o: { metadata: string; isConsistent: boolean; changes: CatalogueChanges }): Manifest {
    const { manifest: before, catalogue = new Map() } = this.#parts.newest.restorePoint ?? {}
    const own = this.#ownManifest
    const continued = own === undefined ? [] : [...own.chain, own.timeMs]
    const maxChainMs = Math.min(MAX_CHAIN_MS, retentionMsOf(this.#parts.host))
    const isLong = continued.length >= MAX_CHAIN_MANIFESTS || Math.abs(cut.timeMs - (continued[0] ?? cut.timeMs)) >= maxChainMs
    const chain = isLong ? [] : continued
    const { nodeId } = this.#parts.host.broker
    const isAlone = cut.image.brokers.size > 1 && cut.brokerIds.every(id => id === nodeId)
    return {
      epoch: cut.round.epoch,
      writerId: cut.round.writerId,
      sequence: this.#nextSequence,
      timeMs: cut.timeMs,
      clusterId: this.#writerEpoch.clusterId,
      metadata: o.metadata,
      isConsistent: o.isConsistent,
      lastConsistent: before === undefined ? null : lastWholeOf(before),
      chain,
      acceptsFrom: cut.acceptsFrom,
      ...(isAlone && before !== undefined && { alone: { nodeId, witnessed: witnessedOf(before, nodeId) } }),
      ...(chain.length === 0 ? asFull(catalogue, o.changes) : o.changes),
    }
  }

  /** @returns the name of the object with this image */
  async #storeMetadata(image: MetadataImage): Promise<string> {
    if (image.offset === this.#metadata?.offset) return this.#metadata.name
    const { env } = this.#parts.host.broker
    const hash = hashOf('sha256', Buffer.concat(encodeSnapshot(image))).toString('hex')
    const origin = { epoch: this.#writerEpoch.epoch, sequence: this.#nextSequence, nonce: randomId(env.random) }
    const name = hash === this.#metadata?.hash ? this.#metadata.name : metadataName(origin)
    if (name !== this.#metadata?.name) await putTwice(this.#parts.stores.store, name, encodeMetadata(image, protectionOf(this.#parts)))
    this.#metadata = { name, offset: image.offset, hash }
    return name
  }

  async #removedTopics(): Promise<ReadonlySet<Uuid>> {
    const now = this.#parts.host.broker.env.clock.now()
    if (this.#removed === undefined || now - this.#removed.listedAt >= LIST_REMOVALS_MS)
      this.#removed = { topics: await removedTopicsOf(this.#parts.stores.plain), listedAt: now }
    return this.#removed.topics
  }

  #warnOfSkipped(catalogue: ReadonlyCatalogue, { changed }: CatalogueChanges, image: MetadataImage): void {
    const skipped = changed.flatMap(change => {
      const listed = partitionIn(catalogue, change)
      const isKnown = listed !== undefined && listed.behindSinceMs !== 0
      return isKnown && change.logStartOffset > listed.endOffset ? [{ ...change, count: change.logStartOffset - listed.endOffset }] : []
    })
    if (skipped.length === 0) return
    this.#parts.host.broker.env.logger.log('warn', 'deleted records before they were archived', {
      topics: [...new Set(skipped.map(({ topicId }) => image.topicsById.get(topicId)?.name))],
      recordCount: skipped.reduce((sum, { count }) => sum + count, 0),
    })
  }
}

export function protectionOf({ host, stores }: Pick<RoundParts, 'host' | 'stores'>): Protection {
  if (stores.keyId !== null) return { by: 'key file' }
  const { clusterSecret: secret, broker } = host
  return secret === undefined ? { by: 'leaving out' } : { by: 'cluster secret', secret, random: broker.env.random }
}

export function retentionMsOf({ broker }: ArchiveHost): number {
  const retentionMs = broker.config['archive.retention.ms']
  return retentionMs === -1 ? Number.POSITIVE_INFINITY : retentionMs
}

function isManifestDue(
  before: ManifestHeader | undefined,
  next: CatalogueChanges & Pick<ManifestHeader, 'epoch' | 'timeMs' | 'metadata' | 'isConsistent'>,
): boolean {
  if (before?.epoch !== next.epoch || next.changed.length > 0 || next.dropped.length > 0 || next.metadata !== before.metadata) return true
  return (next.isConsistent && !before.isConsistent) || Math.abs(next.timeMs - before.timeMs) >= IDLE_MANIFEST_MS
}
