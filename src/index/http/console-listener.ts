// Chooses the listener by which the console reaches the node in its own process.
import { clientListeners } from '../../config/config.ts'
import { isWildcard } from '../../config/listeners.ts'
import type { TlsKeys } from '../../env/env.ts'
import type { Node } from '../../node/node.ts'
import { type Address, formatAddress } from '../../util/address.ts'

export interface ConsoleListener {
  /** PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. */
  readonly securityProtocol: string
  readonly advertised: string
  readonly bound: Address
  /** Returns the certificate and key that the listener has now. Undefined without TLS. */
  readonly keys: (() => TlsKeys) | undefined
}

const PREFERRED = ['SASL_SSL', 'SASL_PLAINTEXT', 'PLAINTEXT', 'SSL']

/** Takes a listener with logins if there is one, so that the console asks for a login wherever there are users. Undefined: no broker. */
export function consoleListenerOf(node: Node): ConsoleListener | undefined {
  if (node.listeners.length === 0) return undefined
  const rank = ({ securityProtocol }: { readonly securityProtocol: string }) => PREFERRED.indexOf(securityProtocol)
  const { name, securityProtocol } = clientListeners(node.broker.config).toSorted((a, b) => rank(a) - rank(b))[0]!
  const { host, port } = node.listeners.find(each => each.name === name)!
  const bound = { host: isWildcard(host) ? '127.0.0.1' : host, port }
  const advertised = formatAddress(node.broker.endpointOf(node.nodeId, name) ?? bound)
  return { securityProtocol, advertised, bound, keys: node.keysOf(name) && (() => node.keysOf(name)!) }
}
