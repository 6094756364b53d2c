// Limits that all connections share: their number, the memory for requests, and the time of the one thread.
import { describe, expect, test } from 'vitest'
import { clientLimits } from '../../../src/broker/limits/client-limits.ts'
import { ConfigError, parseConfig } from '../../../src/config/config.ts'
import type { Env, ListenOptions } from '../../../src/env/env.ts'
import { ConnectionCounts, NO_LIMITS } from '../../../src/net/kafka/connection-limits.ts'
import { type IncomingRequest, Server, type ServerOptions } from '../../../src/net/kafka/server.ts'
import { frameOf, HandWorld } from '../fake-world.ts'

const KIB = 1024
const MIB = 1024 * KIB

async function open(options: Partial<ServerOptions> = {}) {
  const world = new HandWorld()
  const handled: IncomingRequest[] = []
  const server = await Server.open(world.env, {
    listeners: [{ name: 'CLIENT', host: '127.0.0.1', port: 0 }],
    maxRequestBytes: 100 * MIB,
    onRequest: request => handled.push(request),
    mayOverlap: () => true,
    ...options,
  })
  const reasons = () => world.log.filter(line => line.event === 'closed connection').map(line => line.fields['reason'])
  return { world, server, handled, reasons }
}

/** The first `sent` bytes of a frame with this size. */
function begun(frameBytes: number, sent: number): Buffer {
  const bytes = Buffer.alloc(4 + sent)
  bytes.writeInt32BE(frameBytes)
  return bytes
}

describe('connections', () => {
  test('are counted by listener and by address until they close', () => {
    const counts = new ConnectionCounts()
    const limits = { maxConnections: 4, maxPerListener: new Map([['A', 2]]), maxPerIp: 2, perIpOverrides: new Map([['10.0.0.1', 3]]) }
    counts.opened('A', '10.0.0.1')
    counts.opened('A', '10.0.0.1')
    expect(counts.reached('A', '10.0.0.2', limits)?.reason).toMatch('listener A')
    expect(counts.reached('B', '10.0.0.1', limits)).toBeUndefined()
    counts.opened('B', '10.0.0.1')
    expect(counts.reached('B', '10.0.0.1', limits)?.reason).toMatch('for 10.0.0.1')
    counts.opened('B', '10.0.0.2')
    expect(counts.reached('B', '10.0.0.3', limits)?.reason).toMatch('4 connections')
    counts.closed('A', '10.0.0.1')
    expect(counts.reached('A', '10.0.0.1', limits)).toBeUndefined()
    expect(counts.reached('B', '10.0.0.2', { ...limits, maxPerIp: 1 })?.reason).toMatch('for 10.0.0.2')
  })

  test.each([
    ['the node', { maxConnections: 3 }],
    ['the listener', { maxPerListener: new Map([['CLIENT', 3]]) }],
    ['the address', { maxPerIp: 3 }],
  ])('without a login give way to new ones when the places of %s run out, the oldest first', async (_place, limit) => {
    const maxBytesBeforeLogin = () => 16 * KIB
    const { world, handled, server, reasons } = await open({ limits: () => ({ ...NO_LIMITS, ...limit }), maxBytesBeforeLogin })
    const [user, idle] = [world.accept(), world.accept()]
    user.deliver(frameOf('login'))
    handled[0]!.connection.trust()
    const clients = [user, idle, ...[0, 1, 2, 3].map(() => world.accept())]
    expect(clients.map(({ destroyed }) => destroyed)).toEqual([false, true, true, true, false, false])
    for (const gone of clients.slice(1, 4)) gone.close()
    expect(server.connectionCount).toBe(3)
    expect(new Set(reasons())).toEqual(new Set(['the client had not logged in, and another client needed its connection slot']))

    // Users do not give way to clients without a login.
    for (const request of [4, 5]) {
      clients[request]!.deliver(frameOf('login'))
      handled.at(-1)!.connection.trust()
    }
    expect(world.accept().destroyed).toBe(true)
    expect(clients.slice(4).some(({ destroyed }) => destroyed)).toBe(false)
  })

  test('count for the quota of their address before a TLS handshake, and once', async () => {
    const asked: string[] = []
    const mayConnect = (address: string) => asked.push(address) < 3
    const listeners = ['PLAIN', 'TLS'].map(name => ({
      name,
      host: '127.0.0.1',
      port: 0,
      ...(name === 'TLS' && { tls: { cert: '', key: '' } }),
    }))
    const { world } = await open({ mayConnect, listeners })
    const { mayBegin } = world.listening[1]!.tls!
    expect(mayBegin!('10.0.0.1')).toBe(true)
    expect(world.accept(1).destroyed).toBe(false)
    expect(world.accept(0).destroyed).toBe(false)
    expect([mayBegin!('10.0.0.1'), world.accept(0).destroyed]).toEqual([false, true])
    expect(asked).toHaveLength(4)
  })

  test('that have not finished a TLS handshake take at most a tenth of the file descriptors', async () => {
    const { env } = new HandWorld()
    const handshakes: (number | undefined)[] = []
    for (const maxFiles of [1024, 4096, 1_000_000]) {
      const listen = async ({ tls }: ListenOptions) => {
        handshakes.push(tls?.maxHandshakes)
        return { host: '127.0.0.1', port: 1, close: async () => {} }
      }
      const server = await Server.open({ ...env, net: { maxFiles, listen, connect: env.net.connect } } as Env, {
        listeners: [{ name: 'CLIENT', host: '127.0.0.1', port: 0, tls: { cert: '', key: '' } }],
        maxRequestBytes: MIB,
        onRequest: () => {},
        mayOverlap: () => true,
      })
      await server.close({ graceMs: 0 })
    }
    // While one handshake is in progress, sixteen connections wait.
    expect(handshakes).toEqual([7, 25, 256])
  })

  test('the limits follow the configuration, and leave half of the file descriptors for files', () => {
    let config = parseConfig({
      'max.connections.per.ip': '7',
      'max.connections.per.ip.overrides': '10.0.0.1:9, [::1]:3',
      'listener.name.client.max.connections': '5',
    })
    const limits = clientLimits({ config: () => config, listeners: [{ name: 'CLIENT' }, { name: 'OTHER' }], maxFiles: 1001 })
    expect(limits()).toEqual({
      maxConnections: 500,
      maxPerListener: new Map([['CLIENT', 5]]),
      maxPerIp: 7,
      perIpOverrides: new Map([
        ['10.0.0.1', 9],
        ['::1', 3],
      ]),
    })
    config = parseConfig({ 'max.connections': '20' })
    expect(limits()).toMatchObject({ maxConnections: 20, maxPerIp: 2_147_483_647 })
  })

  test.each(['10.0.0.1', '10.0.0.1:', 'a:-1', 'a:x'])('overrides of %j are refused', text => {
    expect(() => parseConfig({ 'max.connections.per.ip.overrides': text })).toThrow(ConfigError)
  })
})

