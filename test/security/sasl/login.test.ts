// The broker's side of a login as text conversations. `^@` and `^A` stand for the bytes 0 and 1.
import { describe } from 'vitest'
import { errorName } from '../../../src/protocol/errors.ts'
import { accountsOf } from '../../../src/security/sasl/accounts.ts'
import { credentialOf } from '../../../src/security/sasl/credentials.ts'
import { type Login, type LoginResult, newLogin, readsRaw, step } from '../../../src/security/sasl/login.ts'
import { MECHANISMS, type Mechanism } from '../../../src/security/sasl/mechanisms.ts'
import { checkUnsecured } from '../../../src/security/sasl/oauthbearer.ts'
import { type Conversation, testConversations } from '../../conversations.ts'

const API_KEYS: Readonly<Record<string, number>> = { Produce: 0, Metadata: 3, SaslHandshake: 17, ApiVersions: 18, SaslAuthenticate: 36 }
const UNSECURED = { principalClaim: 'sub', scopeClaim: 'scope', requiredScope: [], clockSkewMs: 0 }
/** The example of RFC 7677. */
const EXAMPLE_SALT = Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64')
const EXAMPLE_NONCE = '%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0'

/** `listener MECHANISM… [maxSession=MS]` begins: alice:secret is a user of the configuration, `user` (pencil) one of the metadata log. */
function begin(line: string): Conversation {
  const words = line.split(' ').slice(1)
  const maxSessionMs = Number(words.find(word => word.startsWith('maxSession='))?.split('=')[1] ?? Number.POSITIVE_INFINITY)
  const accounts = accountsOf({
    users: new Map([['alice', 'secret']]),
    plainUsers: new Map([['bob', 'plain only']]),
    stored: (mechanism, user) => (user === 'user' ? credentialOf(mechanism, 'pencil', EXAMPLE_SALT) : undefined),
    storedIterations: () => undefined,
    secret: Buffer.from('known to the nodes'),
  })
  const mechanisms = MECHANISMS.filter(name => words.includes(name)) as Mechanism[]
  let nowMs = 5000
  const checkToken = (token: string) => checkUnsecured(token, UNSECURED, 1_000_000 + nowMs)
  const login = newLogin({ mechanisms, accounts, maxSessionMs: () => maxSessionMs, checkToken })
  return {
    say(text) {
      const [verb, ...rest] = text.split(' ')
      const world = { nowMs, wallTimeMs: 1_000_000 + nowMs, nonce: () => EXAMPLE_NONCE }
      const bytes = Buffer.from(rest.join(' ').replaceAll('^@', '\0').replaceAll('^A', '\x01'))
      switch (verb) {
        case 'listener':
          return []
        case 'time':
          nowMs = 5000 + Number(rest[0])
          return []
        case 'request':
          return [shown(step(login, { type: 'request', apiKey: API_KEYS[rest[0]!]! }, world), login)]
        case 'handshake':
          return [shown(step(login, { type: 'handshake', mechanism: rest[0]!, version: rest[1] === 'v0' ? 0 : 1 }, world), login)]
        case 'token': {
          const answer = step(login, { type: 'token', bytes }, world)
          if (answer.type !== 'checkToken') return [shown(answer, login)]
          return [shown(step(login, { type: 'checked', token: checkToken(answer.token) }, world), login)]
        }
        default:
          throw new Error(`not an event: ${text}`)
      }
    },
  }
}

function shown(answer: LoginResult, login: Login): string {
  const raw = readsRaw(login) ? ' (raw tokens follow)' : ''
  switch (answer.type) {
    case 'serve':
      return `serve${raw}`
    case 'challenge':
      return `challenge ${Buffer.from(answer.bytes)}`
    case 'loggedIn': {
      const until = answer.lifetimeMs === Number.POSITIVE_INFINITY ? 'without a limit' : `for ${answer.lifetimeMs} ms`
      return `logged in as ${answer.user} ${until} ${Buffer.from(answer.bytes)}`.trimEnd()
    }
    case 'close':
      return `close: ${answer.reason}`
    case 'checkToken':
      return `check ${answer.token}`
    default:
      return `${answer.type} ${errorName(answer.errorCode)}: ${answer.message}`
  }
}

describe('a login', () => {
  testConversations(new URL('scenarios/', import.meta.url), begin, { beginsAt: /^listener/, source: /RFC|KIP/ })
})
