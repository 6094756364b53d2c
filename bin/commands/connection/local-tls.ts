// Commands without -b reach the node that runs on this machine. If it was started with --tls, they trust the authority in its data
// directory.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import type { ClientSecurity } from '../../../src/index/command-line/client-security.ts'
import { parseBindAddress } from '../../../src/util/address.ts'

const PROBE_MS = 2000

/** File with the authority of a node, or of the nodes of `start -n`; undefined if none was started with --tls. */
export function authorityFile(directory: string): string | undefined {
  return [directory, join(directory, 'node-1')].map(each => join(each, 'tls', 'ca.pem')).find(existsSync)
}

/** @param bootstrapServers  addresses on this machine */
export async function localSecurity(directory: string, bootstrapServers: string): Promise<ClientSecurity> {
  const file = authorityFile(directory)
  if (file === undefined) return {}
  const ca = readFileSync(file, 'latin1')
  for (const server of bootstrapServers.split(',')) if (await speaksTls(server, ca)) return { tls: { ca } }
  return {}
}

/** The node may have been started again without --tls. */
function speaksTls(server: string, ca: string): Promise<boolean> {
  const { host, port } = parseBindAddress(server)!
  return new Promise(resolve => {
    const socket = connect({ host, port, ca }, () => settle(true))
    const settle = (result: boolean) => {
      socket.destroy()
      resolve(result)
    }
    socket.on('error', () => settle(false))
    socket.setTimeout(PROBE_MS, () => settle(false))
  })
}

/** @param o.hasUsers  clients have to log in */
export function trustText(caFile: string, o: { readonly bootstrap: string; readonly hasUsers: boolean }): string {
  const login = o.hasUsers ? ' --user NAME:SECRET' : ''
  return `Clients connect with TLS and trust the CA in ${caFile}: ottla topic list -b ${o.bootstrap.split(',')[0]} --tls-ca ${caFile}${login}\n`
}
