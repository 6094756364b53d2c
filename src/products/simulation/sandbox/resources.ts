// Decides about everything asynchronous that a simulated process begins, by the type that Node's async hooks report.
// A type that is not known here is refused: its result would come at a real time, and two runs of a seed would differ.

import { AsyncResource } from 'node:async_hooks'
import { nextTick } from '../../../env/real/time.ts'
import { type CallSite, callSite } from './call-site.ts'
import { isInTransport, leaveUnstarted } from './output.ts'
import type { SandboxedProcess } from './process.ts'
import { takerOf } from './real-work.ts'
import type { NodeImmediate, NodeTimeout } from './timers.ts'
import { IN_REAL_TIME, reasonFor } from './unsupported.ts'

/** These run in an order that the program alone decides, or never call it. `CustomGC` comes with each library made by napi-rs. */
const HARMLESS: ReadonlySet<string> = new Set([
  'TickObject',
  'Microtask',
  'ELDHISTOGRAM',
  'DNSCHANNEL',
  'CustomGC',
  'BLOBREADER',
  'DIRHANDLE',
])

/** They work only while a simulated socket hands them bytes. */
const HTTP_PARSERS: ReadonlySet<string> = new Set(['HTTPINCOMINGMESSAGE', 'HTTPCLIENTREQUEST'])

/** got loads this package, which makes a TLS socket only to find a class of Node, and never uses it. */
const IDLE_TLS_SOCKET = 'http2-wrapper'

const OR_OUTSIDE = 'or wrap the call in outside(() => …), which stops virtual time until it is done'
const PRELOAD = "setupFiles: ['ottla/simulation'] in Vitest and Jest, --import ottla/simulation with node --test"

/** For each kind of call that cannot be simulated: the reason and the way out. */
const ADVICE = {
  file: `it waits for changes of real files. Read the file once. ${IN_REAL_TIME}`,
  network: `the simulated network has only brokers, programs, postgres() and serve(). Give the program a stand-in, ${OR_OUTSIDE}. ${IN_REAL_TIME}`,
  service: "no program and no service has this address. Mock it in the test: serve('HOST', request => Response.json({ … }))",
  registry: 'it needs a schema registry. Give the test the option `schemaRegistry: true`',
  database: 'it needs Postgres. Let the test start it before the program: const db = await postgres()',
  server: 'only TCP ports are simulated. Let it listen on a port',
  thread: `another thread or process has its own time. Do the work in this thread, ${OR_OUTSIDE}. ${IN_REAL_TIME}`,
  pool: `it runs in a real thread. Use the synchronous function, ${OR_OUTSIDE}. ${IN_REAL_TIME}`,
  early: `a module took the function before ottla/simulation was loaded. Import ottla/simulation first, or let the runner load it: ${PRELOAD}`,
  tls: 'simulated connections are not encrypted. Use tls.connect, which leaves TLS out',
} as const

const KINDS: readonly (readonly [type: RegExp, kind: keyof typeof ADVICE])[] = [
  [/^(FS|FILEHANDLE|DIRHANDLE|STATWATCHER)/, 'file'],
  [/^(TCP|UDP|PIPE|GETADDRINFO|GETNAMEINFO|QUERY|HTTP)/, 'network'],
  [/^(WORKER|MESSAGEPORT|PROCESSWRAP)/, 'thread'],
  [/^(TLSWRAP|JSSTREAM)/, 'tls'],
]

/** Called within the call that begins the resource. It must not throw: Node would end the real process. */
export function takeOver(process: SandboxedProcess, type: string, resource: object): void {
  if (HARMLESS.has(type) || HTTP_PARSERS.has(type) || resource instanceof AsyncResource) return
  const take = takerOf(type, resource)
  if (type === 'Timeout') process.timers.adoptTimeout(resource as NodeTimeout)
  else if (type === 'Immediate') process.timers.adoptImmediate(resource as NodeImmediate)
  else if (type === 'RANDOMBYTESREQUEST') refuse(process, 'early')
  else if (take !== undefined) take(process, resource as never)
  else if ((type === 'JSSTREAM' || type === 'TLSWRAP') && callSite().innermostPackage === IDLE_TLS_SOCKET) return
  else if ((type === 'WORKER' || type === 'MESSAGEPORT') && isInTransport()) leaveUnstarted(resource)
  else {
    refuse(process, KINDS.find(([pattern]) => pattern.test(type))?.[1] ?? 'pool')
    // The call goes on. It must not keep the test runner alive.
    nextTick(() => (resource as { unref?(): void }).unref?.())
  }
}

/**
 * Stops the run because of the call that is under way.
 * @param call  default: the function of Node that the program has called
 */
export function refuse(process: SandboxedProcess, kind: keyof typeof ADVICE, call?: string, stack?: Error): Error {
  const site = callSite(stack)
  const what = `calls ${call ?? site.call ?? 'a native function'}`
  const reason = kind === 'early' ? undefined : reasonFor(site.packages, what)
  return reason === undefined ? stop(process, { what, site, advice: ADVICE[kind] }) : refuseBecause(process, what, reason, site)
}

/**
 * Stops the run because the program needs something that no simulation has.
 * @param what  for example 'loads Prisma'
 */
export function refuseBecause(process: SandboxedProcess, what: string, reason: string, site: CallSite = callSite()): Error {
  return stop(process, { what, site, advice: `${reason}. ${IN_REAL_TIME}` })
}

function stop(process: SandboxedProcess, o: { readonly what: string; readonly site: CallSite; readonly advice: string }): Error {
  const where = o.site.place === undefined ? '' : ` at ${o.site.place}`
  const end = o.advice.endsWith(IN_REAL_TIME) ? '' : '.'
  return process.refuse(new Error(`${process.env.process.host.name} ${o.what}${where}, which cannot be simulated: ${o.advice}${end}`))
}
