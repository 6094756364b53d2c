// `net.connect` and `tls.connect` of a simulated process. No connection is encrypted: TLS is left out at both ends.
// An address that the simulation does not know seems to be open, so that the client's first bytes can tell which server it wants.

import { Socket as NodeSocket } from 'node:net'
import { nextTick } from '../../../../env/real/time.ts'
import { type Address, formatAddress } from '../../../../util/address.ts'
import { isPostgres } from '../../../chaos/dependencies/postgres/wire.ts'
import { captureStack } from '../call-site.ts'
import type { SandboxedProcess } from '../process.ts'
import { refuse } from '../resources.ts'
import { SimulatedConnection, systemError } from './socket.ts'

/** Linux gives up a connection attempt after this time. */
const CONNECT_TIMEOUT_MS = 127_000
/** Time between two looks at a program that is starting. */
const POLL_MS = 20
/** A client that has said nothing after this time waits for the server to speak first. */
const GREETING_MS = 10
const REQUEST_LINE = /^[A-Z]+ (\S+) HTTP\/1\.[01]\r\n/

/** The call of the program that needs the connection, for the message if there is no such host. */
export interface Origin {
  readonly call?: string
  readonly stack: Error
}

interface Options {
  readonly host?: string | null
  readonly port?: number | string
  readonly path?: string | null
  readonly timeout?: number
  readonly socket?: NodeSocket
}

/** @param args  those of `socket.connect`; `net.connect` passes them as one list */
export function connectSimulated(process: SandboxedProcess, stream: NodeSocket, args: readonly unknown[], origin?: Origin): NodeSocket {
  const { options, callback } = readArguments(args.flat())
  if (options.path) throw refuse(process, 'network', `connect to ${options.path}`)
  if (callback !== undefined) stream.once('connect', callback)
  // Node lets a socket connect again after its end.
  if (stream.destroyed) Object.assign(stream as NodeSocket & { _undestroy(): void }, { write: NodeSocket.prototype.write })._undestroy()
  const to = { host: process.sandbox.network.nameOf(options.host || 'localhost'), port: Number(options.port) }
  new Attempt(new SimulatedConnection(process, stream), to, origin ?? { stack: captureStack() }).proceed()
  return stream
}

/** @param args  those of `tls.connect` */
export function connectWithoutTls(process: SandboxedProcess, args: readonly unknown[], origin?: Origin): NodeSocket {
  const { options, callback } = readArguments(args)
  const stream = asEncrypted(options.socket ?? new NodeSocket())
  const secure = (): void => {
    process.sandbox.network.encryptedPorts.add(stream.localPort!)
    stream.emit('secureConnect')
  }
  if (callback !== undefined) stream.once('secureConnect', callback)
  if (options.timeout) stream.setTimeout(options.timeout)
  if (options.socket === undefined) connectSimulated(process, stream, [options], origin)
  if (stream.connecting) stream.once('ready', secure)
  else nextTick(secure)
  return stream
}

/** Adds the properties of a `TLSSocket` that clients and frameworks read. */
export function asEncrypted(stream: NodeSocket): NodeSocket {
  const facts = { encrypted: true, authorized: true, authorizationError: null, alpnProtocol: false }
  return Object.assign(stream, facts, { getPeerCertificate: () => ({}), getProtocol: () => 'TLSv1.3', isSessionReused: () => false })
}

function readArguments(args: readonly unknown[]): { readonly options: Options; readonly callback: (() => void) | undefined } {
  const [first, second] = args
  const isPath = typeof first === 'string' && Number.isNaN(Number(first))
  const positional = typeof first === 'object' ? {} : isPath ? { path: first } : { port: first }
  const options = Object.assign(
    {},
    ...args.filter(each => typeof each === 'object'),
    positional,
    typeof second === 'string' && { host: second },
  )
  return { options, callback: args.find(each => typeof each === 'function') as (() => void) | undefined }
}

class Attempt {
  readonly #connection: SimulatedConnection
  readonly #to: Address
  readonly #origin: Origin
  /** Undefined until the client was asked for it. Empty if it has said nothing. */
  #greeting: Buffer | undefined

  constructor(connection: SimulatedConnection, to: Address, origin: Origin) {
    this.#connection = connection
    this.#to = to
    this.#origin = origin
  }

  proceed(): void {
    const { process, stream } = this.#connection
    if (stream.destroyed) return
    const route = process.sandbox.network.router.route(process, this.#to, this.#greeting)
    if (route === 'starting') this.#later(POLL_MS, () => this.proceed())
    else if (route === 'closed') this.#later(1, () => stream.destroy(systemError('connect', 'ECONNREFUSED', this.#to)))
    else if (route !== 'unknown') this.#open(route)
    else if (this.#greeting === undefined) this.#askForGreeting()
    else this.#giveUp(this.#greeting)
  }

  #open(route: Address): void {
    const connection = this.#connection
    const { process, stream } = connection
    process.env.net.connect({ ...route, timeoutMs: CONNECT_TIMEOUT_MS }).then(
      socket =>
        process.guard(() => {
          const { connecting } = stream
          connection.attach(socket)
          if (connecting) this.#announce()
        }),
      error => stream.destroy(error),
    )
  }

  #askForGreeting(): void {
    const connection = this.#connection
    const onGreeting = (bytes: Buffer): void => {
      if (this.#greeting !== undefined) return
      this.#greeting = bytes
      connection.onGreeting = undefined
      this.proceed()
    }
    connection.onGreeting = onGreeting
    this.#later(0, () => {
      connection.establish(this.#to, 0)
      this.#announce()
    })
    this.#later(GREETING_MS, () => onGreeting(Buffer.alloc(0)))
  }

  #giveUp(greeting: Buffer): void {
    const path = REQUEST_LINE.exec(greeting.toString('latin1'))?.[1]
    const address = formatAddress(this.#to)
    const { call = path === undefined ? `connect to ${address}` : `${address}${path}`, stack } = this.#origin
    const ofHttp = /^\/(subjects|schemas\/ids)\b/.test(path ?? '') ? 'registry' : 'service'
    const ofOther = isPostgres(greeting) ? 'database' : 'network'
    refuse(this.#connection.process, path === undefined ? ofOther : ofHttp, call, stack)
  }

  #announce(): void {
    const { stream } = this.#connection
    if (stream.destroyed) return
    stream.emit('connect')
    stream.emit('ready')
  }

  #later(delayMs: number, run: () => void): void {
    this.#connection.process.env.process.later(delayMs, 'connecting', run)
  }
}
