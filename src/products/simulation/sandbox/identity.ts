// The things by which a process of a program differs from the test and from its copies: variables, pid, host name, arguments and working
// directory. The body of the test keeps the real ones.

import { statSync } from 'node:fs'
import os from 'node:os'
import { resolve } from 'node:path'
import { currentProcess } from './process.ts'
import { realProcess, replaceValue, type Simulated, type StandIns } from './replace.ts'

/** Above the pids of Linux and macOS, so that a signal to a simulated pid reaches no real process. */
const FIRST_PID = 5_000_001
/** Node reads these only when the real process starts. */
const READ_AT_START = ['NODE_OPTIONS', 'LANG', 'LC_ALL']

/** The way in which a program is started. */
export interface Launch {
  /** Becomes `process.argv[1]`. */
  readonly script: string
  /** False for a function, which shares its modules with the test. */
  readonly hasOwnModules: boolean
  /** They are added to the variables that the test has when the process starts. Undefined removes one. */
  readonly variables: Readonly<Record<string, string | number | boolean | undefined>>
}

export interface Identity {
  readonly hasOwnModules: boolean
  readonly hostname: string
  readonly pid: number
  readonly ppid: number
  env: NodeJS.ProcessEnv
  argv: string[]
  execArgv: string[]
  title: string
  /** Undefined until the process changes its directory. */
  cwd: string | undefined
}

/** @param index  counts the processes of a run */
export function newIdentity(hostname: string, index: number, launch: Launch, warn: (text: string) => void): Identity {
  const { script, hasOwnModules, variables } = launch
  for (const name of READ_AT_START.filter(each => variables[each] !== undefined && variables[each] !== process.env[each]))
    warn(
      `Node ignores ${name} in the option env of run(), because it reads that variable only at startup. Set ${name} for the whole test command.`,
    )
  const given = Object.entries({ ...process.env, HOSTNAME: hostname, ...variables }).filter(([, value]) => value !== undefined)
  const env = new Proxy(Object.fromEntries(given.map(([name, value]) => [name, String(value)])), { set: setVariable })
  return {
    hasOwnModules,
    hostname,
    pid: FIRST_PID + index,
    ppid: 1,
    env,
    argv: [process.execPath, script],
    execArgv: [],
    title: 'node',
    cwd: undefined,
  }
}

/** As in Node, each value becomes a text, and a new time zone counts at once. */
function setVariable(all: NodeJS.ProcessEnv, name: string, value: unknown): boolean {
  all[name] = String(value)
  const caller = name === 'TZ' ? currentProcess() : undefined
  caller?.sandbox.timeZone.use(caller.identity)
  return true
}

/** @returns functions that put the real values back */
export function standInForIdentity(): (() => void)[] {
  const names = ['env', 'pid', 'ppid', 'argv', 'execArgv', 'title']
  return processObjects().flatMap(owner => names.map(name => replaceValue(owner, name, ({ identity }) => identity)))
}

export function ofIdentity(): StandIns {
  const cwd: Simulated = ({ identity }, _, { original }) => identity?.cwd ?? original()
  const chdir: Simulated = ({ identity }, [directory], { original }) => {
    if (identity === undefined) return original()
    const path = resolve(directory)
    // With the slash, a file is refused too.
    statSync(`${path}/`)
    identity.cwd = path
    return undefined
  }
  const hostname: Simulated = ({ identity }, _, { original }) => identity?.hostname ?? original()
  // Node reads the real variables for these.
  const tmpdir: Simulated = ({ identity }, _, { original }) => {
    if (identity === undefined || process.platform === 'win32') return original()
    const { TMPDIR, TMP, TEMP } = identity.env
    return (TMPDIR || TMP || TEMP || '/tmp').replace(/(?<=.)\/$/, '')
  }
  const homedir: Simulated = ({ identity }, _, { original }) =>
    identity?.env[process.platform === 'win32' ? 'USERPROFILE' : 'HOME'] ?? original()
  return [...processObjects().map(owner => [owner, { cwd, chdir }] as const), [os, { hostname, tmpdir, homedir }]]
}

function processObjects(): object[] {
  return [...new Set([process, realProcess()])]
}
