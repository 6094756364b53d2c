// Changes to the names in a folder.
//
// Windows differs in two ways:
// - It cannot flush a folder. NTFS and ReFS write changes of names to their journal, in order.
// - It refuses to rename or remove a file or folder while another program has it open, such as a virus scanner or the search index.
//   They let go soon.

import { constants, promises as fs } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { syncPath } from './sync-path.ts'

/** Codes that Node gives to "access denied" and "sharing violation". */
const IN_USE: ReadonlySet<string | undefined> = new Set(['EPERM', 'EACCES', 'EBUSY'])
const FIRST_PAUSE_MS = 5
/** The pauses double until they reach this one. Together they take 1.3 s. */
const LAST_PAUSE_MS = 640

export function renameEntry(from: string, to: string): Promise<void> {
  return whenFree(() => fs.rename(from, to))
}

/** Removes a file or an empty folder. */
export function removeEntry(path: string, kind: 'file' | 'directory'): Promise<void> {
  return whenFree(() => (kind === 'directory' ? fs.rmdir(path) : fs.unlink(path)))
}

/** Makes changes to the names in this folder durable. */
export async function syncDirectory(path: string): Promise<void> {
  if (process.platform === 'win32') {
    await fs.access(path)
    return
  }
  await syncPath(path, { flags: constants.O_RDONLY | constants.O_DIRECTORY, call: 'fsync' })
}

async function whenFree(change: () => Promise<void>): Promise<void> {
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs *= 2) {
    try {
      return await change()
    } catch (error) {
      const isInUse = process.platform === 'win32' && IN_USE.has((error as NodeJS.ErrnoException).code)
      if (!isInUse || pauseMs > LAST_PAUSE_MS) throw error
    }
    await pause(pauseMs)
  }
}
