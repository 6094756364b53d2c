// Performs the effects of writer-core.ts, which decides who writes the manifests and when.
import { EnvError, type Timer, within } from '../../env/env.ts'
import { tieredTopicsOf } from '../../metadata/image/image.ts'
import { randomId } from '../format/names.ts'
import type { WriterRequest } from '../format/questions.ts'
import type { WriterEpoch } from '../format/writer-epochs.ts'
import { deleteExpired } from '../keeping/clean-up.ts'
import { SelfCheck } from '../keeping/self-check.ts'
import type { ArchiveMemory } from '../ownership/memory.ts'
import { RollCallResponder } from '../ownership/roll-call.ts'
import { checkTakeOver } from '../ownership/take-over.ts'
import { takeWriterEpoch } from './fencing.ts'
import type { BrokerStanding, HurryReason, Steps } from './messages.ts'
import type { Problems } from './problems.ts'
import { ArchiveRounds, archivingBrokers, type RoundParts, retentionMsOf } from './rounds.ts'
import { isFailing, newWriter, POLL_MS, step, type WriterEffect, type WriterEvent, type WriterState, writerIdOf } from './writer-core.ts'

/** Records that are copied anew take one round to be stored, and one to enter a manifest. */
const ROUNDS_FOR_REPAIR = 3
/** Starts at a wrong address count too. */
const REMEMBERED_PROCESSES = 64

interface WriterParts extends RoundParts {
  readonly memory: ArchiveMemory
  readonly problems: Problems
}

export class Writer {
  readonly #parts: WriterParts
  readonly #state: WriterState
  /** Those of the newest writer epoch of this broker. */
  #rounds: ArchiveRounds | undefined
  readonly #check: SelfCheck
  #timer: Timer | undefined
  /** For the work beside the rounds, while this broker has a writer epoch. */
  #duties: Timer | undefined
  /** By the id of a request for an early round. */
  readonly #answers = new Map<number, () => void>()
  #hurryCount = 0

  constructor(parts: WriterParts) {
    const { nodeId, config, env } = parts.host.broker
    this.#parts = parts
    this.#state = newWriter({ nodeId, intervalMs: config['archive.interval.ms'], retentionMs: retentionMsOf(parts.host) }, env.clock.now())
    this.#check = new SelfCheck({ ...parts, renew: () => this.#tell({ type: 'renew' }) })
    this.#tell({ type: 'timer' })
  }

