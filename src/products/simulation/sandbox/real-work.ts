// Work that Node does in its thread pool: files, asynchronous crypto, compression, native addons. It is really done, and takes no virtual
// time. Its results reach the programs in the order of the calls, whichever thread ends first.
// Facts (Node 26):
// - A request of `node:fs` gets its `oncomplete` after the async hook has seen it. It is never sent if an argument is invalid.
// - A request of `node:fs/promises` reads its `promise` twice: to return it, and to settle it.

import { AsyncResource } from 'node:async_hooks'
import fs from 'node:fs'
import { isAbsolute, resolve } from 'node:path'
import { isPromise } from 'node:util/types'
import { nextTick } from '../../../env/real/time.ts'
import type { SandboxedProcess } from './process.ts'
import { type Simulated, type StandIns, standIn } from './replace.ts'
import { pathOf } from './test-file.ts'

type Callback = (...args: unknown[]) => void

/** Functions of `node:fs` whose second argument is a path too. */
const WITH_TWO_PATHS = /^(?:copyFile|cp|link|rename)(?:Sync)?$/

/** Functions of `node:fs` that change the file of their last path. */
const CHANGING = /^(?:appendFile|copyFile|cp|createWriteStream|link|mkdir|rename|rm|rmdir|truncate|unlink|writeFile)(?:Sync)?$/

/** Ends the wait for the newest request of `node:fs`. */
let cancelNewest: (() => void) | undefined

/** For each type of async resource, the way in which it is taken over. */
export function takerOf(type: string, resource: object): ((process: SandboxedProcess, resource: never) => void) | undefined {
  if ((type.endsWith('REQUEST') || type.startsWith('FSREQ')) && 'run' in resource) return takeJob
  if (type === 'FILEHANDLE') return ownFileHandle
  if (type === 'FSREQCALLBACK') return takeFileCallback
  if (type === 'FSREQPROMISE') return takeFilePromise
  return type === 'ZLIB' ? compressAtOnce : undefined
}

export function ofRealWork(): StandIns {
  const ofModule = (module: object) => {
    const names = Object.entries(Object.getOwnPropertyDescriptors(module)).filter(([, { value }]) => typeof value === 'function')
    return Object.fromEntries(names.filter(([name]) => /^[a-z]/.test(name)).map(([name]) => [name, fileFunction(name)]))
  }
  const outside: Simulated = ({ sandbox }, _, { original }) => sandbox.outside(original)
  const webAssembly: object | undefined = Reflect.get(globalThis, 'WebAssembly')
  return [
    [fs, ofModule(fs)],
    [fs.promises, ofModule(fs.promises)],
    ...(webAssembly ? [[webAssembly, { compile: outside, instantiate: outside }] as const] : []),
  ]
}

/** Returns the exports of a native addon, such as bcrypt. A function that answers later is waited for. */
export function withAwaitedFunctions(addon: object): object {
  const call: Simulated = (process, args, { original }) => {
    const { sandbox } = process
    const callback = args.at(-1)
    let answer: Callback | undefined
    if (typeof callback === 'function') {
      answer = AsyncResource.bind(callback)
      args[args.length - 1] = (...results: unknown[]) => answer!(...results)
    }
    const { result, hasBegunWork } = sandbox.leave(() => {
      const before = sandbox.resourceCount
      return { result: original(), hasBegunWork: sandbox.resourceCount > before }
    })
    if (isPromise(result)) return sandbox.outside(() => result)
    if (answer !== undefined && hasBegunWork) answer = inTurn(process, () => callback).answer
    return result
  }
  const functions = Object.entries(addon).filter(([name, value]) => typeof value === 'function' && /^[a-z]/.test(name))
  if (typeof addon !== 'object' || functions.length === 0) return addon
  const standIns = Object.fromEntries(functions.map(([name, original]) => [name, standIn(original, call)]))
  return Object.create(Object.getPrototypeOf(addon), {
    ...Object.getOwnPropertyDescriptors(addon),
    ...Object.getOwnPropertyDescriptors(standIns),
  })
}

/** Holds virtual time until `answer` or `cancel` is called. The callback then runs in its turn, and any later call at once. */
function inTurn(process: SandboxedProcess, callback: () => Callback): { readonly answer: Callback; readonly cancel: () => void } {
  const context = new AsyncResource('real work')
  let settle: ((deliver: () => void) => void) | undefined
  process.sandbox.waitFor(new Promise(resolve => (settle = resolve)))
  return {
    cancel: () => settle?.(() => undefined),
    answer(this: unknown, ...args) {
      const deliver = () => context.runInAsyncScope(() => process.guard(() => callback().apply(this, args)))
      ;(settle ?? deliver)(deliver)
      settle = undefined
    },
  }
}

