// Makes the report that a broker sends with each heartbeat. The controller compares the reports (src/metadata/controller/leadership/).
// A report needs neither the disk nor a thread of libuv's pool. Measuring has three levels, so that it costs a healthy cluster little:
// - always: a sample of the stalls for each heartbeat, and the time of some appends
// - while partitions wait or a broker is demoted: round trips to the other brokers, and short pauses of the event loop
// - while a stall lasts on any broker: a flush, a read and a check of the free space for each heartbeat, to prove that a disk works

import type { Config } from '../../config/config.ts'
import type { Env } from '../../env/env.ts'
import type { DiskSpace } from '../../limits/disk-space.ts'
import { LATE_HEARTBEAT, LONG_WAIT_MS, MEASURED_MS, OUTAGE_MS, PULSE_MS } from '../../limits/leadership.ts'
import { NEVER_MS, type Progress, type Report } from '../../metadata/controller/leadership/evidence.ts'
import { isSuspect } from '../../metadata/controller/leadership/stalls.ts'
import { demotesBrokers } from '../../metadata/decide/demotions.ts'
import { type ImageChange, isDemoted } from '../../metadata/image/image.ts'
import type { MetadataPublisher } from '../../metadata/image/publisher.ts'
import { AppendTimes } from '../../replication/append-times.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Replicas } from '../../replication/replicas.ts'
import { logDemotions } from './demoted.ts'
import type { FlushTimes } from './flush-times.ts'
import type { OwnTime } from './own-time.ts'
import { RoundTrips, type RoundTripsOptions } from './round-trips.ts'
import { Settling } from './settling.ts'
import type { Stalls } from './stalls.ts'
import { forgetOld, noteWait, summaryOf, type WaitSeries } from './wait-series.ts'

export interface ProgressWatchOptions {
  readonly nodeId: number
  readonly config: Config
  readonly publisher: MetadataPublisher
  readonly network: RoundTripsOptions['network']
  readonly replicas: Replicas
  readonly flushes: FlushTimes
  readonly diskSpace: DiskSpace
  readonly stalls: Stalls
}

export class ProgressWatch {
  readonly #env: Env
  readonly #o: ProgressWatchOptions
  readonly #ownTime: OwnTime
  readonly #settling: Settling
  readonly #roundTrips: RoundTrips
  readonly #appendTimes: AppendTimes
  readonly #disk: WaitSeries = []
  readonly #pauses: WaitSeries = []
  /** The last time at which a partition has waited: one that this broker leads, and one that another broker leads. */
  readonly #waitedMs = { here: Number.NEGATIVE_INFINITY, elsewhere: Number.NEGATIVE_INFINITY }
  /** The demoted brokers, as the log has named them. */
  readonly #demoted = new Set<number>()
  #sampledMs = Number.NEGATIVE_INFINITY
  #runningSinceMs = 0
  /** `off` follows broker.demotion.enable at each sample. Stalls are still sampled then, for the status. */
  #phase: 'off' | 'calm' | 'measuring' | 'closed' = 'off'

