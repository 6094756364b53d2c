// Converts the options for one node of a cluster on several machines to Kafka's settings.
import { formatAddress } from '../../../src/util/address.ts'
import { UsageError, whole } from '../terminal/failure.ts'

export interface PlaceOptions {
  readonly port?: string
  readonly nodeId?: string
  readonly controllerQuorumVoters?: string
  readonly join?: string
  readonly roles?: string
  readonly host?: string
  readonly internalPort?: string
  readonly clusterSecretFile?: string
}

/** Keys that describe listeners. `--host` replaces all of them together. */
export const LISTENER_KEYS = [
  'listeners',
  'advertised.listeners',
  'listener.security.protocol.map',
  'inter.broker.listener.name',
  'controller.listener.names',
]

const DEFAULT_PORT = '9092'

/** @param given  settings from the file, the environment and -X; the returned settings override them */
export function placeOf(options: PlaceOptions, given: Readonly<Record<string, string>>): Record<string, string> {
  const { nodeId, controllerQuorumVoters: voters, join, roles, host, internalPort, clusterSecretFile } = options
  if (voters !== undefined && join !== undefined)
    throw new UsageError(
      '--controller-quorum-voters and --join cannot be combined: give one.\nUse --controller-quorum-voters for a node that votes, and --join for a broker that joins.',
    )
  const place: Record<string, string> = {}
  if (nodeId !== undefined) place['node.id'] = String(whole('--node-id', nodeId, 0, 2_147_483_647))
  if (voters !== undefined) place['controller.quorum.voters'] = voters
  if (join !== undefined) {
    place['controller.quorum.bootstrap.servers'] = join
    place['controller.quorum.voters'] = ''
    if (given['process.roles'] === undefined) place['process.roles'] = 'broker'
  }
  if ((voters ?? join) !== undefined && nodeId === undefined && given['node.id'] === undefined && given['broker.id'] === undefined)
    throw new UsageError('this node needs an id: give --node-id N, a number that no other node of the cluster has')
  if (roles !== undefined) place['process.roles'] = roles
  if (internalPort !== undefined) place['internal.port'] = String(whole('--internal-port', internalPort, 0, 65_535))
  if (clusterSecretFile !== undefined) place['cluster.secret.file'] = clusterSecretFile
  if (host !== undefined) Object.assign(place, reachableAs(host, options, given))
  return place
}

/** Listens on all interfaces, for clients and for other nodes, and advertises `host` to both. */
function reachableAs(
  host: string,
  { port, roles, internalPort }: PlaceOptions,
  given: Readonly<Record<string, string>>,
): Record<string, string> {
  if (!/^[^\s/,@]+$/.test(host))
    throw new UsageError(`--host is '${host}': expected a name or an address by which clients reach this machine`)
  const ofSettings = ['listeners', 'advertised.listeners'].find(key => given[key] !== undefined)
  if (ofSettings !== undefined) throw new UsageError(`--host and the setting ${ofSettings} set the same thing: leave one of them out`)
  // A controller has no listener for clients, and the other nodes find it by the voters' addresses.
  if (roles === 'controller') return { listeners: `CONTROLLER://:${internalPort ?? 0}`, 'controller.listener.names': 'CONTROLLER' }
  const bound = whole('--port', port ?? DEFAULT_PORT, 0, 65_535)
  return { listeners: `PLAINTEXT://:${bound}`, 'advertised.listeners': `PLAINTEXT://${formatAddress({ host, port: bound })}` }
}
