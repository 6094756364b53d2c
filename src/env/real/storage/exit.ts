// Ends the process, also while a disk or a network drive hangs. `process.exit` waits for the threads of libuv's pool, so it never returns
// while one of them waits for such a disk. `execve` and a signal without a handler do not wait.

import { POOL_JOBS } from './pool.ts'

/** A job that keeps the exit waiting for longer counts as hung, in milliseconds. */
const HUNG_MS = 500
const POLL_MS = 10

/** As `process.exit`. It returns only to wait for the running jobs of the pool, and ends the process within `HUNG_MS` then. */
export function exitProcess(exitCode: number, hungAtMs = performance.now() + HUNG_MS): void {
  process.exitCode = exitCode
  POOL_JOBS.isExiting = true
  if (POOL_JOBS.runningCount === 0) process.exit(exitCode)
  if (performance.now() < hungAtMs) return void setTimeout(exitProcess, POLL_MS, exitCode, hungAtMs)
  process.emit('exit', exitCode)
  // `execve` keeps the exit code, and also ends process 1 of a container, which its own signals do not. Windows and Deno lack it.
  const variables = { ...process.env, NODE_OPTIONS: '', NODE_CHANNEL_FD: '' }
  if (process.platform !== 'win32') process.execve?.(process.execPath, [process.execPath, '-e', `process.exit(${exitCode})`], variables)
  // For systemd, an end by SIGTERM is a success.
  process.removeAllListeners('SIGTERM')
  process.kill(process.pid, exitCode === 0 ? 'SIGTERM' : 'SIGKILL')
}
