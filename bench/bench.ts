// The tools that all cells share.
import { Kafka } from '../src/index.ts'
import { buildKfake, startFloor, startKfake } from './fastest/fastest.ts'
import { Probe } from './native.ts'
import { type Peer, startKafka, startOttla } from './peers.ts'
import { type PeerName, Results } from './results.ts'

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
  /** The folder of another build of Ottla, which takes the place of all other peers. */
  readonly against?: string | undefined
  /** Only this build of Ottla is measured. */
  readonly alone?: boolean
  /** The brokers of the cells with faults. Default: as `against` and `alone` say. */
  readonly peers?: readonly PeerName[] | undefined
}

export interface PeerSettings {
  readonly ottla?: readonly string[]
  readonly kafka?: readonly string[]
  readonly nodeCount?: number
  /** kfake and the floor take part too (fastest/), if the cell has one node and runs in full. */
  readonly withFastest?: boolean
  /** Apache Kafka takes part only if the cell runs in full. */
  readonly isKafkaOnlyInFull?: boolean
}

export class Bench {
  readonly results: Results
  readonly quick: boolean
  readonly tieredGigabytes: number
  readonly archive: string | undefined
  readonly #rounds: number | undefined
  readonly against: string | undefined
  /** The brokers that are compared, for cells that start them themselves. */
  readonly peerNames: readonly PeerName[]
  readonly #begun = performance.now()
  #probe: Probe | undefined
  #cell = ''
  #inFull = false

  constructor({ quick, rounds, tieredGigabytes, archive, against, alone, peers }: BenchOptions) {
    this.results = new Results()
    this.quick = quick
    this.tieredGigabytes = tieredGigabytes ?? (quick ? 0.3 : 10)
    this.archive = archive
    this.#rounds = rounds
    this.against = against
    this.peerNames = peers ?? (alone ? ['ottla'] : ['ottla', against === undefined ? 'kafka' : 'other'])
  }

  /** False if the cell is asked only for the rows of the manual: it then leaves out all else, to save time. */
  get inFull(): boolean {
    return this.#inFull
  }

  enter(cell: string, { inFull }: { inFull: boolean }): void {
    this.#cell = cell
    this.#inFull = inFull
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

  /** Runs `work` with Ottla and its peers started. Stops all of them at the end, and deletes their data. */
  async withPeers(settings: PeerSettings, work: (peers: Peer[]) => Promise<void>): Promise<void> {
    const ottla = await startOttla(settings.ottla, settings.nodeCount)
    try {
      await this.withOthers(settings, others => work([ottla, ...others]))
    } finally {
      await ottla.stop()
    }
  }

  /** The same without Ottla. */
  async withOthers(settings: PeerSettings, work: (others: Peer[]) => Promise<void>): Promise<void> {
    const others: Peer[] = []
    try {
      for await (const other of this.#startOthers(settings)) others.push(other)
      await work(others)
    } finally {
      for (const other of others) await other.stop()
    }
  }

  async *#startOthers({ ottla, kafka = [], nodeCount = 1, withFastest, isKafkaOnlyInFull }: PeerSettings): AsyncGenerator<Peer> {
    if (this.against !== undefined) return yield await startOttla(ottla, nodeCount, { build: this.against })
    if (!this.peerNames.includes('kafka') || (isKafkaOnlyInFull && !this.inFull)) return
    // The value that Ottla uses by default in a cluster of this size.
    const minIsr = nodeCount >= 3 ? ['min.insync.replicas=2'] : []
    yield await startKafka([...minIsr, ...kafka], nodeCount)
    if (!withFastest || nodeCount > 1 || !this.inFull) return
    const kfake = await buildKfake()
    if (kfake !== undefined) yield await startKfake(kfake)
    else this.say('not compared with kfake, which needs Go 1.27')
    yield await startFloor()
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

/** If the disk is still busy with the load, the deletion times out and is repeated, and then finds no topic. */
export async function deleteTopic(admin: ReturnType<Kafka['admin']>, topic: string): Promise<void> {
  try {
    await admin.deleteTopics([topic])
  } catch (error) {
    if ((await admin.listTopics()).some(({ name }) => name === topic)) throw error
  }
}
