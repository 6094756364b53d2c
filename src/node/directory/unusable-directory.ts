// Finds out why a data directory cannot be written to. The messages of LevelDB and of a recursive mkdir do not help an operator.
import { type Disk, EnvError } from '../../env/env.ts'

const PROBE = '.writable'

/** @returns the error to report; `error` itself if the directory can be written to */
export async function whyUnusable(disk: Disk, directory: string, error: unknown): Promise<unknown> {
  if (!(error instanceof EnvError) || error.code === 'ELOCKED') return error
  const cause = await probe(disk, directory)
  switch (cause?.code) {
    case undefined:
      return error
    case 'EROFS':
      return new EnvError('EROFS', `${directory} is on a read-only file system. Mount it read-write, or use another data directory.`, {
        cause,
      })
    case 'EACCES':
    case 'EPERM':
      return new EnvError(
        'EACCES',
        `${directory} cannot be written to by this user (${cause.code}). ` +
          'Make this user the owner of the directory and its contents, or use another directory.',
        { cause },
      )
    case 'ENOENT':
      // The error of mkdir if the parent folder cannot be written to.
      return new EnvError(
        'ENOENT',
        `${directory} cannot be created: is the file system read-only? Create it, or use another data directory.`,
        {
          cause,
        },
      )
    default:
      return error
  }
}

async function probe(disk: Disk, directory: string): Promise<EnvError | undefined> {
  const path = `${directory}/${PROBE}`
  try {
    await disk.makeDirectory(directory)
    await disk.remove(path)
    const file = await disk.open(path, 'create')
    await file.close()
    await disk.remove(path)
    return undefined
  } catch (error) {
    return error instanceof EnvError ? error : undefined
  }
}
