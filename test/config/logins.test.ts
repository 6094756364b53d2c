import { describe, expect, test } from 'vitest'
import { ConfigError, clientListeners, loginSettings, parseConfig, withLogins } from '../../src/config/config.ts'
import { parseUsers, parseUsersFile } from '../../src/security/sasl/users.ts'

const PACKAGE = 'org.apache.kafka.common.security'
const PLAIN_MODULE = `${PACKAGE}.plain.PlainLoginModule`

function failureOf(act: () => unknown): string {
  try {
    act()
  } catch (error) {
    expect(error).toBeInstanceOf(ConfigError)
    return (error as Error).message
  }
  throw new Error('it was accepted')
}

describe('users', () => {
  test('blanks around a name or a secret count only in JSON', () => {
    expect(parseUsersFile('alice: secret\nbob\t:\ttwo words \n')).toEqual(new Map(Object.entries({ alice: 'secret', bob: 'two words' })))
    expect(parseUsers('{"alice": " secret"}')).toEqual(new Map([['alice', ' secret']]))
  })

  test.each([
    ['alice:secret,bob:a:b', { alice: 'secret', bob: 'a:b' }],
    ['alice:a,b\nbob:c', { alice: 'a,b', bob: 'c' }],
    ['{"alice": "a,b\\nc"}', { alice: 'a,b\nc' }],
    ['', {}],
  ])('%j', (text, users) => {
    expect(Object.fromEntries(parseUsers(text) as Map<string, string>)).toEqual(users)
  })

  test('a file has one user a line, and comments', () => {
    expect([...(parseUsersFile('# team\r\nalice:a,b\r\n\r\nbob:#1\n') as Map<string, string>)]).toEqual([
      ['alice', 'a,b'],
      ['bob', '#1'],
    ])
  })

  test.each(['hunter2', 'alice:', ':hunter2', 'alice:hunter2,alice:hunter2', '{"alice": 1, "x": "hunter2"}', '{hunter2'])(
    '%s is refused, without a secret in the message',
    users => {
      expect(failureOf(() => parseConfig({ users }))).not.toContain('hunter2')
    },
  )
})

describe('the logins of a listener', () => {
  const settings = (properties: Record<string, string>, listener = 'CLIENTS') => loginSettings(parseConfig(properties), listener)

  test("come from JAAS lines as in Kafka's server.properties", () => {
    const line = `${PLAIN_MODULE} required /* for brokers */ username="admin" password="admin-secret"
      user_admin="admin-secret" user_alice="a \\"quoted\\"; secret=" user_bob='=' user_carol=plain_word-1;`
    const { plainUsers } = settings({ 'listener.name.clients.plain.sasl.jaas.config': line })
    expect(Object.fromEntries(plainUsers)).toEqual({
      admin: 'admin-secret',
      alice: 'a "quoted"; secret=',
      bob: '=',
      carol: 'plain_word-1',
    })
  })

  test('come from the older setting for all listeners, whose module decides on the mechanism', () => {
    expect([...settings({ 'sasl.jaas.config': `${PLAIN_MODULE} required user_alice="secret";` }).plainUsers.keys()]).toEqual(['alice'])
    const scram = `${PACKAGE}.scram.ScramLoginModule required username="admin" password="secret";`
    expect(settings({ 'sasl.jaas.config': scram }).plainUsers.size).toBe(0)
  })

  test('may differ from those of others', () => {
    const properties = {
      'connections.max.reauth.ms': '5000',
      'listener.name.clients.sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512',
      'listener.name.clients.connections.max.reauth.ms': '6000',
      'listener.name.clients.scram-sha-512.connections.max.reauth.ms': '7000',
    }
    const clients = settings(properties)
    expect(clients.mechanisms).toEqual(['SCRAM-SHA-256', 'SCRAM-SHA-512'])
    expect(clients.mechanisms.map(clients.maxSessionMs)).toEqual([6000, 7000])
    const others = settings(properties, 'OTHERS')
    expect(others.mechanisms.map(others.maxSessionMs)).toEqual([5000, 5000, 5000])
  })

  test('may have a mechanism that is not supported only if nobody logs in', () => {
    const kerberos = { 'sasl.enabled.mechanisms': 'GSSAPI' }
    expect(clientListeners(parseConfig({ listeners: 'PLAINTEXT://:9092', ...kerberos }))).toHaveLength(1)
    const reason = failureOf(() => clientListeners(parseConfig({ listeners: 'SASL_PLAINTEXT://:9092', ...kerberos })))
    expect(reason).toContain('GSSAPI, which is not supported: expected some of PLAIN')
  })

  test('let tokens in only if the settings say how they are checked', () => {
    const tokens = { listeners: 'SASL_PLAINTEXT://:9092', 'sasl.enabled.mechanisms': 'OAUTHBEARER' }
    expect(failureOf(() => clientListeners(parseConfig(tokens)))).toContain('sasl.oauthbearer.jwks.endpoint.url')
    const unsecured = `${PACKAGE}.oauthbearer.OAuthBearerLoginModule required unsecuredValidatorRequiredScope="a b";`
    expect(settings({ ...tokens, 'sasl.jaas.config': unsecured }).tokens).toMatchObject({ unsecured: { requiredScope: ['a', 'b'] } })
    const url = 'http://127.0.0.1:1/keys'
    expect(settings({ ...tokens, 'sasl.jaas.config': unsecured, 'sasl.oauthbearer.jwks.endpoint.url': url }).tokens).toMatchObject({
      keysUrl: url,
    })
  })

  test.each([
    'com.example.LoginModule required user_alice="hunter2";',
    `${PLAIN_MODULE} required user_alice="hunter2"`,
    `${PLAIN_MODULE} required user_alice="hunter2;`,
    `${PLAIN_MODULE} user_alice="hunter2";`,
    `${PLAIN_MODULE} required user_alice=;`,
  ])('%s is refused, without a secret in the message', line => {
    expect(failureOf(() => settings({ 'listener.name.clients.plain.sasl.jaas.config': line }))).not.toContain('hunter2')
  })

  test('do not stop a node whose listeners have none, whatever Java classes they name', () => {
    const javaOnly = {
      'sasl.jaas.config': 'com.example.LoginModule required;',
      'sasl.server.callback.handler.class': 'com.example.Handler',
    }
    expect(clientListeners(parseConfig(javaOnly))).toHaveLength(1)
  })
})

describe('listeners that get logins because there are users', () => {
  const secured = (settings: Record<string, string>) => withLogins({ users: 'alice:secret', ...settings })

  test('keep their own settings under their new names', () => {
    expect(secured({ listeners: 'PLAINTEXT://:9092', 'listener.name.plaintext.max.connections': '5' })).toMatchObject({
      listeners: 'SASL_PLAINTEXT://:9092',
      'listener.name.sasl_plaintext.max.connections': '5',
    })
  })

  test('still want a certificate of each client', () => {
    const own = 'listener.name.sasl_ssl.ssl.client.auth'
    expect(secured({ listeners: 'SSL://:9093', 'ssl.client.auth': 'required' })[own]).toBe('required')
    expect(secured({ listeners: 'SSL://:9093', 'listener.name.ssl.ssl.client.auth': 'required' })[own]).toBe('required')
    expect(secured({ listeners: 'SASL_SSL://:9093', 'ssl.client.auth': 'required' })[own]).toBeUndefined()
  })
})
