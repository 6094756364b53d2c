// Tracks which broker addresses work from this machine. Does no I/O; all clients of one `Kafka` share it.
//
// Facts: the user gives the bootstrap servers, and brokers give all other addresses (advertised.listeners). Brokers list only live brokers.
// So an address that is listed but was never reached is wrong for this machine;
// a broker that died was either reached before or is no longer listed.
// Host names in a new cluster may take a moment to resolve, and a dead broker may stay listed until its session ends.
// Without a controller it stays listed for good. So a bootstrap server that does not respond counts as down while other addresses work.
import { EnvError } from '../../../env/env.ts'
import { KafkaError } from '../../../protocol/errors.ts'
import { type Address, formatAddress } from '../../../util/address.ts'

/** Whether the client can reach the cluster. */
export type Connectivity =
  | { readonly connected: true }
  /** `reason`: why the last broker that was tried did not answer. */
  | { readonly connected: false; readonly reason: string }

/** The broker addresses in the last Metadata answer, with the broker that sent it and the time. */
export interface Listing {
  readonly answeredBy: Address | undefined
  readonly answeredAtMs: number
  readonly addresses: readonly Address[]
  /** The addresses that the user gave. */
  readonly bootstrap?: readonly Address[]
}

interface Failing {
  readonly sinceMs: number
  readonly lastMs: number
  readonly error: Error
}

/** Time limit if all listed addresses fail, although one of these brokers sent the list. Waiting longer cannot help. */
const NONE_WORKS_MS = 2500
/** Time limit for a host name that does not resolve. */
const UNKNOWN_NAME_MS = 5000
/** Time limit for an address that does not answer. Longer than a dead broker's session (9 s, with ZooKeeper 18 s). */
const NO_ANSWER_MS = 20_000
/** Number of addresses that an error message names. */
const MOST_NAMED = 4
/** Failures that are further apart do not count as one series. */
const STREAK_GAP_MS = 5000
/** Shorter interruptions, such as a broker's restart, are not reported. */
const UNHEARD_MS = 2000

export class Reachability {
  readonly #report: (connectivity: Connectivity) => void
  readonly #reached = new Set<string>()
  /** Addresses that have never been reached, with their current series of failures. */
  readonly #failing = new Map<string, Failing>()
  #unheardSinceMs: number | undefined
  #isReported = false

  /** @param report  called when no broker answers any more, and again when one answers */
  constructor(report: (connectivity: Connectivity) => void) {
    this.#report = report
  }

  connected(address: Address): void {
    const name = formatAddress(address)
    this.#reached.add(name)
    this.#failing.delete(name)
  }

  /** @param o.startedAtMs  start time of the failed attempt */
  failed(address: Address, o: { readonly startedAtMs: number; readonly nowMs: number; readonly error: Error }): void {
    const name = formatAddress(address)
    if (this.#reached.has(name)) return
    const before = this.#failing.get(name)
    const goesOn = before !== undefined && o.startedAtMs - before.lastMs <= STREAK_GAP_MS
    this.#failing.set(name, { sinceMs: goesOn ? before.sinceMs : o.startedAtMs, lastMs: o.nowMs, error: o.error })
  }

  /**
   * Decides whether it is pointless to go on trying an address that the brokers advertise.
   * @returns the reason for the error message; undefined if the address may work later
   */
  whyUnusable(address: Address, { answeredBy, answeredAtMs, addresses, bootstrap = [] }: Listing, nowMs: number): string | undefined {
    const name = formatAddress(address)
    const failing = this.#failing.get(name)
    if (failing === undefined || answeredBy === undefined || answeredAtMs < failing.sinceMs) return undefined
    const names = addresses.map(formatAddress)
    if (!names.includes(name)) return undefined
    const noneWorks = names.every(other => this.#failing.has(other))
    const isUnknown = UNKNOWN_NAME.has(codeNameOf(failing.error))
    const mayBeDown = !noneWorks && !isUnknown
    if (mayBeDown && bootstrap.map(formatAddress).includes(name)) return undefined
    const graceMs = noneWorks ? NONE_WORKS_MS : isUnknown ? UNKNOWN_NAME_MS : NO_ANSWER_MS
    if (nowMs - failing.sinceMs < graceMs) return undefined
    const unusable = noneWorks ? [name, ...names.filter(other => other !== name)] : [name]
    const reasons = unusable.slice(0, MOST_NAMED).map(each => `${each}, which ${inability(this.#failing.get(each)!.error)}`)
    if (unusable.length > MOST_NAMED) reasons.push(`${unusable.length - MOST_NAMED} more that do not work either`)
    const advice = `see advertised.listeners${mayBeDown ? ', and check that this broker is running' : ''}`
    return `${formatAddress(answeredBy)} responds, but advertises ${reasons.join('; ')}: ${advice}`
  }

  /**
   * Returns the listed addresses to try as well, to find out whether any works: all that were not tried yet, while none was ever reached.
   */
  untried(addresses: readonly Address[]): readonly Address[] {
    if (addresses.some(address => this.#reached.has(formatAddress(address)))) return []
    return addresses.filter(address => !this.#failing.has(formatAddress(address)))
  }

  /** Records that a broker answered. */
  heard(): void {
    this.#unheardSinceMs = undefined
    if (!this.#isReported) return
    this.#isReported = false
    this.#report({ connected: true })
  }

  /** Records that all known brokers were asked and none answered. */
  unheard(reason: string, nowMs: number): void {
    this.#unheardSinceMs ??= nowMs
    if (this.#isReported || nowMs - this.#unheardSinceMs < UNHEARD_MS) return
    this.#isReported = true
    this.#report({ connected: false, reason })
  }
}

const UNKNOWN_NAME: ReadonlySet<string> = new Set(['ENOTFOUND', 'EAI_AGAIN'])

function codeNameOf(error: Error): string {
  return error instanceof EnvError ? error.code : error instanceof KafkaError ? error.codeName : ''
}

function inability(error: Error): string {
  const code = codeNameOf(error)
  if (UNKNOWN_NAME.has(code)) return 'this machine cannot resolve'
  if (code === 'ECONNREFUSED') return 'refuses connections from this machine'
  if (code === 'ETIMEDOUT' || code === 'REQUEST_TIMED_OUT') return 'does not respond to this machine'
  return `does not work from this machine (${error.message})`
}
