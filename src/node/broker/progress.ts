// The broker's side of the rule that leadership follows progress (src/metadata/controller/leadership/review.ts): it reports with each
// heartbeat, and lets its clients go when the response says that it has been deposed. Most often the metadata log has said so before,
// which needs no disk, and the replicas have failed their waiting requests. Two cases are left:
// - The metadata do not arrive. The broker suspends the partitions that the response does not list as kept.
// - Requests wait for the hung disk itself: reads, and writes to partitions without a successor. The responses behind them on the same
//   connection wait too, so these connections are closed.

import type { Config } from '../../config/config.ts'
import type { Env } from '../../env/env.ts'
import type { DiskSpace } from '../../limits/disk-space.ts'
import { SUSPECT_MS } from '../../limits/leadership.ts'
import type { HeartbeatAnswer } from '../../metadata/controller/heartbeats.ts'
import type { Report } from '../../metadata/controller/leadership/evidence.ts'
import type { DiskFailure, ProgressReport } from '../../metrics/node-report.ts'
import type { Replicas } from '../../replication/replicas.ts'
import { catchUpOf } from '../health/catch-up.ts'
import type { FlushTimes } from '../health/flush-times.ts'
import { ProgressWatch } from '../health/progress-watch.ts'
import { Stalls } from '../health/stalls.ts'
import type { Member } from '../membership/member.ts'
import type { HeartbeatListener } from './registration.ts'

interface Options {
  readonly config: Config
  readonly member: Member
  readonly replicas: Replicas
  readonly flushes: FlushTimes
  readonly diskSpace: DiskSpace
}

export class BrokerProgress implements HeartbeatListener {
  readonly #env: Env
  readonly #o: Options
  readonly #stalls: Stalls
  /** Undefined on a node alone. */
  readonly #watch: ProgressWatch | undefined
  /** The metadata offset of the last committed deposition; 0: none. */
  #deposedOffset = 0
  #dropWaiting: (reason: string) => void = () => {}

  constructor(env: Env, options: Options) {
    const { config, member, replicas, flushes, diskSpace } = options
    const { identity, publisher, quorum, others } = member
    const parts = { nodeId: identity.nodeId, replicas, flushes, diskSpace }
    this.#env = env
    this.#o = options
    this.#stalls = new Stalls({ ...parts, quorum, image: () => publisher.image, fetchWaitMs: config['replica.fetch.wait.max.ms'] })
    this.#watch = others && new ProgressWatch(env, { ...parts, config, publisher, network: others.network, stalls: this.#stalls })
  }

  /** @param dropWaiting  closes the connections of clients that wait for a response */
  onDeposed(dropWaiting: (reason: string) => void): void {
    this.#dropWaiting = dropWaiting
  }

  report(): Report {
    return this.#watch?.report() ?? { waits: [], progress: [] }
  }

  responded(response: HeartbeatAnswer, committedOffset: number): void {
    const { wantsProof = false, stalledIds = [], unreadableIds = [], deposedOffset = 0, kept = [] } = response
    const { member, replicas, flushes } = this.#o
    this.#stalls.controllerOffset = committedOffset
    replicas.setStalled(stalledIds)
    replicas.unreadableIds = unreadableIds
    if (wantsProof) this.#watch?.prove()
    if (deposedOffset > committedOffset) return
    if (deposedOffset > this.#deposedOffset && flushes.stalledMs >= SUSPECT_MS) this.#dropWaiting('the disk of this broker hangs')
    this.#deposedOffset = Math.max(this.#deposedOffset, deposedOffset)
    if (member.publisher.image.offset >= deposedOffset) return
    if (!replicas.isOutdated)
      this.#env.logger.log('warn', 'found its metadata out of date', {
        effect: 'this broker serves only the partitions that it is known to lead',
        advice: 'check the link to the active controller, also with large packets',
      })
    replicas.setOutdated(kept)
  }

  /** Call it after the replicas have applied a change of the metadata. */
  applied(): void {
    const { member, replicas } = this.#o
    if (replicas.isOutdated && member.publisher.image.offset >= this.#deposedOffset) replicas.setOutdated(undefined)
  }

  get diskFailures(): DiskFailure[] {
    return this.#stalls.diskFailures
  }

  /** For `ottla cluster status` and the console. */
  async describe(): Promise<ProgressReport> {
    const { identity, quorum, publisher, met, voterHealth } = this.#o.member
    const controllerIds = quorum.voters.map(({ nodeId }) => nodeId).filter(id => met.get(id)?.isBroker === false)
    return {
      controllerDisks: (await voterHealth?.hungDisks(controllerIds)) ?? [],
      metadataOffset: publisher.image.offset,
      behindCount: catchUpOf({ nodeId: identity.nodeId, image: publisher.image, replicas: this.#o.replicas }).behindCount,
      runningMs: Math.round(this.#watch?.runningMs ?? 0),
      stalls: this.#stalls.report(id => this.#watch?.linkStalledMs(id) ?? 0),
    }
  }

  close(): void {
    this.#watch?.close()
  }
}
