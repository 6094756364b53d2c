// Reads PKCS#12 files with node-forge, because Node cannot read one without a private key, nor the older ones.
// Load this module only when there is such a file.
import { isUtf8 } from 'node:buffer'
import forge from 'node-forge'
import { stretched } from '../../util/hmac.ts'
import { armoured, type KeyStore, StoreError } from './pem.ts'

/** Nearly all time goes into this function, and Node's version takes a hundredth of it. node-forge looks it up at each use. */
const pkcs5 = forge.pkcs5 as unknown as { pbkdf2: typeof slowPbkdf2 }
const slowPbkdf2 = forge.pkcs5.pbkdf2 as (password: string, salt: string, iterations: number, length: number, md: unknown) => string
pkcs5.pbkdf2 = (password, salt, iterations, length, md) =>
  (md as { algorithm?: string } | undefined)?.algorithm === 'sha256' && length === 32
    ? stretched('sha256', password, { salt: Buffer.from(salt, 'latin1'), iterations }).toString('latin1')
    : slowPbkdf2(password, salt, iterations, length, md)

/** @throws StoreError */
export function keyInPkcs12(bytes: Uint8Array, password: string | undefined): KeyStore {
  return keyIn(openPkcs12(bytes, password))
}

/**
 * Reads all certificates, as PEM text.
 * @throws StoreError
 */
export function certificatesInPkcs12(bytes: Uint8Array, password: string | undefined): string {
  const certificates = bagsOf(openPkcs12(bytes, password), forge.pki.oids['certBag']!)
  if (certificates.length === 0) throw new StoreError('contains no certificate')
  return certificates.map(certificatePem).join('')
}

function openPkcs12(bytes: Uint8Array, password: string | undefined): forge.pkcs12.Pkcs12Pfx {
  const damage = damageOf(Buffer.from(bytes))
  if (damage !== undefined) throw new StoreError(damage)
  try {
    const content = forge.asn1.fromDer(Buffer.from(bytes).toString('latin1'))
    return forge.pkcs12.pkcs12FromAsn1(content, false, password ?? '')
  } catch (error) {
    const { message } = error as Error
    if (/is not an? PKCS#12/.test(message))
      throw new StoreError(
        'is binary but not a PKCS#12 file. Convert a DER certificate to PEM with: openssl x509 -inform der -in OLD -out NEW.pem',
        {
          cause: error,
        },
      )
    if (!/password|MAC|decrypt/i.test(message)) throw new StoreError(`is a damaged PKCS#12 file: ${message}`, { cause: error })
    throw new StoreError(password === undefined ? 'needs a password' : 'cannot be opened: the password is wrong', { cause: error })
  }
}

const LONG_LENGTH = 0x82
const HEAD_BYTES = 4
const [CR, LF] = [0x0d, 0x0a]

/** Finds out how a file was changed on its way here. Otherwise the password would seem to be wrong. */
function damageOf(bytes: Buffer): string | undefined {
  const remedy = 'Copy the original again as a binary file'
  // Encrypted bytes are never valid text by chance.
  if (bytes.length > HEAD_BYTES && isUtf8(bytes)) return `was saved as text, which destroyed it. ${remedy}.`
  if (bytes[1] !== LONG_LENGTH || bytes.length < HEAD_BYTES) return undefined
  const expectedBytes = HEAD_BYTES + bytes.readUInt16BE(2)
  if (bytes.length < expectedBytes) return `is incomplete: it has ${bytes.length} of ${expectedBytes} bytes. ${remedy}.`
  const lineEnds = bytes.length > expectedBytes && bytes.every((byte, i) => byte !== LF || bytes[i - 1] === CR)
  return lineEnds
    ? `had its line endings converted, for example by git on Windows. ${remedy}, and mark it in .gitattributes: *.p12 binary`
    : undefined
}

/** The first private key with its certificate. The other certificates are those of its authorities, in the order of the file. */
function keyIn(store: forge.pkcs12.Pkcs12Pfx): KeyStore {
  const { pkcs8ShroudedKeyBag, keyBag, certBag } = forge.pki.oids
  const key = [...bagsOf(store, pkcs8ShroudedKeyBag!), ...bagsOf(store, keyBag!)][0]
  if (key === undefined) throw new StoreError('contains no private key')
  const certificates = bagsOf(store, certBag!)
  const own = certificates.find(bag => idOf(bag) !== undefined && idOf(bag) === idOf(key)) ?? certificates[0]
  if (own === undefined) throw new StoreError('contains no certificate')
  // node-forge understands only RSA keys, and passes on the others as they are.
  const { pki } = forge
  const info = key.key ? pki.wrapRsaPrivateKey(pki.privateKeyToAsn1(key.key)) : key.asn1
  const chain = [own, ...certificates.filter(bag => bag !== own && idOf(bag) === undefined)]
  return { key: armoured('PRIVATE KEY', base64Of(info)), cert: chain.map(certificatePem).join('') }
}

function bagsOf(store: forge.pkcs12.Pkcs12Pfx, bagType: string): forge.pkcs12.Bag[] {
  return store.getBags({ bagType })[bagType] ?? []
}

function idOf({ attributes }: forge.pkcs12.Bag): string | undefined {
  return (attributes as { localKeyId?: string[] } | undefined)?.localKeyId?.[0]
}

function certificatePem({ cert, asn1 }: forge.pkcs12.Bag): string {
  return armoured('CERTIFICATE', base64Of(cert ? forge.pki.certificateToAsn1(cert) : asn1))
}

function base64Of(content: forge.asn1.Asn1): string {
  return Buffer.from(forge.asn1.toDer(content).getBytes(), 'latin1').toString('base64')
}
