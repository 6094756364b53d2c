// Applies committed entries of the metadata log to the node's image, in order, and informs listeners.
// Works the same on the leader, on followers and at the start.
// A record that cannot be read or applied stops the node, because an image with a missing change must not be used.
import type { CommittedEntry, Leadership, Quorum, QuorumListener, QuorumSnapshot } from '../../raft/core/quorum.ts'
import { assert } from '../../util/assert.ts'
import { applyRecord, copyImage, emptyImage, type ImageChange, type MetadataImage } from './image.ts'
import { type Release, readRecord, THIS_RELEASE } from './release.ts'
import { decodeSnapshot, differences, snapshotChunks } from './snapshot.ts'

/** Size of the chunk of a snapshot that is encoded in one turn of the event loop: about 2,500 partitions. */
const SLICE_BYTES = 128 * 1024

export interface ImageListener {
  /**
   * Called after the image has advanced to `image.offset`, once for all entries that were committed together,
   * and never between two records of one decision.
   * @param changes  the changes in order; empty if the entries had no records
   */
  applied(changes: readonly ImageChange[], image: MetadataImage): void
  leaderChanged?(leadership: Leadership): void
}

export class MetadataPublisher {
  #image = emptyImage()
  readonly #listeners: ImageListener[] = []
  /** Sorted by offset. */
  readonly #waiting: { readonly offset: number; readonly resolve: () => void; readonly reject: (error: Error) => void }[] = []
  readonly #fail: (error: Error) => void
  readonly #release: Release
  #closed: Error | undefined

  /** @param options.fail  called once, with the error of an entry that cannot be applied */
  constructor(options: { readonly fail: (error: Error) => void; readonly release?: Release }) {
    this.#fail = options.fail
    this.#release = options.release ?? THIS_RELEASE
  }

  /** The current image. Do not keep it across events, because it changes. */
  get image(): MetadataImage {
    return this.#image
  }

  /**
   * Adds a listener. Listeners are called in the order in which they were added.
   * One that is added before `start` sees all changes since the beginning of the local log.
   */
  subscribe(listener: ImageListener): void {
    this.#listeners.push(listener)
  }

  /**
   * Resolves when this node has applied everything that the quorum had committed at the time of the call. Rejects if that is impossible.
   */
  async start(quorum: Quorum): Promise<void> {
    await quorum.start(this.#fromQuorum)
    if (this.#closed !== undefined) throw this.#closed
  }

  /** Resolves when all entries before `offset` are applied. Rejects if the publisher is closed first. */
  whenApplied(offset: number): Promise<void> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed)
    if (this.#image.offset >= offset) return Promise.resolve()
    return new Promise((resolve, reject) => {
      const waiter = { offset, resolve, reject }
      const later = this.#waiting.findLastIndex(other => other.offset <= offset)
      this.#waiting.splice(later + 1, 0, waiter)
    })
  }

  /** Call it together with closing the quorum, or after it. */
  close(): void {
    this.#stop(new Error('the node is closing'))
  }

  readonly #fromQuorum: QuorumListener = {
    snapshotLoaded: snapshot => this.#guard(() => this.#load(snapshot)),
    committed: entries => this.#guard(() => this.#apply(entries)),
    leaderChanged: leadership =>
      this.#guard(() => {
        for (const listener of this.#listeners) listener.leaderChanged?.(leadership)
      }),
    takeSnapshot: () => {
      if (this.#closed !== undefined) throw this.#closed
      return snapshotChunks(copyImage(this.#image), this.#release, SLICE_BYTES)
    },
  }

  #load(snapshot: QuorumSnapshot): void {
    const before = this.#image
    this.#image = decodeSnapshot(snapshot, this.#release)
    this.#publish(differences(before, this.#image))
  }

  #apply(entries: readonly CommittedEntry[]): void {
    const changes: ImageChange[] = []
    for (const { offset, epoch, payload } of entries) {
      assert(offset === this.#image.offset, `entry ${offset} committed after ${this.#image.offset} were applied`)
      if (payload.length > 0) changes.push(...applyRecord(this.#image, readRecord(this.#release, payload)))
      this.#image.offset = offset + 1
      this.#image.epoch = epoch
    }
    this.#publish(changes)
  }

  #publish(changes: readonly ImageChange[]): void {
    for (const listener of this.#listeners) listener.applied(changes, this.#image)
    const first = this.#waiting.findIndex(({ offset }) => offset > this.#image.offset)
    for (const { resolve } of this.#waiting.splice(0, first === -1 ? this.#waiting.length : first)) resolve()
  }

  #guard(work: () => void): void {
    if (this.#closed !== undefined) return
    try {
      work()
    } catch (error) {
      this.#stop(error as Error)
      this.#fail(error as Error)
    }
  }

  #stop(error: Error): void {
    this.#closed ??= error
    for (const { reject } of this.#waiting.splice(0)) reject(error)
  }
}
