// Faults of one machine: a slow disk, a full disk, a clock that jumps. They stand between a node and its I/O interfaces,
// and last longer than the node's process. Without a fault, everything passes unchanged.
import { type Clock, type Disk, type DiskFile, type Env, EnvError, type Kv, type KvStore } from '../../../env/env.ts'
import { diskThrough, fileThrough, kvThrough } from '../../../env/through.ts'

/** The free space of a full disk: too little for records and for new topics, enough to delete them and to give out producer ids. */
const LEFT_FOR_DATABASES_BYTES = 1024 * 1024

export class MachineFaults {
  #slowMs = 0
  #isFull = false
  #offsetMs = 0

  /** Each write and flush takes longer by this time in milliseconds. */
  slowDisk(delayMs: number): void {
    this.#slowMs = delayMs
  }

  /** New files, and writes that make a file longer, are refused. The databases still have space, because a node keeps some for them. */
  fullDisk(): void {
    this.#isFull = true
  }

  /** The time of day differs from the right one by this time in milliseconds. Timers are not affected. */
  clockJump(offsetMs: number): void {
    this.#offsetMs = offsetMs
  }

  heal(): void {
    this.#slowMs = 0
    this.#isFull = false
    this.#offsetMs = 0
  }

  inFrontOf(env: Env): Env {
    const queue = new LateQueue(env.clock, () => this.#slowMs)
    const isFull = () => this.#isFull
    return {
      ...env,
      clock: this.#clock(env.clock),
      disk: faultyDisk(env.disk, { queue, isFull }),
      kv: { open: async (path, options) => slowKv(await env.kv.open(path, options), queue) } satisfies KvStore,
    }
  }

  #clock(clock: Clock): Clock {
    return {
      wallTime: () => clock.wallTime() + this.#offsetMs,
      now: clock.now.bind(clock),
      setTimer: clock.setTimer.bind(clock),
      turn: clock.turn.bind(clock),
      idleMs: clock.idleMs,
    }
  }
}

/** Delays the results of disk operations. They keep their order, even when the disk becomes fast again. */
class LateQueue {
  readonly #clock: Clock
  readonly #delayMs: () => number
  readonly #waiting: { readonly dueAt: number; readonly tell: () => void }[] = []

  constructor(clock: Clock, delayMs: () => number) {
    this.#clock = clock
    this.#delayMs = delayMs
  }

  /** True if results pass without a delay. */
  get isIdle(): boolean {
    return this.#waiting.length === 0 && this.#delayMs() === 0
  }

  add(tell: () => void): void {
    const delayMs = this.#delayMs()
    if (delayMs === 0 && this.#waiting.length === 0) {
      tell()
      return
    }
    this.#waiting.push({ dueAt: this.#clock.now() + delayMs, tell })
    if (this.#waiting.length === 1) this.#wait()
  }

  #wait(): void {
    const delayMs = Math.max(0, this.#waiting[0]!.dueAt - this.#clock.now())
    this.#clock.setTimer(delayMs, () => {
      const { tell } = this.#waiting[0]!
      // Stays in the queue while it runs, so that results added meanwhile are placed behind it.
      tell()
      this.#waiting.shift()
      if (this.#waiting.length > 0) this.#wait()
    })
  }
}

interface DiskFaults {
  readonly queue: LateQueue
  readonly isFull: () => boolean
}

const noSpace = (doing: string) => new EnvError('ENOSPC', `${doing}: no space left (injected by the test)`)

function faultyDisk(disk: Disk, faults: DiskFaults): Disk {
  return {
    ...diskThrough(disk),
    async open(path, mode) {
      if (mode === 'create' && faults.isFull()) throw noSpace(`open ${path}`)
      return faultyFile(await disk.open(path, mode), path, faults)
    },
    async space(path) {
      const space = await disk.space(path)
      return faults.isFull() ? { ...space, freeBytes: LEFT_FOR_DATABASES_BYTES } : space
    },
  }
}

function faultyFile(file: DiskFile, path: string, { queue, isFull }: DiskFaults): DiskFile {
  return fileThrough(file, {
    write(chunks, position, done) {
      if (isFull() && position + chunks.reduce((sum, { length }) => sum + length, 0) > file.size) {
        // An empty write at the place tells when the disk would have answered.
        file.write([], position, error => queue.add(() => done(error ?? noSpace(`write to ${path}`))))
      } else file.write(chunks, position, error => queue.add(() => done(error)))
    },
    flush: done => file.flush(error => queue.add(() => done(error))),
  })
}

function slowKv(kv: Kv, queue: LateQueue): Kv {
  return {
    ...kvThrough(kv),
    async batch(operations, options) {
      await kv.batch(operations, options)
      if (!queue.isIdle) await new Promise<void>(resolve => queue.add(resolve))
    },
  }
}
