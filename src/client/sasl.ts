// The option `sasl` of the client, and the login of a connection by it. src/security/sasl has the rules of each mechanism.
// A session may end (KIP-368). The client then logs in again on the same connection, after 85 to 95 % of the session's time, as Kafka's
// clients do. Other requests wait meanwhile.
import type { NetworkEnv } from '../env/env.ts'
import type { Connection } from '../net/kafka/connection.ts'
import { SaslHandshake } from '../protocol/api/17-sasl-handshake.ts'
import { SaslAuthenticate } from '../protocol/api/36-sasl-authenticate.ts'
import { ILLEGAL_SASL_STATE, KafkaError, NONE, SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM } from '../protocol/errors.ts'
import { beginLogin, type ClientCredentials, continueLogin } from '../security/sasl/client-login.ts'
import type { ScramMechanism } from '../security/sasl/mechanisms.ts'
import { type Address, formatAddress } from '../util/address.ts'
import { callback, either, Mistake, mapOf, nullable, objectOf, oneOf, type Shape, secret, text } from '../util/input/shape.ts'
import { shown } from '../util/quote.ts'

/** A token for the mechanism 'oauthbearer'. */
export interface BearerToken {
  readonly value: string
  /** Further names and values that the broker may expect beside the token. */
  readonly extensions?: Readonly<Record<string, string>>
}

