// Checks the arguments of the admin client. Like kafkajs, it refuses them before anything is sent, with KafkaJSNonRetriableError.
import { KafkaJSNonRetriableError } from '../errors.ts'

/** @param expected  follows the name and the value in the message: "a list of topics" */
export function check(isValid: boolean, name: string, value: unknown, expected: string): asserts isValid {
  if (!isValid) throw new KafkaJSNonRetriableError(`Invalid ${name}: ${shown(value)}. It must be ${expected}`)
}

function shown(value: unknown): string {
  return typeof value === 'object' ? JSON.stringify(value) : String(value)
}

export function checkName(name: string, value: unknown): void {
  check(typeof value === 'string' && value !== '', name, value, 'a non-empty string')
}

export function checkList(name: string, value: unknown): asserts value is readonly unknown[] {
  check(Array.isArray(value), name, value, 'a list')
}

/** @param value  objects with the field `topic`. Each topic may occur once */
export function checkTopics(name: string, value: unknown): void {
  checkList(name, value)
  const topics = value.map(each => (each as { topic: unknown }).topic)
  for (const topic of topics) checkName('topic', topic)
  check(new Set(topics).size === topics.length, name, topics, 'a list with one entry for each topic')
}

/** Checks fields that are numbers of one of kafkajs's enums. */
export function checkEnum(name: string, value: unknown, numbers: object): void {
  check(Object.values(numbers).includes(value), name, value, `one of ${Object.keys(numbers).join(', ')}`)
}
