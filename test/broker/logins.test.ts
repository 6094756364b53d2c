// Listeners whose clients log in (SASL). The rules of a login are tested in test/security/sasl.
import { describe, expect, test } from 'vitest'
import { HANDLERS } from '../../src/broker/api-table.ts'
import type { Broker } from '../../src/broker/broker.ts'
import { Dispatcher } from '../../src/broker/dispatch.ts'
import type { Interceptor } from '../../src/broker/handler.ts'
import { loginsOf } from '../../src/broker/logins.ts'
import { sessionOf } from '../../src/broker/session.ts'
import { parseConfig } from '../../src/config/config.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'
import { ClientQuotas } from '../../src/limits/client-quotas.ts'
import { emptyImage } from '../../src/metadata/image/image.ts'
import type { IncomingRequest, ServerConnection } from '../../src/net/kafka/server.ts'
import { Metadata } from '../../src/protocol/api/03-metadata.ts'
import { SaslHandshake } from '../../src/protocol/api/17-sasl-handshake.ts'
import { ApiVersions } from '../../src/protocol/api/18-api-versions.ts'
import { SaslAuthenticate } from '../../src/protocol/api/36-sasl-authenticate.ts'
import { errorName } from '../../src/protocol/errors.ts'
import { encodeRequest } from '../../src/protocol/message.ts'
import { type RawClient, type Scene, withNode } from '../node/test-node.ts'
import { sampleOf } from '../protocol/sample-request.ts'

const SECURED = {
  listeners: 'SASL_PLAINTEXT://broker:9092',
  users: 'alice:secret',
  'listener.security.protocol.map': 'SASL_PLAINTEXT:SASL_PLAINTEXT',
}
const plain = (user: string, password: string) => ({ authBytes: Buffer.from(`\0${user}\0${password}`) })

async function logIn(client: RawClient, password = 'secret') {
  const { errorCode } = await client.ask(SaslHandshake, 1, { mechanism: 'PLAIN' })
  expect(errorName(errorCode)).toBe('NONE')
  return client.ask(SaslAuthenticate, 2, plain('alice', password))
}

const askTopics = (client: RawClient) => client.ask(Metadata, 9, { topics: [], allowAutoTopicCreation: false })

function withSecuredNode(body: (scene: Scene) => Promise<void>, properties: Record<string, string> = {}) {
  return withNode(body, { ...SECURED, ...properties })
}

describe('a listener with logins', () => {
  test('serves a client after its login', () =>
    withSecuredNode(async ({ connect }) => {
      const client = await connect()
      await client.ask(ApiVersions, 3, { clientSoftwareName: 'test', clientSoftwareVersion: '1' })
      expect(await logIn(client)).toMatchObject({ errorCode: 0, sessionLifetimeMs: 0 })
      expect((await askTopics(client)).brokers).toHaveLength(1)
      client.close()
    }))

  test('checks the cluster that a client names only after its login', () =>
    withSecuredNode(async ({ connect }) => {
      const client = await connect()
      const ask = async () => {
        const software = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }
        const answer = await client.ask(ApiVersions, 5, { ...software, clusterId: 'another', nodeId: 1 })
        return errorName(answer.errorCode)
      }
      expect(await ask()).toBe('NONE')
      await logIn(client)
      expect(await ask()).toBe('REBOOTSTRAP_REQUIRED')
      client.close()
    }))

  test('closes the connection of a client that does not log in', () =>
    withSecuredNode(async ({ connect }) => {
      const client = await connect()
      await expect(askTopics(client)).rejects.toThrow('closed')
    }))

  test('holds back the response to a wrong password, and closes the connection after it', () =>
    withSecuredNode(async ({ connect, env }) => {
      const client = await connect()
      const startedAt = env.clock.now()
      const { errorCode, errorMessage } = await logIn(client, 'guessed')
      expect(errorName(errorCode)).toBe('SASL_AUTHENTICATION_FAILED')
      expect(errorMessage).not.toContain('guessed')
      expect(env.clock.now() - startedAt).toBeGreaterThanOrEqual(100)
      await client.closed
    }))

  test('names its mechanisms to a client that asks for another one', () =>
    withSecuredNode(async ({ connect }) => {
      const client = await connect()
      const { errorCode, mechanisms } = await client.ask(SaslHandshake, 1, { mechanism: 'GSSAPI' })
      expect(errorName(errorCode)).toBe('UNSUPPORTED_SASL_MECHANISM')
      expect(mechanisms).toEqual(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'])
      await client.closed
    }))

  test('refuses another request in the middle of a login in its own form', () =>
    withSecuredNode(async ({ connect }) => {
      const client = await connect()
      await client.ask(SaslHandshake, 1, { mechanism: 'PLAIN' })
      const { errorCode } = await client.ask(SaslHandshake, 1, { mechanism: 'PLAIN' })
      expect(errorName(errorCode)).toBe('ILLEGAL_SASL_STATE')
      await client.closed
    }))

  test('takes tokens without headers after version 0 of the handshake', () =>
    withSecuredNode(async ({ connect }) => {
      const client = await connect()
      await client.ask(SaslHandshake, 0, { mechanism: 'PLAIN' })
      const { authBytes } = plain('alice', 'secret')
      client.sendBytes(Buffer.from([0, 0, 0, authBytes.length]))
      client.sendBytes(authBytes)
      expect(await client.nextFrame()).toHaveLength(0)
      expect((await askTopics(client)).brokers).toHaveLength(1)
      client.close()
    }))

  test('keeps at most 16 KiB of a client before its login, and more afterwards', () =>
    withSecuredNode(async ({ connect }) => {
      const announced = await connect()
      announced.sendBytes(Buffer.from([0, 0, 0x40, 1]))
      await announced.closed
      const flood = await connect()
      for (let i = 0; i < 20; i++) flood.send(ApiVersions, 0, {})
      await flood.closed
      const client = await connect()
      await logIn(client)
      const topics = Array.from({ length: 2000 }, (_, i) => ({ name: `a-topic-that-is-not-there-${i}` }))
      expect((await client.ask(Metadata, 9, { topics, allowAutoTopicCreation: false })).topics).toHaveLength(2000)
      client.close()
    }))

  test('closes a connection on which nobody logs in', () =>
    withSecuredNode(async ({ connect, env }) => {
      const startedAt = env.clock.now()
      await (await connect()).closed
      expect(env.clock.now() - startedAt).toBeLessThan(60_000)
    }))

  test('ends a session after its time, unless the client logs in again', () =>
    withSecuredNode(
      async ({ connect, world }) => {
        const pause = (ms: number) => new Promise<void>(resolve => world.env('client').clock.setTimer(ms, resolve))
        const client = await connect()
        expect(await logIn(client)).toMatchObject({ sessionLifetimeMs: 5000 })
        await pause(4000)
        expect(await logIn(client)).toMatchObject({ errorCode: 0, sessionLifetimeMs: 5000 })
        await pause(4000)
        await askTopics(client)
        await pause(2000)
        await expect(askTopics(client)).rejects.toThrow('closed')
      },
      { 'connections.max.reauth.ms': '5000' },
    ))
})

