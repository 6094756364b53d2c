// The iterator behind `for await (const record of consumer)`. An async generator would be shorter, but takes several times as long for each
// record.
import type { ConsumedRecord } from './fetched-records.ts'
import type { LentRecords } from './lent-records.ts'
import type { Turns } from './turns.ts'

export interface RecordLoopPorts {
  readonly turns: Turns
  /**
   * Waits for records. Undefined: there are none yet.
   * @param isOver  ends the wait if it is true at the next `wake`
   */
  lend(isOver: () => boolean): Promise<LentRecords | undefined>
  wake(): void
  /** False if the record was given up or paused since it was lent. */
  isStillLent(lent: LentRecords, record: ConsumedRecord): boolean
  /** The next poll gives out the records that were not consumed. */
  takeBack(lent: LentRecords): void
  /** True when the consumer closes. */
  isClosing(): boolean
}

type Next = IteratorResult<ConsumedRecord, void>

const END: Next = { value: undefined, done: true }

export class RecordLoop implements AsyncGenerator<ConsumedRecord, void, void> {
  readonly #ports: RecordLoopPorts
  #lent: LentRecords | undefined
  /** The program works on the first of the lent records that is not consumed. */
  #isOut = false
  #isOver = false
  /** The program has ended the loop. Calls of `next` before that still get records that are there. */
  #isLeaving = false
  /** Settles when the calls so far are done. Undefined: they are. */
  #busy: Promise<unknown> | undefined

  constructor(ports: RecordLoopPorts) {
    this.#ports = ports
  }

  next(): Promise<Next> {
    if (this.#busy === undefined && !this.#ports.turns.isDueAtRecord()) {
      const record = this.#nextLent()
      if (record !== undefined) return Promise.resolve({ value: record, done: false })
    }
    return this.#inOrder(() => this.#find())
  }

  /** Ends the loop: the record that the program works on does not count as consumed. */
  return(): Promise<Next> {
    this.#leave()
    return this.#inOrder(async () => this.#end())
  }

  throw(error: unknown): Promise<Next> {
    this.#leave()
    return this.#inOrder(async () => {
      this.#end()
      throw error
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return()
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  /** A `next` does not wait for records any longer. Otherwise the stream of an idle consumer could not be destroyed. */
  #leave(): void {
    this.#isLeaving = true
    if (this.#busy !== undefined) this.#ports.wake()
  }

  async #inOrder(work: () => Promise<Next>): Promise<Next> {
    const before = this.#busy
    const done = before === undefined ? work() : before.then(work, work)
    this.#busy = done
    try {
      return await done
    } finally {
      if (this.#busy === done) this.#busy = undefined
    }
  }

  async #find(): Promise<Next> {
    const { turns, lend, isClosing } = this.#ports
    // Before the turn: the consumer may close in it, and commit.
    this.#consume()
    try {
      if (turns.isDue()) await turns.take()
      while (!this.#isOver) {
        const value = this.#nextLent()
        if (value !== undefined) return { value, done: false }
        if (isClosing()) break
        this.#lent = await lend(() => this.#isLeaving)
        if (this.#lent === undefined && this.#isLeaving) break
      }
    } catch (error) {
      this.#end()
      throw error
    }
    return this.#end()
  }

  /** Returns the next of the lent records, and takes them back after the last one. */
  #nextLent(): ConsumedRecord | undefined {
    const lent = this.#lent
    if (lent === undefined) return undefined
    this.#consume()
    for (; lent.consumedCount < lent.records.length; lent.consumedCount++) {
      if (this.#ports.isClosing()) break
      const record = lent.records[lent.consumedCount]!
      if (!this.#ports.isStillLent(lent, record)) continue
      this.#isOut = true
      return record
    }
    this.#giveBack()
    return undefined
  }

  /** The program asks for another record, so the one before counts as consumed. */
  #consume(): void {
    if (this.#isOut) this.#lent!.consumedCount++
    this.#isOut = false
  }

  #end(): Next {
    this.#isOver = true
    this.#giveBack()
    return END
  }

  #giveBack(): void {
    const lent = this.#lent
    this.#lent = undefined
    this.#isOut = false
    if (lent !== undefined) this.#ports.takeBack(lent)
  }
}
