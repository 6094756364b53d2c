// Writes votes, batches, truncations and the leader's snapshots to disk, in order. Changes that arrive during a write are grouped into the
// next one (group commit). A write has a size limit, so that the first of many queued proposals does not wait for the last.
import { endOf, sizeOf } from './log-tail.ts'
import type { EntryBatch, QuorumStore, SnapshotParts } from './store.ts'

const FLUSH_BYTES = 4 * 1024 * 1024

/** The result of a finished write. Everything in it is durable. */
export interface Written {
  readonly vote: { readonly epoch: number; readonly votedFor: number } | undefined
  /** End offset of the log on disk. */
  readonly endOffset: number
  /** The log's truncation count (`LogIndex.generation`) as of this write. */
  readonly generation: number
}

type Queued =
  | { readonly type: 'vote'; readonly epoch: number; readonly votedFor: number }
  | { readonly type: 'append'; readonly batch: EntryBatch }
  | { readonly type: 'truncate'; readonly endOffset: number; readonly generation: number; readonly removed: readonly number[] }
  | Install

interface Install {
  readonly type: 'install'
  readonly snapshot: SnapshotParts
  readonly generation: number
  readonly removed: readonly number[]
}

export interface WriterOptions {
  /** End offset of the log on disk when the writer is created. */
  readonly endOffset: number
  readonly written: (written: Written) => void
  /** Called once if a write fails. Nothing is written afterwards. */
  readonly failed: (error: Error) => void
}

export class LogWriter {
  readonly #store: QuorumStore
  readonly #options: WriterOptions
  #queue: Queued[] = []
  #endOffset: number
  #generation = 0
  #running: Promise<void> | undefined
  #isStopped = false
  /** True while a vote or a truncation is being written, or if that write has failed. No local snapshot may be written meanwhile. */
  #mustComeFirst = false

  constructor(store: QuorumStore, options: WriterOptions) {
    this.#store = store
    this.#options = options
    this.#endOffset = options.endOffset
  }

  /** End offset of the log on disk. */
  get endOffset(): number {
    return this.#endOffset
  }
  /**
   * True if a local snapshot may be written ahead of the pending writes, which is safe only if they are all appends. If it overtook a vote,
   * a truncation or the leader's snapshot, a crash could leave inconsistent data on disk.
   */
  get mayBeOvertaken(): boolean {
    return !this.#mustComeFirst && this.#queue.every(({ type }) => type === 'append')
  }

  vote(vote: { readonly epoch: number; readonly votedFor: number }): void {
    this.#queue.push({ ...vote, type: 'vote' })
  }

  append(batches: readonly EntryBatch[]): void {
    for (const batch of batches) this.#queue.push({ type: 'append', batch })
  }

  /** @param o.removed  base offsets of the truncated batches */
  truncate(o: { readonly endOffset: number; readonly generation: number; readonly removed: readonly number[] }): void {
    this.#queue.push({ ...o, type: 'truncate' })
  }

  /**
   * Queues a snapshot from the leader, which replaces the whole log.
   * @param o.removed  base offsets of the batches that begin at or after the end of the snapshot
   */
  install(o: { readonly snapshot: SnapshotParts; readonly generation: number; readonly removed: readonly number[] }): void {
    this.#queue.push({ ...o, type: 'install' })
  }

  /**
   * Starts to write the queued changes.
   * @param beforeInstall  returns a promise that is awaited before a snapshot from the leader is written
   */
  start(beforeInstall: () => Promise<void> | undefined): void {
    if (this.#running === undefined && this.#queue.length > 0 && !this.#isStopped) this.#running = this.#run(beforeInstall)
  }

  /** Drops the queue. Resolves when the write in flight has ended. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#running
  }

  async #run(beforeInstall: () => Promise<void> | undefined): Promise<void> {
    try {
      while (this.#queue.length > 0 && !this.#isStopped) {
        const first = this.#queue[0]!
        if (first.type === 'install') {
          await beforeInstall()
          await this.#install(first)
        } else await this.#writeTogether()
      }
    } catch (error) {
      this.#isStopped = true
      this.#options.failed(error as Error)
    }
    this.#running = undefined
  }

  async #install({ snapshot, generation, removed }: Install): Promise<void> {
    await this.#store.installSnapshot({ ...snapshot, removed })
    this.#queue.shift()
    this.#endOffset = snapshot.endOffset
    this.#generation = generation
    this.#options.written({ vote: undefined, endOffset: this.#endOffset, generation })
  }

  async #writeTogether(): Promise<void> {
    const { vote, append, removed, endOffset, generation } = this.#take()
    this.#mustComeFirst = vote !== undefined || generation !== this.#generation
    await this.#store.write({ vote, removed, append, endOffset })
    this.#mustComeFirst = false
    this.#endOffset = endOffset
    this.#generation = generation
    this.#options.written({ vote, endOffset, generation })
  }

  /** Combines as many queued changes as fit into one write. */
  #take() {
    let vote: { readonly epoch: number; readonly votedFor: number } | undefined
    let append: EntryBatch[] = []
    const removed: number[] = []
    let [endOffset, generation, bytes, count] = [this.#endOffset, this.#generation, 0, 0]
    for (const queued of this.#queue) {
      if (queued.type === 'install' || (queued.type === 'append' && bytes >= FLUSH_BYTES)) break
      count++
      if (queued.type === 'vote') vote = { epoch: queued.epoch, votedFor: queued.votedFor }
      else if (queued.type === 'append') {
        append.push(queued.batch)
        bytes += sizeOf(queued.batch)
        endOffset = endOf(queued.batch)
      } else {
        const truncatedTo = queued.endOffset
        append = append.filter(({ baseOffset }) => baseOffset < truncatedTo)
        removed.push(...queued.removed)
        endOffset = truncatedTo
        generation = queued.generation
      }
    }
    this.#queue.splice(0, count)
    return { vote, append, removed, endOffset, generation }
  }
}
