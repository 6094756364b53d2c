// A cluster of real processes under load, with producers that have a topic each, and readers.
// The caller causes the faults (rounds.ts, operations.ts). At the end, every acknowledged record must exist exactly once and in order.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka } from '../../../src/index.ts'
import { Loopback, type Network, openNetwork } from './network.ts'
import { Nodes } from './nodes.ts'
import { type Contents, type ReaderPlace, read } from './reader.ts'
import { judge, type TrialResult } from './verdict.ts'
import { poll, pollUntil, type View } from './view.ts'
import { Writer, type WriterName } from './writers/start-writer.ts'

export interface Part {
  readonly writer: WriterName
  readonly partitions: number
  /** Time between two records of a partition, in milliseconds. */
  readonly paceMs: number
}

export interface TrialOptions {
  /** Number of brokers that form the cluster. */
  readonly nodes: number
  /** Number of further nodes that are only controllers. 0: the brokers vote. */
  readonly controllers: number
  /** Number of nodes that can join later. */
  readonly spareNodes: number
  readonly load: readonly Part[]
  /** Additional settings for all nodes. */
  readonly settings: readonly string[]
  /** See `NodesOptions`. */
  readonly cli?: string
  /** Options of Node for all nodes. */
  readonly nodeOptions?: readonly string[] | undefined
  /** Directory with Apache Kafka's jars, to run the test against it. */
  readonly kafka: string | undefined
  readonly packages: string
  readonly jars: string
  /** Given: the nodes use the ports after this one on the loopback interface, and no network namespaces. */
  readonly loopbackPort?: number
}

export interface ChaosReport {
  readonly verdicts: ReadonlyMap<WriterName, TrialResult>
  readonly refusals: readonly string[]
  readonly failures: readonly string[]
}

/** Below the ports that Linux gives to outgoing connections, which could take the port of a node that is down. */
export const BASE_PORT = 24_010
const SIGNALS = ['SIGINT', 'SIGTERM'] as const
const WHOLE_MS = 180_000
const ACK_MS = 120_000

/** Starts everything, runs `play`, stops everything, and checks the records. */
export async function underLoad(o: TrialOptions, play: (trial: Trial) => Promise<void>): Promise<ChaosReport> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-chaos-'))
  const ids = Array.from({ length: o.nodes + o.spareNodes + o.controllers }, (_, i) => i + 1)
  const controllers = ids.slice(o.nodes + o.spareNodes)
  const network = o.loopbackPort === undefined ? openNetwork(ids, BASE_PORT) : new Loopback(o.loopbackPort)
  const nodes = new Nodes({
    count: o.nodes,
    controllers,
    network,
    folder,
    settings: o.settings,
    nodeOptions: o.nodeOptions,
    cli: o.cli,
    kafka: o.kafka,
  })
  const trial = new Trial(o, { folder, network, nodes })
  let clean = false
  // Network namespaces outlive the process that created them, so they are removed here.
  const interrupt = async () => {
    trial.killWriters()
    await nodes.close()
    network.close()
    process.exit(130)
  }
  const interrupted = () => void interrupt()
  for (const signal of SIGNALS) process.once(signal, interrupted)
  try {
    await trial.begin()
    await play(trial)
    const report = await trial.end()
    clean = report.failures.length === 0
    return report
  } finally {
    trial.killWriters()
    await nodes.close()
    network.close()
    for (const signal of SIGNALS) process.off(signal, interrupted)
    if (clean) rmSync(folder, { recursive: true, force: true })
    else process.stderr.write(`data and logs are left in ${folder}\n`)
  }
}

export class Trial {
  readonly folder: string
  readonly network: Network
  readonly nodes: Nodes
  readonly topics: readonly string[]
  readonly #o: TrialOptions
  readonly #places: readonly ReaderPlace[]
  readonly #writers: Writer[] = []
  readonly #failures: string[] = []
  #live: Promise<Contents[]> | undefined
  #reading = true

