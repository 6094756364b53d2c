// The number of files and sockets that this process may have open. Node raises it to the hard limit when it starts.
import { closeSync, openSync, readSync } from 'node:fs'

const LIMITS_BYTES = 4096
/** macOS caps any limit at kern.maxfilesperproc, which is at least this by default. */
const MOST_WITHOUT_PROC = 10_240

let limit: number | undefined

/** Undefined on Windows, which has no such limit for sockets. */
export function openFileLimit(): number | undefined {
  if (process.platform === 'win32') return undefined
  return (limit ??= fromProc() || Math.min(fromShell() || MOST_WITHOUT_PROC, MOST_WITHOUT_PROC))
}

/** `readFileSync` would take a millisecond when it is first used. */
function fromProc(): number {
  let file: number | undefined
  try {
    file = openSync('/proc/self/limits', 'r')
    const limits = Buffer.allocUnsafe(LIMITS_BYTES)
    return Number(/^Max open files\s+(\d+)/m.exec(limits.toString('latin1', 0, readSync(file, limits, 0, LIMITS_BYTES, null)))?.[1])
  } catch {
    return Number.NaN
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

/** A child process inherits the limit. Node's own report has it too, but looks up the name of each open socket's peer. */
function fromShell(): number {
  try {
    const { execFileSync } = process.getBuiltinModule('node:child_process')
    return Number(execFileSync('/bin/sh', ['-c', 'ulimit -n'], { encoding: 'latin1', env: {}, stdio: 'pipe' }))
  } catch {
    // There is no shell, or no permission to start one.
    return Number.NaN
  }
}
