// Apache Kafka on this machine: the broker that tests and benchmarks compare Ottla with, and its Java tools.
// Needs Java 17 or newer. Maven fetches the jars once, with the user's own settings (install.ts).
// A broker has Kafka's defaults and the JVM options of kafka-server-start.sh. KAFKA_HEAP changes its heap of 1g.
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { ROOT } from '../../build/root.ts'
import { freePorts } from '../free-ports.ts'
import { cacheDirectory, kafkaJars } from './install.ts'
import { type Finished, lastLines, type RunOptions, run } from './process.ts'

/** The release that benchmarks and tools use, unless the caller names another one. */
export const KAFKA_VERSION = '4.3.1'

const HEAP = process.env['KAFKA_HEAP'] ?? '1g'
const BROKER_OPTIONS = [
  ...[`-Xms${HEAP}`, `-Xmx${HEAP}`, '-server', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', '-XX:InitiatingHeapOccupancyPercent=35'],
  ...['-XX:+ExplicitGCInvokesConcurrent', '-Djava.awt.headless=true'],
]
const START_TIMEOUT_MS = 180_000

export class LocalKafka {
  /** Options of `java` for the class path and the logging. */
  readonly javaOptions: readonly string[]

  private constructor(libs: string) {
    this.javaOptions = [`-Dlog4j2.configurationFile=${join(ROOT, 'test/harness/log4j2.properties')}`, '-cp', join(libs, '*')]
  }

  /**
   * @param o.fetch  whether missing jars are fetched
   * @throws Error that says what is missing: Java, Maven or the jars
   */
  static async install({ version = KAFKA_VERSION, fetch }: { version?: string; fetch: boolean }): Promise<LocalKafka> {
    return new LocalKafka(await kafkaJars(cacheDirectory(), version, fetch))
  }

  /** Runs a class of Kafka, such as org.apache.kafka.tools.TopicCommand, or a Java source file that uses Kafka's classes. */
  run(program: string, args: readonly string[], options?: RunOptions): Promise<Finished> {
    return run('java', ['-Xmx512m', ...this.javaOptions, program, ...args], options)
  }

  /** Prepares the data directory that a file of settings names. */
  async format(settingsFile: string, clusterId: string): Promise<void> {
    await this.run('kafka.tools.StorageTool', ['format', `--cluster-id=${clusterId}`, '-c', settingsFile], { timeoutMs: START_TIMEOUT_MS })
  }

  brokerCommand(settingsFile: string): [string, ...string[]] {
    return ['java', ...BROKER_OPTIONS, ...this.javaOptions, 'kafka.Kafka', settingsFile]
  }

  /**
   * Starts a new cluster on free ports of the loopback. Each node is broker and controller. Resolves when all accept connections.
   * @param settings  lines of server.properties
   */
  async start(nodeCount: number, settings: readonly string[]): Promise<KafkaCluster> {
    const ports = await freePorts(2 * nodeCount)
    const cluster = new KafkaCluster(this, { ports: ports.slice(0, nodeCount), controllerPorts: ports.slice(nodeCount), settings })
    try {
      await cluster.format()
      await cluster.startNodes(cluster.nodeIds)
      return cluster
    } catch (error) {
      await cluster.close()
      throw error
    }
  }
}

interface Layout {
  /** Addresses of the nodes, in the order of their ids. Default: the loopback. */
  readonly hosts?: readonly string[]
  /** Ports for clients, in the order of the node ids, which begin at 1. */
  readonly ports: readonly number[]
  readonly controllerPorts: readonly number[]
  readonly settings: readonly string[]
}

export class KafkaCluster {
  /** A temporary folder with the settings, log and data of each node. */
  readonly directory: string = mkdtempSync(join(tmpdir(), 'ottla-kafka-'))
  readonly nodeIds: readonly number[]
  readonly bootstrap: string
  readonly #kafka: LocalKafka
  readonly #layout: Layout
  readonly #processes = new Map<number, ChildProcess>()
  /** Leaves no broker and no data behind when the program ends early. */
  readonly #atExit = (): void => {
    for (const child of this.#processes.values()) child.kill('SIGKILL')
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 })
  }

  constructor(kafka: LocalKafka, layout: Layout) {
    this.#kafka = kafka
    this.#layout = layout
    this.nodeIds = layout.ports.map((_, i) => i + 1)
    this.bootstrap = layout.ports.map(port => `127.0.0.1:${port}`).join()
    process.once('exit', this.#atExit)
  }

  dataDirectory(id: number): string {
    return join(this.directory, `data-${id}`)
  }

  pid(id: number): number {
    return this.#processes.get(id)!.pid!
  }

  async format(): Promise<void> {
    const clusterId = randomBytes(16).toString('base64url')
    for (const id of this.nodeIds) {
      const file = join(this.directory, `${id}.properties`)
      writeFileSync(file, propertiesOf(this.#layout, id, this.dataDirectory(id)))
      await this.#kafka.format(file, clusterId)
    }
  }

  /** Starts nodes on their data. Resolves when they accept connections. */
  async startNodes(ids: readonly number[]): Promise<void> {
    for (const id of ids) {
      const log = openSync(join(this.directory, `${id}.log`), 'a')
      const [java, ...args] = this.#kafka.brokerCommand(join(this.directory, `${id}.properties`))
      this.#processes.set(id, spawn(java, args, { stdio: ['ignore', log, log] }))
      closeSync(log)
    }
    const deadline = performance.now() + START_TIMEOUT_MS
    for (const id of ids) {
      while (!(await accepts(this.#layout.ports[id - 1]!))) {
        const isRunning = !hasEnded(this.#processes.get(id)!)
        if (!isRunning || performance.now() > deadline) {
          const said = lastLines(readFileSync(join(this.directory, `${id}.log`), 'utf8'))
          throw new Error(`node ${id} of Apache Kafka ${isRunning ? 'did not open its port in time' : 'ended'}; it said: ${said}`)
        }
        await pause(2)
      }
    }
  }

  /** Stops a node in order, or by force after `graceMs`. Its data stays. */
  async stopNode(id: number, graceMs: number): Promise<void> {
    const child = this.#processes.get(id)
    if (child === undefined || hasEnded(child)) return
    const late = setTimeout(() => child.kill('SIGKILL'), graceMs)
    child.kill('SIGTERM')
    await once(child, 'exit')
    clearTimeout(late)
  }

  /** Kills all nodes and deletes their data. */
  async close(): Promise<void> {
    await Promise.all(this.nodeIds.map(id => this.stopNode(id, 0)))
    process.off('exit', this.#atExit)
    this.#atExit()
  }
}

/** Addresses, and the replication factors that a cluster of this size needs. All other settings are Kafka's defaults. */
export function propertiesOf({ hosts, ports, controllerPorts, settings }: Layout, id: number, dataDirectory: string): string {
  const hostOf = (id: number) => hosts?.[id - 1] ?? '127.0.0.1'
  const address = `PLAINTEXT://${hostOf(id)}:${ports[id - 1]}`
  const [replicas, minIsr] = ports.length < 3 ? [ports.length, 1] : [3, 2]
  return [
    'process.roles=broker,controller',
    `node.id=${id}`,
    `controller.quorum.voters=${controllerPorts.map((port, i) => `${i + 1}@${hostOf(i + 1)}:${port}`).join()}`,
    `listeners=${address},CONTROLLER://${hostOf(id)}:${controllerPorts[id - 1]}`,
    `advertised.listeners=${address}`,
    'inter.broker.listener.name=PLAINTEXT',
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
    `log.dirs=${dataDirectory.replaceAll('\\', '/')}`,
    ...['default', 'offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic'].map(
      prefix => `${prefix}.replication.factor=${replicas}`,
    ),
    ...['transaction.state.log', 'share.coordinator.state.topic'].map(prefix => `${prefix}.min.isr=${minIsr}`),
    ...settings,
    '',
  ].join('\n')
}

const hasEnded = (child: ChildProcess): boolean => child.exitCode !== null || child.signalCode !== null

export function accepts(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect({ host: '127.0.0.1', port })
    socket.once('connect', () => {
      socket.destroy()
      resolve(true)
    })
    socket.once('error', () => resolve(false))
  })
}