describe('memory for requests', () => {
  test('connections that hold much are paused until enough is released; small requests of others go on', async () => {
    const { world, handled, server } = await open({ maxQueuedBytes: 4 * MIB })
    const big = [0, 1, 2, 3].map(() => world.accept())
    const small = world.accept()
    for (const client of big) client.deliver(frameOf(Buffer.alloc(MIB)))
    expect(server.queuedBytes).toBe(4 * MIB)
    expect(big.map(({ paused }) => paused)).toEqual([true, true, true, true])
    small.deliver(frameOf('A'))
    expect(small.paused).toBe(false)
    expect(handled).toHaveLength(5)
    for (const request of handled.splice(0)) request.respondNothing()
    expect(server.queuedBytes).toBe(0)
    expect(big.some(({ paused }) => paused)).toBe(false)
  })

  test('a connection whose frame does not fit the budget waits with its first bytes, and resumes when there is space', async () => {
    const { world, handled, server } = await open({ maxQueuedBytes: MIB })
    const clients = Array.from({ length: 6 }, () => world.accept())
    for (const client of clients) client.deliver(begun(240 * KIB, 20 * KIB))
    expect(clients.map(({ paused }) => paused)).toEqual([false, false, false, false, true, true])
    expect(server.queuedBytes).toBe(4 * 240 * KIB + 2 * 20 * KIB)
    clients[1]!.deliver(Buffer.alloc(220 * KIB))
    expect(handled).toHaveLength(1)
    expect(clients[4]!.paused).toBe(true)
    handled.shift()!.respondNothing()
    expect(clients.map(({ paused }) => paused)).toEqual([false, false, false, false, false, true])
    for (const client of [clients[0]!, clients[2]!, clients[3]!, clients[4]!]) client.deliver(Buffer.alloc(220 * KIB))
    for (const request of handled.splice(0)) request.respondNothing()
    clients[5]!.deliver(Buffer.alloc(220 * KIB))
    for (const request of handled.splice(0)) request.respondNothing()
    expect(server.queuedBytes).toBe(0)
    expect(clients.some(({ paused, destroyed }) => paused || destroyed)).toBe(false)
  })

  test('two hundred connections that send a megabyte each stay open, and the budget is not exceeded', async () => {
    const { world, handled, server } = await open({ maxQueuedBytes: 24 * MIB })
    const clients = Array.from({ length: 200 }, () => ({ socket: world.accept(), left: MIB - 16 * KIB }))
    for (const { socket } of clients) socket.deliver(begun(MIB, 16 * KIB))
    let most = 0
    let answered = 0
    // A round reads about a megabyte at most.
    for (let round = 0; round < 1000 && answered < 200; round++) {
      for (const client of clients) {
        if (client.socket.paused || client.left === 0) continue
        const bytes = Math.min(client.left, 256 * KIB)
        client.left -= bytes
        client.socket.deliver(Buffer.alloc(bytes))
      }
      world.clock.runTurns()
      most = Math.max(most, server.queuedBytes)
      answered += handled.length
      for (const request of handled.splice(0)) request.respondNothing()
    }
    expect(answered).toBe(200)
    expect(clients.some(({ socket }) => socket.destroyed)).toBe(false)
    expect(most).toBeLessThanOrEqual(24 * MIB + 200 * 16 * KIB)
  })

  test('a frame above a quarter of the budget counts separately, and only one is admitted at a time', async () => {
    const { world, handled } = await open({ maxQueuedBytes: MIB })
    const [first, second, small] = [world.accept(), world.accept(), world.accept()]
    first.deliver(begun(2 * MIB, 400 * KIB))
    second.deliver(begun(2 * MIB, 70 * KIB))
    expect([first.paused, second.paused]).toEqual([false, true])
    small.deliver(frameOf(Buffer.alloc(200 * KIB)))
    expect([handled.length, small.paused]).toEqual([1, false])
    first.deliver(Buffer.concat([Buffer.alloc(2 * MIB - 400 * KIB), begun(2 * MIB, 100 * KIB)]))
    expect([first.paused, second.paused]).toEqual([true, true])
    handled[1]!.respondNothing()
    expect([first.paused, second.paused]).toEqual([true, false])
  })

  test('an admitted connection that sends too little loses its reservation, and asks again', async () => {
    const { world, handled, server } = await open({ maxQueuedBytes: MIB })
    const [stalled, other, third] = [world.accept(), world.accept(), world.accept()]
    for (const client of [stalled, other]) client.deliver(begun(240 * KIB, 20 * KIB))
    const rest = [world.accept(), world.accept()]
    for (const client of rest) client.deliver(begun(240 * KIB, 20 * KIB))
    third.deliver(begun(240 * KIB, 20 * KIB))
    expect(third.paused).toBe(true)
    for (let i = 0; i < 3; i++) {
      world.clock.advance(1000)
      for (const client of [other, ...rest]) client.deliver(Buffer.alloc(20 * KIB))
    }
    expect([stalled.destroyed, third.paused]).toEqual([false, false])
    expect(server.queuedBytes).toBe(4 * 240 * KIB + 20 * KIB)
    stalled.deliver(Buffer.alloc(20 * KIB))
    expect(stalled.paused).toBe(true)
    third.deliver(Buffer.alloc(220 * KIB))
    handled[0]!.respondNothing()
    expect(stalled.paused).toBe(false)
    stalled.deliver(Buffer.alloc(200 * KIB))
    expect(handled).toHaveLength(2)
  })

  test('a stalled huge frame ends its connection when others wait for its place, not before', async () => {
    const { world, reasons } = await open({ maxQueuedBytes: MIB })
    const [stalled, waiting] = [world.accept(), world.accept()]
    stalled.deliver(begun(2 * MIB, 400 * KIB))
    world.clock.advance(10_000)
    expect(stalled.destroyed).toBe(false)
    waiting.deliver(begun(2 * MIB, 70 * KIB))
    world.clock.advance(8000)
    expect([stalled.destroyed, waiting.destroyed, waiting.paused]).toEqual([true, false, false])
    stalled.close()
    expect(reasons()).toEqual(['the client sent its request too slowly while other clients waited for memory'])
  })

  test('a huge frame that has waited gets the memory of the one before it', async () => {
    const { world, handled } = await open({ maxQueuedBytes: 8 * MIB })
    const [first, second] = [world.accept(), world.accept()]
    first.deliver(begun(7 * MIB, 20 * KIB))
    second.deliver(begun(7 * MIB, 20 * KIB))
    first.deliver(Buffer.alloc(7 * MIB - 20 * KIB))
    const { buffer } = handled[0]!.frame
    handled[0]!.bufferRef!.release()
    handled[0]!.respondNothing()
    second.deliver(Buffer.alloc(7 * MIB - 20 * KIB))
    expect(handled[1]!.frame.buffer === buffer).toBe(true)
  })

  test('an announced frame reserves no memory until 8 KB of it have arrived', async () => {
    const { world } = await open({ maxQueuedBytes: MIB })
    const idle = Array.from({ length: 50 }, () => world.accept())
    for (const client of idle) client.deliver(begun(2 * MIB, 100))
    const writer = world.accept()
    writer.deliver(begun(2 * MIB, 20 * KIB))
    expect(writer.paused).toBe(false)
  })

  test('the memory into which a socket reads is not used for another request until that socket has closed', async () => {
    const { world, handled } = await open({ idleTimeoutMs: 1000 })
    const silent = world.accept()
    silent.deliver(begun(100 * KIB, 8 * KIB))
    const space = silent.space()!
    expect(space.length).toBe(92 * KIB)
    for (let second = 0; second < 60 && !silent.destroyed; second++) world.clock.advance(1000)
    expect([silent.destroyed, silent.closed]).toEqual([true, false])
    const body = Buffer.alloc(100 * KIB, 7)
    world.accept().deliver(frameOf(body))
    space.fill(9)
    expect(handled[0]!.frame.equals(body)).toBe(true)
  })

  test('a connection that is paused by its own limits is neither preferred nor closed', async () => {
    const { world, handled } = await open({ maxQueuedBytes: 2 * MIB, maxInFlightBytes: 300 * KIB })
    const [full, second] = [world.accept(), world.accept()]
    full.deliver(Buffer.concat([frameOf(Buffer.alloc(300 * KIB)), begun(MIB, 100 * KIB)]))
    second.deliver(begun(1200 * KIB, 800 * KIB))
    expect([full.paused, second.paused]).toEqual([true, true])
    for (let tick = 0; tick < 6; tick++) {
      world.clock.advance(250)
      second.deliver(Buffer.alloc(20 * KIB))
    }
    expect([full.destroyed, second.destroyed]).toEqual([false, false])
    handled[0]!.respondNothing()
    world.clock.advance(250)
    expect(full.paused).toBe(false)
  })

  test('beyond twice the budget, the connection that has waited longest within a frame is closed', async () => {
    const { world, server } = await open({ maxQueuedBytes: MIB })
    const clients = Array.from({ length: 200 }, () => world.accept())
    for (const client of clients) client.deliver(begun(15 * KIB, 12 * KIB))
    expect(server.queuedBytes).toBeLessThan(2.1 * MIB)
    expect(clients[0]!.destroyed).toBe(true)
    expect(clients.at(-1)!.destroyed).toBe(false)
  })

  test('a request whose frame was released no longer counts, although it is not answered', async () => {
    const { world, server, handled } = await open({ maxQueuedBytes: MIB })
    const client = world.accept()
    client.deliver(frameOf(Buffer.alloc(900 * KIB)))
    expect(client.paused).toBe(true)
    handled[0]!.releaseFrame()
    expect(server.queuedBytes).toBe(0)
    expect(client.paused).toBe(false)
    handled[0]!.respond([Buffer.from('late')])
    expect(String(client.taken())).toBe('late')
  })

  test('a stalled frame ends its connection; a slow one that makes progress does not', async () => {
    const { world, reasons } = await open()
    const [stalled, slow] = [world.accept(), world.accept()]
    stalled.deliver(begun(100 * MIB, 10))
    slow.deliver(begun(100 * KIB, 10))
    for (let i = 0; i < 4; i++) {
      world.clock.advance(15_000)
      if (!stalled.destroyed) stalled.deliver(Buffer.alloc(10))
      slow.deliver(Buffer.alloc(5000))
    }
    expect([stalled.destroyed, slow.destroyed]).toEqual([true, false])
    stalled.close()
    expect(reasons()).toEqual(['the client stopped sending in the middle of a request'])
  })

  test('a closed connection releases all its memory', async () => {
    const { world, server, handled } = await open({ maxQueuedBytes: MIB })
    const [whole, partial] = [world.accept(), world.accept()]
    whole.deliver(frameOf(Buffer.alloc(500 * KIB)))
    partial.deliver(begun(MIB, 100 * KIB))
    whole.close()
    partial.close()
    expect(server.queuedBytes).toBe(0)
    handled[0]!.releaseFrame()
    handled[0]!.respond([Buffer.from('late')])
    expect(server.queuedBytes).toBe(0)
  })
})

