// The settings that concern the cluster: the voters, the roles of this node, and its listener for the other nodes.
import type { Config } from './config.ts'
import { isWildcard, parseEndpoints } from './listeners.ts'
import { ConfigError } from './values.ts'
import { type NodeAddress, parseVoter, type VoterAddress } from './voters.ts'

/** The default internal port is the client port plus this number. */
const PORT_DISTANCE = 1000

export interface InternalListener {
  /** '' binds all interfaces. */
  readonly host: string
  /** 0 selects any free port. */
  readonly port: number
  /** The host name that other nodes are given. */
  readonly advertisedHost: string
}

export function hasRole(config: Config, role: 'broker' | 'controller'): boolean {
  return config['process.roles'].includes(role)
}

/** In the given order. Empty if there is only this node, or if it does not know the voters yet. */
export function quorumVoters(config: Config): readonly VoterAddress[] {
  return config['controller.quorum.voters'].map(text => parseVoter(text)!)
}

/** True if nothing in the configuration mentions other nodes; the data directory still may. Such a node has no internal listener. */
export function isAlone(config: Config): boolean {
  const keys = ['internal.port', 'cluster.secret', 'cluster.secret.file'] as const
  // A single address may be the node's own: Kafka's configuration file for a single node contains it.
  const knowsOthers = quorumVoters(config).length > 1 || config['controller.quorum.bootstrap.servers'].length > 1
  const expectsOthers = config['process.roles'].length < 2 || knowsOthers
  return !expectsOthers && keys.every(key => config[key] === null)
}

/**
 * The internal listener of this node. The first source that is set decides:
 * internal.host and internal.port · its entry in controller.quorum.voters · the address for which its directory
 * was prepared · the first listener in controller.listener.names · the first listener, with its port plus 1000.
 * The name for other nodes comes from the same sources, otherwise from advertised.listeners:
 * the one in inter.broker.listener.name, or the first.
 * @param o.hostName  the name for other nodes if only a wildcard address is known
 */
export function internalListener(
  config: Config,
  { hostName = 'localhost', prepared }: { readonly hostName?: string; readonly prepared?: Partial<NodeAddress> | undefined } = {},
): InternalListener {
  const own = quorumVoters(config).find(({ nodeId }) => nodeId === config['node.id'])
  const controllers = new Set(config['controller.listener.names'].map(name => name.toUpperCase()))
  const listeners = parseEndpoints('listeners', config.listeners)
  const controller = listeners.find(({ name }) => controllers.has(name) && name !== config['controller.admin.listener.name']?.toUpperCase())
  const client = listeners.find(({ name }) => !controllers.has(name))
  const host = config['internal.host'] ?? controller?.host ?? client?.host ?? ''
  const port = config['internal.port'] ?? own?.port ?? prepared?.port ?? controller?.port ?? portBeside(client?.port ?? 0)
  const endpoints = parseEndpoints('advertised.listeners', config['advertised.listeners'] ?? [])
  const interBroker = config['inter.broker.listener.name']?.toUpperCase()
  const advertised = endpoints.find(({ name }) => name === interBroker) ?? endpoints[0]
  const candidates = [config['internal.host'], own?.host, prepared?.host, host, advertised?.host]
  return { host, port, advertisedHost: candidates.find(name => name != null && !isWildcard(name)) ?? hostName }
}

export interface OwnSetting {
  readonly name: string
  readonly value: number
}

const REPLICATION_SETTINGS = [
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
  'share.coordinator.state.topic.replication.factor',
  'min.insync.replicas',
] as const

/** Returns the settings in a broker's own configuration that the controller must respect while the cluster grows. */
export function ownReplicationSettings(config: Config): OwnSetting[] {
  return REPLICATION_SETTINGS.filter(name => config.properties.has(name)).map(name => ({ name, value: config[name] }))
}

/** @throws ConfigError if settings contradict each other */
export function checkCluster(config: Config): void {
  const nodeId = config['node.id']
  const voters = quorumVoters(config)
  const ids = voters.map(voter => voter.nodeId)
  const servers = config['controller.quorum.bootstrap.servers']
  if (new Set(config['process.roles']).size < config['process.roles'].length) refuse('process.roles', 'lists a role twice')
  if (hasRole(config, 'controller')) {
    if (ids.length > 0 && !ids.includes(nodeId))
      refuse(
        'controller.quorum.voters',
        `has no node ${nodeId}, but process.roles makes this node a controller: add it, or set process.roles=broker`,
      )
  } else {
    if (ids.includes(nodeId))
      refuse(
        'controller.quorum.voters',
        `contains node ${nodeId}, but its process.roles has no controller: set process.roles=broker,controller`,
      )
    if (ids.length === 0 && servers.length === 0)
      refuse(
        'controller.quorum.voters',
        "is empty: a node without the controller role needs the controllers' addresses, here or in controller.quorum.bootstrap.servers",
      )
  }
  if (config['cluster.secret'] !== null && config['cluster.secret.file'] !== null)
    refuse('cluster.secret.file', 'and cluster.secret are both set: set only one of them')
  if (config['users'] !== null && config['users.file'] !== null) refuse('users.file', 'and users are both set: set only one of them')
}

function refuse(key: keyof Config & string, what: string): never {
  throw new ConfigError(key, `${key} ${what}`)
}

function portBeside(port: number): number {
  return port === 0 || port + PORT_DISTANCE > 65_535 ? 0 : port + PORT_DISTANCE
}
