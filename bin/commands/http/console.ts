// `ottla console`: shows any Kafka cluster in a browser, until a signal ends the command.

import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { LazyPort } from '../../../src/env/real/http/port.ts'
import { writeToStderr } from '../../../src/env/real/own-output.ts'
import { asksForLogin, openWebConsole, usableKeys, type WebConsoleOptions } from '../../../src/index/http/web-console.ts'
import type { Logger } from '../../../src/index.ts'
import { runningBootstrap } from '../../../src/products/local-cluster/cluster-file.ts'
import { localClusterIn } from '../../../src/products/local-cluster/local-nodes.ts'
import { isLoopback } from '../../../src/util/address.ts'
import { type ClientOptions, clusterOf, localDirectory, readPem, withKafka } from '../connection/connection.ts'
import { authorityFile } from '../connection/local-tls.ts'
import { UsageError, whole } from '../terminal/failure.ts'
import { loggerTo } from '../terminal/logger.ts'
import { outliveOutput, print, printJson } from '../terminal/output.ts'
import { signalled } from '../terminal/signals.ts'
import { isOnThisMachine } from '../typed/credentials.ts'
import { registryUrl } from '../typed/registry-url.ts'
import { type AllowHostOption, allowedHosts } from './allowed-hosts.ts'
import { urlOf } from './own-console.ts'

export interface ConsoleOptions extends ClientOptions, AllowHostOption {
  readonly port: string
  readonly host: string
  /** Files with the console's own certificate and key. */
  readonly tlsCert?: string
  readonly tlsKey?: string
  readonly schemaRegistry?: string
  readonly readOnly?: true
}

export async function webConsole(options: ConsoleOptions): Promise<void> {
  const { host } = options
  const address = { host, port: whole('--port', options.port, 0, 65_535), isExplicit: host !== '127.0.0.1' }
  const given = { allowedHosts: allowedHosts(options), registry: registryUrl(options.schemaRegistry), keys: await keysOf(options) }
  const exposed = `--host ${host}: access to the console from other machines requires a login and TLS.`
  if (!isLoopback(host) && given.keys === undefined) throw new UsageError(`${exposed} Give --tls-cert and --tls-key.`)
  outliveOutput()
  const signal = signalled()
  const logger = loggerTo(writeToStderr, 'warn', options.json === true)
  const cluster = await reach(options, logger)
  if (!isLoopback(host) && cluster.login === 'none')
    throw new UsageError(`${exposed} The cluster must have users, and this command must not have its own login (such as --user).`)
  const port = await LazyPort.open(address)
  try {
    const facts = { host, logger, servedBy: null, isReadOnly: options.readOnly === true }
    port.serve(() => openWebConsole({ ...given, ...cluster, ...facts }))
    const url = urlOf(port, { isEncrypted: given.keys !== undefined, name: hostname() })
    if (options.json) await printJson({ event: 'ready', url })
    else await print(`Open ${url} in a browser. Ctrl-C stops it.\n`)
    await signal
  } finally {
    await port.close()
  }
}

/** A command with a login of its own gives its rights to the pages. Without one, a cluster with users asks in the browser. */
async function reach(
  options: ConsoleOptions,
  logger: Logger,
): Promise<Pick<WebConsoleOptions, 'connection' | 'login' | 'connectionOptions' | 'localCluster'>> {
  const { bootstrapServers, security, isPrivate } = await clusterOf(options)
  const bare = { bootstrapServers, ...security }
  const connection = await withKafka({ ...options, security }, async (_kafka, _admin, found) => found).catch(async (error: unknown) => {
    if (options.user !== undefined || security.sasl !== undefined || !(await asksForLogin(bare, logger))) throw error
    return undefined
  })
  const directory = resolve(localDirectory())
  const portOf = (server: string) => server.replace(/.*:/, '')
  const localPorts = runningBootstrap(directory)?.split(',').map(portOf) ?? []
  const isLocal = bootstrapServers.split(',').every(server => isOnThisMachine(server) && localPorts.includes(portOf(server).trim()))
  const { commandConfig, tlsCa = commandConfig === undefined && security.tls !== undefined ? authorityFile(directory) : undefined } =
    options
  return {
    connection: connection ?? bare,
    login: connection !== undefined ? 'none' : isPrivate ? 'private' : 'scram',
    connectionOptions: {
      ...(tlsCa && { '--tls-ca': resolve(tlsCa) }),
      ...(commandConfig && { '--command-config': resolve(commandConfig) }),
    },
    localCluster: isLocal ? localClusterIn(directory) : undefined,
  }
}

async function keysOf({ tlsCert, tlsKey }: ConsoleOptions): Promise<WebConsoleOptions['keys']> {
  if (tlsCert === undefined && tlsKey === undefined) return undefined
  if (tlsCert === undefined || tlsKey === undefined) throw new UsageError('--tls-cert and --tls-key go together: give both')
  const keys = { cert: await readPem('--tls-cert', tlsCert), key: await readPem('--tls-key', tlsKey) }
  try {
    return usableKeys(keys)
  } catch (error) {
    throw new UsageError(`--tls-cert and --tls-key: ${(error as Error).message}`)
  }
}
