// A broker's side of the rounds (messages.ts): it answers the steps of the writer, which may be this broker.
import type { ArchiveHost } from '../../broker/upkeep/archive.ts'
import type { Pause } from '../../coordinators/runtime/coordinator-runtime.ts'
import { within } from '../../env/env.ts'
import { TIME } from '../../limits/budgets.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { ArchiveStores } from '../format/open.ts'
import type { Copier } from './copier.ts'
import { cutAtHighWatermarks, cutAtPause, type PartitionEnd } from './cut.ts'
import { checkWriter } from './fencing.ts'
import { type Copied, partitionSetOf, type RoundId, type StepRequest, type Steps } from './messages.ts'
import type { NewestNote } from './newest-note.ts'
import type { Problems } from './problems.ts'

/** A step is answered within this time, because a message between brokers has a time limit. */
const BUSY_AFTER_MS = 3000

interface Parts {
  readonly host: ArchiveHost
  readonly stores: ArchiveStores
  readonly newest: NewestNote
  readonly copier: Copier
  readonly problems: Problems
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
  /** As the writer said last; 0 if it has said nothing yet. */
  wholeAtMs = 0

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** @returns undefined if this broker takes no part in the round */
  async answer(request: Exclude<StepRequest, { step: 'hurry' | 'isFailing' }>): Promise<unknown> {
    if (request.step === 'begin') return this.#parts.problems.watch('reading notes', () => this.#begin(request))
    const round = this.#round
    if (round === undefined || !isSameWriter(round.id, request.round) || round.id.number !== request.round.number) return undefined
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
        return this.#parts.problems.watch('reading notes', () => this.#parts.newest.moveTo(request.newest).then(() => true))
    }
  }

  close(): void {
    this.#round?.pause?.resume()
    this.#round = undefined
  }

  async #begin(request: Steps['begin']['request']): Promise<Steps['begin']['answer'] | undefined> {
    const { stores, newest, copier } = this.#parts
    const { round: id, sequence } = request
    const isKnown = this.#round !== undefined && isSameWriter(this.#round.id, id)
    if (!isKnown && !(await checkWriter(stores, id))) return undefined
    const newer = await newest.moveTo(request.newest)
    // The request has waited so long that a later round has begun.
    if (newer !== undefined && newer.epoch >= id.epoch) return undefined
    if (this.#round !== undefined && isSameWriter(this.#round.id, id) && this.#round.id.number > id.number) return undefined
    if (newer !== undefined) return { newer, oldestPending: sequence }
    this.#round?.pause?.resume()
    this.#round = { id, ends: [] }
    this.removed = new Set(request.removed)
    return { newer: null, oldestPending: copier.begin({ epoch: id.epoch, sequence }, request.acceptsFrom, this.removed) }
  }

  #resume(round: Round): Steps['resume']['answer'] {
    add(round, cutAtHighWatermarks(this.#replicas(), 'schemas'))
    const exact = partitionSetOf(round.ends.filter(({ isExact }) => isExact).map(({ replica }) => replica))
    const wasPaused = round.pause !== undefined && (round.pause.resume() || round.pause.ends.length === 0)
    return { wasPaused, exact, metadataOffset: this.#parts.host.broker.image.offset }
  }

  #replicas(): LocalReplica[] {
    return this.#parts.host.broker.replicas.all().filter(({ topicId }) => !this.removed.has(topicId))
  }
}

function add(round: Round, ends: readonly PartitionEnd[]): true {
  for (const end of ends) round.ends.push(end)
  return true
}

function isSameWriter(a: RoundId, b: RoundId): boolean {
  return a.epoch === b.epoch && a.writerId === b.writerId
}
