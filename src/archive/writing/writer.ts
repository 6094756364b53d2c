// Performs the effects of writer-core.ts, which decides who writes the notes and when.
import { ARCHIVE_FEATURE } from '../../broker/upkeep/archive.ts'
import { type Kv, type Timer, within } from '../../env/env.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import { randomId } from '../format/names.ts'
import { deleteExpired } from '../keeping/clean-up.ts'
import { claimArchive } from './fencing.ts'
import type { HurryReason } from './messages.ts'
import type { Problems } from './problems.ts'
import { type RoundParts, Rounds, retentionMsOf } from './rounds.ts'
import { isFailing, newWriter, POLL_MS, step, type WriterEffect, type WriterEvent, type WriterState, writerIdOf } from './writer-core.ts'

/** Returns the ids of the live brokers that have an archive, in the order in which they become the writer. */
function archivingBrokers({ brokers }: MetadataImage): number[] {
  return [...brokers.values()]
    .filter(({ fenced, features }) => !fenced && features.some(({ name }) => name === ARCHIVE_FEATURE.name))
    .sort((a, b) => Number(a.shuttingDown) - Number(b.shuttingDown) || a.brokerId - b.brokerId)
    .map(({ brokerId }) => brokerId)
}

interface WriterParts extends RoundParts {
  readonly meta: Kv
  readonly problems: Problems
}

export class Writer {
  readonly #parts: WriterParts
  readonly #state: WriterState
  /** Those of the newest claim of this broker. */
  #rounds: Rounds | undefined
  #timer: Timer | undefined
  /** By the id of a request for an early round. */
  readonly #answers = new Map<number, () => void>()
  #hurryCount = 0

  constructor(parts: WriterParts) {
    const { nodeId, config, env } = parts.host.broker
    this.#parts = parts
    this.#state = newWriter({ nodeId, intervalMs: config['archive.interval.ms'], retentionMs: retentionMsOf(parts.host) }, env.clock.now())
    this.#tell({ type: 'timer' })
  }

  /** The broker that writes the notes, as far as this one knows. */
  get writerId(): number | undefined {
    return writerIdOf(this.#state, archivingBrokers(this.#parts.host.broker.image))
  }

  get isFailing(): boolean {
    return isFailing(this.#state, this.#parts.host.broker.env.clock.now())
  }

  /** Settles when a round has ended that began after this call. */
  hurry(reason: HurryReason): Promise<void> {
    return new Promise(done => {
      const id = this.#hurryCount++
      this.#answers.set(id, done)
      this.#tell({ type: 'hurry', id, reason })
    })
  }

  close(): void {
    this.#timer?.cancel()
    this.#tell({ type: 'close' })
  }

  #tell(event: WriterEvent): void {
    for (const effect of step(this.#state, event, this.#parts.host.broker.env.clock.now())) this.#perform(effect)
  }

  #perform(effect: WriterEffect): void {
    const { host, newest, problems } = this.#parts
    const { clock } = host.broker.env
    switch (effect.type) {
      case 'setTimer':
        this.#timer?.cancel()
        this.#timer = clock.setTimer(Math.max(0, effect.at - clock.now()), () => this.#tell({ type: 'timer' }))
        return
      case 'answer':
        for (const id of effect.ids) {
          this.#answers.get(id)!()
          this.#answers.delete(id)
        }
        return
      case 'resign':
        problems.forget('writing notes')
        problems.forget('deleting old objects')
        return
      case 'poll':
        return void this.#poll().then(event => this.#tell(event))
      case 'claim':
        return void this.#write(() => this.#claim())
      case 'round':
        return void this.#write(() => this.#rounds!.lead(archivingBrokers(host.broker.image), effect))
      case 'confirm':
        return void this.#write(() => this.#rounds!.confirm(effect.note))
      case 'announce':
        return void this.#rounds!.announce(effect).then(() => this.#tell({ type: 'announced' }))
      case 'readChain':
        return void this.#write(() => newest.keepReadable().then(() => ({ type: 'chainRead' })))
      case 'cleanUp':
        return void problems.watch('deleting old objects', () => this.#cleanUp()).then(() => this.#tell({ type: 'cleanedUp' }))
    }
  }

  async #write(work: () => Promise<WriterEvent>): Promise<void> {
    this.#tell((await this.#parts.problems.watch('writing notes', work)) ?? { type: 'failed' })
  }

  /** Asks the brokers before this one in their order, up to the first that does not say that it fails. */
  async #poll(): Promise<WriterEvent> {
    const { host } = this.#parts
    const failingIds: number[] = []
    for (const id of archivingBrokers(host.broker.image)) {
      if (id === host.broker.nodeId || !(await this.#saysItFails(id))) break
      failingIds.push(id)
    }
    return { type: 'polled', order: archivingBrokers(host.broker.image), failingIds, hasLease: host.hasLease() }
  }

  /** A dead broker is not waited for. It leaves the order when the controller has noticed. */
  async #saysItFails(brokerId: number): Promise<boolean> {
    const { host, ask } = this.#parts
    let isFailing = false
    const answered = ask(brokerId, 'isFailing', {}).then(answer => (isFailing = answer === true))
    await within(host.broker.env.clock, POLL_MS, answered)
    return isFailing
  }

  async #claim(): Promise<WriterEvent> {
    const { host, stores, newest, meta } = this.#parts
    const { env, image, nodeId, clusterId } = host.broker
    const { brokerEpoch, incarnationId } = image.brokers.get(nodeId)!
    const own = { clusterId, writerId: randomId(env.random), timeMs: env.clock.wallTime() }
    const claim = await claimArchive(stores, { nodeId, image, meta }, { ...own, broker: { nodeId, brokerEpoch, incarnationId } })
    await newest.findFor(claim)
    env.logger.log('info', 'became the writer of the archive', { address: stores.plain.address, epoch: claim.epoch })
    this.#rounds = new Rounds(this.#parts, claim)
    return { type: 'claimed', claim }
  }

  async #cleanUp(): Promise<void> {
    const { host, stores, newest } = this.#parts
    const { clock, logger } = host.broker.env
    const deleted = await deleteExpired(stores.store, newest.moment!, clock.wallTime() - this.#state.retentionMs)
    if (deleted.objectCount > 0) logger.log('info', 'deleted old objects of the archive', { ...deleted })
  }
}
