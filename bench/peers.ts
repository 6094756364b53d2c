// The two brokers that are compared: Ottla, started by its command line, and Apache Kafka, started from its jars.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { LocalKafka } from '../test/harness/apache-kafka.ts'
import { type Broker, CLI, cliOf, localClusterPids, ottla, settingFlags, startBroker } from '../test/harness/broker.ts'
import { Cluster } from '../test/harness/cluster.ts'
import { until, type Watched } from '../test/harness/until.ts'
import { KAFKA_VERSION, type PeerName } from './results.ts'

const exec = promisify(execFile)

export interface Peer {
  readonly name: PeerName
  readonly bootstrap: string
  /** URL of the console. Only Ottla has one. */
  readonly console?: string | undefined
  /** Process id of the first node. */
  readonly pid: number
  /** Process ids of all nodes, in the order of their node ids. */
  readonly pids: readonly number[]
  readonly dataDirectory: string
  /** Stops the broker in order and keeps its data. */
  halt(): Promise<void>
  /** Starts the broker again with its data. Resolves when it accepts connections. */
  start(): Promise<void>
  /** Stops one node of a cluster in order. */
  haltNode(id: number): Promise<void>
  /** Starts a node of a cluster again. Resolves when it accepts connections, or earlier. */
  startNode(id: number): Promise<void>
  /** Stops the broker and deletes its data. */
  stop(): Promise<void>
}

interface Running {
  readonly started: Promise<unknown>
  stop(): Promise<void>
}

/** Brokers that were started, or are starting, and not stopped yet. */
const running = new Set<Running>()

/** Makes `stopAll` stop a broker. @returns the function that stops it earlier */
export function stoppedAtEnd(started: Promise<unknown>, stop: () => Promise<void>): () => Promise<void> {
  const broker: Running = {
    started,
    async stop() {
      if (running.delete(broker)) await stop()
    },
  }
  running.add(broker)
  return broker.stop
}

/** Stops all brokers and deletes their data. For a run that ends early. Apache Kafka ends with the process. */
export async function stopAll(): Promise<void> {
  for (const broker of running) {
    await broker.started.catch(() => {})
    await broker.stop().catch(() => {})
  }
}

/** Kafka's value for "never": records are acknowledged when they are in the page cache. */
export const NEVER = '9223372036854775807'

/**
 * The two guarantees for an acknowledged record, with the settings that each broker needs for them.
 * The manual shows Apache Kafka only with its defaults.
 */
export const MODES = [
  { id: 'flushed', ottla: [], kafka: ['log.flush.interval.messages=1'], isKafkaOnlyInFull: true },
  { id: 'paged', ottla: [`log.flush.interval.messages=${NEVER}`], kafka: [], isKafkaOnlyInFull: false },
] as const

interface OttlaOptions {
  /** Default: a free port. */
  readonly port?: number
  /** The folder of another build of Ottla, which is measured in the place of Apache Kafka. */
  readonly build?: string
}

export async function startOttla(settings: readonly string[] = [], nodeCount = 1, { port = 0, build }: OttlaOptions = {}): Promise<Peer> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'ottla-bench-'))
  const cli = build === undefined ? CLI : cliOf(build)
  const nodes = nodeCount === 1 ? [] : ['-n', String(nodeCount)]
  const args = [...nodes, '--port', String(port), '--data', dataDirectory, ...settingFlags(settings)]
  const pids = () => (nodeCount === 1 ? [broker.pid] : localClusterPids(dataDirectory))
  const node = (action: string, id: number) => ottla(['node', action, String(id), '--data', dataDirectory], { cli })
  let broker: Broker = await startBroker(args, undefined, { cli })
  const stop = stoppedAtEnd(Promise.resolve(), async () => {
    await broker.stop()
    rmSync(dataDirectory, { recursive: true, force: true })
  })
  return {
    name: build === undefined ? 'ottla' : 'other',
    get bootstrap() {
      return broker.bootstrap
    },
    get console() {
      return broker.console
    },
    get pid() {
      return pids()[0]!
    },
    get pids() {
      return pids()
    },
    dataDirectory,
    halt: async () => void (await broker.stop()),
    start: async () => void (broker = await startBroker(args, 120_000, { cli })),
    haltNode: async id => void (await node('stop', id)),
    startNode: async id => void (await node('start', id)),
    stop,
  }
}

