// Key pairs for signatures by Ed25519, from a seed. This function uses node:crypto outside `src/env/real`, because it is synchronous and
// deterministic.
import { createPrivateKey } from 'node:crypto'

/** Stands before the 32 bytes of a private key in PKCS #8 (RFC 8410). */
const PKCS8_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex')

/**
 * libp2p has such a function too, but it fails, because Node refuses a key in JWK format without its public part.
 * @param seed  32 bytes
 * @returns the seed and the public key
 */
export function keyPairFromSeed(seed: Uint8Array): Buffer {
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_HEAD, seed]), format: 'der', type: 'pkcs8' })
  return Buffer.concat([seed, Buffer.from(key.export({ format: 'jwk' }).x!, 'base64url')])
}
