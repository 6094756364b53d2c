// Decides whether a fixed port of this machine is free: it can be bound, and no server accepts connections on it.
// Binding alone does not show that clients of `localhost:PORT` will reach us:
// - localhost is both 127.0.0.1 and ::1, and another server may listen on the second
// - on macOS and Windows, 127.0.0.1 can be bound beside a server on all addresses, such as a port that Docker publishes
import { connect, createServer } from 'node:net'
import { type Address, formatAddress, parseBindAddress, type ServiceAddress } from '../../util/address.ts'
import { EnvError, type Logger } from '../env.ts'
import { realLogger } from './logger.ts'
import { clearTimeout, setImmediate, setTimeout } from './time.ts'

const LOCALHOST = ['127.0.0.1', '::1'] as const
/** Listeners on these hosts serve clients of localhost. */
const SERVES_LOCALHOST: readonly string[] = [...LOCALHOST, 'localhost', '', '0.0.0.0', '::']
/** The kernel responds at once, unless a firewall drops the packet. */
const PROBE_MS = 250

interface CheckOptions {
  /** The subject of the error's sentence. Default: "port N". */
  readonly name?: string
  readonly logger?: Logger | undefined
}

/**
 * Call it before listening. An explicit address that can be bound gets only a warning: its user may have meant to share the port.
 * @param address  the default host is 127.0.0.1
 * @throws EnvError EADDRINUSE, EACCES or EADDRNOTAVAIL
 */
export async function checkPort(
  { host = LOCALHOST[0], port, isExplicit = false }: Partial<ServiceAddress> & Pick<Address, 'port'>,
  { name = `port ${port}`, logger }: CheckOptions = {},
): Promise<void> {
  if (port === 0 || !SERVES_LOCALHOST.includes(host)) return
  if (port > 65_535) throw new EnvError('EADDRINUSE', `${name} cannot be used (EADDRNOTAVAIL)`)
  const code = await bindError({ host, port })
  if (code !== undefined) throw new EnvError(code, code === 'EACCES' ? `${name} may not be opened` : `${name} cannot be used (${code})`)
  const other = (await Promise.all(LOCALHOST.map(each => serverAt({ host: each, port })))).find(Boolean)
  if (other === undefined) return
  if (!isExplicit)
    throw new EnvError(
      'EADDRINUSE',
      `${name} cannot be used: clients of localhost may reach the server at ${other}. Stop that server, or choose another port`,
    )
  const log = logger ?? realLogger()
  log.log('warn', 'found another server on the same port', {
    address: other,
    effect: 'clients of localhost may reach that server instead',
    advice: 'stop that server, or choose another port',
  })
}

/**
 * Checks each address in a value of Kafka's setting `listeners`. An explicit one that cannot be bound is refused only if it has
 * `neededPort`, because a node does not open all of its listeners.
 */
export async function checkListeners(
  listeners: string,
  o: Pick<CheckOptions, 'logger'> & { readonly isExplicit: boolean; readonly neededPort?: number | undefined },
): Promise<void> {
  for (const entry of listeners.split(',')) {
    const address = parseBindAddress(entry.trim().replace(/^.*:\/\//, ''))
    if (address === undefined) continue
    await checkPort({ ...address, isExplicit: o.isExplicit }, o).catch(error => {
      if (!o.isExplicit || address.port === o.neededPort) throw error
    })
  }
}

function bindError({ host, port }: Address): Promise<string | undefined> {
  return new Promise(resolve => {
    const server = createServer(socket => socket.destroy())
    server.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? 'EIO'))
    server.listen({ port, host: host || undefined, exclusive: true }, () => server.close(() => resolve(undefined)))
  })
}

/** Connects, and sends nothing. @returns the address as text if a server has accepted */
function serverAt(address: Address): Promise<string | undefined> {
  return new Promise(resolve => {
    const end = (isAccepted: boolean) => {
      clearTimeout(timer)
      socket.destroy()
      resolve(isAccepted ? formatAddress(address) : undefined)
    }
    // In a process that was held up, the timer comes before a result that is already waiting.
    const timer = setTimeout(() => setImmediate(end, false), PROBE_MS)
    const socket = connect(address).on('error', () => end(false))
    socket.on('connect', () => {
      // A socket that is given this very port connects to itself. An orderly end would keep the port in TIME_WAIT.
      const isItself = socket.localPort === address.port
      if (isItself) socket.resetAndDestroy()
      end(!isItself)
    })
  })
}
