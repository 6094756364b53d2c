// Writes the copy of a record that has failed to the dead-letter topic of a run.
// The copy is larger than its original, and the client may not be allowed to read the limit of the topic. So smaller copies are sent until
// the topic takes one. Otherwise the record would end each run, and its partition would stand still.
import type { Logger } from '../../env/env.ts'
import { KafkaError, MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE } from '../../protocol/errors.ts'
import type { ConsumedRecord } from '../api.ts'
import type { Producer } from '../producer/producer.ts'
import type { ProducerRecord } from '../record-input.ts'

export interface FailedRecord {
  readonly deadLetterTopic: string
  readonly record: ConsumedRecord
  readonly error: Error
  /** Undefined without a group. */
  readonly groupId: string | undefined
}

/** Number of characters that a text keeps when it is cut. */
export const SHORT_TEXT = 1000
/** A longer text fits no topic with the default limit. A very long one would make the broker close the connection. */
const LONGEST_TEXT = 1024 * 1024

interface Form {
  /** Names the missing parts, in the log and in the header `dlq.cut`. */
  readonly cut?: string
  /** The headers that are added, without `dlq.` in front. */
  readonly added: readonly string[]
  readonly textLength: number
  /** The parts of the record that are replaced. An empty value is used, because null would delete the key in a compacted topic. */
  readonly replaced?: Partial<ProducerRecord>
}

const PLACE = ['topic', 'partition', 'offset']
const ALL = [...PLACE, 'timestamp', 'group', 'error', 'message', 'cut']
const EMPTY = new Uint8Array(0)

/** In the order in which they are tried. The record stays whole as long as possible. */
const FORMS: readonly Form[] = [
  { added: ALL, textLength: LONGEST_TEXT },
  { cut: 'message', added: ALL, textLength: SHORT_TEXT },
  { cut: 'message', added: ALL.filter(name => name !== 'message'), textLength: SHORT_TEXT },
  { cut: 'dlq headers', added: PLACE, textLength: SHORT_TEXT },
  { cut: 'dlq headers', added: [], textLength: SHORT_TEXT },
  { cut: 'value', added: ALL, textLength: SHORT_TEXT, replaced: { value: EMPTY } },
  { cut: 'value, headers', added: [...PLACE, 'cut'], textLength: SHORT_TEXT, replaced: { value: EMPTY, headers: [] } },
  { cut: 'key, value, headers', added: [...PLACE, 'cut'], textLength: SHORT_TEXT, replaced: { key: EMPTY, value: EMPTY, headers: [] } },
]

/** @throws KafkaError if the topic refuses the copy for another reason than its size, or refuses even the smallest one */
export async function putAside(producer: Producer, failed: FailedRecord, logger: Logger): Promise<void> {
  const { deadLetterTopic, record, error } = failed
  const forms = String(error.message).length > LONGEST_TEXT ? FORMS.slice(1) : FORMS
  for (const form of forms) {
    try {
      await producer.send(copyOf(failed, form))
    } catch (refusal) {
      if (isTooLarge(refusal) && form !== forms.at(-1)) continue
      throw refusal
    }
    const { topic, partition, offset } = record
    const { cut } = form
    if (cut !== undefined)
      logger.log('warn', 'consumer cut a copy that was too large for the dead-letter topic', {
        deadLetterTopic,
        topic,
        partition,
        offset,
        cut,
      })
    return
  }
}

/** Lets the copies that are under way fail at once. */
export function abandonDeadLetters(producer: Producer | undefined): void {
  if (producer !== undefined && producer.bufferedBytes > 0) void producer.close({ timeoutMs: 0 })
}

function isTooLarge(error: unknown): boolean {
  return error instanceof KafkaError && (error.code === MESSAGE_TOO_LARGE || error.code === RECORD_LIST_TOO_LARGE)
}

function copyOf({ deadLetterTopic, record, error, groupId }: FailedRecord, { cut, added, textLength, replaced }: Form): ProducerRecord {
  const { topic, partition, offset, timestamp, key, value } = record
  const facts = { topic, partition, offset, timestamp, group: groupId, error: error.name, message: error.message, cut }
  const headers = Object.entries(facts)
    .filter(([name, fact]) => fact !== undefined && added.includes(name))
    .map(([name, fact]) => ({ key: `dlq.${name}`, value: Buffer.from(String(fact).slice(0, textLength)) }))
  const kept = replaced?.headers === undefined ? record.headers : []
  return { topic: deadLetterTopic, key, value, ...replaced, headers: [...kept, ...headers] }
}
