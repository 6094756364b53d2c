// How clients log in at a listener with a SASL protocol, according to the settings.
// Differs from Kafka: a listener may have no users in its settings, because they can be added while the node runs.
import { type JaasEntry, parseJaas } from '../security/sasl/jaas.ts'
import { MECHANISMS, type Mechanism } from '../security/sasl/mechanisms.ts'
import type { UnsecuredRules } from '../security/sasl/oauthbearer.ts'
import type { Config } from './config.ts'
import { listenerValue } from './listener-settings.ts'
import { ConfigError, invalidValue } from './values.ts'

export interface LoginSettings {
  readonly mechanisms: readonly Mechanism[]
  /** Secrets of the users that log in by PLAIN only. */
  readonly plainUsers: ReadonlyMap<string, string>
  /** How tokens are checked. Undefined if OAUTHBEARER is not enabled. */
  readonly tokens: SignedRules | { readonly unsecured: UnsecuredRules } | undefined
  /** Infinite without a limit. */
  readonly maxSessionMs: (mechanism: Mechanism) => number
}

export interface SignedRules {
  readonly keysUrl: string
  readonly refreshMs: number
  readonly audiences: readonly string[]
  readonly issuer: string | null
  readonly clockSkewSeconds: number
  readonly userClaim: string
}

const USER = 'user_'

/**
 * Values are checked here, and not in the table of keys: a node without logins starts whatever its file says about them.
 * @throws ConfigError also if tokens are enabled, but nothing says how they are checked
 */
export function loginSettings(config: Config, listener: string): LoginSettings {
  requireAtLeast('sasl.server.max.receive.size', config['sasl.server.max.receive.size'], 512)
  const mechanisms = mechanismsOf(config, listener)
  const maxSessions = new Map(
    mechanisms.map(mechanism => [mechanism, listenerValue(config, 'connections.max.reauth.ms', { listener, mechanism })]),
  )
  const plain = jaasOf(config, listener, 'PLAIN')?.options ?? new Map<string, string>()
  const users = [...plain].filter(([name]) => name.startsWith(USER)).map(([name, secret]) => [name.slice(USER.length), secret] as const)
  return {
    mechanisms,
    plainUsers: new Map(users),
    tokens: mechanisms.includes('OAUTHBEARER') ? tokenRules(config, listener) : undefined,
    maxSessionMs: mechanism => {
      const ms = maxSessions.get(mechanism) ?? 0
      return ms > 0 ? ms : Number.POSITIVE_INFINITY
    },
  }
}

/** Checked only for listeners with logins: a file for Kafka may name others, such as GSSAPI, for listeners that it does not open. */
function mechanismsOf(config: Config, listener: string): readonly Mechanism[] {
  const names = listenerValue(config, 'sasl.enabled.mechanisms', { listener })
  if (names.length === 0) throw invalidValue('sasl.enabled.mechanisms', '', 'The list must not be empty')
  const odd = names.find(name => !(MECHANISMS as readonly string[]).includes(name))
  if (odd === undefined) return names as readonly Mechanism[]
  throw new ConfigError(
    'sasl.enabled.mechanisms',
    `Listener ${listener} has the SASL mechanism ${odd}, which is not supported: expected some of ${MECHANISMS.join(', ')}`,
  )
}

function requireAtLeast(key: string, value: number, min: number): number {
  if (value < min) throw invalidValue(key, String(value), `Value must be at least ${min}`)
  return value
}

function jaasOf(config: Config, listener: string, mechanism: Mechanism): JaasEntry | undefined {
  const text = listenerValue(config, 'sasl.jaas.config', { listener, mechanism })
  const entries = text === null ? [] : parseJaas(text)
  if (typeof entries === 'string') throw new ConfigError('sasl.jaas.config', `sasl.jaas.config of listener ${listener}: ${entries}`)
  return entries.find(({ mechanisms }) => mechanisms.includes(mechanism))
}

function tokenRules(config: Config, listener: string): LoginSettings['tokens'] {
  const place = { listener, mechanism: 'OAUTHBEARER' } as const
  const keysUrl = listenerValue(config, 'sasl.oauthbearer.jwks.endpoint.url', place)
  if (keysUrl !== null && !/^(https?|file):\/\/./.test(keysUrl))
    throw invalidValue('sasl.oauthbearer.jwks.endpoint.url', keysUrl, 'Expected an http, https or file URL')
  const atLeast = (key: `sasl.oauthbearer.${'jwks.endpoint.refresh.ms' | 'clock.skew.seconds'}`, min: number) =>
    requireAtLeast(key, listenerValue(config, key, place), min)
  if (keysUrl !== null)
    return {
      keysUrl,
      refreshMs: atLeast('sasl.oauthbearer.jwks.endpoint.refresh.ms', 1000),
      audiences: listenerValue(config, 'sasl.oauthbearer.expected.audience', place),
      issuer: listenerValue(config, 'sasl.oauthbearer.expected.issuer', place),
      clockSkewSeconds: atLeast('sasl.oauthbearer.clock.skew.seconds', 0),
      userClaim: listenerValue(config, 'sasl.oauthbearer.sub.claim.name', place),
    }
  const jaas = jaasOf(config, listener, 'OAUTHBEARER')
  if (jaas === undefined || listenerValue(config, 'sasl.server.callback.handler.class', place) !== null)
    throw new ConfigError(
      'sasl.oauthbearer.jwks.endpoint.url',
      `Listener ${listener} has the mechanism OAUTHBEARER, but no keys to check tokens with: set sasl.oauthbearer.jwks.endpoint.url. For tests, an OAuthBearerLoginModule in sasl.jaas.config accepts unsecured tokens`,
    )
  const option = (name: string) => jaas.options.get(`unsecuredValidator${name}`)?.trim() || undefined
  return {
    unsecured: {
      principalClaim: option('PrincipalClaimName') ?? 'sub',
      scopeClaim: option('ScopeClaimName') ?? 'scope',
      requiredScope: option('RequiredScope')?.split(/\s+/) ?? [],
      clockSkewMs: Number(option('AllowableClockSkewMs') ?? 0) || 0,
    },
  }
}
