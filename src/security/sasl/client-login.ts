// The login of a connection, as a client sees it. Pure: the broker's message comes in, the client's next one comes out.
import { isScram, type Mechanism, type ScramMechanism } from './mechanisms.ts'
import { ACKNOWLEDGED, encodeBearer } from './oauthbearer.ts'
import { encodePlain } from './plain.ts'
import { clientFirst, provesServer, replyTo, type ScramFirst, type ScramReply } from './scram.ts'

export type ClientCredentials =
  | { readonly mechanism: 'PLAIN' | ScramMechanism; readonly user: string; readonly password: string }
  | { readonly mechanism: 'OAUTHBEARER'; readonly token: string; readonly extensions?: Readonly<Record<string, string>> | undefined }

export interface ClientLogin {
  readonly mechanism: Mechanism
  readonly credentials: ClientCredentials
  readonly scram: { readonly first: ScramFirst; reply: ScramReply | undefined } | undefined
}

/**
 * @param nonce  printable random text without commas
 * @returns the state of the login, and the first message
 * @throws RangeError if the token contains characters that no token has
 */
export function beginLogin(credentials: ClientCredentials, nonce: string): { readonly login: ClientLogin; readonly message: Buffer } {
  const { mechanism } = credentials
  if (credentials.mechanism === 'OAUTHBEARER')
    return { login: { mechanism, credentials, scram: undefined }, message: encodeBearer(credentials.token, credentials.extensions) }
  if (!isScram(credentials.mechanism)) return { login: { mechanism, credentials, scram: undefined }, message: encodePlain(credentials) }
  const first = clientFirst(credentials.user, nonce)
  return { login: { mechanism, credentials, scram: { first, reply: undefined } }, message: Buffer.from(first.header + first.bare) }
}

/** `done`: the broker accepted the login. `refused`: the client does not trust the broker's message. */
export type ClientStep =
  { readonly type: 'send'; readonly message: Buffer } | { readonly type: 'done' } | { readonly type: 'refused'; readonly reason: string }

/** @param message  the broker's message, which reported no error */
export function continueLogin({ credentials, scram }: ClientLogin, message: Uint8Array): ClientStep {
  if (credentials.mechanism === 'OAUTHBEARER') return message.length === 0 ? { type: 'done' } : { type: 'send', message: ACKNOWLEDGED }
  if (scram === undefined) return { type: 'done' }
  if (scram.reply !== undefined)
    return provesServer(scram.reply, message)
      ? { type: 'done' }
      : { type: 'refused', reason: 'it did not prove that it knows the password' }
  const reply = replyTo(credentials.mechanism as ScramMechanism, scram.first, { password: credentials.password, message })
  if (typeof reply === 'string') return { type: 'refused', reason: reply }
  scram.reply = reply
  return { type: 'send', message: reply.message }
}
