// `ottla start`: runs one node in this process until a signal ends it. With -n, start-cluster.ts runs several of these processes.

import type { ChildProcess } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { writeToStderr } from '../../../src/env/real/own-output.ts'
import { avoidFastCalls, preloadNode, stayLean } from '../../../src/index/node-process.ts'
import type { RunningNode, StartNodeOptions } from '../../../src/index.ts'
import type { BreakableDoors } from '../../../src/products/local-cluster/breakable.ts'
import { refuseCluster } from '../../../src/products/local-cluster/cluster-file.ts'
import { joinParent } from '../../../src/products/local-cluster/member.ts'
import { formatAddress } from '../../../src/util/address.ts'
import { trustText } from '../connection/local-tls.ts'
import {
  consoleField,
  consoleText,
  givenAddress,
  type OwnCluster,
  openGivenPort,
  openPortNear,
  refuseExposed,
  serveOwnConsole,
  USUAL_ADDRESS,
} from '../http/own-console.ts'
import { UsageError, whole } from '../terminal/failure.ts'
import { endLogger, loggerTo } from '../terminal/logger.ts'
import { outliveOutput, print, printJson } from '../terminal/output.ts'
import { signalled } from '../terminal/signals.ts'
import { dataDirectory, type GivenSettings, givenSettings, namedArchive, withEnvironment } from './node-settings.ts'
import { MOST_NODES, type StartOptions } from './options.ts'
import { LISTENER_KEYS, placeOf } from './place.ts'
import { afterReady, howToStop } from './ready.ts'

/** @param forked  processes that can become the nodes of a cluster */
export async function start(typed: StartOptions, forked: readonly ChildProcess[] = []): Promise<void> {
  outliveOutput()
  if (typed.member !== undefined) return startMember(Number(typed.member))
  if (typed.forTests) return (await import('./start-controlled.ts')).startForTests(typed)
  if (typed.detached !== undefined) (await import('./detach.ts')).followStarter()
  else if (typed.detach) return (await import('./detach.ts')).detach(typed)
  const nodeCount = typed.nodes === undefined ? 1 : whole('-n', typed.nodes, 1, MOST_NODES)
  if (typed.control !== undefined || (typed.memory && nodeCount > 1)) return (await import('./start-controlled.ts')).startControlled(typed)
  if (typed.from !== undefined) throw new UsageError('--from requires --control: it starts a cluster for tests')
  if (typed.topic !== undefined) throw new UsageError('--topic requires --control. Other clusters take KAFKA_CREATE_TOPICS')
  if (nodeCount > 1) return (await import('./start-cluster.ts')).startCluster(typed, nodeCount, forked)
  const registryParts = typed.schemaRegistry === undefined ? undefined : await import('./own-registry.ts')
  registryParts?.checkRegistryOption(typed)
  const consoleAddress = givenAddress(typed)
  const given = await givenSettings({ ...typed, replaced: typed.host === undefined ? [] : LISTENER_KEYS })
  const options = withEnvironment(typed, given)
  const { overriding } = await import('../../../src/index/settings.ts')
  const config = overriding(overriding(defaultsOf(typed, given.config['process.roles']), given.config), placeOf(options, given.config))
  const directory = dataDirectory(options.data, config)
  if (!options.memory) refuseCluster(directory)
  const archive = await namedArchive(given, options.memory ? undefined : directory)
  const port = options.port === undefined || options.host !== undefined ? defaultPort(config) : whole('--port', options.port, 0, 65_535)
  if (typed.port !== undefined && typed.set.some(text => text.startsWith('listeners=') && !new RegExp(`:(0|${port})\\b`).test(text)))
    given.remark(`--port ${port} replaces the port in -X listeners`)
  let consolePort = consoleAddress && (await openGivenPort(consoleAddress))
  const logger = loggerTo(writeToStderr, options.logLevel, options.json === true)
  // Listens for signals before the ready line is printed, so that a signal right after it is not missed.
  const signal = signalled({ logger: endLogger(options) })
  await runNode({
    start: {
      ...(options.memory ? { memory: true } : { dataDirectory: directory }),
      ...(port === undefined ? {} : { port }),
      ...(options.tls === undefined ? {} : { tls: true }),
      config,
      logger,
      gossip: true,
      onUnknownKey: given.onUnknownKey,
    },
    async ready(node) {
      const own = await clusterOfNode(node, config)
      if (own === undefined && consoleAddress !== undefined)
        throw new UsageError('--console needs a broker, and this node is a controller: leave the option out, or start `ottla console`')
      refuseExposed(consoleAddress, own?.securityProtocol ?? '')
      const isMember = node.internalListener !== null
      const created = createTopicsOf(given, node, isMember)
      // A topic of a cluster may need brokers that start only when this one is ready.
      if (!isMember) await created
      const [listener] = node.listeners
      const brokers = { bootstrapServers: node.bootstrapServers, listener: listener?.name ?? '', ca: node.tls?.ca, config }
      const registry = await registryParts?.startOwnRegistry(typed, brokers)
      const caFile = node.caFile ?? (node.tls && temporaryFile('ca.pem', node.tls.ca))
      // It comes last, so that it takes no port that the user has named for something else.
      if (typed.console === undefined && own !== undefined) consolePort = await openPortNear(USUAL_ADDRESS)
      const url = consolePort && serveOwnConsole(consolePort, { ...own!, caFile }, { isReadOnly: typed.readOnly === true, logger })
      if (options.json)
        await printJson({
          ...readyObject(node),
          ...archive.field,
          ...(caFile === undefined ? {} : { caFile }),
          ...registryParts?.registryField(registry?.url),
          ...consoleField(url),
        })
      else {
        const where = `${options.memory ? 'in memory' : `data in ${directory}`}${archive.text}${consoleText(url)}`
        await print(`${readyText(node, where)}${registryParts?.registryText(registry?.url) ?? ''}${howToStop(typed, 'it')}\n`)
        if (node.http !== undefined) await print(`Metrics: ${node.http}/metrics\n`)
        if (caFile !== undefined)
          await print(trustText(caFile, { bootstrap: node.bootstrapServers, hasUsers: (options.user ?? []).length > 0 }))
      }
      if (typed.inImage !== undefined) await print(startedText(node))
      await afterReady(typed)
      return [consolePort, registry]
    },
    end: signal,
  }).catch(error => {
    throw given.located(error)
  })
}

