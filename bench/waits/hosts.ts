// Hosts on this machine, each a network namespace of its own, joined by a bridge. The machine's own network is not touched.
// Host 0 has the bridge and the clients. The other hosts have a node each.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { run } from '../../test/harness/process.ts'
import { compiled } from '../native.ts'

export const CLIENTS = 0

export const addressOf = (host: number): string => `10.77.0.${host === CLIENTS ? 100 : host}`

let networkCount = 0

export class Hosts {
  readonly #prefix = `ottla-bench-${process.pid}-${networkCount++}-`
  /** The hosts with a node. */
  readonly #ids: readonly number[]
  #endRelay: (() => void) | undefined

  private constructor(count: number) {
    this.#ids = Array.from({ length: count }, (_, i) => i + 1)
    process.once('exit', this.#close)
  }

  /** Runs `work` with new hosts, and removes them. */
  static async with<T>(count: number, work: (hosts: Hosts) => Promise<T>): Promise<T> {
    const hosts = new Hosts(count)
    try {
      await hosts.#connect()
      return await work(hosts)
    } finally {
      hosts.#close()
    }
  }

  /** Tries what a cell needs. @returns why this machine cannot do it, or undefined */
  static whyNot(trial: (hosts: Hosts) => Promise<void>): Promise<string | undefined> {
    return Hosts.with(2, trial).then(
      () => undefined,
      (error: Error) => error.message,
    )
  }

  /** The command line that runs a program on a host. The program keeps the process id. */
  on(host: number, command: readonly string[]): [string, string[]] {
    return ['ip', ['netns', 'exec', this.#name(host), ...command]]
  }

  /** The host drops this part of the packets from other nodes, at random. Packets from clients arrive. */
  async lose(host: number, percent: number): Promise<void> {
    await this.#drop(host, `ip saddr != { ${addressOf(CLIENTS)}, ${addressOf(host)}, 127.0.0.1 } numgen random mod 100 <= ${percent - 1}`)
  }

  /** Drops the packets between a host and the others, in both directions. Each of these hosts has to be healed. */
  async cut(host: number, others: readonly number[], { aboveBytes } = { aboveBytes: 0 }): Promise<void> {
    const from = (senders: readonly number[]) => `ip saddr { ${senders.map(addressOf).join()} } meta length > ${aboveBytes}`
    await Promise.all([this.#drop(host, from(others)), ...others.map(other => this.#drop(other, from([host])))])
  }

  /** The receiver drops the packets, because a sender's TCP would learn of it. */
  async #drop(host: number, packets: string): Promise<void> {
    await run(...this.on(host, ['nft', `add table ip loss; add chain ip loss in { type filter hook input priority 0; ${packets} drop; }`]))
  }

  async heal(host: number): Promise<void> {
    await run(...this.on(host, ['nft', 'delete table ip loss']))
  }

  /**
   * Delays the packets between nodes (../native/distance.c). The clients stay near to all nodes.
   * @param roundTripsMs  one for each host with a node. Between two hosts, the greater one counts
   */
  async setApart(roundTripsMs: readonly number[]): Promise<void> {
    for (const id of this.#ids) {
      const routes = this.#ids.filter(other => other !== id).map(other => `route add ${addressOf(other)} dev far src ${addressOf(id)}`)
      await this.#ip(id, ['tuntap add far mode tun', 'link set far txqueuelen 10000 up', ...routes])
    }
    const ends = this.#ids.map(id => `${this.#name(id)}:${roundTripsMs[id - 1]! / 2}`)
    const relay = spawn(await compiled('distance.c'), ends, { stdio: ['pipe', 'pipe', 'inherit'] })
    this.#endRelay = () => relay.kill('SIGKILL')
    await once(relay.stdout, 'readable')
    if (relay.stdout.read() === null) throw new Error('the relay between the hosts has ended')
  }

  async #connect(): Promise<void> {
    for (const host of [CLIENTS, ...this.#ids]) await run('ip', ['netns', 'add', this.#name(host)])
    const ports = this.#ids.flatMap(id => [
      `link add name port${id} type veth peer name eth0 netns ${this.#name(id)}`,
      `link set port${id} master eth0 up`,
    ])
    await this.#ip(CLIENTS, ['link add eth0 type bridge', ...ports])
    for (const host of [CLIENTS, ...this.#ids]) {
      await this.#ip(host, ['link set lo up', `addr add ${addressOf(host)}/24 dev eth0`, 'link set eth0 up'])
    }
  }

  /** Makes TCP send single packets, so that `lose` does not drop many at once. That costs CPU time. */
  async sendSinglePackets(): Promise<void> {
    for (const id of this.#ids) await this.#ip(id, ['link set eth0 gso_max_segs 1'])
  }

  async #ip(host: number, commands: readonly string[]): Promise<void> {
    await run('ip', ['-n', this.#name(host), '-batch', '-'], { stdin: `${commands.join('\n')}\n` })
  }

  #name(host: number): string {
    return `${this.#prefix}${host}`
  }

  readonly #close = (): void => {
    process.off('exit', this.#close)
    this.#endRelay?.()
    for (const name of [CLIENTS, ...this.#ids].map(host => this.#name(host))) {
      if (existsSync(`/run/netns/${name}`)) execFileSync('ip', ['netns', 'delete', name])
    }
  }
}