  constructor(env: Env, options: ProgressWatchOptions) {
    const { clock } = env
    const { nodeId, network, publisher, replicas } = options
    this.#env = env
    this.#o = options
    this.#settling = new Settling(clock, nodeId)
    this.#ownTime = options.flushes.ownTime
    this.#ownTime.onPause = pauseMs => {
      if (pauseMs >= PULSE_MS) this.#note(this.#pauses, pauseMs)
      // If there were appends of late, others have probably waited in the sockets.
      if (pauseMs >= LONG_WAIT_MS && this.#disk.length > 0) this.#waitedMs.here = clock.now()
    }
    this.#roundTrips = new RoundTrips(env, {
      network,
      ownTime: this.#ownTime,
      isSettling: () => this.#settling.isUnderWay,
      partitionsWait: () => clock.now() < this.#waitedMs.here + MEASURED_MS,
      partitionsWaitElsewhere: () => this.#partitionWaited('elsewhere'),
    })
    this.#appendTimes = new AppendTimes(this.#ownTime, {
      counts: replica => this.#phase !== 'off' && this.#isAwaited(replica),
      durable: (waitMs, idleMs) => {
        this.#note(this.#disk, waitMs, idleMs)
        // Only the short pulse tells a slow disk from short pauses.
        if (waitMs >= LONG_WAIT_MS) this.#partitionWaited('here')
      },
      replicated: waitMs => waitMs >= LONG_WAIT_MS && this.#partitionWaited('here'),
    })
    replicas.timeAppends(this.#appendTimes)
    publisher.subscribe({ applied: changes => this.#applied(changes) })
  }

  /** Call it for each heartbeat. */
  report(): Report {
    this.#sample()
    if (this.#phase === 'off' || this.#phase === 'closed') return { waits: [], progress: [] }
    const disk = summaryOf(this.#disk, this.#appendTimes.disk.poll(), this.#env.clock.now())
    const waits = [...(disk === undefined ? [] : [{ nodeId: this.#o.nodeId, ...disk }]), ...this.#roundTrips.waits()]
    if (this.#phase === 'calm' && !this.#o.stalls.hasAny) return { waits, progress: [] }
    const progress = this.#progress()
    return { waits, progress: this.#phase === 'measuring' || isSuspect(progress) ? [progress] : [] }
  }

  /** The controller knows of a stall, and looks for brokers that would do better. */
  prove(): void {
    this.#partitionWaited('elsewhere')
    if (this.#phase !== 'measuring') return
    const { flushes, diskSpace, replicas } = this.#o
    flushes.probe()
    diskSpace.probe()
    const path = replicas.all().find(({ log }) => log.newestSegmentPath)?.log.newestSegmentPath
    if (path !== undefined) flushes.failedReads.probe(path)
  }

  /** The time for which a broker has not responded to fetches or round trips. */
  linkStalledMs(brokerId: number): number {
    return Math.max(this.#o.stalls.fetchMs(brokerId), this.#roundTrips.stalledMs(brokerId))
  }

  /** The time since the start of the broker, or since its last long pause. */
  get runningMs(): number {
    const now = this.#env.clock.now()
    const dueMs = this.#sampledMs + LATE_HEARTBEAT * this.#o.config['broker.heartbeat.interval.ms']
    return now > dueMs + OUTAGE_MS ? 0 : now - this.#runningSinceMs
  }

  close(): void {
    this.#phase = 'closed'
    this.#ownTime.stop(this)
    this.#roundTrips.measure([])
  }

  #progress(): Progress {
    const { nodeId, config, stalls, flushes } = this.#o
    const now = this.#env.clock.now()
    const agoMs = (atMs: number) => Math.round(Math.min(now - atMs, NEVER_MS))
    const fullMs = stalls.failingMs('write')
    const links = stalls.peerIds.map(id => ({
      nodeId: id,
      stalledMs: this.linkStalledMs(id),
      provenAgoMs: agoMs(this.#roundTrips.provenMs(id)),
    }))
    forgetOld(this.#pauses, now)
    const longPauses = this.#pauses.filter(({ waitMs }) => waitMs > config['broker.heartbeat.interval.ms'])
    return {
      commitStalledMs: stalls.commitMs,
      metadataStalledMs: stalls.metadataMs,
      pauseMs: Math.max(0, ...this.#pauses.map(({ waitMs }) => waitMs)),
      slowPauseMs: summaryOf(longPauses, 0, now)?.slowMs ?? 0,
      // A full disk still flushes.
      paths: [
        { nodeId, stalledMs: Math.max(stalls.diskMs, fullMs), provenAgoMs: fullMs > 0 ? NEVER_MS : agoMs(flushes.provenMs) },
        ...links,
      ],
      unreadableMs: stalls.failingMs('read'),
    }
  }

  /** The waits for a broker's former process say nothing about its new one. */
  #applied(changes: readonly ImageChange[]): void {
    this.#settling.applied(changes)
    for (const change of changes)
      if (change.type === 'brokerChanged' && change.broker?.brokerEpoch !== change.previous?.brokerEpoch)
        this.#roundTrips.forget(change.brokerId)
  }

  #note(series: WaitSeries, waitMs: number, idleMs = waitMs): void {
    if (!this.#settling.isUnderWay) noteWait(series, waitMs, this.#env.clock.now(), idleMs)
  }

  /** The replicas of a demoted broker count as if they were in sync: they show whether its disk has healed. */
  #isAwaited({ topicId, partition }: LocalReplica): boolean {
    const { nodeId, publisher } = this.#o
    const { topicsById, brokers } = publisher.image
    const state = topicsById.get(topicId)?.partitions[partition]
    return state !== undefined && state.replicas.length > 1 && (state.isr.includes(nodeId) || isDemoted(brokers.get(nodeId)))
  }

  #partitionWaited(where: 'here' | 'elsewhere'): void {
    this.#waitedMs[where] = this.#env.clock.now()
    if (this.#phase === 'calm') this.#choosePhase()
  }

  #sample(): void {
    if (this.#phase === 'closed') return
    const { publisher, replicas, stalls } = this.#o
    if (this.runningMs === 0) this.#runningSinceMs = this.#env.clock.now()
    this.#sampledMs = this.#env.clock.now()
    stalls.sample(this.#ownTime.now())
    for (const { brokerId, fenced } of publisher.image.brokers.values()) if (fenced) this.#roundTrips.excuse(brokerId)
    this.#settling.sample(publisher.image, () => replicas.allSettled())
    logDemotions(this.#env.logger, publisher.image, this.#demoted)
    if (this.#appendTimes.replication.poll() >= LONG_WAIT_MS) this.#waitedMs.here = this.#sampledMs
    this.#choosePhase()
  }

  #choosePhase(): void {
    const { image } = this.#o.publisher
    const { here, elsewhere } = this.#waitedMs
    const measuredMs = Math.max(MEASURED_MS, 2 * this.#o.config['broker.heartbeat.interval.ms'])
    const hasCause = this.#env.clock.now() < Math.max(here, elsewhere) + measuredMs || this.#demoted.size > 0
    this.#phase = !demotesBrokers(image, this.#o) ? 'off' : hasCause ? 'measuring' : 'calm'
    // Two brokers have only one link, which cannot be compared.
    const hasLinks = this.#phase === 'measuring' && image.brokers.size > 2
    this.#roundTrips.measure(hasLinks ? [...image.brokers.keys()].filter(id => id !== this.#o.nodeId) : [])
    this.#setPulse()
  }

  /** In a calm cluster each heartbeat replaces the timer before it fires, so an idle process does not wake up more often. */
  #setPulse(): void {
    const intervalMs = LATE_HEARTBEAT * this.#o.config['broker.heartbeat.interval.ms']
    const isMeasuring = this.#phase === 'measuring'
    this.#ownTime.setPulse(this, isMeasuring ? PULSE_MS : intervalMs, () => {
      if (isMeasuring && this.#env.clock.now() < this.#sampledMs + intervalMs) this.#setPulse()
      else this.#sample()
    })
  }
}
