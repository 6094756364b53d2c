// A cluster of Ottla or of Apache Kafka with each node on a host of its own. Both are asked by Ottla's command line, on the clients' host.
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { PartitionName } from '../../src/products/chaos/judge/history.ts'
import { propertiesOf } from '../../test/harness/apache-kafka.ts'
import { CLI } from '../../test/harness/broker.ts'
import { lastLines, run } from '../../test/harness/process.ts'
import type { Bench } from '../bench.ts'
import { BROKER_ENV, cpuSeconds, localKafka, pause } from '../peers.ts'
import type { PeerName } from '../results.ts'
import { addressOf, CLIENTS, type Hosts } from './hosts.ts'
import type { Committed, Stored } from './writes.ts'

/** The brokers. They are also the voters, unless the cluster has a separate controller. */
export const VOTERS: readonly number[] = [1, 2, 3]
export const SEPARATE_CONTROLLER = 4
export const BOOTSTRAP: string = VOTERS.map(id => `${addressOf(id)}:9092`).join()
const INTERNAL_PORT = 10_092
const TIMEOUT_MS = 120_000
/** A node with a CPU limit is checked this often, and can save up this much CPU time. */
const CPU_LIMIT = { everyMs: 20, savedSeconds: 0.03 }

export interface ClusterOptions {
  readonly peer: PeerName
  /** Only for Ottla. */
  readonly settings?: readonly string[]
  /** Path of the compiled ../native/slow-disk.c, if `setSlow` is needed. */
  readonly slowDisk?: string
  readonly hasSeparateController?: boolean
}

export interface Partition extends PartitionName {
  readonly leader: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

const isInSync = ({ isr }: Partition): boolean => isr.length === VOTERS.length

export class HostedCluster {
  readonly hosts: Hosts
  readonly peer: PeerName
  readonly nodeIds: readonly number[]
  readonly #voters: readonly number[]
  readonly #options: ClusterOptions
  readonly #cli: string
  readonly #directory = realpathSync(mkdtempSync(join(tmpdir(), 'ottla-bench-')))
  readonly #processes = new Map<number, ChildProcess>()
  /** The nodes of a mixed cluster that run this build. */
  readonly #upgraded = new Set<number>()
  #cpuLimit: NodeJS.Timeout | undefined

