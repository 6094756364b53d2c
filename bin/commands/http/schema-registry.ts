// `ottla schema-registry`: serves clients of Confluent's Schema Registry, for any Kafka cluster. `ottla start --schema-registry` does the
// same beside its brokers.

import { writeToStderr } from '../../../src/env/real/own-output.ts'
import type { KafkaOptions, LogLevel, RunningSchemaRegistry } from '../../../src/index.ts'
import { parseServiceAddress, type ServiceAddress } from '../../../src/util/address.ts'
import { type ClientOptions, withKafka } from '../connection/connection.ts'
import { UsageError, whole } from '../terminal/failure.ts'
import { loggerTo } from '../terminal/logger.ts'
import { outliveOutput, print, printJson } from '../terminal/output.ts'
import { signalled } from '../terminal/signals.ts'
import { type AllowHostOption, allowedHosts } from './allowed-hosts.ts'

export interface SchemaRegistryOptions extends ClientOptions, AllowHostOption {
  readonly host: string
  readonly port: string
  readonly logLevel: LogLevel
}

export async function schemaRegistry(options: SchemaRegistryOptions): Promise<void> {
  outliveOutput()
  const address = { host: options.host, port: whole('--port', options.port, 0, 65_535), allowedHosts: allowedHosts(options) }
  const signal = signalled()
  await withKafka(options, async (_kafka, _admin, connection) => {
    const registry = await serveRegistry(address, connection, options)
    try {
      if (options.json) await printJson({ event: 'ready', schemaRegistry: registry.url, bootstrap: connection.bootstrapServers })
      else {
        const where = `data in the topic _schemas of ${connection.bootstrapServers}`
        await print(`The schema registry is ready at ${registry.url} (${where}). Ctrl-C stops it.\n`)
      }
      await signal
    } finally {
      await registry.close()
    }
  })
}

/** Parses the value of an option as a port of this machine, or as HOST:PORT. */
export function addressOf(option: string, text: string): ServiceAddress {
  const address = parseServiceAddress(text)
  if (address === undefined || address.host === '') throw new UsageError(`${option} is '${text}': expected a port, or HOST:PORT`)
  return address
}

export async function serveRegistry(
  { host, isExplicit, ...address }: ServiceAddress & { readonly allowedHosts: readonly string[] },
  connection: KafkaOptions,
  { logLevel, json }: { readonly logLevel: LogLevel; readonly json?: true },
): Promise<RunningSchemaRegistry> {
  const { startSchemaRegistry } = await import('../../../src/index/schema-registry.ts')
  return startSchemaRegistry({
    ...connection,
    ...address,
    ...((isExplicit || host !== '127.0.0.1') && { host }),
    logger: loggerTo(writeToStderr, logLevel, json === true),
  })
}