  /** The broker that writes the manifests, as far as this one knows. */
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
      case 'endEpoch':
        this.#duties?.cancel()
        this.#check.stop()
        return
      case 'resign':
        problems.forget('writing manifests')
        problems.forget('deleting old objects')
        return
      case 'poll':
        return void this.#poll().then(event => this.#tell(event))
      case 'takeEpoch':
        return void this.#write(() => this.#takeEpoch().catch(unlessRace))
      case 'round':
        return void this.#write(() => this.#rounds!.lead(archivingBrokers(host.broker.image), effect))
      case 'confirm':
        return void this.#write(() => this.#rounds!.confirm(effect.manifest))
      case 'announce':
        return void this.#write(() => this.#announce(effect))
      case 'readChain':
        return void this.#write(() => newest.keepReadable().then(() => ({ type: 'chainRead' })))
      case 'cleanUp':
        return void problems.watch('deleting old objects', () => this.#cleanUp()).then(() => this.#tell({ type: 'cleanedUp' }))
    }
  }

  async #write(work: () => Promise<WriterEvent>): Promise<void> {
    this.#tell((await this.#parts.problems.watchPart('writing manifests', work)) ?? { type: 'failed' })
  }

  /** Asks the brokers before this one in their order, up to the first that does not say that it fails. */
  async #poll(): Promise<WriterEvent> {
    const { host } = this.#parts
    const failingIds: number[] = []
    for (const id of archivingBrokers(host.broker.image)) {
      if (id === host.broker.nodeId || (await this.#askBriefly(id, 'isFailing')) !== true) break
      failingIds.push(id)
    }
    return { type: 'polled', order: archivingBrokers(host.broker.image), failingIds, hasLease: host.hasLease() }
  }

  /** A dead broker is not waited for. It leaves the order when the controller has noticed. */
  async #askBriefly<N extends 'isFailing' | 'standing'>(brokerId: number, name: N): Promise<Steps[N]['answer'] | undefined> {
    const { host, ask } = this.#parts
    let answer: Steps[N]['answer'] | undefined
    await within(
      host.broker.env.clock,
      POLL_MS,
      ask(brokerId, name, {}).then(given => (answer = given)),
    )
    return answer
  }

  async #standingsOf(brokerIds: readonly number[]): Promise<Map<number, BrokerStanding>> {
    const answers = await Promise.all(brokerIds.map(async id => [id, await this.#askBriefly(id, 'standing')] as const))
    return new Map(answers.flatMap(([id, standing]) => (standing === undefined ? [] : [[id, standing]])))
  }

  /** Learns what other brokers know of the cluster's archive. @returns `canWrite`: one of them has it at its address */
  async #learnFrom(brokerIds: readonly number[]): Promise<{ readonly isNews: boolean; readonly canWrite: boolean }> {
    const { host, address } = this.#parts
    const others = [...(await this.#standingsOf(brokerIds.filter(id => id !== host.broker.nodeId))).values()]
    let isNews = false
    for (const { known } of others) isNews = (await address.learn(known)) || isNews
    return { isNews, canWrite: others.some(({ canWrite, known }) => canWrite && (known === null || known.id === address.known?.id)) }
  }

  async #takeEpoch(): Promise<WriterEvent> {
    const { host, stores, address, newest, memory } = this.#parts
    const { env, image, nodeId, clusterId } = host.broker
    const { intervalMs } = this.#state
    const others = await this.#learnFrom(archivingBrokers(image))
    const survey = await address.survey()
    const isKnown = survey.standing === 'own'
    if (others.canWrite && !isKnown && survey.standing !== 'handed over') return { type: 'misplaced' }
    const askBrokers = () => this.#standingsOf(archivingBrokers(host.broker.image))
    if (survey.writerEpoch !== undefined)
      await checkTakeOver(stores, { env, nodeId, intervalMs, image, memory, askBrokers }, survey.writerEpoch, { ...survey, isKnown })
    // The question to the last writer takes its time.
    if (this.#state.phase.name === 'closed' || !host.hasLease()) return { type: 'replaced' }
    const brokers = [...(await askBrokers()).values()].filter(({ known }) => known?.id === address.known?.id)
    const keptEpochs = brokers.flatMap(({ keptNote }) => keptNote?.epoch ?? [])
    await address.settle(survey, keptEpochs.length === 0 ? undefined : Math.max(...keptEpochs))
    const { brokerEpoch, incarnationId } = image.brokers.get(nodeId)!
    await memory.change({
      writerIncarnations: [...new Set([incarnationId, ...(memory.facts.writerIncarnations ?? [])])].slice(0, REMEMBERED_PROCESSES),
    })
    const own = { clusterId, writerId: randomId(env.random), keyId: stores.keyId, timeMs: env.clock.wallTime(), intervalMs }
    const writerEpoch = await takeWriterEpoch(stores, { ...own, broker: { nodeId, brokerEpoch, incarnationId } }, survey.highestEpoch)
    await newest.findFor(writerEpoch)
    env.logger.log('info', 'became the writer of the archive', { address: stores.plain.address, epoch: writerEpoch.epoch })
    if (isKnown && this.#rounds?.isConfirmed === false) this.#check.forget()
    if (address.isConfirmed) this.#check.inherit(brokers.flatMap(({ damaged }) => damaged))
    this.#rounds = new ArchiveRounds(this.#parts, writerEpoch, this.#check)
    this.#dutiesIn(0, { writerEpoch, answerer: new RollCallResponder(stores.store, question => this.#act(question)) })
    return { type: 'epochTaken', writerEpoch }
  }

  /** A broker that takes no part may have the cluster's archive, and any other may know of a hand-over that this one has missed. */
  async #announce(effect: Extract<WriterEffect, { type: 'announce' }>): Promise<WriterEvent> {
    const { host, address, problems } = this.#parts
    await this.#rounds!.announce(effect)
    problems.succeeded('writing manifests')
    const { isConfirmed } = this.#rounds!
    const others = await this.#learnFrom(
      archivingBrokers(host.broker.image).filter(id => !isConfirmed || !effect.cut.brokerIds.includes(id)),
    )
    if (others.isNews || (!isConfirmed && (others.canWrite || address.looksOwn))) this.#tell({ type: 'renew' })
    return { type: 'announced' }
  }

  /** Questions are answered beside the rounds, because a round may take a minute. */
  #dutiesIn(delayMs: number, epochState: { readonly writerEpoch: WriterEpoch; readonly answerer: RollCallResponder }): void {
    const { host, problems } = this.#parts
    const { clock } = host.broker.env
    const isOver = () => this.#state.epochState?.writerEpoch !== epochState.writerEpoch
    this.#duties = clock.setTimer(delayMs, async () => {
      if (isOver()) return
      const startedAt = clock.now()
      this.#check.poll()
      // A broker that is cut off from its cluster must not keep the others from the archive.
      const hasPolled = host.hasLease() && (await problems.quietly(() => epochState.answerer.poll().then(() => true)))
      if (!isOver())
        this.#dutiesIn(Math.max(0, startedAt + this.#state.intervalMs / (hasPolled === true ? 1 : 4) - clock.now()), epochState)
    })
  }

  async #act({ about, damaged }: WriterRequest): Promise<void> {
    this.#rounds!.forgetRemovals()
    await this.#check.checkNow(damaged)
    for (let count = 0; count < (about === 'repair' ? ROUNDS_FOR_REPAIR : 1); count++) await this.hurry('segment')
  }

  async #cleanUp(): Promise<void> {
    const { host, stores, address, newest } = this.#parts
    const { env, image } = host.broker
    const keptFromMs = env.clock.wallTime() - this.#state.retentionMs
    if (this.#check.damaged.length > 0 || (!address.isConfirmed && tieredTopicsOf(image).length > 0)) return
    const deleted = await deleteExpired(stores.store, newest.restorePoint!, keptFromMs)
    if (deleted.objectCount > 0) env.logger.log('info', 'deleted old objects of the archive', { ...deleted })
  }
}

/**
 * Two brokers may take a writer epoch at the same moment, as when a cluster starts. That is no problem, and the next attempt settles it.
 */
function unlessRace(error: unknown): WriterEvent {
  if (error instanceof EnvError && error.code === 'EBUSY') return { type: 'replaced' }
  throw error
}
