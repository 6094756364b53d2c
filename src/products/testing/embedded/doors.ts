// The I/O interfaces of one process of an embedded node. They use the machine's interfaces,
// and turn each result into an event of that process. When the process ends, everything it left open is closed, as a kernel does.
import type { Clock, Disk, DiskFile, Env, Kv, KvStore, Logger, Timer } from '../../../env/env.ts'
import type { ObjectStore, Objects } from '../../../env/objects.ts'
import { diskThrough, fileThrough, type Guard, kvThrough } from '../../../env/through.ts'
import { NodeNet, type NodePlace } from './net.ts'
import type { NodeProcess } from './node-process.ts'

export interface ProcessDoors {
  readonly env: Env
  /** Resolves when nothing of the process is open any more. Only for processes that have ended. */
  closed(): Promise<void>
}

export function doorsOf(process: NodeProcess, base: Env, place: NodePlace): ProcessDoors {
  const storage = new GuardedStorage(process)
  const net = new NodeNet(base.net, process, place)
  const env: Env = {
    clock: new ProcessClock(base.clock, process),
    random: base.random,
    net,
    disk: storage.disk(base.disk),
    kv: storage.stores(base.kv),
    objects: base.objects && storage.objects(base.objects),
    logger: processLogger(base.logger, process),
    poisonsMemory: base.poisonsMemory,
    memoryLimitBytes: base.memoryLimitBytes,
    get heapLimitBytes() {
      return base.heapLimitBytes
    },
    unpackedBytes: base.unpackedBytes,
  }
  return { env, closed: async () => void (await Promise.all([storage.closed(), net.closed()])) }
}

/** Drops the log lines of a process that has ended. */
function processLogger(base: Logger, process: NodeProcess): Logger {
  return {
    threshold: base.threshold,
    log(level, event, fields) {
      if (!process.isOver) base.log(level, event, fields)
    },
  }
}

class ProcessClock implements Clock {
  readonly idleMs: Clock['idleMs']
  readonly #base: Clock
  readonly #process: NodeProcess
  readonly #timers = new Set<Timer>()

  constructor(base: Clock, process: NodeProcess) {
    this.idleMs = base.idleMs
    this.#base = base
    this.#process = process
    process.listen({
      changed: () => {},
      over: () => {
        for (const timer of this.#timers) timer.cancel()
        this.#timers.clear()
      },
    })
  }

  wallTime(): number {
    return this.#base.wallTime()
  }

  now(): number {
    return this.#base.now()
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (this.#process.isOver) return { cancel: () => {} }
    let isCancelled = false
    const timer = this.#base.setTimer(delayMs, () => {
      this.#timers.delete(timer)
      // A paused node may still cancel the timer when it resumes, in the callback of an earlier timer.
      this.#process.timerFired(() => {
        if (!isCancelled) callback()
      })
    })
    this.#timers.add(timer)
    return {
      cancel: () => {
        isCancelled = true
        this.#timers.delete(timer)
        timer.cancel()
      },
    }
  }

  turn(callback: () => void): void {
    if (!this.#process.isOver) this.#base.turn(() => this.#process.arrived(callback))
  }
}

interface Closable {
  close(): Promise<void>
}

/** The disk and the stores of one process, with the files and stores that it has open. */
class GuardedStorage {
  readonly #process: NodeProcess
  readonly #open = new Set<Closable>()
  readonly #underWay = new Set<Promise<unknown>>()

  constructor(process: NodeProcess) {
    this.#process = process
  }

  disk(base: Disk): Disk {
    return {
      ...diskThrough(base, this.#awaited),
      open: (path, mode) => this.#awaited(() => base.open(path, mode).then(file => this.#file(file))),
    }
  }

  stores(base: KvStore): KvStore {
    return { open: (path, options) => this.#awaited(() => base.open(path, options).then(kv => this.#kv(kv))) }
  }

  objects(base: Objects): Objects {
    return { open: address => this.#awaited(() => base.open(address).then(store => this.#objectStore(store))) }
  }

  async closed(): Promise<void> {
    while (this.#underWay.size > 0) await Promise.allSettled(this.#underWay)
    await Promise.all([...this.#open].map(each => each.close().catch(() => {})))
  }

  /** The same guard for changes of names, opening and closing. A disk completes them even if the process is gone, so `closed` waits. */
  readonly #awaited: Guard = operation =>
    this.#process.guard(() => {
      const outcome = operation()
      const ended = () => this.#underWay.delete(outcome)
      this.#underWay.add(outcome)
      outcome.then(ended, ended)
      return outcome
    })

  #file(file: DiskFile): DiskFile {
    const process = this.#process
    this.#open.add(file)
    const own: Parameters<typeof fileThrough>[1] = {
      write(chunks, position, done) {
        if (!process.isOver) file.write(chunks, position, error => process.arrived(() => done(error)))
      },
      flush(done) {
        if (!process.isOver) file.flush(error => process.arrived(() => done(error)))
      },
      close: () => this.#close(file),
    }
    return fileThrough(file, own, process.guard)
  }

  #kv(kv: Kv): Kv {
    const process = this.#process
    this.#open.add(kv)
    return {
      ...kvThrough(kv, process.guard),
      entries: range => guardedEntries(process, process.isOver ? undefined : kv.entries(range)),
      close: () => this.#close(kv),
    }
  }

  #objectStore(store: ObjectStore): ObjectStore {
    const { guard } = this.#process
    this.#open.add(store)
    return {
      address: store.address,
      put: (name, body, options) => guard(() => store.put(name, body, options)),
      get: (name, range) => guard(() => store.get(name, range)),
      list: options => guard(() => store.list(options)),
      delete: name => guard(() => store.delete(name)),
      close: () => this.#close(store),
    }
  }

  #close(opened: Closable): Promise<void> {
    return this.#awaited(() => {
      this.#open.delete(opened)
      return opened.close()
    })
  }
}

/** @param entries  undefined if the process had ended when it asked for them */
function guardedEntries<T>(process: NodeProcess, entries: AsyncIterable<T> | undefined): AsyncIterable<T> {
  return {
    [Symbol.asyncIterator]() {
      const base = entries?.[Symbol.asyncIterator]()
      return {
        next: () => process.guard(() => base!.next()),
        return: () => (base?.return === undefined || process.isOver ? Promise.resolve({ done: true, value: undefined }) : base.return()),
      }
    },
  }
}
