// `ottla start --control`: runs a cluster for tests in this process, with its data in memory, and serves the control API over HTTP.

import { type Cluster, ControlApi, type HttpServer, Snapshot, serveHttp, startCluster } from '../../../src/index/chaos.ts'
import { VERSION } from '../../../src/index/command-line/printing.ts'
import { writeToStderr } from '../../../src/index/own-output.ts'
import type { ClearableSchemaRegistry } from '../../../src/index/registry/schema-registry.ts'
import type { RunningSchemaRegistry } from '../../../src/index.ts'
import { settings, UsageError, whole } from '../failure.ts'
import { allowedHostsIn } from '../http/allowed-hosts.ts'
import {
  consoleField,
  consoleText,
  givenAddress,
  openGivenPort,
  openPortNear,
  refuseExposed,
  serveOwnConsole,
  USUAL_ADDRESS,
} from '../http/own-console.ts'
import { splitByNode } from '../local/local-cluster.ts'
import { outliveOutput, print, printJson } from '../output.ts'
import { addressOf } from '../schema-registry.ts'
import { givenSettings, type NamedArchive, namedArchive, withEnvironment } from './node-settings.ts'
import { checkRegistryOption, registryField, registryText, startOwnRegistry } from './own-registry.ts'
import { placeOf } from './place.ts'
import { signalled } from './signals.ts'
import { endLogger, loggerTo, MOST_NODES, type StartOptions } from './start.ts'

const HOST = '127.0.0.1'
const DEFAULT_PORT = 9092

/** Settings that the cluster chooses itself. A file for a single node may have them, and they have no effect. */
const OWN_KEYS = [
  'node.id',
  'broker.id',
  'log.dir',
  'log.dirs',
  'process.roles',
  'controller.quorum.voters',
  'controller.quorum.bootstrap.servers',
  'internal.host',
  'internal.port',
  'cluster.secret',
  'cluster.secret.file',
  'http.listener',
]

export async function startControlled(typed: StartOptions & { readonly control: string }): Promise<void> {
  outliveOutput()
  refuseOptions(typed)
  checkRegistryOption(typed)
  const control = addressOf('--control', typed.control)
  const consoleAddress = givenAddress(typed)
  refuseExposed(consoleAddress, '')
  const from = typed.from === undefined ? undefined : await snapshotIn(typed.from)
  const nodeCount = typed.nodes === undefined ? (from?.nodes ?? 1) : whole('-n', typed.nodes, 1, MOST_NODES)
  if (from !== undefined && nodeCount !== from.nodes) throw new UsageError(`the snapshot has ${from.nodes} nodes: leave out -n`)
  const { all, byNode } = splitByNode(typed.set, nodeCount)
  const given = await givenSettings({ ...typed, set: all })
  const options = withEnvironment(typed, given)
  const archive = await namedArchive(given, undefined)
  const { knownSettings } = await import('../../../src/index/cluster-directories.ts')
  let consolePort = consoleAddress && (await openGivenPort(consoleAddress))
  const logger = loggerTo(writeToStderr, options.logLevel, options.json === true)
  const signal = signalled({ logger: endLogger(options) })
  const cluster = await start(() => {
    const config = Object.fromEntries(
      Object.entries(knownSettings(given.config, given.onUnknownKey)).filter(([key]) => !OWN_KEYS.includes(key)),
    )
    const listeners = listenersOf(options, { nodeCount, config })
    const nodeConfig = Object.fromEntries(listeners.map((own, i) => [i + 1, { ...own, ...settings('-X', byNode.get(i + 1) ?? []) }]))
    return startCluster({
      nodes: nodeCount,
      config,
      nodeConfig,
      ...(from === undefined ? {} : { from }),
      logger,
    })
  }, given.located)
  let registry: ClearableSchemaRegistry | undefined
  try {
    const { bootstrapServers } = cluster
    const listener = given.config['users'] === undefined ? 'PLAINTEXT' : 'SASL_PLAINTEXT'
    registry = await startOwnRegistry(options, { bootstrapServers, listener, config: given.config })
    const api = new ControlApi(cluster, {
      version: VERSION,
      hosts: [control.host, ...(options.host === undefined ? [] : [options.host]), ...allowedHostsIn(given.config)],
      registry,
    })
    const server = await serve(api, control)
    if (typed.console === undefined) consolePort = await openPortNear(USUAL_ADDRESS)
    const own = { bootstrapServers, securityProtocol: listener, config: given.config }
    const url = consolePort && serveOwnConsole(consolePort, own, { isReadOnly: typed.readOnly === true, logger })
    await announce(cluster, options, { control: server.url, registry, url, archive })
    await signal
    await server.close()
  } finally {
    await consolePort?.close()
    await registry?.close()
    await cluster.close()
  }
}

