// An HTTP service that the program calls. Ottla responds itself, or passes each call on to the user's mock.
// A successful call that holds an id is an output. A repeated call is no second one if the service could recognize it: by its
// Idempotency-Key, or because its method is idempotent (RFC 9110, 9.2.2) and its URL is the same.
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { unzipSync } from 'node:zlib'
import { LOOPBACK, type LoopbackServer, passOn, serveCalls } from '../../../env/real/loopback.ts'
import { type Dependency, type DependencySetting, type StoredOutput, UNWATCHED, usersOf, type Watcher } from './dependency.ts'

export interface HttpPlan {
  /** The variable that gets the address. */
  readonly name: string
  /** The user's mock, or the body of Ottla's own responses. */
  readonly source: URL | { readonly body: Buffer; readonly contentType: string }
}

interface Response {
  readonly status: number
  readonly headers: OutgoingHttpHeaders
  readonly body: Buffer
}

const MOST_BODY_BYTES = 64 * 1024 * 1024
const MOST_OUTPUTS = 500_000
const IDEMPOTENT = ['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE']
/** A part of a path that differs from call to call: a number, a date, or a random id. */
const VARYING = /^\d+$|\d{4}|^(?=.*\d)[\w-]{16,}$/

export class HttpService implements Dependency {
  readonly #plan: HttpPlan
  readonly #setting: DependencySetting
  readonly #servers = new Map<number | undefined, LoopbackServer>()
  /** Calls that count as one have the same key. */
  readonly #outputs = new Map<string, StoredOutput>()
  readonly #used = new Set<string>()
  /** The requests that are at the mock. */
  readonly #passed = new Set<AbortController>()
  #failure: Error | undefined

  static async open(plan: HttpPlan, setting: DependencySetting): Promise<HttpService> {
    const service = new HttpService(plan, setting)
    for (const copy of usersOf(setting))
      service.#servers.set(copy, await serveCalls((request, response) => void service.#serve(copy, request, response)))
    return service
  }

  private constructor(plan: HttpPlan, setting: DependencySetting) {
    this.#plan = plan
    this.#setting = setting
  }

  variablesOf(copy: number | undefined): Record<string, string> {
    const { name, source } = this.#plan
    const path = source instanceof URL ? `${source.pathname}${source.search}`.replace(/^\/$/, '') : ''
    return { [name]: `http://${LOOPBACK}:${this.#servers.get(copy)!.port}${path}` }
  }

  async outputs(): Promise<StoredOutput[]> {
    if (this.#failure !== undefined) throw this.#failure
    return [...this.#outputs.values()]
  }

  usedStores(): string[] {
    return [...this.#used]
  }

  async close(): Promise<void> {
    for (const each of this.#passed) each.abort()
    await Promise.all([...this.#servers.values()].map(server => server.close()))
  }

  async #serve(copy: number | undefined, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const watcher = copy === undefined ? UNWATCHED : this.#setting.watch('http', copy, () => response.destroy())
    const closed = new Promise<void>(resolve => response.on('close', resolve))
    try {
      const result = await this.#call(request, await bodyOf(request), { watcher, closed })
      if (result === undefined) response.destroy()
      else response.writeHead(result.status, result.headers).end(result.body)
    } catch (cause) {
      // A program that is killed in the middle of its request is no failure of the service.
      const { message, code } = cause as NodeJS.ErrnoException
      if (request.complete || code !== 'ECONNRESET') this.#failure ??= new Error(`--http ${this.#plan.name}: ${message || code}`, { cause })
      response.destroy()
    } finally {
      watcher.close()
    }
  }

  /** Undefined: the call gets no response. */
  async #call(
    request: IncomingMessage,
    body: Buffer,
    { watcher, closed }: { watcher: Watcher; closed: Promise<void> },
  ): Promise<Response | undefined> {
    const { method = 'GET', url = '/', headers, socket } = request
    const ids = this.#setting.idsIn([unpacked(body, request), ...[url, ...Object.values(headers)].map(text => Buffer.from(String(text)))])
    const route = url.split('?')[0]!.replace(/[^/]+/g, part => (VARYING.test(part) ? '*' : part))
    const store = `${method} $${this.#plan.name}${route === '/' ? '' : route}`
    const subjects = [store]
    const call = { type: 'call', server: this.#plan.name, method, url, ids, subject: store } as const
    let fault = watcher.faultAt({ step: 'write', subjects })
    while (fault?.type === 'hang') {
      await Promise.race([fault.until, closed])
      fault = socket.destroyed ? { type: 'cut' } : watcher.faultAt({ step: 'write', subjects })
    }
    if (fault?.type === 'cut') return void watcher.note(call)
    const result =
      fault === undefined ? await this.#responseTo(request, body) : own(Number(fault.code), Buffer.from(fault.text), 'text/plain')
    const isSuccess = result.status < 300 && watcher !== UNWATCHED
    if (isSuccess) this.#count(request, store, ids)
    const isAnswerLost = isSuccess && watcher.faultAt({ step: 'after commit', subjects }) !== undefined
    watcher.note({ ...call, status: result.status, isAnswerLost })
    return isAnswerLost ? undefined : result
  }

  async #responseTo(request: IncomingMessage, body: Buffer): Promise<Response> {
    const { source } = this.#plan
    if (!(source instanceof URL)) return own(200, source.body, source.contentType)
    const passed = new AbortController()
    this.#passed.add(passed)
    try {
      const response = await passOn(source, request, body, passed.signal)
      const { connection: _, 'keep-alive': __, 'transfer-encoding': ___, ...headers } = response.headers
      return { status: response.statusCode!, headers, body: await bodyOf(response) }
    } finally {
      this.#passed.delete(passed)
    }
  }

  #count({ method = '', url, headers }: IncomingMessage, store: string, ids: readonly string[]): void {
    if (this.#outputs.size + this.#used.size > MOST_OUTPUTS) throw new Error(`there are more than ${MOST_OUTPUTS} calls`)
    const key = IDEMPOTENT.includes(method) ? url : headers['idempotency-key'] || headers['x-idempotency-key'] || this.#outputs.size
    for (const id of ids) this.#outputs.set(JSON.stringify([store, id, key]), { id, store })
    this.#used.add(store)
  }
}

function own(status: number, body: Buffer, contentType: string): Response {
  return { status, headers: { 'content-type': contentType, 'content-length': body.length }, body }
}

async function bodyOf(stream: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for await (const chunk of stream) {
    sizeBytes += chunk.length
    if (sizeBytes > MOST_BODY_BYTES) throw new Error('a body is larger than 64 MiB')
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

function unpacked(body: Buffer, { headers }: IncomingMessage): Buffer {
  const isPacked = body.length > 0 && /^(gzip|deflate)$/i.test(headers['content-encoding'] ?? '')
  return isPacked ? unzipSync(body, { maxOutputLength: MOST_BODY_BYTES }) : body
}
