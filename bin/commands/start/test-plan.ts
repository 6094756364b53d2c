// Turns the options of `ottla start` into those of a cluster for tests.

import { knownSettings, whyWithoutEffect } from '../../../src/index/settings.ts'
import type { StartClusterOptions } from '../../../src/index/testing.ts'
import { Snapshot } from '../../../src/products/testing/cluster.ts'
import { configForTests } from '../../../src/products/testing/fixtures/worker-cluster.ts'
import { settings, UsageError, whole } from '../terminal/failure.ts'
import { splitByNode } from './by-node.ts'
import { type GivenSettings, givenSettings, withEnvironment } from './node-settings.ts'
import { MOST_NODES, type StartOptions } from './options.ts'
import { placeOf } from './place.ts'

/** `ottla start`, `ottla run`, or `ottla start --for-tests` below a package for a test runner. */
export type Purpose = 'start' | 'run' | 'package'

export interface TestPlan {
  readonly cluster: StartClusterOptions
  readonly firstId: number
  /** The ports for which the user has named no host. */
  readonly ports: readonly number[]
  readonly given: GivenSettings
}

const HOST = '127.0.0.1'
const DEFAULT_PORT = '9092'

/** Settings that the cluster chooses itself. A file for a single node may have them, and they have no effect. */
const OWN_KEYS =
  /^(node\.id|broker\.id|log\.dirs?|process\.roles|controller\.quorum\.(voters|bootstrap\.servers)|internal\.(host|port)|cluster\.secret(\.file)?|http\.listener)$/
/** Keys of Kafka's earlier releases. Kafka ignores them, so many tests still have them. */
const FORMER_KEYS = /^((advertised\.)?(port|host\.name)|zookeeper\..*)$/

/** The variables that count as settings. The KAFKA_ variables around a test are meant for its clients. */
const IS_SETTING: Readonly<Record<Purpose, (name: string) => boolean>> = {
  start: () => true,
  run: name => /^(OTTLA_(?!PORT$|DATA$)|KAFKA_CREATE_TOPICS$)/.test(name),
  package: () => false,
}

export async function planOf(typed: StartOptions, purpose: Purpose): Promise<TestPlan> {
  refuseOptions(typed, purpose)
  const from = typed.from === undefined ? undefined : await snapshotIn(typed.from)
  const nodes = typed.nodes === undefined ? (from?.nodes ?? 1) : whole('-n', typed.nodes, 1, MOST_NODES)
  if (from !== undefined && nodes !== from.nodes) throw new UsageError(`the snapshot has ${from.nodes} nodes: leave out -n`)
  if (from !== undefined && typed.nodeId !== undefined) throw new UsageError('the snapshot determines the node ids: leave out --node-id')
  const firstId = from === undefined ? whole('--node-id', typed.nodeId ?? '1', 0, 1_000_000) : Math.min(...from.state.disks.keys())
  const { all, byNode } = splitByNode(typed.set, nodes, firstId)
  const environment = Object.fromEntries(Object.entries(process.env).filter(([name]) => IS_SETTING[purpose](name)))
  const given = await givenSettings({ ...typed, set: all, environment })
  const options = withEnvironment(typed, given)
  const config = { ...(purpose !== 'start' && from === undefined && configForTests(nodes)), ...usable(given, purpose) }
  const ports = portsOf(options.port, { nodes, purpose })
  const nodeConfig = Object.fromEntries(
    ports.map((port, i) => {
      const own = settings('-X', byNode.get(firstId + i) ?? [])
      if (given.config['listeners'] === undefined) return [firstId + i, { ...listenerOf({ ...options, port }, given, purpose), ...own }]
      // Port 0 leaves the choice to the cluster, so it contradicts no listener.
      const agrees = (options.port ?? '0') === '0' || new RegExp(`:${port}\\s*(,|$)`).test(given.config['listeners'])
      if (nodes === 1 && agrees) return [firstId + i, own]
      if (nodes === 1) throw new UsageError(`--port is ${port}, but listeners has another port: leave out one of them`)
      throw new UsageError('listeners is a setting of one node: leave it out, and give the first port with --port')
    }),
  )
  const isExplicit =
    options.host !== undefined || given.config['listeners'] !== undefined || typed.set.some(text => /^\d+:listeners=/.test(text))
  return {
    cluster: { nodes, config, nodeConfig, ...(from && { from }), ...(typed.tls && { tls: true }) },
    firstId,
    ports: isExplicit ? [] : ports.map(Number),
    given,
  }
}

/** Leaves out the keys that have no effect here. */
function usable({ config, remark, onUnknownKey, located }: GivenSettings, purpose: Purpose): Record<string, string> {
  const entries = Object.entries(config)
  for (const [key] of entries) if (FORMER_KEYS.test(key)) remark(`${key} has no effect, as in Kafka 4`)
  try {
    const known = knownSettings(Object.fromEntries(entries.filter(([key]) => !FORMER_KEYS.test(key))), (key, sentence) =>
      purpose === 'package' || whyWithoutEffect(key) !== undefined ? remark(sentence) : onUnknownKey(key, sentence),
    )
    return Object.fromEntries(Object.entries(known).filter(([key]) => !OWN_KEYS.test(key)))
  } catch (error) {
    throw located(error)
  }
}

/** One port for each node: PORT, PORT+1 and so on, or those of a list. */
function portsOf(typed: string | undefined, { nodes, purpose }: { readonly nodes: number; readonly purpose: Purpose }): string[] {
  const ports = (typed ?? (purpose === 'start' ? DEFAULT_PORT : '0')).split(',').map(text => whole('--port', text, 0, 65_535))
  if (ports.length === nodes) return ports.map(String)
  if (ports.length > 1)
    throw new UsageError(`--port has ${ports.length} ports for ${nodes} nodes: give one for each node, or only the first`)
  return Array.from({ length: nodes }, (_, i) => String(ports[0] === 0 ? 0 : ports[0]! + i))
}

function listenerOf({ host, port }: StartOptions & { readonly port: string }, { config }: GivenSettings, purpose: Purpose): object {
  const listeners = `PLAINTEXT://${HOST}:${port}`
  if (host === undefined) return { listeners }
  // In a container, `ottla start --host localhost` is reached through a published port. A test is on the same machine.
  if (host === 'localhost' && purpose !== 'start')
    return { listeners, 'advertised.listeners': `PLAINTEXT://localhost:${port}`, ...advertised(config) }
  return placeOf({ host, port }, config)
}

function advertised({ 'advertised.listeners': value }: GivenSettings['config']): object {
  return value === undefined ? {} : { 'advertised.listeners': value }
}

async function snapshotIn(path: string): Promise<Snapshot> {
  try {
    return await Snapshot.load(path)
  } catch (error) {
    throw new UsageError(`--from: ${(error as Error).message}`)
  }
}

function refuseOptions(options: StartOptions, purpose: Purpose): void {
  const way = purpose === 'run' ? 'ottla run' : options.control === undefined ? '--memory with -n' : '--control'
  if (options.data !== undefined) throw new UsageError(`${way} is for tests, and keeps all data in memory: leave out --data`)
  if (options.http !== undefined) throw new UsageError(`${way} serves no metrics: leave out --http`)
  if (options.tls && purpose === 'start') throw new UsageError(`${way} serves clients without TLS: leave out --tls`)
  for (const option of ['controllerQuorumVoters', 'join', 'internalPort', 'roles', 'clusterSecretFile'] as const) {
    if (options[option] === undefined) continue
    const name = `--${option.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`
    throw new UsageError(`${name} is for a cluster of several processes, and ${way} runs all nodes in this one: leave out ${name}`)
  }
}
