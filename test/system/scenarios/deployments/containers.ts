// Runs the containers of a deployment without a container engine. Each is a process on a host of the test network. The names of containers
// and the paths of their mounts are replaced in its command and variables, so no DNS and no image take part.
import { randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CLI } from '../../../harness/broker.ts'
import type { Network } from '../../../harness/network.ts'
import { type Command, run } from '../../../harness/process.ts'

export interface Container {
  /** The names by which the other containers find it. */
  readonly hostNames: readonly string[]
  /** Begins with `ottla`. */
  readonly command: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly volumePath: string
  /** The path of the file with the cluster's secret. */
  readonly secretPath: string
  readonly clientPort: number
  /** The time from SIGTERM to SIGKILL. */
  readonly graceMs: number
  readonly readiness: Probe
  readonly liveness?: Probe
}

export interface Probe {
  readonly check: { readonly port: number; readonly path: string } | { readonly shell: string }
  readonly periodMs: number
  readonly timeoutMs: number
}

/** Container n - 1 runs on host n. @returns the command of each host */
export function commandsOf(containers: readonly Container[], network: Network, folder: string): (host: number) => Command {
  const secret = join(folder, 'secret')
  writeFileSync(secret, `${randomBytes(32).toString('hex')}\n`)
  const addresses = new Map(containers.flatMap(({ hostNames }, i) => hostNames.map(name => [name, network.address(i + 1)])))
  return host => {
    const { command, env, volumePath, secretPath } = containers[host - 1]!
    const volume = join(folder, `data-${host}`)
    // A new block volume is not empty.
    mkdirSync(join(volume, 'lost+found'), { recursive: true })
    const here = (text: string) =>
      text
        .replace(/[\w.-]+/g, word => addresses.get(word) ?? word)
        .replace(volumePath, volume)
        .replace(secretPath, secret)
    const variables = Object.fromEntries(Object.entries(env).map(([name, value]) => [name, here(value)]))
    return { command: process.execPath, args: [CLI, ...command.slice(1).map(here)], env: variables }
  }
}

export async function passes({ check, timeoutMs }: Probe, network: Network, host: number): Promise<boolean> {
  try {
    if ('shell' in check) {
      const { command, args } = network.on(host, { command: 'sh', args: ['-c', check.shell] })
      await run(command, args, { timeoutMs })
      return true
    }
    const response = await fetch(`http://${network.address(host)}:${check.port}${check.path}`, { signal: AbortSignal.timeout(timeoutMs) })
    await response.text()
    return response.ok
  } catch {
    return false
  }
}
