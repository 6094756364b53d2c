// Watches the brokers for the active controller. A broker that is silent for too long is fenced, and one whose process is gone is fenced at
// once. A new controller has no connections yet, so it connects to every serving broker. This file holds the timers; the rules are in
// sessions.ts and src/metadata/decide/brokers.ts.
import type { Env, Timer } from '../../env/env.ts'
import { KafkaError } from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { BrokerIncarnation } from '../decide/brokers.ts'
import type { MetadataImage } from '../image/image.ts'
import {
  checkIntervalMs,
  contact,
  countSilence,
  expired,
  follow,
  type Hearing,
  isCheckDue,
  isOverdue,
  lowestOffset,
  newSessions,
  type Session,
  type Sessions,
} from './sessions.ts'

export interface Prober {
  /** Tries once to connect, and returns the process that answers. refused: nothing listens at the address; unknown: no answer */
  probe(nodeId: number, timeoutMs: number): Promise<'refused' | 'unknown' | { readonly incarnationId: Uuid }>
}

export interface SessionKeeperOptions {
  readonly nodeId: number
  /** Incarnation id of this process, as its broker registers with it; undefined on a single node. */
  readonly incarnationId: Uuid | undefined
  readonly timeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly quorum: Hearing
  /** Undefined: the controller connects to no broker, and only silence counts. */
  readonly prober?: Prober | undefined
  /** The image with the pending decisions. It is the same object as long as the controller is active. */
  readonly image: MetadataImage
  readonly fence: (request: BrokerIncarnation & { readonly fenced: true }) => Promise<unknown>
  /** Called after `fence`, if the cause was silence. */
  readonly fencedForSilence: (brokerId: number) => void
  /** The former leader of the quorum, and how long it may have been silent before the election. */
  readonly deposed: { readonly nodeId: number; readonly silentMs: number } | undefined
  readonly fail: (error: Error) => void
}

type Cause = 'silent' | 'refused' | 'restarted'

/** Without heartbeats, sessions are checked after this many intervals. That is less than the time that counts as a pause of the process. */
const TIMER_INTERVALS = 2

/** Lives as long as the controller is active. */
export class SessionKeeper {
  readonly #env: Env
  readonly #o: SessionKeeperOptions
  readonly #sessions: Sessions
  #timer: Timer | undefined
  #closed = false

  constructor(env: Env, options: SessionKeeperOptions) {
    this.#env = env
    this.#o = options
    this.#sessions = newSessions(options.timeoutMs, env.clock.now(), options)
    this.follow()
    if (options.deposed !== undefined) countSilence(this.#sessions, options.deposed.nodeId, options.deposed.silentMs)
    for (const id of options.image.brokers.keys()) this.#probe(id)
  }

  /** Call it for each heartbeat. @returns the session of that broker */
  contact(broker: BrokerIncarnation & { readonly metadataOffset: number }): Session {
    const now = this.#env.clock.now()
    const session = contact(this.#sessions, broker, now)
    if (this.#timer !== undefined && isCheckDue(this.#sessions, now)) this.#check()
    return session
  }

  /** Call it when brokers were registered, unregistered, fenced or unfenced. */
  follow(): void {
    follow(this.#sessions, this.#o.image, this.#env.clock.now())
    if (this.#timer === undefined && !this.#closed && this.#others().length > 0) {
      this.#sessions.checkedMs = this.#env.clock.now()
      this.#check()
    }
  }

  /** Metadata offset that all serving brokers have applied, except `except` and the broker of this node. */
  lowestOffset(except: number): number {
    return lowestOffset(this.#sessions, this.#o.image, [except, this.#o.nodeId])
  }

  /** The serving brokers whose heartbeats are late. */
  overdueIds(): number[] {
    const ids = this.#others().map(({ brokerId }) => brokerId)
    return ids.filter(id => isOverdue(this.#sessions, id, this.#env.clock.now()))
  }

  /** Fences the broker when its process is gone: nothing listens at its address, or another process does. */
  #probe(nodeId: number): void {
    const broker = this.#others().find(({ brokerId }) => brokerId === nodeId)
    if (broker === undefined || this.#o.prober === undefined) return
    this.#o.prober.probe(nodeId, this.#o.timeoutMs).then(
      found => {
        if (found === 'refused') this.#fence(broker, 'refused')
        else if (found !== 'unknown') this.found(nodeId, found.incarnationId)
      },
      (error: Error) => this.#o.fail(error),
    )
  }

  /** The connection to that broker ended, and its port refuses new ones. */
  lost(nodeId: number): void {
    const broker = this.#others().find(({ brokerId }) => brokerId === nodeId)
    if (broker !== undefined) this.#fence(broker, 'refused')
  }

  /** Another process answers at the address of that broker. The registered process is gone, and the new one will register. */
  found(nodeId: number, incarnationId: Uuid): void {
    const broker = this.#others().find(({ brokerId }) => brokerId === nodeId)
    if (broker !== undefined && broker.incarnationId !== incarnationId) this.#fence(broker, 'restarted')
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  /** All serving brokers but the one of this node. */
  #others() {
    const own = this.#ownBroker()
    return [...this.#o.image.brokers.values()].filter(({ brokerId, fenced }) => !fenced && brokerId !== own)
  }

  /**
   * The broker of this process. It is alive as long as the controller is. -1 when the registration under this id belongs to an earlier
   * process, or when this node is no broker.
   */
  #ownBroker(): number {
    const { nodeId, incarnationId, image } = this.#o
    return incarnationId === undefined || image.brokers.get(nodeId)?.incarnationId === incarnationId ? nodeId : -1
  }

  /** Runs with heartbeats, or by a timer if there are none. */
  #check(): void {
    this.#timer?.cancel()
    const { delayMs = 0, isMajoritySilent = false } = this.#o.quorum
    const at = { now: this.#env.clock.now(), exempt: this.#ownBroker(), delayMs, isMajoritySilent }
    for (const broker of expired(this.#sessions, this.#o.image, at)) this.#fence(broker, 'silent')
    this.#timer =
      this.#others().length === 0
        ? undefined
        : this.#env.clock.setTimer(TIMER_INTERVALS * checkIntervalMs(this.#sessions), () => this.#check())
  }

  #fence({ brokerId, brokerEpoch }: BrokerIncarnation, cause: Cause): void {
    if (this.#closed) return
    this.#env.logger.log('info', 'fenced broker', { brokerId, brokerEpoch, cause })
    this.#o.fence({ brokerId, brokerEpoch, fenced: true }).catch((error: Error) => {
      // This node is not the controller any more. The next one checks the brokers itself.
      if (!(error instanceof KafkaError)) this.#o.fail(error)
    })
    if (cause === 'silent') this.#o.fencedForSilence(brokerId)
  }
}