describe('answers', () => {
  test('a client that reads a response, however slowly, is not idle; one that reads nothing is', async () => {
    const { world, handled } = await open({ idleTimeoutMs: 1000, mayOverlap: () => false })
    const [slow, deaf] = [world.accept(), world.accept()]
    for (const client of [slow, deaf]) {
      client.highWaterBytes = 100
      client.deliver(frameOf('A'))
    }
    for (const request of handled) request.respond([Buffer.alloc(50_000)])
    for (let i = 0; i < 5; i++) {
      slow.bufferedBytes -= 1000
      world.clock.advance(900)
    }
    expect([slow.destroyed, deaf.destroyed]).toEqual([false, true])
  })

  test('while unread responses use much memory, a client that reads nothing is disconnected', async () => {
    const { world, handled } = await open({ mayOverlap: () => false })
    const clients = [world.accept(), world.accept()]
    for (const client of clients) {
      client.highWaterBytes = 100
      client.deliver(frameOf('A'))
    }
    for (const request of handled) request.respond([Buffer.alloc(10 * MIB)])
    world.clock.advance(15_000)
    clients[0]!.bufferedBytes -= 1
    world.clock.advance(15_000)
    expect(clients.map(({ destroyed }) => destroyed)).toEqual([false, true])
  })
})

