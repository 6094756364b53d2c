// Kafka's settings for TLS (ssl.*), as both brokers and Java's clients have them, and the keys that they lead to.
// Facts: org.apache.kafka.common.config.SslConfigs, org.apache.kafka.common.security.ssl.DefaultSslEngineFactory.
import type { TlsKeys, TlsVersion } from '../../env/env.ts'
import { type KeyStore, readCertificates, readKeyPem, StoreError } from './pem.ts'
import { readKeyStore, readTrustStore } from './stores.ts'

export const SSL_KEYS = [
  'ssl.keystore.type',
  'ssl.keystore.location',
  'ssl.keystore.password',
  'ssl.key.password',
  'ssl.keystore.key',
  'ssl.keystore.certificate.chain',
  'ssl.truststore.type',
  'ssl.truststore.location',
  'ssl.truststore.password',
  'ssl.truststore.certificates',
  'ssl.enabled.protocols',
  'ssl.protocol',
  'ssl.cipher.suites',
] as const

export type SslKey = (typeof SSL_KEYS)[number]

/** Returns the value of a setting; undefined or '' if it is not set. */
export type SslSettings = (key: SslKey) => string | undefined
export type ReadFile = (path: string) => Promise<Uint8Array>

/** A setting that cannot be used. The message is complete, and contains no secret. */
export class SslSettingError extends Error {
  override readonly name = 'SslSettingError'
  readonly key: SslKey
  constructor(key: SslKey, message: string, options?: ErrorOptions) {
    super(message, options)
    this.key = key
  }
}

/** Java lists it among the cipher suites, but it is only a signal. */
const SIGNAL_OF_JAVA = 'TLS_EMPTY_RENEGOTIATION_INFO_SCSV'

/** @throws SslSettingError */
export async function tlsKeys(settings: SslSettings, read: ReadFile): Promise<TlsKeys> {
  const own = await keyStore(settings, read)
  const passphrase = settings('ssl.key.password') || settings('ssl.keystore.password') || undefined
  const suites = listOf(settings('ssl.cipher.suites') ?? '').filter(name => name !== SIGNAL_OF_JAVA)
  return {
    ...(own === undefined ? {} : { cert: own.cert, key: own.key }),
    ...(passphrase !== undefined && own !== undefined && isEncrypted(own.key) ? { passphrase } : {}),
    ca: await trustStore(settings, read),
    versions: withSuites(versionsOf(settings('ssl.enabled.protocols') || 'TLSv1.2,TLSv1.3'), suites),
    ciphers: ciphersOf(suites),
  }
}

async function keyStore(settings: SslSettings, read: ReadFile): Promise<KeyStore | undefined> {
  const [key, chain] = [settings('ssl.keystore.key'), settings('ssl.keystore.certificate.chain')]
  if (key || chain) {
    refuseBoth(settings, 'ssl.keystore.key', 'ssl.keystore.location')
    if (!key || !chain)
      throw new SslSettingError(
        key ? 'ssl.keystore.certificate.chain' : 'ssl.keystore.key',
        'ssl.keystore.key and ssl.keystore.certificate.chain belong together: set both',
      )
    return inline('ssl.keystore.key', () => readKeyPem(`${key}\n${chain}`))
  }
  const password = settings('ssl.keystore.password') || undefined
  return inFile(settings, 'ssl.keystore.location', read, bytes => readKeyStore(bytes, password))
}

async function trustStore(settings: SslSettings, read: ReadFile): Promise<string | undefined> {
  const certificates = settings('ssl.truststore.certificates')
  if (certificates) {
    refuseBoth(settings, 'ssl.truststore.certificates', 'ssl.truststore.location')
    return inline('ssl.truststore.certificates', () => readCertificates(certificates))
  }
  const password = settings('ssl.truststore.password') || undefined
  return inFile(settings, 'ssl.truststore.location', read, bytes => readTrustStore(bytes, password))
}

function refuseBoth(settings: SslSettings, key: SslKey, location: SslKey): void {
  if (settings(location)) throw new SslSettingError(location, `${key} and ${location} are both set: set only one of them`)
}

function inline<T>(key: SslKey, open: () => T): T {
  try {
    return open()
  } catch (error) {
    throw named(key, error)
  }
}

async function inFile<T>(
  settings: SslSettings,
  key: SslKey,
  read: ReadFile,
  open: (bytes: Uint8Array) => Promise<T>,
): Promise<T | undefined> {
  const path = settings(key)
  if (!path) return undefined
  const bytes = await read(path).catch((error: Error) => {
    throw new SslSettingError(key, `${key} cannot be read: ${error.message}`, { cause: error })
  })
  return open(bytes).catch(error => {
    throw named(`${key} (${path})`, error, key)
  })
}

function named(subject: string, error: unknown, key = subject as SslKey): unknown {
  return error instanceof StoreError ? new SslSettingError(key, `${subject} ${error.message}`, { cause: error }) : error
}

function isEncrypted(key: string): boolean {
  return /BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(key)
}

function versionsOf(text: string): TlsVersion[] {
  const known = listOf(text).filter(version => version === 'TLSv1.2' || version === 'TLSv1.3')
  if (known.length === 0)
    throw new SslSettingError('ssl.enabled.protocols', `ssl.enabled.protocols is ${text}: TLSv1.2 and TLSv1.3 are supported`)
  return known
}

/**
 * Returns the versions for which the list has a suite. In Java one list counts for all versions. OpenSSL has a list for each, and would
 * use its default for a version that is not mentioned.
 */
function withSuites(versions: TlsVersion[], suites: readonly string[]): TlsVersion[] {
  if (suites.length === 0) return versions
  const listed = suites.flatMap(names => names.split(':')).map(name => (/^TLS_(?!\w+_WITH_)/.test(name) ? 'TLSv1.3' : 'TLSv1.2'))
  const usable = versions.filter(version => listed.includes(version))
  if (usable.length > 0) return usable
  throw new SslSettingError(
    'ssl.cipher.suites',
    `ssl.cipher.suites has only suites for ${listed[0]}, but ssl.enabled.protocols allows only ${versions[0]}: change one of them`,
  )
}

/**
 * Java has the names of the standards, and OpenSSL its own for TLS 1.2: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 is
 * ECDHE-RSA-AES128-GCM-SHA256.
 */
function ciphersOf(suites: readonly string[]): string | undefined {
  const names = suites.map(name => {
    const [, exchange, cipher] = /^(?:TLS|SSL)_(\w+)_WITH_(\w+)$/.exec(name) ?? []
    if (exchange === undefined) return name
    const rest = cipher!
      .replace(/^AES_(\d+)/, 'AES$1')
      .replace('_CBC', '')
      .replace(/^CHACHA20_POLY1305.*/, 'CHACHA20-POLY1305')
    return `${exchange === 'RSA' ? '' : `${exchange}-`}${rest}`.replaceAll('_', '-')
  })
  return names.length === 0 ? undefined : names.join(':')
}

function listOf(text: string): string[] {
  return text
    .split(',')
    .map(each => each.trim())
    .filter(each => each !== '')
}
