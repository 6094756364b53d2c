// The simulated network. Hosts reach each other by name, after a seeded delay, unless the link between them is cut.
// A connection keeps the order of its bytes, but they may arrive in other pieces than they were written.

import { formatAddress } from '../../util/address.ts'
import { connectError, connectTimeout } from '../connect-error.ts'
import {
  type CertificateNames,
  type ConnectOptions,
  EnvError,
  type ListenOptions,
  type Net,
  type NetListener,
  type ServerTls,
  type Socket,
  type TlsKeys,
} from '../env.ts'
import type { SimHost, SimProcess } from './host.ts'
import type { SeededRandom } from './random.ts'
import { SimSocket } from './socket.ts'
import { checkKeys, namesOf, shakeHands } from './tls.ts'
import type { SimWorld } from './world.ts'

const FIRST_FREE_PORT = 40_000
const FIRST_CLIENT_PORT = 50_000
/** Longest time in milliseconds until a kernel resends bytes that were not acknowledged. */
const RESEND_MS = 1000
/** Linux resends a lost segment after this time, and doubles the time with each further loss, up to the second value. */
const FIRST_RETRANSMISSION_MS = 200
const LAST_RETRANSMISSION_MS = 120_000
const OWN_NAMES = new Set(['localhost', '127.0.0.1', '::1'])
const ALL_INTERFACES = new Set(['0.0.0.0', '::', ''])

/** Additional delay of a link, on top of the world's own latency. */
export interface LinkDelay {
  readonly delayMs: number
  /** Upper bound of a random delay that is added for each piece. */
  readonly jitterMs: number
}

/** `silent`: nothing arrives. `refusing`: connecting is also refused, as by a firewall that rejects, even if a process listens there. */
type Cut = 'silent' | 'refusing'

interface Listener {
  readonly process: SimProcess
  readonly options: ListenOptions
  readonly port: number
  /** Undefined: connections are not encrypted. */
  keys: ServerTls | undefined
}

export class SimNetwork {
  readonly world: SimWorld
  readonly random: SeededRandom
  /** Sees all bytes just before a process reads them. It must not keep or change them. */
  onRead: ((socket: SimSocket, bytes: Buffer) => void) | undefined
  /** Sees the chunks of each write before they are sent. It must not keep or change them. */
  onWrite: ((socket: SimSocket, chunks: readonly Uint8Array[]) => void) | undefined
  readonly #listeners = new Map<SimHost, Map<number, Listener>>()
  readonly #sockets = new Map<SimProcess, Set<SimSocket>>()
  /** Cut links, by "from→to". */
  readonly #cuts = new Map<string, Cut>()
  readonly #delays = new Map<string, LinkDelay>()
  /** Share of the segments that a link loses. */
  readonly #losses = new Map<string, number>()
  /** Links that drop large packets, each with the connections that are stuck at one. */
  readonly #blackHoles = new Map<string, Set<object>>()
  /** The arrivals that such a link does not pass. */
  readonly #large = new WeakSet<() => void>()
  /** The time at which the last fault of a kind ends on a link, by "kind from→to". */
  readonly #faultEnds = new Map<string, number>()
  /** Data that waits at a cut link, by connection. After the cut, the sender's kernel resends it. */
  readonly #held = new Map<string, Map<object, (() => void)[]>>()
  /** Connections whose kernels have not resent yet, after a cut or a loss. Data sent meanwhile waits behind the resent data. */
  readonly #resending = new Map<object, (() => void)[]>()
  /** Sockets of machines that disappeared silently. The other ends do not know that these connections are over. */
  readonly #silentlyGone = new Map<SimHost, SimSocket[]>()
  #nextPort = FIRST_CLIENT_PORT

  constructor(world: SimWorld) {
    this.world = world
    this.random = world.stream('network')
  }

  /** Stops everything from one host to the other. Connections stay open, and `heal` delivers what waits. */
  cut(from: string, to: string, how: Cut = 'silent'): void {
    this.#cuts.set(linkOf(from, to), how)
  }

