// The image bitnami/kafka takes users and their passwords as two lists: KAFKA_CLIENT_USERS=alice,bob and KAFKA_CLIENT_PASSWORDS=…
import { ConfigError } from '../values.ts'

interface Variable {
  readonly name: string
  readonly value: string
}

const PASSWORDS = 'client.passwords'
/** Keys of the variables that `withUsers` reads. */
export const USER_VARIABLES: readonly string[] = ['client.users', PASSWORDS]
/** The one user if only passwords are given. */
const DEFAULT_USER = 'user'

/**
 * Adds the users of the image, unless others are set.
 * @param names  gets the variable of each setting, for error messages
 * @param given  all variables by key
 */
export function withUsers(config: Record<string, string>, names: Map<string, string>, given: ReadonlyMap<string, Variable>): void {
  const secrets = given.get(PASSWORDS)
  if (secrets === undefined || config['users'] !== undefined || config['users.file'] !== undefined) return
  const users = listOf(given.get('client.users')?.value ?? DEFAULT_USER)
  const passwords = listOf(secrets.value)
  if (users.length !== passwords.length)
    throw new ConfigError('users', `${secrets.name} has ${passwords.length} passwords for ${users.length} users of KAFKA_CLIENT_USERS`)
  config['users'] = JSON.stringify(Object.fromEntries(users.map((user, i) => [user, passwords[i]])))
  names.set('users', secrets.name)
}

function listOf(text: string): string[] {
  return text.split(/[,;]/).map(each => each.trim())
}
