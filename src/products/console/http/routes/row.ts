// The form of a row in the table of routes (../contract.ts).
import { type AnyFields, type Schema, text, type Value } from '../../../../util/input/schema.ts'
import { CHANGE } from '../answers.ts'

/** The kinds of requests of which only some may be under way at a time. */
export type Budget = 'searches' | 'follows' | 'watches'

/**
 * A permission that a route needs. `target` is the topic that is written to, and `schemas` the topic of the registry.
 * `any topic` counts while the request names no topic, and `cluster of topic` when it names one.
 */
export type Needed = readonly [
  operation: 'READ' | 'WRITE' | 'CREATE' | 'DELETE' | 'ALTER' | 'DESCRIBE' | 'DESCRIBE_CONFIGS' | 'ALTER_CONFIGS',
  on: keyof typeof RESOURCES,
]

export const RESOURCES = {
  cluster: 'cluster',
  'any topic': 'cluster',
  'cluster of topic': 'cluster',
  topic: 'topic',
  target: 'topic',
  schemas: 'topic',
  group: 'group',
  'group of redrive': 'group',
  'transactional id': 'transactional-id',
  'id of redrive': 'transactional-id',
} as const

export interface RouteSpec<Request = AnyFields> {
  readonly summary: string
  readonly request: Request
  readonly needs?: readonly Needed[]
  readonly budget?: Budget
}

type Row<Kind, Method, Path, Request, Answer> = RouteSpec<Request> & { kind: Kind; method: Method; path: Path; answer: Answer }

function answering<const Kind>(kind: Kind) {
  return <Method extends 'GET' | 'POST', Path extends string, Request extends AnyFields, Answer extends Value>(
    method: Method,
    path: Path,
    facts: RouteSpec<Request> & { readonly answer: Answer },
  ): Row<Kind, Method, Path, Request, Answer> => ({ kind, method, path, ...facts })
}

export const read = answering('read')
/** It needs no login, and the console answers it itself. */
export const session = answering('session')

/** The same body is sent twice: without `execute` to see the change, and with it to make it. */
export function change<Path extends string, Request extends AnyFields>(
  path: Path,
  facts: RouteSpec<Request>,
): Row<'change', 'POST', Path, Request, typeof CHANGE> {
  return { kind: 'change', method: 'POST', path, ...facts, answer: CHANGE }
}

export function stream<Path extends string, Request extends AnyFields>(
  path: Path,
  facts: RouteSpec<Request> & { readonly answerType: string; readonly answer: string },
): Row<'stream', 'GET', Path, Request, Schema<string>> {
  return { kind: 'stream', method: 'GET', path, ...facts, answer: text(facts.answer) }
}