/** How a client logs in. */
export type SaslOptions =
  | { readonly mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512'; readonly username: string; readonly password: string }
  | {
      readonly mechanism: 'oauthbearer'
      /** Called for each login, so it should keep a token as long as it is valid. */
      readonly token: () => Promise<string | BearerToken>
    }
  | {
      /** Name of a mechanism that the client does not have itself. */
      readonly mechanism: string
      /**
       * Carries out the login of each connection. `send` sends a message and returns the broker's answer; it rejects if the broker refuses.
       * If the returned promise rejects, the login has failed.
       */
      readonly authenticate: (send: SendMessage, broker: Address) => Promise<void>
    }

type SendMessage = (message: Uint8Array) => Promise<Buffer>
type Custom = Extract<SaslOptions, { readonly authenticate: unknown }>

function isCustom(sasl: SaslOptions): sasl is Custom {
  return 'authenticate' in sasl
}

const PASSWORD = objectOf<Extract<SaslOptions, { readonly password: unknown }>>({
  mechanism: oneOf('plain', 'scram-sha-256', 'scram-sha-512'),
  username: text,
  password: secret,
})
const TOKEN = objectOf<Extract<SaslOptions, { readonly token: unknown }>>(
  { mechanism: oneOf('oauthbearer'), token: callback },
  { instead: { oauthBearerProvider: 'Use token.' } },
)
const CUSTOM = objectOf<Custom>({ mechanism: text, authenticate: callback })
const EXPECTED = "{ mechanism: 'scram-sha-256', username, password } or { mechanism: 'oauthbearer', token }"

/** Only the form that belongs to the mechanism is checked, so that a mistake names the field. */
export const SASL_OPTIONS: Shape<SaslOptions> = (value, unknown) => {
  const mechanism = typeof value === 'object' && value !== null ? (value as { mechanism?: unknown }).mechanism : undefined
  if (typeof mechanism !== 'string') return new Mistake(undefined, EXPECTED)
  const shape = 'authenticate' in (value as object) ? CUSTOM : mechanism === 'oauthbearer' ? TOKEN : PASSWORD
  return shape(value, unknown)
}

const BEARER = either('a token, or { value }', text, objectOf<BearerToken>({ value: text, extensions: nullable(mapOf(text)) }))

/** Errors that another attempt with the same credentials does not change. */
const REFUSALS: readonly number[] = [SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE]

export function isLoginRefusal(error: unknown): error is KafkaError {
  return error instanceof KafkaError && REFUSALS.includes(error.code)
}

interface LoginOptions {
  readonly sasl: SaslOptions
  /** Time limit for each answer. */
  readonly timeoutMs: number
}

/**
 * Logs in on a connection, and again before each session ends.
 * @throws KafkaError SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, and the errors of `Connection.request`
 */
export async function logIn(env: NetworkEnv, connection: Connection, options: LoginOptions): Promise<void> {
  const { sasl, timeoutMs } = options
  // Another function fetches the token before the connection is kept from other requests.
  const converse = isCustom(sasl) ? conversationOf(sasl, connection) : await builtIn(env, sasl, connection)
  const mechanism = sasl.mechanism.toUpperCase()
  const lifetimeMs = await connection.alone(ask => exchange(connection, { mechanism, converse, ask, timeoutMs }))
  if (lifetimeMs === 0) return
  const timer = env.clock.setTimer(lifetimeMs * (0.85 + 0.1 * env.random.fraction()), () => {
    logIn(env, connection, options).catch((error: Error) => connection.abandon(error))
  })
  connection.onClose(() => timer.cancel())
}

/** Sends the messages of a mechanism until the login is done. */
type Conversation = (send: SendMessage) => Promise<void>

/** An error of the program's function is a refusal, so the client does not go on trying, unless the connection broke meanwhile. */
function conversationOf(sasl: Custom, { host, port }: Address): Conversation {
  return async send => {
    let interruption: unknown
    const watched: SendMessage = async message => {
      try {
        return await send(message)
      } catch (error) {
        if (!isLoginRefusal(error)) interruption = error
        throw error
      }
    }
    try {
      await sasl.authenticate(watched, { host, port })
    } catch (error) {
      if (interruption !== undefined) throw interruption
      if (isLoginRefusal(error)) throw error
      const reason = error instanceof Error ? error.message : String(error)
      const message = `the login at ${formatAddress({ host, port })} with ${sasl.mechanism} failed: ${reason}`
      throw new KafkaError(SASL_AUTHENTICATION_FAILED, message, { cause: error })
    }
  }
}

async function builtIn(env: NetworkEnv, sasl: Exclude<SaslOptions, Custom>, address: Address): Promise<Conversation> {
  const credentials = await credentialsOf(sasl)
  return async send => {
    const { login, message: first } = beginLogin(credentials, env.random.bytes(18).toString('base64'))
    for (let message = first; ;) {
      const next = continueLogin(login, await send(message))
      if (next.type === 'done') return
      if (next.type === 'refused')
        throw new KafkaError(SASL_AUTHENTICATION_FAILED, `${formatAddress(address)} is not trusted: ${next.reason}`)
      message = next.message
    }
  }
}

async function credentialsOf(sasl: Exclude<SaslOptions, Custom>): Promise<ClientCredentials> {
  if (sasl.mechanism !== 'oauthbearer') {
    const mechanism = sasl.mechanism.toUpperCase() as 'PLAIN' | ScramMechanism
    return { mechanism, user: sasl.username, password: sasl.password }
  }
  try {
    const given = await sasl.token()
    const read = BEARER(given, [])
    if (read instanceof Mistake) throw new TypeError(`sasl.token must return ${read.expected}`)
    const { value, extensions } = typeof given === 'string' ? { value: given } : given
    return { mechanism: 'OAUTHBEARER', token: value, extensions }
  } catch (thrown) {
    const error = thrown instanceof Error ? thrown : new Error(`sasl.token failed: ${shown(thrown)}`, { cause: thrown })
    tokenFailures.add(error)
    throw error
  }
}

const tokenFailures = new WeakSet<object>()

/** True for an error of `sasl.token`. Calls that wait for the login reject with it; work in the background tries again later. */
export function isTokenFailure(error: unknown): error is Error {
  return error instanceof Error && tokenFailures.has(error)
}

interface Exchange {
  readonly mechanism: string
  readonly converse: Conversation
  readonly ask: Connection['request']
  readonly timeoutMs: number
}

/** @returns the time until the next login in milliseconds; 0 if there is no limit */
async function exchange(address: Address, { mechanism, converse, ask, timeoutMs }: Exchange): Promise<number> {
  const name = formatAddress(address)
  const { errorCode, mechanisms } = await ask(SaslHandshake, { mechanism }, { timeoutMs })
  if (errorCode === UNSUPPORTED_SASL_MECHANISM)
    throw new KafkaError(errorCode, `${name} does not support the SASL mechanism ${mechanism}; it supports ${mechanisms.join(', ')}`)
  if (errorCode !== NONE) throw new KafkaError(errorCode, `${name} does not use SASL: remove the option sasl`)
  let lifetimeMs = 0
  await converse(async message => {
    const answer = await ask(SaslAuthenticate, { authBytes: Buffer.from(message) }, { timeoutMs })
    if (answer.errorCode !== NONE)
      throw new KafkaError(answer.errorCode, `${name} refused the login with ${mechanism}: ${answer.errorMessage ?? 'no reason given'}`)
    lifetimeMs = answer.sessionLifetimeMs
    return Buffer.from(answer.authBytes)
  })
  return lifetimeMs
}
