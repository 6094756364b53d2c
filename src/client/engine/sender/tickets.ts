// Settles the promises that callers of a producer hold: one for each record, or one for a list of records.
// Part of the shell in ../record-sender.ts.
import { KafkaError } from '../../../protocol/errors.ts'
import { type ItemFailure, withItemFailures } from '../../../util/item-failures.ts'
import type { Occupancy } from '../cluster/operation.ts'
import { type Batch, type DeliveredRecord, type Owner, ownersOf, type Ticket } from './accumulator.ts'
import type { Failure, SenderEffect } from './sender-state.ts'

/** The records given between two calls of `flush`. */
export interface Wave {
  readonly occupancy: Occupancy
  unsettled: number
  onSettled: (() => void) | undefined
}

function settle(wave: Wave, count: number): void {
  wave.unsettled -= count
  wave.occupancy.leave(count)
  if (wave.unsettled === 0) wave.onSettled?.()
}

/** Counts records that are about to be appended. */
export function expectRecords(wave: Wave, count: number): void {
  wave.unsettled += count
  wave.occupancy.enter(count)
}

export class RecordTicket implements Ticket {
  readonly #wave: Wave
  readonly #resolve: (result: DeliveredRecord) => void
  readonly #reject: (error: Error) => void

  constructor(wave: Wave, resolve: (result: DeliveredRecord) => void, reject: (error: Error) => void) {
    this.#wave = wave
    this.#resolve = resolve
    this.#reject = reject
  }

  delivered(_index: number, result: DeliveredRecord): void {
    this.#resolve(result)
  }

  failed(_index: number, error: Error): void {
    this.#reject(error)
  }

  settled(): void {
    settle(this.#wave, 1)
  }
}

export class BatchTicket implements Ticket {
  readonly #wave: Wave
  readonly #results: DeliveredRecord[]
  readonly #resolve: (results: DeliveredRecord[]) => void
  readonly #reject: (error: Error) => void
  #unsettled: number
  readonly #failures: ItemFailure[] = []

  constructor(wave: Wave, count: number, resolve: (results: DeliveredRecord[]) => void, reject: (error: Error) => void) {
    this.#wave = wave
    this.#results = new Array(count)
    this.#unsettled = count
    this.#resolve = resolve
    this.#reject = reject
  }

  delivered(index: number, result: DeliveredRecord): void {
    this.#results[index] = result
  }

  failed(index: number, error: Error, isToBlame: boolean): void {
    this.#failures.push({ index, error, isToBlame })
  }

  settled(count: number): void {
    this.#unsettled -= count
    if (this.#unsettled > 0) return
    const all = this.#results.length
    if (this.#failures.length === 0) this.#resolve(this.#results)
    else this.#reject(withItemFailures(errorOfAll(this.#failures, all), this.#failures))
    settle(this.#wave, all)
  }
}

export function settleDelivered(batch: Batch, baseOffset: number, logAppendTimeMs: number): void {
  const { topic, partition, records, shares } = batch
  let i = 0
  for (const { ticket, index, count } of shares) {
    const end = i + count
    for (let own = index; i < end; i++, own++) {
      const offset = baseOffset < 0 ? -1 : baseOffset + i
      const timestamp = logAppendTimeMs < 0 ? records[i]!.timestamp : logAppendTimeMs
      ticket.delivered(own, { topic, partition, offset, timestamp })
    }
    ticket.settled(count)
  }
}

export function settleFailed({ records, failure }: Extract<SenderEffect, { type: 'failed' }>): void {
  const owners = ownersOf(records.shares)
  // A broker writes or refuses a batch as a whole, and names the records that caused a refusal.
  const reasons = new Map(failure.recordErrors.map(({ batchIndex, batchIndexErrorMessage }) => [batchIndex, batchIndexErrorMessage]))
  const cause = [...reasons.keys()].find(i => i in owners)
  owners.forEach(({ ticket, index }, i) => {
    const isToBlame = cause === undefined || reasons.has(i)
    const reason = reasons.get(i) ?? failure.message
    const message = isToBlame
      ? reason
      : `refused because of ${theOther(owners[i]!, owners[cause]!)}: ${reasons.get(cause) ?? failure.message}`
    ticket.failed(index, new KafkaError(failure.code, withDoubt(message, failure)).about(records), isToBlame)
    ticket.settled(1)
  })
}

export function withDoubt(message: string, { isInDoubt }: Failure): string {
  return isInDoubt ? `${message.replace(/\.$/, '')}; it may have been written` : message
}

/** Names a record by its index if it was given in the same call. */
function theOther(one: Owner, other: Owner): string {
  return one.ticket === other.ticket ? `records[${other.index}]` : 'another record in the same batch'
}

/** Takes the first error, but prefers one of a faulty record over one that merely shared its batch. */
function errorOfAll(failures: readonly ItemFailure[], count: number): Error {
  const { index, error } = failures.find(({ isToBlame }) => isToBlame) ?? failures[0]!
  const failedCount = failures.length
  if (!(error instanceof KafkaError) || count === 1) return error
  const what = failedCount === 1 ? `1 of ${count} records failed` : `${failedCount} of ${count} records failed, the first`
  return new KafkaError(error.code, `${what}: records[${index}]: ${error.message}`, { cause: error })
}
