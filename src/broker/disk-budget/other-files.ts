// Measures all files of the data directory except the segments of open logs. Open logs track their own size.
import type { DirectoryEntry, Disk } from '../../env/env.ts'
import { listIfThere, sizeOfEntry } from '../../log/directory/set-aside.ts'
import type { Usage } from './plan.ts'

export interface OtherFiles extends Omit<Usage, 'logs'> {
  /** Bytes in `logs/deleted`. They are included in `strayBytes`. */
  readonly deletedBytes: number
}

/** @param openFolders  the folders of the open logs, within `logs`. They are not measured, because open logs track their own size */
export async function measureOtherFiles(disk: Disk, directory: string, openFolders: ReadonlySet<string>): Promise<OtherFiles> {
  const logs = `${directory}/logs`
  const [own, stray] = await Promise.all([listIfThere(disk, directory), listIfThere(disk, logs)])
  const sizeOf = async (folder: string, entries: readonly DirectoryEntry[], counts: (name: string) => boolean) => {
    const sizes = await Promise.all(entries.filter(({ name }) => counts(name)).map(entry => sizeOfEntry(disk, folder, entry)))
    return sizes.reduce((sum, size) => sum + size, 0)
  }
  const [ownBytes, asideBytes, deletedBytes] = await Promise.all([
    sizeOf(directory, own, name => name !== 'logs'),
    sizeOf(logs, stray, name => name !== 'deleted' && !openFolders.has(name)),
    sizeOf(logs, stray, name => name === 'deleted'),
  ])
  return { ownBytes, strayBytes: asideBytes + deletedBytes, deletedBytes }
}
