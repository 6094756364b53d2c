// Tells the command line why a node does not serve yet. A node opens its listeners for clients only when it has a controller, so one that
// waits would look like one that does not run. After a short time it therefore listens at their addresses, and answers one question:
// ApiVersions with the client id WAIT_CLIENT_ID. All other connections are closed, so clients go on to their next broker.
import { type ListenerConfig, usesTls } from '../../config/config.ts'
import { type Env, EnvError, type Timer } from '../../env/env.ts'
import { WAIT_CLIENT_ID } from '../../metrics/node-report.ts'
import { type IncomingRequest, Server } from '../../net/kafka/server.ts'
import { ApiVersions } from '../../protocol/api/18-api-versions.ts'
import { NONE } from '../../protocol/errors.ts'
import { decodeRequestHeader, encodeResponse } from '../../protocol/message.ts'
import type { ListenerKeys } from '../broker/listener-keys.ts'

/** An ordinary start is over by then. Scripts that wait for the port to open are not misled by it. */
const QUIET_MS = 3000
const LIMITS = { maxRequestBytes: 1024, minRequestBytes: 8, idleTimeoutMs: 5000, maxQueuedBytes: 1024 * 1024 }

export class WaitingListeners {
  readonly #env: Env
  readonly #listeners: readonly ListenerConfig[]
  readonly #keys: ListenerKeys
  #reason: () => string = () => ''
  #timer: Timer | undefined
  #server: Promise<Server | undefined> | undefined
  #isClosed = false

  constructor(env: Env, o: { readonly listeners: readonly ListenerConfig[]; readonly keys: ListenerKeys }) {
    this.#env = env
    this.#listeners = o.listeners
    this.#keys = o.keys
  }

  /** The node waits for other nodes from now on. @param reason  returns a sentence without a full stop */
  readonly waits = (reason: () => string): void => {
    this.#reason = reason
    if (!this.#isClosed) this.#timer ??= this.#env.clock.setTimer(QUIET_MS, () => void (this.#server = this.#open()))
  }

  /** Settles when the ports are free again. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    await (await this.#server)?.close({ graceMs: 0 })
  }

  async #open(): Promise<Server | undefined> {
    const listeners = this.#listeners
      .map(listener => ({ ...listener, tls: this.#keys.of(listener) }))
      .filter(listener => listener.port !== 0 && (listener.tls !== undefined || !usesTls(listener)))
    const quiet = { ...this.#env, logger: { log: () => {} } }
    try {
      return await Server.open(quiet, { listeners, ...LIMITS, mayOverlap: () => false, onRequest: request => this.#answer(request) })
    } catch (error) {
      // The start reports a port that cannot be used when it opens the real listeners.
      if (error instanceof EnvError) return undefined
      throw error
    }
  }

  #answer(request: IncomingRequest): void {
    const { apiVersion, correlationId, clientId } = decodeRequestHeader(request.frame, key =>
      key === ApiVersions.key ? ApiVersions : undefined,
    )
    if (clientId !== WAIT_CLIENT_ID) return void request.close('the node waits for other nodes')
    const { key: apiKey, minVersion, maxVersion } = ApiVersions
    const answer = { errorCode: NONE, apiKeys: [{ apiKey, minVersion, maxVersion }], waits: this.#reason() }
    request.respond(encodeResponse(ApiVersions, apiVersion, correlationId, answer))
  }
}
