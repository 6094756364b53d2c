// The latest result of each check, in results.json. A result is current while the files that it tested are unchanged.
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import type { Check } from './checks.ts'

export const RESULTS_FILE = 'test/system/prove/results.json'
const TESTED_FOLDERS = ['src', 'bin']
const LOCK_FILE = 'package-lock.json'
export const TESTED: readonly string[] = [...TESTED_FOLDERS, LOCK_FILE]

export interface Result {
  readonly outcome: 'passed' | 'failed'
  /** Ends with `-dirty` if the tested files had changes that were not committed. */
  readonly commit: string
  /** See `fingerprintOf`. */
  readonly fingerprint: string
  readonly counts: Readonly<Record<string, number>>
  readonly seconds: number
  /** The cause of a failure. */
  readonly reason?: string
}

/** By the name of the check. The latest result comes last. */
export type Results = Readonly<Record<string, Result>>
export type Status = Result['outcome'] | 'stale' | 'not run'

export function readResults(root: string): Results {
  return JSON.parse(readFileSync(join(root, RESULTS_FILE), 'utf8')) as Results
}

/** Replaces the check's earlier result. An interrupted write leaves the file as it was. */
export function saveResult(root: string, name: string, result: Result): void {
  const path = join(root, RESULTS_FILE)
  const { [name]: _, ...others } = readResults(root)
  writeFileSync(`${path}.new`, `${JSON.stringify({ ...others, [name]: result }, undefined, 2)}\n`)
  renameSync(`${path}.new`, path)
}

/** A hash of the names and contents of the tested files, committed or not. Hidden files, such as those of editors, do not count. */
export function fingerprintOf(root: string): string {
  const paths = TESTED_FOLDERS.flatMap(folder => readdirSync(join(root, folder), { recursive: true, withFileTypes: true }))
    .filter(entry => entry.isFile() && !entry.name.startsWith('.'))
    .map(entry => relative(root, join(entry.parentPath, entry.name)).replaceAll('\\', '/'))
  const hash = createHash('sha256')
  for (const path of [...paths.sort(), LOCK_FILE]) hash.update(`\0${path}\0`).update(readFileSync(join(root, path)))
  return hash.digest('hex').slice(0, 16)
}

export function statusOf(result: Result | undefined, fingerprint: string): Status {
  if (result === undefined) return 'not run'
  return result.fingerprint === fingerprint ? result.outcome : 'stale'
}

/** The checks that have not passed on the files as they are now. */
export function unproven(root: string, checks: readonly Check[]): Check[] {
  const [results, fingerprint] = [readResults(root), fingerprintOf(root)]
  return checks.filter(({ name }) => statusOf(results[name], fingerprint) !== 'passed')
}

export function countsText(counts: Result['counts']): string {
  return Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([unit, count]) => `${count.toLocaleString('en-US')} ${unit}`)
    .join(', ')
}
