// Decides whether this broker writes the notes, and when the next round begins. The writer is the live broker with the lowest id among
// those that have an archive. While it fails to write, the next one stands in. Brokers may disagree on that for a moment; the claims in the
// store settle it (fencing.ts).
import { ARCHIVE_FEATURE } from '../../broker/upkeep/archive.ts'
import { type Kv, within } from '../../env/env.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import { randomId } from '../format/names.ts'
import { deleteExpired } from '../keeping/clean-up.ts'
import { claimArchive } from './fencing.ts'
import type { HurryReason } from './messages.ts'
import type { Problems } from './problems.ts'
import { type RoundEnd, retentionMsOf, Term, type TermParts } from './term.ts'

/** A broker that is not the writer looks this often whether it has become the writer. */
const LOOK_MS = 1000
/** The least time between two rounds, because each one lets transactions wait for a moment. */
const LEAST_GAP_MS = 250
/** Leaders are usually elected within this time. After it, the partitions that have one are noted without the others. */
const WAIT_FOR_EXACT_CUT_MS = 3000
const CLEAN_UP_MS = 3_600_000
/** After so long without a round, the next broker stands in. The one that fails goes on trying, and takes over again when it can. */
const STAND_IN_AFTER_MS = 30_000
/** New notes are of no use while an earlier one of their chain is lost, so the chain is read this often, and before a broker stops. */
const READ_CHAIN_MS = 300_000

/** Returns the ids of the live brokers that have an archive, in the order in which they become the writer. */
function archivingBrokers({ brokers }: MetadataImage): number[] {
  return [...brokers.values()]
    .filter(({ fenced, features }) => !fenced && features.some(({ name }) => name === ARCHIVE_FEATURE.name))
    .sort((a, b) => Number(a.shuttingDown) - Number(b.shuttingDown) || a.brokerId - b.brokerId)
    .map(({ brokerId }) => brokerId)
}

interface WriterParts extends TermParts {
  readonly meta: Kv
}

export class Writer {
  readonly #parts: WriterParts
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
  #readChainAt: number
  /** When the first attempt began that has failed since the last claim or round; undefined if none has. */
  #failingSince: number | undefined
  /** The brokers before this one that have said that they fail. */
  #failingIds: readonly number[] = []
  #isClosed = false

  constructor(parts: WriterParts, problems: Problems) {
    this.#parts = parts
    this.#problems = problems
    this.#readChainAt = this.#now + READ_CHAIN_MS
    void this.#run()
  }

  /** The broker that writes the notes, as far as this one knows. */
  get writerId(): number | undefined {
    return archivingBrokers(this.#parts.host.broker.image).find(id => !this.#failingIds.includes(id))
  }

  get isFailing(): boolean {
    return this.#failingSince !== undefined && this.#now - this.#failingSince >= STAND_IN_AFTER_MS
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

  get #now(): number {
    return this.#parts.host.broker.env.clock.now()
  }

  async #run(): Promise<void> {
    const { broker } = this.#parts.host
    const { clock } = broker.env
    let dueAt = clock.now()
    while (!this.#isClosed) {
      const [startedAt, intervalMs] = [clock.now(), broker.config['archive.interval.ms']]
      const hurried = this.#hurried.splice(0)
      const isDue = startedAt >= dueAt
      if (hurried.some(({ reason }) => reason === 'stop')) this.#readChainAt = startedAt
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
    const { host } = this.#parts
    this.#failingIds = await this.#failingBefore()
    if (this.#isClosed || this.writerId !== host.broker.nodeId) {
      this.#term = undefined
      this.#failingSince = undefined
      this.#problems.forget('writing notes')
      this.#problems.forget('deleting old objects')
      return LOOK_MS
    }
    // A broker that is cut off still finds itself in its image, and would claim the archive back.
    if (!host.hasLease()) return LOOK_MS
    const now = this.#now
    const inexactSince = this.#inexactSince ?? now
    const waitsForExactCut = isOnlyForStop || now - inexactSince < WAIT_FOR_EXACT_CUT_MS
    const end = await this.#problems.watch('writing notes', () => this.#round({ waitsForExactCut }))
    if (end === undefined) this.#failingSince ??= now
    if (end === 'replaced') {
      this.#term = undefined
      return LOOK_MS
    }
    if (end === 'done') void this.#cleanUp()
    const triesAgain = end === 'inexact' && !isOnlyForStop
    this.#inexactSince = triesAgain ? inexactSince : undefined
    return triesAgain ? 2 * LEAST_GAP_MS : Number.POSITIVE_INFINITY
  }

  /** Asks the brokers before this one in their order, up to the first that does not say that it fails. */
  async #failingBefore(): Promise<number[]> {
    const { image, nodeId } = this.#parts.host.broker
    const failingIds: number[] = []
    for (const id of archivingBrokers(image)) {
      if (id === nodeId || !(await this.#saysItFails(id))) break
      failingIds.push(id)
    }
    return failingIds
  }

  /** A dead broker is not waited for. It leaves the order when the controller has noticed. */
  async #saysItFails(brokerId: number): Promise<boolean> {
    const { host, ask } = this.#parts
    let isFailing = false
    const answered = ask(brokerId, 'isFailing', {}).then(answer => (isFailing = answer === true))
    await within(host.broker.env.clock, LOOK_MS, answered)
    return isFailing
  }

  async #round(o: { readonly waitsForExactCut: boolean }): Promise<RoundEnd> {
    const { host, newest } = this.#parts
    this.#term ??= await this.#beginTerm()
    if (this.#isClosed) return 'inexact'
    const needsExactCut = o.waitsForExactCut && newest.moment?.note.isConsistent !== false
    const end = await this.#term.round(archivingBrokers(host.broker.image), { needsExactCut })
    if (end !== 'done') return end
    this.#failingSince = undefined
    if (this.#now >= this.#readChainAt) {
      this.#readChainAt = this.#now + READ_CHAIN_MS
      await newest.keepReadable()
    }
    return end
  }

  async #beginTerm(): Promise<Term> {
    const { host, stores, newest, meta } = this.#parts
    const { env, image, nodeId, clusterId } = host.broker
    const { brokerEpoch, incarnationId } = image.brokers.get(nodeId)!
    const own = { clusterId, writerId: randomId(env.random), timeMs: env.clock.wallTime() }
    const claim = await claimArchive(stores, { nodeId, image, meta }, { ...own, broker: { nodeId, brokerEpoch, incarnationId } })
    this.#failingSince = undefined
    await newest.findFor(claim)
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
    const deleted = await this.#problems.watch('deleting old objects', () => deleteExpired(stores.store, newest.moment!, keptFromMs))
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