  constructor(o: TrialOptions, { folder, network, nodes }: { folder: string; network: Network; nodes: Nodes }) {
    this.#o = o
    this.folder = folder
    this.network = network
    this.nodes = nodes
    this.#places = o.load.map(({ writer, partitions }) => ({
      writer,
      topic: `chaos-${writer}`,
      bootstrap: nodes.bootstrap,
      partitions,
    }))
    this.topics = this.#places.map(({ topic }) => topic)
  }

  async begin(): Promise<void> {
    for (const id of this.nodes.ids) this.nodes.start(id)
    await this.#createTopics()
    const { packages, jars, load } = this.#o
    for (const [i, { writer: name, ...place }] of this.#places.entries())
      this.#writers.push(new Writer({ ...place, name, paceMs: load[i]!.paceMs, folder: this.folder, packages, jars }))
    this.#live = Promise.all(this.#places.map(place => read(place, { until: () => !this.#reading, fail: reason => this.#fail(reason) })))
    this.#live.catch(() => {}) // Awaited at the end.
  }

  async end(): Promise<ChaosReport> {
    for (const writer of this.#writers) await writer.stop()
    this.#reading = false
    const seen = await this.#live!
    const verdicts = new Map<WriterName, TrialResult>()
    for (const [i, place] of this.#places.entries()) {
      const final = await read(place, { until: () => true, fail: reason => this.#fail(reason) })
      const verdict = judge(place.topic, { acks: this.#writers[i]!.acks, live: seen[i]!, final })
      verdicts.set(place.writer, verdict)
      this.#failures.push(...verdict.sentences)
    }
    return {
      verdicts,
      refusals: this.#writers.flatMap(({ name, refusals }) => refusals.map(each => `${name} ${each}`)),
      failures: this.#failures,
    }
  }

  killWriters(): void {
    for (const writer of this.#writers) writer.kill()
  }

  /** Resolves when all replicas are in sync, and all separate controllers follow the metadata log. */
  whole(): Promise<View> {
    const count = this.#places.reduce((sum, { partitions }) => sum + partitions, 0)
    const separate = this.nodes.ids.filter(id => !this.nodes.brokerIds.includes(id))
    const sinceMs = Date.now()
    const isWhole = ({ controller, partitions, fetchedAtMs }: View) =>
      controller > 0 &&
      separate.every(id => id === controller || (fetchedAtMs.get(id) ?? 0) > sinceMs) &&
      partitions.length === count &&
      partitions.every(p => p.leader > 0 && p.isr.length === p.replicas.length)
    return pollUntil(this.addresses(), this.topics, { holds: isWhole, timeoutMs: WHOLE_MS, what: 'every replica in sync' }).catch(error => {
      throw new Error(`${(error as Error).message}; ${this.lastWords()}`)
    })
  }

  /** Resolves when every partition has had an acknowledgement after this wall-clock time. */
  async acksSince(time: number, when: string): Promise<void> {
    const deadline = performance.now() + ACK_MS
    for (const writer of this.#writers) {
      while (!writer.ackedSince(time)) {
        if (performance.now() > deadline) {
          const view = await poll(this.addresses()[0]!, [writer.topic]).catch(String)
          throw new Error(`no ack ${when} within ${ACK_MS} ms from ${writer}; ${JSON.stringify(view)}; ${this.lastWords()}`)
        }
        await pause(5)
      }
    }
  }

  /** For each writer, returns the longest time since `time` in which one of its partitions had no acknowledgement. */
  gapsSince(time: number): Map<WriterName, number> {
    return new Map(this.#writers.map(writer => [writer.name, writer.longestGap(time, Date.now())]))
  }

  /** Addresses of the running brokers. */
  addresses(): string[] {
    return this.nodes.brokerIds.filter(id => this.nodes.running(id)).map(id => this.nodes.address(id))
  }

  lastWords(): string {
    return this.nodes.ids.map(id => `node ${id}${this.nodes.running(id) ? '' : ' (down)'}: ${this.nodes.lastWords(id)}`).join('; ')
  }

  #fail(reason: string): void {
    this.#failures.push(reason)
  }

  async #createTopics(): Promise<void> {
    const kafka = new Kafka({ bootstrapServers: this.nodes.bootstrap })
    const configs = { 'min.insync.replicas': String(Math.min(2, this.#o.nodes)) }
    const replicationFactor = Math.min(3, this.#o.nodes)
    const deadline = performance.now() + WHOLE_MS
    for (const { topic: name, partitions: numPartitions } of this.#places) {
      for (;;) {
        try {
          await kafka.admin().createTopics([{ name, numPartitions, replicationFactor, configs }])
          break
        } catch (error) {
          if ((error as { codeName?: string }).codeName === 'TOPIC_ALREADY_EXISTS') break
          if (performance.now() > deadline) throw new Error(`${(error as Error).message}; ${this.lastWords()}`)
          await pause(200)
        }
      }
    }
    await kafka.close()
  }
}

export const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))
