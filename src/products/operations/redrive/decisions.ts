// Decides what a redrive does with each dead letter. It looks at the origins for that, and is the same for a plan and its execution.
import type { ConsumedRecord, ProducerRecord } from '../../../client/api.ts'
import { type KeyState, NewestValues, type Rewritten } from '../logs/newest-values.ts'
import type { Bookmark } from './bookmark.ts'
import { type DeadLetter, deadLetterOf } from './dead-letter.ts'
import type { DeadLetterReader, Unsent } from './records.ts'
import { choose, NO_COPY, NO_ORIGIN, type Payload, payloadOf, type Selection } from './selection.ts'

export type Decision = { readonly letter: DeadLetter | undefined } & (
  | { readonly choice: 'sent-before' | 'other' }
  /** It would undo a newer record of a compacted origin, and goes on waiting. */
  | { readonly choice: 'left-out'; readonly outdated: string }
  /** `outdated`: it undoes a newer record, as the selection allows. */
  | { readonly choice: 'chosen'; readonly send: ProducerRecord; readonly outdated: string | undefined }
  /** It cannot be sent. `mayPass`: the cause can be removed, so the redrive stops here. */
  | { readonly choice: 'chosen'; readonly reason: string; readonly mayPass: boolean }
)

type Sendable = Omit<Rewritten, 'key'> & Payload

const OUTDATED: Readonly<Record<KeyState, (topic: string) => string | undefined>> = {
  unchanged: () => undefined,
  replaced: topic => `would replace a newer value in the compacted topic ${topic}`,
  deleted: topic => `would bring back a key that was deleted from the compacted topic ${topic}`,
  unreadable: topic => `may replace a newer value in the compacted topic ${topic}, which this user may not read`,
}

export class Decisions {
  /** Undefined: the origins are not compared. */
  readonly newest: NewestValues | undefined
  readonly #reader: DeadLetterReader
  readonly #partitions: readonly Unsent[]
  readonly #selection: Selection
  #announcing: Promise<void> | undefined

  constructor(reader: DeadLetterReader, partitions: readonly Unsent[], o: { readonly select: Selection; readonly compares: boolean }) {
    this.#reader = reader
    this.#partitions = partitions
    this.#selection = o.select
    this.newest = o.compares ? new NewestValues(reader.logs) : undefined
  }

  async about(record: ConsumedRecord, bookmark: Bookmark, selection = this.#selection): Promise<Decision> {
    const letter = deadLetterOf(record)
    const choice = choose(bookmark, selection, record, letter)
    if (choice !== 'chosen') return { letter, choice }
    const sendable = await this.#sendable(record, letter)
    if ('reason' in sendable) return { letter, choice, ...sendable }
    const { topic, partition, key, value, headers } = sendable
    const send = { topic, ...(partition !== null && { partition }), key, value, headers }
    if (!(await this.newest?.isCompacted(topic))) return { letter, choice, send, outdated: undefined }
    if (key === null)
      return { letter, choice, reason: `the compacted topic ${topic} does not accept a record without a key`, mayPass: false }
    await (this.#announcing ??= this.#announceKeys(this.newest!))
    const outdated = OUTDATED[await this.newest!.stateOf({ ...sendable, key })](topic)
    return outdated === undefined || selection.overwrite ? { letter, choice, send, outdated } : { letter, choice: 'left-out', outdated }
  }

  async #sendable(record: ConsumedRecord, letter: DeadLetter | undefined): Promise<Sendable | { reason: string; mayPass: boolean }> {
    if (letter === undefined) return { reason: NO_ORIGIN, mayPass: false }
    const { topic, partition, offset } = letter.origin
    const partitionCount = await this.#reader.logs.partitionCount(topic)
    if (partitionCount === 0) return { reason: `the origin ${topic} does not exist`, mayPass: true }
    const payload = payloadOf(record, letter, letter.content === 'whole' ? undefined : await this.#reader.original(letter))
    if (payload === undefined) return { reason: NO_COPY, mayPass: false }
    return {
      topic,
      ...(partition !== null && partition < partitionCount ? { partition, offset } : { partition: null, offset: null }),
      ...payload,
    }
  }

  /** Reads the dead letters once more. That happens only if one of them has a compacted origin. */
  async #announceKeys(newest: NewestValues): Promise<void> {
    for (const partition of this.#partitions) {
      for await (const { records } of this.#reader.chunks(partition)) {
        for (const record of records) {
          const letter = deadLetterOf(record)
          if (choose(partition.bookmark, this.#selection, record, letter) !== 'chosen') continue
          const sendable = await this.#sendable(record, letter)
          if ('reason' in sendable || sendable.key === null) continue
          if (await newest.isCompacted(sendable.topic)) await newest.announce({ ...sendable, key: sendable.key })
        }
      }
    }
  }
}
