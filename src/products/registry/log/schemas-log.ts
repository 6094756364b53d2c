// The topic `_schemas`, read and written. Several registries may use it at the same time, and none decides without knowing the writes of
// the others. Kafka lets only the one write that began last (writer.ts). Before each decision, a registry reads the topic to its end. If
// it is refused because another one has begun since, it begins anew, reads, and decides again.
import type { Admin, Consumer } from '../../../client/api.ts'
import type { Kafka } from '../../../client/kafka.ts'
import { type NetworkEnv, sleep, type Timer, within } from '../../../env/env.ts'
import {
  INVALID_PRODUCER_EPOCH,
  INVALID_PRODUCER_ID_MAPPING,
  KafkaError,
  OFFSET_OUT_OF_RANGE,
  OUT_OF_ORDER_SEQUENCE_NUMBER,
  PRODUCER_FENCED,
  REQUEST_TIMED_OUT,
  UNKNOWN_PRODUCER_ID,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../../protocol/errors.ts'
import type { Decide } from '../decide/decision.ts'
import { decodeRecord, encodeRecord, type StoredRecord } from '../state/records.ts'
import { apply, emptyState, type RegistryState } from '../state/state.ts'
import { PLACE, prepareTopic, TOPIC } from './topic.ts'
import { Writer } from './writer.ts'

const TIMEOUT_MS = 30_000
const REFRESH_MS = 2000
/** Transaction markers at the end of the topic move the position, but `poll` does not return for them. */
const SHORT_POLL_MS = 5
const LONG_POLL_MS = 60_000
const RETRY_MS = 1000

/** Another registry has written since, or the brokers have forgotten this one. */
const TAKEN: ReadonlySet<number> = new Set([
  PRODUCER_FENCED,
  INVALID_PRODUCER_EPOCH,
  INVALID_PRODUCER_ID_MAPPING,
  UNKNOWN_PRODUCER_ID,
  OUT_OF_ORDER_SEQUENCE_NUMBER,
])
/** The longest pause before an attempt, doubled each time. Registries that write at the same time then do not interrupt each other for ever. */
const FIRST_PAUSE_MS = 20
const MOST_PAUSE_MS = 1000
/** The topic was deleted, and perhaps created again. `#recover` creates it. */
const GONE: ReadonlySet<number> = new Set([OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID])

interface Waiter {
  readonly offset: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
  readonly timer: Timer
}

export class SchemasLog {
  readonly #env: NetworkEnv
  readonly #kafka: Kafka
  readonly #admin: Admin
  readonly #consumer: Consumer
  readonly #writer: Writer
  /** Records of the last decision that were not found in the topic yet, the next one at the end. */
  #unread: StoredRecord[] = []
  #state = emptyState()
  /** Offset up to which the state has all records. */
  #position = 0
  readonly #waiters = new Set<Waiter>()
  /** Ends the poll under way. */
  #wake = new AbortController()
  #isClosed = false
  #reading: Promise<void> | undefined
  #lastWrite: Promise<unknown> = Promise.resolve()
  #clusterId = ''

  /**
   * Resolves when the state has everything that was written before.
   * @param kafka  is closed with the log
   */
  static async open(env: NetworkEnv, kafka: Kafka): Promise<SchemasLog> {
    const log = new SchemasLog(env, kafka)
    try {
      log.#clusterId = await prepareTopic(log.#admin)
      log.#consumer.assign([{ ...PLACE, position: 'earliest' }])
      log.#reading = log.#read()
      await log.#catchUp()
      return log
    } catch (error) {
      await log.close()
      throw error
    }
  }

  private constructor(env: NetworkEnv, kafka: Kafka) {
    this.#env = env
    this.#kafka = kafka
    this.#admin = kafka.admin({ timeoutMs: TIMEOUT_MS })
    this.#writer = new Writer(kafka.openCluster({}), TIMEOUT_MS)
    // Release 0.2.0 has left aborted decisions in the topic.
    this.#consumer = kafka.consumer({ isolationLevel: 'read_committed', operationTimeoutMs: TIMEOUT_MS })
  }

  get clusterId(): string {
    return this.#clusterId
  }

  /** Has all writes of this registry, and after a moment those of the others. */
  get state(): RegistryState {
    return this.#state
  }

  /**
   * Carries out a decision. Decisions of one registry follow each other.
   * @param decide  may be called several times
   * @returns the answer, when the state has the records
   * @throws RegistryError if the request is refused
   * @throws KafkaError if the records could not be written, or no answer says whether they were
   */
  write<T>(decide: Decide<T>): Promise<T> {
    const startMs = this.#env.clock.now()
    const result = this.#lastWrite.then(() => this.#write(decide, startMs))
    this.#lastWrite = result.catch(() => undefined)
    return result
  }

  /** Resolves when the state has what others have written until now, or when that takes too long. */
  refresh(): Promise<void> {
    return within(
      this.#env.clock,
      REFRESH_MS,
      this.#catchUp().catch(() => undefined),
    )
  }

  /** @param startMs  time at which the client has asked. While no broker answers, requests wait for each other, but not for longer */
  async #write<T>(decide: Decide<T>, startMs: number): Promise<T> {
    const { clock, random } = this.#env
    const message = `the request has waited for ${TIMEOUT_MS} ms, because no broker has accepted the previous write`
    if (clock.now() - startMs > TIMEOUT_MS) throw new KafkaError(REQUEST_TIMED_OUT, message)
    let doubtful: { readonly answer: T; readonly unread: readonly StoredRecord[] } | undefined
    for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 2, MOST_PAUSE_MS)) {
      try {
        await this.#writer.begin()
        await this.#catchUp()
        // The last attempt was written, and only its answer was lost. A second decision could delete another version.
        if (doubtful?.unread.length === 0) return doubtful.answer
        doubtful = undefined
        const { records, answer } = decide(this.#state)
        if (records.length === 0) return answer
        const stored = records.map(encodeRecord)
        const unread = (this.#unread = [...stored].reverse())
        await this.#reached(await this.#writer.append(stored, () => void (doubtful = { answer, unread })))
        return answer
      } catch (error) {
        const mayRepeat = error instanceof KafkaError && (TAKEN.has(error.code) || GONE.has(error.code))
        if (!mayRepeat || this.#isClosed) throw error
        if (clock.now() - startMs > TIMEOUT_MS) throw new KafkaError(REQUEST_TIMED_OUT, error.message, { cause: error })
        await sleep(clock, random.integer(pauseMs))
      }
    }
  }

  async #catchUp(): Promise<void> {
    const [end] = await this.#consumer.endOffsets([PLACE])
    await this.#reached(end!.offset)
  }

  #reached(offset: number): Promise<void> {
    if (this.#position >= offset) return Promise.resolve()
    return new Promise((resolve, reject) => {
      const message = `the topic ${TOPIC} could not be read up to offset ${offset} in ${TIMEOUT_MS} ms`
      const timer = this.#env.clock.setTimer(TIMEOUT_MS, () => this.#giveUp(waiter, new KafkaError(REQUEST_TIMED_OUT, message)))
      const waiter = { offset, resolve, reject, timer }
      this.#waiters.add(waiter)
      this.#wake.abort()
    })
  }

  #giveUp(waiter: Waiter, error: Error): void {
    waiter.timer.cancel()
    this.#waiters.delete(waiter)
    waiter.reject(error)
  }

  async #read(): Promise<void> {
    while (!this.#isClosed) {
      this.#wake = new AbortController()
      const { signal } = this.#wake
      try {
        const records = await this.#consumer.poll({ maxWaitMs: this.#waiters.size > 0 ? SHORT_POLL_MS : LONG_POLL_MS, signal })
        for (const { key, value } of records) if (key !== null) this.#apply(key.toString(), value?.toString() ?? null)
        this.#position = await this.#consumer.position(PLACE)
        this.#settle()
      } catch (error) {
        if (!signal.aborted) await this.#recover(error as Error)
      }
    }
  }

  #apply(key: string, value: string | null): void {
    const next = this.#unread.at(-1)
    if (next?.key === key && next.value === value) this.#unread.pop()
    try {
      const record = decodeRecord(key, value)
      if (record !== undefined) apply(this.#state, record)
    } catch (cause) {
      this.#env.logger.log('warn', `a record of ${TOPIC} cannot be read`, { key, cause })
    }
  }

  #settle(): void {
    for (const waiter of this.#waiters) {
      if (this.#position < waiter.offset) continue
      this.#waiters.delete(waiter)
      waiter.timer.cancel()
      waiter.resolve()
    }
  }

  async #recover(cause: Error): Promise<void> {
    if (this.#isClosed) return
    this.#env.logger.log('warn', `the topic ${TOPIC} cannot be read`, { reason: cause.message })
    if (cause instanceof KafkaError && GONE.has(cause.code)) {
      try {
        await prepareTopic(this.#admin)
        this.#state = emptyState()
        this.#position = 0
        this.#consumer.assign([{ ...PLACE, position: 'earliest' }])
        return
      } catch (error) {
        this.#env.logger.log('warn', `the topic ${TOPIC} cannot be created`, { reason: (error as Error).message })
      }
    }
    await sleep(this.#env.clock, RETRY_MS)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#wake.abort()
    for (const waiter of this.#waiters) this.#giveUp(waiter, new Error('the schema registry is closed'))
    this.#writer.close()
    await this.#kafka.close()
    await this.#reading
  }
}
