// A share partition as a conversation. A lock lasts 1000 ms; `at 1000` lets the time pass. Acknowledgements are numbered from 1.
import { ACCEPT, type OffsetRange, REJECT, RELEASE, RENEW } from '../../../src/broker/share-delivery/in-flight.ts'
import {
  lockDeadline,
  newSharePartition,
  type SharePartitionEffect,
  type SharePartitionEvent,
  type SharePartitionSettings,
  step,
} from '../../../src/broker/share-delivery/share-partition-core.ts'
import * as errors from '../../../src/protocol/errors.ts'

const ACKNOWLEDGEMENTS: Readonly<Record<string, number>> = { accepts: ACCEPT, releases: RELEASE, rejects: REJECT, renews: RENEW }
/** By Kafka's numbers. */
const STATES = ['available', 'locked', 'acknowledged', 'failed', 'archived']

export class SharePartitionConversation {
  readonly #replica = { isServing: true, leaderEpoch: 1, log: { logStartOffset: 0 } }
  readonly #partition = newSharePartition(this.#replica)
  readonly #settings: SharePartitionSettings
  #now = 0
  #lockTimerAt: number | undefined
  #pauseEndsAt: number | undefined
  #fetchOffset = -1
  #requestCount = 0

  constructor(firstLine: string) {
    const limits = { lockMs: 1000, maxInFlight: 100, maxDeliveries: 5, hasDeadLetters: firstLine.includes('deadLetters') }
    this.#settings = { ...limits, start: 'earliest', isCommitted: false, mayRenew: true, deadLetters: undefined }
  }

  say(line: string): string[] {
    if (line.startsWith('partition')) return []
    const { phase, failure } = this.#partition
    const event = this.#eventOf(line.split(' '))
    const lines = new Set(event === undefined ? [] : step(this.#partition, event).flatMap(effect => this.#perform(effect)))
    if (this.#partition.phase === 'closed' && phase !== 'closed') lines.add('close')
    if (this.#partition.failure !== failure) lines.add(`clients get ${errors.errorName(this.#partition.failure!.errorCode)}`)
    return lines.size === 0 ? ['(nothing)'] : [...lines]
  }

  #eventOf([verb = '', first, second]: string[]): SharePartitionEvent | undefined {
    const settings = this.#settings
    switch (verb) {
      case 'loaded': {
        const runs =
          second === undefined ? [] : [{ ...rangeOf(valueIn(second)), deliveryState: STATES.indexOf('failed'), deliveryCount: 1 }]
        return { type: verb, startOffset: Number(valueIn(first!)), runs, settings }
      }
      case 'loadFailed':
      case 'stored':
        return { type: verb, errorCode: Reflect.get(errors, first ?? 'NONE') }
      case 'fetch':
        return { type: verb, settings }
      case 'giveUp':
        return { type: 'readGivenUp' }
      case 'deadLetters':
        return { type: 'deadLettersWritten', lastOffset: first === 'refused' ? undefined : Number(valueIn(first!)) }
      case 'sessionOpened':
      case 'used':
      case 'retired':
      case 'close':
        return { type: verb }
      case 'at':
        return this.#timerAt(Number(first))
      case 'logStart':
        this.#replica.log.logStartOffset = Number(first)
        return undefined
      case 'leadershipEnds':
        this.#replica.leaderEpoch++
        return undefined
      default:
        return this.#eventOfMember(verb, first!, second!)
    }
  }

  #eventOfMember(memberId: string, verb: string, range: string): SharePartitionEvent {
    const timed = { now: this.#now, settings: this.#settings }
    if (verb === 'leaves') return { type: 'memberLeft', memberId, ...timed }
    if (verb === 'takes') {
      const limits = { maxRecords: 100, isStrict: false, batchSize: 100 }
      const found = { memberId, fetchOffset: this.#fetchOffset, batches: [rangeOf(range)], aborted: [], ...limits }
      return { type: 'recordsRead', found, ...timed }
    }
    const type = ACKNOWLEDGEMENTS[verb]
    if (type === undefined) throw new Error(`unknown event: ${memberId} ${verb}`)
    const ranges = [{ ...rangeOf(range), acknowledgeTypes: [type] }]
    return { type: 'acknowledge', request: ++this.#requestCount, memberId, ranges, ...timed }
  }

  #timerAt(now: number): SharePartitionEvent | undefined {
    this.#now = now
    if (this.#pauseEndsAt === now) return { type: 'pauseEnded' }
    return this.#lockTimerAt === now ? { type: 'lockTimer', now, settings: this.#settings } : undefined
  }

  #perform(effect: SharePartitionEffect): string[] {
    switch (effect.type) {
      case 'read':
        this.#fetchOffset = effect.offset
        return [`read from ${effect.offset}`]
      case 'locked':
        return [`locked ${effect.ranges.map(range => `${textOf(range)} (delivery ${range.deliveryCount})`).join(', ')}`]
      case 'respond':
        return [`respond ${effect.request}: ${errors.errorName(effect.verdict.errorCode)}`]
      case 'setLockTimer':
        this.#lockTimerAt = lockDeadline(this.#partition)
        return []
      case 'store': {
        const runs = effect.state.runs.map(run => `${textOf(run)} ${STATES[run.deliveryState]} (delivery ${run.deliveryCount})`)
        return [[`store start=${effect.state.startOffset}`, ...runs].join(', ')]
      }
      case 'writeDeadLetters':
        return [`write dead letters ${textOf(effect.failed)}`]
      case 'pause':
        this.#pauseEndsAt = this.#now + effect.ms
        return [`pause ${effect.ms} ms`]
      case 'wake':
      case 'forget':
        return [effect.type]
    }
  }
}

/** @param word  `name=value` */
function valueIn(word: string): string {
  return word.split('=')[1]!
}

function rangeOf(text: string): OffsetRange {
  const [firstOffset, lastOffset] = text.split('-').map(Number) as [number, number]
  return { firstOffset, lastOffset }
}

function textOf({ firstOffset, lastOffset }: OffsetRange): string {
  return `${firstOffset}-${lastOffset}`
}
