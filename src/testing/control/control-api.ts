// Answers the requests of the control API. It knows nothing of sockets: `ottla start --control` serves it over HTTP.
import { findRoute, type HttpAnswer, type HttpRequest, whyForeign } from '../../env/http.ts'
import { AssertionError } from '../../util/assert.ts'
import { nearestName } from '../../util/nearest.ts'
import { plainText } from '../../util/quote.ts'
import type { Cluster } from '../cluster.ts'
import { openApi } from './openapi.ts'
import type { UsedRegistry } from './reset.ts'
import { Faults, NotFound, ROUTES, type Route } from './routes.ts'
import type { Value } from './schema.ts'

const TEXT_HEADERS = { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' }

class Refusal extends Error {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message)
    this.status = status
    this.headers = headers
  }
}

export class ControlApi {
  readonly #cluster: Cluster
  readonly #description: object
  readonly #hosts: readonly string[]
  readonly #registry: UsedRegistry | undefined
  readonly #faults = new Faults()

  /**
   * @param o.version  version of this program
   * @param o.hosts  names by which programs may call the API, beside addresses and names without a dot
   * @param o.registry  the schema registry of the cluster, if there is one
   */
  constructor(
    cluster: Cluster,
    o: { readonly version: string; readonly hosts?: readonly string[]; readonly registry?: UsedRegistry | undefined },
  ) {
    this.#cluster = cluster
    this.#description = openApi(ROUTES, o.version)
    this.#hosts = o.hosts ?? []
    this.#registry = o.registry
  }

  async answer(request: HttpRequest): Promise<HttpAnswer> {
    try {
      const stranger = whyForeign(request, this.#hosts)
      if (stranger !== undefined) throw new Refusal(403, stranger)
      const result = await this.#act(request)
      return typeof result === 'string' ? { status: 200, headers: TEXT_HEADERS, body: result } : json(200, result)
    } catch (error) {
      const { status, headers } = error instanceof Refusal ? error : { status: statusOf(error), headers: {} }
      // The cluster's errors name its method, which is no part of this API.
      const message = (error as Error).message.replace(/^cluster\.\w+: /, '')
      return json(status, { error: message }, headers)
    }
  }

  async #act({ method, url, headers, body }: HttpRequest): Promise<unknown> {
    const { pathname, searchParams } = new URL(url, 'http://localhost')
    if (pathname === '/openapi.json' && (method === 'GET' || method === 'HEAD')) return this.#description
    const found = findRoute(ROUTES, method, pathname.split('/'))
    if (found.route === undefined) {
      const allowed = found.methods.join(', ')
      if (allowed === '') throw new Refusal(404, `There is no ${plainText(pathname)}: GET /openapi.json describes the API.`)
      throw new Refusal(405, `${pathname} takes ${allowed}, not ${plainText(method)}.`, { allow: allowed })
    }
    const { route, values: path } = found
    const query = Object.fromEntries(searchParams)
    refuseUnknown(query, route.query ?? {}, 'parameter')
    return route.act({
      cluster: this.#cluster,
      registry: this.#registry,
      faults: this.#faults,
      path,
      query,
      body: bodyOf(route, headers, body),
    })
  }
}

function json(status: number, value: unknown, headers: Readonly<Record<string, string>> = {}): HttpAnswer {
  const body = `${JSON.stringify(value)}\n`
  return { status, headers: { 'content-type': 'application/json', 'cache-control': 'no-store', ...headers }, body }
}

function bodyOf({ body: schema }: Route, headers: HttpRequest['headers'], text: string): Readonly<Record<string, unknown>> {
  if (text.trim() === '') return checked({}, schema)
  if (!/^application\/json\s*(;|$)/i.test(String(headers['content-type'] ?? '')))
    throw new Refusal(415, 'A body must be JSON, with the header Content-Type: application/json.')
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch (error) {
    throw new Refusal(400, `The body is not valid JSON: ${(error as Error).message}`)
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw new Refusal(400, 'The body must be a JSON object.')
  return checked(value as Record<string, unknown>, schema)
}

function checked(body: Readonly<Record<string, unknown>>, schema: Value | undefined): Readonly<Record<string, unknown>> {
  refuseUnknown(body, schema?.properties ?? {}, 'field')
  const missing = schema?.required?.find(name => body[name] === undefined)
  if (missing !== undefined) throw new Refusal(400, `The body needs the field ${missing}: ${schema!.properties![missing]!.description}.`)
  return body
}

function refuseUnknown(given: object, known: Readonly<Record<string, Value>>, kind: string): void {
  const names = Object.keys(known)
  const stranger = Object.keys(given).find(name => !names.includes(name))
  if (stranger === undefined) return
  const near = nearestName(stranger, names)
  const advice = near !== undefined ? ` Did you mean ${near}?` : names.length === 0 ? '' : ` There are ${names.join(', ')}.`
  throw new Refusal(400, `There is no ${kind} ${plainText(stranger)}.${advice}`)
}

/** 409: the state of the cluster does not allow it, for example a node that is down already. */
function statusOf(error: unknown): number {
  if (error instanceof NotFound) return 404
  if (error instanceof AssertionError) return 500
  return error instanceof TypeError || error instanceof RangeError ? 400 : 409
}
