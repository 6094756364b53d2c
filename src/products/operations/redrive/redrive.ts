// Sends dead letters back to the topics and partitions that they came from, each exactly once.
// - Records and the bookmark in the dead letter topic (bookmark.ts) are written in one transaction. A redrive that is killed leaves at
//   most an aborted transaction, which consumers with `read_committed` do not see.
// - All redrives of a topic have the same transactional id. A new one fences the one before, and only then reads the bookmark.
// - A record goes back with its key, value and own headers, and with a new timestamp, so that retention does not delete it at once.
// - A record that fails again is a new dead letter. It lies after the end that the redrive saw at its start, and waits for the next one.
// - A record whose key has a newer value or was deleted in a compacted origin is left out, unless the selection asks for it.
import type { ConsumedRecord, Consumer, Producer, ProducerRecord } from '../../../client/api.ts'
import type { Kafka } from '../../../client/kafka.ts'
import type { Clock, NetworkEnv } from '../../../env/env.ts'
import { KafkaError, POLICY_VIOLATION, PRODUCER_FENCED, UNKNOWN_TOPIC_OR_PARTITION } from '../../../protocol/errors.ts'
import { counted } from '../../../util/words.ts'
import { listed } from '../state/words.ts'
import { type Bookmark, encodeBookmark, redriveGroupOf } from './bookmark.ts'
import { type DeadLetter, isOfRetryTopic } from './dead-letter.ts'
import { Decisions } from './decisions.ts'
import { DeadLetterReader, type Unsent } from './records.ts'
import { advance, advanceTo, choose, type Progress, type Selection } from './selection.ts'

export type { Selection }

export interface PlanOptions {
  /** The dead letter topic. */
  readonly topic: string
  readonly select?: Selection | undefined
  /** Ends the work. The promise is then rejected with its reason, and a later redrive goes on. */
  readonly signal?: AbortSignal | undefined
  /** False: compacted origins are not read, so no record is found to be outdated. Default: true. */
  readonly readsOrigins?: boolean
}

export interface RedriveOptions extends Omit<PlanOptions, 'readsOrigins'> {
  /** Records per second. Default: no limit. */
  readonly perSecond?: number | undefined
  /** Called after each transaction, with the number of records that this redrive has sent. */
  readonly onProgress?: ((sent: number) => void) | undefined
}

export interface RedrivePlan {
  readonly topic: string
  /** The group that keeps the bookmark, which is also the transactional id. */
  readonly groupId: string
  /** The records that have not been sent back. */
  readonly waiting: number
  /** Those of them that a redrive with this selection sends. */
  readonly selected: number
  /** The records that pass the selection, but were sent back before. Only those after the first waiting record are counted. */
  readonly alreadySent: number
  /** The number of offsets before the first waiting record: records that were sent back or passed over, and markers of transactions. */
  readonly passed: number
  /** The selected records by error, origin and group, the most frequent first. At most 1,000 kinds. */
  readonly kinds: readonly DeadLetterKind[]
  /** The records that pass the selection, but cannot be sent. */
  readonly unsendable: readonly Unsendable[]
  /** The records that would undo a newer one in a compacted origin. They count as selected only with `overwrite`. */
  readonly outdated: readonly Unsendable[]
  /** Sentences about outdated records, and about other harm that the redrive may do. */
  readonly warnings: readonly string[]
}

export interface DeadLetterKind {
  readonly error: string
  readonly origin: string
  readonly group: string | null
  readonly count: number
  /** The message of the example. */
  readonly message: string | null
  /** The timestamps of the oldest and the newest dead letter. */
  readonly firstAt: number
  readonly lastAt: number
  readonly example: { readonly partition: number; readonly offset: number }
}

export interface Unsendable {
  readonly reason: string
  readonly count: number
}

export interface RedriveResult {
  readonly sent: number
  /** The records that were passed over. They stay in the dead letter topic, and do not count as waiting any more. */
  readonly unsendable: readonly Unsendable[]
}

type Env = Pick<NetworkEnv, 'clock'>
type Client = Pick<Kafka, 'openCluster' | 'admin' | 'producer' | 'consumer'>

const MOST_KINDS = 1000
const TRANSACTION_RECORDS = 500
/** At a rate, a transaction has the records of this time. */
const TRANSACTION_SECONDS = 0.2
/** After a kill, consumers with `read_committed` wait for so long, unless the next redrive comes sooner. */
const TRANSACTION_TIMEOUT_MS = 30_000
/** Records may be as large as their topics allow. */
const MAX_REQUEST_BYTES = 100 * 1024 * 1024

