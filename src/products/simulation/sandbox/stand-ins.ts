// Stand-ins for functions of Node. In a simulated process they ask the simulation; everywhere else they call the original.
// Those for clocks, randomness and `dns.lookup` stay from the import of the simulation on, because modules keep such functions in
// constants when they are loaded. All others are there only during a run.

import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { MessagePort } from 'node:worker_threads'
import { processWide } from '../../../env/real/process-wide.ts'
import { callSite } from './call-site.ts'
import { postponeFinalizers } from './finalizers.ts'
import { ofIdentity, standInForIdentity } from './identity.ts'
import { ofNames, ofNetwork, standInForDispatcher, stopRealLookups } from './network/stand-ins.ts'
import { isInTransport, ofOutput } from './output.ts'
import { currentProcess, type SandboxedProcess } from './process.ts'
import { ofMeasurements, ofProcess } from './process-object.ts'
import { ofRealWork } from './real-work.ts'
import { replace, replaceValue, type Simulated, type StandIns, standIn, withCallback } from './replace.ts'
import { refuse } from './resources.ts'

/** A function of Node that has a lasting stand-in. */
export interface Original {
  /** As programs write it, such as `Math.random`. */
  readonly name: string
  readonly original: (...args: never) => unknown
}

/** By stand-in. Jest loads this module anew for each test file, but not `node:crypto`. */
const ORIGINALS = processWide('stand-ins 2', () => new WeakMap<object, Original['original']>())

export function standInForClocksAndRandomness(): void {
  for (const [owner, functions] of clocksAndRandomness()) {
    for (const [name, simulated] of Object.entries(functions)) install<() => unknown>(owner, name, original => standIn(original, simulated))
  }
  const date = install(globalThis, 'Date', simulatedDate)
  // Packages compare the constructor of a value with `Date`.
  if (date !== undefined) replace(Date.prototype, 'constructor', date)
  syncBuiltinESMExports()
}

export function originalFunctions(): Original[] {
  return clocksAndRandomness().flatMap(([owner, functions, prefix]) =>
    Object.keys(functions).map(name => ({ name: `${prefix}.${name}`, original: ORIGINALS.get(Reflect.get(owner, name))! })),
  )
}

/** @returns the stand-in; undefined if the function has one already */
function install<F extends object>(owner: object, name: string, standInFor: (original: F) => object): object | undefined {
  const present = Reflect.get(owner, name)
  if (ORIGINALS.has(present)) return undefined
  const made = standInFor(present)
  replace(owner, name, made)
  ORIGINALS.set(made, present)
  return made
}

/** @returns functions that put the originals back */
export function standInDuringRun(): (() => void)[] {
  // A test may have replaced one of them since the import.
  standInForClocksAndRandomness()
  const { exitCode } = process
  const all = [ofProcess(exitCode), ofIdentity(), ofMeasurements(), ofRealWork(), ofOutput(), ofThreads(), ofNetwork()].flat()
  const undo = inThisNode(all).flatMap(([owner, functions]) =>
    Object.entries(functions).map(([name, simulated]) => replace(owner, name, standIn(Reflect.get(owner, name), simulated))),
  )
  syncBuiltinESMExports()
  const restoreExitCode = () => void (process.exitCode = exitCode)
  const restore = () => {
    for (const each of undo.toReversed()) each()
    syncBuiltinESMExports()
  }
  // Tracing libraries add `performance.now()` to it for the time of day.
  const restoreTimeOrigin = replaceValue(performance, 'timeOrigin', simulated => simulated)
  return [
    ...standInForIdentity(),
    standInForDispatcher(),
    ...stopRealLookups(),
    postponeFinalizers(),
    restore,
    restoreExitCode,
    restoreTimeOrigin,
  ]
}

/** Leaves out the functions that only other releases of Node have. */
function inThisNode(all: StandIns): StandIns {
  const presentIn = (owner: object, functions: object) => Object.entries(functions).filter(([name]) => Reflect.get(owner, name))
  return all.map(([owner, functions, ...name]) => [owner, Object.fromEntries(presentIn(owner, functions)), ...name])
}

