// A broker's side of the rounds (messages.ts): it answers the steps of the writer, which may be this broker.
import type { ArchiveHost } from '../../broker/maintenance/archive.ts'
import type { Pause } from '../../coordinators/runtime/coordinator-runtime.ts'
import { within } from '../../env/env.ts'
import { TIME } from '../../limits/budgets.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { PartitionExtent } from '../format/catalogue.ts'
import type { ArchiveStores } from '../format/open.ts'
import { patchObject } from '../keeping/patch.ts'
import type { ArchiveAddress } from '../ownership/address.ts'
import type { ArchiveMemory } from '../ownership/memory.ts'
import type { Copier } from './copier.ts'
import { cutAtHighWatermarks, cutAtPause, type PartitionEnd } from './cut.ts'
import { checkSameStore, checkWriter, isOwn, isSameWriterEpoch, type WriterEpochId } from './fencing.ts'
import { type Copied, partitionSetOf, type RoundId, type StepRequest, type Steps } from './messages.ts'
import type { NewestManifest } from './newest-manifest.ts'
import type { Problems } from './problems.ts'

/** A step is answered within this time, because a message between brokers has a time limit. */
const BUSY_AFTER_MS = 3000
const MET_COUNT = 4

interface Parts {
  readonly host: ArchiveHost
  readonly stores: ArchiveStores
  readonly address: ArchiveAddress
  readonly memory: ArchiveMemory
  readonly newest: NewestManifest
  readonly copier: Copier
  readonly problems: Problems
  /** As in the answers to `begin` and `resume`. */
  readonly takeSuspects: () => PartitionExtent[]
  readonly lackingCount: () => number
}

interface Round {
  readonly id: RoundId
  readonly ends: PartitionEnd[]
  pause?: Pause
  copying?: Promise<unknown>
  copied?: Copied
}

export class Participant {
  readonly #parts: Parts
  #round: Round | undefined
  /** Topics that are not archived. */
  removed: ReadonlySet<Uuid> = new Set()
  /** The names of the objects of the newest manifest that are damaged or missing. Another set after each change. */
  damaged: ReadonlySet<string>
  /** As in `BrokerStanding`. */
  met: readonly WriterEpochId[] = []
  /** The repair that is under way, or whose result the writer has not had yet. */
  #patching: { readonly key: string; readonly work: Promise<unknown>; positions?: number[] } | undefined
  /** As the writer said last; 0 if it has said nothing yet. */
  wholeAtMs = 0

  constructor(parts: Parts) {
    this.#parts = parts
    this.damaged = new Set(parts.memory.facts.damaged)
  }

