// Measures the waits that a broker reports with its heartbeats, by which the controller finds a limping broker
// (src/metadata/controller/limping.ts): those for its own disk, and the round trips to the other brokers.
// Round trips are measured only while partitions wait or a broker is demoted, so they cost a healthy cluster nothing. A leader whose
// partition waits asks the others to measure too: only they can show that they are faster among themselves.
import type { Config } from '../../config/config.ts'
import type { Env, Timer } from '../../env/env.ts'
import { LONG_WAIT_MS, type Wait } from '../../metadata/controller/limping.ts'
import { demotesBrokers } from '../../metadata/decide/demotions.ts'
import { isDemoted, type MetadataImage } from '../../metadata/image/image.ts'
import type { Peers } from '../../net/rpc/peers.ts'
import { RPC_ROUND_TRIP } from '../../net/rpc/rpc-methods.ts'
import { AppendTimes } from '../../replication/append-times.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { hasLongWait, noteWait, summaryOf, type WaitSeries } from './wait-series.ts'

/** Round trips are measured for this long after a partition has waited. */
const MEASURED_MS = 10_000
/** Time from one round trip to the next. After a long one they follow closely, because only some packets of a bad link are late. */
const PAUSE_MS = { usual: 200, suspect: 20, unreachable: 1000 }
const TIMEOUT_MS = 10_000
/** The request is one byte. */
const PARTITIONS_WAIT = 1

export interface WaitsOptions {
  readonly nodeId: number
  readonly config: Config
  readonly image: () => MetadataImage
  readonly network: {
    readonly peers: Pick<Peers, 'request'>
    onRequest(method: number, handler: (payload: Buffer) => Promise<readonly Uint8Array[]>): void
  }
}

/** The round trips to one broker. */
interface Link {
  readonly series: WaitSeries
  /** The time at which the request under way was sent. */
  sentMs: number | undefined
  /** The longest time for which a request has waited in vain since the last response. */
  lostMs: number
  pause: Timer | undefined
}

export class Waits {
  readonly appendTimes: AppendTimes
  readonly #env: Env
  readonly #o: WaitsOptions
  readonly #disk: WaitSeries = []
  /** By broker id. Empty while no round trips are measured. */
  readonly #links = new Map<number, Link>()
  /** The last time at which a partition has waited: one that this broker leads, and one that another broker leads. */
  readonly #waitedMs = { here: Number.NEGATIVE_INFINITY, elsewhere: Number.NEGATIVE_INFINITY }
  /** The demoted brokers, as the log has named them. */
  readonly #logged = new Set<number>()
  /** Follows the setting at each report. */
  #phase: 'off' | 'on' | 'closed' = 'off'