/**
 * Reads the dead letters that wait, and returns what `redrive` would do. Changes nothing.
 * @throws KafkaError UNKNOWN_TOPIC_OR_PARTITION, TOPIC_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED …
 */
export async function planRedrive(_env: Env, kafka: Client, options: PlanOptions): Promise<RedrivePlan> {
  const { topic, select = {}, signal, readsOrigins = true } = options
  const reader = new DeadLetterReader(kafka, signal)
  const counts = { waiting: 0, selected: 0, alreadySent: 0, passed: 0 }
  const kinds = new Map<string, DeadLetterKind>()
  const [reasons, outdated] = [new Map<string, number>(), new Map<string, number>()]
  const warnings = new Set<string>()
  try {
    const partitions = await reader.partitions(topic)
    const decisions = new Decisions(reader, partitions, { select, compares: readsOrigins })
    for (const partition of partitions) {
      counts.passed += partition.bookmark.offset - partition.startOffset
      for await (const { records } of reader.chunks(partition)) {
        for (const record of records) {
          const isFull = counts.selected >= (select.max ?? Number.POSITIVE_INFINITY)
          const step = await decisions.about(record, partition.bookmark, isFull ? { records: [] } : select)
          if (step.choice !== 'sent-before') counts.waiting++
          else if (choose(NOTHING_SENT, select, record, step.letter) === 'chosen') counts.alreadySent++
          if ('outdated' in step && step.outdated !== undefined) count(outdated, step.outdated)
          if ('reason' in step) count(reasons, step.reason)
          if (!('send' in step)) continue
          counts.selected++
          addToKinds(kinds, record, step.letter!)
          if (isOfRetryTopic(record)) warnings.add(`${topic} is a Spring retry topic, and Spring retries its records itself.`)
        }
      }
    }
    const unknown = decisions.newest?.unknownTopics ?? []
    if (unknown.length > 0)
      warnings.add(
        `This user is not allowed to see whether ${listed(unknown)} is compacted. If it is, the redrive overwrites newer values.`,
      )
  } finally {
    await reader.close()
  }
  const sorted = [...kinds.values()].sort((a, b) => b.count - a.count)
  const fate = select.overwrite ? 'Sent anyway' : 'Left out'
  return {
    topic,
    groupId: redriveGroupOf(topic),
    ...counts,
    kinds: sorted,
    unsendable: unsendableOf(reasons),
    outdated: unsendableOf(outdated),
    warnings: [...[...outdated].map(([reason, number]) => `${fate}: ${counted(number, 'record')} that ${reason}.`), ...warnings],
  }
}

const NOTHING_SENT: Bookmark = { offset: 0, sent: [], sentCount: 0 }

/**
 * Sends the selected dead letters back. After any failure, the same call goes on where this one has stopped.
 * @throws KafkaError UNKNOWN_TOPIC_OR_PARTITION if an origin does not exist; PRODUCER_FENCED if another redrive of the topic has begun;
 * POLICY_VIOLATION if the bookmark cannot keep more single records; the errors of a producer
 */
export async function redrive(env: Env, kafka: Client, options: RedriveOptions): Promise<RedriveResult> {
  const { topic, perSecond, signal } = options
  if (perSecond !== undefined && !(perSecond > 0)) throw new RangeError(`perSecond is ${perSecond}: expected a number above 0`)
  const groupId = redriveGroupOf(topic)
  const reader = new DeadLetterReader(kafka, signal)
  const producer = kafka.producer({
    transactionalId: groupId,
    transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
    maxRequestBytes: MAX_REQUEST_BYTES,
    allowAutoTopicCreation: false,
  })
  // It never reads. A transaction takes the group of its offsets from a consumer.
  const consumer = kafka.consumer({ groupId, autoCommit: false })
  const run: Run = { ...options, clock: env.clock, reader, producer, consumer, sent: 0, nextSendMs: 0, reasons: new Map() }
  try {
    await producer.transaction(() => undefined)
    const partitions = await reader.partitions(topic, consumer)
    const decisions = new Decisions(reader, partitions, { select: options.select ?? {}, compares: true })
    for (const partition of partitions) await redrivePartition(run, decisions, partition)
    return { sent: run.sent, unsendable: unsendableOf(run.reasons) }
  } catch (error) {
    if (!(error instanceof KafkaError) || error.code !== PRODUCER_FENCED) throw error
    const message = `another redrive of ${topic} has begun, or a transaction took longer than ${TRANSACTION_TIMEOUT_MS / 1000} s`
    throw new KafkaError(PRODUCER_FENCED, message, { cause: error })
  } finally {
    await Promise.all([reader.close(), producer.close(), consumer.close()])
  }
}

