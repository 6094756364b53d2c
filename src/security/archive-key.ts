// The key that encrypts an archive, and its file.
// The file may hold any random text, such as the output of `openssl rand -base64 32`, or random bytes. A text gives the same key in
// every encoding and with any white space, so an editor or a password manager may have saved it anew.

import { type Env, EnvError, type Random } from '../env/env.ts'
import { hmacSha256, slowKey } from '../util/hmac.ts'
import { decodeText, TextError } from '../util/saved-text.ts'

export interface ArchiveKey {
  /** 16 hexadecimal digits that name the key, and reveal nothing of it. */
  readonly id: string
  /** 32 bytes. Derive a key from them for each purpose. */
  readonly secret: Buffer
}

export const KEY_ID_BYTES = 8
const MIN_BYTES = 32
const MAX_FILE_BYTES = 16 * 1024

/** @throws EnvError ENOKEY if the file cannot be read, or holds no key */
export async function readArchiveKey({ disk, userFiles = disk }: Pick<Env, 'disk' | 'userFiles'>, path: string): Promise<ArchiveKey> {
  const unusable = (why: string, cause?: unknown): EnvError => new EnvError('ENOKEY', `the key file ${path} ${why}`, { cause })
  let bytes: Buffer
  try {
    const file = await userFiles.open(path, 'read')
    bytes = await file.read(0, MAX_FILE_BYTES + 1).finally(() => file.close())
  } catch (error) {
    if (!(error instanceof EnvError)) throw error
    throw unusable(error.code === 'ENOENT' ? 'does not exist' : `cannot be read: ${error.message}`, error)
  }
  if (bytes.length > MAX_FILE_BYTES) throw unusable(`has more than ${MAX_FILE_BYTES} bytes, which is too large for a key`)
  const { length } = materialOf(bytes)
  if (length < MIN_BYTES)
    throw unusable(`has ${length} characters, but needs at least ${MIN_BYTES}. Generate a key with: openssl rand -base64 32`)
  return archiveKeyOf(bytes)
}

/** @param file  the contents of a key file */
export function archiveKeyOf(file: Uint8Array): ArchiveKey {
  const secret = slowKey(materialOf(file), 'ottla archive key')
  return { id: hmacSha256(secret, ['id']).toString('hex', 0, KEY_ID_BYTES), secret }
}

/** The contents of a new key file. */
export function newArchiveKeyText(random: Random): string {
  return `${random.bytes(32).toString('base64')}\n`
}

function materialOf(file: Uint8Array): Uint8Array {
  try {
    return Buffer.from(decodeText(file).replace(/\s/g, '').normalize('NFC'))
  } catch (error) {
    if (!(error instanceof TextError)) throw error
    return file
  }
}
