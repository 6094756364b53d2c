// Dead letters: what waits in a topic, and the redrives that one user has begun. A redrive goes on after its request is answered.
import type { Kafka } from '../../../../client/kafka.ts'
import { type NetworkEnv, within } from '../../../../env/env.ts'
import { plainText } from '../../../../util/quote.ts'
import { counted, verb } from '../../../../util/words.ts'
import { failureOf, OperationError } from '../../../operations/failure.ts'
import { planRedrive, type RedriveOptions, type RedrivePlan, redrive } from '../../../operations/redrive/redrive.ts'
import { listed } from '../../../operations/state/words.ts'
import type { Context } from '../context.ts'
import type { DeadLetters, RedriveRun, RequestOf } from '../contract.ts'
import { ottla, type Plan } from './change.ts'

/** A request waits for so long for the end of its redrive. */
const WAITING_MS = 2000
/** The plans and the runs of so many topics are kept. */
const MOST_TOPICS = 16
const MOST_KINDS = 100

export class Redrives {
  readonly #env: NetworkEnv
  readonly #kafka: Kafka
  readonly #end = new AbortController()
  readonly #runs = new Map<string, RedriveRun>()
  readonly #plans = new Map<string, { readonly version: string; readonly plan: Promise<RedrivePlan> }>()
  /** Topics whose last plan waits for the scan before it. */
  readonly #queued = new Set<string>()

  constructor(env: NetworkEnv, kafka: Kafka) {
    this.#env = env
    this.#kafka = kafka
  }

  get isRunning(): boolean {
    return [...this.#runs.values()].some(({ state }) => state === 'running')
  }

  runOf(topic: string): RedriveRun | null {
    return this.#runs.get(topic) ?? null
  }

  /**
   * A topic is read by one scan at a time. Callers that come meanwhile share the next one.
   * @param version  changes with the records that wait. The topic is read again only then
   */
  planOf(topic: string, version: string): Promise<RedrivePlan> {
    const kept = this.#plans.get(topic)
    if (kept !== undefined && (kept.version === version || this.#queued.has(topic))) return kept.plan
    this.#queued.add(topic)
    const plan = Promise.allSettled([kept?.plan]).then(() => {
      this.#queued.delete(topic)
      return planRedrive(this.#env, this.#kafka, { topic, signal: this.#end.signal, readsOrigins: false })
    })
    if (kept === undefined && this.#plans.size >= MOST_TOPICS) this.#plans.delete(this.#plans.keys().next().value!)
    this.#plans.set(topic, { version, plan })
    plan.catch(() => this.#plans.get(topic)?.plan === plan && this.#plans.delete(topic))
    return plan
  }

  /** Resolves when the redrive is done, or has run for a while. Rejects if it fails until then. */
  async begin(options: RedriveOptions, selected: number): Promise<void> {
    const { topic } = options
    if (this.runOf(topic)?.state === 'running')
      throw new OperationError('refused', `A redrive of ${topic} is in progress. Wait until it finishes.`)
    for (const [name, { state }] of this.#runs) if (this.#runs.size >= MOST_TOPICS && state !== 'running') this.#runs.delete(name)
    if (this.#runs.size >= MOST_TOPICS)
      throw new OperationError('limit', `${MOST_TOPICS} redrives are in progress. Wait until one finishes.`)
    const note = (change: Partial<RedriveRun>) => this.#runs.set(topic, { ...this.#runs.get(topic)!, ...change })
    note({ state: 'running', sent: 0, selected, error: null })
    let failure: unknown
    const running = redrive(this.#env, this.#kafka, { ...options, signal: this.#end.signal, onProgress: sent => note({ sent }) }).then(
      ({ sent }) => note({ state: 'done', sent }),
      (error: unknown) => note({ state: 'failed', error: failureOf((failure = error)).error }),
    )
    await within(this.#env.clock, WAITING_MS, running)
    if (failure !== undefined) throw failure
  }

  /** A later redrive goes on where these have stopped. */
  close(): void {
    this.#end.abort()
  }
}

export async function describeDeadLetters({ client }: Context, { topic }: { readonly topic: string }): Promise<DeadLetters> {
  await client.partitionsOf(topic)
  const state = await client.states.describing({ topics: [topic] })
  const ends = state.topics.find(({ name }) => name === topic)?.partitions.map(each => [each.logStartOffset, each.lastStableOffset])
  const run = client.redrives.runOf(topic)
  const version = JSON.stringify([ends, state.deadLetterTopics.find(each => each.topic === topic)?.waiting, run])
  const { waiting, alreadySent, passed, kinds, unsendable } = await client.redrives.planOf(topic, version)
  return { waiting, alreadySent, passed, kinds: kinds.slice(0, MOST_KINDS), unsendable, run }
}

export async function sendBack({ env, client, setup, signal }: Context, { topic, rate, ...select }: RequestOf<'sendBack'>): Promise<Plan> {
  await client.partitionsOf(topic)
  const { selected, alreadySent, kinds, unsendable, outdated, warnings } = await planRedrive(env, client.kafka, { topic, select, signal })
  const names = [...new Set(kinds.map(({ origin }) => origin))]
  await client.rights.require(names.map(name => ({ operation: 'WRITE', resource: 'topic', name })))
  const origins = listed(names)
  const pace = rate === undefined ? '' : `, ${rate} a second`
  const records = select.records?.map(({ partition, offset }) => `${partition}:${offset}`)
  const options = {
    '--error': select.error,
    '--origin': select.origin,
    '--record': records,
    '--max': select.max,
    '--overwrite': select.overwrite,
    '--rate': rate,
    '--execute': true,
  }
  return {
    text:
      selected === 0
        ? outdated.length > 0
          ? `No record of ${topic} will be sent back.`
          : `No such record of ${topic} waits to be sent back.`
        : `${counted(selected, 'record')} ${verb(selected, 'goes', 'go')} back to ${origins}${pace}.`,
    details: kinds.map(({ count, error, origin }) => `${counted(count, 'record')} of ${origin}: ${plainText(error)}`),
    warnings: [
      ...warnings,
      ...(selected === 0 ? [] : [`Every group that reads ${origins} gets these records, including groups in which they did not fail.`]),
      ...(alreadySent === 0 ? [] : [`Sent back before, and left out: ${counted(alreadySent, 'record')}.`]),
      ...unsendable.map(({ reason, count }) => `${counted(count, 'record')} cannot be sent: ${reason}`),
    ],
    command: ottla(setup, 'redrive', { names: [topic], options }),
    execute: () => client.redrives.begin({ topic, select, perSecond: rate }, selected),
  }
}
