// The login of one connection, as a broker sees it. Pure: a request or a token comes in, one answer comes out.
//
// stage      | ApiVersions | SaslHandshake         | SaslAuthenticate   | any other request
// handshake  | served      | chooses the mechanism | closes             | closes
// exchange   | refused     | refused               | a token            | refused
// logged in  | served      | begins a new login    | ILLEGAL_SASL_STATE | served until the session ends, then closes
// refused    | closes      | closes                | closes             | closes
//
// After version 0 of the handshake, tokens come without a header of Kafka's, in frames of their own (`readsRaw`).
// Facts: KIP-43, KIP-152, KIP-368; org.apache.kafka.common.security.authenticator.SaslServerAuthenticator, KafkaChannel.
// Differs from Kafka: ApiVersions may be repeated, and a new login by another mechanism gets an answer before it is refused.
import { ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM } from '../../protocol/errors.ts'
import type { ScramCredential } from './credentials.ts'
import { isScram, type Mechanism, type ScramMechanism } from './mechanisms.ts'
import { ACKNOWLEDGED, INVALID_TOKEN, parseBearer, type ValidToken } from './oauthbearer.ts'
import { type PlainLogin, parsePlain } from './plain.ts'
import { challenge, checkProof, parseClientFirst, type ScramChallenge } from './scram.ts'

/** Knows the users of a listener. Its answers take the same time whether a user exists or not. */
export interface Accounts {
  hasPassword(login: PlainLogin): boolean
  /** For a user that does not exist: a credential that no password fits. */
  scramCredential(mechanism: ScramMechanism, user: string): ScramCredential
}

export interface LoginRules {
  readonly mechanisms: readonly Mechanism[]
  readonly accounts: Accounts
  /** Time after which a client has to log in again; infinite without a limit. */
  readonly maxSessionMs: (mechanism: Mechanism) => number
  /** Carries out `checkToken`; undefined if the token is not valid. */
  readonly checkToken: (token: string) => ValidToken | undefined | Promise<ValidToken | undefined>
}

export interface Login {
  readonly rules: LoginRules
  stage: Stage
  /** Result of the last successful login. */
  session: Session | undefined
  /** Time at which the last repeated login began. */
  repeatedAtMs: number
}

interface Session {
  readonly mechanism: Mechanism
  readonly user: string
  /** Monotonic time in milliseconds. */
  readonly untilMs: number
}

type Stage = { readonly type: 'handshake' | 'loggedIn' | 'refused' } | Exchange

interface Exchange {
  readonly type: 'exchange'
  readonly mechanism: Mechanism
  readonly isRaw: boolean
  /** The server's last message, if it expects an answer to one. */
  readonly sent?: ScramChallenge | 'invalid token' | undefined
  /** Set while a token is being checked: the user for whom the client wants to act, or ''. */
  readonly actsFor?: string | undefined
}

export type LoginEvent =
  /** Asks whether a request may reach its handler. */
  | { readonly type: 'request'; readonly apiKey: number }
  | { readonly type: 'handshake'; readonly mechanism: string; readonly version: number }
  | { readonly type: 'token'; readonly bytes: Uint8Array }
  /** The outcome of `checkToken`; undefined if the token is not valid. */
  | { readonly type: 'checked'; readonly token: ValidToken | undefined }

export type LoginResult =
  | { readonly type: 'serve' }
  /** An error that leaves the connection as it is. */
  | { readonly type: 'decline'; readonly errorCode: number; readonly message: string }
  | { readonly type: 'challenge'; readonly bytes: Uint8Array }
  /** `lifetimeMs` is infinite if the client need not log in again. */
  | { readonly type: 'loggedIn'; readonly bytes: Uint8Array; readonly user: string; readonly lifetimeMs: number }
  /** The caller has the token checked and reports the outcome. */
  | { readonly type: 'checkToken'; readonly token: string }
  /** An error after which the connection ends. */
  | { readonly type: 'refuse'; readonly errorCode: number; readonly message: string }
  /** The connection ends without an answer. */
  | { readonly type: 'close'; readonly reason: string }

export interface LoginContext {
  /** Monotonic time in milliseconds. */
  readonly nowMs: number
  /** Wall clock time, to which the expiry of tokens refers. */
  readonly wallTimeMs: number
  /** Printable random text without commas. */
  readonly nonce: () => string
}

const SASL_HANDSHAKE = 17
const API_VERSIONS = 18
const SASL_AUTHENTICATE = 36
const LEAST_BETWEEN_LOGINS_MS = 1000
const NOTHING = Buffer.alloc(0)
/** The same for every cause, so that it does not tell which users exist. */
const WRONG = 'Authentication failed: wrong user name or password'

export function newLogin(rules: LoginRules): Login {
  return { rules, stage: { type: 'handshake' }, session: undefined, repeatedAtMs: Number.NEGATIVE_INFINITY }
}

/** True if the next frame is a token without a header of Kafka's. */
export function readsRaw({ stage }: Login): boolean {
  return stage.type === 'exchange' && stage.isRaw
}

/** True while the client may send any request. */
export function isLoggedIn({ stage, session }: Login, nowMs: number): boolean {
  return stage.type === 'loggedIn' && nowMs < session!.untilMs
}

