// The option `tls` of the client, with the names that Node's own TLS has.
import type { ClientTls } from '../env/env.ts'
import { either, type Fields, flag, listOf, Mistake, nullable, objectOf, type Shape, text } from '../util/shape.ts'

/** How the client connects with TLS. Certificates and keys are PEM text. */
export interface TlsOptions {
  /** Certificates of the authorities that are trusted. Default: those that Node ships. */
  readonly ca?: Pem | readonly Pem[]
  /** Certificate that the client shows, followed by those of its authorities. Needs `key`. */
  readonly cert?: Pem
  /** Private key of `cert`. */
  readonly key?: Pem
  /** Password of an encrypted `key`. */
  readonly passphrase?: string
  /** Name that the brokers' certificates must have. Default: the host that the client connects to. */
  readonly servername?: string
  /** False: the certificate may be for another name, but its authority must still be trusted. Default: true. */
  readonly verifyHostname?: boolean
  /** False: any certificate is accepted, so anybody can pretend to be the broker. Default: true. */
  readonly rejectUnauthorized?: boolean
}

/** PEM text, or a file's content. */
export type Pem = string | Uint8Array

/** Converts bytes to text, and lists to one text. */
const pem: Shape = value => {
  const whole = value instanceof Uint8Array || Buffer.isBuffer(value) ? Buffer.from(value).toString('latin1') : value
  if (typeof whole !== 'string') return new Mistake(value, 'PEM text')
  // The text may be a private key, so it must not appear in the error.
  return whole.includes('-----BEGIN ') ? whole : new Mistake('a text without it', 'PEM text (-----BEGIN …), not the name of a file')
}
const pems: Shape = (value, unknown) => {
  const texts = Array.isArray(value) ? listOf(pem)(value, unknown) : pem(value, unknown)
  return Array.isArray(texts) ? texts.join('\n') : texts
}

const fields: Fields<TlsOptions> = {
  ca: nullable(pems),
  cert: nullable(pem),
  key: nullable(pem),
  passphrase: nullable(text),
  servername: nullable(text),
  verifyHostname: nullable(flag),
  rejectUnauthorized: nullable(flag),
}

export const TLS_OPTION: Shape = either('true, false, or options such as { ca }', flag, objectOf<TlsOptions>(fields))

/** @param option  as `TLS_OPTION` has read it */
export function clientTls(option: boolean | TlsOptions | null | undefined): ClientTls | undefined {
  if (option === undefined || option === null || option === false) return undefined
  return option === true ? {} : (Object.fromEntries(Object.entries(option).filter(([, value]) => value !== null)) as ClientTls)
}
