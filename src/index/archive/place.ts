// Checks the address of a node's archive before the node writes anything.
import { join, resolve } from 'node:path'
import { ConfigError } from '../../config/config.ts'
import { EnvError, type Logger } from '../../env/env.ts'
import { exists, folderOf, liesIn } from '../../env/real/objects/address.ts'

/**
 * @param o.directory  the data directory; undefined for a node in memory
 * @param o.logger  is warned of an archive that exists in the data directory. It may hold the only copy of tiered records, so it is used
 * @returns the address for messages: a folder has its absolute path
 * @throws ConfigError
 */
export async function checkArchivePlace(
  address: string,
  o: { readonly directory: string | undefined; readonly logger?: Logger | undefined },
): Promise<string> {
  const folder = folderOrRefusal(address.trim())
  if (folder === undefined) return address.trim()
  if (o.directory === undefined || !(await liesIn(folder, resolve(o.directory)))) return folder
  const advice = 'Use a folder on another disk, or s3://bucket/prefix'
  if (!(await exists(join(folder, 'writers'))))
    throw new ConfigError('archive.address', `The archive ${folder} is inside the data directory, and would be lost with it. ${advice}`)
  o.logger?.log('warn', 'found the archive in the data directory', {
    address: folder,
    effect: 'if the data directory is lost, the archive is lost too',
    advice: 'stop the cluster, move the folder to another disk, and pass its new path to --archive',
  })
  return folder
}

function folderOrRefusal(address: string): string | undefined {
  try {
    return folderOf(address)
  } catch (error) {
    if (!(error instanceof EnvError)) throw error
    throw new ConfigError('archive.address', `The archive cannot be opened (archive.address): ${error.message}`)
  }
}