export function step(login: Login, event: LoginEvent, context: LoginContext): LoginResult {
  switch (event.type) {
    case 'request':
      return admit(login, event.apiKey, context.nowMs)
    case 'handshake':
      return begin(login, event, context.nowMs)
    case 'token':
      return login.stage.type === 'exchange'
        ? takeToken(login, login.stage, event.bytes, context)
        : { type: 'decline', errorCode: ILLEGAL_SASL_STATE, message: 'The client has already logged in' }
    case 'checked':
      return login.stage.type === 'exchange' ? takeChecked(login, login.stage, event.token, context) : { type: 'close', reason: WRONG }
  }
}

function admit(login: Login, apiKey: number, nowMs: number): LoginResult {
  switch (login.stage.type) {
    case 'handshake':
      return apiKey === API_VERSIONS || apiKey === SASL_HANDSHAKE
        ? { type: 'serve' }
        : { type: 'close', reason: 'the client sent a request before it logged in' }
    case 'exchange':
      if (apiKey === SASL_AUTHENTICATE) return { type: 'serve' }
      return refuse(login, 'The client has to complete its login first', ILLEGAL_SASL_STATE)
    case 'loggedIn':
      return isLoggedIn(login, nowMs) || apiKey === SASL_HANDSHAKE
        ? { type: 'serve' }
        : { type: 'close', reason: 'the session expired, and the client did not log in again' }
    case 'refused':
      return { type: 'close', reason: 'the login was refused' }
  }
}

function begin(login: Login, { mechanism, version }: { mechanism: string; version: number }, nowMs: number): LoginResult {
  if (login.session !== undefined) {
    if (login.session.untilMs === Number.POSITIVE_INFINITY || nowMs - login.repeatedAtMs < LEAST_BETWEEN_LOGINS_MS)
      return { type: 'decline', errorCode: ILLEGAL_SASL_STATE, message: 'The client has already logged in' }
    login.repeatedAtMs = nowMs
  }
  const known = login.rules.mechanisms.find(name => name === mechanism)
  if (known === undefined) return refuse(login, `The mechanism is not enabled`, UNSUPPORTED_SASL_MECHANISM)
  login.stage = { type: 'exchange', mechanism: known, isRaw: version === 0 }
  return { type: 'serve' }
}

function takeToken(login: Login, exchange: Exchange, bytes: Uint8Array, context: LoginContext): LoginResult {
  const { mechanism, sent } = exchange
  const { accounts } = login.rules
  const before = login.session?.mechanism ?? mechanism
  if (before !== mechanism) return refuse(login, `A client that logged in with ${before} cannot log in again with ${mechanism}`)
  if (mechanism === 'PLAIN') {
    const given = parsePlain(bytes)
    return given !== undefined && accounts.hasPassword(given) ? accept(login, exchange, { user: given.user }, context) : refuse(login)
  }
  if (isScram(mechanism)) {
    if (typeof sent === 'object') {
      const proof = checkProof(sent, bytes)
      return proof === undefined ? refuse(login) : accept(login, exchange, { user: sent.first.user, bytes: proof }, context)
    }
    const first = parseClientFirst(bytes)
    if (first === undefined) return refuse(login)
    const next = challenge(mechanism, first, { credential: accounts.scramCredential(mechanism, first.user), nonce: context.nonce() })
    login.stage = { ...exchange, sent: next }
    return { type: 'challenge', bytes: Buffer.from(next.message) }
  }
  if (sent === 'invalid token' && ACKNOWLEDGED.equals(bytes)) return refuse(login, 'Authentication failed: the token is not valid')
  const bearer = parseBearer(bytes)
  if (bearer === undefined) return refuse(login, 'Authentication failed: the message with the token is malformed')
  login.stage = { ...exchange, sent: undefined, actsFor: bearer.actsFor }
  return { type: 'checkToken', token: bearer.token }
}

function takeChecked(login: Login, exchange: Exchange, token: ValidToken | undefined, context: LoginContext): LoginResult {
  if (token === undefined) {
    login.stage = { ...exchange, sent: 'invalid token', actsFor: undefined }
    return { type: 'challenge', bytes: INVALID_TOKEN }
  }
  if (exchange.actsFor && exchange.actsFor !== token.user) return refuse(login, 'Authentication failed: the token belongs to another user')
  return accept(login, exchange, token, context)
}

function accept(
  login: Login,
  { mechanism }: Exchange,
  { user, bytes = NOTHING, expiresAtMs }: { readonly user: string; readonly bytes?: Uint8Array; readonly expiresAtMs?: number },
  { nowMs, wallTimeMs }: LoginContext,
): LoginResult {
  const before = login.session?.user ?? user
  if (before !== user) return refuse(login, `A client that logged in as User:${before} cannot log in again as User:${user}`)
  const tokenMs = expiresAtMs === undefined ? Number.POSITIVE_INFINITY : expiresAtMs - wallTimeMs
  const lifetimeMs = Math.max(0, Math.min(login.rules.maxSessionMs(mechanism), tokenMs))
  login.session = { mechanism, user, untilMs: nowMs + lifetimeMs }
  login.stage = { type: 'loggedIn' }
  return { type: 'loggedIn', bytes, user, lifetimeMs }
}

function refuse(login: Login, message = WRONG, errorCode = SASL_AUTHENTICATION_FAILED): LoginResult {
  login.stage = { type: 'refused' }
  return { type: 'refuse', errorCode, message }
}
