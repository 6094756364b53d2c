// A disk and its databases that tell when each operation begins and ends. Operations whose time grows with the amount of data are left
// out: removing a folder, and opening, clearing or closing a database.
import type { Disk, DiskFile, Env, EnvError, Kv } from '../../env/env.ts'
import { diskThrough, fileThrough, type Guard, kvThrough } from '../../env/through.ts'

/** @returns the function to call when the operation has ended */
export type Begin = (kind: 'flush' | 'other') => () => void

export function watchedStorage({ disk, kv }: Env, begin: Begin): Pick<Env, 'disk' | 'kv'> {
  const watchedKv = (store: Kv): Kv => ({
    ...kvThrough(store),
    get: key => watched(store.get(key), begin('other')),
    batch: (operations, options) => watched(store.batch(operations, options), begin(options.sync ? 'flush' : 'other')),
  })
  return { disk: watchedDisk(disk, begin), kv: { open: (path, options) => kv.open(path, options).then(watchedKv) } }
}

function watchedDisk(disk: Disk, begin: Begin): Disk {
  const guard: Guard = operation => watched(operation(), begin('other'))
  const after = (end: () => void, done: (error?: EnvError) => void) => (error?: EnvError) => {
    end()
    done(error)
  }
  const watchedFile = (file: DiskFile): DiskFile =>
    fileThrough(
      file,
      {
        write: (chunks, position, done) => file.write(chunks, position, after(begin('other'), done)),
        flush: done => file.flush(after(begin('flush'), done)),
      },
      guard,
    )
  return {
    ...diskThrough(disk, guard),
    open: (path, mode) => guard(() => disk.open(path, mode)).then(watchedFile),
    remove: path => disk.remove(path),
  }
}

function watched<T>(operation: Promise<T>, end: () => void): Promise<T> {
  operation.then(end, end)
  return operation
}
