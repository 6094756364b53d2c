// `ottla start --schema-registry`: a schema registry beside the brokers that this process starts.
import type { RunningSchemaRegistry } from '../../../src/index.ts'
import { type OwnBrokers, ownConnection } from '../connection/own-connection.ts'
import { allowedHostsIn } from '../http/allowed-hosts.ts'
import { addressOf, serveRegistry } from '../http/schema-registry.ts'
import { UsageError } from '../terminal/failure.ts'
import type { StartOptions } from './options.ts'

/** Throws a UsageError before anything starts. */
export function checkRegistryOption({ schemaRegistry }: StartOptions): void {
  if (schemaRegistry !== undefined) addressOf('--schema-registry', schemaRegistry)
}

/** Resolves to undefined without the option. */
export async function startOwnRegistry(options: StartOptions, brokers: OwnBrokers): Promise<RunningSchemaRegistry | undefined> {
  if (options.schemaRegistry === undefined) return undefined
  if (brokers.bootstrapServers === '')
    throw new UsageError(
      '--schema-registry needs a broker, and this node is a controller: leave the option out, or start `ottla schema-registry`',
    )
  const address = { ...addressOf('--schema-registry', options.schemaRegistry), allowedHosts: allowedHostsIn(brokers.config) }
  try {
    return await serveRegistry(address, await ownConnection(brokers), options)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const cause = code === 'EADDRINUSE' ? 'another program uses the port. Choose another one, or 0 for any free port' : message
    throw new Error(`--schema-registry ${options.schemaRegistry}: ${cause}`, { cause: error })
  }
}

/** The end of the ready line. */
export function registryText(url: string | undefined): string {
  return url === undefined ? '' : ` Schema registry: ${url}`
}

/** The field of the ready line in JSON. */
export function registryField(url: string | undefined): { readonly schemaRegistry?: string } {
  return url === undefined ? {} : { schemaRegistry: url }
}
