// Tells the requests of a connection apart without knowing its protocol. Pure.
// Each read from the program is a request, and the next bytes of the server are the response to all requests that wait.
// A request has a position among those of its input. One without an id continues the input before it on its connection:
//   SELECT … 482910014 (1) · INSERT … 482910014 (2) · COMMIT (3) · SELECT … 482910015 (1)
// Only a response moves the position on, so the attempts of a request that fails share one.
import { some } from '../../../../util/words.ts'
import type { StateWrite } from '../../state/state.ts'
import { NO_ANSWER } from '../../story/events.ts'
import type { DependencySetting, Operation, Watcher } from '../dependency.ts'

export interface ProxiedRequest {
  readonly ids: readonly string[]
  /** Its own ids, or else those of the input that it continues. */
  readonly inputs: readonly string[]
  /** From 1. Undefined if it belongs to no input, or comes after the first `POSITIONS` requests of it. */
  readonly position: number | undefined
  /** Usually the same for a request that is sent again. It does not reveal the bytes, which may hold a login. */
  readonly checksum: string
}

export interface RequestsOptions extends Pick<DependencySetting, 'idsIn'> {
  /** The position of the last request of each input that got its response. All connections to a server share it. */
  readonly positions: Map<string, number>
  /** Has a secret key, which is the same for all experiments of a run. */
  checksumOf(bytes: Buffer | string): string
}

/** `dropped`: it has not reached the server. */
export type RequestEnd = 'done' | 'response lost' | 'dropped'

export const POSITIONS = 6
/** No form of an id is longer. */
const ID_BYTES = 32
const TAB = 0x09

/** @param server  the name of its variable */
export function requestSubject(server: string, position?: number): string {
  return position === undefined ? `a request to $${server}` : `an input's request ${position} to $${server}`
}

/** @param subject  of a `StateWrite` */
export const isRequestSubject = (subject: string): boolean => subject.startsWith(requestSubject(''))

export class Requests {
  readonly #o: RequestsOptions
  #last: ProxiedRequest | undefined
  /** The end of the last read, until the server responds. An id may lie across two reads. */
  #tail: Buffer | undefined

  constructor(o: RequestsOptions) {
    this.#o = o
  }

  read(bytes: Buffer): ProxiedRequest {
    const { idsIn, positions, checksumOf } = this.#o
    const across = this.#tail === undefined ? [] : idsIn([Buffer.concat([this.#tail, bytes.subarray(0, ID_BYTES)])])
    const ids = [...new Set([...across.filter(id => !this.#last!.ids.includes(id)), ...idsIn([bytes])])]
    const inputs = ids.length > 0 ? ids : (this.#last?.inputs ?? [])
    const position = 1 + inputs.reduce((least, id) => Math.min(least, positions.get(id) ?? 0), POSITIONS)
    const checksum = checksumOf(steadyPartOf(bytes))
    this.#tail = bytes.subarray(-ID_BYTES)
    this.#last = position <= POSITIONS ? { ids, inputs, position, checksum } : { ids, inputs: ids, position: undefined, checksum }
    return this.#last
  }

  /** The program has got the response to this request. */
  complete({ inputs, position = POSITIONS }: ProxiedRequest): void {
    this.#tail = undefined
    for (const id of inputs) this.#o.positions.set(id, position)
  }
}

export function operationOf(server: string, step: Operation['step'], request: ProxiedRequest): Operation {
  return { step, subjects: [requestSubject(server, request.position)], server, request }
}

/** A request that has ended, for the story and for the verdict. It is a write only if it holds an id, or if a fault has hit it. */
export function tracesOf(
  server: string,
  { ids, inputs, position, checksum }: ProxiedRequest,
  { end, isHit }: { readonly end: RequestEnd; readonly isHit: boolean },
): { readonly event: Parameters<Watcher['note']>[0]; readonly write: StateWrite | undefined } {
  const outcome = { error: end === 'dropped' ? NO_ANSWER : undefined, isAnswerLost: end === 'response lost' }
  // The position changes when an input comes again, so it cannot name a line of the program.
  const subject = requestSubject(server)
  const text = `${subject}${ids.length === 0 ? '' : ` for ${some(ids, 3)}`} (checksum ${checksum})`
  return {
    event: { type: 'exchange', server, subject: requestSubject(server, position), ids, inputs, ...outcome },
    write: ids.length > 0 || isHit ? { subject, text, ids: inputs, changes: {}, isCommitted: end !== 'dropped', isHit } : undefined,
  }
}

/** Binary protocols number their requests, statements and sessions. So only their length and their words count. */
function steadyPartOf(bytes: Buffer): Buffer | string {
  return bytes.some(byte => byte < TAB) ? `${bytes.length} ${bytes.toString('latin1').match(/[a-z]{5,}|[A-Z]{5,}/g)}` : bytes
}
