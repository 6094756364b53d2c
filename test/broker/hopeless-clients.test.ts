// Clients with a configuration that can never succeed. The log warns once, with the client's address and what to change.
import { expect, test } from 'vitest'
import type { Broker } from '../../src/broker/broker.ts'
import { Dispatcher, mayOverlap } from '../../src/broker/dispatch.ts'
import { reasonOf } from '../../src/env/real/tls/keys.ts'
import { ClientWarnings } from '../../src/net/kafka/client-warnings.ts'
import { Server } from '../../src/net/kafka/server.ts'
import { frameOf, HandWorld } from '../net/fake-world.ts'

async function open() {
  const world = new HandWorld()
  const fail = (error: Error) => {
    throw error
  }
  const dispatcher = new Dispatcher({ env: world.env } as Broker, { fail })
  await Server.open(world.env, {
    listeners: [{ name: 'PLAINTEXT', host: '127.0.0.1', port: 9092 }],
    maxRequestBytes: 100 * 1024 * 1024,
    onRequest: request => dispatcher.receive(request),
    mayOverlap,
  })
  const warnings = () => world.log.filter(({ level }) => level === 'warn')
  const send = (bytes: Uint8Array) => {
    const client = world.accept()
    client.deliver(bytes)
    expect(client.ended).toBe(true)
    client.close()
  }
  return { world, warnings, send }
}

const request = (apiKey: number, apiVersion: number) => frameOf(Uint8Array.of(0, apiKey, 0, apiVersion, 0, 0, 0, 1, 0xff, 0xff, 0, 0))

test.each<[string, Buffer, string, string]>([
  ['TLS', Buffer.from('16030100f1010000ed0303', 'hex'), 'the client uses TLS', 'security.protocol=PLAINTEXT'],
  ['HTTP', Buffer.from('GET /\x1b[2J HTTP/1.1\r\n\r\n'), 'the client uses HTTP', 'health check'],
  ['Produce v2', request(0, 2), 'Produce v2 is not served, only v3 to v13', 'update the client'],
  [
    'a login',
    Buffer.concat([frameOf(Uint8Array.of(0, 17, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0, 1, 0x61))]),
    'does not use SASL',
    'security.protocol=PLAINTEXT',
  ],
])('%s causes a warning with the client and what to change', async (_, bytes, reason, advice) => {
  const { warnings, send } = await open()
  send(bytes)
  const [warning, ...others] = warnings()
  expect(others).toEqual([])
  expect(warning).toMatchObject({
    event: 'refused a client that cannot succeed',
    fields: { listener: 'PLAINTEXT', client: '10.0.0.9:40001' },
  })
  expect(warning!.fields['reason']).toContain(reason)
  expect(warning!.fields['advice']).toContain(advice)
  // The log contains nothing that the client sent.
  expect(JSON.stringify(warning)).not.toContain('2J')
})

test.each([
  ['ERR_SSL_WRONG_VERSION_NUMBER', 'security.protocol=SSL'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'the client rejected this node'],
  ['ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE', 'the client rejected this node'],
  ['ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN', 'the client rejected this node'],
  ['ERR_SSL_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE', 'the client rejected this node'],
  ['ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED', 'renew the certificate of this listener'],
  ['ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_EXPIRED', 'renew the certificate of this listener'],
  ['ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE', 'the client rejected this node'],
  ['ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE', 'requires a client certificate'],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'ssl.truststore.location'],
  ['CERT_HAS_EXPIRED', 'ssl.truststore.location'],
  ['ERR_SSL_UNSUPPORTED_PROTOCOL', 'ssl.enabled.protocols'],
])('the advice after a failed handshake fits its cause: %s', (code, advice) => {
  const { env, log } = new HandWorld()
  new ClientWarnings(env).handshakeFailed('SSL', '10.0.0.9', reasonOf({ code }))
  expect(log.map(({ fields }) => fields['advice'])).toEqual([expect.stringContaining(advice)])
})

test('a client that keeps trying causes one warning in ten minutes, with the number of suppressed ones', async () => {
  const { world, warnings, send } = await open()
  for (let i = 0; i < 1000; i++) send(Buffer.from('GET / HTTP/1.1\r\n\r\n'))
  expect(warnings()).toHaveLength(1)
  world.clock.advance(10 * 60_000)
  send(Buffer.from('GET / HTTP/1.1\r\n\r\n'))
  expect(warnings()[1]!.fields).toMatchObject({ notTold: 999 })
})

test('bytes that look like TLS later in a connection close it without a warning', async () => {
  const { warnings, send } = await open()
  send(Buffer.concat([request(18, 99), Buffer.from('16030100f1010000ed0303', 'hex')]))
  expect(warnings()).toEqual([])
})
