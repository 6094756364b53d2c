// Finds failed assertions that a library catches. kafkajs takes one in a handler for a reason to try again, and Express responds with 500,
// so the test would never learn of it. A program may catch its own assertions: some check their input with `node:assert`.
// Facts:
// - The constructor of Node's AssertionError assigns `generatedMessage`. chai, Vitest and Jest call `Error.captureStackTrace`.
// - A library that catches an error asks for its class, or for a property that it lacks. Both questions reach its prototype.

import { AssertionError } from 'node:assert'
import { captureStack, isOfOttla, packageOf, runningFiles } from './call-site.ts'

export interface AssertionWatch {
  /** Absolute path of the test file. */
  readonly testFile: string
  /** True while code of a living program runs. */
  readonly isInProgram: () => boolean
  readonly onSwallowed: (error: Error) => void
}

/** Jest's errors have no name of their own. */
export function isAssertion(error: unknown): boolean {
  return typeof error === 'object' && error !== null && (Reflect.get(error, 'name') === 'AssertionError' || 'matcherResult' in error)
}

/** True for an assertion that has failed in one of the user's own files. A bundle is such a file. */
export function isOwnAssertion(error: unknown): boolean {
  return (
    isAssertion(error) &&
    runningFiles(error as Error)
      .slice(0, 1)
      .some(isOwn)
  )
}

/** @returns a function that ends the watch */
export function watchAssertions({ testFile, isInProgram, onSwallowed }: AssertionWatch): () => void {
  const watched = new WeakSet<object>()
  const watch = (error: Error, counts: (catcher: string) => boolean): void => {
    if (watched.has(error)) return
    watched.add(error)
    onUse(error, stack => {
      const files = isInProgram() ? runningFiles(stack) : []
      if (files.length > 0 && !files.some(isOwn) && counts(files[0]!)) onSwallowed(error)
    })
  }
  const original = Error.captureStackTrace
  function captureStackTrace(error: object, above?: unknown): void {
    original(error, typeof above === 'function' ? above : captureStackTrace)
    if (error.constructor?.name.endsWith('AssertionError') && isInProgram()) watch(error as Error, () => true)
  }
  function setGeneratedMessage(this: Error, value: unknown): void {
    Object.defineProperty(this, 'generatedMessage', { value, writable: true, enumerable: true, configurable: true })
    const [file] = isInProgram() ? runningFiles(captureStack(setGeneratedMessage)) : []
    // A program may rely on a library to respond to bad input, or to write it to a dead letter topic. kafkajs does neither.
    if (file !== undefined && isOwn(file)) watch(this, catcher => file === testFile || isKafkajs(catcher))
  }
  Error.captureStackTrace = captureStackTrace
  Object.defineProperty(AssertionError.prototype, 'generatedMessage', { set: setGeneratedMessage, configurable: true })
  return () => {
    Error.captureStackTrace = original
    Reflect.deleteProperty(AssertionError.prototype, 'generatedMessage')
  }
}

/** Calls back with the stack of each code that asks for the error's class, or for a property that it does not have itself. */
function onUse(error: Error, callback: (stack: Error) => void): void {
  let isBusy = false
  const used = (trap: (...args: never) => unknown): void => {
    if (isBusy) return
    isBusy = true
    callback(captureStack(trap))
    isBusy = false
  }
  const get = (target: object, name: string | symbol, self: unknown): unknown => {
    used(get)
    return Reflect.get(target, name, self)
  }
  const getPrototypeOf = (target: object): object | null => {
    used(getPrototypeOf)
    return Reflect.getPrototypeOf(target)
  }
  Object.setPrototypeOf(error, new Proxy(Object.create(Object.getPrototypeOf(error)), { get, getPrototypeOf }))
}

function isOwn(file: string): boolean {
  return packageOf(file) === undefined && !isOfOttla(file)
}

/** The original, or `ottla/kafkajs`. */
function isKafkajs(file: string): boolean {
  return /(?:node_modules|products)[\\/]kafkajs[\\/]|kafkajs\.cjs$/.test(file)
}
