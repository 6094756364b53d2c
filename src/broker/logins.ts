// The I/O side of SASL authentication: looks up users, verifies tokens, and delays the response to a failed login. The state machine is in
// src/security/sasl/login.ts.
import { type Config, type LoginSettings, loginSettings, type SignedRules } from '../config/config.ts'
import { type Env, sleep } from '../env/env.ts'
import { keyOfCredential, type MetadataImage } from '../metadata/image/image.ts'
import type { IncomingRequest, ServerConnection } from '../net/kafka/server.ts'
import { type AccountSources, accountsOf, type Passwords } from '../security/sasl/accounts.ts'
import { type LoginContext, type LoginEvent, type LoginResult, type LoginRules, step } from '../security/sasl/login.ts'
import { checkUnsecured } from '../security/sasl/oauthbearer.ts'
import type { ClientSession } from './session.ts'

/** The SASL settings of each listener that requires authentication, by listener name. */
export type Logins = ReadonlyMap<string, LoginRules>

/** Creates the verifier for signed OAuth tokens. It is injected because it needs the real clock and network. */
export type SignedTokens = (rules: SignedRules) => LoginRules['checkToken']

export interface LoginSources {
  /** Names of the listeners whose clients log in. */
  readonly listeners: readonly string[]
  readonly users: Passwords
  readonly image: () => MetadataImage
  /** Undefined: signed tokens are refused. */
  readonly signedTokens?: SignedTokens | undefined
  /** A secret that only the nodes of this cluster know. */
  readonly secret: Uint8Array
}

/** Builds the SASL settings of each listener. @throws ConfigError if they are invalid */
export function loginsOf(env: Pick<Env, 'clock'>, config: Config, { listeners, users, image, secret, signedTokens }: LoginSources): Logins {
  const stored: AccountSources['stored'] = (mechanism, name) => image().scramCredentials.get(keyOfCredential({ mechanism, name }))
  const storedIterations: AccountSources['storedIterations'] = wanted => {
    for (const { mechanism, iterations } of image().scramCredentials.values()) if (mechanism === wanted) return iterations
    return undefined
  }
  return new Map(
    listeners.map(name => {
      const { mechanisms, plainUsers, tokens, maxSessionMs } = loginSettings(config, name)
      const accounts = accountsOf({ users, plainUsers, stored, storedIterations, secret })
      const checkToken = tokenCheck(env, tokens, signedTokens)
      return [name, { mechanisms, accounts, maxSessionMs, checkToken }]
    }),
  )
}

function tokenCheck(
  { clock }: Pick<Env, 'clock'>,
  rules: LoginSettings['tokens'],
  signedTokens: SignedTokens | undefined,
): LoginRules['checkToken'] {
  if (rules === undefined) return () => undefined
  if ('unsecured' in rules) return token => checkUnsecured(token, rules.unsecured, clock.wallTime())
  return signedTokens?.(rules) ?? (() => undefined)
}

export function loginContextOf({ clock, random }: Pick<Env, 'clock' | 'random'>): LoginContext {
  return { nowMs: clock.now(), wallTimeMs: clock.wallTime(), nonce: () => random.bytes(18).toString('base64') }
}

interface Broker {
  readonly env: Env
  readonly config: Config
}

interface Client {
  readonly session: ClientSession
  readonly connection: ServerConnection
}

/** Runs one step of a SASL exchange. A failed login resolves only after a delay, to slow down password guessing. */
export async function takeLoginStep({ env, config }: Broker, { session, connection }: Client, event: LoginEvent): Promise<LoginResult> {
  const delayMs = config['connection.failed.authentication.delay.ms']
  const login = session.login!
  let result = step(login, event, loginContextOf(env))
  if (result.type === 'checkToken') {
    const token = await login.rules.checkToken(result.token)
    result = step(login, { type: 'checked', token }, loginContextOf(env))
  }
  if (result.type === 'loggedIn') {
    session.principal = { type: 'User', name: result.user }
    connection.trust()
  } else if (result.type === 'refuse') {
    connection.warn(`a login was refused: ${result.message}`, 'check the mechanism, the user name and the password of the client')
    await sleep(env.clock, delayMs)
  }
  return result
}

/** Handles a raw SASL token, which has no Kafka request header (after SaslHandshake v0). A failed login just closes the connection. */
export async function handleRawToken(broker: Broker, session: ClientSession, request: IncomingRequest): Promise<void> {
  const { connection, frame } = request
  const result = await takeLoginStep(broker, { session, connection }, { type: 'token', bytes: frame })
  if (result.type === 'loggedIn' || result.type === 'challenge') {
    const length = Buffer.alloc(4)
    length.writeInt32BE(result.bytes.length)
    request.respond([length, result.bytes])
  } else request.close('message' in result ? result.message : 'the login was refused')
}
