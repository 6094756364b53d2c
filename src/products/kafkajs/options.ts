// Reads the options of programs.
// Facts: kafkajs checks almost none. Its encoder turns text into numbers, and null or NaN into 0, so programs pass `process.env.X` and
// `Number(process.env.X)` as they are, and most of them work. Flags count by their truth: null is false, and 'false' is true.
// Here a number may be text. If the value is not a number that can be used, the default counts, and a warning says so.
import { shown } from '../../util/quote.ts'
import { KafkaJSNonRetriableError } from './errors.ts'
import type { Logger, RetryOptions } from './types.ts'

/** Twelve days, which fits all timers and fields of requests. */
export const LONGEST_MS = 2 ** 30

export interface NumberRule {
  /** A smaller number, from 0 on, is raised to this one. Undefined: 0 cannot be used. */
  readonly least?: number
  /** A larger number is lowered to this one. Default: `LONGEST_MS`. */
  readonly most?: number
  readonly hasFractions?: boolean
}

/** A time or a count that has no meaning if it is 0. */
export const ABOVE_0: NumberRule = {}
export const FROM_0: NumberRule = { least: 0 }
/** With 0, kafkajs asks for metadata before each request. Our client would ask without a pause. */
export const METADATA_AGE: NumberRule = { least: 100 }

/** @returns the options that the rules name, without those that are missing or cannot be used */
export function readNumbers<Name extends string>(
  options: Readonly<Partial<Record<NoInfer<Name>, unknown>>> | null | undefined,
  rules: Readonly<Record<Name, NumberRule>>,
  logger: Logger,
): Partial<Record<Name, number>> {
  const read: Partial<Record<Name, number>> = {}
  for (const name of Object.keys(rules) as Name[]) {
    const given = options?.[name]
    if (given == null || given === '') continue
    const { least, most = LONGEST_MS, hasFractions = false } = rules[name]
    const number = hasFractions ? toNumber(given) : Math.ceil(toNumber(given))
    if (least === undefined ? number > 0 : number >= 0) read[name] = Math.min(Math.max(number, least ?? 0), most)
    else
      logger.warn(
        `The default of ${name} is used, because ${shown(given)} is not a number ${least === undefined ? 'above 0' : 'of 0 or more'}`,
      )
  }
  return read
}

/** NaN for all that is neither a number nor the text of one. */
export function toNumber(given: unknown): number {
  if (typeof given === 'number') return given
  return typeof given === 'bigint' || (typeof given === 'string' && given.trim() !== '') ? Number(given) : Number.NaN
}

const RETRY = {
  maxRetryTime: FROM_0,
  initialRetryTime: FROM_0,
  factor: { least: 0, most: 1, hasFractions: true },
  multiplier: { least: 0, hasFractions: true },
  retries: { least: 0, most: Number.MAX_SAFE_INTEGER },
}

export function readRetry(retry: RetryOptions | null | undefined, logger: Logger): RetryOptions {
  // If it is no function, the consumer says so when it calls it, and starts again.
  const restartOnFailure = retry?.restartOnFailure
  return { ...readNumbers(retry, RETRY, logger), ...(restartOnFailure ? { restartOnFailure } : {}) }
}

/** As in kafkajs, the default counts only for undefined. */
export function readFlag(given: unknown, usual: boolean): boolean {
  return given === undefined ? usual : Boolean(given)
}

/**
 * @returns undefined for values that count as false
 * @throws KafkaJSNonRetriableError for other values than functions
 */
export function readFunction<F>(name: string, given: F | null | undefined): F | undefined {
  if (!given) return undefined
  if (typeof given !== 'function') throw invalid(name, given, 'a function')
  return given
}

/**
 * Reads an id. A number, as from a YAML file, counts as its text.
 * @throws KafkaJSNonRetriableError for other values
 */
export function readId(name: string, given: unknown): string {
  if (typeof given !== 'string' && !Number.isFinite(given)) throw invalid(name, given, 'a text')
  return String(given)
}

/** @param expected  follows "It must be" */
export function invalid(name: string, given: unknown, expected: string): KafkaJSNonRetriableError {
  return new KafkaJSNonRetriableError(`Invalid ${name}: ${shown(given)}. It must be ${expected}`)
}

/**
 * Offsets are text in kafkajs and numbers in Ottla's client.
 * @throws KafkaJSNonRetriableError if it is no whole number
 */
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