describe('time', () => {
  test('connections that use much time take turns, with pauses for the others, and a round of the event loop is limited', async () => {
    const order: string[] = []
    const { world } = await open({
      onRequest: request => {
        const name = String(request.frame)
        order.push(name)
        if (name.startsWith('slow')) world.clock.advance(20)
        request.respondNothing()
      },
    })
    const [a, b, quick] = [world.accept(), world.accept(), world.accept()]
    a.deliver(Buffer.concat([frameOf('slow a1'), frameOf('slow a2')]))
    b.deliver(Buffer.concat([frameOf('slow b1'), frameOf('slow b2')]))
    quick.deliver(frameOf('quick'))
    expect(order).toEqual(['slow a1'])
    world.clock.goRound()
    expect(order.slice(0, 3)).toEqual(['slow a1', 'quick', 'slow b1'])
    expect(order).not.toContain('slow b2')
    world.clock.advance(500)
    expect(order.filter(name => name.startsWith('slow'))).toHaveLength(4)
  })

  test('heavy requests run one after another, and one that waits for something does not block the others', async () => {
    const { world, handled } = await open({ isHeavy: frame => frame[0] === 0x48, mayOverlap: () => false })
    const clients = [world.accept(), world.accept(), world.accept()]
    for (const client of clients) client.deliver(frameOf('H'))
    expect(handled).toHaveLength(1)
    const light = world.accept()
    light.deliver(frameOf('A'))
    expect(handled).toHaveLength(2)
    handled[0]!.respondNothing()
    world.clock.advance(100)
    expect(handled).toHaveLength(3)
    world.clock.advance(1200)
    expect(handled).toHaveLength(4)
  })
})

test('without limits every connection is accepted', () => {
  expect(new ConnectionCounts().reached('A', '10.0.0.1', NO_LIMITS)).toBeUndefined()
})
