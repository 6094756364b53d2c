// A cluster of Ottla or of Apache Kafka with each node on a host of its own. Both are asked by Ottla's command line, on the clients' host.
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { closeSync, mkdtempSync, openSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CLI } from '../../test/system/compat/broker.ts'
import { propertiesOf } from '../../test/system/compat/kafka-local.ts'
import { lastLines, run } from '../../test/system/compat/process.ts'
import type { Bench } from '../bench.ts'
import { BROKER_ENV, localKafka, pause } from '../peers.ts'
import type { PeerName } from '../results.ts'
import { addressOf, CLIENTS, type Hosts } from './hosts.ts'

export const VOTERS: readonly number[] = [1, 2, 3]
export const BOOTSTRAP: string = VOTERS.map(id => `${addressOf(id)}:9092`).join()
const INTERNAL_PORT = 10_092
const TIMEOUT_MS = 120_000

export interface ClusterOptions {
  readonly peer: PeerName
  /** Only for Ottla. */
  readonly settings?: readonly string[]
  /** Path of the compiled ../native/slow-disk.c, if `setSlow` is needed. */
  readonly slowDisk?: string
}

export interface Partition {
  readonly leader: number
  readonly isr: readonly number[]
}

export class HostedCluster {
  readonly hosts: Hosts
  readonly peer: PeerName
  readonly #options: ClusterOptions
  readonly #cli: string
  readonly #directory = realpathSync(mkdtempSync(join(tmpdir(), 'ottla-bench-')))
  readonly #processes = new Map<number, ChildProcess>()

  private constructor(bench: Bench, hosts: Hosts, options: ClusterOptions) {
    this.hosts = hosts
    this.peer = options.peer
    this.#options = options
    this.#cli = options.peer === 'other' ? join(bench.against!, 'dist', 'bin', 'ottla.js') : CLI
    // Before the hosts are removed.
    process.prependOnceListener('exit', this.#close)
  }

  /** Starts the voters and runs `work`, without waiting for them. Then kills all nodes, and deletes their data. */
  static async with(bench: Bench, hosts: Hosts, options: ClusterOptions, work: (cluster: HostedCluster) => Promise<void>): Promise<void> {
    const cluster = new HostedCluster(bench, hosts, options)
    try {
      if (options.peer === 'kafka') await cluster.#formatKafka()
      else writeFileSync(cluster.#path('secret'), randomBytes(32).toString('hex'))
      for (const id of VOTERS) await cluster.startNode(id)
      await work(cluster)
    } finally {
      cluster.#close()
    }
  }

  /** A node of Ottla that is no voter joins the cluster. */
  async startNode(id: number): Promise<void> {
    const command = this.peer === 'kafka' ? (await localKafka()).brokerCommand(this.#path(`${id}.properties`)) : this.#ottlaCommand(id)
    const { slowDisk } = this.#options
    const disk = { LD_PRELOAD: slowDisk, SLOW_DISK: this.#path(`data-${id}`), SLOW_DISK_FLAG: this.#path(`slow-${id}`) }
    const log = openSync(this.#path(`${id}.log`), 'a')
    // With io_uring, which some releases of Node use, writes would pass by the library.
    const env = { ...BROKER_ENV, ...(slowDisk === undefined ? {} : { ...disk, UV_USE_IO_URING: '0' }) }
    this.#processes.set(id, spawn(...this.hosts.on(id, command), { env, stdio: ['ignore', log, log] }))
    closeSync(log)
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.#processes.get(id)!.kill(signal)
  }

  /** @param o.flushMs  the delay of flushes. Default: writes and flushes take 200 ms longer */
  setSlow(id: number, isSlow: boolean, o: { readonly flushMs?: number } = {}): void {
    if (isSlow) writeFileSync(this.#path(`slow-${id}`), String(o.flushMs ?? ''))
    else rmSync(this.#path(`slow-${id}`))
  }

  /** All that a node has printed. Ottla prints lines of JSON. */
  log(id: number): string {
    return readFileSync(this.#path(`${id}.log`), 'utf8')
  }

  async controller(): Promise<number> {
    return (await this.#ask<{ leader: number }>('quorum', 'describe')).leader
  }

  /** Creates a topic with three replicas as soon as the cluster can. */
  async createTopic(topic: string, partitionCount: number): Promise<void> {
    await this.until('a topic is created', async () => {
      await this.#ottla('topic', 'create', topic, '--if-not-exists', '-p', String(partitionCount), '-r', '3')
      return true
    })
  }

  async whenInSync(topic: string): Promise<readonly Partition[]> {
    let partitions: readonly Partition[] = []
    await this.until('all replicas are in sync', async () => {
      partitions = (await this.#ask<{ partitions: Partition[] }>('topic', 'describe', topic)).partitions
      return partitions.every(({ isr }) => isr.length === VOTERS.length)
    })
    return partitions
  }

  /** A node that has just started may answer with an error, so errors count only at the deadline. */
  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + TIMEOUT_MS
    for (;;) {
      const outcome = await holds().catch((error: Error) => error)
      if (outcome === true) return
      const ended = [...this.#processes].find(([, child]) => child.exitCode !== null)?.[0]
      if (ended !== undefined) throw new Error(`node ${ended} of ${this.peer} ended; it said: ${lastLines(this.log(ended))}`)
      if (performance.now() > deadline) throw new Error(`waited ${TIMEOUT_MS} ms until ${what}${outcome ? `: ${outcome.message}` : ''}`)
      await pause(100)
    }
  }

  async #ask<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.#ottla(...args, '--json')) as T
  }

  async #ottla(...args: string[]): Promise<string> {
    return (await run(...this.hosts.on(CLIENTS, [process.execPath, CLI, ...args, '-b', BOOTSTRAP]))).stdout.toString()
  }

  #ottlaCommand(id: number): string[] {
    const place = VOTERS.includes(id)
      ? ['--controller-quorum-voters', VOTERS.map(voter => `${voter}@${addressOf(voter)}:${INTERNAL_PORT}`).join()]
      : ['--join', `${addressOf(1)}:${INTERNAL_PORT}`]
    return [
      ...[process.execPath, this.#cli, 'start', '--node-id', String(id), '--host', addressOf(id), '--data', this.#path(`data-${id}`)],
      ...['--cluster-secret-file', this.#path('secret'), ...place, '--console', 'off', '--json', '--log-level', 'info'],
      ...(this.#options.settings ?? []).flatMap(setting => ['-X', setting]),
    ]
  }

  async #formatKafka(): Promise<void> {
    const layout = {
      hosts: VOTERS.map(addressOf),
      ports: VOTERS.map(() => 9092),
      controllerPorts: VOTERS.map(() => INTERNAL_PORT),
      settings: ['min.insync.replicas=2'],
    }
    const [kafka, clusterId] = [await localKafka(), randomBytes(16).toString('base64url')]
    const format = (id: number) => {
      writeFileSync(this.#path(`${id}.properties`), propertiesOf(layout, id, this.#path(`data-${id}`)))
      return kafka.format(this.#path(`${id}.properties`), clusterId)
    }
    await Promise.all(VOTERS.map(format))
  }

  #path(name: string): string {
    return join(this.#directory, name)
  }

  readonly #close = (): void => {
    process.off('exit', this.#close)
    for (const child of this.#processes.values()) child.kill('SIGKILL')
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }
}
