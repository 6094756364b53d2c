// Decides whether large writes go to the thread pool, so that they use another core while the event loop receives and checks records.
// That costs the process more CPU time. So it begins only when the event loop is the limit, and ends if the process gets no second core:
// on a machine with one core, under a container's quota, or beside other busy programs.
import { cpuMs, loopIdleMs, monotonicMs } from '../time.ts'

/** The load is measured over at least this time. */
const WINDOW_MS = 100
/** Time until the next attempt, after one that has brought no second core. */
const RETRY_MS = 1000
/** The part of its time from which the event loop counts as the limit. The process must also really get this part of a core. */
const BUSY = 0.85
/** Writes stay in the pool while the process uses this many cores, and the event loop works for this part of its time. */
const LEAST_CORES = 1.1
const LEAST_BUSY = 0.4

/** Totals since the start of the process. */
export interface Load {
  readonly nowMs: number
  /** CPU time of all threads. */
  readonly cpuMs: number
  /** Time in which the event loop waited for events. */
  readonly idleMs: number
}

export class SecondCore {
  readonly #measure: () => Load
  #last: Load | undefined
  #isUsed = false
  #retryAtMs = 0

  constructor(measure: () => Load = loadOfProcess) {
    this.#measure = measure
  }

  /** True if a large write should go to the pool. @param nowMs  on the clock of `Load.nowMs` */
  isWanted(nowMs: number = monotonicMs()): boolean {
    const last = this.#last
    if (last !== undefined && nowMs - last.nowMs < WINDOW_MS) return this.#isUsed
    const load = (this.#last = this.#measure())
    if (last === undefined) return false
    const windowMs = load.nowMs - last.nowMs
    const cores = (load.cpuMs - last.cpuMs) / windowMs
    const busy = 1 - (load.idleMs - last.idleMs) / windowMs
    if (!this.#isUsed) this.#isUsed = busy >= BUSY && cores >= BUSY && nowMs >= this.#retryAtMs
    else if (cores < LEAST_CORES || busy < LEAST_BUSY) {
      this.#isUsed = false
      this.#retryAtMs = nowMs + RETRY_MS
    }
    return this.#isUsed
  }
}

function loadOfProcess(): Load {
  return { nowMs: monotonicMs(), cpuMs: cpuMs(), idleMs: loopIdleMs() }
}
