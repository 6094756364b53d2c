// Options of Node's TLS functions for our keys. All connections use TLS 1.2 or 1.3.
import { constants } from 'node:crypto'
import { checkServerIdentity, createSecureContext, type SecureContext, type SecureContextOptions, type SecureVersion } from 'node:tls'
import { type ClientTls, EnvError, type TlsKeys } from '../../env.ts'
import { codeOf, messageOf } from '../errors.ts'

/** For connections with a shared key. It is one of the suites that all releases of Node support with such keys. */
const SHARED_KEY_CIPHER = 'TLS_AES_128_GCM_SHA256'
/** Both ends are ours, so the exchange of fresh keys can use the fastest curve. Node would choose a slow one. */
const SHARED_KEY_CURVES = 'X25519:P-256'
/** With a shared key, one end sends a name of the key. There is only one key, so the name says nothing. */
const KEY_NAME = 'ottla'

const LONGER_KEY = 'Make a new certificate with an RSA key of at least 2048 bits, or a key on the curve P-256'
/** OpenSSL refuses these, though Java may still take them. Its limits differ between the releases of Node. */
const UNUSABLE: Readonly<Record<string, string>> = {
  ERR_SSL_CA_MD_TOO_WEAK:
    'the certificate, or one in its chain, is signed with SHA-1 or MD5, which can be forged. Have it signed again with SHA-256 (openssl x509 -req -sha256, keytool -sigalg SHA256withRSA)',
  ERR_SSL_EE_KEY_TOO_SMALL: `the key of the certificate is too short to be safe. ${LONGER_KEY}`,
  ERR_SSL_CA_KEY_TOO_SMALL: `the key of the certificate's CA is too short to be safe. ${LONGER_KEY}`,
  ERR_SSL_NO_CIPHER_MATCH:
    'none of the configured cipher suites is supported for one of the TLS versions. Check the names in ssl.cipher.suites',
}

/** @throws EnvError EINVAL if a certificate or key cannot be used */
export function secureOptions(keys: TlsKeys): SecureContextOptions {
  const { cert, key, passphrase, ciphers, sharedKey } = keys
  // Without this list, each context gets the 140 authorities that Node ships, which takes several milliseconds.
  const ca = sharedKey === undefined ? keys.ca : ''
  const versions: readonly SecureVersion[] = sharedKey === undefined ? (keys.versions ?? ['TLSv1.2', 'TLSv1.3']) : ['TLSv1.3']
  const options: SecureContextOptions = {
    minVersion: versions.includes('TLSv1.2') ? 'TLSv1.2' : 'TLSv1.3',
    maxVersion: versions.includes('TLSv1.3') ? 'TLSv1.3' : 'TLSv1.2',
    // A client could otherwise repeat the expensive part of the handshake on an open connection.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(passphrase === undefined ? {} : { passphrase }),
    ...(ca === undefined ? {} : { ca: certificatesIn(ca) }),
    ...(sharedKey === undefined
      ? ciphers === undefined
        ? {}
        : { ciphers }
      : { ciphers: SHARED_KEY_CIPHER, ecdhCurve: SHARED_KEY_CURVES }),
  }
  try {
    createSecureContext(options)
  } catch (error) {
    const message = UNUSABLE[codeOf(error) ?? ''] ?? `the certificate or its key cannot be used: ${reasonOf(error)}`
    throw new EnvError('EINVAL', message, { cause: error })
  }
  return options
}

const contexts = new WeakMap<TlsKeys, SecureContext>()

/**
 * For clients, which open many connections with the same keys.
 * @throws EnvError EINVAL
 */
export function secureContext(keys: TlsKeys): SecureContext {
  let context = contexts.get(keys)
  if (context === undefined) contexts.set(keys, (context = createSecureContext(secureOptions(keys))))
  return context
}

/** For a server: how it finds the shared key. */
export function serverPsk({ sharedKey }: TlsKeys) {
  return sharedKey === undefined ? {} : { pskCallback: () => sharedKey }
}

/** For a client. There is no certificate whose name could be checked: the other end proves that it knows the key. */
export function clientPsk({ sharedKey, verifyHostname }: ClientTls) {
  if (sharedKey === undefined) return { checkServerIdentity: verifyHostname === false ? () => undefined : checkServerIdentity }
  return { pskCallback: () => ({ psk: sharedKey, identity: KEY_NAME }), checkServerIdentity: () => undefined }
}

/** Node reads only the first certificate of a text. */
function certificatesIn(text: string): string[] {
  return (
    text.match(/-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[\s\S]*?-----END (?:TRUSTED |X509 )?CERTIFICATE-----/g) ??
    (text === '' ? [] : [text])
  )
}

const REASONS: Readonly<Record<string, string>> = {
  ERR_SSL_WRONG_VERSION_NUMBER: 'the other end does not use TLS here',
  ERR_SSL_PACKET_LENGTH_TOO_LONG: 'the other end does not use TLS here',
  ERR_SSL_HTTP_REQUEST: 'the client uses HTTP',
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: 'the client presented no certificate',
  ERR_SSL_NO_SHARED_CIPHER: 'the two ends have no cipher suite in common',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'the two ends have no version of TLS in common',
  ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION: 'the two ends have no version of TLS in common',
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'it requires a client certificate',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: "the other end does not trust the certificate's CA",
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: 'the other end does not accept the certificate',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN: 'the other end does not accept the certificate',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED: 'the other end says that the certificate has expired',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_REVOKED: 'the other end does not accept the certificate',
  ERR_SSL_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE: 'the other end does not accept the certificate',
  ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE:
    'the other end refused the handshake; it may want a certificate, or support no common cipher suite',
  ERR_TLS_HANDSHAKE_TIMEOUT: 'the handshake took too long',
  ERR_OSSL_EVP_BAD_DECRYPT: 'the password of the key is wrong',
  ERR_OSSL_CRYPTO_INTERRUPTED_OR_CANCELLED: 'the key has a password, and none is given',
  ERR_MISSING_PASSPHRASE: 'the key has a password, and none is given',
  ERR_OSSL_X509_KEY_VALUES_MISMATCH: 'the key does not belong to the certificate',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed and not among the trusted ones',
  SELF_SIGNED_CERT_IN_CHAIN: 'its certificate is not signed by a trusted CA',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its certificate is not signed by a trusted CA',
  UNABLE_TO_GET_ISSUER_CERT: 'its certificate is not signed by a trusted CA',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'its certificate is not signed by a trusted CA',
  // Node has no name for OpenSSL's checks of strength.
  UNSPECIFIED: 'its certificate is not accepted, probably because it is signed with SHA-1 or its key is too short',
  CERT_HAS_EXPIRED: 'its certificate has expired',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet',
}

/** The reason of a failed handshake or an unusable key, in plain words if it is a known one. */
export function reasonOf(error: unknown): string {
  const { code = '', reason } = (error ?? {}) as { code?: string; reason?: string }
  // Fact: OpenSSL 3.5, which Node has had since 24, gives the alerts of SSL 3 another name.
  return REASONS[code.replace('_SSL/TLS_ALERT_', '_SSLV3_ALERT_')] ?? reason ?? messageOf(error)
}

/** True if the other end's certificate is the reason. */
export function isDistrust(error: unknown): boolean {
  const code = String((error as { code?: unknown } | null)?.code)
  return code === 'ERR_TLS_CERT_ALTNAME_INVALID' || /^(CERT_|UNABLE_TO_|SELF_SIGNED|DEPTH_ZERO|INVALID_|HOSTNAME_|UNSPECIFIED$)/.test(code)
}
