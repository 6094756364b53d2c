// Offsets are text in kafkajs and numbers in Ottla's client.
import { KafkaJSNonRetriableError } from './errors.ts'
import { toNumber } from './options.ts'

/** @throws KafkaJSNonRetriableError if it is no whole number */
export function toOffset(given: unknown): number {
  // Programs also pass the objects of libraries for long numbers.
  const offset = toNumber(typeof given === 'object' && given !== null ? String(given) : given)
  if (!Number.isSafeInteger(offset)) throw new KafkaJSNonRetriableError(`Invalid offset: ${String(given)}. Give a whole number as text`)
  return offset
}

/**
 * As in kafkajs, the number of a partition may be text, and null is 0.
 * @throws KafkaJSNonRetriableError
 */
export function readPartition(topic: string, given: unknown): { topic: string; partition: number } {
  if (!topic || typeof topic !== 'string') throw new KafkaJSNonRetriableError(`Invalid topic ${String(topic)}`)
  const partition = Number(given)
  if (!Number.isInteger(partition)) throw new KafkaJSNonRetriableError(`Invalid partition ${String(given)}: give a number`)
  return { topic, partition }
}
