// Disks, files and stores that pass every call on, through one guard. A caller replaces the calls that it treats differently.
import type { Disk, DiskFile, Kv } from './env.ts'

/** Decides whether an operation starts, and when its result is seen. */
export type Guard = <T>(operation: () => Promise<T>) => Promise<T>

const UNGUARDED: Guard = operation => operation()

export function diskThrough(disk: Disk, guard: Guard = UNGUARDED): Disk {
  return {
    open: (path, mode) => guard(() => disk.open(path, mode)),
    size: path => guard(() => disk.size(path)),
    writtenAt: disk.writtenAt && (path => guard(() => disk.writtenAt!(path))),
    list: path => guard(() => disk.list(path)),
    makeDirectory: path => guard(() => disk.makeDirectory(path)),
    rename: (from, to) => guard(() => disk.rename(from, to)),
    remove: path => guard(() => disk.remove(path)),
    syncDirectory: path => guard(() => disk.syncDirectory(path)),
    space: path => guard(() => disk.space(path)),
  }
}

/**
 * A file cannot be spread, because its size changes.
 * @param own  replaces calls. `write` and `flush` take callbacks, so no guard stands before them
 */
export function fileThrough(file: DiskFile, own: Partial<Omit<DiskFile, 'size'>>, guard: Guard = UNGUARDED): DiskFile {
  return new PassedFile(file, own, guard)
}

class PassedFile implements DiskFile {
  readonly #file: DiskFile
  readonly write: DiskFile['write']
  readonly flush: DiskFile['flush']
  readonly read: DiskFile['read']
  readonly truncate: DiskFile['truncate']
  readonly close: DiskFile['close']

  constructor(file: DiskFile, own: Partial<Omit<DiskFile, 'size'>>, guard: Guard) {
    this.#file = file
    this.write = own.write ?? ((chunks, position, done) => file.write(chunks, position, done))
    this.flush = own.flush ?? (done => file.flush(done))
    this.read = own.read ?? ((position, length, into) => guard(() => file.read(position, length, into)))
    this.truncate = own.truncate ?? (size => guard(() => file.truncate(size)))
    this.close = own.close ?? (() => guard(() => file.close()))
  }

  get size(): number {
    return this.#file.size
  }
}

/** `entries` returns no promise, so no guard stands before it. */
export function kvThrough(kv: Kv, guard: Guard = UNGUARDED): Kv {
  return {
    get: key => guard(() => kv.get(key)),
    batch: (operations, options) => guard(() => kv.batch(operations, options)),
    entries: range => kv.entries(range),
    clear: range => guard(() => kv.clear(range)),
    close: () => guard(() => kv.close()),
  }
}