  /** @returns undefined if this broker takes no part in the round */
  async answer(request: Exclude<StepRequest, { step: 'hurry' | 'isFailing' | 'standing' }>): Promise<unknown> {
    if (request.step === 'begin') return this.#parts.problems.watch('reading manifests', () => this.#begin(request))
    if (request.step === 'patch') return this.#patch(request.damaged)
    const round = this.#round
    if (round === undefined || !isSameWriterEpoch(round.id, request.round) || round.id.number !== request.round.number) return undefined
    switch (request.step) {
      case 'pause':
        round.pause = this.#parts.host.pauseTransactions(TIME.archivePause.size)
        return add(round, cutAtPause(this.#replicas(), round.pause))
      case 'cut':
        return add(round, cutAtHighWatermarks(this.#replicas(), request.of))
      case 'resume':
        return this.#resume(round)
      case 'copy':
        round.copying ??= this.#parts.copier.copy(round.ends).then(copied => (round.copied = copied))
        await within(this.#parts.host.broker.env.clock, BUSY_AFTER_MS, round.copying)
        return round.copied ?? 'busy'
      case 'noted':
        this.wholeAtMs = request.wholeAtMs
        return this.#parts.problems.watch('reading manifests', () => this.#parts.newest.moveTo(request.newest).then(() => true))
    }
  }

  /** @throws EnvError ENOENT unless the store has the epoch of the last round's writer */
  async checkStore(): Promise<void> {
    if (this.#round !== undefined) await checkSameStore(this.#parts.stores.plain, this.#round.id)
  }

  close(): void {
    this.#round?.pause?.resume()
    this.#round = undefined
  }

  /** A writer that was cut off from this node may have been taken for a twin. */
  async #withdrawRefusal(writer: WriterEpochId): Promise<void> {
    const { memory, stores } = this.#parts
    const { refusal } = memory.facts
    if (refusal !== undefined && refusal.epoch <= writer.epoch && (await isOwn(stores.plain, refusal)))
      await memory.change({ refusal: undefined })
  }

  async #begin(request: Steps['begin']['request']): Promise<Steps['begin']['answer'] | undefined> {
    const { stores, address, newest, copier } = this.#parts
    const { round: id, sequence } = request
    const isKnown = this.#round !== undefined && isSameWriterEpoch(this.#round.id, id)
    if (!this.met.some(each => isSameWriterEpoch(each, id)))
      this.met = [{ epoch: id.epoch, writerId: id.writerId }, ...this.met].slice(0, MET_COUNT)
    if (!isKnown || !address.hasArchive || address.isConfirmed !== (request.archive?.isConfirmed ?? address.isConfirmed)) {
      if (!(await checkWriter(stores, id))) return undefined
      await (request.archive === undefined ? address.survey() : address.follow(request.archive, id.epoch))
      await this.#withdrawRefusal(id)
    }
    if (!isKnown) this.wholeAtMs = 0
    if (address.isConfirmed)
      await this.#parts.memory.change({ joinedEpoch: id.epoch, ...(request.damaged && { damaged: request.damaged }) })
    const newer = await newest.moveTo(request.newest)
    // The request has waited so long that a later round has begun.
    if (newer !== undefined && newer.epoch >= id.epoch) return undefined
    if (this.#round !== undefined && isSameWriterEpoch(this.#round.id, id) && this.#round.id.number > id.number) return undefined
    if (newer !== undefined) return { newer, oldestPending: sequence }
    this.#round?.pause?.resume()
    this.#round = { id, ends: [] }
    this.removed = new Set(request.removed)
    const { acceptsFrom, damaged = [] } = request
    if (damaged.length !== this.damaged.size || damaged.some(name => !this.damaged.has(name))) this.damaged = new Set(damaged)
    const oldestPending = copier.begin({
      stamp: { epoch: id.epoch, sequence },
      writerId: id.writerId,
      acceptsFrom,
      removed: this.removed,
      damaged: this.damaged,
    })
    return { newer: null, oldestPending, suspects: this.#parts.takeSuspects() }
  }

  async #patch(damaged: readonly PartitionExtent[]): Promise<Steps['patch']['answer']> {
    const { host, stores, problems } = this.#parts
    const key = JSON.stringify(damaged)
    if (this.#patching?.key !== key) {
      const patched = async () => {
        await this.checkStore()
        return patchObject(stores.store, damaged, ({ topicId, partition }) => host.broker.replicas.replicaOf(topicId, partition))
      }
      const work = problems.quietly(patched).then(positions => (patching.positions = positions ?? []))
      const patching: { key: string; work: Promise<unknown>; positions?: number[] } = { key, work }
      this.#patching = patching
    }
    const patching = this.#patching
    await within(host.broker.env.clock, BUSY_AFTER_MS, patching.work)
    if (patching.positions !== undefined && this.#patching === patching) this.#patching = undefined
    return patching.positions ?? 'busy'
  }

  #resume(round: Round): Steps['resume']['answer'] {
    add(round, cutAtHighWatermarks(this.#replicas(), 'schemas'))
    const exact = partitionSetOf(round.ends.filter(({ isExact }) => isExact).map(({ replica }) => replica))
    const wasPaused = round.pause !== undefined && (round.pause.resume() || round.pause.ends.length === 0)
    return { wasPaused, exact, metadataOffset: this.#parts.host.broker.image.offset, lackingCount: this.#parts.lackingCount() }
  }

  #replicas(): LocalReplica[] {
    return this.#parts.host.broker.replicas.all().filter(({ topicId }) => !this.removed.has(topicId))
  }
}

function add(round: Round, ends: readonly PartitionEnd[]): true {
  for (const end of ends) round.ends.push(end)
  return true
}
