// Starts a schema registry in this process. Its code is a script of its own (src/products/registry/registry.ts), loaded by the first call.

import { KAFKA_FACTS, KAFKA_SETTINGS } from '../client/internal.ts'
import { Kafka, type KafkaSettings } from '../client/kafka.ts'
import type { Logger } from '../env/env.ts'
import { hostsOf } from '../env/http.ts'
import { whyNoHostName } from '../util/address.ts'
import { type Given, option, optionsOf } from '../util/input/options.ts'
import { listOf, logger, matching, readInput, text, whole } from '../util/input/shape.ts'
import { tellUnknownTo } from '../util/input/tell-unknown.ts'

const HOST_NAME = matching<string>(
  "a name such as 'registry.example'",
  name => typeof name === 'string' && whyNoHostName(name) === undefined,
)

const REGISTRY_OPTIONS = {
  /**
   * Name or address to listen on; '' for all interfaces. Every program that reaches it may read and change all schemas.
   * Default: 127.0.0.1, for programs on this machine.
   */
  host: option(text, '127.0.0.1'),
  /** Port for HTTP, 0 to 65535; 0 takes any free port. Default: 8081. */
  port: option(whole(0, 65_535), 8081),
  /**
   * Names with a dot by which it may be called, such as that of a proxy: `['registry.example']`. Others are refused, because a web page
   * could point its own name at this machine. Default: none; with a `host` that other machines reach, any.
   */
  allowedHosts: option(listOf(HOST_NAME), []),
  /** Receives log lines. Default: warnings and errors go to stderr. */
  logger: option(logger<Logger>),
}

/** Options of `startSchemaRegistry`: where it listens, and how it connects to Kafka, as for `new Kafka()`. */
export interface SchemaRegistryOptions extends KafkaSettings, Given<typeof REGISTRY_OPTIONS> {}

const OPTIONS = optionsOf({ ...KAFKA_SETTINGS, clientId: option(text, 'schema-registry'), ...REGISTRY_OPTIONS }, KAFKA_FACTS)

/** A started schema registry. */
export interface RunningSchemaRegistry extends AsyncDisposable {
  /** Address for clients, such as `http://127.0.0.1:8081`. */
  readonly url: string
  readonly port: number
  /** Ends all connections. The schemas stay in the topic `_schemas`. Idempotent. */
  close(): Promise<void>
}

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
export async function startSchemaRegistry(options: SchemaRegistryOptions): Promise<RunningSchemaRegistry> {
  const tell = tellUnknownTo(options?.logger)
  const { host, port, allowedHosts, logger, ...settings } = readInput({ call: 'startSchemaRegistry' }, OPTIONS, options ?? {}, tell)
  const [{ Registry }, { serveHttp }, { realNetworkEnv }, { realLogger }, { holdProcess }] = await Promise.all([
    import('../products/registry/registry.ts'),
    import('../env/real/http/server.ts'),
    import('../env/real/network-env.ts'),
    import('../env/real/logger.ts'),
    import('../env/real/hold.ts'),
  ])
  const env = realNetworkEnv({ logger: logger ?? realLogger({ level: 'warn' }) })
  const kafka = new Kafka(env, settings, holdProcess, tell)
  const registry = await Registry.open(env, kafka, { hosts: hostsOf(host, allowedHosts) })
  try {
    const server = await serveHttp(registry.answer, { host, port, isExplicit: options.host !== undefined })
    const close = async () => {
      await server.close()
      await registry.close()
    }
    return { url: server.url, port: server.port, close, [Symbol.asyncDispose]: close }
  } catch (error) {
    await registry.close()
    throw error
  }
}
