// Reads private keys and certificates from files in the formats that Kafka's users have: PEM, and PKCS#12 (.p12, .pfx).
// The format is recognised by the content. Java's own formats are refused with the command that converts them.
import { TextError, toUtf8 } from '../../util/saved-text.ts'
import { type KeyStore, readCertificates, readKeyPem, StoreError } from './pem.ts'

/**
 * Reads a private key with its certificates.
 * @throws StoreError
 */
export async function readKeyStore(bytes: Uint8Array, password: string | undefined): Promise<KeyStore> {
  if (isPkcs12(bytes)) return (await import('./pkcs12.ts')).keyInPkcs12(bytes, password)
  return readKeyPem(pemOf(bytes))
}

/**
 * Reads the certificates of the trusted authorities, as PEM text.
 * @throws StoreError
 */
export async function readTrustStore(bytes: Uint8Array, password: string | undefined): Promise<string> {
  if (isPkcs12(bytes)) return (await import('./pkcs12.ts')).certificatesInPkcs12(bytes, password)
  return readCertificates(pemOf(bytes))
}

const DER_SEQUENCE = 0x30

function isPkcs12(bytes: Uint8Array): boolean {
  return bytes[0] === DER_SEQUENCE && bytes[1]! >= 0x80
}

/** The first bytes of a PKCS#12 file or a certificate, and `-----BEGIN`, in base64. */
const BASE64_STARTS: readonly string[] = ['MII', 'LS0tLS1CRUdJTi']

const JAVA_STORES: readonly string[] = ['feedfeed', 'cececece']

function pemOf(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes)
  if (JAVA_STORES.includes(buffer.toString('hex', 0, 4)))
    throw new StoreError(
      'is in a format that only Java reads. Convert it: keytool -importkeystore -srckeystore OLD.jks -destkeystore NEW.p12 -deststoretype PKCS12',
    )
  if (buffer.length === 0) throw new StoreError('is empty')
  const text = savedText(buffer)
  if (BASE64_STARTS.some(start => text.startsWith(start)))
    throw new StoreError('is base64 text, as in a Kubernetes Secret. Decode it first: base64 -d OLD > NEW')
  if (!text.includes('-----BEGIN ')) throw new StoreError('is neither PEM text nor a PKCS#12 file')
  return text
}

/** The certificates are ASCII; between them may be text in any encoding. */
function savedText(bytes: Buffer): string {
  try {
    return toUtf8(bytes).toString('latin1')
  } catch (error) {
    if (error instanceof TextError) throw new StoreError(`is damaged: ${error.message}`)
    throw error
  }
}
