// A throw-away server from the machine's Postgres. It listens only on a Unix socket in a private folder.
// Facts:
// - initdb and postgres refuse to run as root.
// - Debian, Red Hat and Homebrew keep them outside the PATH.
// - After SIGKILL, the server's shared memory stays until the machine restarts. After SIGQUIT, it ends at once and removes it.
import { spawn, spawnSync } from 'node:child_process'
import { chownSync, existsSync, mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { readLines } from './output-pipes.ts'
import { killTree, MARK_VARIABLE, membersOf, signal } from './process-table.ts'

/** Not `postgres`: SQL files give tables and rights to that role, which they could not do to a superuser. */
export const SUPERUSER = 'ottla_admin'

/** Each is a folder, and the pattern of the installations in it. */
const INSTALLATIONS: readonly (readonly [string, RegExp])[] = [
  ['/usr/lib/postgresql', /^\d/],
  ['/usr', /^pgsql-/],
  ['/opt/homebrew/opt', /^postgresql/],
  ['/usr/local/opt', /^postgresql/],
  ['/Applications/Postgres.app/Contents/Versions', /^\d/],
]
const SETTINGS = {
  listen_addresses: '',
  port: 5432,
  max_connections: 500,
  shared_buffers: '32MB',
  dynamic_shared_memory_type: 'mmap',
  fsync: 'off',
  full_page_writes: 'off',
  jit: 'off',
  log_min_messages: 'log',
}
/** The path of a socket has at most 103 bytes on macOS, and the server takes a list of folders with commas. */
const FIT_FOR_SOCKETS = /^[\w./-]{1,64}$/
const START_MS = 300_000
const STOP_MS = 10_000
const QUOTED_LINES = 3

/** Plain JSON: all that `removeServer` needs, also in another process. */
export interface ServerTraces {
  readonly folder: string
  /** The id of initdb or of the server, while it runs. */
  readonly pid?: number | undefined
}

/** Returns the folder with initdb and postgres: the first in the PATH, else the newest installation. */
export function findPostgres(): string | undefined {
  const installed = INSTALLATIONS.flatMap(([folder, pattern]) =>
    (existsSync(folder) ? readdirSync(folder) : [])
      .filter(name => pattern.test(name))
      .sort((a, b) => b.localeCompare(a, 'en', { numeric: true }))
      .map(name => join(folder, name, 'bin')),
  )
  const folders = [...(process.env['PATH'] ?? '').split(delimiter).filter(Boolean), ...installed].map(folder => resolve(folder))
  return folders.find(folder => ['initdb', 'postgres'].every(name => existsSync(join(folder, name))))
}

/**
 * @param o.onTraces  called whenever they change. The caller must pass the last ones to `removeServer`, also after an error
 * @returns the path of the socket, at which `SUPERUSER` needs no password
 */
export async function startServer(
  binaries: string,
  o: { onTraces(traces: ServerTraces): void; readonly signal: AbortSignal },
): Promise<string> {
  const user = process.getuid?.() === 0 ? nobody() : undefined
  const isUsable = FIT_FOR_SOCKETS.test(tmpdir()) && spawnSync('/bin/sh', ['-c', 'cd "$0"', tmpdir()], { ...user }).status === 0
  const folder = mkdtempSync(join(isUsable ? resolve(tmpdir()) : '/tmp', 'ottla-postgres-'))
  o.onTraces({ folder })
  if (user !== undefined) chownSync(folder, user.uid, user.gid)
  const env = {
    PATH: process.env['PATH'],
    LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'],
    LC_ALL: 'C',
    TZ: 'UTC',
    [MARK_VARIABLE]: folder,
  }

  /** Resolves when it has succeeded, or is ready for connections. */
  const run = (name: string, args: readonly string[]) =>
    new Promise<void>((done, fail) => {
      o.signal.throwIfAborted()
      const file = realpathSync(join(binaries, name))
      const child = spawn(file, ['-D', 'data', ...args], { ...user, cwd: folder, env, detached: true, stdio: ['ignore', 'ignore', 'pipe'] })
      o.onTraces({ folder, pid: child.pid })
      let said: string[] = []
      const read = readLines(child.stderr, line => {
        said = [...said, line].slice(-QUOTED_LINES)
        if (line.includes('ready to accept connections')) done()
      })
      const advice = user === undefined ? '' : '. Under root Postgres runs as the user nobody, who must be able to read its installation'
      setTimeout(() => fail(new Error(`${file} is not ready after ${START_MS / 1000} s`)), START_MS).unref()
      child.on('error', error => fail(new Error(`Postgres cannot be started: ${error.message}${advice}`)))
      child.on('exit', code => {
        o.onTraces({ folder })
        void read.then(() => (code === 0 ? done() : fail(new Error(`${file} has failed: ${said.join(' / ')}`))))
      })
    })
  await run('initdb', ['--auth=trust', `--username=${SUPERUSER}`, '--encoding=UTF8', '--locale=C', '--no-sync'])
  await run('postgres', ['-k', folder, ...Object.entries(SETTINGS).flatMap(([name, value]) => ['-c', `${name}=${value}`])])
  return join(folder, `.s.PGSQL.${SETTINGS.port}`)
}

export async function removeServer({ folder, pid }: ServerTraces): Promise<void> {
  const tree = { leaders: pid === undefined ? [] : [pid], mark: folder, known: new Set<string>() }
  if (pid !== undefined) signal(-pid, 'SIGQUIT')
  for (const untilMs = performance.now() + STOP_MS; membersOf(tree).length > 0 && performance.now() < untilMs;) await sleep(20)
  killTree(tree)
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
}

/** Not the user postgres, who owns the machine's real databases. */
function nobody(): { readonly uid: number; readonly gid: number } {
  // The id is -2 on macOS, which prints it without its sign.
  const idOf = (option: string) => Number(spawnSync('id', [option, 'nobody'], { encoding: 'utf8' }).stdout) | 0 || 65_534
  return { uid: idOf('-u'), gid: idOf('-g') }
}
