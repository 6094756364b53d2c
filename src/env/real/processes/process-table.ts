// Finds all processes that a command has started, on Linux and macOS. A process belongs to a command if one of these holds:
// - it is in the session of the command (on macOS: in its process group);
// - its parent belongs to the command;
// - it has inherited the command's mark, a variable. This finds daemons, which leave both the session and their parent.
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'

export const MARK_VARIABLE = 'OTTLA_CHAOS_MARK'

export interface ProcessTree {
  /** Ids of the processes that were started, each in a session of its own. */
  readonly leaders: readonly number[]
  /** The beginning of the value of `MARK_VARIABLE`. */
  readonly mark: string
  /** `Listed.identity` of the members that were found so far. They stay members when their parent ends. */
  readonly known: Set<string>
}

export interface Listed {
  readonly pid: number
  readonly parent: number
  readonly session: number
  /** Differs from that of an earlier process with the same id. */
  readonly identity: string
  variables(): string
}

/** Returns the members that have not ended. */
export function membersOf({ leaders, mark, known }: ProcessTree): Listed[] {
  const all = (process.platform === 'linux' ? fromProc() : fromPs()).filter(({ pid }) => pid !== process.pid)
  const members = all.filter(
    each => leaders.includes(each.session) || known.has(each.identity) || each.variables().includes(`${MARK_VARIABLE}=${mark}`),
  )
  // The loop also visits the processes that it adds.
  for (const { pid } of members) members.push(...all.filter(each => each.parent === pid && !members.includes(each)))
  for (const { identity } of members) known.add(identity)
  return members
}

/** Stops all members, and returns them. A stopped process starts no child that the search could miss. */
export function freeze(tree: ProcessTree): number[] {
  // The search takes milliseconds, and the moment of a fault matters.
  for (const leader of tree.leaders) signal(-leader, 'SIGSTOP')
  const stopped = new Set<number>()
  for (let count = -1; count < stopped.size;) {
    count = stopped.size
    for (const { pid } of membersOf(tree)) if (signal(pid, 'SIGSTOP')) stopped.add(pid)
  }
  return [...stopped]
}

/** Kills all members. They may take a moment to end. */
export function killTree(tree: ProcessTree): void {
  if (process.platform === 'win32') {
    for (const pid of tree.leaders) {
      const { status } = spawnSync('taskkill', ['/pid', String(pid), '/t', '/f'], { stdio: 'ignore', windowsHide: true })
      if (status !== 0) signal(pid, 'SIGKILL')
    }
    return
  }
  for (const pid of [...freeze(tree), ...tree.leaders.map(leader => -leader)]) signal(pid, 'SIGKILL')
}

/** @returns false if the process has ended, or belongs to another user */
export function signal(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name)
  } catch {
    return false
  }
}

/** Source of the fields: proc_pid_stat(5). Processes that are older than this one are left out: it cannot have started them. */
function fromProc(): Listed[] {
  const fieldsOf = (pid: string) =>
    readOfProcess(pid, 'stat')
      .replace(/^.*\) /s, '')
      .split(' ')
  const ownStart = Number(fieldsOf('self')[19])
  return readdirSync('/proc').flatMap(pid => {
    if (!/^\d+$/.test(pid)) return []
    const { 0: state, 1: parent, 3: session, 17: threads, 19: start } = fieldsOf(pid)
    // The first thread of a process is a zombie while the others still hold its ports.
    if (start === undefined || Number(start) < ownStart || (state === 'Z' && Number(threads) <= 1)) return []
    const variables = () => readOfProcess(pid, 'environ')
    return { pid: Number(pid), parent: Number(parent), session: Number(session), identity: `${pid} ${start}`, variables }
  })
}

/** Returns '' if the process has ended, or belongs to another user. */
function readOfProcess(pid: string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1')
  } catch {
    return ''
  }
}

function fromPs(): Listed[] {
  if (process.platform === 'win32') return []
  const withVariables = process.platform === 'darwin' ? '-E' : '-e'
  const args = ['-A', '-ww', withVariables, ...['pid', 'ppid', 'pgid', 'stat', 'lstart', 'command'].flatMap(name => ['-o', `${name}=`])]
  const { stdout } = spawnSync('/bin/ps', args, { encoding: 'latin1', maxBuffer: 2 ** 28, env: { LC_ALL: 'C' } })
  return [...(stdout ?? '').matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z\s]\S* +(.{24})(.*)$/gm)].map(([, pid, parent, group, start, rest]) => ({
    pid: Number(pid),
    parent: Number(parent),
    session: Number(group),
    identity: `${pid} ${start}`,
    variables: () => rest!,
  }))
}