interface Run extends RedriveOptions {
  readonly clock: Clock
  readonly reader: DeadLetterReader
  readonly producer: Producer
  readonly consumer: Consumer
  readonly reasons: Map<string, number>
  sent: number
  /** By the monotonic clock: the time from which the rate allows the next transaction. */
  nextSendMs: number
}

async function redrivePartition(run: Run, decisions: Decisions, partition: Unsent): Promise<void> {
  const { reader, select = {}, perSecond = Number.POSITIVE_INFINITY } = run
  const batchSize = Math.min(TRANSACTION_RECORDS, Math.ceil(perSecond * TRANSACTION_SECONDS))
  let progress: Progress = { bookmark: partition.bookmark, hasGap: false }
  let batch: ProducerRecord[] = []
  let isDue = false
  const commit = async () => {
    await send(run, partition, batch, progress.bookmark)
    batch = []
    isDue = false
  }
  const isFull = () => run.sent + batch.length >= (select.max ?? Number.POSITIVE_INFINITY)
  for await (const { records, nextOffset } of reader.chunks(partition)) {
    for (const record of records) {
      if (isFull()) return commit()
      let step = await decisions.about(record, partition.bookmark)
      if ('send' in step && !isDue) {
        // The wait lies outside the transaction, which holds readers back. The origin may get newer records meanwhile.
        await pause(run.clock, run.nextSendMs - run.clock.now(), run.signal)
        isDue = true
        decisions.newest?.expire()
        step = await decisions.about(record, partition.bookmark)
      }
      if ('send' in step) batch.push(step.send)
      else if ('reason' in step && !step.mayPass) count(run.reasons, step.reason)
      else if ('reason' in step) {
        await commit()
        throw new KafkaError(UNKNOWN_TOPIC_OR_PARTITION, `${step.reason}: create it, or choose the dead letters of other origins`)
      }
      progress = advance(progress, select, record.offset, step.choice)
      if (batch.length >= batchSize) await commit()
    }
    progress = advanceTo(progress, nextOffset)
    // The records point into their chunk, and would keep many chunks in memory.
    if (batch.length > 0) await commit()
  }
  // Also without records: brokers delete the offsets of a group that has not committed for 7 days.
  await commit()
}

async function send(run: Run, { topic, partition }: Unsent, records: readonly ProducerRecord[], bookmark: Bookmark): Promise<void> {
  const { clock, producer, consumer, signal, perSecond = Number.POSITIVE_INFINITY } = run
  const stored = encodeBookmark(bookmark)
  if (stored === undefined) {
    const advice = 'send all of them, or the oldest ones first'
    throw new KafkaError(POLICY_VIOLATION, `too many individual dead letters of ${topic}-${partition} were sent out of order: ${advice}`)
  }
  signal?.throwIfAborted()
  if (records.length > 0) run.nextSendMs = clock.now() + (records.length * 1000) / perSecond
  await producer.transaction(async transaction => {
    if (records.length > 0) await transaction.sendBatch(records)
    await transaction.commitOffsets(consumer, [{ topic, partition, ...stored }])
  })
  run.sent += records.length
  if (records.length > 0) run.onProgress?.(run.sent)
}

function addToKinds(kinds: Map<string, DeadLetterKind>, { partition, offset, timestamp }: ConsumedRecord, letter: DeadLetter): void {
  const { error, group, message } = letter
  const origin = letter.origin.topic
  const key = JSON.stringify([error, origin, group])
  const known = kinds.get(key)
  if (known === undefined && kinds.size >= MOST_KINDS) return
  const kind = known ?? { error, origin, group, count: 0, message, firstAt: timestamp, lastAt: timestamp, example: { partition, offset } }
  kinds.set(key, { ...kind, count: kind.count + 1, firstAt: Math.min(kind.firstAt, timestamp), lastAt: Math.max(kind.lastAt, timestamp) })
}

function count(reasons: Map<string, number>, reason: string): void {
  reasons.set(reason, (reasons.get(reason) ?? 0) + 1)
}

function unsendableOf(reasons: ReadonlyMap<string, number>): Unsendable[] {
  return [...reasons].map(([reason, number]) => ({ reason, count: number }))
}

/** Ends early when the signal is aborted. */
function pause(clock: Clock, delayMs: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise(resolve => {
    if (delayMs <= 0 || signal?.aborted) return resolve()
    const end = () => {
      timer.cancel()
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const timer = clock.setTimer(delayMs, end)
    signal?.addEventListener('abort', end)
  })
}
