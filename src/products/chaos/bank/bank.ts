// A load of transactions whose history shows every broken promise. Tellers move money between accounts: each transaction writes to several
// partitions, and its amounts add up to 0. Bookkeepers read the transfers, write one entry for each, and commit their offsets in the same
// transaction. Auditors read everything and add it up. Participants may be killed at any time and started again under the same name.
// Used by the simulation and by `ottla chaos run --transactions`.

import type { ConsumedRecord } from '../../../client/api.ts'
import { asFailure } from '../../../client/engine.ts'
import type { ConsumerSettings } from '../../../client/kafka.ts'
import type { TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { INVALID_PRODUCER_EPOCH, KafkaError, PRODUCER_FENCED, UNKNOWN_TOPIC_OR_PARTITION } from '../../../protocol/errors.ts'
import type { Clients, HistoryRecorder, RecordedConsumer, RecordedProducer } from '../recorder.ts'

export interface BankOptions {
  readonly recorder: HistoryRecorder
  readonly partitions: number
  /** Topic of the transfers. */
  readonly transfers: string
  /** Topic of the bookkeepers' entries. */
  readonly entries: string
  /** Time after which the coordinator aborts an open transaction. */
  readonly transactionTimeoutMs: number
  /** Returns the mean pause between two transactions of a teller. */
  readonly pauseMs: () => number
  /** False: the tellers stop. */
  readonly running: () => boolean
}

export type Role = 'teller' | 'bookkeeper' | 'auditor'

type MemberSettings = Pick<ConsumerSettings, 'sessionTimeoutMs' | 'heartbeatIntervalMs'>

/** One process of a participant. */
export interface Process {
  /** The same for each process of the participant. It is also the transactional id. */
  readonly name: string
  /** The process's number, which is different for each. */
  readonly processNumber: number
  readonly clients: Clients
  readonly sleep: (ms: number) => Promise<void>
  /** Returns a random number from 0 to 1, exclusive. */
  readonly fraction: () => number
}

const COMMITTED = { isolationLevel: 'read_committed' } as const
const POLL_MS = 100
const RETRY_MS = 50
const MAX_AMOUNT = 100
const MAX_ENTRIES = 20

/** A teller who changes his mind. */
class Cancelled extends Error {}

export class Bank {
  readonly #o: BankOptions
  /** Number of committed transactions. */
  committedCount = 0
  /** Number of transactions that were aborted, or whose end is not known. */
  failedCount = 0
  /** The last records, after which nothing follows, by topic and partition. Undefined: something may follow. */
  #ends: readonly (TopicPartition & { readonly offset: number })[] | undefined
  /** Everything is entered: the bookkeepers stop. */
  #isEntered = false

  constructor(o: BankOptions) {
    this.#o = o
  }

  #placesOf(topic: string): TopicPartition[] {
    return Array.from({ length: this.#o.partitions }, (_, partition) => ({ topic, partition }))
  }

  /** Name of the bookkeepers' group. */
  get group(): string {
    return this.#o.entries
  }

  /**
   * Runs one process of a participant until its work is finished.
   * @param settings  for the group of the bookkeepers
   * @returns false if another process may have taken its place, so that this one stopped early
   */
  employ(role: Role, process: Process, settings: MemberSettings = {}): Promise<boolean> {
    if (role === 'teller') return this.#transfer(process)
    return role === 'auditor' ? this.#audit(process) : this.#keepBooks(process, settings)
  }

  // ------------------------------------------------------------------------------------------------------------------------------- tellers

  /** Moves money until the bank closes. */
  async #transfer(process: Process): Promise<boolean> {
    const { running, pauseMs } = this.#o
    const producer = this.#producerOf(process)
    let isFenced = false
    while (running() && !isFenced) {
      isFenced = (await this.#during(process, () => this.#moveMoney(producer, process, { isPatient: true }))) === 'fenced'
      await process.sleep(2 * pauseMs() * process.fraction())
    }
    // The last transfer proves that everything works again.
    for (let isDone = false; !isDone && !isFenced;) {
      const outcome = await this.#during(process, () => this.#moveMoney(producer, process, { isPatient: false }))
      isDone = outcome === 'done'
      isFenced = outcome === 'fenced'
    }
    await producer.close()
    return !isFenced
  }

  #producerOf({ name, processNumber, clients }: Process): RecordedProducer {
    const { recorder, transactionTimeoutMs } = this.#o
    return recorder.producer(clients, `${name}.${processNumber}`, { transactionalId: name, transactionTimeoutMs })
  }

  /** Writes amounts that add up to 0, to one to three partitions. */
  async #moveMoney(
    producer: RecordedProducer,
    { fraction, sleep }: Process,
    { isPatient }: { readonly isPatient: boolean },
  ): Promise<void> {
    const { transfers: topic, partitions, transactionTimeoutMs } = this.#o
    const amount = Math.ceil(MAX_AMOUNT * fraction())
    const amounts = fraction() < 0.3 ? [-2 * amount, amount, amount] : [-amount, amount]
    await producer.transaction(async transaction => {
      for (const each of amounts) {
        const sent = transaction.send({ topic, partition: Math.floor(partitions * fraction()), value: String(each) })
        // Without a pause, records for one partition share a batch.
        if (fraction() < 0.3) await sent
      }
      if (!isPatient) return
      const mood = fraction()
      if (mood < 0.1) throw new Cancelled()
      if (mood < 0.2) await sleep(transactionTimeoutMs * 1.5 * fraction())
    })
  }

  async #during({ sleep, fraction }: Process, work: () => Promise<void>): Promise<'done' | 'failed' | 'fenced'> {
    try {
      await work()
      this.committedCount++
      return 'done'
    } catch (error) {
      if (!(error instanceof Cancelled)) asFailure(error)
      this.failedCount++
      if (error instanceof KafkaError && (error.code === PRODUCER_FENCED || error.code === INVALID_PRODUCER_EPOCH)) return 'fenced'
      await sleep(RETRY_MS * fraction())
      return 'failed'
    }
  }

  // --------------------------------------------------------------------------------------------------------------------------- bookkeepers

  /** Writes an entry for each transfer, until all are entered. */
  async #keepBooks(process: Process, settings: MemberSettings): Promise<boolean> {
    const { recorder, transfers } = this.#o
    const producer = this.#producerOf(process)
    const consumer = recorder.consumer(process.clients, `${process.name}.${process.processNumber}`, {
      groupId: this.group,
      autoOffsetReset: 'earliest',
      ...COMMITTED,
      ...settings,
    })
    consumer.subscribe([transfers])
    let isFenced = false
    while (!this.#isEntered && !isFenced) {
      const records = await consumer.poll({ maxWaitMs: POLL_MS, maxRecords: MAX_ENTRIES })
      if (records.length === 0) continue
      const outcome = await this.#during(process, () => this.#enter(producer, consumer, records, process))
      isFenced = outcome === 'fenced'
      if (outcome === 'failed') consumer.rewind()
    }
    await consumer.close()
    await producer.close()
    return !isFenced
  }

  #enter(producer: RecordedProducer, consumer: RecordedConsumer, records: readonly ConsumedRecord[], { fraction }: Process): Promise<void> {
    const { entries: topic, running } = this.#o
    return producer.transaction(async transaction => {
      const sent = records.map(record =>
        transaction.send({ topic, partition: record.partition, value: `entered ${record.value?.toString()}` }, record),
      )
      if (fraction() < 0.5) await Promise.all(sent)
      await transaction.commitOffsets(consumer)
      if (running() && fraction() < 0.1) throw new Cancelled()
    })
  }

  // ------------------------------------------------------------------------------------------------------------------------------ auditors

  /**
   * Reads everything from the beginning, and looks at last stable offsets, until the bank is closed.
   * @throws Error if the transfers do not add up to 0 then
   */
  async #audit({ name, processNumber, clients, sleep }: Process): Promise<boolean> {
    const { recorder, transfers, entries } = this.#o
    const consumer = recorder.consumer(clients, `${name}.${processNumber}`, COMMITTED)
    const places = [...this.#placesOf(transfers), ...this.#placesOf(entries)]
    consumer.assign(places.map(place => ({ ...place, position: 'earliest' as const })))
    let sum = 0
    const next = new Map<string, number>()
    const isAtEnd = () => this.#ends?.every(({ topic, partition, offset }) => (next.get(`${topic} ${partition}`) ?? 0) >= offset) === true
    while (!isAtEnd()) {
      for (const { topic, partition, offset, value } of await consumer.poll({ maxWaitMs: POLL_MS }).catch(unlessUnknown)) {
        next.set(`${topic} ${partition}`, offset + 1)
        if (topic === transfers) sum += Number(value?.toString())
      }
      await consumer.endOffsets(places).catch(unlessUnknown)
      await sleep(POLL_MS)
    }
    await consumer.close()
    if (sum !== 0) throw new Error(`the auditor ${name} found transfers that add up to ${sum}`)
    return true
  }

  // ------------------------------------------------------------------------------------------------------------------------------- the end

  /** Called when the tellers have stopped. Waits until all transfers are entered, records the final content, and closes the bank. */
  async close(clients: Clients & { admin(): Offsets }, sleep: (ms: number) => Promise<void>): Promise<void> {
    const transfers = await this.#finalContent(clients, this.#o.transfers, sleep)
    const admin = clients.admin()
    for (;;) {
      const committed = await admin.listGroupOffsets(this.group, { partitions: this.#placesOf(this.#o.transfers) })
      const isEntered = ({ partition, offset }: (typeof transfers)[number]) =>
        offset === 0 || committed.some(each => each.partition === partition && each.offset >= offset)
      if (transfers.every(isEntered)) break
      await sleep(POLL_MS)
    }
    this.#isEntered = true
    this.#ends = [...transfers, ...(await this.#finalContent(clients, this.#o.entries, sleep))]
  }

  /** Records the content when no transaction is open. @returns the offset after the last record of each partition */
  async #finalContent(clients: Clients, topic: string, sleep: (ms: number) => Promise<void>) {
    const places = this.#placesOf(topic)
    const [committed, all] = [clients.consumer(COMMITTED), clients.consumer({})]
    const endsOf = async (consumer: typeof all) => (await consumer.endOffsets(places)).map(({ offset }) => offset).join()
    while ((await endsOf(committed)) !== (await endsOf(all))) await sleep(POLL_MS)
    await Promise.all([committed.close(), all.close()])
    const { recorder } = this.#o
    await recorder.lookAtEnd(clients, places, COMMITTED)
    return recorder.events
      .filter(event => event.type === 'final')
      .filter(event => event.topic === topic)
      .map(({ partition, records }) => ({ topic, partition, offset: (records.at(-1)?.offset ?? -1) + 1 }))
  }
}

interface Offsets {
  listGroupOffsets(
    group: string,
    o: { readonly partitions: readonly TopicPartition[] },
  ): Promise<readonly (TopicPartition & { readonly offset: number })[]>
}

/** For some seconds, the only reachable node may be one that was cut off before it learned of the topic. */
function unlessUnknown(error: unknown): [] {
  if (error instanceof KafkaError && error.code === UNKNOWN_TOPIC_OR_PARTITION) return []
  throw error
}
