// One of the two compared brokers.
// Every recorded step is a request with its normalised answer, under a name that is the same for both brokers.
import type { Env, Socket } from '../../../../src/env/env.ts'
import { FrameReader } from '../../../../src/net/kafka/frames.ts'
import { ListOffsets } from '../../../../src/protocol/api/02-list-offsets.ts'
import { CreateTopics } from '../../../../src/protocol/api/19-create-topics.ts'
import { DescribeTopicPartitions } from '../../../../src/protocol/api/75-describe-topic-partitions.ts'
import { decodeResponse, encodeRequest } from '../../../../src/protocol/message.ts'
import type { Api, RequestIn, ResponseOut } from '../../../../src/protocol/schema.ts'
import { normalise } from './normalise.ts'

const ANSWER_TIMEOUT_MS = 15_000

/** Recorded if the connection was closed instead of an answer. */
export const CLOSED = 'the connection was closed'
/** Recorded if a request without an answer was followed by the answer to the next request. */
export const UNANSWERED = 'no answer'

export interface VersionRange {
  readonly first: number
  readonly last: number
}

export interface Setting {
  readonly env: Env
  readonly host: string
  readonly port: number
  /** The versions that both brokers support, by API key. */
  readonly served: ReadonlyMap<number, VersionRange>
  /** Start of all produced timestamps, the same for both brokers. At least an hour in the past. */
  readonly baseTimeMs: number
  /** Answers by the name of their step, in order. */
  readonly steps: Map<string, unknown>
}

export class Peer {
  readonly scenario: string
  readonly baseTimeMs: number
  clientId: string | null = 'differential'
  readonly #setting: Setting
  readonly #topicIds = new Map<string, string>()
  #wire: Wire | undefined
  #last = 'none'

  constructor(scenario: string, setting: Setting) {
    this.scenario = scenario
    this.baseTimeMs = setting.baseTimeMs
    this.#setting = setting
  }

