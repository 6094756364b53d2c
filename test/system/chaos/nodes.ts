// The nodes of a cluster under test, each in its own process: Ottla's through its command line, or Apache Kafka's from its jars.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { appendFileSync, closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CLI } from '../../harness/broker.ts'
import { lastLines } from '../../harness/process.ts'
import type { Network } from './network.ts'

const CLIENT_PORT = 44_000
const INTERNAL_PORT = 44_001
const CONTROLLER_PORT = 44_002

export interface NodesOptions {
  /** Number of brokers that form the cluster. Without separate controllers they are its voters. */
  readonly count: number
  /** Ids of further nodes that are only controllers. Only for Ottla. */
  readonly controllers: readonly number[]
  readonly network: Network
  /** Directory for data, configuration and logs. */
  readonly folder: string
  /** Additional settings for all nodes. */
  readonly settings: readonly string[]
  /** The command line of the build with which the nodes begin. Default: that of this build. */
  readonly cli?: string | undefined
  /** Options of Node for all nodes. */
  readonly nodeOptions?: readonly string[] | undefined
  /** Directory with Apache Kafka's jars. Undefined: run Ottla. */
  readonly kafka: string | undefined
}

export class Nodes {
  /** Ids of the nodes that are currently part of the cluster. */
  ids: readonly number[]
  /** The command line of the build that `start` runs. */
  cli: string
  /** Addresses of the brokers that formed the cluster. */
  readonly bootstrap: string
  readonly #o: NodesOptions
  readonly #founders: readonly number[]
  readonly #running = new Map<number, { child: ChildProcess; exit: Promise<number> }>()
  readonly #clusterId: string

  constructor(o: NodesOptions) {
    this.#o = o
    this.cli = o.cli ?? CLI
    const brokers = Array.from({ length: o.count }, (_, i) => i + 1)
    this.ids = [...brokers, ...o.controllers]
    this.#founders = o.controllers.length > 0 ? o.controllers : brokers
    this.bootstrap = brokers.map(id => this.address(id)).join(',')
    this.#clusterId =
      o.kafka === undefined
        ? ''
        : execFileSync('java', [...java(o.kafka), 'kafka.tools.StorageTool', 'random-uuid'], { encoding: 'utf8' }).trim()
  }

  /** Ids of the nodes that serve clients. */
  get brokerIds(): number[] {
    return this.ids.filter(id => !this.#o.controllers.includes(id))
  }

  address(id: number): string {
    const { network } = this.#o
    return `${network.address(id, 'client')}:${network.port(id, CLIENT_PORT)}`
  }

  running(id: number): boolean {
    return this.#running.has(id)
  }

  start(id: number): void {
    const { network, folder, kafka } = this.#o
    const words = [...network.enter(id), ...(kafka === undefined ? this.#ottla(id) : this.#kafka(id, kafka))]
    const path = join(folder, `${id}.log`)
    const log = openSync(path, 'a')
    const child = spawn(words[0]!, words.slice(1), { stdio: ['ignore', log, log] })
    closeSync(log)
    const exit = new Promise<number>(resolve =>
      child.on('close', (code, signal) => {
        appendFileSync(path, `the process ended: ${signal ?? `exit code ${code}`}\n`)
        if (this.#running.get(id)?.child === child) this.#running.delete(id)
        resolve(code ?? -1)
      }),
    )
    this.#running.set(id, { child, exit })
  }

  /** Adds a new node. Only for Ottla. */
  join(id: number): void {
    this.ids = [...this.ids, id]
    this.start(id)
  }

  /** Removes a node that has ended and will not return. */
  forget(id: number): void {
    this.ids = this.ids.filter(other => other !== id)
  }

  /** Deletes the node's data, as if it had a new disk. */
  emptyDisk(id: number): void {
    rmSync(this.#data(id), { recursive: true })
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.#running.get(id)?.child.kill(signal)
  }

  /** Resolves when the process has ended. */
  async end(id: number, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const node = this.#running.get(id)
    if (node === undefined) return
    node.child.kill(signal)
    const late = setTimeout(() => node.child.kill('SIGKILL'), 60_000)
    await node.exit
    clearTimeout(late)
  }

  lastWords(id: number): string {
    return lastLines(readFileSync(join(this.#o.folder, `${id}.log`), 'utf8').slice(-4000))
  }

  async close(): Promise<void> {
    await Promise.all(
      this.ids.map(id => {
        this.signal(id, 'SIGCONT')
        return this.end(id, 'SIGKILL')
      }),
    )
  }

  #data(id: number): string {
    return join(this.#o.folder, `data-${id}`)
  }

  #ottla(id: number): string[] {
    const { network, settings } = this.#o
    const founders = this.#founders
    const inside = (node: number) => `${network.address(node, 'internal')}:${network.port(node, INTERNAL_PORT)}`
    const all = [
      `node.id=${id}`,
      this.#o.controllers.includes(id) ? 'process.roles=controller' : `listeners=PLAINTEXT://${this.address(id)}`,
      `internal.host=${network.address(id, 'internal')}`,
      `internal.port=${network.port(id, INTERNAL_PORT)}`,
      'cluster.secret=of the chaos run',
      ...settings,
    ]
    return [
      process.execPath,
      ...(this.#o.nodeOptions ?? []),
      this.cli,
      'start',
      '--json',
      '--log-level',
      'info',
      '--data',
      this.#data(id),
      ...(founders.includes(id)
        ? ['--controller-quorum-voters', founders.map(founder => `${founder}@${inside(founder)}`).join(',')]
        : ['--join', founders.map(inside).join(',')]),
      ...all.flatMap(setting => ['-X', setting]),
    ]
  }

  #kafka(id: number, jars: string): string[] {
    const { network, folder, settings } = this.#o
    const [host, inside] = [network.address(id, 'client'), network.address(id, 'internal')]
    const file = join(folder, `${id}.properties`)
    const data = this.#data(id)
    if (!existsSync(file)) {
      const port = (base: number) => network.port(id, base)
      const listeners = `CLIENT://${host}:${port(CLIENT_PORT)},INTERNAL://${inside}:${port(INTERNAL_PORT)}`
      const replication = String(Math.min(3, this.ids.length))
      const lines = [
        'process.roles=broker,controller',
        `node.id=${id}`,
        `controller.quorum.voters=${this.ids.map(voter => `${voter}@${network.address(voter, 'internal')}:${network.port(voter, CONTROLLER_PORT)}`).join(',')}`,
        `listeners=${listeners},CONTROLLER://${inside}:${port(CONTROLLER_PORT)}`,
        `advertised.listeners=${listeners}`,
        'inter.broker.listener.name=INTERNAL',
        'controller.listener.names=CONTROLLER',
        'listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT',
        `log.dirs=${data}`,
        `offsets.topic.replication.factor=${replication}`,
        `transaction.state.log.replication.factor=${replication}`,
        'transaction.state.log.min.isr=1',
        `default.replication.factor=${replication}`,
        ...settings,
      ]
      mkdirSync(data, { recursive: true })
      writeFileSync(file, `${lines.join('\n')}\n`)
      execFileSync('java', [...java(jars), 'kafka.tools.StorageTool', 'format', '-t', this.#clusterId, '-c', file], { stdio: 'ignore' })
    }
    return ['java', '-Xms512m', '-Xmx512m', '-XX:+UseG1GC', '-Djava.awt.headless=true', ...java(jars), 'kafka.Kafka', file]
  }
}

export const java = (jars: string): string[] => ['-cp', join(jars, '*')]
