// An answer to HTTP/1.0 has no chunks, so only a reset of the connection can say that it broke off.
import { once } from 'node:events'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { describe, expect, test } from 'vitest'
import type { HttpHandler } from '../../../src/env/http.ts'
import { connectionServerOf } from '../../../src/env/real/http/connection-server.ts'
import { LazyPort } from '../../../src/env/real/http/port.ts'
import { serveHttp } from '../../../src/env/real/http/server.ts'
import { certify, makeAuthority } from '../../../src/env/real/tls/authority.ts'

const ADDRESS = { host: '127.0.0.1', port: 0 }
const authority = makeAuthority({ name: 'test', now: Date.now(), days: 1 })
const keys = certify(authority, { name: 'test', names: [ADDRESS.host], now: Date.now(), days: 1 })

async function serve(kind: string, handler: HttpHandler): Promise<{ readonly port: number; close(): Promise<void> }> {
  if (kind === 'a server') return serveHttp(handler, ADDRESS)
  const port = await LazyPort.open(ADDRESS)
  port.serve(async () => connectionServerOf(handler, kind.endsWith('TLS') ? () => keys : undefined))
  return { port: port.address.port, close: () => port.close() }
}

describe.each(['a server', 'a lazy port', 'a lazy port with TLS'])('%s', kind => {
  test.each([
    ['is whole', 'end'],
    ['fails', 'ECONNRESET'],
    ['is ended by the close of the server', 'ECONNRESET'],
  ])('a stream that %s ends with %s', async (how, expected) => {
    let goOn = () => {}
    const received = new Promise<void>(resolve => {
      goOn = resolve
    })
    async function* stream() {
      yield 'first'
      await received
      if (how === 'fails') throw new Error('broken')
    }
    const server = await serve(kind, async () => ({ status: 200, headers: {}, body: '', stream: stream() }))
    const address = { ...ADDRESS, port: server.port }
    const socket = kind.endsWith('TLS') ? connectTls({ ...address, ca: authority.cert }) : connect(address)
    socket.write('GET / HTTP/1.0\r\n\r\n')
    socket.on('data', chunk => String(chunk).includes('first') && (how.includes('close') ? server.close() : goOn()))
    const end = await once(socket, 'end').then(
      () => 'end',
      error => error.code,
    )
    await server.close()
    expect(end).toBe(expected)
  })
})

test.each([
  ['has that size', 6, 'abcdef'],
  ['is shorter', 7, 'broken'],
  ['is longer', 3, 'broken'],
])('a measured stream is whole only if it has its size: it %s', async (_, sizeBytes, expected) => {
  const server = await serveHttp(
    async () => ({ status: 200, headers: {}, body: '', stream: ['abc', 'def'], measure: async () => sizeBytes }),
    ADDRESS,
  )
  const socket = connect({ ...ADDRESS, port: server.port })
  socket.write('GET / HTTP/1.0\r\n\r\n')
  let text = ''
  socket.on('data', chunk => (text += chunk)).on('error', () => {})
  await new Promise(resolve => socket.once('close', resolve))
  await server.close()
  const [head, body = ''] = text.split('\r\n\r\n')
  expect(body.length === sizeBytes && head!.includes(`content-length: ${sizeBytes}`) ? body : 'broken').toBe(expected)
})
