// Gives this process the file system habits of Windows: folders cannot be flushed, a folder with an open file can be neither renamed nor
// removed, an open file cannot be replaced, and names that differ by case are one name.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join, relative, sep } from 'node:path'

type Callback = (error: NodeJS.ErrnoException | null, ...results: unknown[]) => void
type Call = (...given: unknown[]) => unknown

export interface Habits {
  /**
   * If true, an open file can be neither renamed nor removed itself. Windows allows it for files that Node has open, but not for others.
   */
  areOpenFilesFixed: boolean
  /** Number of calls that were refused because of an open file. */
  refusalCount: number
  /** Restores the habits of this system. */
  end(): void
}

/**
 * Loads LevelDB first, because its loader picks the binary by the platform.
 * @param root  the habits apply to paths below this folder
 */
export async function likeWindows(root: string): Promise<Habits> {
  await import('level')
  const platform = Object.getOwnPropertyDescriptor(process, 'platform')!
  const { open, close } = fs
  const { promises } = fs
  const before = { ...promises }
  const opened = new Map<number, string>()

  /** Returns the path as the folder has it, whatever the case of the given one. */
  const actual = (path: string): string => {
    const below = relative(root, path)
    if (below === '' || below.startsWith('..')) return path
    let found = root
    for (const name of below.split(sep)) {
      const names = fs.existsSync(found) && fs.statSync(found).isDirectory() ? fs.readdirSync(found) : []
      found = join(found, names.find(other => other.toLowerCase() === name.toLowerCase()) ?? name)
    }
    return found
  }
  const refuseOpen = (call: string, path: string, { isReplaced = false } = {}): void => {
    const isInUse = [...opened.values()].some(
      other => other.startsWith(path + sep) || (other === path && (isReplaced || habits.areOpenFilesFixed)),
    )
    if (!isInUse) return
    habits.refusalCount++
    throw Object.assign(new Error(`EBUSY: resource busy or locked, ${call} '${path}'`), { code: 'EBUSY' })
  }

  /** The call with the path as the folder has it. */
  const onActual =
    (call: unknown): Call =>
    (path, ...rest) =>
      (call as Call)(actual(String(path)), ...rest)
  const changed = {
    lstat: onActual(before.lstat),
    mkdir: onActual(before.mkdir),
    readdir: onActual(before.readdir),
    stat: onActual(before.stat),
    async unlink(path: string) {
      refuseOpen('unlink', actual(path))
      const removed = actual(path)
      await before.unlink(removed)
      for (const [descriptor, path] of opened) if (path === removed) opened.delete(descriptor)
    },
    async rmdir(path: string) {
      refuseOpen('rmdir', actual(path))
      await before.rmdir(actual(path))
    },
    async rename(from: string, to: string) {
      refuseOpen('rename', actual(from))
      refuseOpen('rename', actual(to), { isReplaced: true })
      const [source, target] = [actual(from), actual(to)]
      await before.rename(source, target)
      for (const [descriptor, path] of opened) if (path === source) opened.set(descriptor, target)
    },
    async open(path: string, ...rest: unknown[]) {
      const handle = await (before.open as Call as typeof before.open)(actual(path), ...(rest as [number]))
      if (!(await handle.stat()).isDirectory()) return handle
      handle.sync = () => Promise.reject(Object.assign(new Error('EPERM: operation not permitted, fsync'), { code: 'EPERM' }))
      return handle
    },
  }
  Object.assign(promises, changed)
  fs.open = ((path: string, flags: number, mode: number, done: Callback) =>
    open(actual(path), flags, mode, (error, descriptor) => {
      if (error === null) opened.set(descriptor, actual(path))
      done(error, descriptor)
    })) as typeof fs.open
  fs.close = ((descriptor: number, done: Callback) => {
    opened.delete(descriptor)
    close(descriptor, done)
  }) as typeof fs.close
  syncBuiltinESMExports()
  Object.defineProperty(process, 'platform', { value: 'win32' })

  const habits: Habits = {
    areOpenFilesFixed: false,
    refusalCount: 0,
    end() {
      Object.defineProperty(process, 'platform', platform)
      Object.assign(promises, before)
      Object.assign(fs, { open, close })
      syncBuiltinESMExports()
    },
  }
  return habits
}
