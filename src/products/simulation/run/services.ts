// The HTTP services of a run that are no programs: those that the test plays, and the schema registry. No fault hits their hosts.

import { Kafka } from '../../../client/kafka.ts'
import type { SimEnv } from '../../../env/virtual/host.ts'
import { isLoopback } from '../../../util/address.ts'
import { loadRegistry } from '../../testing/fixtures/test-registry.ts'
import type { ServeHandler } from '../context.ts'
import { isAssertion } from '../sandbox/assertions.ts'
import { listenFor, type Service } from '../sandbox/network/played.ts'
import type { SandboxedProcess } from '../sandbox/process.ts'
import type { Network } from './network.ts'
import type { Stage } from './programs.ts'

const REGISTRY = { host: 'schema-registry', port: 8081 }
export const REGISTRY_URL = `http://${REGISTRY.host}:${REGISTRY.port}`
/** A played service listens here, whichever port its callers name. */
const PLAYED_PORT = 80

export class Services {
  readonly #stage: Stage
  readonly #network: Network
  /** By host. */
  readonly #handlers = new Map<string, ServeHandler>()

  constructor(stage: Stage, network: Network) {
    this.#stage = stage
    this.#network = network
  }

  serve(given: string, handler: ServeHandler): void {
    const { host, port } = readAddress(given)
    if (typeof handler !== 'function') throw new TypeError('serve takes a host, and a function from a Request to a Response.')
    const name = port === undefined ? host : `${host}:${port}`
    const isNew = !this.#handlers.has(name)
    if (isNew && this.#network.isTaken(name)) throw new RangeError(`serve: ${name} is the name of a program, a broker or a database.`)
    this.#handlers.set(name, handler)
    if (!isNew) return
    const address = { host: name, port: PLAYED_PORT }
    const env = this.#network.add({ address, has: to => to.host === host && to.port === (port ?? to.port), standsFor: () => false })
    const process = this.#adopt(env)
    process.begin('start', () => listenFor(request => this.#answer(name, process, request), PLAYED_PORT))
  }

  /** Resolves when it answers. */
  openRegistry(brokers: readonly string[]): Promise<void> {
    const env = this.#network.add({ address: REGISTRY, speaks: greeting => /^[A-Z]+ \/(subjects|schemas\/ids)\b/.test(String(greeting)) })
    return new Promise(resolve =>
      this.#adopt(env).begin('start', async () => {
        const { Registry } = await this.#stage.sandbox.outside(loadRegistry)
        const registry = await Registry.open(env, new Kafka(env, { bootstrapServers: brokers.join(), clientId: REGISTRY.host }), {})
        const service: Service = async request => {
          const { pathname, search } = new URL(request.url)
          const call = { method: request.method, url: pathname + search, headers: Object.fromEntries(request.headers) }
          const { status, headers, body } = await registry.answer({ ...call, body: await request.text() })
          return new Response(body || null, { status, headers })
        }
        resolve(listenFor(service, REGISTRY.port))
      }),
    )
  }

  #adopt(env: SimEnv): SandboxedProcess {
    const { sandbox, fail } = this.#stage
    return sandbox.adopt(env, end => fail(end.type === 'crashed' ? end.error : new Error(`${env.process.host.name} has exited.`)))
  }

  /** An error of the handler is a status of 500, as in any server. A failed assertion fails the test. */
  async #answer(name: string, process: SandboxedProcess, request: Request): Promise<Response> {
    const { fail } = this.#stage
    try {
      const response = await this.#handlers.get(name)!(request)
      // Some frameworks replace the global class.
      if (typeof response?.status !== 'number' || typeof response.headers?.get !== 'function')
        fail(new TypeError(`serve: the handler of ${name} must return a Response, such as Response.json({ … }).`))
      else if (response.bodyUsed) fail(new TypeError(`serve: the handler of ${name} must make a new Response for each request.`))
      return response
    } catch (error) {
      if (isAssertion(error)) fail(error)
      process.print(`answers ${request.method} ${new URL(request.url).pathname} with 500: ${error}`)
      return new Response('Internal Server Error', { status: 500 })
    }
  }
}

function readAddress(given: unknown): { readonly host: string; readonly port: number | undefined } {
  const [, name, port] = (typeof given === 'string' && /^(?:https?:\/\/)?([\w.-]+)(?::(\d{1,5}))?\/?$/.exec(given)) || []
  if (name === undefined)
    throw new TypeError(
      `serve: ${JSON.stringify(given)} is not a host such as 'payments.example' or 'localhost:4000'. The handler gets all paths.`,
    )
  if (isLoopback(name) && port === undefined) throw new RangeError(`serve: ${name} needs a port, such as '${name}:4000'.`)
  return { host: isLoopback(name) ? 'localhost' : name.toLowerCase(), port: port === undefined ? undefined : Number(port) }
}
