// Finds the line of the user's program in a stack, for messages.

import { dirname, relative } from 'node:path'
import { fileURLToPath } from 'node:url'

const FRAMES = 40
const FRAME = /^ +at (?:async )?(?:(?<name>.*?) \()?(?<file>.+?):(?<line>\d+):\d+\)?$/gm

let ownFolder: string | undefined

export interface CallSite {
  /** The function of Node that the program called, such as `readFile`. */
  readonly call: string | undefined
  /** Absolute path of the calling file. The user's own files go before those of packages. */
  readonly file: string | undefined
  /** The same as seen from the working directory, with a colon and the line. */
  readonly place: string | undefined
  /** The installed packages in the stack, the innermost first. */
  readonly packages: readonly string[]
  /** The package that has made the call; undefined if the user's own code has. */
  readonly innermostPackage: string | undefined
}

/** Captures the stack. That is cheap as long as nothing reads it. @param above  this function and all that it has called are left out */
export function captureStack(above?: (...args: never) => unknown): Error {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = FRAMES
  const error = new Error()
  if (above !== undefined) Error.captureStackTrace(error, above)
  Error.stackTraceLimit = stackTraceLimit
  return error
}

export function callSite(error: Error = captureStack()): CallSite {
  const frames = framesOf(error).filter(({ file }) => !isOfOttla(file) && !file.includes('<anonymous>'))
  const first = frames.findIndex(({ file }) => !file.startsWith('node:'))
  const ofProgram = frames.filter(({ file }) => !file.startsWith('node:'))
  const caller = ofProgram.find(({ file }) => !file.includes('node_modules')) ?? ofProgram[0]
  const name = frames[first === -1 ? frames.length - 1 : first - 1]?.name
  return {
    call: name?.replace(/^(?:Object|Module|Function|Proxy)\.| \[as .*/g, ''),
    file: caller?.file,
    place: caller && `${relative('.', caller.file)}:${caller.line}`,
    innermostPackage: packageOf(ofProgram[0]?.file ?? ''),
    packages: [...new Set(ofProgram.flatMap(({ file }) => packageOf(file) ?? []))],
  }
}

/** The files of the functions that run, the innermost first. Node's own are left out, and so are functions that only await a result. */
export function runningFiles({ stack = '' }: Error): string[] {
  const files = framesOf({ stack: stack.replace(/^ +at async .*$/gm, '') }).map(({ file }) => file)
  return files.filter(file => !file.startsWith('node:') && !file.includes('<anonymous>'))
}

/** True for a script of the package, or a file of this project's `src`. */
export function isOfOttla(file: string): boolean {
  ownFolder ??= dirname(framesOf(captureStack())[0]?.file ?? '.')
  const root = ownFolder.replace(/(?:bundle|products.simulation.sandbox)$/, '')
  return file.startsWith(root) && !/^(?:test|bench)\b/.test(file.slice(root.length))
}

/** The name of the installed package that has the file; undefined for the user's own files. */
export function packageOf(file: string): string | undefined {
  return /^.*[\\/]node_modules[\\/]((?:@[^\\/]+[\\/])?[^\\/]+)/.exec(file)?.[1]?.replace('\\', '/')
}

/** True if the top of the stack is code of Node itself. */
export function isInNode(error: Error): boolean {
  return framesOf(error)[0]?.file.startsWith('node:') ?? true
}

function framesOf({
  stack = '',
}: Pick<Error, 'stack'>): { readonly name: string | undefined; readonly file: string; readonly line: string }[] {
  return [...stack.matchAll(FRAME)].map(({ groups }) => {
    const { name, file = '', line = '' } = groups!
    return { name, line, file: file.startsWith('file:') ? fileURLToPath(file) : file }
  })
}
