// Signed tokens, and the providers that give them, on servers of this test.
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { exportJWK, generateKeyPair, type JWTPayload, SignJWT } from 'jose'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { clientCredentials } from '../../../src/env/real/tokens/client-credentials.ts'
import { signedTokenCheck } from '../../../src/env/real/tokens/signed-tokens.ts'
import { Kafka, startNode } from '../../../src/index.ts'

const ISSUER = 'https://login.example'
const servers: Server[] = []
afterAll(() => servers.forEach(server => void server.close()))

async function serve(answer: RequestListener): Promise<string> {
  const server = createServer(answer)
  servers.push(server)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
}

let keysUrl: string
let keySet: string
let sign: (claims: JWTPayload, o?: { expires?: string; issuer?: string; kid?: string }) => Promise<string>

beforeAll(async () => {
  const [known, foreign] = await Promise.all([generateKeyPair('ES256'), generateKeyPair('ES256')])
  keySet = JSON.stringify({ keys: [{ ...(await exportJWK(known.publicKey)), kid: 'one', alg: 'ES256' }] })
  keysUrl = await serve((_, response) => response.end(keySet))
  sign = (claims, { expires = '1h', issuer = ISSUER, kid = 'one' } = {}) =>
    new SignJWT(claims)
      .setProtectedHeader({ alg: 'ES256', kid })
      .setIssuedAt()
      .setIssuer(issuer)
      .setExpirationTime(expires)
      .sign((kid === 'foreign' ? foreign : known).privateKey)
})

describe('a signed token', () => {
  const rules = { refreshMs: 60_000, audiences: ['kafka'], issuer: ISSUER, clockSkewSeconds: 0, userClaim: 'sub' }
  const unexpected = (reason: string) => {
    throw new Error(reason)
  }
  const good = { sub: 'carol', aud: ['kafka', 'other'] }

  test('names the user and its end', async () => {
    const check = signedTokenCheck({ ...rules, keysUrl }, { onKeysMissing: unexpected })
    const checked = await check(await sign(good))
    expect(checked?.user).toBe('carol')
    expect(checked?.expiresAtMs).toBeGreaterThan(Date.now())
  })

  test('is refused if it has expired, is for others, from others, without a user, or not signed with a known key', async () => {
    const check = signedTokenCheck({ ...rules, keysUrl }, { onKeysMissing: unexpected })
    const unsecured = `${Buffer.from('{"alg":"none"}').toString('base64url')}.${(await sign(good)).split('.')[1]}.`
    const bad = [
      sign(good, { expires: '-1s' }),
      sign({ ...good, aud: 'other' }),
      sign(good, { issuer: 'https://other.example' }),
      sign({ aud: 'kafka' }),
      sign(good, { kid: 'foreign' }),
      unsecured,
      'hello',
    ]
    for (const token of bad) expect(await check(await token)).toBeUndefined()
  })

  test('must have no audience if none is expected', async () => {
    const audiences: string[] = []
    const onAudienceUnexpected = (audience: string) => void audiences.push(audience)
    const check = signedTokenCheck({ ...rules, audiences: [], keysUrl }, { onKeysMissing: unexpected, onAudienceUnexpected })
    expect(await check(await sign({ sub: 'carol' }))).toMatchObject({ user: 'carol' })
    for (const aud of ['billing-api', ['billing-api', 'kafka']]) expect(await check(await sign({ sub: 'carol', aud }))).toBeUndefined()
    expect(audiences).toEqual(['billing-api', 'billing-api,kafka'])
  })

  test('is checked with the keys of a file', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'ottla-keys-'))
    const file = join(folder, 'keys.json')
    const reasons: string[] = []
    const onKeysMissing = (reason: string) => void reasons.push(reason)
    const check = signedTokenCheck({ ...rules, keysUrl: pathToFileURL(file).href }, { onKeysMissing })
    expect(await check(await sign(good))).toBeUndefined()
    expect(reasons.join()).toContain('ENOENT')
    await writeFile(file, keySet)
    expect(await check(await sign(good))).toMatchObject({ user: 'carol' })
    await rm(folder, { recursive: true })
  })
})

describe('client credentials', () => {
  test('let a program log in with a token of its provider, which is asked once', async () => {
    let count = 0
    const url = await serve(async (request, response) => {
      let body = ''
      for await (const chunk of request) body += chunk
      count++
      const isKnown = request.headers.authorization === `Basic ${Buffer.from('shop:its-secret').toString('base64')}`
      expect(body).toBe('grant_type=client_credentials&scope=write')
      response.statusCode = isKnown ? 200 : 401
      response.end(JSON.stringify(isKnown ? { access_token: await sign({ sub: 'shop' }), expires_in: 3600 } : { error: 'invalid_client' }))
    })
    await using node = await startNode({
      memory: true,
      config: {
        listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
        'sasl.enabled.mechanisms': 'OAUTHBEARER',
        'sasl.oauthbearer.jwks.endpoint.url': keysUrl,
        'sasl.oauthbearer.expected.issuer': ISSUER,
      },
    })
    const token = clientCredentials({ url, clientId: 'shop', clientSecret: 'its-secret', scope: 'write' })
    await using kafka = new Kafka({ bootstrapServers: node.bootstrapServers, sasl: { mechanism: 'oauthbearer', token } })
    await kafka.producer().send({ topic: 'orders', value: 'apples' })
    expect(count).toBe(1)
    const wrong = clientCredentials({ url, clientId: 'shop', clientSecret: 'guessed', scope: 'write' })
    await expect(wrong()).rejects.toThrow('returned no token: status 401, invalid_client')
  })
})
