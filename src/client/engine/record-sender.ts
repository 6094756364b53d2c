// Sends records, alone or in transactions. Does the I/O for sender/sender.ts, which has the rules.
import { EnvError, within } from '../../env/env.ts'
import { OncePerTurn } from '../../env/once-per-turn.ts'
import { Produce } from '../../protocol/api/00-produce.ts'
import { InitProducerId } from '../../protocol/api/22-init-producer-id.ts'
import type { Codec } from '../../protocol/compression.ts'
import {
  errorMessage,
  INVALID_PRODUCER_EPOCH,
  KafkaError,
  NETWORK_EXCEPTION,
  NONE,
  REQUEST_TIMED_OUT,
  TRANSACTION_ABORTABLE,
  UNSUPPORTED_VERSION,
} from '../../protocol/errors.ts'
import type { RecordHeader, RecordInput } from '../../protocol/records.ts'
import type { ResponseOut } from '../../protocol/schema.ts'
import type { Parameter, TellUnknown } from '../../util/input/shape.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import { type ProducerRecord, readRecords } from '../record-input.ts'
import { unlessAborted } from '../signal.ts'
import { Alarm } from './cluster/alarm.ts'
import type { Cluster } from './cluster/cluster.ts'
import { ANSWER_MARGIN_MS, asFailure, Deadline, LAST_ATTEMPT_MS, mayWorkLater } from './cluster/operation.ts'
import type { Batch, DeliveredRecord, Ticket } from './sender/accumulator.ts'
import { encodeAll, openBatchMemory, topicDataOf } from './sender/encoding.ts'
import { route } from './sender/routing.ts'
import { forgetTopic, openSender, step, stillWanted } from './sender/sender.ts'
import {
  type BatchResult,
  type Failure,
  type SenderEffect,
  type SenderEvent,
  type SenderOptions,
  type SenderState,
  WRITTEN,
} from './sender/sender-state.ts'
import { BatchTicket, expectRecords, RecordTicket, settleDelivered, settleFailed, type Wave, withDoubt } from './sender/tickets.ts'
import { Transaction } from './sender/transaction.ts'
import { TransactionSession, type TransactionSettings } from './sender/transaction-session.ts'

export interface RecordSenderOptions extends SenderOptions {
  /** Compression of the records of a topic. */
  readonly codecOf: (topic: string) => Codec
  /** Time limit for a broker's answer to one request. */
  readonly requestTimeoutMs: number
  /** Number of buffered bytes from which on `ready` waits. */
  readonly bufferBytes: number
  readonly tellUnknown: TellUnknown
  readonly transactions?: TransactionSettings | undefined
}

const SEND: Parameter = { call: 'producer.send' }

/** With so many bytes, and none under way, a request does not wait for the other records of the turn. */
const EARLY_BYTES = 16 * 1024
/** Newer versions identify topics by id instead of by name. */
const LAST_VERSION_WITH_NAMES = 12

export class RecordSender {
  readonly #cluster: Cluster
  readonly #options: RecordSenderOptions
  /** In transactions, a new one begins with each new identity. */
  #sender: SenderState
  readonly #transactions: TransactionSession | undefined
  /** Settles when the last transaction so far is over. */
  #lastTransaction: Promise<unknown> = Promise.resolve()
  /** Produce requests without an outcome. */
  readonly #requests = new Set<Promise<void>>()
  readonly #onClose: () => void
  readonly #sending: OncePerTurn
  /** Records of this turn were sent before its end, or could not be. That is tried once, because it takes time for each partition. */
  #hasBegun = false
  readonly #alarm: Alarm
  readonly #memory = openBatchMemory()
  /** Records given since the last `flush`. Unfinished ones from before are in `#flushing`. */
  #wave: Wave
  #flushing: Wave[] = []
  #readyWaiters: (() => void)[] = []
  #closing: Promise<void> | undefined
  #closed = false

