// The option `signal` of calls that wait.
import { type Given, option, optionsOf } from '../util/input/options.ts'
import { matching, whereObject } from '../util/input/shape.ts'

export const SIGNAL = matching<AbortSignal>('an AbortSignal', value => typeof value === 'object' && value !== null && 'aborted' in value)

export const WAIT_OPTIONS = {
  /**
   * Ends the wait when it is aborted: the call rejects with `signal.reason`. A request that was sent before may still take effect.
   * `AbortSignal.timeout(5000)` sets a time limit.
   */
  signal: option(SIGNAL),
}

/** Options of calls that wait. */
export interface WaitOptions extends Given<typeof WAIT_OPTIONS, undefined> {}

export const WAITING = whereObject(optionsOf(WAIT_OPTIONS))

/** Callbacks by signal, since Node warns of a signal with more than ten listeners. */
const callbacks = new WeakMap<AbortSignal, Set<() => void>>()

/**
 * Calls back when the signal is aborted; never if it is aborted already.
 * @returns a function that removes the callback
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  let all = callbacks.get(signal)
  if (all === undefined) {
    const waiting = new Set<() => void>()
    callbacks.set(signal, (all = waiting))
    signal.addEventListener('abort', () => {
      for (const call of [...waiting]) call()
    })
  }
  const called = all.add(callback)
  return () => void called.delete(callback)
}

/** Settles as the operation does, or rejects with the signal's reason once it is aborted. The operation is not begun after that. */
export function unlessAborted<T>(signal: AbortSignal | null | undefined, operation: () => Promise<T>): Promise<T> {
  if (signal == null) return operation()
  if (signal.aborted) return Promise.reject(signal.reason)
  return new Promise((resolve, reject) => {
    const forget = onAbort(signal, () => reject(signal.reason))
    operation().finally(forget).then(resolve, reject)
  })
}
