// The settings of `new Kafka()`, as Ottla's own client takes them.
// Facts: kafkajs looks at most settings only when a client connects, so that is when mistakes are reported. Options of TLS and the sockets
// of a socket factory are used as they are. The limit for connecting is short in kafkajs (1 s) and does not include the login.
import type { Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import type { SaslOptions } from '../../client/api.ts'
import { Kafka as Client, type KafkaSettings } from '../../client/kafka.ts'
import type { Net, NetworkEnv } from '../../env/env.ts'
import { netWithSockets, nodeSocket } from '../../env/real/given-sockets.ts'
import { holdProcess } from '../../env/real/hold.ts'
import { realNetworkEnv } from '../../env/real/network-env.ts'
import type { RequestObserver } from '../../net/kafka/connection.ts'
import { PLUG_INS } from './codecs.ts'
import { KafkaJSConnectionError, KafkaJSNonRetriableError, KafkaJSSASLAuthenticationError } from './errors.ts'
import { clientLogger, createLogger } from './logger.ts'
import { ABOVE_0, invalid, LONGEST_MS, readFlag, readFunction, readId, readNumbers, readRetry } from './options.ts'
import type { AuthenticationProviderArgs, KafkaConfig, Logger, Mechanism, RetryOptions, SASLOptions } from './types.ts'

const TIMES = { connectionTimeout: ABOVE_0, authenticationTimeout: ABOVE_0, requestTimeout: ABOVE_0 }

/** Shared by the clients of one Kafka object. */
export interface Common {
  readonly env: NetworkEnv
  readonly logger: Logger
  readonly clientId: string
  readonly retry: RetryOptions
  /**
   * Looks up the brokers and returns a client of Ottla for them. It has no connection yet.
   * @param observe  called for each request
   * @throws KafkaJSNonRetriableError, KafkaJSConnectionError, KafkaJSSASLAuthenticationError if a setting cannot be used
   */
  readonly open: (observe?: RequestObserver) => Promise<Client>
}

export function readConfig(config: KafkaConfig): Common {
  const real = realNetworkEnv()
  const logCreator = readFunction('logCreator', config.logCreator)
  const logger = createLogger({ logLevel: config.logLevel, logCreator, clock: real.clock })
  const clientId = readId('clientId', config.clientId ?? 'kafkajs')
  const { connectionTimeout = 1000, authenticationTimeout = 10_000, requestTimeout = 30_000 } = readNumbers(config, TIMES, logger)
  const requestTimeoutMs = readFlag(config.enforceRequestTimeout, true) ? requestTimeout : LONGEST_MS
  const retry = readRetry(config.retry, logger)
  const env: NetworkEnv = {
    ...real,
    logger: clientLogger(logger.namespace('Client')),
    net: netOf(real, config, connectionTimeout),
    // OpenTelemetry's instrumentation of kafkajs makes the spans and metrics. Ours would come on top, with headers of their own.
    observers: undefined,
  }
  const open = async (observe?: RequestObserver) => {
    const settings: KafkaSettings = {
      bootstrapServers: await brokersOf(config.brokers),
      clientId,
      // Also covers the first requests and the login. `env.net` has the limit for the connection alone.
      connectTimeoutMs: Math.max(connectionTimeout, Math.min(authenticationTimeout, requestTimeoutMs)),
      requestTimeoutMs,
      // Programs pass null, false or '' where they have no login.
      ...(config.sasl ? { sasl: saslOf(config.sasl, logger) } : {}),
    }
    const hooks = {
      observe,
      rewriter: PLUG_INS,
      ...(typeof config.brokers === 'function' ? { findServers: () => brokersOf(config.brokers) } : {}),
    }
    try {
      return new Client(env, settings, holdProcess, undefined, hooks)
    } catch (error) {
      throw new KafkaJSNonRetriableError(`Failed to connect: ${(error as Error).message}`, { cause: error })
    }
  }
  return { env, logger, clientId, retry, open }
}

async function brokersOf(given: KafkaConfig['brokers']): Promise<string[]> {
  let brokers = given as unknown
  if (typeof given === 'function') {
    try {
      brokers = await given()
    } catch (error) {
      throw new KafkaJSConnectionError(`Failed to connect: the function "brokers" threw: ${(error as Error).message}`)
    }
  }
  if (!Array.isArray(brokers) || brokers.length === 0)
    throw new KafkaJSNonRetriableError("Failed to connect: brokers must be a list such as ['localhost:9092']")
  const wrong = brokers.findIndex(broker => typeof broker !== 'string' || broker === '')
  if (wrong !== -1)
    throw new KafkaJSNonRetriableError(`Failed to connect: brokers[${wrong}] must be 'host:port', not ${String(brokers[wrong])}`)
  return brokers
}

/** Connections within `connectionTimeout`, and with the program's sockets or options of TLS. */
function netOf({ net, clock }: NetworkEnv, { ssl, socketFactory }: KafkaConfig, connectionTimeout: number): Net {
  const options: ConnectionOptions | undefined = ssl ? (typeof ssl === 'object' ? ssl : {}) : undefined
  const factory = readFunction('socketFactory', socketFactory) ?? (options === undefined ? undefined : nodeSocket)
  const base =
    factory === undefined
      ? net
      : netWithSockets(net, clock, (address, onConnect): Socket => factory({ ...address, ssl: options!, onConnect }))
  return {
    listen: o => base.listen(o),
    certificateOf: keys => base.certificateOf(keys),
    connect: o => base.connect({ ...o, timeoutMs: Math.min(o.timeoutMs, connectionTimeout) }),
  }
}

// --------------------------------------------------------------------------------------------------------------------------------- logins

function saslOf(sasl: SASLOptions | Mechanism, logger: Logger): SaslOptions {
  // The value is not shown, because it may be a password.
  if (typeof sasl !== 'object') throw invalid('sasl', typeof sasl, 'an object with a mechanism')
  if ((sasl as Partial<Mechanism>).authenticationProvider) return ownMechanism(sasl as Mechanism, logger)
  const mechanism = String(sasl.mechanism).toLowerCase()
  switch (mechanism) {
    case 'plain':
    case 'scram-sha-256':
    case 'scram-sha-512': {
      const { username, password } = required(sasl as Extract<SASLOptions, { mechanism: 'plain' }>, ['username', 'password'])
      // A YAML file makes a number of a password such as 123456.
      return { mechanism, username: textOf(username), password: textOf(password) }
    }
    case 'oauthbearer': {
      const { oauthBearerProvider } = required(sasl as Extract<SASLOptions, { mechanism: 'oauthbearer' }>, ['oauthBearerProvider'])
      return { mechanism, token: () => oauthBearerProvider() }
    }
    case 'aws': {
      const names = ['authorizationIdentity', 'accessKeyId', 'secretAccessKey'] as const
      const { sessionToken = '', ...keys } = required(sasl as Extract<SASLOptions, { mechanism: 'aws' }>, names)
      const message = Buffer.from([...names.map(name => keys[name]), sessionToken].join('\0'))
      return { mechanism, authenticate: async send => void (await send(message)) }
    }
    default:
      throw new KafkaJSSASLAuthenticationError(`sasl.mechanism "${mechanism}" is not built in, and sasl has no authenticationProvider`)
  }
}

const textOf = (given: string) => (typeof given === 'number' ? String(given) : given)

function required<T extends object>(sasl: T, names: readonly (keyof T & string)[]): T {
  const missing = names.find(name => !sasl[name])
  if (missing !== undefined) throw new KafkaJSSASLAuthenticationError(`sasl.${missing} is missing`)
  return sasl
}

/** Messages of such mechanisms begin with their length, in both directions. */
function ownMechanism({ mechanism, authenticationProvider }: Mechanism, logger: Logger): SaslOptions {
  return {
    mechanism,
    authenticate: async (send, broker) => {
      const saslAuthenticate: AuthenticationProviderArgs['saslAuthenticate'] = async ({ request, response }) => {
        const message = await request.encode()
        const answer = await send(message.subarray(4))
        if (response === undefined) return undefined
        const length = Buffer.alloc(4)
        length.writeInt32BE(answer.length)
        return response.parse(await response.decode(Buffer.concat([length, answer])))
      }
      const namespace = `SaslAuthenticator-${mechanism.toUpperCase()}`
      await authenticationProvider({ ...broker, logger: logger.namespace(namespace), saslAuthenticate }).authenticate()
    },
  }
}
