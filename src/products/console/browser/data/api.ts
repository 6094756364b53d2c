// Calls of the console's JSON interface.
import type { Failure, FailureKind, Reads, Streams } from '../../http/contract.ts'
import { stored } from './preferences.ts'
import { below, ROOT } from './root.ts'

/** A request whose optional fields may be undefined. These are not sent. */
export type Request<T> = { readonly [Key in keyof T]: undefined extends T[Key] ? T[Key] | undefined : T[Key] }

/** `disconnected`: the console's server has not answered. */
export interface CallFailure {
  readonly error: string
  readonly kind: FailureKind | 'disconnected'
}

export type Outcome<Answer> =
  { readonly answer: Answer; readonly failure?: never } | { readonly answer?: never; readonly failure: CallFailure }

type Gets = Reads & Streams

export const DISCONNECTED: CallFailure = {
  kind: 'disconnected',
  error: 'The console does not respond. Is the program that serves it running?',
}

/** The event on `window` that says that the server asks for a login. */
export const LOGIN_NEEDED = 'login-needed'

/** The event on `window` that says that a call has had no answer for SLOW_MS. */
export const CALL_IS_SLOW = 'call-is-slow'
const SLOW_MS = 1500

/** The name of the login's token in the browser's storage. One host may serve several consoles. */
export const TOKEN = `token${ROOT}`

/** The cursor of a topic with many partitions is longer than the addresses that proxies take. */
const LONGEST_URL = 4000

/** A server that hangs, or a connection that was lost in silence, must not end the polling. */
const READ_TIMEOUT_MS = 30_000

export function urlOf<Path extends keyof Gets>(path: Path, request: Request<Gets[Path]['request']>): string {
  const query = new URLSearchParams()
  for (const [name, value] of Object.entries(request))
    for (const item of [value].flat()) if (item !== undefined) query.append(name, String(item))
  return query.size === 0 ? path : `${path}?${query}`
}

/** The address for a stream or a download, where the browser cannot send the token of the login as a header. */
export function withToken(url: string): string {
  const token = stored(TOKEN)
  return below(token ? `${url}&token=${encodeURIComponent(token)}` : url)
}

export function get<Answer>(url: string, signal: AbortSignal): Promise<Outcome<Answer>> {
  return call(url, { signal: AbortSignal.any([signal, AbortSignal.timeout(READ_TIMEOUT_MS)]) })
}

export function post<Answer>(path: string, body: object, signal?: AbortSignal): Promise<Outcome<Answer>> {
  return call(path, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body), signal: signal ?? null })
}

/** True if the same call may work a moment later, without anybody's help. */
export function isPassing({ kind }: CallFailure): boolean {
  return kind === 'disconnected' || kind === 'unreachable' || kind === 'limit' || kind === 'internal'
}

type Options = RequestInit & { readonly headers?: Record<string, string> }

/** Sends a request with the token of the login. */
export function send(url: string, options: Options): Promise<Response> {
  const token = stored(TOKEN)
  const headers = { ...options.headers, 'x-ottla-root': below('/'), ...(token ? { 'x-ottla-token': token } : {}) }
  if (url.length <= LONGEST_URL) return fetch(below(url), { ...options, headers })
  const [path = '', body = ''] = url.split('?')
  return fetch(below(path), { ...options, method: 'POST', headers: { ...headers, 'x-http-method-override': 'GET' }, body })
}

/** Never rejects. */
async function call<Answer>(url: string, options: Options): Promise<Outcome<Answer>> {
  const slow = setTimeout(() => dispatchEvent(new Event(CALL_IS_SLOW)), SLOW_MS)
  try {
    const response = await send(url, options)
    const body: unknown = await response.json()
    if (response.ok) return { answer: body as Answer }
    const failure = body as Partial<Failure>
    if (failure.kind === 'login') dispatchEvent(new Event(LOGIN_NEEDED))
    return {
      failure: { kind: failure.kind ?? 'internal', error: failure.error ?? `The console responded with status ${response.status}.` },
    }
  } catch {
    // The connection failed, the call was aborted, or a proxy answered with a page of its own.
    return { failure: DISCONNECTED }
  } finally {
    clearTimeout(slow)
  }
}
