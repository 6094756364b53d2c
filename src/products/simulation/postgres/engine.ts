// PGlite as the rest of this folder sees it: one session that answers within the call.

import { FROM_CLIENT, FROM_SERVER, fieldsOf, type Message, message, readValues } from '../../chaos/dependencies/postgres/wire.ts'
import type { FunctionCall } from './functions.ts'

/** All that Postgres learns about the world. */
export interface Surroundings {
  /** Milliseconds since 1970, with a fraction. */
  wallTime(): number
  randomBytes(count: number): Uint8Array
}

/** Answers the question of a replaced SQL function. */
export type Oracle = (question: FunctionCall) => string | number | boolean

export interface Engine {
  /** Makes the database as it was at first. From now on it lives in these surroundings. */
  reset(surroundings: Surroundings): void
  exchange(messages: readonly Message[], oracle: Oracle): Message[]
}

/** A program has done something that one shared session cannot serve. The message is the end of a sentence that begins with its name. */
export class NotServed extends Error {}

/** Runs statements of Ottla's own. @returns the rows of all of them, as text */
export function runStatements(engine: Engine, text: string): string[][] {
  const answer = engine.exchange([message(FROM_CLIENT.query, text)], () => '')
  const error = answer.find(({ type }) => type === FROM_SERVER.error)
  if (error !== undefined) throw new NotServed(`has a session that PGlite rejects: ${fieldsOf(error)['M']}`)
  return answer.filter(({ type }) => type === FROM_SERVER.row).map(({ body }) => readValues(body).map(value => value?.toString() ?? ''))
}

export function literal(text: string): string {
  return `E'${text.replace(/['\\]/g, '\\$&')}'`
}

export function identifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}
