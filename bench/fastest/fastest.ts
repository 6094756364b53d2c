// The peers of the second comparison: franz-go's kfake, and the floor of a broker in Node (floor-child.ts).
// Each is one process that acknowledges records from the page cache.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { build } from 'rolldown'
import { built, ROOT } from '../../build/root.ts'
import { cacheDirectory } from '../../test/harness/install.ts'
import { endProcess, listening, type Peer, startOttla, stoppedAtEnd } from '../peers.ts'
import type { PeerName } from '../results.ts'

const KFAKE_PORT = 19_461
const FLOOR_PORT = 19_462
/** The port of the broker behind the floor. */
const BEHIND_FLOOR_PORT = 19_463

/**
 * Builds kfake, in the version that kfake/go.mod names.
 * @returns the path of the program; undefined if Go is not installed
 */
export async function buildKfake(): Promise<string | undefined> {
  const program = join(cacheDirectory(), 'kfake')
  try {
    await promisify(execFile)('go', ['build', '-mod=readonly', '-o', program, '.'], { cwd: join(ROOT, 'bench', 'fastest', 'kfake') })
    return program
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

export function startKfake(program: string): Promise<Peer> {
  return startProcess({ name: 'kfake', port: KFAKE_PORT, command: [program, String(KFAKE_PORT)] })
}

/** Only the process in front is measured. The broker behind it gives clients the floor's address as its own. */
export async function startFloor(): Promise<Peer> {
  // As one CommonJS script it starts sooner, and takes less memory.
  const script = built('bench/fastest/floor-child.cjs')
  await build({
    input: built('bench/fastest/floor-child.js'),
    platform: 'node',
    output: { file: script, format: 'cjs', codeSplitting: false },
  })
  const behind = await startOttla([`advertised.listeners=PLAINTEXT://127.0.0.1:${FLOOR_PORT}`], 1, { port: BEHIND_FLOOR_PORT })
  const command = [process.execPath, script, String(FLOOR_PORT), String(BEHIND_FLOOR_PORT)] as const
  const floor = await startProcess({ name: 'floor', port: FLOOR_PORT, command })
  const stop = floor.stop
  return Object.assign(floor, { stop: () => stop().finally(() => behind.stop()) })
}

/** @param o.command  gets the data directory as its last argument */
async function startProcess(o: { name: PeerName; port: number; command: readonly [string, ...string[]] }): Promise<Peer> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'ottla-bench-'))
  const [program, ...args] = o.command
  let child: ChildProcess
  const start = () => {
    child = spawn(program, [...args, dataDirectory], { stdio: ['ignore', 'ignore', 'inherit'] })
    return listening(o.port)
  }
  const halt = async () => {
    if (child.exitCode === null && child.signalCode === null) await endProcess(child.pid!, 5000, true)
  }
  const started = start()
  const stop = stoppedAtEnd(started, async () => {
    await halt()
    rmSync(dataDirectory, { recursive: true, force: true })
  })
  await started
  return {
    name: o.name,
    bootstrap: `127.0.0.1:${o.port}`,
    get pid() {
      return child.pid!
    },
    get pids() {
      return [child.pid!]
    },
    dataDirectory,
    halt,
    start,
    haltNode: halt,
    startNode: start,
    stop,
  }
}
