// The parts of tiered storage that all logs of a node share: the source of remote segments, the caches for their blocks and indexes, and
// the counters for metrics. A node without tiered storage never imports these modules.

import type { Env } from '../../env/env.ts'
import { BlockCache } from './block-cache.ts'
import { RemoteCounts } from './counts.ts'
import { type LocalLog, RemoteLog, type SharedRemoteResources } from './remote-log.ts'
import type { RemoteSegment, RemoteSource, SegmentDescription } from './source.ts'

/**
 * Remote segments are downloaded in blocks of `least` to `most` bytes, sized so that `inCache` blocks fit the cache. Larger blocks need
 * fewer requests; smaller blocks let the cache serve more readers.
 */
const BLOCK_BYTES = { least: 64 * 1024, most: 2 * 1024 * 1024, inCache: 20 }
/** The indexes of remote segments get 1/8 of the cache's memory, and downloaded batches get the rest. */
const DESCRIPTIONS_PART = 8
/** Estimated memory of a cached SegmentDescription: bytes per index entry, and fixed overhead. */
const DESCRIPTION_BYTES = { entry: 64, own: 512 }

export class RemoteStorage implements SharedRemoteResources {
  readonly env: Pick<Env, 'clock' | 'logger'>
  readonly source: RemoteSource
  readonly blocks: BlockCache
  readonly blockBytes: number
  readonly counts = new RemoteCounts()
  /** Cached segment descriptions by segment key, least recently used first. */
  readonly #descriptions = new Map<string, { readonly loaded: Promise<SegmentDescription>; sizeBytes: number }>()
  readonly #maxDescriptionBytes: number
  #descriptionBytes = 0

  /** @param o.maxBytes  total memory for cached blocks and segment descriptions */
  constructor(env: Pick<Env, 'clock' | 'logger'>, o: { readonly source: RemoteSource; readonly maxBytes: number }) {
    this.env = env
    this.source = o.source
    this.#maxDescriptionBytes = Math.floor(o.maxBytes / DESCRIPTIONS_PART)
    this.blocks = new BlockCache(env.clock, o.maxBytes - this.#maxDescriptionBytes)
    this.blockBytes = Math.min(BLOCK_BYTES.most, Math.max(BLOCK_BYTES.least, Math.floor(o.maxBytes / BLOCK_BYTES.inCache)))
  }

  open(log: LocalLog): RemoteLog {
    return new RemoteLog(this, log)
  }

  read(topic: string, segment: RemoteSegment, range: { readonly position: number; readonly sizeBytes: number }): Promise<Buffer> {
    return this.#request(topic, () => segment.read(range.position, range.sizeBytes))
  }

  async describe(topic: string, segment: RemoteSegment): Promise<SegmentDescription> {
    const { key } = segment
    const known = this.#descriptions.get(key)
    const entry = known ?? { loaded: this.#request(topic, () => segment.describe()), sizeBytes: 0 }
    this.#descriptions.delete(key)
    this.#descriptions.set(key, entry)
    if (known !== undefined) return known.loaded
    try {
      const description = await entry.loaded
      entry.sizeBytes = DESCRIPTION_BYTES.own + DESCRIPTION_BYTES.entry * (description.index.length + description.aborted.length)
      this.#descriptionBytes += entry.sizeBytes
      this.#evictDescriptions(key)
      return description
    } catch (error) {
      this.#descriptions.delete(key)
      throw error
    }
  }

  #evictDescriptions(keptKey: string): void {
    for (const [key, { sizeBytes }] of this.#descriptions) {
      if (this.#descriptionBytes <= this.#maxDescriptionBytes) return
      if (key === keptKey || sizeBytes === 0) continue
      this.#descriptions.delete(key)
      this.#descriptionBytes -= sizeBytes
    }
  }

  async #request<T extends Buffer | SegmentDescription>(topic: string, request: () => Promise<T>): Promise<T> {
    try {
      const response = await request()
      this.counts.note('fetch', topic, 'length' in response ? response.length : 0)
      return response
    } catch (error) {
      this.counts.note('fetch', topic, undefined)
      throw error
    }
  }
}
