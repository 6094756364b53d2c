// The answers that the body of a test gets from its programs. A body that passes over errors would pass although it has tested nothing,
// for example if its requests lack a content type. It is only a warning, because a test may be about errors.

import { visible } from '../../../util/quote.ts'
import type { Call } from '../sandbox/network/network.ts'

/** Fewer errors are taken to be meant. */
const MIN_ERRORS = 3
const MAX_ANSWER_LENGTH = 200

export class HttpCallOutcomes {
  /** By program and method, so that a health check does not hide the errors of all other requests. */
  readonly #calls = new Map<string, { readonly program: string; readonly first: Call; count: number; hasSuccess: boolean }>()

  note(program: string, call: Call): void {
    const key = `${program} ${call.method}`
    const seen = this.#calls.get(key) ?? { program, first: call, count: 0, hasSuccess: false }
    seen.count++
    seen.hasSuccess ||= call.status !== undefined && call.status < 400
    this.#calls.set(key, seen)
  }

  get warnings(): string[] {
    const refused = [...this.#calls.values()].filter(({ count, hasSuccess }) => !hasSuccess && count >= MIN_ERRORS)
    return refused.map(({ program, count, first: { method, url, status, answer = '' } }) => {
      const text = answer.replace(/\s+/g, ' ').trim().slice(0, MAX_ANSWER_LENGTH)
      const outcome = status === undefined ? 'no answer' : [status, text].filter(Boolean).join(': ')
      const fact = `${program} has answered all ${count} ${method} requests of the test with an error, so the test may show nothing`
      return visible(`${fact}. The first was ${method} ${url} with ${outcome}`)
    })
  }
}
