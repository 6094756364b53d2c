// Node's `tls.connect`, with the TCP options that Node 20 ignores there.
// Without `noDelay`, a small message waits until TCP has acknowledged the previous one, which Linux delays by up to 40 ms. That would hold
// back the acknowledgements of a follower, and so each write with acks=all.
import type { TcpNetConnectOpts } from 'node:net'
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls'

type TcpOptions = Pick<TcpNetConnectOpts, 'noDelay' | 'keepAlive' | 'keepAliveInitialDelay'>

export function connectTls(options: ConnectionOptions & TcpOptions, onConnect?: () => void): TLSSocket {
  const socket = connect(options, onConnect)
  if (options.noDelay === true) socket.setNoDelay(true)
  if (options.keepAlive === true) socket.setKeepAlive(true, options.keepAliveInitialDelay)
  return socket
}