function clocksAndRandomness(): StandIns {
  const nanoseconds = ({ env }: SandboxedProcess) => BigInt(Math.round(env.clock.now() * 1e6))
  const hrtime: Simulated = (process, [[seconds, rest] = [0, 0]]) => {
    const passed = nanoseconds(process) - BigInt(seconds) * 1_000_000_000n - BigInt(rest)
    return [Number(passed / 1_000_000_000n), Number(passed % 1_000_000_000n)]
  }
  const randomUUID: Simulated = ({ env }) => uuidOf(4, env.random.bytes(16))
  const randomUUIDv7: Simulated = ({ env }) => {
    const bytes = env.random.bytes(16)
    bytes.writeUIntBE(env.clock.wallTime(), 0, 6)
    return uuidOf(7, bytes)
  }
  return inThisNode([
    [Date, { now: ({ env }) => env.clock.wallTime() }, 'Date'],
    [performance, { now: ({ uptimeMs }) => uptimeMs }, 'performance'],
    [process.hrtime, { bigint: nanoseconds }, 'process.hrtime'],
    [process, { hrtime, uptime: ({ uptimeMs }) => uptimeMs / 1000 }, 'process'],
    [Math, { random: ({ env }) => env.random.fraction() }, 'Math'],
    [crypto.webcrypto, { randomUUID, getRandomValues: (process, [array]) => fill(process, array) }, 'crypto'],
    [
      crypto,
      {
        randomUUID,
        randomUUIDv7,
        randomBytes: withCallback(({ env }, [size]) => env.random.bytes(size)),
        randomFill: withCallback((process, [target, offset, size]) => fill(process, target, offset, size)),
        randomFillSync: (process, [target, offset, size]) => fill(process, target, offset, size),
        randomInt: withCallback(({ env }, [a, b]) => Math.floor(b === undefined ? env.random.between(0, a) : env.random.between(a, b))),
      },
      'crypto',
    ],
    ...ofTemporal(),
    ...ofNames(),
  ])
}

function ofTemporal(): StandIns {
  const temporal = Reflect.get(globalThis, 'Temporal')
  const instant = ({ env }: SandboxedProcess) => temporal.Instant.fromEpochMilliseconds(env.clock.wallTime())
  const zoned =
    (conversion?: string): Simulated =>
    (process, [zone = temporal.Now.timeZoneId()]) => {
      const now = instant(process).toZonedDateTimeISO(zone)
      return conversion === undefined ? now : now[conversion]()
    }
  const plain = { plainDateTimeISO: zoned('toPlainDateTime'), plainDateISO: zoned('toPlainDate'), plainTimeISO: zoned('toPlainTime') }
  return temporal === undefined ? [] : [[temporal.Now, { instant, zonedDateTimeISO: zoned(), ...plain }, 'Temporal.Now']]
}

function ofThreads(): StandIns {
  const postMessage: Simulated = process => {
    // Node itself asks a new worker for its output.
    if (!isInTransport() && callSite().file !== undefined) throw refuse(process, 'thread', 'postMessage')
  }
  return [[MessagePort.prototype, { postMessage }]]
}

function simulatedDate(original: DateConstructor): DateConstructor {
  const now = () => (currentProcess() === undefined ? [] : [original.now()])
  const simulated: DateConstructor = new Proxy(original, {
    construct: (real, args, made) => Reflect.construct(real, args.length === 0 ? now() : args, made === simulated ? real : made),
    apply: real => String(Reflect.construct(real, now())),
  })
  return simulated
}

/** `offset` and `size` count elements. */
function fill<T extends ArrayBufferView | ArrayBuffer>({ env }: SandboxedProcess, target: T, offset = 0, size?: number): T {
  const bytes = ArrayBuffer.isView(target) ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength) : new Uint8Array(target)
  const { BYTES_PER_ELEMENT: unit = 1 } = target as { readonly BYTES_PER_ELEMENT?: number }
  bytes.set(env.random.bytes(size === undefined ? bytes.length - offset * unit : size * unit), offset * unit)
  return target
}

function uuidOf(version: number, bytes: Buffer): string {
  bytes[6] = (bytes[6]! & 0x0f) | (version << 4)
  bytes[8] = (bytes[8]! & 0x3f) | 0x80
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}
