// The disk of a simulated node. Writes are carried out in order; those that arrive during a write form the next one.
// A crash keeps only a first part of the unfinished writes.
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import type { StoredOffsets } from '../../src/raft/acknowledged-store.ts'
import type { MarkedEpoch } from '../../src/raft/core/history.ts'
import type { SnapshotId } from '../../src/raft/messages.ts'
import type { EntryBatch } from '../../src/raft/store.ts'
import type { RaftEvent, Voter } from '../../src/raft/types.ts'
import { StoredLog } from './stored-log.ts'

export interface StoredSnapshot extends SnapshotId {
  readonly hash: number
  /** Voters at the end of the snapshot. */
  readonly voters: readonly Voter[]
  readonly epochs: readonly MarkedEpoch[]
}

export type DiskCopy = Pick<SimulatedDisk, 'epoch' | 'votedFor' | 'snapshot' | 'log' | 'remembered'>

type Write =
  | { readonly type: 'vote'; readonly epoch: number; readonly votedFor: number }
  | { readonly type: 'append'; readonly batch: EntryBatch; readonly generation: number }
  | { readonly type: 'truncate'; readonly endOffset: number; readonly generation: number }
  | { readonly type: 'install'; readonly snapshot: StoredSnapshot; readonly generation: number; readonly remembered: StoredOffsets }
  /** A snapshot taken by this node. The log then begins at `startOffset`. */
  | { readonly type: 'snapshot'; readonly snapshot: StoredSnapshot; readonly startOffset: number }

export class SimulatedDisk {
  epoch = 0
  votedFor = -1
  snapshot: StoredSnapshot | undefined
  log = new StoredLog()
  remembered: StoredOffsets = { acknowledged: [], committed: undefined }
  /** The setting with which the node starts. */
  acceptsOldCopy = false
  /** The running write stores this too. */
  #remembering = this.remembered
  readonly #random: SeededRandom
  #waiting: Write[] = []
  #running: Write[] | undefined

  constructor(random: SeededRandom) {
    this.#random = random
  }

  get isBusy(): boolean {
    return this.#running !== undefined
  }

  copy(): DiskCopy {
    const { epoch, votedFor, snapshot, remembered } = this
    return { epoch, votedFor, snapshot, remembered, log: this.log.copy() }
  }

  /** The node must be down. */
  restore(copy: DiskCopy): void {
    Object.assign(this, copy)
  }

  /** Stores the offsets alone, if no write will take them along. */
  rememberIfIdle(remember: () => StoredOffsets): void {
    if (!this.isBusy && this.#waiting.length === 0) this.remembered = this.#remembering = remember()
  }

  write(...writes: readonly Write[]): void {
    this.#waiting.push(...writes)
  }

  /**
   * Starts the next write. As in the driver, it takes the offsets along that nothing waits for.
   * @returns false if a write is running or nothing is waiting
   */
  maybeStart(remember: () => StoredOffsets): boolean {
    if (this.#running !== undefined || this.#waiting.length === 0) return false
    this.#remembering = remember()
    this.#running = this.#waiting
    this.#waiting = []
    return true
  }

  /**
   * Completes the running write.
   * @returns the events that report it
   */
  finish(): RaftEvent[] {
    const done = this.#running ?? []
    this.#running = undefined
    for (const write of done) this.#perform(write)
    const events: RaftEvent[] = []
    const vote = done.findLast(write => write.type === 'vote')
    if (vote?.type === 'vote') events.push({ type: 'voteSaved', epoch: vote.epoch, votedFor: vote.votedFor })
    const last = done.findLast(write => write.type === 'append' || write.type === 'truncate' || write.type === 'install')
    if (last !== undefined && 'generation' in last)
      events.push({ type: 'flushed', endOffset: this.log.endOffset, generation: last.generation })
    for (const write of done) {
      if (write.type !== 'snapshot' || write.snapshot !== this.snapshot) continue
      const { startOffset, startEpoch } = this.log
      events.push({ type: 'snapshotSaved', snapshot: write.snapshot, startOffset, startEpoch })
    }
    return events
  }

  /** Keeps a random first part of the unfinished writes. Each write is kept completely or not at all. */
  crash(): void {
    const open = [...(this.#running ?? []), ...this.#waiting]
    const kept = this.#random.chance(0.5) ? 0 : this.#random.integer(open.length + 1)
    for (const write of open.slice(0, kept)) this.#perform(write)
    this.#running = undefined
    this.#waiting = []
  }

  #perform(write: Write): void {
    this.remembered = this.#remembering
    switch (write.type) {
      case 'vote':
        this.epoch = write.epoch
        this.votedFor = write.votedFor
        return
      case 'append':
        return void this.log.append([write.batch])
      case 'truncate':
        return void this.log.truncate(write.endOffset)
      case 'install':
        this.remembered = this.#remembering = write.remembered
        this.snapshot = write.snapshot
        return void this.log.restart(write.snapshot)
      case 'snapshot':
        if (write.snapshot.endOffset <= (this.snapshot?.endOffset ?? 0)) return
        this.snapshot = write.snapshot
        this.log.moveStart(Math.min(write.startOffset, this.log.boundaryAtMost(write.startOffset)))
    }
  }
}