  constructor(env: Env, options: WaitsOptions) {
    this.#env = env
    this.#o = options
    this.appendTimes = new AppendTimes(env.clock, {
      counts: replica => this.#phase === 'on' && this.#isAwaited(replica),
      durable: waitMs => noteWait(this.#disk, waitMs, env.clock.now()),
      replicated: waitMs => waitMs >= LONG_WAIT_MS && this.#partitionWaited('here'),
    })
    options.network.onRequest(RPC_ROUND_TRIP, async payload => {
      if (payload[0] === PARTITIONS_WAIT) this.#partitionWaited('elsewhere')
      return []
    })
  }

  /** Call it for each heartbeat. */
  report(): Wait[] {
    if (this.#phase === 'closed') return []
    const { nodeId, image } = this.#o
    const now = this.#env.clock.now()
    this.#phase = demotesBrokers(image(), this.#o) ? 'on' : 'off'
    this.#logDemotions()
    if (this.appendTimes.replication.poll() >= LONG_WAIT_MS) this.#waitedMs.here = now
    this.#measureLinks()
    const disk = { nodeId, series: this.#disk, waitingMs: this.appendTimes.disk.poll() }
    const links = [...this.#links].map(([nodeId, { series, sentMs }]) => ({ nodeId, series, waitingMs: now - (sentMs ?? now) }))
    return [disk, ...links].flatMap(({ nodeId, series, waitingMs }) => {
      const summary = summaryOf(series, waitingMs, now)
      return summary === undefined ? [] : [{ nodeId, ...summary }]
    })
  }

  close(): void {
    this.#phase = 'closed'
    this.#measureLinks()
  }

  /** The replicas of a demoted broker count as if they were in sync: they show whether its disk has healed. */
  #isAwaited({ topicId, partition }: LocalReplica): boolean {
    const { nodeId, image } = this.#o
    const { topicsById, brokers } = image()
    const state = topicsById.get(topicId)?.partitions[partition]
    return state !== undefined && state.replicas.length > 1 && (state.isr.includes(nodeId) || isDemoted(brokers.get(nodeId)))
  }

  #partitionWaited(where: 'here' | 'elsewhere'): void {
    this.#waitedMs[where] = this.#env.clock.now()
    if (this.#links.size === 0) this.#measureLinks()
  }

  /** Begins and ends the measuring of links. */
  #measureLinks(): void {
    const { brokers } = this.#o.image()
    const { here, elsewhere } = this.#waitedMs
    const hasCause = this.#env.clock.now() < Math.max(here, elsewhere) + MEASURED_MS || this.#logged.size > 0
    const isWanted = this.#phase === 'on' && hasCause && brokers.size > 2
    for (const [brokerId, { pause }] of this.#links) {
      if (isWanted && brokers.has(brokerId)) continue
      pause?.cancel()
      this.#links.delete(brokerId)
    }
    for (const brokerId of isWanted ? brokers.keys() : []) {
      if (brokerId === this.#o.nodeId || this.#links.has(brokerId)) continue
      const link: Link = { series: [], sentMs: undefined, lostMs: 0, pause: undefined }
      this.#links.set(brokerId, link)
      void this.#measure(brokerId, link)
    }
  }

  async #measure(brokerId: number, link: Link): Promise<void> {
    const { clock } = this.#env
    const sentMs = clock.now()
    link.sentMs = sentMs
    const request = [Uint8Array.of(sentMs < this.#waitedMs.here + MEASURED_MS ? PARTITIONS_WAIT : 0)]
    // A broker that cannot be reached does not limp: it is fenced. So failed requests count only when it responds again.
    const isAnswered = await this.#o.network.peers.request(brokerId, 'control', RPC_ROUND_TRIP, request, { timeoutMs: TIMEOUT_MS }).then(
      () => true,
      () => false,
    )
    link.sentMs = undefined
    if (this.#links.get(brokerId) !== link) return
    if (isAnswered && link.lostMs >= LONG_WAIT_MS) noteWait(link.series, link.lostMs, clock.now())
    if (isAnswered) noteWait(link.series, clock.now() - sentMs, clock.now())
    link.lostMs = isAnswered ? 0 : Math.max(link.lostMs, clock.now() - sentMs)
    const pauseMs = PAUSE_MS[!isAnswered ? 'unreachable' : hasLongWait(link.series) ? 'suspect' : 'usual']
    link.pause = clock.setTimer(pauseMs, () => void this.#measure(brokerId, link))
  }

  #logDemotions(): void {
    const { brokers } = this.#o.image()
    const { logger } = this.#env
    for (const nodeId of this.#logged) {
      if (isDemoted(brokers.get(nodeId))) continue
      this.#logged.delete(nodeId)
      logger.log('info', 'ended the demotion of a node', { nodeId })
    }
    for (const [nodeId, broker] of brokers) {
      if (!isDemoted(broker) || this.#logged.has(nodeId)) continue
      this.#logged.add(nodeId)
      const { reason, waitMs, peersWaitMs } = broker.demotion!
      logger.log('warn', 'demoted a node that keeps partitions waiting', {
        nodeId,
        reason,
        waitMs,
        peersWaitMs,
        effect: 'it leads, and is in sync, only where no other replica can stand in for it',
        advice: `check the ${reason === 'disk' ? 'disk' : 'network'} and the CPU load of that node`,
      })
    }
  }
}
