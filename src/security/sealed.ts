// Encrypts with AES-256-GCM: bytes, and short texts that many can read but only one node may understand. These functions use
// node:crypto outside `src/env/real`, because they are synchronous and deterministic, so simulations can use them too.
import { createCipheriv, createDecipheriv } from 'node:crypto'

/** Begins each sealed text. The number changes with the format. */
const MARK = 'sealed:1:'
export const NONCE_BYTES = 12
export const TAG_BYTES = 16

/**
 * @param o.key  32 random bytes
 * @param o.nonce  12 random bytes, new for each text
 * @param o.purpose  where the text belongs. It cannot be opened for another purpose
 */
export function seal(text: string, o: { readonly key: Uint8Array; readonly nonce: Uint8Array; readonly purpose: string }): string {
  const { hidden, tag } = encrypt(Buffer.from(text), { key: o.key, nonce: o.nonce, context: Buffer.from(o.purpose) })
  return MARK + Buffer.concat([o.nonce, tag, hidden]).toString('base64')
}

/** Returns undefined if the text was sealed with another key or for another purpose, or is damaged. */
export function unseal(sealed: string, o: { readonly key: Uint8Array; readonly purpose: string }): string | undefined {
  const bytes = Buffer.from(sealed.slice(MARK.length), 'base64')
  if (!isSealed(sealed) || bytes.length < NONCE_BYTES + TAG_BYTES) return undefined
  const encrypted = { hidden: bytes.subarray(NONCE_BYTES + TAG_BYTES), tag: bytes.subarray(NONCE_BYTES, NONCE_BYTES + TAG_BYTES) }
  return decrypt(encrypted, { key: o.key, nonce: bytes.subarray(0, NONCE_BYTES), context: Buffer.from(o.purpose) })?.toString('utf8')
}

export function isSealed(text: string): boolean {
  return text.startsWith(MARK)
}

interface Cipher {
  readonly key: Uint8Array
  /** Never used twice with one key. */
  readonly nonce: Uint8Array
  /** Bytes that are not encrypted, but must be the same for decrypting. */
  readonly context: Uint8Array
}

interface Encrypted {
  readonly hidden: Buffer
  readonly tag: Buffer
}

export function encrypt(plain: Uint8Array, { key, nonce, context }: Cipher): Encrypted {
  const cipher = createCipheriv('aes-256-gcm', key, nonce, { authTagLength: TAG_BYTES }).setAAD(context)
  // GCM holds no bytes back, so `final` only computes the tag.
  const hidden = cipher.update(plain)
  cipher.final()
  return { hidden, tag: cipher.getAuthTag() }
}

/** Returns undefined if the key, the nonce or the context differs, or the bytes are damaged. */
export function decrypt({ hidden, tag }: Encrypted, { key, nonce, context }: Cipher): Buffer | undefined {
  const decipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: TAG_BYTES }).setAAD(context)
  decipher.setAuthTag(tag)
  const plain = decipher.update(hidden)
  try {
    decipher.final()
    return plain
  } catch {
    return undefined
  }
}
