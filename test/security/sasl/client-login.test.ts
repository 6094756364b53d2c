import { describe, expect, test } from 'vitest'
import { accountsOf } from '../../../src/security/sasl/accounts.ts'
import { beginLogin, type ClientCredentials, type ClientStep, continueLogin } from '../../../src/security/sasl/client-login.ts'
import { type LoginResult, newLogin, step } from '../../../src/security/sasl/login.ts'
import { MECHANISMS } from '../../../src/security/sasl/mechanisms.ts'

const MOMENT = { nowMs: 0, wallTimeMs: 0, nonce: () => 'server' }
const ODD_NAME = 'a=b,c ü'

/** Lets the client log in at a broker that knows one user, and returns the end for both. */
function logIn(credentials: ClientCredentials): { readonly client: ClientStep | undefined; readonly broker: LoginResult } {
  const accounts = accountsOf({
    users: new Map([[ODD_NAME, 'pass,word=ü']]),
    plainUsers: new Map(),
    stored: () => undefined,
    storedIterations: () => undefined,
    secret: Buffer.from('secret'),
  })
  const checkToken = (token: string) => (token === 'good' ? { user: 'carol', expiresAtMs: 1000 } : undefined)
  const broker = newLogin({ mechanisms: MECHANISMS, accounts, maxSessionMs: () => Number.POSITIVE_INFINITY, checkToken })
  step(broker, { type: 'handshake', mechanism: credentials.mechanism, version: 1 }, MOMENT)
  let { login, message } = beginLogin(credentials, 'client')
  for (;;) {
    let answer = step(broker, { type: 'token', bytes: message }, MOMENT)
    if (answer.type === 'checkToken') answer = step(broker, { type: 'checked', token: checkToken(answer.token) }, MOMENT)
    if (answer.type !== 'challenge' && answer.type !== 'loggedIn') return { client: undefined, broker: answer }
    const next = continueLogin(login, answer.bytes)
    if (next.type !== 'send') return { client: next, broker: answer }
    message = next.message
  }
}

describe('our client at our broker', () => {
  test.each(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)('%s lets in a user with the right password only', mechanism => {
    const right = logIn({ mechanism, user: ODD_NAME, password: 'pass,word=ü' })
    expect(right).toMatchObject({ client: { type: 'done' }, broker: { type: 'loggedIn', user: ODD_NAME } })
    const wrong = logIn({ mechanism, user: ODD_NAME, password: 'password' })
    const unknown = logIn({ mechanism, user: 'nobody', password: 'password' })
    expect(wrong).toMatchObject({ client: undefined, broker: { type: 'refuse' } })
    expect(unknown).toEqual(wrong)
  })

  test('OAUTHBEARER lets in a client with a valid token only', () => {
    const right = logIn({ mechanism: 'OAUTHBEARER', token: 'good', extensions: { tenant: '7' } })
    expect(right).toMatchObject({ client: { type: 'done' }, broker: { type: 'loggedIn', user: 'carol', lifetimeMs: 1000 } })
    expect(logIn({ mechanism: 'OAUTHBEARER', token: 'bad' }).broker).toMatchObject({ type: 'refuse' })
  })
})

describe('a client that uses SCRAM', () => {
  const begun = () => beginLogin({ mechanism: 'SCRAM-SHA-256', user: 'user', password: 'pencil' }, 'rOprNGfwEbeRWgbNEkqO').login
  const nonce = 'rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0'

  test.each([
    ['a malformed message', 'hello', 'malformed'],
    ["another client's nonce", 'r=other,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096', 'does not belong'],
    ['no nonce of its own', 'r=rOprNGfwEbeRWgbNEkqO,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096', 'does not belong'],
    ['too few iterations', `r=${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=1`, '1 SCRAM iterations'],
    ['iterations that take minutes', `r=${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=999999999`, '999999999 SCRAM iterations'],
  ])('does not answer a broker that sends %s', (_what, message, reason) => {
    expect(continueLogin(begun(), Buffer.from(message))).toMatchObject({ type: 'refused', reason: expect.stringContaining(reason) })
  })

  test('does not trust a broker that cannot prove that it knows the password', () => {
    const login = begun()
    expect(continueLogin(login, Buffer.from(`r=${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`))).toMatchObject({ type: 'send' })
    expect(continueLogin(login, Buffer.from('v=AAAA'))).toMatchObject({ type: 'refused' })
    // The signature of RFC 7677, section 3.
    expect(continueLogin(login, Buffer.from('v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4='))).toEqual({ type: 'done' })
  })
})