  /** Cuts every link between the two sides, in both directions. */
  partition(side: readonly string[], other: readonly string[]): void {
    for (const a of side) {
      for (const b of other) {
        this.cut(a, b)
        this.cut(b, a)
      }
    }
  }

  /** @param resendMs  each old connection resends its waiting data at a random time within this period; new connections work at once */
  heal(from: string, to: string, { resendMs = 0 } = {}): void {
    const link = linkOf(from, to)
    this.#cuts.delete(link)
    this.#faultEnds.delete(`cut ${link}`)
    const held = this.#held.get(link)
    this.#held.delete(link)
    for (const [connection, arrivals] of held ?? []) {
      const earlier = this.#resending.get(connection)
      if (earlier !== undefined) {
        earlier.push(...arrivals)
        continue
      }
      this.#resending.set(connection, arrivals)
      this.world.schedule(resendMs === 0 ? 0 : this.random.fraction() * resendMs, 'resent', () => this.#resend(from, to, connection))
    }
  }

  healAll(options: { readonly resendMs?: number } = {}): void {
    for (const link of [...this.#cuts.keys()]) {
      const [from, to] = link.split('→')
      this.heal(from!, to!, options)
    }
    for (const link of [...this.#blackHoles.keys()]) {
      const [from, to] = link.split('→')
      this.passLargePackets(from!, to!)
    }
    this.#delays.clear()
    this.#losses.clear()
    this.#faultEnds.clear()
  }

  /** Schedules the end of a fault. `end` is not called for a link that is healed by then, or has a longer fault of this kind. */
  endAfter(
    { type, ms }: { readonly type: 'cut' | 'slowLink' | 'lossyLink' | 'blackHole'; readonly ms: number },
    links: readonly (readonly [from: string, to: string])[],
    end: (from: string, to: string) => void,
  ): void {
    const endMs = this.world.now + ms
    const keys = links.map(link => `${type} ${linkOf(...link)}`)
    for (const key of keys) this.#faultEnds.set(key, Math.max(endMs, this.#faultEnds.get(key) ?? 0))
    if (!Number.isFinite(ms)) return
    this.world.schedule(ms, 'heal', () => {
      for (const [i, link] of links.entries()) if (this.#faultEnds.get(keys[i]!) === endMs) end(...link)
    })
  }

  isCut(from: string, to: string): boolean {
    return this.#cuts.has(linkOf(from, to))
  }

  /** Delays everything sent from now on; undefined ends the delay. The order within a connection stays. */
  slow(from: string, to: string, delay: LinkDelay | undefined): void {
    if (delay === undefined) this.#delays.delete(linkOf(from, to))
    else this.#delays.set(linkOf(from, to), delay)
  }

  /**
   * Loses a share of the segments from one host to the other; 0 ends the loss. As in TCP, no byte is missing at the receiver:
   * the connection stands still until the lost segment is resent and gets through.
   */
  lose(from: string, to: string, share: number): void {
    if (share === 0) this.#losses.delete(linkOf(from, to))
    else this.#losses.set(linkOf(from, to), share)
  }

  /**
   * Simulates a black hole for the path MTU. This direction of a connection is stuck from its first write of more than 1,400 bytes.
   * A new connection works until its own first large write.
   */
  dropLargePackets(from: string, to: string): void {
    if (!this.#blackHoles.has(linkOf(from, to))) this.#blackHoles.set(linkOf(from, to), new Set())
  }

  passLargePackets(from: string, to: string): void {
    for (const connection of this.#blackHoles.get(linkOf(from, to)) ?? [])
      this.world.schedule(0, 'resent', () => this.#resend(from, to, connection))
    this.#blackHoles.delete(linkOf(from, to))
  }

  /** True if the data that this end sends waits behind a large packet. */
  isStuck(socket: SimSocket): boolean {
    return this.#blackHoles.get(linkOf(socket.process.host.name, socket.peerProcess.host.name))?.has(socket) === true
  }

  /** Resets every connection between the two hosts at both ends. @returns the number of connections */
  reset(a: string, b: string): number {
    const between = this.#between(a, b)
    for (const socket of between) socket.resetFromOutside()
    return between.length / 2
  }

  /**
   * Simulates a firewall that forgets every connection between the two hosts. Neither end is informed, but nothing passes any more.
   * @param o.resets  an end that sends gets a reset; if false, the connections stay half-open for ever
   * @returns the number of connections
   */
  forget(a: string, b: string, o: { readonly resets: boolean }): number {
    const between = this.#between(a, b)
    for (const socket of between) socket.forgottenInTheMiddle(o)
    return between.length / 2
  }

  /** Both ends of every connection between the two hosts. */
  #between(a: string, b: string): SimSocket[] {
    const [near, far] = [this.world.findHost(a)?.process, this.world.findHost(b)?.process]
    if (near === undefined || far === undefined) return []
    const towards = (from: SimProcess, to: SimProcess) =>
      [...(this.#sockets.get(from) ?? [])].filter(({ peerProcess }) => peerProcess === to)
    return near === far ? towards(near, near) : [...towards(near, far), ...towards(far, near)]
  }

  latency(from: SimHost, to: SimHost): number {
    const [least, most] = this.world.options.latencyMs
    const fraction = this.random.fraction()
    const stretch = this.random.chance(0.01) ? 10 : 1
    const usual = (least + (most - least) * fraction * fraction) * stretch
    if (this.#delays.size === 0) return usual
    const more = this.#delays.get(linkOf(from.name, to.name))
    return more === undefined ? usual : usual + more.delayMs + this.random.fraction() * more.jitterMs
  }

  /**
   * Delivers data at `link.time` or, if the link is cut then, after the cut.
   * @param link.connection  data of the same connection stays in order
   */
  carry(
    link: {
      readonly from: SimHost
      readonly to: SimHost
      readonly time: number
      readonly kind: string
      readonly connection: object
      readonly isLarge?: boolean
    },
    arrive: () => void,
  ): void {
    const { from, to, connection } = link
    if (link.isLarge === true && this.#blackHoles.size > 0) this.#large.add(arrive)
    this.world.scheduleAt(link.time, link.kind, () => {
      if (this.#loses(from.name, to.name) && !this.#resending.has(connection)) {
        this.#resending.set(connection, [])
        this.#retransmit(from.name, to.name, connection, FIRST_RETRANSMISSION_MS)
      }
      this.#passOrHold(from.name, to.name, connection, arrive)
    })
  }

  /** Draws whether the link loses a segment. A cut link loses none: it holds them. */
  #loses(from: string, to: string): boolean {
    const share = this.#losses.size === 0 ? undefined : this.#losses.get(linkOf(from, to))
    return share !== undefined && !this.isCut(from, to) && this.random.chance(share)
  }

  #retransmit(from: string, to: string, connection: object, afterMs: number): void {
    this.world.schedule(afterMs, 'resent', () => {
      if (this.#loses(from, to)) this.#retransmit(from, to, connection, Math.min(2 * afterMs, LAST_RETRANSMISSION_MS))
      else this.#resend(from, to, connection)
    })
  }

  #resend(from: string, to: string, connection: object): void {
    const arrivals = this.#resending.get(connection)!
    this.#resending.delete(connection)
    for (const arrive of arrivals) this.#passOrHold(from, to, connection, arrive)
  }

  #passOrHold(from: string, to: string, connection: object, arrive: () => void): void {
    const resending = this.#resending.size === 0 ? undefined : this.#resending.get(connection)
    if (resending !== undefined) {
      resending.push(arrive)
      return
    }
    const stuck = this.#blackHoles.size > 0 && this.#large.has(arrive) ? this.#blackHoles.get(linkOf(from, to)) : undefined
    if (stuck !== undefined) {
      stuck.add(connection)
      this.#resending.set(connection, [arrive])
      return
    }
    if (this.#cuts.size === 0) {
      arrive()
      return
    }
    const link = linkOf(from, to)
    if (!this.#cuts.has(link)) {
      arrive()
      return
    }
    let held = this.#held.get(link)
    if (held === undefined) this.#held.set(link, (held = new Map()))
    const arrivals = held.get(connection)
    if (arrivals === undefined) held.set(connection, [arrive])
    else arrivals.push(arrive)
  }

  listen(process: SimProcess, options: ListenOptions): NetListener {
    const host = process.host
    const ports = this.#portsOf(host)
    let port = options.port
    if (port === 0) for (port = FIRST_FREE_PORT; ports.has(port);) port++
    if (ports.has(port)) throw new EnvError('EADDRINUSE', `listen on ${formatAddress({ host: options.host, port })}: it is in use`)
    const known = OWN_NAMES.has(options.host) || ALL_INTERFACES.has(options.host) || options.host === host.name
    if (!known)
      throw new EnvError('EADDRNOTAVAIL', `listen on ${formatAddress({ host: options.host, port })}: not an address of ${host.name}`)
    if (options.tls !== undefined) checkKeys(options.tls.keys)
    const listener: Listener = { process, options, port, keys: options.tls?.keys }
    ports.set(port, listener)
    return {
      host: options.host,
      port,
      close: () => {
        if (ports.get(port) === listener) ports.delete(port)
        return new Promise(resolve => this.world.turn(process, resolve))
      },
      changeKeys: keys => {
        checkKeys(keys)
        listener.keys = keys
      },
    }
  }

  connect(process: SimProcess, o: ConnectOptions): Promise<Socket> {
    return new Promise((resolve, reject) => {
      let over = false
      const fail = (delayMs: number, code: string, detail = code) => {
        over = true
        process.later(delayMs, 'connect failed', () => reject(connectError(code, o, { detail })))
      }
      const own = OWN_NAMES.has(o.host) || ALL_INTERFACES.has(o.host) || o.host === process.host.name
      const target = own ? process.host : this.world.findHost(o.host)
      if (target === undefined) {
        fail(this.latency(process.host, process.host), 'ENOTFOUND')
        return
      }
      const connection = {}
      const there = () => this.world.now + this.latency(process.host, target)
      const back = () => this.world.now + this.latency(target, process.host)
      const timer = process.later(o.timeoutMs, 'connect timeout', () => {
        over = true
        reject(connectTimeout(o, o.timeoutMs))
      })
      const answer = (kind: string, arrive: () => void) =>
        this.carry({ from: target, to: process.host, time: back(), kind, connection }, () => {
          if (timer !== undefined) timer.run = undefined
          if (over || !process.alive) return
          arrive()
        })
      if (this.#cuts.get(linkOf(process.host.name, target.name)) === 'refusing') {
        this.world.scheduleAt(there(), 'refused', () => {
          if (timer !== undefined) timer.run = undefined
          if (!over && process.alive) fail(0, 'ECONNREFUSED')
        })
        return
      }
      this.carry({ from: process.host, to: target, time: there(), kind: 'connecting', connection }, () => {
        if (over || !process.alive || target.silent) return
        const listener = this.#portsOf(target).get(o.port)
        if (listener?.process.alive !== true || (!own && OWN_NAMES.has(listener.options.host))) {
          answer('refused', () => fail(0, 'ECONNREFUSED'))
          return
        }
        if (listener.options.tls?.mayBegin?.(process.host.name) === false) {
          answer('connected', () => process.later(0, 'connected', () => resolve(this.#dead(process, listener))))
          return
        }
        const hands = shakeHands(o, listener)
        if ('code' in hands) {
          listener.options.tls?.onRefused?.(process.host.name, hands.reason)
          // A client without TLS notices only that its connection ends.
          if (o.tls === undefined) answer('connected', () => process.later(0, 'connected', () => resolve(this.#dead(process, listener))))
          else answer('refused', () => fail(0, hands.code, hands.reason))
          return
        }
        const [near, far] = this.#join(process, listener)
        near.peerSubject = hands.server
        far.peerSubject = hands.client
        this.world.enter(listener.process, 'accepted', () => listener.options.onConnection(far))
        // Bytes from the accepting end arrive after this, because they belong to the same connection.
        this.carry({ from: target, to: process.host, time: far.inOrder(back()), kind: 'connected', connection: far }, () => {
          if (timer !== undefined) timer.run = undefined
          // The caller has given up, so nothing will ever read from this socket.
          if (over || !process.alive) near.destroy()
          else this.world.enter(process, 'connected', () => resolve(near))
        })
      })
    })
  }

  /** Ends the connections of a dead process as its kernel would: with an end, a reset, or silence. */
  processDied(process: SimProcess, options: { readonly silent: boolean }): void {
    this.#listeners.delete(process.host)
    process.host.silent = options.silent
    const sockets = [...(this.#sockets.get(process) ?? [])]
    for (const socket of sockets) socket.processDied({ silent: options.silent, reset: this.random.chance(0.5) })
    this.#sockets.delete(process)
    if (options.silent) this.#silentlyGone.set(process.host, [...(this.#silentlyGone.get(process.host) ?? []), ...sockets])
  }

  /** The kernels of its peers resend unacknowledged bytes after a random time. */
  hostIsBack(host: SimHost): void {
    for (const socket of this.#silentlyGone.get(host) ?? []) {
      this.world.schedule(this.random.between(0, RESEND_MS), 'resent', () => socket.machineIsBack())
    }
    this.#silentlyGone.delete(host)
  }

  closed(socket: SimSocket): void {
    this.#sockets.get(socket.process)?.delete(socket)
  }

  #join(process: SimProcess, listener: Listener): [near: SimSocket, far: SimSocket] {
    const clientPort = this.#nextPort++
    const clientName = process.host === listener.process.host ? '127.0.0.1' : process.host.name
    const serverName = process.host === listener.process.host ? '127.0.0.1' : listener.process.host.name
    const near = new SimSocket(this, process, { remoteHost: serverName, remotePort: listener.port, localPort: clientPort })
    const far = new SimSocket(this, listener.process, { remoteHost: clientName, remotePort: clientPort, localPort: listener.port })
    near.join(far)
    for (const socket of [near, far]) {
      const sockets = this.#sockets.get(socket.process)
      if (sockets === undefined) this.#sockets.set(socket.process, new Set([socket]))
      else sockets.add(socket)
    }
    return [near, far]
  }

  /** A connection that its other end has closed already. */
  #dead(process: SimProcess, listener: Listener): SimSocket {
    const [near, far] = this.#join(process, listener)
    far.destroy()
    return near
  }

  #portsOf(host: SimHost): Map<number, Listener> {
    let ports = this.#listeners.get(host)
    if (ports === undefined) this.#listeners.set(host, (ports = new Map()))
    return ports
  }
}

/** The `Net` of one process. */
export class SimNet implements Net {
  readonly #process: SimProcess

  constructor(process: SimProcess) {
    this.#process = process
  }

  listen(options: ListenOptions): Promise<NetListener> {
    return new Promise((resolve, reject) => {
      this.#process.later(0, 'listen', () => {
        try {
          resolve(this.#process.world.network.listen(this.#process, options))
        } catch (error) {
          reject(error)
        }
      })
    })
  }

  certificateOf(keys: TlsKeys): Promise<CertificateNames> {
    return new Promise((resolve, reject) => {
      this.#process.later(0, 'read certificate', () => {
        try {
          resolve(namesOf(keys))
        } catch (error) {
          reject(error)
        }
      })
    })
  }

  connect(options: ConnectOptions): Promise<Socket> {
    return this.#process.world.network.connect(this.#process, options)
  }
}

function linkOf(from: string, to: string): string {
  return `${from}→${to}`
}
