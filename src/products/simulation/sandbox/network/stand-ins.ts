// The stand-ins that lead Node's sockets, servers, names and HTTP to the simulated network.

import { Socket as UdpSocket } from 'node:dgram'
import dns from 'node:dns'
import { Agent, OutgoingMessage } from 'node:http'
import { isIP, Server, Socket } from 'node:net'
import tls from 'node:tls'
import { runInThisContext } from 'node:vm'
import { nextTick } from '../../../../env/real/time.ts'
import { captureStack } from '../call-site.ts'
import { currentProcess, type SandboxedProcess } from '../process.ts'
import { realProcess, replace, type Simulated, type StandIns } from '../replace.ts'
import { refuse } from '../resources.ts'
import { connectSimulated, connectWithoutTls } from './connect.ts'
import { type Dispatcher, simulatedDispatcher } from './fetch.ts'
import { prepareListen } from './listen.ts'

/** The keys of the global dispatcher in undici 5 to 7, and in undici 8. */
const DISPATCHER_KEYS = [1, 2].map(version => Symbol.for(`undici.globalDispatcher.${version}`))

export function ofNetwork(): StandIns {
  // Simulated sockets have methods of their own, so this gets only sockets that were opened outside.
  const write = refused('write of a real socket')
  const udp = refused('a UDP socket')
  const resolver = Object.getPrototypeOf(Reflect.get(new dns.Resolver(), '_handle'))
  const queries = Object.getOwnPropertyNames(resolver).filter(name => /^query|^getHostByAddr$/.test(name))
  const listen: Simulated = (process, args, { self, original }) => {
    prepareListen(process, self, args)
    return original()
  }
  const getName: Simulated = (process, _, { self, original }) => `${original()}${process.sandbox.network.poolSuffix(process, self)}`
  return [
    [Socket.prototype, { connect: (process, args, { self }) => connectSimulated(process, self, args), _write: write, _writev: write }],
    [tls, { connect: (process, args) => connectWithoutTls(process, args) }],
    [Server.prototype, { _listen2: listen }],
    [resolver, Object.fromEntries(queries.map(name => [name, refused('a name server')]))],
    [UdpSocket.prototype, { bind: udp, connect: udp, send: udp }],
    [Agent.prototype, { getName }],
    [OutgoingMessage.prototype, { _storeHeader: storeHeader }],
    [globalThis, { fetch: fetchOf(globalThis.fetch) }],
  ]
}

/** Modules keep these functions in constants, as they do with clocks. */
export function ofNames(): StandIns {
  const lookup: Simulated = (process, [name, ...rest]) => {
    const found = addressOf(process, name)
    nextTick(rest.at(-1), null, ...(rest[0]?.all ? [[found]] : [found.address, found.family]))
  }
  const lookupPromise: Simulated = async (process, [name, options]) =>
    options?.all ? [addressOf(process, name)] : addressOf(process, name)
  return [
    [dns, { lookup }, 'dns'],
    [dns.promises, { lookup: lookupPromise }, 'dns.promises'],
  ]
}

/**
 * Stops the query of a real `lookup` or `lookupService` that a module took too early. Node sets `hostname` on its request before it asks
 * the system; an async hook would come too late.
 * @returns functions that end this
 */
export function stopRealLookups(): (() => void)[] {
  // The permission model forbids `process.binding`.
  if (realProcess().permission !== undefined) return []
  const { GetAddrInfoReqWrap, GetNameInfoReqWrap } = Reflect.get(realProcess(), 'binding')('cares_wrap')
  const kinds = [
    [GetAddrInfoReqWrap.prototype, 'early', 'the real dns.lookup'],
    [GetNameInfoReqWrap.prototype, 'network', 'lookupService'],
  ] as const
  return kinds.map(([prototype, kind, call]) => {
    function set(this: object, value: unknown): void {
      const process = currentProcess()
      if (process !== undefined) throw refuse(process, kind, call)
      replace(this, 'hostname', value)
    }
    Object.defineProperty(prototype, 'hostname', { set, configurable: true })
    return () => void Reflect.deleteProperty(prototype, 'hostname')
  })
}

/** Serves the package undici, and a `fetch` that a module took before the run. @returns a function that puts the originals back */
export function standInForDispatcher(): () => void {
  // Node loads its undici at the first use, and with it the real dispatcher.
  void new Headers()
  // Jest gives each test file a global object of its own.
  const undo = [...new Set([globalThis, runInThisContext('globalThis')])].flatMap(owner =>
    DISPATCHER_KEYS.map(key => {
      const outside: Dispatcher | undefined = owner[key]
      const set = (value: unknown) => void Object.defineProperty(owner, key, { value, writable: true })
      set(simulatedDispatcher({ ...(outside && { outside }) }))
      return () => set(outside)
    }),
  )
  return () => {
    for (const each of undo) each()
  }
}

/** It throws, because a call that went on would reach the real network. */
function refused(call: string): Simulated {
  return process => {
    throw refuse(process, 'network', call)
  }
}

function fetchOf(original: typeof fetch): Simulated {
  return (_, [target, init]) => {
    // Node keeps the times of 250 requests, and sets an immediate for the next one.
    performance.clearResourceTimings()
    const dispatcher = simulatedDispatcher({ origin: { call: `fetch of ${target?.url ?? target}`, stack: captureStack() } })
    // The options may be an instance of a class, such as a Request.
    const get = (options: object, key: string | symbol) => (key === 'dispatcher' ? dispatcher : Reflect.get(options, key))
    return original(target, new Proxy(init ?? {}, { get }))
  }
}

function addressOf({ sandbox }: SandboxedProcess, name: string): { readonly address: string; readonly family: number } {
  const address = sandbox.network.ipOf(name || 'localhost')
  return { address, family: isIP(address) }
}

/** Node takes the Date header from the real clock, and keeps it with a timer. */
const storeHeader: Simulated = ({ env }, _, { self, original }) => {
  if (!self.sendDate) return original()
  self.sendDate = false
  try {
    original()
  } finally {
    self.sendDate = true
  }
  if (!/^date:/im.test(self._header))
    self._header = `${self._header.slice(0, -2)}Date: ${new Date(env.clock.wallTime()).toUTCString()}\r\n\r\n`
  return undefined
}