  /** Opens another connection to the same broker. */
  beside(): Peer {
    return new Peer(this.scenario, this.#setting)
  }

  /** Returns the versions of an API that both brokers support. */
  versions(api: Api): number[] {
    const range = this.#setting.served.get(api.key)
    if (range === undefined) return []
    const [first, last] = [Math.max(range.first, api.minVersion), Math.min(range.last, api.maxVersion)]
    return Array.from({ length: last - first + 1 }, (_, i) => first + i)
  }

  /** Sends a request, records the answer under `step vN`, and returns it unchanged; undefined if the connection was closed. */
  async ask<A extends Api>(step: string, api: A, version: number, body: RequestIn<A>): Promise<ResponseOut<A> | undefined> {
    const answer = await this.quietly(api, version, body)
    this.record(`${step} v${version}`, answer ?? CLOSED)
    return answer
  }

  /** Sends a request without recording the answer. */
  async quietly<A extends Api>(api: A, version: number, body: RequestIn<A>): Promise<ResponseOut<A> | undefined> {
    const wire = await this.#open()
    const correlationId = wire.nextCorrelationId++
    const frame = await wire.exchange(encodeRequest(api, version, correlationId, this.clientId, body)).catch(error => {
      throw new Error(`${this.scenario}: after the step "${this.#last}": ${error.message}`)
    })
    if (frame === undefined) return undefined
    if (frame.readInt32BE(0) !== correlationId) throw new Error(`${this.scenario}: an answer to another request`)
    return decodeResponse(api, version, frame).body as ResponseOut<A>
  }

  /** Sends a request that has no answer, and records whether the connection stays open. */
  async tell<A extends Api>(step: string, api: A, version: number, body: RequestIn<A>): Promise<void> {
    const wire = await this.#open()
    wire.send(encodeRequest(api, version, wire.nextCorrelationId++, this.clientId, body))
    const probe = await this.quietly(DescribeTopicPartitions, 0, { topics: [{ name: 'no-such-topic' }], cursor: null })
    this.record(`${step} v${version}`, probe === undefined ? CLOSED : UNANSWERED)
  }

  /** Sends bytes with a length prefix, and records the answer as `read` decodes it. */
  async sendFrame(step: string, payload: Buffer, read: (frame: Buffer) => unknown): Promise<void> {
    const wire = await this.#open()
    const length = Buffer.alloc(4)
    length.writeInt32BE(payload.length)
    const frame = await wire.exchange([length, payload])
    this.record(step, frame === undefined ? CLOSED : read(frame))
  }

  record(step: string, value: unknown): void {
    const name = `${this.scenario}: ${step}`
    if (this.#setting.steps.has(name)) throw new Error(`two steps are called "${name}"`)
    const { baseTimeMs } = this.#setting
    this.#last = step
    this.#setting.steps.set(name, normalise(value, { nameOfTopicId: id => this.#topicIds.get(id), baseTimeMs }))
  }

  /**
   * Creates a topic and waits until it can be used.
   * @returns its id
   */
  async topic(name: string, o: { partitions?: number; configs?: Readonly<Record<string, string>> } = {}): Promise<string> {
    const configs = Object.entries(o.configs ?? {}).map(([key, value]) => ({ name: key, value }))
    const answer = await this.quietly(CreateTopics, 7, {
      topics: [{ name, numPartitions: o.partitions ?? 1, replicationFactor: 1, assignments: [], configs }],
      timeoutMs: 10_000,
    })
    const { errorCode, errorMessage, topicId } = answer!.topics[0]!
    if (errorCode !== 0) throw new Error(`${this.scenario}: topic ${name}: ${errorCode} ${errorMessage}`)
    this.#topicIds.set(topicId, name)
    await this.#until(`topic ${name} serves`, async () => {
      const seen = await this.quietly(DescribeTopicPartitions, 0, { topics: [{ name }], cursor: null })
      const topic = seen?.topics[0]
      return topic !== undefined && topic.errorCode === 0 && topic.partitions.every(partition => partition.errorCode === 0)
    })
    const partitions = Array.from({ length: o.partitions ?? 1 }, (_, partitionIndex) => ({ partitionIndex, timestamp: -1 }))
    await this.#until(`topic ${name} is led`, async () => {
      const seen = await this.quietly(ListOffsets, 5, { replicaId: -1, topics: [{ name, partitions }] })
      return seen?.topics[0]?.partitions.every(({ errorCode }) => errorCode === 0) ?? false
    })
    return topicId
  }

  /**
   * Creates a topic that a group's first member will be assigned. Kafka serves a topic before it tells the group coordinator
   * (BrokerMetadataPublisher). It has done so when it serves a later topic.
   */
  async assignableTopic(name: string, o: Parameters<Peer['topic']>[1] = {}): Promise<string> {
    const topicId = await this.topic(name, o)
    await this.topic(`after-${name}`)
    return topicId
  }

  /** Waits until Kafka's broker has learned of the controller's decision. */
  async #until(what: string, holds: () => Promise<boolean>): Promise<void> {
    const { clock } = this.#setting.env
    const deadline = clock.now() + ANSWER_TIMEOUT_MS
    while (!(await holds())) {
      if (clock.now() > deadline) throw new Error(`${this.scenario}: not true in time: ${what}`)
      await this.pause(20)
    }
  }

  eventually(what: string, holds: () => Promise<boolean>): Promise<void> {
    return this.#until(what, holds)
  }

  pause(ms: number): Promise<void> {
    return new Promise(resolve => this.#setting.env.clock.setTimer(ms, resolve))
  }

  /** Returns the duration of `work` in milliseconds. */
  async timed(work: () => Promise<unknown>): Promise<number> {
    const { clock } = this.#setting.env
    const startedAt = clock.now()
    await work()
    return clock.now() - startedAt
  }

  /** Makes the next request use a new connection. */
  reconnect(): void {
    this.#wire?.close()
    this.#wire = undefined
  }

  close(): void {
    this.reconnect()
  }

  async #open(): Promise<Wire> {
    if (this.#wire === undefined || this.#wire.closed) {
      const { env, host, port } = this.#setting
      this.#wire = new Wire(env, await env.net.connect({ host, port, timeoutMs: 10_000 }))
    }
    return this.#wire
  }
}

/** A connection that sends one request at a time. */
class Wire {
  closed = false
  nextCorrelationId = 1
  readonly #env: Env
  readonly #socket: Socket
  readonly #frames = new FrameReader(200_000_000)
  #arrived: ((frame: Buffer | undefined) => void) | undefined

  constructor(env: Env, socket: Socket) {
    this.#env = env
    this.#socket = socket
    socket.handle({
      data: chunk => this.#frames.push(chunk, frame => this.#take(frame)),
      close: () => {
        this.closed = true
        this.#take(undefined)
      },
    })
  }

  send(chunks: readonly Uint8Array[]): void {
    this.#socket.write(chunks)
  }

  /** @returns undefined if the connection was closed instead */
  exchange(chunks: readonly Uint8Array[]): Promise<Buffer | undefined> {
    if (this.closed) return Promise.resolve(undefined)
    return new Promise((resolve, reject) => {
      const timer = this.#env.clock.setTimer(ANSWER_TIMEOUT_MS, () => reject(new Error('no response in time')))
      this.#arrived = frame => {
        this.#arrived = undefined
        timer.cancel()
        resolve(frame)
      }
      this.send(chunks)
    })
  }

  close(): void {
    this.#socket.destroy()
  }

  #take(frame: Buffer | undefined): void {
    this.#arrived?.(frame)
  }
}
