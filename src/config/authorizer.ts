// The settings of access control. Kafka loads any class as its authorizer. Here only Kafka's own ones are known, and all of them mean the
// same rules.
import type { AuthorizerOptions } from '../security/acl/standard-authorizer.ts'
import type { Config } from './config.ts'
import { invalidValue } from './values.ts'

const STANDARD = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
/** Names from Kafka's time with ZooKeeper. */
const OLDER = ['kafka.security.authorizer.AclAuthorizer', 'kafka.security.auth.SimpleAclAuthorizer']

export function whyNoAuthorizer(name: string): string | undefined {
  if (['', STANDARD, ...OLDER].includes(name)) return undefined
  return `Only ${STANDARD} is available. Ottla cannot load Java classes, and ignoring this authorizer would let clients do what it forbids`
}

/** Without an authorizer, super.users has no effect and may be anything. @throws ConfigError */
export function checkSuperUsers(config: Config): void {
  const wrong = authorizerOptions(config)?.superUsers.find(principal => !/^[^:]+:./.test(principal))
  if (wrong !== undefined) throw invalidValue('super.users', config['super.users'], `Expected User:NAME;User:NAME;…, got ${wrong}`)
}

/** @returns undefined if every client may do everything */
export function authorizerOptions(config: Config): (AuthorizerOptions & { readonly isOlderName: boolean }) | undefined {
  const name = config['authorizer.class.name']
  if (name === '') return undefined
  return {
    superUsers: principalsOf(config['super.users']),
    allowsWithoutAcl: config['allow.everyone.if.no.acl.found'],
    isOlderName: OLDER.includes(name),
  }
}

/** Separated by semicolons, because the names in certificates contain commas. */
function principalsOf(text: string): string[] {
  return text
    .split(';')
    .map(principal => principal.trim())
    .filter(principal => principal !== '')
}
