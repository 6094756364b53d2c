// Machines with a network and an /etc/hosts of their own, as containers have them. They are namespaces of Linux, so no container engine is
// needed.
import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Finished, run } from '../../harness/process.ts'

export interface Machine {
  readonly address: string
  start(command: readonly string[], env: Readonly<Record<string, string>>): ChildProcessWithoutNullStreams
  /** Runs a command until it ends. */
  run(command: readonly string[], o?: { readonly env?: Readonly<Record<string, string>>; readonly stdin?: string }): Promise<Finished>
}

const NETWORK = '10.79.0.'

/** Why there can be no such machines here; undefined if there can. */
export const missing: string | undefined = (() => {
  if (process.platform !== 'linux') return 'only Linux has namespaces'
  try {
    execFileSync('unshare', ['-rnm', 'sh', '-c', 'ip link set lo up && ip link add br0 type bridge && mount -t tmpfs none /mnt'], {
      stdio: 'pipe',
    })
    return undefined
  } catch (error) {
    return `no namespaces: ${String((error as { stderr?: Buffer }).stderr ?? error).trim()}`
  }
})()

export class Machines implements AsyncDisposable {
  readonly all: readonly Machine[]
  readonly #holders: readonly ChildProcessWithoutNullStreams[]
  readonly #folder: string

  private constructor(all: readonly Machine[], holders: readonly ChildProcessWithoutNullStreams[], folder: string) {
    this.all = all
    this.#holders = holders
    this.#folder = folder
  }

  /** @param names  for each machine, the names under which all of them find it */
  static async open(names: readonly (readonly string[])[]): Promise<Machines> {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-machines-'))
    const holders: ChildProcessWithoutNullStreams[] = []
    const network = await held(['unshare', '-rnm'], 'ip link set lo up; ip link add br0 type bridge; ip link set br0 up')
    holders.push(network)
    const all: Machine[] = []
    for (const [i, own] of names.entries()) {
      const others = names.flatMap((each, j) => (j === i ? [] : [`${NETWORK}${j + 1} ${each.join(' ')}`]))
      const hosts = join(folder, `hosts-${i}`)
      writeFileSync(hosts, ['127.0.0.1 localhost', `${NETWORK}${i + 1} ${[hostname(), ...own].join(' ')}`, ...others, ''].join('\n'))
      const machine = await held([...entering(network), 'unshare', '-nm'], `mount --bind ${hosts} /etc/hosts; ip link set lo up`)
      holders.push(machine)
      const link = `ip link add v${i} type veth peer name eth0 netns ${machine.pid}; ip link set v${i} master br0 up`
      execFileSync('nsenter', [...entering(network).slice(1), 'sh', '-c', link])
      const address = `${NETWORK}${i + 1}`
      const enter = entering(machine)
      execFileSync(enter[0]!, [...enter.slice(1), 'sh', '-c', `ip addr add ${address}/24 dev eth0; ip link set eth0 up`])
      all.push({
        address,
        start: (command, env) => spawn(enter[0]!, [...enter.slice(1), ...command], { env: { ...base(), ...env } }),
        run: (command, { env = {}, stdin } = {}) =>
          run(enter[0]!, [...enter.slice(1), ...command], {
            env: { ...base(), ...env },
            ...(stdin === undefined ? {} : { stdin }),
            expect: 'any',
            timeoutMs: 20_000,
          }),
      })
    }
    return new Machines(all, holders, folder)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const holder of this.#holders) holder.stdin.end()
    await Promise.all(this.#holders.map(holder => new Promise(resolve => holder.once('close', resolve))))
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

/** The variables of this process that a command needs. */
function base(): Record<string, string> {
  return { PATH: process.env['PATH'] ?? '' }
}

/** Starts a process that keeps new namespaces until its input ends. */
async function held(unshare: readonly string[], setUp: string): Promise<ChildProcessWithoutNullStreams> {
  const child = spawn(unshare[0]!, [...unshare.slice(1), 'sh', '-e', '-c', `${setUp}; echo ready; exec cat`])
  let said = ''
  child.stderr.on('data', (chunk: Buffer) => {
    said += chunk.toString()
  })
  await new Promise<void>((resolve, reject) => {
    child.stdout.once('data', () => resolve())
    child.once('close', () => reject(new Error(`no namespace: ${said}`)))
  })
  return child
}

function entering({ pid }: ChildProcessWithoutNullStreams): string[] {
  return ['nsenter', '-t', String(pid), '-U', '-n', '-m', '--preserve-credentials']
}