/** Returns undefined for a node that is no broker. */
async function clusterOfNode(node: RunningNode, config: OwnCluster['config']): Promise<OwnCluster | undefined> {
  const listener = (await import('../../../src/index/start-node.ts')).listenerForConsole(node)
  if (listener === undefined) return undefined
  const { advertised: bootstrapServers, securityProtocol } = listener
  const own = { id: node.nodeId, listener, isAlone: node.internalListener === null }
  return { bootstrapServers, securityProtocol, ca: node.tls?.ca, caFile: node.caFile, config, node: own }
}

/** In the image of Ottla, a node listens on all interfaces, because it can only be reached from outside of its container. */
function defaultsOf({ inImage, host }: StartOptions, roles: string | undefined): Record<string, string> {
  if (inImage === undefined) return {}
  const isReached = host === undefined && roles?.trim() !== 'controller'
  return { 'log.dirs': inImage, ...(isReached ? { listeners: 'PLAINTEXT://:9092' } : {}) }
}

async function createTopicsOf({ createTopics: text, remark }: GivenSettings, node: RunningNode, isMember: boolean): Promise<void> {
  if (text === undefined || node.bootstrapServers === '') return
  const { createTopics } = await import('./create-topics.ts')
  const { createTopicIn } = await import('../../../src/index/command-line/own-topics.ts')
  const creating = createTopics(topic => createTopicIn(node, topic), text, { isMember, say: remark })
  await creating.catch(error => remark(`KAFKA_CREATE_TOPICS: ${error.message}`))
}

