// Runs the seeds of a test until one fails. Under node:test, helper processes load the same file and take seeds too. A helper only says
// which seeds pass: all others run in the test's own process.

import { environmentVariable } from '../env/real/process.ts'
import {
  coreCount,
  HELPER_VARIABLE,
  type Helper,
  hasTerminal,
  printAtOnce,
  serveAsHelper,
  startHelper,
} from '../env/real/sandbox/test-file.ts'
import { monotonicMs } from '../env/real/time.ts'
import { visible } from '../util/quote.ts'
import type { SimulatedTest } from './explore.ts'
import type { RunResult } from './run/run.ts'

/** A helper takes about as long to start as a few seeds take to run. */
const SEEDS_PER_HELPER = 10
/** Time between two progress lines, in a terminal and in a log. */
const PROGRESS_MS = { terminal: 200, log: 10_000 }

interface Seeds {
  /** The run without faults. */
  readonly calm: RunResult
  readonly runSeed: (seed: number) => Promise<RunResult>
}

interface Verdict {
  readonly hasPassed: boolean
  /** Shows that the helper runs the same test. */
  readonly calmHash: string
  readonly virtualMs: number
}

export function isHelper(): boolean {
  return environmentVariable(HELPER_VARIABLE) !== undefined
}

/** The work of a helper. */
export function screenSeeds({ calm, runSeed }: Seeds): Promise<never> {
  return serveAsHelper(async ({ seed }: { readonly seed: number }): Promise<Verdict> => {
    const { failure, faultCount, profile } = await runSeed(seed)
    return { hasPassed: failure === undefined && faultCount > 0, calmHash: calm.hash, virtualMs: profile.durationMs }
  })
}

export async function runSeeds(
  test: SimulatedTest,
  o: Seeds & { readonly count: number },
): Promise<{ failed?: RunResult; withoutFault: number }> {
  let withoutFault = 0
  const progress = new Progress(test.name, o.count)
  const open = new OpenSeeds(o.count)
  const failed = new Map<number, RunResult>()
  const cores = test.runner === 'node:test' ? (test.settings.cores ?? coreCount()) : 1
  const helpers = Array.from({ length: Math.min(cores - 1, Math.floor(o.count / SEEDS_PER_HELPER)) }, () =>
    startHelper(test.file, test.name),
  )
  const employ = async (helper: Helper): Promise<void> => {
    for (let seed = open.take(); seed !== undefined; seed = open.take()) {
      const verdict = (await helper.ask({ seed })) as Verdict | undefined
      if (!verdict?.hasPassed || verdict.calmHash !== o.calm.hash) return open.giveBack(seed)
      if (open.pass(seed)) progress.add(verdict.virtualMs)
    }
  }
  try {
    for (const helper of helpers) void employ(helper)
    // In the end, this process also takes the seeds that helpers still work on. So it never waits for one.
    for (let seed = open.take() ?? open.lowest(); seed !== undefined; seed = open.take() ?? open.lowest()) {
      const result = failed.get(seed) ?? (await o.runSeed(seed))
      if (result.failure === undefined) {
        if (result.faultCount === 0) withoutFault++
        if (open.pass(seed)) progress.add(result.profile.durationMs)
      } else if (seed === open.lowest() || result.failure.isRefusal) return { failed: result, withoutFault }
      else {
        failed.set(seed, result)
        open.endAt(seed)
      }
    }
    return { withoutFault }
  } finally {
    for (const helper of helpers) helper.end()
    progress.end()
  }
}

/** The seeds that have not passed yet. */
class OpenSeeds {
  #next = 1
  #last: number
  /** Taken, in ascending order. */
  readonly #taken = new Set<number>()
  readonly #givenBack: number[] = []

  constructor(count: number) {
    this.#last = count
  }

  take(): number | undefined {
    if (this.#givenBack.length > 0) return this.#givenBack.shift()
    if (this.#next > this.#last) return undefined
    this.#taken.add(this.#next)
    return this.#next++
  }

  lowest(): number | undefined {
    return this.#taken.values().next().value
  }

  /** @returns false if it has passed before */
  pass(seed: number): boolean {
    return this.#taken.delete(seed)
  }

  giveBack(seed: number): void {
    if (this.#taken.has(seed)) this.#givenBack.push(seed)
  }

  /** This seed has failed, so no later one is needed. It stays open, because a lower one may fail too. */
  endAt(seed: number): void {
    this.#last = Math.min(this.#last, seed)
  }
}

class Progress {
  readonly #name: string
  readonly #count: number
  #passed = 0
  #virtualMs = 0
  #shownAt = monotonicMs()

  constructor(name: string, count: number) {
    this.#name = visible(name)
    this.#count = count
  }

  add(virtualMs: number): void {
    this.#passed++
    this.#virtualMs += virtualMs
    if (monotonicMs() - this.#shownAt < PROGRESS_MS[hasTerminal() ? 'terminal' : 'log']) return
    this.#shownAt = monotonicMs()
    const line = `${this.#name}: ${this.#passed} of ${this.#count} seeds, ${Math.round(this.#virtualMs / 1000)} s of virtual time`
    printAtOnce(hasTerminal() ? `\r\x1b[K${line}` : `${line}\n`)
  }

  end(): void {
    if (hasTerminal()) printAtOnce('\r\x1b[K')
  }
}
