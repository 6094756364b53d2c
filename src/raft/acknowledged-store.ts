// Stores the voters' acknowledged offsets (core/acknowledged.ts) and this node's committed offset (core/history.ts) in the `meta` database,
// under "raft/acknowledged". No caller waits for this write. The offsets are added to the next synced write of the database, or are written
// separately if none comes.
import { type Clock, isFullDisk, type Kv, type KvOperation } from '../env/env.ts'
import { pack, type Unpacked, unpack } from '../util/pack.ts'
import type { Acknowledged } from './core/acknowledged.ts'
import type { Committed } from './core/history.ts'

const KEY = Buffer.from('raft/acknowledged')
const ACKNOWLEDGED = 3
const VERSION = 1
/**
 * Minimum interval between two writes that store only the acknowledged and committed offsets. The database must flush such a write before
 * its next synced write. So without this interval, each metadata change would wait for two flushes.
 */
const PAUSE_MS = 500
/**
 * After a synced write that took more than `afterMs`, the offsets get no write of their own for `times` × that duration. This keeps a slow
 * disk free for votes and entries during a failover.
 */
const SLOW_DISK_PAUSE = { afterMs: 100, times: 4 }

export interface StoredOffsets {
  readonly acknowledged: readonly Acknowledged[]
  /** Undefined if nothing is stored, or if an older release stored the offsets. */
  readonly committed: Committed | undefined
}

export class AcknowledgedStore {
  /** A wrapper around the `meta` database. Each synced write also stores the acknowledged and committed offsets, if they have changed. */
  readonly meta: Kv
  readonly #meta: Kv
  readonly #clock: Pick<Clock, 'now'>
  #latest: StoredOffsets
  #isWritten = true
  #writing: Promise<void> | undefined
  #pausedUntil = Number.NEGATIVE_INFINITY
  /** True if the last synced write was slow. `save` then syncs its own writes, so that the next vote or append need not flush them. */
  #isDiskSlow = false

  private constructor(meta: Kv, clock: Pick<Clock, 'now'>, read: StoredOffsets) {
    this.#meta = meta
    this.#clock = clock
    this.#latest = read
    this.meta = {
      get: key => meta.get(key),
      batch: (operations, o) => (o.sync ? this.#writeSynced(operations) : meta.batch(operations, o)),
      entries: range => meta.entries(range),
      clear: range => meta.clear(range),
      close: () => meta.close(),
    }
  }

  static async open(meta: Kv, clock: Pick<Clock, 'now'>): Promise<StoredOffsets & { readonly offsetStore: AcknowledgedStore }> {
    const read = decode(await meta.get(KEY))
    return { offsetStore: new AcknowledgedStore(meta, clock, read), ...read }
  }

  /**
   * Stores the offsets if they have changed. The driver calls this after every Raft step.
   * During a write, and for a pause after it, a change is left for a later call to store.
   * @param failed  called after a failed write, unless the disk is full
   */
  save(latest: StoredOffsets, failed: (error: Error) => void): void {
    this.#isWritten &&= isSame(latest, this.#latest)
    this.#latest = latest
    if (this.#isWritten || this.#writing !== undefined || this.#clock.now() < this.#pausedUntil) return
    this.#pausedUntil = this.#clock.now() + PAUSE_MS
    this.#writing = (this.#isDiskSlow ? this.#writeSynced([]) : this.#meta.batch([this.#take()], { sync: false })).then(
      () => {
        this.#writing = undefined
      },
      (error: Error) => {
        this.#writing = undefined
        if (!isFullDisk(error)) failed(error)
      },
    )
  }

  async close(): Promise<void> {
    await this.#writing
  }

  async #writeSynced(operations: readonly KvOperation[]): Promise<void> {
    const startedAt = this.#clock.now()
    await this.#meta.batch(this.#isWritten ? operations : [...operations, this.#take()], { sync: true })
    const now = this.#clock.now()
    const tookMs = now - startedAt
    this.#isDiskSlow = tookMs > SLOW_DISK_PAUSE.afterMs
    if (this.#isDiskSlow) this.#pausedUntil = Math.max(this.#pausedUntil, now + SLOW_DISK_PAUSE.times * tookMs)
  }

  #take(): KvOperation {
    const { acknowledged, committed } = this.#latest
    this.#isWritten = true
    const voters = acknowledged.map(({ nodeId, directoryId, offset }) => [nodeId, directoryId, offset])
    const own = committed === undefined ? [] : [[committed.committedOffset, committed.epoch, committed.usedOffset, committed.yieldedEpoch]]
    return { type: 'put', key: KEY, value: pack(ACKNOWLEDGED, VERSION, [voters, ...own]) }
  }
}

function isSame(a: StoredOffsets, b: StoredOffsets): boolean {
  return (
    a.committed?.committedOffset === b.committed?.committedOffset &&
    a.committed?.usedOffset === b.committed?.usedOffset &&
    a.committed?.yieldedEpoch === b.committed?.yieldedEpoch &&
    a.acknowledged.length === b.acknowledged.length &&
    a.acknowledged.every((each, index) => each === b.acknowledged[index])
  )
}

/** Decodes the stored offsets. A missing value, or one of an unknown type or version, gives no offsets. @throws PackError */
function decode(bytes: Buffer | undefined): StoredOffsets {
  const stored = bytes === undefined ? undefined : unpack(bytes, 'acknowledged offsets of the voters')
  const [voters, own] = stored?.type === ACKNOWLEDGED && stored.version === VERSION ? stored.fields : []
  const acknowledged = listOf(voters).flatMap(entry => {
    const [nodeId, directoryId, offset] = listOf(entry)
    if (typeof nodeId !== 'number' || typeof directoryId !== 'string' || typeof offset !== 'number') return []
    return [{ nodeId, directoryId, offset }]
  })
  const [committedOffset, epoch, usedOffset, yielded] = listOf(own)
  const yieldedEpoch = typeof yielded === 'number' ? yielded : 0
  const isWhole = typeof committedOffset === 'number' && typeof epoch === 'number' && typeof usedOffset === 'number'
  return { acknowledged, committed: isWhole ? { committedOffset, epoch, usedOffset, yieldedEpoch } : undefined }
}

function listOf(value: Unpacked | undefined): readonly Unpacked[] {
  return Array.isArray(value) ? value : []
}
