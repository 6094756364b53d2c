// The admin listener of a controller. Kafka's tools reach it with `--bootstrap-controller`, also while no broker runs. Facts: KIP-919.
// We differ from Kafka: it has a port of its own, because nodes speak another protocol among themselves. Controllers do not register its
// address in the metadata log, but ask each other.
import type { AdminNode, BrokerEndpoint } from '../broker/broker.ts'
import { controllerHandlers } from '../broker/controller-apis.ts'
import { Dispatcher, isHeavy } from '../broker/dispatch.ts'
import { clientLimits } from '../broker/limits/client-limits.ts'
import type { SignedTokens } from '../broker/logins.ts'
import { StartupGate } from '../broker/startup-gate.ts'
import { type Config, certificateUsers, type ListenerConfig } from '../config/config.ts'
import { type Env, EnvError } from '../env/env.ts'
import { memoryFor, TIME } from '../limits/budgets.ts'
import { Server } from '../net/kafka/server.ts'
import { RPC_ADMIN_ADDRESS } from '../net/rpc/rpc-methods.ts'
import { KafkaError, ProtocolError } from '../protocol/errors.ts'
import { formatAddress, parseBindAddress } from '../util/address.ts'
import { openAuthorizer } from './broker/authorizer.ts'
import { LEAST_HEADER_BYTES } from './broker/broker-role.ts'
import { openLogins } from './broker/client-logins.ts'
import { DynamicConfig } from './broker/dynamic-config.ts'
import { ListenerKeys } from './broker/listener-keys.ts'
import type { Lifetime } from './lifetime.ts'
import type { Member } from './membership/member.ts'

/** The longest wait for the address of another controller. */
const ASK_TIMEOUT_MS = 1000

interface Options {
  readonly config: Config
  readonly listener: ListenerConfig
  readonly member: Member
  readonly lifetime: Lifetime
  readonly signedTokens: SignedTokens | undefined
}

/** The member must have caught up, so that the ACLs and users are known. */
export async function openAdminListener(env: Env, o: Options): Promise<void> {
  const { config, listener, member, lifetime } = o
  const listeners = [listener]
  const node = adminNode(env, o)
  const keys = await ListenerKeys.open(env, { config, listeners, expectsSettings: false })
  lifetime.owns('keys of the admin listener', async () => keys.close())
  await keys.begin(new Map())
  const logins = await openLogins(env, { ...o, listeners })
  const gate = new StartupGate(env, request => dispatcher.receive(request))
  const idleTimeoutMs = config['connections.max.idle.ms']
  const server = await Server.open(env, {
    listeners: [{ ...listener, tls: keys.of(listener), userOf: certificateUsers(config, listener) }],
    maxRequestBytes: config['socket.request.max.bytes'],
    minRequestBytes: LEAST_HEADER_BYTES,
    maxBytesBeforeLogin: name => (logins.has(name) ? config['sasl.server.max.receive.size'] : undefined),
    maxQueuedBytes: memoryFor(env, 'requests'),
    limits: clientLimits({ config: () => node.config, listeners, maxFiles: env.net.maxFiles }),
    ...(idleTimeoutMs === -1 ? {} : { idleTimeoutMs }),
    mayOverlap: () => false,
    isHeavy,
    onRequest: request => gate.receive(request),
  })
  lifetime.owns('admin listener', () => server.close({ graceMs: lifetime.failure === undefined ? TIME.requestsAtEnd.size : 0 }))
  keys.watch((name, changed) => server.changeKeys(name, changed))
  const own = { nodeId: node.nodeId, host: listener.advertisedHost, port: listener.advertisedPort || server.listeners[0]!.port, rack: null }
  member.others?.network.onRequest(RPC_ADMIN_ADDRESS, async () => [Buffer.from(formatAddress(own))])
  const handlers = controllerHandlers(() => findControllers(member, own))
  const authorizer = openAuthorizer(env, { config, publisher: member.publisher })
  const dispatcher = Dispatcher.forController(node, handlers, { fail: lifetime.fail, authorizer, logins })
  gate.open()
}

function adminNode(env: Env, { config, member: { identity, publisher, controller, release } }: Options): AdminNode {
  const { nodeId, clusterId } = identity
  const dynamic = new DynamicConfig(config, { nodeId, publisher })
  publisher.subscribe({ applied: changes => dynamic.applied(changes) })
  return {
    env,
    nodeId,
    clusterId,
    controller,
    startConfig: config,
    supportedFeatures: release.features,
    get config() {
      return dynamic.current
    },
    get image() {
      return publisher.image
    },
    certificates: {
      prepare: async () =>
        'Only a broker can change its certificate settings dynamically. For an admin listener, replace the certificate files.',
      settled: async () => {},
    },
    async afterApplied(answer) {
      const { response, offset } = await answer
      await publisher.whenApplied(offset)
      return response
    },
  }
}

async function findControllers(member: Member, own: BrokerEndpoint) {
  const others = member.quorum.voters.filter(({ nodeId }) => nodeId !== own.nodeId)
  const found = await Promise.all(others.map(({ nodeId }) => askForEndpoint(member, nodeId)))
  const endpoints = [own, ...found.filter(each => each !== undefined)].sort((a, b) => a.nodeId - b.nodeId)
  return { activeId: member.quorum.leaderId, endpoints }
}

/** @returns undefined if the controller is down, or has no admin listener */
async function askForEndpoint({ others }: Member, nodeId: number): Promise<BrokerEndpoint | undefined> {
  try {
    const bytes = await others?.network.peers.request(nodeId, 'control', RPC_ADMIN_ADDRESS, [], { timeoutMs: ASK_TIMEOUT_MS })
    const address = bytes && parseBindAddress(bytes.toString())
    return address && { nodeId, ...address, rack: null }
  } catch (error) {
    if (error instanceof EnvError || error instanceof KafkaError || error instanceof ProtocolError) return undefined
    throw error
  }
}
