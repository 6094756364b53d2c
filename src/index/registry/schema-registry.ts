// Starts a schema registry in this process. Its code is a script of its own (src/registry/registry.ts), loaded by the first call.
import { KAFKA_OPTIONS } from '../../client/internal.ts'
import { Kafka, type KafkaSettings } from '../../client/kafka.ts'
import type { Logger } from '../../env/env.ts'
import { hostsOf } from '../../env/http.ts'
import { whyNoHostName } from '../../util/address.ts'
import { listOf, matching, nullable, objectOf, readInput, text, whole } from '../../util/shape.ts'
import { tellUnknownTo } from '../../util/tell-unknown.ts'

/** Options of `startSchemaRegistry`: where it listens, and how it connects to Kafka, as for `new Kafka()`. */
export interface SchemaRegistryOptions extends KafkaSettings {
  /**
   * Name or address to listen on; '' for all interfaces. Every program that reaches it may read and change all schemas.
   * Default: 127.0.0.1, for programs on this machine.
   */
  readonly host?: string
  /** Port for HTTP, 0 to 65535; 0 takes any free port. Default: 8081. */
  readonly port?: number
  /**
   * Names with a dot by which it may be called, such as that of a proxy: `['registry.example']`. Others are refused, because a web page
   * could point its own name at this machine. Default: none; with a `host` that other machines reach, any.
   */
  readonly allowedHosts?: readonly string[]
  /** Receives log lines. Default: warnings and errors go to stderr. */
  readonly logger?: Logger
}

/** A started schema registry. */
export interface RunningSchemaRegistry extends AsyncDisposable {
  /** Address for clients, such as `http://127.0.0.1:8081`. */
  readonly url: string
  readonly port: number
  /** Ends all connections. The schemas stay in the topic `_schemas`. Idempotent. */
  close(): Promise<void>
}

/** The registry of a cluster for tests, which is emptied between them. */
export interface ClearableSchemaRegistry extends RunningSchemaRegistry {
  /** Removes all schemas and settings. */
  clear(): Promise<void>
}

const HOST_NAME = matching("a name such as 'registry.example'", name => typeof name === 'string' && whyNoHostName(name) === undefined)
const ADDRESS = objectOf<Pick<SchemaRegistryOptions, 'host' | 'port' | 'allowedHosts'>>({
  host: nullable(text),
  port: nullable(whole(0, 65_535)),
  allowedHosts: nullable(listOf(HOST_NAME)),
})
const DEFAULT_PORT = 8081

/**
 * Starts a schema registry that clients of Confluent's Schema Registry use, and resolves when it serves. It keeps its data in the topic
 * `_schemas` of the cluster, which is created if it does not exist. Several registries may serve the same cluster.
 * @throws TypeError or RangeError if an option is not valid; the message names it
 * @throws KafkaError if no broker answers, or the topic cannot be used
 * @throws EnvError EADDRINUSE or EACCES if the port cannot be used
 * @example
 * ```ts
 * await using node = await startNode({ memory: true })
 * await using registry = await startSchemaRegistry({ bootstrapServers: node.bootstrapServers, port: 0 })
 * const schemas = new SchemaRegistry({ host: registry.url }) // of @kafkajs/confluent-schema-registry
 * ```
 */
export function startSchemaRegistry(options: SchemaRegistryOptions): Promise<RunningSchemaRegistry> {
  return startClearableRegistry(options)
}

export async function startClearableRegistry(options: SchemaRegistryOptions): Promise<ClearableSchemaRegistry> {
  const call = 'startSchemaRegistry'
  const tell = tellUnknownTo(options?.logger)
  const { host: givenHost, port: givenPort, allowedHosts: givenNames, ...others } = options ?? {}
  const { logger, ...settings } = readInput({ call }, KAFKA_OPTIONS, others, tell)
  const { host, port, allowedHosts } = readInput({ call }, ADDRESS, { host: givenHost, port: givenPort, allowedHosts: givenNames }, tell)
  const [{ Registry }, { serveHttp }, { realNetworkEnv }, { realLogger }, { holdProcess }] = await Promise.all([
    import('../../registry/registry.ts'),
    import('../../env/real/http/server.ts'),
    import('../../env/real/network-env.ts'),
    import('../../env/real/logger.ts'),
    import('../../env/real/hold.ts'),
  ])
  const env = realNetworkEnv({ logger: logger ?? realLogger({ level: 'warn' }) })
  const address = { host: host ?? '127.0.0.1', port: port ?? DEFAULT_PORT }
  const kafka = new Kafka(env, { clientId: 'schema-registry', ...settings }, holdProcess, tell)
  const registry = await Registry.open(env, kafka, { hosts: hostsOf(address.host, allowedHosts ?? []) })
  try {
    const server = await serveHttp(registry.answer, address)
    const close = async () => {
      await server.close()
      await registry.close()
    }
    return { url: server.url, port: server.port, close, clear: () => registry.clear(), [Symbol.asyncDispose]: close }
  } catch (error) {
    await registry.close()
    throw error
  }
}
