// The files that a chaos run writes at its end.
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { UsageError } from '../terminal/failure.ts'

/** Checks at the start of the run that a file can be written, and not after it. An interrupted run leaves no empty file. */
export function refuseUnwritable(option: string, path: string): void {
  try {
    const isNew = !existsSync(path)
    writeFileSync(path, '', { flag: 'a' })
    if (isNew) rmSync(path)
  } catch (error) {
    throw new UsageError(`${option} ${path}: ${(error as Error).message}`)
  }
}
