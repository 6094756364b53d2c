// The names of the simulated network: `host:port` leads to a broker, to a copy of a program, or to a server that Ottla plays.
// Programs often have addresses of a developer's machine or of a compose file in their source, so where a name leads nowhere, the
// port and the client's first bytes decide.

import type { Socket } from '../../../env/env.ts'
import type { SimEnv } from '../../../env/virtual/host.ts'
import type { SimWorld } from '../../../env/virtual/world.ts'
import { ApiVersions } from '../../../protocol/api/18-api-versions.ts'
import { type Address, formatAddress, isLoopback } from '../../../util/address.ts'
import type { SeenStep } from '../../chaos/aims/steps.ts'
import type { SimulatedCluster } from '../cluster/cluster.ts'
import { CLIENT_PORT } from '../cluster/node.ts'
import type { Call, Route, Router } from '../sandbox/network/network.ts'
import type { SandboxedProcess } from '../sandbox/process.ts'
import { HttpCallOutcomes } from './answers.ts'
import { TEST_HOST } from './injector.ts'
import type { ProgramCopy } from './programs.ts'
import type { Story } from './story.ts'

/** A process that has not listened on a port after this time is no longer waited for. */
const START_MS = 60_000
/** 9092 and its usual variants, such as 9094 and 29092. */
const KAFKA_PORT = /^\d?909[2-9]$/
/** Redis, MongoDB, MySQL and RabbitMQ. No program is waited for there. */
const FOREIGN_PORTS: readonly number[] = [6379, 27017, 3306, 5672]

/** Vitest and Jest set the variable, and many servers then leave `listen` to their tests. */
const NOT_IN_TESTS =
  " Its NODE_ENV is 'test'. If that keeps the program from listening, give run() the option `env: { NODE_ENV: 'production' }`."

/** A server on a host of its own, which no fault hits. */
export interface PlayedServer {
  /** The name of its host, and the port on which it listens there. */
  readonly address: Address
  /** True for the addresses that are its own. Default: `address`. */
  readonly has?: (address: Address) => boolean
  /** True for addresses that lead to it if nothing else has them. Default: those with its port, such as `localhost:5432` and `db:5432`. */
  readonly standsFor?: (address: Address) => boolean
  /** True for the first bytes of its clients. They reach it at any address that leads nowhere else. */
  readonly speaks?: (greeting: Buffer) => boolean
}

export interface NetworkParts {
  readonly cluster: SimulatedCluster
  /** By host name. It grows during the run. */
  readonly copies: ReadonlyMap<string, ProgramCopy>
  readonly story: Story
  readonly onStep: Router['reached']
}

export class Network implements Router {
  readonly reached: (step: SeenStep) => boolean
  readonly answers = new HttpCallOutcomes()
  readonly #world: SimWorld
  readonly #story: Story
  readonly #cluster: SimulatedCluster
  readonly #copies: ReadonlyMap<string, ProgramCopy>
  readonly #servers: Required<PlayedServer>[] = []
  /** The ports on which some program has listened. */
  readonly #usedPorts = new Set<number>()
  /** A client that connects again may begin with any request. */
  readonly #kafkaAddresses = new Set<string>()
  /** Number of connections that were led to a program, by caller and address. */
  readonly #turns = new Map<string, number>()

  /** For each program that has taken no connection of the test so far: an address at which it has refused one. */
  readonly #unreached = new Map<string, Address | undefined>()

  constructor({ cluster, copies, story, onStep }: NetworkParts) {
    this.reached = onStep
    this.#world = cluster.world
    this.#story = story
    this.#cluster = cluster
    this.#copies = copies
  }

  /** The hosts of the servers that Ottla plays. */
  get servers(): string[] {
    return this.#servers.map(({ address }) => address.host)
  }

  /** True if a program, a broker or a server has this name. */
  isTaken(name: string): boolean {
    return this.#world.findHost(name) !== undefined || this.#copiesNamed(name).length > 0
  }