function takeFileCallback(process: SandboxedProcess, request: object): void {
  let callback: Callback
  const { answer, cancel } = inTurn(process, () => callback)
  cancelNewest = cancel
  Object.defineProperty(request, 'oncomplete', { get: () => answer, set: given => (callback = given) })
}

function takeFilePromise(process: SandboxedProcess, request: { readonly promise: Promise<unknown> }): void {
  const { sandbox } = process
  const real = request.promise
  // A process that has ended gets no answer.
  real.catch(() => undefined)
  const ordered = sandbox.outside(() => real.then(value => (isFileHandle(value) ? ownFileHandle(process, value) : value)))
  const answers = [ordered]
  Object.defineProperty(request, 'promise', { get: () => answers.pop() ?? real })
}

interface FileHandle {
  close(): Promise<void>
}

function isFileHandle(value: unknown): value is FileHandle {
  return typeof value === 'object' && value !== null && 'releaseFD' in value
}

function ownFileHandle({ sandbox, openFiles }: SandboxedProcess, handle: FileHandle): FileHandle {
  if (openFiles.has(handle)) return handle
  const close = handle.close.bind(handle)
  openFiles.set(handle, () => void sandbox.leave(close).catch(() => undefined))
  handle.close = () => (openFiles.delete(handle) ? sandbox.outside(close) : Promise.resolve())
  return handle
}

/** A relative path begins at the directory of the process, and a file that it opens is closed at its end. */
function fileFunction(name: string): Simulated {
  const pathCount = WITH_TWO_PATHS.test(name) ? 2 : name.startsWith('symlink') ? 0 : 1
  const isChanging = CHANGING.test(name)
  return ({ identity, openFiles, sandbox }, args, { original }) => {
    for (const [index, path] of identity?.cwd === undefined ? [] : args.slice(0, pathCount).entries())
      if (typeof path === 'string' && !isAbsolute(path)) args[index] = resolve(path)
    const path = args[pathCount - 1]
    const opensToWrite = /^open(?:Sync)?$/.test(name) && typeof args[1] === 'string' && /[wa+]/.test(args[1])
    if ((isChanging || opensToWrite) && (typeof path === 'string' || path instanceof URL)) sandbox.changedFiles.add(resolve(pathOf(path)))
    if (name === 'close' || name === 'closeSync') openFiles.delete(args[0])
    // A function may open a file for a module that it shares with the test.
    const own = (fd: unknown) => typeof fd === 'number' && identity?.hasOwnModules && openFiles.set(fd, closerOf(fd))
    const callback = args.at(-1)
    if (name === 'open' && typeof callback === 'function')
      args[args.length - 1] = (error: unknown, fd: unknown) => {
        own(fd)
        callback(error, fd)
      }
    cancelNewest = undefined
    try {
      const result = original()
      if (name === 'openSync') own(result)
      return result
    } catch (error) {
      ;(cancelNewest as (() => void) | undefined)?.()
      throw error
    }
  }
}

/** The number may belong to another file by then, if the program has closed it in a way that was not seen. */
function closerOf(fd: number): () => void {
  const { ino } = fs.fstatSync(fd)
  return () => {
    try {
      if (fs.fstatSync(fd).ino === ino) fs.closeSync(fd)
    } catch {
      // It is closed already.
    }
  }
}

interface ZlibHandle {
  init(...args: unknown[]): unknown
  write(...args: unknown[]): void
  writeSync(...args: unknown[]): void
}

/** `write` of a handle works in the thread pool, and then calls the function that `init` was given. */
function compressAtOnce(_: SandboxedProcess, handle: ZlibHandle): void {
  const { init } = handle
  handle.init = (...settings) => {
    const onWritten = settings.find(setting => typeof setting === 'function')!
    handle.write = (...args) => {
      handle.writeSync(...args)
      nextTick(() => onWritten.call(handle))
    }
    return init.apply(handle, settings)
  }
}

interface Job {
  run(): unknown
  ondone?: Callback
}

/**
 * Functions of `node:crypto` make a job in each of their forms: synchronous, with a callback, and in late releases with a promise. Those
 * releases also read and write whole files by jobs. A job with a callback returns something only if it has not begun.
 */
function takeJob(process: SandboxedProcess, job: Job): void {
  const { run } = job
  job.run = () => {
    const { ondone } = job
    const result = run.call(job)
    if (ondone !== undefined && result === undefined) job.ondone = inTurn(process, () => ondone).answer
    return isPromise(result) ? process.sandbox.outside(() => result) : result
  }
}
