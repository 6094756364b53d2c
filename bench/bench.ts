// Shared tools of the benchmarks. A *cell* is one benchmark; its figures are rows in bench/rows.ts.
import { Kafka } from '../src/index.ts'
import { kafkaLocal } from '../test/compat/kafka-local.ts'
import { Probe } from './native.ts'
import { type Peer, startKafka, startOttla } from './peers.ts'
import { Results } from './results.ts'

/**
 * Port of Apache Kafka for all cells, one after another; its controller uses the port 733 above.
 * In a cluster, the first node has this port.
 */
export const KAFKA_PORT = 19_451

/** The first processes of each kind save V8's compiled code after a build, which takes time, so they are not measured. */
export const COMPILING_STARTS = 5

export interface BenchOptions {
  readonly quick: boolean
  /** Number of measured rounds for each cell. Default: what the cell needs. */
  readonly rounds: number | undefined
  /** Size of the topic with tiered storage. Default: 10, or 0.3 in a trial. */
  readonly tieredGigabytes?: number | undefined
  /** Address below which the cells with tiered storage leave their archives. Default: a folder that is deleted afterwards. */
  readonly archive?: string | undefined
}

export class Bench {
  readonly results: Results
  readonly quick: boolean
  readonly tieredGigabytes: number
  readonly archive: string | undefined
  readonly #rounds: number | undefined
  readonly #begun = performance.now()
  #probe: Probe | undefined
  #cell = ''

  constructor({ quick, rounds, tieredGigabytes, archive }: BenchOptions) {
    this.results = new Results()
    this.quick = quick
    this.tieredGigabytes = tieredGigabytes ?? (quick ? 0.3 : 10)
    this.archive = archive
    this.#rounds = rounds
  }

  enter(cell: string): void {
    this.#cell = cell
    this.say('begins')
  }

  /** Prints a line of progress. */
  say(line: string): void {
    const seconds = Math.round((performance.now() - this.#begun) / 1000)
    process.stderr.write(
      `${String(Math.floor(seconds / 60)).padStart(3)}:${String(seconds % 60).padStart(2, '0')}  ${this.#cell}: ${line}\n`,
    )
  }

  rounds(usual: number): number {
    return this.#rounds ?? (this.quick ? 1 : usual)
  }

  async probe(): Promise<Probe> {
    return (this.#probe ??= await Probe.build())
  }

  /**
   * Returns the path of the tool that runs Apache Kafka.
   * @throws Error if it is missing
   */
  kafkaTool(): string {
    const tool = kafkaLocal()
    if (typeof tool !== 'string') throw new Error(`Apache Kafka: ${tool.missing}`)
    return tool
  }

  /** Runs `work` with Ottla and Apache Kafka started. Stops both at the end, and deletes their data. */
  async withPeers(
    settings: { ottla?: readonly string[]; kafka?: readonly string[]; nodeCount?: number },
    work: (peers: Peer[]) => Promise<void>,
  ): Promise<void> {
    const peers: Peer[] = []
    const { ottla, kafka = [], nodeCount = 1 } = settings
    // The value that Ottla uses by default in a cluster of this size.
    const minIsr = nodeCount >= 3 ? ['min.insync.replicas=2'] : []
    try {
      peers.push(await startOttla(ottla, nodeCount))
      const tool = kafkaLocal()
      if (typeof tool === 'string') peers.push(await startKafka(tool, KAFKA_PORT, [...minIsr, ...kafka], nodeCount))
      else this.say(`not compared, ${tool.missing}`)
      await work(peers)
    } finally {
      for (const peer of peers) await peer.stop()
    }
  }
}

/**
 * Runs `work` with an admin client of this library. For creating topics; the load comes from other clients.
 * @param tls  the certificate to trust; undefined: without TLS
 */
export async function withAdmin<T>(peer: Peer, work: (admin: ReturnType<Kafka['admin']>) => Promise<T>, tls?: { ca: string }): Promise<T> {
  const kafka = new Kafka({ bootstrapServers: peer.bootstrap, requestTimeoutMs: 120_000, ...(tls === undefined ? {} : { tls }) })
  try {
    return await work(kafka.admin())
  } finally {
    await kafka.close()
  }
}