/** Programs that start a container, such as Testcontainers, wait for these words in its log. */
function startedText({ nodeId }: RunningNode): string {
  return `[KafkaServer id=${nodeId}] started. Kafka Server started. Transitioning from RECOVERY to RUNNING.\n`
}

/** A file for other programs of this user. It is deleted when the process ends. */
function temporaryFile(name: string, text: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}

function readyObject({ bootstrapServers: bootstrap, nodeId: id, port, internalListener, http }: RunningNode) {
  const internal = internalListener === null ? {} : { internalPort: internalListener.port }
  return { event: 'ready', bootstrap, nodes: [{ id, pid: process.pid, port, ...internal, ...(http === undefined ? {} : { http }) }] }
}

function readyText({ bootstrapServers, nodeId, internalListener }: RunningNode, where: string): string {
  if (bootstrapServers !== '') return `Ottla is ready at ${bootstrapServers} (node ${nodeId}, ${where}).`
  const address = formatAddress(internalListener!)
  return `Ottla is ready (node ${nodeId}, a controller, reached by the other nodes at ${address}, ${where}).`
}

/** Runs a node of `start -n`, which gets its settings from its parent. Meanwhile the modules are loaded. */
async function startMember(id: number): Promise<void> {
  const parent = joinParent(id)
  if (parent === undefined) throw new UsageError('--member is only for the processes of `ottla start -n`')
  await preloadNode()
  const settings = await parent.settings
  const { directory, port, tls, config, logLevel, json, gossip } = settings
  const logger = loggerTo(writeToStderr, logLevel, json)
  await runNode({
    start: { dataDirectory: directory, port, tls, config, logger, gossip },
    doors: parent.doors,
    async ready(node) {
      const own = await clusterOfNode(node, config)
      if (own === undefined) {
        parent.ready({ http: node.http, console: undefined, securityProtocol: 'PLAINTEXT', keys: undefined })
        return []
      }
      const wanted = settings.console
      const consolePort = wanted && (await openPortNear(wanted.address, wanted.avoided))
      const url = consolePort && serveOwnConsole(consolePort, { ...own, ...wanted.cluster }, { isReadOnly: wanted.isReadOnly, logger })
      const keys = wanted?.sharesKeys === true ? own.node?.listener.keys?.() : undefined
      parent.ready({ http: node.http, console: url, securityProtocol: own.securityProtocol, keys })
      return [consolePort]
    },
    end: parent.stop,
  })
}

interface Run {
  readonly start: StartNodeOptions
  /** I/O interfaces in front of the real ones, to cause faults. */
  readonly doors?: BreakableDoors | undefined
  /** Returns the servers that have to close before the node. */
  readonly ready: (node: RunningNode) => Promise<readonly ({ close(): Promise<void> } | undefined)[]>
  /** Resolves when the node should stop. */
  readonly end: Promise<void>
}

async function runNode({ start: options, doors, ready, end }: Run): Promise<void> {
  const { startNode, startNodeBehind } = await import('../../../src/index/start-node.ts')
  stayLean()
  avoidFastCalls()
  const starting = doors === undefined ? startNode(options) : startNodeBehind(doors.inFrontOf, options, doors.hears)
  const node = await Promise.race([starting, end])
  // Stopped while it was still starting, for example while it read its logs.
  // It has acknowledged nothing, and its data is as safe as after a crash.
  if (node === undefined) return
  const beside = await ready(node).catch(async (error: unknown) => {
    await node.close()
    throw error
  })
  const failure = await Promise.race([end, node.failed])
  if (failure instanceof Error) throw failure
  for (const server of beside) await server?.close()
  await node.close()
  // The disk may fail during the last writes.
  // No acknowledged record is lost, but the next start recovers as after a crash, so the exit code is 1.
  const late = await Promise.race([node.failed, new Promise<undefined>(resolve => setImmediate(resolve, undefined))])
  if (late !== undefined) throw late
}

/** Returns the default port. It is also used in memory mode, so that client commands find the node by their default. */
function defaultPort(config: Readonly<Record<string, string>>): number | undefined {
  return config['listeners'] === undefined ? 9092 : undefined
}
