// Decides whether this broker writes the notes, and when the next round begins. The writer is the live broker with the lowest id among
// those that have an archive. Brokers may disagree on that for a moment; the claims in the store settle it (fencing.ts).
import { ARCHIVE_FEATURE } from '../../broker/upkeep/archive.ts'
import { within } from '../../env/env.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import { randomId } from '../format/names.ts'
import { deleteExpired } from '../keeping/clean-up.ts'
import { claimArchive } from './fencing.ts'
import type { HurryReason } from './messages.ts'
import type { Problems } from './problems.ts'
import { retentionMsOf, Term, type TermParts } from './term.ts'

/** A broker that is not the writer looks this often whether it has become the writer. */
const LOOK_MS = 1000
/** The least time between two rounds, because each one lets transactions wait for a moment. */
const LEAST_GAP_MS = 250
/** Leaders are usually elected within this time. After it, the partitions that have one are noted without the others. */
const WAIT_FOR_EXACT_CUT_MS = 3000
const CLEAN_UP_MS = 3_600_000

/** Returns the ids of the live brokers that have an archive, the writer first. */
export function archivingBrokers({ brokers }: MetadataImage): number[] {
  return [...brokers.values()]
    .filter(({ fenced, features }) => !fenced && features.some(({ name }) => name === ARCHIVE_FEATURE.name))
    .sort((a, b) => Number(a.shuttingDown) - Number(b.shuttingDown) || a.brokerId - b.brokerId)
    .map(({ brokerId }) => brokerId)
}

export class Writer {
  readonly #parts: TermParts
  readonly #problems: Problems
  #term: Term | undefined
  /** Brokers that wait for the next round. */
  #hurried: { readonly reason: HurryReason; readonly done: () => void }[] = []
  /** Ends the wait for the next round. */
  #wake: () => void = () => {}
  /** When the first of the rounds began that have all ended at an inexact cut; undefined if the last one has not. */
  #inexactSince: number | undefined
  /** Infinity while old objects are being deleted. */
  #cleanUpAt = 0
  #isClosed = false

  constructor(parts: TermParts, problems: Problems) {
    this.#parts = parts
    this.#problems = problems
    void this.#run()
  }

  /** Settles when a round has ended that began after this call. */
  hurry(reason: HurryReason): Promise<void> {
    if (this.#isClosed) return Promise.resolve()
    this.#wake()
    return new Promise(done => void this.#hurried.push({ reason, done }))
  }

  close(): void {
    this.#isClosed = true
    this.#term?.close()
    this.#wake()
    for (const { done } of this.#hurried.splice(0)) done()
  }

  async #run(): Promise<void> {
    const { broker } = this.#parts.host
    const { clock } = broker.env
    let dueAt = clock.now()
    while (!this.#isClosed) {
      const [startedAt, intervalMs] = [clock.now(), broker.config['archive.interval.ms']]
      const hurried = this.#hurried.splice(0)
      const isDue = startedAt >= dueAt
      const waitMs = await this.#step({ isOnlyForStop: !isDue && hurried.every(({ reason }) => reason === 'stop') })
      if (isDue || waitMs < intervalMs) dueAt = startedAt + Math.min(waitMs, intervalMs)
      for (const { done } of hurried) done()
      const nextAt = () => (this.#hurried.length === 0 ? dueAt : Math.min(dueAt, startedAt + LEAST_GAP_MS))
      do await this.#waitUntil(nextAt())
      while (clock.now() < nextAt() && !this.#isClosed)
    }
  }

  /** @returns the longest time from the start of this step to the next one, in milliseconds */
  async #step({ isOnlyForStop }: { readonly isOnlyForStop: boolean }): Promise<number> {
    const { host, newest } = this.#parts
    const brokerIds = archivingBrokers(host.broker.image)
    if (brokerIds[0] !== host.broker.nodeId) {
      this.#term = undefined
      this.#problems.forget('writing notes')
      this.#problems.forget('deleting old objects')
      return LOOK_MS
    }
    // A broker that is cut off still finds itself in its image, and would claim the archive back.
    if (!host.hasLease()) return LOOK_MS
    const now = host.broker.env.clock.now()
    const inexactSince = this.#inexactSince ?? now
    const end = await this.#problems.watch('writing notes', async () => {
      this.#term ??= await this.#beginTerm()
      if (this.#isClosed) return 'inexact'
      const wasConsistent = newest.moment?.note.isConsistent !== false
      return this.#term.round(brokerIds, { needsExactCut: wasConsistent && (isOnlyForStop || now - inexactSince < WAIT_FOR_EXACT_CUT_MS) })
    })
    if (end === 'replaced') {
      this.#term = undefined
      return LOOK_MS
    }
    if (end === 'done') void this.#cleanUp()
    const triesAgain = end === 'inexact' && !isOnlyForStop
    this.#inexactSince = triesAgain ? inexactSince : undefined
    return triesAgain ? 2 * LEAST_GAP_MS : Number.POSITIVE_INFINITY
  }

  async #beginTerm(): Promise<Term> {
    const { host, stores, newest } = this.#parts
    const { env, image, nodeId, clusterId } = host.broker
    const { brokerEpoch, incarnationId } = image.brokers.get(nodeId)!
    const own = { clusterId, writerId: randomId(env.random), timeMs: env.clock.wallTime() }
    const claim = await claimArchive(stores, image, { ...own, broker: { nodeId, brokerEpoch, incarnationId } })
    await newest.load()
    env.logger.log('info', 'became the writer of the archive', { address: stores.plain.address, epoch: claim.epoch })
    return new Term(this.#parts, claim)
  }

  async #cleanUp(): Promise<void> {
    const { host, stores, newest } = this.#parts
    const { clock, logger } = host.broker.env
    const retentionMs = retentionMsOf(host)
    if (clock.now() < this.#cleanUpAt || retentionMs === Number.POSITIVE_INFINITY) return
    this.#cleanUpAt = Number.POSITIVE_INFINITY
    const keptFromMs = clock.wallTime() - retentionMs
    const deleted = await this.#problems.watch('deleting old objects', () => deleteExpired(stores.store, newest.moment!.note, keptFromMs))
    if (deleted !== undefined && deleted.objectCount > 0) logger.log('info', 'deleted old objects of the archive', { ...deleted })
    this.#cleanUpAt = clock.now() + Math.min(CLEAN_UP_MS, retentionMs)
  }

  /** May end earlier. */
  #waitUntil(time: number): Promise<void> {
    const { clock } = this.#parts.host.broker.env
    const woken = new Promise<void>(resolve => void (this.#wake = resolve))
    return this.#isClosed ? Promise.resolve() : within(clock, Math.max(0, time - clock.now()), woken)
  }
}
