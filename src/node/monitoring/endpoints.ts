// HTTP of a node for monitors: metrics, and whether the node lives and serves. It answers from before the node has started until after it
// has stopped.

import type { Clock } from '../../env/env.ts'
import { type HttpAnswer, type HttpRequest, whyForeign } from '../../env/http.ts'
import { CONTENT_TYPE } from '../../metrics/page.ts'
import { plainText } from '../../util/quote.ts'
import type { Node } from '../node.ts'
import { IsrCounters } from './isr-counters.ts'
import { type Measured, metricsOf, serviceOf } from './node-metrics.ts'
import { QuorumActivity } from './quorum-activity.ts'
import { RequestCounters } from './request-counters.ts'

interface ConsoleOptions {
  readonly readProcess: Measured['readProcess']
  /** Public names by which the node may be called. Undefined: it has a public address, and serves every request. */
  readonly hosts: readonly string[] | undefined
}

type State = 'starting' | 'in service' | 'out of service' | 'stopping' | 'failed'

export class Console {
  /** Must stand in front of the handlers of the node. */
  readonly requests: RequestCounters
  readonly #clock: Clock
  readonly #o: ConsoleOptions
  #node: Pick<Measured, 'node' | 'isr' | 'activity'> | undefined
  #hasFailed = false
  /** Monitors that ask at the same time get the same page. */
  #page: Promise<string> | undefined

  constructor(clock: Clock, options: ConsoleOptions) {
    this.#clock = clock
    this.#o = options
    this.requests = new RequestCounters(clock)
  }

  /** The node has started. */
  serves(node: Node): void {
    const isr = new IsrCounters(node.nodeId)
    node.subscribe(isr)
    if (node.brokerEpoch !== -1)
      node.broker.deadLetters.onWritten((topic, batch) => this.requests.writtenByBroker(topic, batch, node.image))
    const activity = new QuorumActivity(this.#clock)
    node.quorum.watch(effect => activity.note(effect, node.quorum.role))
    this.#node = { node, isr, activity }
    this.#hasFailed = false
    node.failed.then(() => void (this.#hasFailed = true))
  }

  readonly answer = async (request: HttpRequest): Promise<HttpAnswer> => {
    const refusal = this.#o.hosts && whyForeign(request, this.#o.hosts)
    if (refusal !== undefined) return text(403, refusal)
    if (request.method !== 'GET' && request.method !== 'HEAD') return text(405, 'Only GET is served.', { allow: 'GET, HEAD' })
    const path = request.url.replace(/\?.*$/, '')
    const state = this.#state
    switch (path) {
      case '/metrics':
        return this.#metrics()
      case '/health/live':
        return text(state === 'failed' ? 503 : 200, state)
      case '/health/ready':
        if (state === 'in service' && this.#node!.node.flushes.hungMs > 0) return text(503, 'the disk hangs')
        return text(state === 'in service' ? 200 : 503, state)
      default:
        return text(404, `Unknown path ${plainText(path)}. Use /metrics, /health/live or /health/ready.`)
    }
  }

  get #state(): State {
    if (this.#hasFailed) return 'failed'
    return this.#node === undefined ? 'starting' : serviceOf(this.#node.node)
  }

  async #metrics(): Promise<HttpAnswer> {
    if (this.#node === undefined || this.#hasFailed) return text(503, `The node has no metrics: ${this.#state}.`)
    const measured = { ...this.#node, requests: this.requests, readProcess: this.#o.readProcess }
    this.#page ??= metricsOf(this.#clock, measured).finally(() => void (this.#page = undefined))
    try {
      return { status: 200, headers: { 'content-type': CONTENT_TYPE }, body: await this.#page }
    } catch (error) {
      // Parts of the node may close while the page is made.
      return text(503, `The node has no metrics: ${(error as Error).message}`)
    }
  }
}

function text(status: number, sentence: string, headers: Readonly<Record<string, string>> = {}): HttpAnswer {
  return {
    status,
    headers: { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store', ...headers },
    body: `${sentence}\n`,
  }
}
