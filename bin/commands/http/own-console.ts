// `ottla start --console`: the console beside the brokers that this process starts. A start only listens; the first request loads the rest.
import { hostname } from 'node:os'
import { LazyPort } from '../../../src/env/real/http/port.ts'
import type { ConsoleListener } from '../../../src/index/http/console-listener.ts'
import type { Logger } from '../../../src/index.ts'
import { formatAddress, isLoopback, parseServiceAddress } from '../../../src/util/address.ts'
import { UsageError } from '../terminal/failure.ts'
import { isOnThisMachine } from '../typed/credentials.ts'
import { allowedHostsIn } from './allowed-hosts.ts'

export interface ConsoleOption {
  /** `off`, a port, or host and port. */
  readonly console?: string
  readonly readOnly?: true
}

export interface ConsoleAddress {
  readonly host: string
  readonly port: number
}

export interface OwnCluster {
  readonly bootstrapServers: string
  readonly securityProtocol: string
  /** If the brokers have made their certificates: that of their authority, and its file. */
  readonly ca?: string | undefined
  readonly caFile?: string | undefined
  /** Settings of the brokers. */
  readonly config: Readonly<Record<string, string>>
  /** The node in this process. `isAlone`: it is the whole cluster. */
  readonly node?: { readonly id: number; readonly listener: ConsoleListener; readonly isAlone: boolean }
  /** Returns the certificate and key with which other machines get the console. Default: those of `node`. */
  readonly keys?: ConsoleListener['keys']
  /** The directory of the cluster of `start -n`. */
  readonly directory?: string | undefined
}

export const USUAL_ADDRESS: ConsoleAddress = { host: '127.0.0.1', port: 8090 }
const NEAR_PORTS = 20
/** Applications in development use it. */
const RESERVED_PORT = 8080

/**
 * Returns the address that the option names; undefined without the option, and with `off`.
 * @throws UsageError
 */
export function givenAddress({ console: text, readOnly }: ConsoleOption): ConsoleAddress | undefined {
  if (text === 'off' && readOnly)
    throw new UsageError('--read-only affects only the console, not clients: remove --read-only when using --console off')
  if (text === undefined || text === 'off') return undefined
  const address = parseServiceAddress(text)
  if (address === undefined || address.host === '') throw new UsageError(`--console is '${text}': expected a port, HOST:PORT, or off`)
  return address
}

/** @throws UsageError if other machines could reach the address, and the console would have no login or no TLS there */
export function refuseExposed(address: ConsoleAddress | undefined, securityProtocol: string): void {
  if (address === undefined || isLoopback(address.host) || securityProtocol === 'SASL_SSL') return
  throw new UsageError(
    `--console ${formatAddress(address)}: access to the console from other machines requires a login and TLS.\nStart it with --tls and --user NAME:SECRET, or give only a port.`,
  )
}

/** Opens the port that the user has named. */
export function openGivenPort(address: ConsoleAddress): Promise<LazyPort> {
  return LazyPort.open(address).catch((error: NodeJS.ErrnoException) => {
    const cause =
      error.code === 'EADDRINUSE' ? 'another program uses the port. Choose another one, 0 for any free port, or off' : error.message
    throw new Error(`--console ${formatAddress(address)}: ${cause}`, { cause: error })
  })
}

/**
 * Opens the first free port from this one on, or any. It never makes a start fail: without a port there is no console.
 * @param avoided  ports that other parts of the cluster are going to use
 */
export async function openPortNear({ host, port: first }: ConsoleAddress, avoided: readonly number[] = []): Promise<LazyPort | undefined> {
  const near = Array.from({ length: first === 0 ? 0 : NEAR_PORTS }, (_, i) => first + i)
  for (const port of [...near.filter(each => each !== RESERVED_PORT && !avoided.includes(each)), 0]) {
    const opened = await LazyPort.open({ host, port }).catch(() => undefined)
    if (opened !== undefined) return opened
  }
  return undefined
}

/** @returns the URL of the console */
export function serveOwnConsole(port: LazyPort, cluster: OwnCluster, o: { readonly isReadOnly: boolean; readonly logger: Logger }): string {
  const { bootstrapServers, securityProtocol, ca, caFile, node, directory } = cluster
  const { host } = port.address
  const keys = isLoopback(host) ? undefined : (cluster.keys ?? node?.listener.keys)
  const isPrivate = securityProtocol === 'SASL_SSL' || node?.isAlone === true || bootstrapServers.split(',').every(isOnThisMachine)
  port.serve(async () => {
    const { openWebConsole } = await import('../../../src/index/http/web-console.ts').catch((error: Error) => {
      o.logger.log('warn', 'the console cannot be loaded', { reason: error.message })
      throw error
    })
    const { ownConnection } = await import('../connection/own-connection.ts')
    const { localClusterIn } = await import('../../../src/products/local-cluster/local-nodes.ts')
    return openWebConsole({
      ...o,
      // Without the settings it has no login of its own.
      connection: await ownConnection({ bootstrapServers, listener: securityProtocol, ca, config: {} }),
      login: !securityProtocol.startsWith('SASL_') ? 'none' : isPrivate ? 'private' : 'scram',
      connectionOptions: caFile === undefined ? {} : { '--tls-ca': caFile },
      host,
      allowedHosts: allowedHostsIn(cluster.config),
      keys,
      servedBy: node?.id ?? null,
      ownBroker: node?.listener,
      localCluster: directory === undefined ? undefined : localClusterIn(directory),
    })
  })
  return urlOf(port, {
    isEncrypted: keys !== undefined,
    name: directory === undefined ? bootstrapServers.replace(/:\d+$/, '') : hostname(),
  })
}

/** @param o.name  of this machine, for a port on all interfaces */
export function urlOf({ address }: LazyPort, o: { readonly isEncrypted: boolean; readonly name: string }): string {
  const place = /^(0\.0\.0\.0|::)$/.test(address.host) ? `${o.name}:${address.port}` : formatAddress(address)
  return `${o.isEncrypted ? 'https' : 'http'}://${place}`
}

/** The end of the brackets in the ready line. */
export function consoleText(url: string | undefined): string {
  return url === undefined ? '' : `, console at ${url}`
}

/** The field of the ready line in JSON. */
export function consoleField(url: string | undefined): { readonly console?: string } {
  return url === undefined ? {} : { console: url }
}
