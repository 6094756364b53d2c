// Answers the requests of the console. It knows nothing of sockets. Each request goes through the same steps: is it from another page,
// which route, who asks, does it fit the route, may it be done, is it within the budget.
// The build makes a script of its own of this file and all that it imports, which is loaded by the first request.
import type { NetworkEnv, Timer } from '../../../env/env.ts'
import { type HttpAnswer, type HttpRequest, PAGE_HEADERS, whyForeign } from '../../../env/http.ts'
import { jsonAnswer, jsonBodyOf, Refusal, routeOf, typedQuery } from '../../http/json-call.ts'
import { openApi } from '../../http/openapi.ts'
import { failureOf, OperationError, statusOf } from '../../operations/failure.ts'
import { FAILURE } from '../../operations/failure-kinds.ts'
import { answerTo, curl } from './changes/change.ts'
import type { ConsoleSetup, Context } from './context.ts'
import type { RequestOf, Session } from './contract.ts'
import { Pages } from './pages/pages.ts'
import { addressOf, rootOf, withQueryOfBody } from './proxies.ts'
import { checkRequest, needsOf, READ_ONLY, type Route, refuseWithPermission } from './routes/route.ts'
import { DESCRIPTION_PATH, ROUTES } from './routes/routes.ts'
import type { Budget } from './routes/row.ts'
import { Clients } from './users/clients.ts'
import { type BrowserSession, basicCredentials, cookieOf, Sessions } from './users/sessions.ts'
import type { UserClient } from './users/user-client.ts'

/** The number of requests of each kind that may be under way at a time. Each search and each follower buffers up to 12 MiB. */
const BUDGETS: Readonly<Record<Budget, number>> = { searches: 16, follows: 16, watches: 64 }
/** The time between two checks for idle clients, changed passwords and sessions that have ended. */
const SWEEP_MS = 30_000

interface Caller {
  readonly client: UserClient
  readonly session: BrowserSession | undefined
}

/** A request that is under way. */
interface Call extends Caller {
  readonly budget: Budget | undefined
  readonly end: AbortController
}

type Request = Readonly<Record<string, unknown>>

export class ConsoleApi {
  readonly #env: NetworkEnv
  readonly #setup: ConsoleSetup
  readonly #clients: Clients
  readonly #sessions: Sessions
  readonly #pages: Pages
  readonly #calls = new Set<Call>()
  /** Undefined when the console is closed. */
  #sweeping: Timer | undefined

  constructor(env: NetworkEnv, setup: ConsoleSetup) {
    this.#env = env
    this.#setup = setup
    this.#clients = new Clients(env, setup)
    this.#sessions = new Sessions(env)
    this.#pages = new Pages(setup.browserFiles)
    this.#sweepLater()
  }

  readonly answer = async (request: HttpRequest): Promise<HttpAnswer> => {
    const answer = await this.#answer(withQueryOfBody(request)).catch((error: unknown) => this.#failed(error))
    return { ...answer, headers: { ...PAGE_HEADERS, ...answer.headers } }
  }

