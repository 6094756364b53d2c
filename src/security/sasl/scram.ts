// SCRAM, RFC 5802: both sides prove that they know the password, which never travels. Pure: messages in, messages out.
//   client: n,,n=USER,r=NONCE                 server: r=NONCE+MORE,s=SALT,i=ITERATIONS
//   client: c=biws,r=NONCE+MORE,p=PROOF       server: v=SIGNATURE
// Facts: org.apache.kafka.common.security.scram.internals (ScramMessages, ScramFormatter). As in Kafka, there is no channel binding,
// extensions are ignored, and passwords are taken as they are, without SASLprep.
// Differs from Kafka: a user that does not exist gets a salt too, and is refused at the end like a wrong password;
// and librdkafka before 2.6 can log in, which Kafka has refused since 3.9.
import { equalInConstantTime, hashOf, hmacOf, stretched } from '../../util/hmac.ts'
import type { ScramCredential } from './credentials.ts'
import { LEAST_ITERATIONS, SCRAM, type ScramMechanism } from './mechanisms.ts'

/** The header says whether the client could bind to a TLS channel (`y`) or not (`n`), and for whom it wants to act. */
const CLIENT_FIRST = /^([ny],(?:a=([^,]*))?,)((?:m=[^,]*,)?n=([^,]+),r=([\x21-\x2b\x2d-\x7e]+)(?:,.*)?)$/su
const SERVER_FIRST = /^(?:m=[^,]*,)?r=([\x21-\x2b\x2d-\x7e]+),s=([A-Za-z0-9+/=]+),i=(\d{1,9})(?:,.*)?$/su
const CLIENT_FINAL = /^(c=([A-Za-z0-9+/=]+),r=([\x21-\x2b\x2d-\x7e]+)(?:,.*)?),p=([A-Za-z0-9+/=]+)$/su
const SERVER_FINAL = /^v=([A-Za-z0-9+/=]+)(?:,.*)?$/su
/** A client does not let a server make it calculate for longer: this many iterations take some 50 ms. */
const MOST_FOR_CLIENT = 100_000

export interface ScramFirst {
  readonly user: string
  readonly header: string
  readonly bare: string
  readonly nonce: string
}

/** @returns undefined if the message is malformed, or asks to act for another user */
export function parseClientFirst(message: Uint8Array): ScramFirst | undefined {
  const match = CLIENT_FIRST.exec(Buffer.from(message).toString('utf8'))
  if (match === null) return undefined
  const [, header, actsFor, bare, name, nonce] = match
  const user = decodeName(name!)
  if (user === undefined || (actsFor !== undefined && decodeName(actsFor) !== user)) return undefined
  return { user, header: header!, bare: bare!, nonce: nonce! }
}

/** The server's view after its first message. */
export interface ScramChallenge {
  readonly mechanism: ScramMechanism
  readonly first: ScramFirst
  readonly credential: ScramCredential
  /** Nonces of both sides. */
  readonly nonce: string
  readonly message: string
}

/** @param o.nonce  printable random text without commas */
export function challenge(mechanism: ScramMechanism, first: ScramFirst, o: { credential: ScramCredential; nonce: string }): ScramChallenge {
  const nonce = first.nonce + o.nonce
  const { salt, iterations } = o.credential
  return { mechanism, first, credential: o.credential, nonce, message: `r=${nonce},s=${salt.toString('base64')},i=${iterations}` }
}

/** @returns the server's last message; undefined if the client did not prove that it knows the password */
export function checkProof({ mechanism, first, credential, nonce, message }: ScramChallenge, final: Uint8Array): Buffer | undefined {
  const match = CLIENT_FINAL.exec(Buffer.from(final).toString('utf8'))
  if (match === null) return undefined
  const [, withoutProof, binding, theirNonce, proof] = match
  // librdkafka before 2.6 puts its own nonce in front of the whole one. The proof covers both.
  const isWhole = theirNonce === nonce || theirNonce === first.nonce + nonce
  if (!isWhole || Buffer.from(binding!, 'base64').toString('utf8') !== first.header) return undefined
  const { hash } = SCRAM[mechanism]
  const exchanged = `${first.bare},${message},${withoutProof}`
  const clientKey = xor(hmacOf(hash, credential.storedKey, [exchanged]), Buffer.from(proof!, 'base64'))
  if (!equalInConstantTime(hashOf(hash, clientKey), credential.storedKey)) return undefined
  return Buffer.from(`v=${hmacOf(hash, credential.serverKey, [exchanged]).toString('base64')}`)
}

export function clientFirst(user: string, nonce: string): ScramFirst {
  return { user, header: 'n,,', bare: `n=${encodeName(user)},r=${nonce}`, nonce }
}

export interface ScramReply {
  readonly message: Buffer
  /** Proof of the server that it knows the credential. */
  readonly serverSignature: Buffer
}

/** The client's answer to the server's first message, or the reason why there is none. */
export function replyTo(
  mechanism: ScramMechanism,
  first: ScramFirst,
  { password, message }: { readonly password: string; readonly message: Uint8Array },
): ScramReply | string {
  const text = Buffer.from(message).toString('utf8')
  const match = SERVER_FIRST.exec(text)
  if (match === null) return 'its SCRAM message is malformed'
  const [, nonce, salt, count] = match
  const iterations = Number(count)
  if (!nonce!.startsWith(first.nonce) || nonce === first.nonce) return 'its SCRAM message does not belong to this login'
  if (iterations < LEAST_ITERATIONS || iterations > MOST_FOR_CLIENT)
    return `it asks for ${iterations} SCRAM iterations, but this client accepts ${LEAST_ITERATIONS} to ${MOST_FOR_CLIENT}`
  const { hash } = SCRAM[mechanism]
  const saltedPassword = stretched(hash, password, { salt: Buffer.from(salt!, 'base64'), iterations })
  const clientKey = hmacOf(hash, saltedPassword, ['Client Key'])
  const withoutProof = `c=${Buffer.from(first.header).toString('base64')},r=${nonce}`
  const exchanged = `${first.bare},${text},${withoutProof}`
  const proof = xor(clientKey, hmacOf(hash, hashOf(hash, clientKey), [exchanged]))
  return {
    message: Buffer.from(`${withoutProof},p=${proof.toString('base64')}`),
    serverSignature: hmacOf(hash, hmacOf(hash, saltedPassword, ['Server Key']), [exchanged]),
  }
}

/** Whether the server's last message proves that it knows the credential. */
export function provesServer(reply: ScramReply, message: Uint8Array): boolean {
  const match = SERVER_FINAL.exec(Buffer.from(message).toString('utf8'))
  return match !== null && equalInConstantTime(Buffer.from(match[1]!, 'base64'), reply.serverSignature)
}

function encodeName(name: string): string {
  return name.replaceAll('=', '=3D').replaceAll(',', '=2C')
}

/** @returns undefined if the text contains another `=` than those of the two codes */
function decodeName(text: string): string | undefined {
  return /=(?!2C|3D)/.test(text) ? undefined : text.replaceAll('=2C', ',').replaceAll('=3D', '=')
}

/** A proof of the wrong length gives bytes that fit no key. */
function xor(a: Buffer, b: Buffer): Buffer {
  return Buffer.from(a.map((byte, i) => byte ^ (b[i] ?? 0)))
}
