// Every request that can be answered gets an answer, also when its handler fails.
import { describe, expect, test } from 'vitest'
import { ADVERTISED } from '../../src/broker/advertised.ts'
import { HANDLERS } from '../../src/broker/api-table.ts'
import type { Broker } from '../../src/broker/broker.ts'
import { Dispatcher } from '../../src/broker/dispatch.ts'
import { sessionOf } from '../../src/broker/session.ts'
import { EnvError } from '../../src/env/env.ts'
import { type IncomingRequest, Server, type ServerConnection } from '../../src/net/kafka/server.ts'
import { ApiVersions } from '../../src/protocol/api/18-api-versions.ts'
import { KafkaError, NOT_CONTROLLER } from '../../src/protocol/errors.ts'
import { decodeResponse, encodeRequest } from '../../src/protocol/message.ts'
import { AssertionError } from '../../src/util/assert.ts'
import { BufferPool, type BufferRef } from '../../src/util/buffer-pool.ts'
import { RawClient, withNode } from '../node/test-node.ts'
import { sampleOf } from '../protocol/sample-request.ts'

const PORT = 9193

/** A broker whose parts all throw this error. */
function brokenBroker(error: Error): Broker {
  const env = { logger: { log: () => undefined }, clock: { now: () => 0 }, random: { bytes: (length: number) => Buffer.alloc(length) } }
  return new Proxy({} as Broker, {
    get(_, name) {
      if (name === 'env') return env
      throw error
    },
  })
}

const connection = {
  id: 1,
  listenerName: 'PLAINTEXT',
  closed: false,
  onClose: () => () => undefined,
  warn: () => undefined,
  drain: () => undefined,
} as unknown as ServerConnection

/** At a listener without logins, they are answered without any part of the broker. */
const LOGIN_APIS: readonly string[] = ['SaslHandshake', 'SaslAuthenticate']

async function outcomeOf(
  frame: Buffer,
  broker: Broker,
  bufferRef?: BufferRef,
): Promise<{ answer?: Buffer; closed?: string; failures: Error[] }> {
  const failures: Error[] = []
  const dispatcher = new Dispatcher(broker, { fail: error => failures.push(error) })
  const outcome = await new Promise<{ answer?: Buffer; closed?: string }>(resolve => {
    const request: IncomingRequest = {
      connection,
      frame,
      bufferRef,
      releaseFrame: () => undefined,
      respond: chunks => resolve({ answer: Buffer.concat(chunks) }),
      respondNothing: () => resolve({}),
      close: reason => resolve({ closed: reason }),
    }
    dispatcher.receive(request)
  })
  return { ...outcome, failures }
}

const versions = ADVERTISED.flatMap(({ apiKey, maxVersion }) => {
  const { api } = HANDLERS.get(apiKey)!
  const { minVersion } = ADVERTISED.find(entry => entry.apiKey === apiKey)!
  const first = Math.max(minVersion, api.minVersion)
  return Array.from({ length: maxVersion - first + 1 }, (_, i) => [api.name, first + i, api] as const)
})

describe.each<[string, Error, boolean]>([
  ['an expected error', new KafkaError(NOT_CONTROLLER), false],
  ['the disk', new EnvError('EIO', 'broken'), false],
  ['a mistake', new TypeError('undefined is not a function'), false],
  ['a failed assertion', new AssertionError('1 is not 2'), true],
])('with %s behind the handler', (_, error, stops) => {
  test.each(versions)('%s v%i gets a response', async (name, version, api) => {
    const frame = Buffer.concat(encodeRequest(api, version, 7, 'c', sampleOf(api.request) as never)).subarray(4)
    const { answer, failures } = await outcomeOf(frame, brokenBroker(error))
    const decoded = decodeResponse(api, version, answer!.subarray(4))
    expect(decoded.correlationId).toBe(7)
    expect(failures).toEqual(stops && !LOGIN_APIS.includes(name) ? [error] : [])
  })
})

test('Produce with acks=0 gets its connection closed instead of a response', async () => {
  const { api } = HANDLERS.get(0)!
  const body = { ...sampleOf(api.request), acks: 0, transactionalId: null }
  const frame = Buffer.concat(encodeRequest(api, 9, 7, 'c', body as never)).subarray(4)
  expect((await outcomeOf(frame, brokenBroker(new KafkaError(NOT_CONTROLLER)))).closed).toMatch(/acks=0/)
})

test('the memory of an unreadable request is released when its connection is closed', async () => {
  const freed: Buffer[] = []
  const pool = new BufferPool({ smallestBytes: 0, maxIdleBytes: 0, poisons: false, free: bytes => freed.push(bytes) })
  const bufferRef = pool.take(1024)!
  bufferRef.bytes.fill(0)
  bufferRef.bytes.writeInt16BE(9, 2)
  expect((await outcomeOf(bufferRef.bytes, brokenBroker(new Error('not asked')), bufferRef)).closed).toBeDefined()
  expect(freed.map(bytes => bytes === bufferRef.bytes)).toEqual([true])
})

test('a session knows the listener, the user and the software of its client', async () => {
  await withNode(async ({ env, node, world }) => {
    const connections: ServerConnection[] = []
    const dispatcher = new Dispatcher(node.broker, { fail: () => undefined })
    const server = await Server.open(env, {
      listeners: [{ name: 'OUTSIDE', host: 'broker', port: PORT }],
      maxRequestBytes: 1000,
      onRequest: request => {
        connections.push(request.connection)
        dispatcher.receive(request)
      },
      mayOverlap: () => false,
    })
    const client = await RawClient.connect(world.env('client'), PORT)
    client.clientId = 'shop'
    await client.ask(ApiVersions, 3, { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2.15.0' })
    expect(sessionOf(connections[0]!)).toMatchObject({
      listenerName: 'OUTSIDE',
      principal: { type: 'User', name: 'ANONYMOUS' },
      login: undefined,
      clientId: 'shop',
      software: { name: 'librdkafka', version: '2.15.0' },
    })
    await server.close({ graceMs: 0 })
  })
})
