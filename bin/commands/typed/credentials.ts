// Users as `--user` takes them: alice:secret.
import type { SaslOptions } from '../../../src/index.ts'
import { UsageError } from '../terminal/failure.ts'

export interface Credentials {
  readonly username: string
  readonly password: string
}

/** @throws UsageError, which does not show the text, because it may be a secret */
export function credentials(text: string): Credentials {
  const colon = text.indexOf(':')
  const source = text === process.env['OTTLA_USER'] ? 'OTTLA_USER' : '--user'
  if (colon < 1 || colon === text.length - 1) throw new UsageError(`${source}: expected NAME:SECRET, such as alice:secret`)
  return { username: text.slice(0, colon), password: text.slice(colon + 1) }
}

/** The setting `users` for the users of `ottla start --user`; empty without any. */
export function usersSetting(texts: readonly string[] = []): Record<string, string> {
  if (texts.length === 0) return {}
  const users = texts.map(credentials).map(({ username, password }) => [username, password] as const)
  if (new Set(users.map(([name]) => name)).size < users.length) throw new UsageError('--user names a user twice')
  return { users: JSON.stringify(Object.fromEntries(users)) }
}

/**
 * The ways in which a command tries to log in, one after the other. PLAIN shows the secret to the broker and to everybody between,
 * so it is tried only where nobody can listen.
 */
export function loginsOf(user: Credentials, { isPrivate }: { readonly isPrivate: boolean }): readonly { readonly sasl: SaslOptions }[] {
  const mechanisms = ['scram-sha-256', ...(isPrivate ? (['plain'] as const) : [])] as const
  return mechanisms.map(mechanism => ({ sasl: { mechanism, ...user } }))
}

export function isOnThisMachine(server: string): boolean {
  return /^(localhost|127\.\d+\.\d+\.\d+|\[::1\]):\d+$/.test(server.trim())
}

const REFUSALS: readonly unknown[] = ['SASL_AUTHENTICATION_FAILED', 'UNSUPPORTED_SASL_MECHANISM', 'ILLEGAL_SASL_STATE']

export function isRefusedLogin(error: Error): boolean {
  return REFUSALS.includes((error as Error & { codeName?: string }).codeName)
}
