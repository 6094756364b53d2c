// The kinds of failures of the control API. A package for another language maps each kind to an error of that language.
import { KafkaError } from '../../../protocol/errors.ts'
import { AssertionError } from '../../../util/assert.ts'
import { choice, fields, text } from '../../../util/input/schema.ts'
import { Refusal } from '../../http/json-call.ts'
import { needsEmbeddedCluster } from '../fixtures/test-bed.ts'
import { WaitTimeout } from '../fixtures/test-kafka.ts'
import { NotFound } from '../not-found.ts'

/** A matcher does not hold. */
export class Unmet extends Error {}

type Class = abstract new (...given: never[]) => Error
const is =
  (...classes: readonly Class[]) =>
  (error: unknown) =>
    classes.some(each => error instanceof each)

/** The first row that fits counts. */
export const FAILURES = [
  { kind: 'input', status: 404, fits: is(NotFound), meaning: 'There is no such node, topic, scope or fault' },
  { kind: 'input', status: 400, fits: is(Refusal, TypeError, RangeError), meaning: 'The request is invalid' },
  { kind: 'assertion', status: 422, fits: is(Unmet), meaning: 'A matcher does not hold' },
  { kind: 'timeout', status: 422, fits: is(WaitTimeout), meaning: 'A wait timed out' },
  { kind: 'assertion', status: 500, fits: is(AssertionError), meaning: 'The cluster has violated an invariant' },
  { kind: 'unsupported', status: 501, fits: needsEmbeddedCluster, meaning: 'The call needs an embedded cluster: skip the test' },
  { kind: 'kafka', status: 409, fits: is(KafkaError), meaning: "Kafka has refused the request. `code` has Kafka's name of the error" },
  {
    kind: 'state',
    status: 409,
    fits: () => true,
    meaning: 'The current state does not allow the call, such as killing a node that is already down',
  },
] as const

export const FAILURE = fields(
  {
    error: text('One or more sentences'),
    kind: choice([...new Set(FAILURES.map(({ kind }) => kind))]),
    code: text("Kafka's name of the error, if `kind` is 'kafka'"),
  },
  ['error', 'kind'],
)

export function failureOf(error: unknown): { readonly status: number; readonly body: object; readonly headers: Record<string, string> } {
  const { kind, status } = FAILURES.find(({ fits }) => fits(error))!
  // The cluster's errors name its method, which is no part of this API.
  const message = (error as Error).message.replace(/^cluster\.\w+: /, '')
  const body = { error: message, kind, ...(error instanceof KafkaError && { code: error.codeName }) }
  return error instanceof Refusal ? { status: error.status, body, headers: error.headers } : { status, body, headers: {} }
}
