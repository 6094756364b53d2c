// Sends the records of numbered lines, for `ottla produce` and kafka-console-producer. A failure names its line, and what was sent.
// Many records are in flight, so some after a refused line may be stored. A large record is the usual refusal, and is sent alone.
import type { Admin, Producer, ProducerRecord } from '../../../src/index.ts'
import { type ItemFailure, itemFailuresOf } from '../../../src/util/item-failures.ts'

export interface LineRecord extends Omit<ProducerRecord, 'topic' | 'headers'> {
  /** From 1. */
  readonly line: number
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | null }[]
}

export interface LineTarget {
  readonly topic: string
  readonly isCompressed: boolean
  /** The user's limit for a record. */
  readonly maxBytes?: number | undefined
  /** True: each record is acknowledged before the next one is sent. */
  readonly isSynchronous?: boolean
  /** Called when records have an outcome. */
  readonly onProgress?: () => void
}

/** A little below Kafka's default of max.message.bytes. */
const LARGE_BYTES = 1_000_000
/** Kafka's default of socket.request.max.bytes. A broker closes the connection of a larger request, and the producer would retry it. */
const REQUEST_BYTES = 100 * 1024 * 1024

export class LineSender {
  acknowledged = 0
  /** Total size of the keys and values that have an outcome. */
  bytes = 0
  readonly #producer: Producer
  readonly #admin: Admin
  readonly #target: LineTarget
  /** `index` is the number of records that the producer had got before the failed one. */
  readonly #failures: (ItemFailure & { readonly line: number })[] = []
  /** Each settles when the outcome of its records is counted. */
  readonly #inFlight = new Set<Promise<void>>()
  #givenCount = 0
  #topicMaxBytes: number | undefined

  constructor(producer: Producer, admin: Admin, target: LineTarget) {
    this.#producer = producer
    this.#admin = admin
    this.#target = target
  }

  /**
   * Sends records no faster than the brokers accept them, and waits for their acknowledgements.
   * @throws the first failure of a record or of the input
   */
  async sendAll(batches: AsyncIterable<readonly LineRecord[]>): Promise<void> {
    let inputError: Error | undefined
    try {
      for await (const records of batches) if (!(await this.#sendBatch(records))) break
    } catch (error) {
      inputError = error as Error
    }
    await this.#flush()
    if (this.#failures.length > 0) throw this.#firstFailure()
    if (inputError !== undefined) throw withLines(inputError, [inputError.message, `Records sent before it: ${this.acknowledged}.`])
  }

  #firstFailure(): Error {
    const failures = this.#failures.toSorted((a, b) => a.index - b.index)
    // A broker refuses a whole batch for one record.
    const earlierCount = Math.max(
      0,
      failures.findIndex(({ isToBlame }) => isToBlame),
    )
    const { line, index, error } = failures[earlierCount]!
    const laterCount = this.acknowledged - (index - earlierCount)
    return withLines(error, [
      `line ${line}: ${error.message}`,
      `Records sent before it: ${index - earlierCount}.`,
      ...(laterCount > 0 ? [`Records of later lines that were sent too: ${laterCount}.`] : []),
      ...(failures.length > 1 ? [`Records that failed: ${failures.length}, the first in line ${failures[0]!.line}.`] : []),
    ])
  }

  /** Returns false after a failure. */
  async #sendBatch(records: readonly LineRecord[]): Promise<boolean> {
    const { maxBytes = REQUEST_BYTES, isSynchronous } = this.#target
    let from = 0
    for (const [i, record] of records.entries()) {
      const sizeBytes = (record.headers ?? []).reduce((sum, { value }) => sum + (value?.length ?? 0), sizeOf(record))
      const isLarge = sizeBytes > Math.min(LARGE_BYTES, maxBytes)
      if (!isLarge && !isSynchronous) continue
      this.#send(records.slice(from, i))
      from = i + 1
      await this.#flush()
      if (this.#failures.length > 0) return false
      if (isLarge) await this.#refuseTooLarge(record.line, sizeBytes)
      this.#send([record])
      await this.#flush()
      if (this.#failures.length > 0) return false
    }
    if (this.#failures.length === 0) this.#send(records.slice(from))
    await this.#producer.ready()
    return this.#failures.length === 0
  }

  /** One promise for all records takes less CPU time than one for each. */
  #send(records: readonly LineRecord[]): void {
    const { topic, onProgress } = this.#target
    const givenCount = this.#givenCount
    this.#givenCount += records.length
    const settle = (failures: readonly ItemFailure[]) => {
      for (const each of failures) this.#failures.push({ ...each, line: records[each.index]!.line, index: givenCount + each.index })
      this.acknowledged += records.length - failures.length
      for (const record of records) this.bytes += sizeOf(record)
      this.#inFlight.delete(sending)
      onProgress?.()
    }
    const sending: Promise<void> = this.#producer
      .sendBatch(records.map(({ key, value, headers, partition, timestamp }) => ({ topic, key, value, headers, partition, timestamp })))
      .then(
        () => settle([]),
        (error: Error) => settle(itemFailuresOf(error, records.length)),
      )
    this.#inFlight.add(sending)
  }

  async #flush(): Promise<void> {
    await Promise.all([this.#producer.flush(), ...this.#inFlight])
  }

  async #refuseTooLarge(line: number, sizeBytes: number): Promise<void> {
    const { topic, isCompressed, maxBytes = REQUEST_BYTES } = this.#target
    this.#topicMaxBytes ??= isCompressed ? Number.POSITIVE_INFINITY : await maxMessageBytes(this.#admin, topic)
    if (sizeBytes <= Math.min(maxBytes, this.#topicMaxBytes)) return
    const limit =
      sizeBytes > this.#topicMaxBytes ? `max.message.bytes of ${topic} (${this.#topicMaxBytes})` : `a request may be (${maxBytes})`
    throw Object.assign(new Error(`line ${line}: the record has ${sizeBytes} bytes, and is larger than ${limit}`), {
      codeName: 'MESSAGE_TOO_LARGE',
    })
  }
}

/** Keeps the class and the codes of the error. */
function withLines(error: Error, lines: readonly string[]): Error {
  return Object.assign(error, { message: lines.join('\n') })
}

function sizeOf({ key, value }: LineRecord): number {
  return (key?.length ?? 0) + (value?.length ?? 0)
}

/** The topic may not exist yet, or the user may not describe it. Then the broker decides. */
async function maxMessageBytes(admin: Admin, name: string): Promise<number> {
  const [described] = await admin.describeConfigs([{ type: 'topic', name }]).catch(() => [])
  return Number(described?.entries.find(entry => entry.name === 'max.message.bytes')?.value ?? Number.POSITIVE_INFINITY)
}
