// Connections that do not finish their TLS handshake, over real sockets.
import { connect, type Socket } from 'node:net'
import { expect, test } from 'vitest'
import { RealClock } from '../../../../src/env/real/clock.ts'
import { silentLogger } from '../../../../src/env/real/logger.ts'
import { RealNet } from '../../../../src/env/real/net.ts'
import { slowTest } from '../../../series.ts'
import { realCertificates } from '../../contract/certificates.ts'

const { ca, server } = realCertificates()

async function withListener(
  o: { readonly maxHandshakes: number; readonly handshakeTimeoutMs: number; readonly allowsPlain?: boolean },
  use: (port: number, connectTls: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const net = new RealNet(new RealClock(), silentLogger)
  const onConnection = (socket: { handle(events: { data(): void; close(): void }): void }) => socket.handle({ data() {}, close() {} })
  const listener = await net.listen({ host: '127.0.0.1', port: 0, onConnection, tls: { keys: server, ...o } })
  const connectTls = async () => {
    const socket = await net.connect({ host: '127.0.0.1', port: listener.port, timeoutMs: 20_000, tls: { ca } })
    socket.handle({ data() {}, close() {} })
    socket.destroy()
  }
  await use(listener.port, connectTls)
  await listener.close()
}

/** Opens connections that send nothing. */
function silent(port: number, count: number): Promise<{ readonly sockets: Socket[]; readonly closed: Promise<void>[] }> {
  const sockets = Array.from({ length: count }, () => connect(port, '127.0.0.1'))
  const closed = sockets.map(socket => new Promise<void>(resolve => void socket.on('error', () => {}).once('close', () => resolve())))
  return Promise.all(sockets.map(socket => new Promise(resolve => socket.once('connect', resolve)))).then(() => ({ sockets, closed }))
}

slowTest('a client is served although silent connections use up all handshakes', () =>
  withListener({ maxHandshakes: 2, handshakeTimeoutMs: 60_000 }, async (port, connectTls) => {
    const { closed } = await silent(port, 5)
    await connectTls()
    await Promise.all(closed.slice(0, 2))
  }),
)

slowTest('handshakes of silent connections end one after another, so that a new client never waits for many', () =>
  withListener({ maxHandshakes: 20, handshakeTimeoutMs: 60_000 }, async port => {
    const { sockets, closed } = await silent(port, 40)
    await Promise.race(closed)
    expect(sockets.filter(({ destroyed }) => destroyed)).toHaveLength(1)
    for (const socket of sockets) socket.destroy()
  }),
)

test('beyond the connections that may wait, the oldest are closed', () =>
  withListener({ maxHandshakes: 1, handshakeTimeoutMs: 60_000 }, async port => {
    const { sockets, closed } = await silent(port, 20)
    // One has begun its handshake, and sixteen wait.
    await Promise.all(closed.slice(1, 4))
    expect(sockets.slice(4).some(({ destroyed }) => destroyed)).toBe(false)
    for (const socket of sockets) socket.destroy()
  }))

test('where a handshake is not necessary, the oldest of too many silent connections are closed', () =>
  withListener({ maxHandshakes: 2, handshakeTimeoutMs: 60_000, allowsPlain: true }, async (port, connectTls) => {
    const { closed } = await silent(port, 5)
    await Promise.all(closed.slice(0, 3))
    await connectTls()
  }))

test('when the listener closes, so do the connections that have not finished their handshake', async () => {
  let closed: Promise<void>[] = []
  await withListener({ maxHandshakes: 1, handshakeTimeoutMs: 60_000 }, async port => {
    closed = (await silent(port, 3)).closed
    // The listener has accepted them when a later connection is answered.
    await new Promise(resolve => setImmediate(resolve))
  })
  await Promise.all(closed)
})