  /**
   * Adds the host of a server.
   * @param accept  gets each connection, in an event of that host; undefined if the caller listens there by itself
   * @returns the environment of the host
   */
  add(server: PlayedServer, accept?: (socket: Socket) => void): SimEnv {
    const { host, port } = server.address
    if (this.isTaken(host)) throw new RangeError(`There is a host ${host} already.`)
    const env = this.#world.env(host)
    this.#servers.push({
      has: to => to.host === host && to.port === port,
      standsFor: to => to.port === port,
      speaks: () => false,
      ...server,
    })
    if (accept !== undefined) this.#world.network.listen(env.process, { host, port, onConnection: accept })
    return env
  }

  opened({ env }: SandboxedProcess, port: number): void {
    if (this.#copies.has(env.process.host.name)) this.#usedPorts.add(port)
  }

  called(caller: string): ((call: Call) => void) | undefined {
    const story = this.#story
    const sinceMs = story.nowMs
    if (!story.isLogging && caller !== TEST_HOST) return undefined
    return call => {
      story.note({ type: 'call', ...call, sinceMs })
      const program = this.#copies.get(call.server)?.program
      if (caller === TEST_HOST && program !== undefined) this.answers.note(program, call)
    }
  }

  /** A body that passes over failed requests would pass although it has tested nothing. @throws Error if a program has refused them all */
  checkReached(): void {
    for (const [program, to] of this.#unreached) {
      if (to === undefined) continue
      const copies = this.#copiesNamed(program)
      const ports = new Set(copies.flatMap(({ process }) => [...(process?.ports.keys() ?? [])]))
      const instead = ports.size === 0 ? 'does not listen' : `listens on port ${[...ports].join(' and ')}`
      const hint = ports.size === 0 && copies[0]?.process?.identity?.env['NODE_ENV'] === 'test' ? NOT_IN_TESTS : ''
      throw new Error(`No request of the test has reached ${formatAddress(to)}: ${program} ${instead}.${hint}`)
    }
  }

  route(from: SandboxedProcess, given: Address, greeting?: Buffer): Route {
    const to = { host: isLoopback(given.host) || given.host === '0.0.0.0' ? 'localhost' : given.host.toLowerCase(), port: given.port }
    if (Number.isNaN(to.port) && this.#cluster.nodes.some(({ name }) => name === to.host)) this.#warnOfList(from, to.host)
    const isLocal = to.host === 'localhost'
    if (isLocal && from.ports.get(to.port) === 'open') return to
    const server = this.#servers.find(({ has }) => has(to))
    if (server !== undefined) return server.address
    const named = this.#copiesNamed(to.host)
    if (named.length > 0) return this.#balance(from, named, to)
    if (this.#world.findHost(to.host) !== undefined) return to
    const others = isLocal ? [...this.#copies.values()].filter(({ process }) => process !== from) : []
    if (isLocal && this.#usedPorts.has(to.port)) return this.#balance(from, others, to)
    if (isKafka(greeting)) this.#kafkaAddresses.add(formatAddress(to))
    if (KAFKA_PORT.test(String(to.port)) || this.#kafkaAddresses.has(formatAddress(to))) return this.#broker()
    const standIn =
      this.#servers.find(({ standsFor }) => standsFor(to)) ?? this.#servers.find(({ speaks }) => greeting !== undefined && speaks(greeting))
    if (standIn !== undefined) return standIn.address
    if (greeting === undefined || FOREIGN_PORTS.includes(to.port)) return 'unknown'
    const own = this.#copies.get(from.env.process.host.name)?.program
    const neighbours = others.filter(({ program }) => program !== own)
    if (neighbours.some(copy => isStarting(copy, to.port))) return 'starting'
    // A fault may have kept one of them from listening.
    return neighbours.length > 0 && this.#story.hasFaults ? 'closed' : 'unknown'
  }

  /** kafkajs splits `node-1:9092,node-2:9092` at its colons. */
  #warnOfList({ env }: SandboxedProcess, host: string): void {
    const { brokers } = this.#cluster
    const fact = `${env.process.host.name} connects to ${host} on the port NaN`
    const cause = `KAFKA_BROKERS is a list, ${brokers.join()}, and the program seems to treat it as one address`
    const advice = `Split it at its commas, or give run() the option \`env: { KAFKA_BROKERS: '${brokers[0]}' }\``
    this.#story.warnings.add(`${fact}. ${cause}. ${advice}.`)
  }

  #copiesNamed(host: string): ProgramCopy[] {
    return [...this.#copies.values()].filter(({ name, program }) => [name, program].some(each => each.toLowerCase() === host))
  }

  /** As a load balancer with health checks does: in turn among the copies that answer, and with patience for one that starts. */
  #balance(from: SandboxedProcess, copies: readonly ProgramCopy[], { host, port }: Address): Route {
    const { world, name: caller } = from.env.process.host
    const listening = copies.filter(({ process }) => process?.ports.get(port) === 'open')
    if (listening.length === 0 && copies.some(copy => isStarting(copy, port))) return 'starting'
    const program = (listening[0] ?? copies[0])?.program
    if (caller === TEST_HOST && program !== undefined && (listening.length > 0 || !this.#unreached.has(program)))
      this.#unreached.set(program, listening.length > 0 ? undefined : { host, port })
    if (listening.length === 0) return 'closed'
    const healthy = listening.filter(({ name }) => world.host(name).pausedUntil <= world.now && !world.network.isCut(caller, name))
    const candidates = healthy.length > 0 ? healthy : listening
    const key = `${caller} ${host}:${port}`
    const turn = this.#turns.get(key) ?? 0
    this.#turns.set(key, turn + 1)
    return { host: candidates[turn % candidates.length]!.name, port }
  }

  /** A client needs this address only to learn those of all brokers. */
  #broker(): Address {
    const { nodes } = this.#cluster
    const { name } = nodes.find(({ serves, host }) => serves && host.pausedUntil <= this.#world.now) ?? nodes[0]!
    return { host: name, port: CLIENT_PORT }
  }
}

/** A client's first connection begins with ApiVersions. */
function isKafka(greeting: Buffer | undefined): boolean {
  return greeting !== undefined && greeting.length > 8 && greeting.readInt16BE(0) === 0 && greeting.readInt16BE(4) === ApiVersions.key
}

function isStarting({ process, isAtWork, isRestarting }: ProgramCopy, port: number): boolean {
  return process !== undefined && isAtWork && !isRestarting && !process.ports.has(port) && process.uptimeMs < START_MS
}