let installed: Promise<LocalKafka> | undefined

/**
 * Apache Kafka and its Java tools, which are also the load of many cells. The first call fetches the jars.
 * @throws Error that says what is missing
 */
export function localKafka(): Promise<LocalKafka> {
  return (installed ??= LocalKafka.install({ version: KAFKA_VERSION, fetch: true }))
}

/** Runs a class of Kafka's tools, or a Java source file, with Kafka's jars. @returns its output */
export async function runJava(program: string, args: readonly string[]): Promise<string> {
  return (await (await localKafka()).run(program, args, { timeoutMs: 600_000 })).stdout.toString().trim()
}

export async function startKafka(settings: readonly string[] = [], nodeCount = 1): Promise<Peer> {
  const cluster = await Cluster.start({ kafka: await localKafka(), brokers: nodeCount, settings })
  const { ids } = cluster
  const untilListening = (id: number) => listening(Number(cluster.address(id).split(':')[1]), [cluster.node(id)])
  const startNode = (id: number) => {
    cluster.start(id)
    return untilListening(id)
  }
  const stop = () => cluster[Symbol.asyncDispose]()
  await Promise.all(ids.map(untilListening)).catch(error => stop().then(() => Promise.reject(error)))
  return {
    name: 'kafka',
    bootstrap: cluster.bootstrap,
    get pid() {
      return cluster.node(1).pid
    },
    get pids() {
      return ids.map(id => cluster.node(id).pid)
    },
    dataDirectory: nodeCount === 1 ? cluster.dataDirectory(1) : cluster.folder,
    // The next measurement may depend on an orderly stop. But in a cluster, the last nodes have no other node to hand over to.
    halt: async () => void (await Promise.all(ids.map(id => cluster.stop(id, nodeCount === 1 ? 90_000 : 5000)))),
    start: async () => void (await Promise.all(ids.map(startNode))),
    haltNode: id => cluster.stop(id, 90_000),
    startNode,
    stop,
  }
}

export async function endProcess(pid: number, timeoutMs: number, isKilledThen = false): Promise<void> {
  process.kill(pid, 'SIGTERM')
  const deadline = performance.now() + timeoutMs
  while (isRunning(pid)) {
    if (performance.now() > deadline && isKilledThen) process.kill(pid, 'SIGKILL')
    else if (performance.now() > deadline) throw new Error(`process ${pid} did not end within ${timeoutMs} ms`)
    await pause(20)
  }
}

/** Sends SIGKILL, and resolves when the process has ended. */
export async function killProcess(pid: number): Promise<void> {
  process.kill(pid, 'SIGKILL')
  while (isRunning(pid)) await pause(5)
}

/** True if the process exists and is not a zombie. */
function isRunning(pid: number): boolean {
  try {
    return !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return false
  }
}

/** Resolves when the port accepts a connection. Tries every 2 ms. */
export async function listening(port: number, running: readonly Watched[] = []): Promise<void> {
  const accepts = () => {
    const socket = connect({ host: '127.0.0.1', port })
    return once(socket, 'connect').finally(() => socket.destroy())
  }
  await until(`port ${port} accepts connections`, accepts, { timeoutMs: 120_000, everyMs: 2, running })
}

export function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}

/**
 * Removes the segment files of this broker from the page cache.
 * Needs only the right to read them, because POSIX_FADV_DONTNEED drops clean pages.
 */
export async function evictSegments(peer: Peer): Promise<void> {
  await exec('sync', ['-f', peer.dataDirectory])
  for (const entry of readdirSync(peer.dataDirectory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || !entry.name.endsWith('.log')) continue
    await exec('dd', [`if=${join(entry.parentPath, entry.name)}`, 'iflag=nocache', 'count=0', 'status=none'])
  }
}

/** Returns the user and system time of a process since its start, in seconds. The kernel reports it in hundredths of a second. */
export function cpuSeconds(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return (Number(fields[11]) + Number(fields[12])) / 100
}

export function cpuSecondsOfAll({ pids }: Peer): number {
  return pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0)
}

export function residentMegabytesOfAll({ pids }: Peer): number {
  return pids.reduce((sum, pid) => sum + residentMegabytes(pid), 0)
}

export function residentMegabytes(pid: number): number {
  return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1000
}