  private constructor(bench: Bench, hosts: Hosts, options: ClusterOptions) {
    this.hosts = hosts
    this.peer = options.peer
    this.#options = options
    this.#voters = options.hasSeparateController ? [SEPARATE_CONTROLLER] : VOTERS
    this.nodeIds = [...new Set([...VOTERS, ...this.#voters])]
    this.#cli = options.peer === 'other' || options.peer === 'mixed' ? join(bench.against!, 'dist', 'bin', 'ottla.js') : CLI
    // Before the hosts are removed.
    process.prependOnceListener('exit', this.#close)
  }

  /** Starts the nodes and runs `work`, without waiting for them. Then kills all nodes, and deletes their data. */
  static async with(bench: Bench, hosts: Hosts, options: ClusterOptions, work: (cluster: HostedCluster) => Promise<void>): Promise<void> {
    const cluster = new HostedCluster(bench, hosts, options)
    try {
      if (options.peer === 'kafka') await cluster.#formatKafka()
      else writeFileSync(cluster.#path('secret'), randomBytes(32).toString('hex'))
      for (const id of cluster.nodeIds) await cluster.startNode(id)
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

  /** Restarts a node of the other build with this one, as a rolling upgrade does. */
  async upgrade(id: number): Promise<void> {
    await this.whenBalanced()
    this.signal(id, 'SIGTERM')
    await once(this.#processes.get(id)!, 'exit')
    this.#upgraded.add(id)
    await this.startNode(id)
    await this.until(`node ${id} has restarted`, async () => this.events(id).filter(({ event }) => event === 'started node').length > 1)
  }

  /** Pauses each node whenever it has used up its share, as a container's CPU limit does. @returns the function that ends the limit */
  limitCpu(cores: number): () => void {
    const nodes = [...this.#processes.values()].map(child => ({ child, allowedSeconds: cpuSeconds(child.pid!) }))
    let lastMs = performance.now()
    this.#cpuLimit = setInterval(() => {
      const passedMs = performance.now() - lastMs
      lastMs += passedMs
      for (const node of nodes.filter(({ child }) => child.exitCode === null && child.signalCode === null)) {
        const usedSeconds = cpuSeconds(node.child.pid!)
        node.allowedSeconds = Math.min(node.allowedSeconds + (cores * passedMs) / 1000, usedSeconds + CPU_LIMIT.savedSeconds)
        node.child.kill(usedSeconds > node.allowedSeconds ? 'SIGSTOP' : 'SIGCONT')
      }
    }, CPU_LIMIT.everyMs)
    return () => {
      clearInterval(this.#cpuLimit)
      for (const { child } of nodes) child.kill('SIGCONT')
    }
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.#processes.get(id)!.kill(signal)
  }

  /** @param o.flushMs  the delay of flushes. Default: writes and flushes take 200 ms longer */
  setSlow(id: number, isSlow: boolean, o: { readonly flushMs?: number } = {}): void {
    if (isSlow) writeFileSync(this.#path(`slow-${id}`), String(o.flushMs ?? ''))
    else rmSync(this.#path(`slow-${id}`))
  }

  /** No write or flush of the node returns, until `setSlow` ends that. */
  hangDisk(id: number): void {
    writeFileSync(this.#path(`slow-${id}`), '-1')
  }

  /** All that a node has printed. Ottla prints lines of JSON. */
  log(id: number): string {
    return readFileSync(this.#path(`${id}.log`), 'utf8')
  }

  events(id: number): { event: string; time?: string }[] {
    return (this.log(id).match(/^\{.*\}$/gm) ?? []).map(line => JSON.parse(line))
  }

  /** Copies the nodes' logs to a folder that stays. @returns its path */
  keepLogs(): string {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-bench-logs-'))
    for (const id of this.nodeIds) writeFileSync(join(folder, `${id}.log`), this.log(id))
    return folder
  }

  async controller(): Promise<number> {
    return (await this.#ask<{ leader: number }>('quorum', 'describe')).leader
  }

  /** Creates a topic with three replicas as soon as the cluster can. */
  async createTopic(topic: string, partitionCount: number): Promise<void> {
    await this.until('a topic is created', async () => {
      await this.#ottla('topic', 'create', topic, '--if-not-exists', '-p', String(partitionCount), '-r', '3', '-X', 'min.insync.replicas=2')
      return true
    })
  }

  async whenInSync(topic: string): Promise<void> {
    await this.until('all replicas are in sync', async () => {
      const partitions = (await this.partitions()).filter(each => each.topic === topic)
      return partitions.length > 0 && partitions.every(isInSync)
    })
  }

  /** Waits until all partitions are in sync, and have their preferred leaders. */
  whenBalanced(): Promise<Partition[]> {
    return this.until('all replicas are in sync, and the preferred ones lead', async () => {
      const partitions = await this.partitions()
      return partitions.length > 0 && partitions.every(each => isInSync(each) && each.leader === each.replicas[0]) && partitions
    })
  }

  /** The partitions of all topics, by Metadata alone. `topic describe` would wait for their leaders. */
  async partitions(): Promise<Partition[]> {
    const text = await this.until('the topics are described', () => this.#ottla('kafka-topics', '--describe'))
    const ids = (list = '') => list.split(',').map(Number)
    return [...text.matchAll(/Topic: (\S+)\tPartition: (\d+)\tLeader: (\S+)\tReplicas: (\S+)\tIsr: (\S*)/g)].map(
      ([, topic, partition, leader, replicas, isr]) => ({
        topic: topic!,
        partition: Number(partition),
        leader: Number(leader),
        replicas: ids(replicas),
        isr: ids(isr),
      }),
    )
  }

  group(groupId: string): Promise<{ coordinator: number; partitions: Committed[] }> {
    return this.until('the group is described', () => this.#ask('group', 'describe', groupId))
  }

  /** Reads the topics of these partitions. The key of a record is its id. */
  async records(partitions: readonly PartitionName[]): Promise<Stored[]> {
    const topics = new Set(partitions.map(({ topic }) => topic))
    const text = await this.until('all is read', () => this.#ottla('consume', ...topics, '--from-beginning', '-e', '-f', '%t %p %o %k\\n'))
    return [...text.matchAll(/^(\S+) (\d+) (\d+) (.*)$/gm)].map(([, topic, partition, offset, id]) => ({
      topic: topic!,
      partition: Number(partition),
      offset: Number(offset),
      id: id!,
    }))
  }

  /** A node that has just started may answer with an error, so errors count only at the deadline. */
  async until<T>(what: string, holds: () => Promise<T | false>): Promise<T> {
    const deadline = performance.now() + TIMEOUT_MS
    for (;;) {
      const outcome = await holds().catch((error: Error) => error)
      if (outcome !== false && !(outcome instanceof Error)) return outcome
      const ended = [...this.#processes].find(([, child]) => child.exitCode !== null)?.[0]
      if (ended !== undefined) throw new Error(`node ${ended} of ${this.peer} ended; it said: ${lastLines(this.log(ended))}`)
      if (performance.now() > deadline)
        throw new Error(`waited ${TIMEOUT_MS} ms until ${what}${outcome instanceof Error ? `: ${outcome.message}` : ''}`)
      await pause(100)
    }
  }

  async #ask<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.#ottla(...args, '--json')) as T
  }

  async #ottla(...args: string[]): Promise<string> {
    return (await run(...this.hosts.on(CLIENTS, [process.execPath, CLI, ...args, '--bootstrap-server', BOOTSTRAP]))).stdout.toString()
  }

  #ottlaCommand(id: number): string[] {
    const place = this.nodeIds.includes(id)
      ? ['--controller-quorum-voters', this.#quorum(), '--roles', this.#rolesOf(id)]
      : ['--join', `${addressOf(1)}:${INTERNAL_PORT}`]
    const cli = this.#upgraded.has(id) ? CLI : this.#cli
    return [
      ...[process.execPath, cli, 'start', '--node-id', String(id), '--host', addressOf(id), '--data', this.#path(`data-${id}`)],
      ...['--cluster-secret-file', this.#path('secret'), ...place, '--console', 'off', '--json', '--log-level', 'info'],
      ...(this.#options.settings ?? []).flatMap(setting => ['-X', setting]),
    ]
  }

  #quorum(): string {
    return this.#voters.map(voter => `${voter}@${addressOf(voter)}:${INTERNAL_PORT}`).join()
  }

  #rolesOf(id: number): string {
    return !this.#options.hasSeparateController ? 'broker,controller' : id === SEPARATE_CONTROLLER ? 'controller' : 'broker'
  }

  /** These lines replace those of a combined node. */
  #kafkaRole(id: number): string[] {
    if (!this.#options.hasSeparateController) return []
    const listener = id === SEPARATE_CONTROLLER ? `CONTROLLER://${addressOf(id)}:${INTERNAL_PORT}` : `PLAINTEXT://${addressOf(id)}:9092`
    return [
      `process.roles=${this.#rolesOf(id)}`,
      `controller.quorum.voters=${this.#quorum()}`,
      `listeners=${listener}`,
      `advertised.listeners=${listener}`,
    ]
  }

  async #formatKafka(): Promise<void> {
    const layoutOf = (id: number) => ({
      hosts: this.nodeIds.map(addressOf),
      ports: this.nodeIds.map(() => 9092),
      controllerPorts: this.nodeIds.map(() => INTERNAL_PORT),
      settings: ['min.insync.replicas=2', ...this.#kafkaRole(id)],
    })
    const [kafka, clusterId] = [await localKafka(), randomBytes(16).toString('base64url')]
    const format = (id: number) => {
      writeFileSync(this.#path(`${id}.properties`), propertiesOf(layoutOf(id), id, this.#path(`data-${id}`)))
      return kafka.format(this.#path(`${id}.properties`), clusterId)
    }
    await Promise.all(this.nodeIds.map(format))
  }

  #path(name: string): string {
    return join(this.#directory, name)
  }

  readonly #close = (): void => {
    process.off('exit', this.#close)
    clearInterval(this.#cpuLimit)
    for (const child of this.#processes.values()) child.kill('SIGKILL')
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }
}