  /** Ends all streams, and closes the clients. Idempotent. */
  async close(): Promise<void> {
    this.#sweeping?.cancel()
    this.#sweeping = undefined
    for (const { end } of this.#calls) end.abort(new OperationError('unreachable', 'The console is stopping.'))
    await this.#clients.close()
  }

  async #answer(request: HttpRequest): Promise<HttpAnswer> {
    const [path = '', search] = request.url.split(/\?(.*)/s)
    const parameters = new URLSearchParams(search)
    const isApi = /^\/api(\/|$)/.test(path)
    const foreign = whyForeign(request, this.#setup.hosts) ?? (isApi ? whyNoLink(request) : undefined)
    if (foreign !== undefined) throw new OperationError('foreign', foreign)
    if (this.#sweeping === undefined) throw new OperationError('unreachable', 'The console is stopping.')
    const token = String(request.headers['x-ottla-token'] ?? parameters.get('token') ?? '')
    parameters.delete('token')
    if (!isApi) return this.#pages.answer(request, { path, parameters }, (route, asked) => this.#ask(request, route, asked))
    if (path === DESCRIPTION_PATH && request.method === 'GET') return jsonAnswer(200, this.#description())
    const { route } = routeOf(ROUTES, { method: request.method, path, description: DESCRIPTION_PATH })
    const asked = route.query === undefined ? jsonBodyOf(request) : typedQuery(parameters, route.query)
    if (route.kind === 'session') return this.#aboutSession(request, { path, token, asked: checkRequest(route, asked) })
    return this.#call(request, await this.#callerOf(request, token), route, asked)
  }

  /** Calls a route for a page, with the user of the page's request. */
  async #ask(request: HttpRequest, path: string, asked: Request): Promise<unknown> {
    const route = ROUTES.find(each => each.path === path)!
    return JSON.parse((await this.#call(request, await this.#callerOf(request, ''), route, asked)).body)
  }

  /** @throws OperationError if a login is needed */
  async #callerOf(request: HttpRequest, token: string): Promise<Caller> {
    if (this.#setup.mechanisms.length === 0) return { client: await this.#clients.of(undefined), session: undefined }
    const credentials = isOfScript(request, token) ? basicCredentials(request) : undefined
    if (credentials !== undefined) return { client: await this.#clients.logIn(credentials, addressOf(request)), session: undefined }
    const session = this.#sessions.of(request, token)
    // The answer has no WWW-Authenticate: a browser would keep that password, and send it with the requests of other pages too.
    if (session === undefined) throw new OperationError('login', 'This cluster has users, so log in. A script sends Authorization: Basic.')
    const client = await this.#clients.of(session.credentials).catch((error: unknown) => {
      if (failureOf(error).kind === 'login') this.#endSession(session)
      throw error
    })
    return { client, session }
  }

  async #aboutSession(
    request: HttpRequest,
    o: { readonly path: string; readonly token: string; readonly asked: Request },
  ): Promise<HttpAnswer> {
    const { mechanisms, isReadOnly, version, bootstrapServers, connectionOptions, servedBy } = this.#setup
    const shown = (user: string | null): Session => ({
      needsLogin: mechanisms.length > 0 && user === null,
      user,
      isReadOnly,
      version,
      bootstrapServers,
      connectionArguments: mechanisms.length > 0 && user === null ? [] : Object.entries(connectionOptions).flat(),
      servedBy,
    })
    const before = this.#sessions.of(request, o.token)
    if (o.path === '/api/session') {
      const isScript = mechanisms.length > 0 && isOfScript(request, o.token) && basicCredentials(request) !== undefined
      return jsonAnswer(200, shown(isScript ? (await this.#callerOf(request, '')).client.user : (before?.credentials.username ?? null)))
    }
    if (before !== undefined) this.#endSession(before)
    if (o.path === '/api/logout') return jsonAnswer(200, shown(null), { 'set-cookie': cookieOf(request, undefined) })
    if (mechanisms.length === 0) throw new OperationError('unsupported', 'This console asks for no login.')
    const { user: username, password } = o.asked as RequestOf<'logIn'>
    await this.#clients.logIn({ username, password }, addressOf(request))
    const session = this.#sessions.begin({ username, password })
    return jsonAnswer(200, { ...shown(username), token: session.token }, { 'set-cookie': cookieOf(request, session) })
  }

  async #call(request: HttpRequest, caller: Caller, route: Route, asked: Request): Promise<HttpAnswer> {
    if (route.kind === 'change' && this.#setup.isReadOnly) throw new OperationError('read-only', READ_ONLY)
    checkRequest(route, asked)
    const { end } = this.#begin({ ...caller, budget: route.budget, end: new AbortController() }, request.signal)
    const lastEventId = request.headers['last-event-id']?.toString()
    const context = { env: this.#env, setup: this.#setup, client: caller.client, signal: end.signal, lastEventId }
    try {
      const answer = await run(context, route, asked, originOf(request) + rootOf(request))
      if (answer.stream !== undefined) return { ...answer, stream: endingWith(answer.stream, end) }
      end.abort()
      return answer
    } catch (error) {
      end.abort()
      return refuseWithPermission(error, context, route, asked)
    }
  }

  /** Counts a request until it has ended, or its caller has left. */
  #begin(call: Call, left: AbortSignal | undefined): Call {
    const { budget, end } = call
    if (budget !== undefined && [...this.#calls].filter(each => each.budget === budget).length >= BUDGETS[budget])
      throw new OperationError(
        'limit',
        `The console is busy with ${BUDGETS[budget]} requests of this kind. Close other tabs, or try again.`,
      )
    const leave = () => end.abort(new OperationError('refused', 'The caller has disconnected.'))
    this.#calls.add(call)
    end.signal.addEventListener('abort', () => this.#calls.delete(call))
    if (left?.aborted === true) leave()
    left?.addEventListener('abort', leave)
    return call
  }

  #endSession(session: BrowserSession): void {
    this.#sessions.end(session)
    this.#endCalls(call => call.session === session)
  }

  #endCalls(isOver: (call: Call) => boolean): void {
    for (const call of this.#calls) if (isOver(call)) call.end.abort(new OperationError('login', 'The session has ended. Log in again.'))
  }

  #sweepLater(): void {
    this.#sweeping = this.#env.clock.setTimer(SWEEP_MS, async () => {
      const closed = await this.#clients
        .sweep(new Set([...this.#calls].map(({ client }) => client)))
        .catch(error => void this.#report(error))
      this.#endCalls(({ client, session }) => closed?.includes(client) || (session !== undefined && !this.#sessions.isValid(session)))
      if (this.#sweeping !== undefined) this.#sweepLater()
    })
  }

  #failed(error: unknown): HttpAnswer {
    const failure = failureOf(error)
    if (failure.kind === 'internal') this.#report(error)
    return jsonAnswer(statusOf(error), failure, error instanceof Refusal ? error.headers : {})
  }

  /** The console may run inside a broker, which a bug here must not stop. */
  #report(error: unknown): void {
    this.#env.logger.log('warn', 'the console has met an error', { reason: (error as Error).stack })
  }

  #description(): object {
    const description = 'Shows and changes a Kafka cluster. A change is only described, unless its body has `execute: true`.'
    return openApi(ROUTES, {
      info: { title: 'Ottla console', version: this.#setup.version, description },
      failure: FAILURE,
      hasLogins: true,
    })
  }
}

async function run(context: Context, route: Route, asked: Request, origin: string): Promise<HttpAnswer> {
  if (route.kind === 'stream') return { status: 200, body: '', ...(await route.run(context, asked)) }
  if (route.kind !== 'change') return jsonAnswer(200, await (route as Extract<Route, { kind: 'read' }>).run(context, asked))
  const { client, setup } = context
  // This is the only check for changes that no broker carries out, such as the stop of a node.
  await client.rights.require(needsOf(context, route, asked))
  const { execute, ...change } = asked
  const request = curl(`${origin}${route.path}`, change, { hasLogin: client.user !== null, caFile: setup.connectionOptions['--tls-ca'] })
  return jsonAnswer(200, await answerTo(await route.run(context, change), { execute: execute === true, request }))
}

async function* endingWith(stream: NonNullable<HttpAnswer['stream']>, end: AbortController): AsyncGenerator<string | Uint8Array> {
  try {
    yield* stream
  } finally {
    end.abort()
  }
}

/** A page of the console logs in by a session. If its requests have `Authorization`, that is the login of a proxy. */
function isOfScript({ headers }: HttpRequest, token: string): boolean {
  return token === '' && headers['x-ottla-root'] === undefined
}

/** A link on another page may lead to a page, but must not start a download or a search. */
function whyNoLink({ headers }: HttpRequest): string | undefined {
  return /^(cross|same)-site$/.test(String(headers['sec-fetch-site'])) ? 'Pages of other origins may not use this API.' : undefined
}

function originOf({ headers, arrival }: HttpRequest): string {
  return String(headers['origin'] ?? `${arrival?.isEncrypted === true ? 'https' : 'http'}://${headers['host'] ?? 'localhost'}`)
}
