// Puts the console together from real sockets and the real clock.
// Its code is a script of its own (src/products/console/http/console-api.ts).
import { Kafka, type KafkaSettings } from '../../client/kafka.ts'
import type { Logger, Net, NetworkEnv, TlsKeys } from '../../env/env.ts'
import { hostsOf } from '../../env/http.ts'
import { httpClient } from '../../env/real/http/client.ts'
import { connectionServerOf } from '../../env/real/http/connection-server.ts'
import type { ConnectionServer } from '../../env/real/http/port.ts'
import { realNetworkEnv } from '../../env/real/network-env.ts'
import { secureContext } from '../../env/real/tls/keys.ts'
import { VERSION } from '../../env/version.ts'
import type { ConsoleSetup, LoginMechanism } from '../../products/console/http/context.ts'
import { SaslHandshake } from '../../protocol/api/17-sasl-handshake.ts'
import { UNSUPPORTED_SASL_MECHANISM } from '../../protocol/errors.ts'
import { type Address, formatAddress } from '../../util/address.ts'
import { browserFiles } from './browser-files.ts'

export interface WebConsoleOptions extends Pick<ConsoleSetup, 'isReadOnly' | 'servedBy' | 'localCluster'> {
  readonly connection: KafkaSettings
  /** `private`: nobody else can read the connections to the brokers, so a password may be sent by PLAIN too. */
  readonly login: 'none' | 'scram' | 'private'
  /** The options with which `ottla` reaches the cluster, beside `-b`. */
  readonly connectionOptions: ConsoleSetup['connectionOptions']
  /** The name or address at which the console listens. */
  readonly host: string
  readonly allowedHosts: readonly string[]
  /** Returns the console's certificate and key. Undefined: it is served without TLS. */
  readonly keys?: (() => TlsKeys) | undefined
  readonly registry?: URL | undefined
  /** The broker in this process. A container often cannot reach the address that its broker advertises. */
  readonly ownBroker?: { readonly advertised: string; readonly bound: Address } | undefined
  readonly logger: Logger
}

const SCRAM: readonly LoginMechanism[] = ['scram-sha-256', 'scram-sha-512']
const MECHANISMS = { none: [], scram: SCRAM, private: [...SCRAM, 'plain'] } as const
const CONNECT_TIMEOUT_MS = 5000

export async function openWebConsole(options: WebConsoleOptions): Promise<ConnectionServer> {
  const { connection, isReadOnly, servedBy, localCluster, ownBroker, registry } = options
  const { ConsoleApi } = await import('../../products/console/http/console-api.ts').catch((error: Error) => {
    options.logger.log('warn', 'the console cannot be loaded', { reason: error.message })
    throw error
  })
  const real = realNetworkEnv({ logger: options.logger })
  const env: NetworkEnv = ownBroker === undefined ? real : { ...real, net: reaching(real.net, ownBroker) }
  const bootstrapServers = [connection.bootstrapServers].flat().join()
  // The pages say when the cluster is away, so the log does not.
  const settings = { ...connection, clientId: 'ottla-console', connectTimeoutMs: CONNECT_TIMEOUT_MS, onConnectivity: () => {} }
  const api = new ConsoleApi(env, {
    version: VERSION,
    bootstrapServers,
    connect: sasl => new Kafka(env, { ...settings, ...(sasl && { sasl }) }),
    mechanisms: MECHANISMS[options.login],
    connectionOptions: { '-b': bootstrapServers, ...options.connectionOptions },
    isReadOnly,
    hosts: hostsOf(options.host, options.allowedHosts),
    servedBy,
    registry: registry && httpClient(registry),
    localCluster,
    browserFiles,
  })
  const server = connectionServerOf(api.answer, options.keys)
  return { take: server.take, close: () => api.close().finally(server.close) }
}

/**
 * Returns the option `keys` for keys that do not change.
 * @throws EnvError EINVAL if they cannot be used
 */
export function usableKeys(keys: TlsKeys): () => TlsKeys {
  secureContext(keys)
  return () => keys
}

function reaching(net: Net, { advertised, bound }: NonNullable<WebConsoleOptions['ownBroker']>): Net {
  return {
    listen: options => net.listen(options),
    certificateOf: keys => net.certificateOf(keys),
    connect: options => net.connect(formatAddress(options) === advertised ? { ...options, ...bound } : options),
  }
}

/** True if a broker answers, and expects a login. It then names its mechanisms in the answer to one that it does not have. */
export async function asksForLogin(connection: KafkaSettings, logger: Logger): Promise<boolean> {
  const cluster = new Kafka(realNetworkEnv({ logger }), { ...connection, connectTimeoutMs: CONNECT_TIMEOUT_MS }).openCluster({})
  try {
    const answer = await (await cluster.anyConnection()).request(SaslHandshake, { mechanism: 'NONE' }, { timeoutMs: CONNECT_TIMEOUT_MS })
    return answer.errorCode === UNSUPPORTED_SASL_MECHANISM
  } catch {
    // The caller has an error of its own that says why the cluster cannot be reached.
    return false
  } finally {
    cluster.close()
  }
}
