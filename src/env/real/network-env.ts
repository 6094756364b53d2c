import { channel } from 'node:diagnostics_channel'
import { warnOfMissingBinaries } from '../../util/native/binaries.ts'
import { collectBy, unpackedBytes } from '../../util/native/memory.ts'
import type { Logger, NetworkEnv } from '../env.ts'
import type { Observers, Telemetry } from '../observers.ts'
import { RealClock } from './clock.ts'
import { collector } from './collector.ts'
import { LocalNet } from './local/net.ts'
import { realLogger } from './logger.ts'
import { heapLimitBytes, memoryLimitBytes } from './process.ts'
import { SIMULATION } from './process-wide.ts'
import { realRandom } from './random.ts'

// Fact: all copies of @opentelemetry/api 1 share their providers in this global object, so that each library finds those of the program.
// To read them there needs no dependency, and works however the program was installed or bundled.
const PROVIDERS = Symbol.for('opentelemetry.js.api.1')

export const realObservers: Observers = {
  channel,
  telemetry: () => Reflect.get(globalThis, PROVIDERS) as Telemetry | undefined,
}

/** The default logger of a client. In a process of `ottla/simulation`, its lines have the time of that process. */
export function clientLogger(): Logger {
  const clock = SIMULATION.current?.()?.env.clock
  return realLogger({ level: 'warn', ...(clock && { wallTime: () => clock.wallTime() }) })
}

/**
 * The production environment without storage: Node's timers and sockets. Clients need no more, and load less.
 * In a process of `ottla/simulation`, it has the clock and the network of that process.
 */
export function realNetworkEnv({ logger = realLogger() }: { readonly logger?: Logger } = {}): NetworkEnv {
  const simulated = SIMULATION.current?.()?.env
  if (simulated !== undefined) return { ...simulated, logger, observers: realObservers, poisonsMemory: false }
  collectBy(collector)
  const clock = new RealClock()
  return {
    clock,
    random: realRandom,
    net: new LocalNet(clock, logger),
    logger,
    observers: realObservers,
    poisonsMemory: false,
    memoryLimitBytes: memoryLimitBytes(),
    get heapLimitBytes() {
      return heapLimitBytes()
    },
    unpackedBytes,
    warnOfMissingBinaries,
  }
}

/** For clients whose warnings are expected, such as Ottla's own in a chaos run. */
export const quietEnv = (): NetworkEnv => realNetworkEnv({ logger: { log: () => {} } })
