// The latest result of each check, in results.json. A result is current while the files that it tested are unchanged.
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Counts } from '../../../build/counts.ts'
import type { Check } from './checks.ts'
import { fingerprintOf, readSource } from './inputs.ts'

export const RESULTS_FILE = 'test/system/prove/results.json'

export interface Result {
  readonly outcome: 'passed' | 'failed'
  /** Ends with `-dirty` if the tested files had changes that were not committed. */
  readonly commit: string
  /** See `fingerprintOf`. */
  readonly fingerprint: string
  readonly counts: Counts
  readonly seconds: number
  /** The cause of a failure. */
  readonly reason?: string
  /** The result was stale when the latest one was saved. The README leaves it out. */
  readonly wasStale?: true
}

/** By the name of the check. The latest result comes last. */
export type Results = Readonly<Record<string, Result>>
export type Status = Result['outcome'] | 'stale' | 'not run'

export function readResults(root: string): Results {
  return JSON.parse(readFileSync(join(root, RESULTS_FILE), 'utf8')) as Results
}

/** Replaces the check's earlier result, and drops those of checks that no longer exist. An interrupted write changes nothing. */
export function saveResult(root: string, name: string, result: Result, fingerprints: ReadonlyMap<string, string>): void {
  const path = join(root, RESULTS_FILE)
  const others = Object.entries(readResults(root))
    .filter(([other]) => other !== name && fingerprints.has(other))
    .map(([other, saved]) => [other, { ...saved, wasStale: saved.fingerprint !== fingerprints.get(other) || undefined }])
  writeFileSync(`${path}.new`, `${JSON.stringify({ ...Object.fromEntries(others), [name]: result }, undefined, 2)}\n`)
  renameSync(`${path}.new`, path)
}

/** The current fingerprint of each check, by its name. */
export function fingerprintsOf(root: string, checks: readonly Check[]): Map<string, string> {
  const source = readSource(root)
  return new Map(checks.map(check => [check.name, fingerprintOf(check, source)]))
}

export function statusOf(result: Result | undefined, fingerprint: string): Status {
  if (result === undefined) return 'not run'
  return result.fingerprint === fingerprint ? result.outcome : 'stale'
}

export function countsText(counts: Counts): string {
  return Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([unit, count]) => `${count.toLocaleString('en-US')} ${unit}`)
    .join(', ')
}
