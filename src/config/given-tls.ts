// Certificates that a program passes for its nodes (the option `tls` of `startNode` and `startCluster`), as settings.
import { type Given, option, optionsOf, required } from '../util/input/options.ts'
import { either, flag, oneOf, text } from '../util/input/shape.ts'
import { clientListeners, parseConfig } from './config.ts'
import { withProtocols } from './listeners.ts'

type Settings = Readonly<Record<string, string>>

const NODE_TLS = {
  /** The node's certificate, followed by those of its authorities. */
  cert: required(text),
  /** Private key of `cert`. */
  key: required(text),
  /** Password of an encrypted `key`. */
  passphrase: option(text),
  /** Authorities whose certificates clients may show. Needed if `clientAuth` is set. */
  ca: option(text),
  /** Whether clients must show a certificate. Default: 'none'. */
  clientAuth: option(oneOf('required', 'requested', 'none')),
}

/** Certificates of a node, as PEM text. */
export interface NodeTls extends Given<typeof NODE_TLS> {}

/** The option `tls` of `startNode` and `startCluster`. */
export const TLS_OF_NODES = either<boolean | NodeTls>('true, false, or { cert, key }', flag, optionsOf(NODE_TLS))

/** True if the user has a certificate already. */
export function hasCertificate(settings: Settings): boolean {
  return Boolean(settings['ssl.keystore.location'] || settings['ssl.keystore.key'])
}

/**
 * Returns the settings with TLS at all listeners for clients.
 * @param tls  the certificate that they show; undefined if the settings have one
 */
export function withTls(settings: Settings, tls: NodeTls | undefined): Record<string, string> {
  const encrypted = withProtocols(settings, protocol =>
    protocol === 'PLAINTEXT' ? 'SSL' : protocol === 'SASL_PLAINTEXT' ? 'SASL_SSL' : protocol,
  )
  if (tls === undefined) return encrypted
  const { cert, key, passphrase, ca, clientAuth } = tls
  const own = { 'ssl.keystore.certificate.chain': cert, 'ssl.keystore.key': key, 'ssl.key.password': passphrase }
  // Named for each listener, because the general setting does not count where clients log in.
  const names = clientListeners(parseConfig(encrypted)).map(({ name }) => name.toLowerCase())
  const asked = Object.fromEntries(names.map(name => [`listener.name.${name}.ssl.client.auth`, clientAuth]))
  const all = Object.entries({ ...own, 'ssl.truststore.certificates': ca, ...asked })
  return { ...encrypted, ...Object.fromEntries(all.filter((entry): entry is [string, string] => typeof entry[1] === 'string')) }
}
