// An HTTP service that the program calls. Ottla responds itself, or passes each call on to the user's mock.
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { brotliDecompressSync, unzipSync } from 'node:zlib'
import { LOOPBACK, type LoopbackServer, passOn, serveCalls } from '../../../env/real/loopback.ts'
import { fieldsOf, jsonIn } from '../state/fields.ts'
import type { StateRow, StateWrite } from '../state/state.ts'
import { type Dependency, type DependencySetting, type StoredOutput, UNWATCHED, usersOf, type Watcher } from './dependency.ts'
import { type HttpCall, HttpLedger, type KeyRules } from './http-ledger.ts'

export interface HttpPlan extends KeyRules {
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
/** A part of a path that differs from call to call: a number, a date, or a random id. */
const VARYING = /^\d+$|\d{4}|^(?=.*\d)[\w-]{16,}$/
const EXTENSIONS = /(\.[a-z][a-z\d]{0,7})+$/

export class HttpService implements Dependency {
  readonly #plan: HttpPlan
  readonly #setting: DependencySetting
  readonly #servers = new Map<number | undefined, LoopbackServer>()
  readonly #ledger: HttpLedger
  /** The ledger as of the last call of `outputs`. */
  #rows: readonly StateRow[] = []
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
    this.#ledger = new HttpLedger(plan, setting.idsIn)
  }

  variablesOf(copy: number | undefined): Record<string, string> {
    const { name, source } = this.#plan
    const path = source instanceof URL ? `${source.pathname}${source.search}`.replace(/^\/$/, '') : ''
    return { [name]: `http://${LOOPBACK}:${this.#servers.get(copy)!.port}${path}` }
  }

  async outputs(): Promise<StoredOutput[]> {
    if (this.#failure !== undefined) throw this.#failure
    this.#rows = [...this.#ledger.rows.values()]
    return [...this.#ledger.outputs.values()]
  }

  usedStores(): string[] {
    return [...this.#ledger.stores]
  }

  state(): readonly StateRow[] {
    return this.#rows
  }

  writes(): StateWrite[] {
    return [...this.#ledger.writes]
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
    if (watcher === UNWATCHED) return this.#responseTo(request, body)
    const parsed = await this.#parse(request, unpacked(body, request))
    const { method, url, ids, store } = parsed
    const subjects = [store]
    const call = { type: 'call', server: this.#plan.name, method, url, ids, subject: store } as const
    let fault = watcher.faultAt({ step: 'write', subjects })
    while (fault?.type === 'hang') {
      await Promise.race([fault.until, closed])
      fault = request.socket.destroyed ? { type: 'cut' } : watcher.faultAt({ step: 'write', subjects })
    }
    if (fault?.type === 'cut') {
      this.#ledger.add(parsed, { isCommitted: false, isHit: true })
      return void watcher.note(call)
    }
    const result =
      fault === undefined ? await this.#responseTo(request, body) : own(Number(fault.code), Buffer.from(fault.text), 'text/plain')
    const isSuccess = result.status < 300
    const isAnswerLost = isSuccess && watcher.faultAt({ step: 'after commit', subjects }) !== undefined
    const reusedKey = this.#ledger.add(parsed, { isCommitted: isSuccess, isHit: fault !== undefined || isAnswerLost })
    watcher.note({ ...call, status: result.status, isAnswerLost, reusedKey })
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
      if (headers.location !== undefined) headers.location = behindProxy(headers.location, source, request)
      return { status: response.statusCode!, headers, body: await bodyOf(response) }
    } finally {
      this.#passed.delete(passed)
    }
  }

  async #parse({ method = 'GET', url = '/', headers }: IncomingMessage, body: Buffer): Promise<HttpCall> {
    const [path = '', query] = url.split(/\?(.*)/s)
    const route = path.replace(/[^/]+/g, part => (VARYING.test(part) || VARYING.test(part.replace(EXTENSIONS, '')) ? '*' : part))
    return {
      method,
      url,
      store: `${method} $${this.#plan.name}${route === '/' ? '' : route}`,
      ids: this.#setting.idsIn([body, ...[url, ...Object.values(headers)].map(text => Buffer.from(String(text)))]),
      fields: fieldsOf({ path, query: await membersOf(new URLSearchParams(query)), body: await contentOf(body, headers['content-type']) }),
      headers: fieldsOf({ headers }),
    }
  }
}

/** A mock builds its redirects from the Host header, which names the mock itself. */
function behindProxy(location: string, mock: URL, { socket }: IncomingMessage): string {
  const target = /^(https?:)?\/\//i.test(location) && URL.canParse(location, mock.href) ? new URL(location, mock) : undefined
  return target?.origin === mock.origin
    ? `http://${LOOPBACK}:${socket.localPort}${target.pathname}${target.search}${target.hash}`
    : location
}

/** The members of a form, or else the bytes. Python's urllib and curl call each body a form, JSON too. */
async function contentOf(body: Buffer, type = ''): Promise<object> {
  if (body.length === 0) return {}
  if (!/form-(urlencoded|data)/i.test(type) || !body.includes('=') || jsonIn(body.toString())) return body
  const form = new globalThis.Response(new Uint8Array(body), { headers: { 'content-type': type } }).formData()
  return form.then(membersOf, () => body)
}

/** A name that comes several times has a list. */
async function membersOf(form: Iterable<[string, string | Blob]>): Promise<object> {
  const lists = new Map<string, unknown[]>()
  for (const [name, given] of form) {
    const value = typeof given === 'string' ? given : Buffer.from(await given.arrayBuffer())
    if (lists.get(name)?.push(value) === undefined) lists.set(name, [value])
  }
  return Object.fromEntries([...lists].map(([name, values]) => [name, values.length === 1 ? values[0] : values]))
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
  const encoding = headers['content-encoding']?.toLowerCase() ?? ''
  if (body.length === 0 || !['gzip', 'x-gzip', 'deflate', 'br'].includes(encoding)) return body
  return (encoding === 'br' ? brotliDecompressSync : unzipSync)(body, { maxOutputLength: MOST_BODY_BYTES })
}