  /** @param cluster  is closed with the sender */
  constructor(cluster: Cluster, options: RecordSenderOptions, onClose: () => void = () => undefined) {
    this.#cluster = cluster
    this.#options = options
    this.#onClose = onClose
    this.#wave = newWave(cluster)
    this.#sender = openSender(options, cluster.metadata, cluster.env.random)
    this.#transactions = options.transactions && new TransactionSession(cluster, options.transactions)
    this.#sending = new OncePerTurn(cluster.env.clock, () => {
      this.#hasBegun = false
      this.#step({ type: 'tick' })
    })
    this.#alarm = new Alarm(cluster.env.clock, () => this.#step({ type: 'tick' }))
    cluster.onChange(() => this.#step({ type: 'metadataChanged' }))
  }

  /** Size in bytes of all records that are not yet acknowledged or failed. */
  get bufferedBytes(): number {
    return this.#sender.bufferedBytes
  }

  /** Resolves when the record is as safe as `acks` demands. */
  send(record: ProducerRecord): Promise<DeliveredRecord> {
    return this.#sendOne(record)
  }

  /** Settles when all records are acknowledged or failed. */
  sendBatch(records: readonly ProducerRecord[]): Promise<DeliveredRecord[]> {
    return this.#sendAll(records)
  }

  /** @param headers  those of the trace; undefined: the trace of the record has not begun */
  #sendOne(record: ProducerRecord, headers?: readonly RecordHeader[]): Promise<DeliveredRecord> {
    const { tracing } = this.#cluster.observation
    if (tracing !== undefined && headers === undefined) return tracing.sending([record], added => this.#sendOne(record, added))
    if (this.#closed) return Promise.reject(closedError())
    return new Promise((resolve, reject) => {
      const inputs = this.#read([record], () => SEND, headers)
      expectRecords(this.#wave, 1)
      this.#append([record], inputs, new RecordTicket(this.#wave, resolve, reject))
    })
  }

  #sendAll(records: readonly ProducerRecord[], headers?: readonly RecordHeader[]): Promise<DeliveredRecord[]> {
    if (this.#closed) return Promise.reject(closedError())
    if (records.length === 0) return Promise.resolve([])
    const { tracing } = this.#cluster.observation
    if (tracing !== undefined && headers === undefined) return tracing.sending(records, added => this.#sendAll(records, added))
    return new Promise((resolve, reject) => {
      const inputs = this.#read(records, index => ({ call: 'producer.sendBatch', name: 'records', index }), headers)
      expectRecords(this.#wave, records.length)
      this.#append(records, inputs, new BatchTicket(this.#wave, records.length, resolve, reject))
    })
  }

  /** Commits the transaction when `work` ends, and aborts it if `work` throws. Transactions run one after another. */
  transaction<T>(work: (transaction: Transaction) => Promise<T> | T, signal?: AbortSignal): Promise<T> {
    const session = this.#transactions
    if (session === undefined) return Promise.reject(new Error('transactions need kafka.producer({ transactionalId })'))
    const run = this.#lastTransaction.then(() => this.#cluster.occupancy.duringWork(() => this.#run(session, work, signal)))
    this.#lastTransaction = run.catch(() => undefined)
    return run
  }

  async #run<T>(
    session: TransactionSession,
    work: (transaction: Transaction) => Promise<T> | T,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    if (this.#closed) throw closedError()
    signal?.throwIfAborted()
    const identity = await session.begin(signal)
    if (identity !== undefined) {
      this.#sender = openSender(this.#options, this.#cluster.metadata, this.#cluster.env.random)
      this.#step({ type: 'identified', ...identity })
    }
    const transaction = new Transaction({
      send: record => this.#sendOne(record),
      sendBatch: records => this.#sendAll(records),
      commitOffsets: async (member, offsets) => {
        if (offsets.length > 0) await session.commitOffsets(member, offsets)
      },
    })
    let result: T
    try {
      result = await unlessAborted(signal, async () => work(transaction))
      void this.flush()
      await unlessAborted(signal, () => transaction.finished())
      await session.confirmOffsets()
    } catch (error) {
      await this.#abort(session, transaction)
      throw error instanceof KafkaError && error.code === INVALID_PRODUCER_EPOCH ? session.fenced() : error
    }
    await session.end(true)
    return result
  }

  /**
   * Records that are not sent yet fail at once. A failure to abort is no error of its own: the next transaction, or a timeout, aborts this
   * one.
   */
  async #abort(session: TransactionSession, transaction: Transaction): Promise<void> {
    session.doubt()
    this.#step({ type: 'abandon', failure: { code: TRANSACTION_ABORTABLE, message: 'the transaction was aborted', recordErrors: [] } })
    const deadline = session.stepDeadline()
    await transaction.finished().catch(error => error instanceof KafkaError && session.noteFailure(error.code))
    if (!session.endRaisesEpoch) {
      // A request that arrives after the end would begin another transaction.
      await within(this.#cluster.env.clock, deadline.leftMs + LAST_ATTEMPT_MS, Promise.allSettled(this.#requests))
      if (this.#requests.size > 0) return
    }
    await session.end(false, deadline).catch(error => void asFailure(error))
  }

  /** Resolves when less than `bufferBytes` are buffered. */
  ready(): Promise<void> {
    if (this.#sender.bufferedBytes < this.#options.bufferBytes || this.#closed) return Promise.resolve()
    return new Promise(resolve => void this.#readyWaiters.push(resolve))
  }

  /** Sends all records given so far without lingering. Resolves when each of them is acknowledged or failed. */
  flush(): Promise<void> {
    if (this.#wave.unsettled > 0) {
      this.#flushing.push(this.#wave)
      this.#wave = newWave(this.#cluster)
      this.#step({ type: 'flush' })
    }
    const open = this.#flushing.filter(wave => wave.unsettled > 0)
    this.#flushing = open
    return Promise.all(
      open.map(
        wave =>
          new Promise<void>(resolve => {
            const before = wave.onSettled
            wave.onSettled = () => {
              before?.()
              resolve()
            }
          }),
      ),
    ).then(() => undefined)
  }

  /** Sends the buffered records, waits for the running transaction, and closes the connections. Further calls return the same promise. */
  close(timeoutMs: number): Promise<void> {
    this.#closing ??= this.#close(timeoutMs)
    return this.#closing
  }

  async #close(timeoutMs: number): Promise<void> {
    const flushed = this.flush()
    this.#closed = true
    const timer = this.#cluster.env.clock.setTimer(timeoutMs, () => {
      const message = `the producer was closed and the record was not acknowledged within ${timeoutMs} ms; it may have been written`
      this.#step({ type: 'abandon', failure: { code: REQUEST_TIMED_OUT, message, recordErrors: [] } })
    })
    const deadline = new Deadline(this.#cluster.env.clock, timeoutMs)
    await flushed
    if (this.#transactions !== undefined) {
      // The running transaction can write no more, so it ends soon. If it stayed open, consumers would wait for its timeout.
      this.#cluster.beginClosing()
      await within(this.#cluster.env.clock, deadline.leftMs, this.#lastTransaction)
    }
    timer.cancel()
    this.#alarm.cancel()
    this.#cluster.close()
    this.#onClose()
  }

  /** Stops asking for metadata of these topics, because they are deleted. Topics with unacknowledged records stay. */
  forget(topics: readonly string[]): void {
    for (const topic of topics) if (forgetTopic(this.#sender, topic)) this.#cluster.unwant(topic)
  }

  /**
   * Converts records to the form of the sender.
   * @param parameter  the place of a record, for messages
   * @param headers  of the trace. They replace those with the same key, which a forwarded record has from its own trace
   */
  #read(records: readonly ProducerRecord[], parameter: (index: number) => Parameter, headers: readonly RecordHeader[] = []): RecordInput[] {
    const now = this.#cluster.env.clock.wallTime()
    const inputs = readRecords(records, now, parameter, this.#options.tellUnknown)
    if (headers.length > 0) {
      for (const input of inputs) {
        const own = input.headers?.filter(({ key }) => !headers.some(header => header.key === key)) ?? []
        input.headers = [...own, ...headers]
      }
    }
    return inputs
  }

  /** @param inputs  the same records in the form of the sender */
  #append(records: readonly ProducerRecord[], inputs: readonly RecordInput[], ticket: Ticket): void {
    let wanted: string | undefined
    for (const { topic } of records) {
      if (topic !== wanted) this.#cluster.want(topic)
      wanted = topic
    }
    const now = this.#cluster.env.clock.now()
    const deadlineMs = now + this.#options.deliveryTimeoutMs
    const metadataDeadlineMs = now + this.#options.metadataTimeoutMs
    const sender = this.#sender
    route(sender, { targets: records, records: inputs, ticket, deadlineMs, metadataDeadlineMs }, now)
    this.#sending.request()
    if (this.#hasBegun || sender.inFlight.length > 0 || sender.bufferedBytes < EARLY_BYTES) return
    // The broker begins with the first records of a turn while the program still makes the others.
    this.#hasBegun = true
    this.#step({ type: 'tick' })
  }

  /** @param sender  the one that the event is for; events for an earlier one come too late */
  #step(event: SenderEvent, sender = this.#sender): void {
    if (sender !== this.#sender) return
    for (const effect of step(this.#sender, event, this.#cluster.env.clock.now())) this.#perform(effect)
    this.#alarm.set(this.#sender.wakeAtMs)
    if (this.#readyWaiters.length === 0 || this.#sender.bufferedBytes >= this.#options.bufferBytes) return
    const waiters = this.#readyWaiters
    this.#readyWaiters = []
    for (const resolve of waiters) resolve()
  }

  #perform(effect: SenderEffect): void {
    switch (effect.type) {
      case 'send':
        this.#request(effect)
        break
      case 'askIdentity':
        void this.#identify()
        break
      case 'stale':
        this.#cluster.stale()
        break
      case 'delivered':
        settleDelivered(effect.batch, effect.baseOffset, effect.logAppendTimeMs)
        this.#publishSent(effect.batch, undefined)
        break
      case 'failed':
        settleFailed(effect)
        this.#publishSent(effect.records, effect.failure)
        break
    }
  }

  #publishSent(records: Extract<SenderEffect, { type: 'failed' }>['records'], failure: Failure | undefined): void {
    this.#cluster.observation.publish('ottla.producer.sent', () => {
      const { topic, partition, shares, deadlineMs } = records
      const durationMs = this.#cluster.env.clock.now() - (deadlineMs - this.#options.deliveryTimeoutMs)
      const error = failure && new KafkaError(failure.code, withDoubt(failure.message, failure)).about(records)
      return { topic, partition, recordCount: shares.reduce((sum, { count }) => sum + count, 0), durationMs, error }
    })
  }

  #request({ nodeId, requestId, batches }: Extract<SenderEffect, { type: 'send' }>): void {
    const request = this.#send(nodeId, requestId, batches)
    if (this.#transactions === undefined) return
    this.#requests.add(request)
    void request.then(() => this.#requests.delete(request))
  }

  async #send(nodeId: number, requestId: number, batches: readonly Batch[]): Promise<void> {
    const { acks, idempotent, requestTimeoutMs, transactions } = this.#options
    const sender = this.#sender
    let written = false
    try {
      if (this.#transactions !== undefined) await this.#transactions.add(batches)
      const connection = this.#cluster.openConnection(nodeId) ?? (await this.#cluster.connection(nodeId))
      const wanted = stillWanted(sender, requestId)
      const coding = { codecOf: this.#options.codecOf, transactional: transactions !== undefined, memory: this.#memory }
      const { encoded, refused, release } = encodeAll(wanted, coding)
      const version = this.#versionFor(wanted)
      const transactionalId = transactions?.transactionalId ?? null
      const request = { transactionalId, acks, timeoutMs: requestTimeoutMs, topicData: topicDataOf(wanted, encoded, sender) }
      let answers = new Map<string, BatchResult>()
      if (encoded.size > 0 && acks === 0) {
        connection.send(Produce, request, version)
        written = true
        await connection.drained()
        answers = new Map(batches.map(batch => [nameOf(batch), WRITTEN]))
      } else if (encoded.size > 0) {
        // The topic may be created anew before the answer comes. The answer then still has the old topic's id.
        const names = new Map(request.topicData.map(({ topicId, name }) => [topicId, name]))
        const timeoutMs = requestTimeoutMs + ANSWER_MARGIN_MS
        const answer = connection.request(Produce, request, { ...version, timeoutMs, isUnrepeatable: !idempotent })
        written = true
        answers = this.#readAnswer(await answer, names)
        // The broker has read the whole request, so the socket does not need its bytes any more. Without an answer, that is not certain.
        release()
      }
      const results = batches.map(batch => refused.get(batch) ?? answers.get(nameOf(batch)))
      this.#step({ type: 'answered', requestId, results }, sender)
    } catch (error) {
      const failure = asFailure(error)
      const nothingSent = failure instanceof EnvError && failure.code === 'ENOTCONN'
      if (failure instanceof KafkaError && !failure.retriable) {
        // Nothing was sent: the broker supports no version that the client knows, or the request cannot be encoded.
        const result = { ...WRITTEN, errorCode: failure.code, errorMessage: failure.message }
        this.#step({ type: 'answered', requestId, results: batches.map(() => result) }, sender)
      } else this.#step({ type: 'unanswered', requestId, written: written && !nothingSent, reason: failure.message }, sender)
    }
  }

  #versionFor(batches: readonly Batch[]): { readonly version: number } {
    const areIdsKnown = batches.every(({ topic }) => (this.#cluster.metadata.topics.get(topic)?.topicId ?? ZERO_UUID) !== ZERO_UUID)
    const highest = this.#transactions?.produceVersion ?? Produce.maxVersion
    return { version: areIdsKnown ? highest : Math.min(highest, LAST_VERSION_WITH_NAMES) }
  }

  /** @param names  topic names of the request, by topic id */
  #readAnswer(answer: ResponseOut<typeof Produce>, names: ReadonlyMap<string, string>): Map<string, BatchResult> {
    const results = new Map<string, BatchResult>()
    for (const topic of answer.responses) {
      const name = topic.name === '' ? names.get(topic.topicId) : topic.name
      if (name === undefined) continue
      for (const partition of topic.partitionResponses) {
        results.set(`${name}-${partition.index}`, partition)
        if (partition.currentLeader.leaderId < 0) continue
        this.#cluster.leaderNamed(name, partition.index, {
          ...partition.currentLeader,
          topicId: topic.topicId,
          endpoints: answer.nodeEndpoints,
        })
      }
    }
    return results
  }

  async #identify(): Promise<void> {
    const fail = (code: number, message: string, retriable: boolean) =>
      this.#step({ type: 'unidentified', failure: { code, message, recordErrors: [] }, retriable })
    try {
      const connection = await this.#cluster.anyConnection()
      if (connection.versionOf(InitProducerId) === undefined) {
        fail(UNSUPPORTED_VERSION, 'the brokers do not support producer ids: set idempotent to false', false)
        return
      }
      const { requestTimeoutMs: timeoutMs } = this.#options
      const answer = await connection.request(InitProducerId, { transactionalId: null, transactionTimeoutMs: 60_000 }, { timeoutMs })
      const { errorCode, producerId, producerEpoch } = answer
      if (errorCode === NONE) this.#step({ type: 'identified', producerId, producerEpoch })
      else fail(errorCode, `no producer id: ${errorMessage(errorCode)}`, new KafkaError(errorCode).retriable)
    } catch (error) {
      const failure = asFailure(error)
      fail(failure instanceof KafkaError ? failure.code : NETWORK_EXCEPTION, failure.message, mayWorkLater(failure))
    }
  }
}

function newWave({ occupancy }: Cluster): Wave {
  return { occupancy, unsettled: 0, onSettled: undefined }
}

function nameOf(batch: Batch): string {
  return `${batch.topic}-${batch.partition}`
}

function closedError(): Error {
  return new Error('the producer is closed')
}
