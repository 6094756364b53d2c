// The surroundings of a test file: its runner, files beside it, and the terminal.

import { existsSync, readFileSync, writeFileSync, writeSync } from 'node:fs'
import { createRequire } from 'node:module'
import { relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { runInThisContext } from 'node:vm'
import { decodeText } from '../../../util/saved-text.ts'

export interface TestRunner {
  readonly name: 'vitest' | 'jest' | 'node:test'
  define(name: string, o: { readonly timeoutMs: number; readonly mode: 'only' | 'skip' | undefined }, body: () => Promise<void>): void
}

type DefineTest = (name: string, body: () => Promise<void>, timeoutMs: number) => void
type TestFunction = DefineTest & Readonly<Record<'only' | 'skip', DefineTest>>

/**
 * Finds the runner that has loaded the file. Its marks on the global object tell it: variables would also reach the processes that a test
 * starts. Vitest cannot be required, and offers its functions in such a mark.
 */
export function runnerOf(file: string): TestRunner {
  const globals = globalThis as { readonly __vitest_index__?: { readonly test: TestFunction }; readonly test?: TestFunction }
  const using = (name: TestRunner['name'], test: TestFunction): TestRunner => ({
    name,
    define: (title, { timeoutMs, mode }, body) => (mode === undefined ? test : test[mode])(title, body, timeoutMs),
  })
  if (globals.__vitest_index__ !== undefined) return using('vitest', globals.__vitest_index__.test)
  // The packages `expect` and `vitest` leave Jest's mark under any runner. Only Jest runs the file in a context of its own.
  const isJest = Symbol.for('$$jest-matchers-object') in globalThis && runInThisContext('globalThis') !== globalThis
  if (isJest) return using('jest', globals.test ?? createRequire(file)('@jest/globals').test)
  const { test } = process.getBuiltinModule('node:test')
  return {
    name: 'node:test',
    define: (title, { timeoutMs, mode }, body) => void test(title, { timeout: timeoutMs, ...(mode && { [mode]: true }) }, body),
  }
}

/** The path as the user would type it in the working directory. */
export function shortPath(file: string): string {
  return relative('.', file)
}

export function pathOf(location: string | URL): string {
  return String(location).startsWith('file:') ? fileURLToPath(String(location)) : String(location)
}

/** Undefined if there is no such file. */
export function readText(file: string): string | undefined {
  return existsSync(file) ? decodeText(readFileSync(file)) : undefined
}

/** @returns the absolute path */
export function writeText(file: string, text: string): string {
  writeFileSync(file, text)
  return resolve(file)
}

/** Writes to standard error past the runner, which would keep the text until the test is over. */
export function printAtOnce(text: string): void {
  try {
    writeSync(2, text)
  } catch {
    // The pipe is full or closed. Progress is not worth a failed test.
  }
}

export function hasTerminal(): boolean {
  return process.stderr.isTTY === true
}

export function parentProcessId(): number {
  return process.ppid
}