async function start(open: () => Promise<Cluster>, located: (error: unknown) => unknown): Promise<Cluster> {
  try {
    return await open()
  } catch (error) {
    throw located(error)
  }
}

async function snapshotIn(path: string): Promise<Snapshot> {
  try {
    return await Snapshot.load(path)
  } catch (error) {
    throw new UsageError(`--from: ${(error as Error).message}`)
  }
}

function refuseOptions(options: StartOptions): void {
  if (options.data !== undefined)
    throw new UsageError('--control is for tests, and keeps all data in memory: leave out --data, or start without --control')
  if (options.http !== undefined) throw new UsageError('--control serves no metrics: leave out --http')
  if (options.tls) throw new UsageError('--control serves clients without TLS: leave out --tls')
  for (const option of ['nodeId', 'controllerQuorumVoters', 'join', 'internalPort', 'roles', 'clusterSecretFile'] as const) {
    if (options[option] === undefined) continue
    const name = `--${option.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`
    throw new UsageError(`${name} is for a cluster of several processes, and --control runs all nodes in this one: leave one of them out`)
  }
}

/** The listener settings of each node: ports PORT, PORT+1 and so on. */
function listenersOf(
  options: StartOptions,
  { nodeCount, config }: { readonly nodeCount: number; readonly config: Readonly<Record<string, string>> },
): Record<string, string>[] {
  if (config['listeners'] !== undefined) {
    if (nodeCount === 1 && options.port === undefined) return [{}]
    throw new UsageError('listeners is a setting of one node: leave it out, and give the first port with --port')
  }
  const first = options.port === undefined ? DEFAULT_PORT : whole('--port', options.port, 0, 65_535)
  return Array.from({ length: nodeCount }, (_, i) => {
    const port = first === 0 ? 0 : first + i
    if (options.host !== undefined) return placeOf({ host: options.host, port: String(port) }, config)
    return { listeners: `PLAINTEXT://${HOST}:${port}` }
  })
}

async function announce(
  cluster: Cluster,
  options: StartOptions,
  {
    control,
    registry,
    url,
    archive,
  }: {
    readonly control: string
    readonly archive: NamedArchive
    readonly url: string | undefined
    readonly registry: RunningSchemaRegistry | undefined
  },
): Promise<void> {
  const { bootstrapServers: bootstrap, clusterId } = cluster
  const nodes = cluster.nodes.map(({ id, bootstrapServers, state }) => ({
    id,
    pid: process.pid,
    port: Number(bootstrapServers.split(':').at(-1)),
    state,
  }))
  if (options.json)
    await printJson({
      event: 'ready',
      bootstrap,
      clusterId,
      control,
      ...archive.field,
      ...registryField(registry),
      ...consoleField(url),
      nodes,
    })
  else {
    const count = nodes.length === 1 ? '1 node' : `${nodes.length} nodes`
    await print(
      `Ottla is ready at ${bootstrap} (${count}, in memory${archive.text}${consoleText(url)}). Control: ${control}/status${registryText(registry)} Ctrl-C stops it.\n`,
    )
  }
}

async function serve(api: ControlApi, { host, port }: { readonly host: string; readonly port: number }): Promise<HttpServer> {
  try {
    return await serveHttp(request => api.answer(request), { host, port })
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const cause = code === 'EADDRINUSE' ? 'a node of this cluster or another program uses the port' : message
    throw new Error(`--control ${host}:${port}: ${cause}. Choose another port, or 0 for any free one.`)
  }
}