describe('before the login', () => {
  const world = new SimWorld(7)
  const { random } = world.env('seed')
  const clock = { now: () => 0, wallTime: () => 0, setTimer: (_: number, callback: () => void) => void queueMicrotask(callback) }
  const config = parseConfig(SECURED)
  const env = { clock, random, logger: { log: () => undefined } }
  const logins = loginsOf(env as never, config, {
    listeners: ['SASL'],
    users: new Map([['alice', 'secret']]),
    image: emptyImage,
    secret: Buffer.from('s'),
  })
  const apis = [...HANDLERS.values()].map(({ api }) => api)
  const pick = <T>(list: readonly T[]): T => list[random.integer(list.length)]!

  /** Any request, more often one that belongs to a login. */
  function anyFrame(): Buffer {
    const api = random.integer(4) === 0 ? pick(apis) : pick([ApiVersions, SaslHandshake, SaslAuthenticate])
    if (random.integer(20) === 0) return random.bytes(random.integer(40))
    const body =
      api === SaslHandshake
        ? { mechanism: pick(['PLAIN', 'PLAIN', 'SCRAM-SHA-256', 'GSSAPI']) }
        : api === SaslAuthenticate
          ? plain('alice', pick(['secret', 'wrong']))
          : sampleOf(api.request)
    const version = api.minVersion + random.integer(api.maxVersion - api.minVersion + 1)
    const frame = Buffer.concat(encodeRequest(api, version, 1, 'c', body as never)).subarray(4)
    return random.integer(10) === 0 ? plain('alice', 'secret').authBytes : Buffer.from(frame)
  }

  test('no client has to wait because others have used up the quota of those without a name', async () => {
    const quotas = new ClientQuotas()
    quotas.set({ user: null }, 'request_percentage', 1)
    quotas.charge('request_percentage', { user: 'ANONYMOUS', clientId: 'c' }, { amount: 1000, now: 0 })
    const waited = async (listenerName: string) => {
      const waits: number[] = []
      const connection = { listenerName, throttle: (ms: number) => void waits.push(ms) } as unknown as ServerConnection
      const frame = Buffer.concat(encodeRequest(SaslHandshake, 1, 1, 'c', { mechanism: 'PLAIN' })).subarray(4)
      const fail = (error: Error) => {
        throw error
      }
      const intercept: Interceptor = (handler, _, request, context) => handler.failed(request, { errorCode: 0, errorMessage: '' }, context)
      const dispatcher = new Dispatcher({ env, config } as unknown as Broker, { fail, logins, quotas, intercept })
      await new Promise<void>(resolve => {
        const request = { connection, frame, bufferRef: undefined, releaseFrame: () => {}, respond: () => resolve() }
        dispatcher.receive(request as unknown as IncomingRequest)
      })
      return waits
    }
    expect(await waited('SASL')).toEqual([])
    expect(await waited('OPEN')).toEqual([1000])
  })

  test('no request reaches a handler but ApiVersions and those of the login, whatever a client sends', async () => {
    const reached = { before: new Set<string>(), after: 0 }
    for (let round = 0; round < 2000; round++) {
      const connection = { listenerName: 'SASL', trust: () => {}, drain: () => {}, warn: () => {} } as unknown as ServerConnection
      const dispatcher = new Dispatcher({ env, config } as unknown as Broker, {
        fail: error => {
          throw error
        },
        logins,
        intercept(handler, broker, request, context) {
          if (sessionOf(connection).principal.name === 'alice') reached.after++
          else reached.before.add(handler.api.name)
          const isLogin = handler.api === SaslHandshake || handler.api === SaslAuthenticate
          return isLogin ? handler.handle(broker, request, context) : handler.failed(request, { errorCode: 1, errorMessage: '' }, context)
        },
      })
      let isOpen = true
      for (let i = 0; i < 8 && isOpen; i++) {
        const frame = anyFrame()
        isOpen = await new Promise<boolean>(resolve => {
          const answered = () => resolve(true)
          const request = { connection, frame, bufferRef: undefined, releaseFrame: () => {}, respond: answered, respondNothing: answered }
          dispatcher.receive({ ...request, close: () => resolve(false) } as IncomingRequest)
        })
      }
    }
    expect([...reached.before].sort()).toEqual(['ApiVersions', 'SaslAuthenticate', 'SaslHandshake'])
    expect(reached.after).toBeGreaterThan(50)
  })
})
