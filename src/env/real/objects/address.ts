// Tells which store an address means. Every text is a valid name of a folder, so a mistake would put the backup into the working
// directory, on the disk that it is to protect. The usual mistakes are refused; `./` in front says that the folder is meant.

import { existsSync, promises as fs } from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { shown } from '../../../util/quote.ts'
import { EnvError } from '../../env.ts'
import { messageOf } from '../errors.ts'

type Mistake = readonly [pattern: RegExp, cause: string]

const MISTAKES: readonly Mistake[] = [
  [/^["'`“”‘’]/, 'begins with a quote. Env files and properties files treat quotes as part of the value, so remove them'],
  [/^\s|\p{Cc}/u, 'has a control character, or a space at its beginning'],
  [/^~/, 'begins with ~, which only a shell expands. Write the whole path'],
  [/^\$|^%\w+%|^[^.].*(?:\$\{|\{\{)|^\{\{/, 'contains a variable that was not expanded. Write its value instead'],
  [/^-/, 'looks like an option. Put the address before that option'],
  [/^(?:off|on|no|none|true|false|null|undefined)$/i, 'is not an address. For a node without an archive, leave the setting out'],
  [/^(?:s3[an]?[;.]?\/\/|s3[an]:|arn:aws)|^[^./][^/]*\.amazonaws\.com(?:\/|$)/i, 'is not like s3://bucket/prefix'],
  [/^file:/i, 'is not like file:///path'],
  [/^[a-z][a-z\d+.-]+:\/\//i, 'is neither s3://bucket/prefix nor a folder. For a server other than AWS, set AWS_ENDPOINT_URL'],
  // One letter before the colon is a drive of Windows, and 10:30 is a time.
  [
    /^(?![^:]*(?<![\d.])\d\d:\d\d(?!\d))[^./\\:][^/\\:]+:|^\[[\da-f:]+\]:/,
    'names another machine. Mount its folder and give that path, or use s3://bucket/prefix',
  ],
]
const ON_OTHER_SYSTEMS: Mistake = [
  /^[a-z]:[\\/]|^\\\\/i,
  'is a Windows path, but this system is not Windows. Mount the drive and give that path',
]

/**
 * @returns the absolute path of a folder; undefined for an address of S3
 * @throws EnvError EINVAL
 */
export function folderOf(address: string, platform = process.platform): string | undefined {
  if (/^s3:/i.test(address)) return undefined
  if (address === '') throw new EnvError('EINVAL', 'the path of the object store is empty')
  if (/^file:\/\//i.test(address)) return pathOfUrl(address)
  const [, cause] = [...MISTAKES, ...(platform === 'win32' ? [] : [ON_OTHER_SYSTEMS])].find(([pattern]) => pattern.test(address)) ?? []
  const folder = path.resolve(address)
  if (cause === undefined) return folder
  const before = existsSync(folder) ? `. A folder with exactly this name exists in ${process.cwd()}: to use it, put ./ in front` : ''
  throw new EnvError('EINVAL', `${shown(withoutSecrets(address))} ${cause}${before}`)
}

/**
 * Whether `folder` is `directory` or lies in it, on the same file system. Neither needs to exist. A folder outside of `directory` by its
 * name is not looked at, because its drive may hang.
 */
export async function liesIn(folder: string, directory: string): Promise<boolean> {
  const names = [directory, await fs.realpath(directory).catch(() => directory)]
  const isBelow = names.map(name => path.relative(name, folder)).some(way => way.split(path.sep)[0] !== '..' && !path.isAbsolute(way))
  return isBelow && (await deviceOf(folder)) === (await deviceOf(directory))
}

export function exists(name: string): Promise<boolean> {
  return fs.access(name).then(
    () => true,
    () => false,
  )
}

/** The file system on which a folder lies or would be created. */
async function deviceOf(name: string): Promise<number | undefined> {
  const stats = await fs.stat(name).catch(() => undefined)
  return stats?.dev ?? (path.dirname(name) === name ? undefined : deviceOf(path.dirname(name)))
}

function pathOfUrl(address: string): string {
  try {
    return path.resolve(fileURLToPath(address))
  } catch (cause) {
    throw new EnvError('EINVAL', `${withoutSecrets(address)} is not the address of a folder: ${messageOf(cause)}`, { cause })
  }
}

function withoutSecrets(address: string): string {
  return address.replace(/(\/\/[^:/]*:).*@/s, '$1…@').replace(/\?.*/s, '?…')
}
