// One log with tiered storage, and a source that holds copies of its segments in memory.
import { Describer, type Description } from '../../../src/archive/format/description.ts'
import { EnvError, sleep } from '../../../src/env/env.ts'
import type { LogConfig } from '../../../src/log/config.ts'
import { RemoteStorage } from '../../../src/log/remote/remote-storage.ts'
import type { RemoteSegment } from '../../../src/log/remote/source.ts'
import { segmentFileName } from '../../../src/log/segments/segment.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { FOLDER, Lab } from '../lab.ts'

export const TIERING = { localRetentionMs: -1, localRetentionBytes: 0, isCopyDisabled: false }

interface Copy extends RemoteSegment {
  readonly bytes: Buffer
  readonly description: Description
}

export class TieredLab extends Lab {
  readonly copies: Copy[] = []
  storage!: RemoteStorage
  /** away: every request fails. unknown: the node has not learned of any copy yet. */
  source: 'well' | 'away' | 'unknown' = 'well'
  latencyMs = 5
  readCount = 0

  constructor(seed: number, o: { config?: Partial<LogConfig>; cacheBytes?: number } = {}) {
    super(seed, { config: { segmentBytes: 500, retentionMs: -1, tiering: TIERING, ...o.config } })
    const find = () =>
      this.source === 'unknown' ? undefined : { logStartOffset: 0, segments: this.copies, keptOffset: Number.POSITIVE_INFINITY }
    this.remote = () => (this.storage = new RemoteStorage(this.env, { source: { find }, maxBytes: o.cacheBytes ?? 1 << 20 }))
  }

  /** Copies the closed segments that have no copy yet. */
  async copy(): Promise<void> {
    for (const { baseOffset, endOffset, sizeBytes, maxTimestamp } of this.log.segments.slice(0, -1)) {
      const last = this.copies.at(-1)
      if (baseOffset < (last?.endOffset ?? 0)) continue
      const bytes = await this.bytesOf(`${FOLDER}/${segmentFileName(baseOffset)}`)
      const describer = new Describer(last?.description.openAtEnd ?? [])
      for (let p = 0; p < bytes.length; p += batch.batchSize(bytes, p)) describer.add(bytes, p)
      const description = describer.finish(endOffset)
      const describe = () => this.#answer(description)
      const read = (position: number, length: number) => {
        this.readCount++
        return this.#answer(Buffer.from(bytes.subarray(position, position + length)))
      }
      this.copies.push({ key: `copy-${baseOffset}`, baseOffset, endOffset, sizeBytes, maxTimestamp, bytes, description, describe, read })
    }
  }

  /** Applies the local retention. @returns the number of segments that left the disk */
  async expireLocal(o: { mayRoll?: boolean } = {}): Promise<number> {
    const { log } = this
    log.replicatedUpTo(log.logEndOffset)
    await log.tiers.remote.refresh()
    const lastStableOffset = log.firstUnstableOffset ?? log.logEndOffset
    return log.tiers.expireLocal({ lastStableOffset, mayRoll: o.mayRoll ?? false, nowMs: this.env.clock.wallTime() })
  }

  async #answer<T>(value: T): Promise<T> {
    await sleep(this.env.clock, this.latencyMs)
    if (this.source === 'away') throw new EnvError('ETIMEDOUT', 'the store does not respond')
    return value
  }
}
