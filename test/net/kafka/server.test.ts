import { describe, expect, test } from 'vitest'
import { EnvError } from '../../../src/env/env.ts'
import { NO_LIMITS } from '../../../src/net/kafka/connection-limits.ts'
import { type IncomingRequest, Server, type ServerOptions } from '../../../src/net/kafka/server.ts'
import { ProtocolError } from '../../../src/protocol/errors.ts'
import { frameOf, HandWorld, seeded, settle } from '../fake-world.ts'

/** Requests whose body begins with P may overlap. `handled` contains the requests passed to the handler, in order. */
async function open(options: Partial<ServerOptions> = {}) {
  const world = new HandWorld()
  const handled: IncomingRequest[] = []
  const server = await Server.open(world.env, {
    listeners: [{ name: 'CLIENT', host: '127.0.0.1', port: 0 }],
    maxRequestBytes: 1 << 20,
    onRequest: request => handled.push(request),
    mayOverlap: frame => frame[0] === 0x50,
    ...options,
  })
  const bodies = () => handled.map(request => String(request.frame))
  const answer = (i: number, text = `re:${handled[i]!.frame}`) => handled[i]!.respond([Buffer.from(text)])
  const closings = () => world.log.filter(line => line.event === 'closed connection').map(line => line.fields['reason'])
  return { world, server, handled, bodies, answer, closings }
}

const send = (...bodies: string[]) => Buffer.concat(bodies.map(frameOf))

describe('order', () => {
  test('a request starts when the one before it is answered, and responses leave in request order', async () => {
    const { world, bodies, answer } = await open()
    const client = world.accept()
    client.deliver(send('A', 'B', 'C'))
    expect(bodies()).toEqual(['A'])
    answer(0)
    expect(bodies()).toEqual(['A', 'B'])
    answer(1)
    answer(2)
    expect(String(client.taken())).toBe('re:Are:Bre:C')
  })

  test('consecutive requests that may overlap run together; the next one of another kind waits for all of them', async () => {
    const { world, bodies, answer } = await open()
    const client = world.accept()
    client.deliver(send('P1', 'P2', 'P3', 'F', 'P4'))
    expect(bodies()).toEqual(['P1', 'P2', 'P3'])
    answer(2)
    answer(1)
    expect(String(client.taken())).toBe('')
    answer(0)
    expect(String(client.taken())).toBe('re:P1re:P2re:P3')
    expect(bodies()).toEqual(['P1', 'P2', 'P3', 'F'])
    answer(3)
    expect(bodies().at(-1)).toBe('P4')
  })

  test('a request that gives way lets later ones join those before it, and starts when it is the oldest', async () => {
    const { world, bodies, answer } = await open({ givesWay: frame => frame[0] === 0x4d })
    const client = world.accept()
    client.deliver(send('M0', 'P1', 'M1', 'M2', 'P2', 'M3', 'F', 'P3'))
    expect(bodies()).toEqual(['M0'])
    answer(0)
    expect(bodies()).toEqual(['M0', 'P1', 'P2'])
    answer(2)
    answer(1)
    expect(bodies()).toEqual(['M0', 'P1', 'P2', 'M1'])
    for (let i = 3; i < 8; i++) {
      expect(bodies()).toHaveLength(i + 1)
      answer(i)
    }
    expect(String(client.taken())).toBe('re:M0re:P1re:M1re:M2re:P2re:M3re:Fre:P3')
  })

  test('64 requests of a connection run together, and the next one starts when the oldest is answered', async () => {
    const { world, handled, answer } = await open()
    world.accept().deliver(send(...Array.from({ length: 100 }, (_, i) => `P${i}`)))
    expect(handled).toHaveLength(64)
    answer(0)
    expect(handled).toHaveLength(65)
    for (let i = 1; i < 100; i++) answer(i)
    expect(handled).toHaveLength(100)
  })

  test('a request without a response does not delay the others', async () => {
    const { world, handled, answer } = await open()
    const client = world.accept()
    client.deliver(send('P1', 'P2', 'B'))
    handled[0]!.respondNothing()
    answer(1)
    answer(2)
    expect(String(client.taken())).toBe('re:P2re:B')
  })

  test('thousands of requests answered at once in one chunk do not deepen the stack', async () => {
    const { world } = await open({ onRequest: request => request.respond([request.frame]) })
    const client = world.accept()
    client.deliver(send(...Array.from({ length: 20_000 }, (_, i) => String(i % 10))))
    expect(client.taken().length).toBe(20_000)
  })

  test.each([1, 2, 3, 4, 5, 6])(
    'each client gets its responses in order, wherever streams are cut and in whatever order requests finish (seed %i)',
    async seed => {
      const random = seeded(seed)
      const { world, handled } = await open({ maxInFlightRequests: 4 })
      const clients = Array.from({ length: 3 }, (_, c) => ({
        socket: world.accept(),
        bytes: send(...Array.from({ length: 30 }, (_, i) => `${random(2) === 0 ? 'P' : 'Q'}${c}-${i};`)),
        got: '',
        expected: '',
      }))
      for (const client of clients) client.expected = String(client.bytes).replace(/[^PQ0-9;-]/g, '')
      const answered = new Set<IncomingRequest>()
      for (let step = 0; step < 20_000; step++) {
        const client = clients[random(3)]!
        if (random(2) === 0 && client.bytes.length > 0 && !client.socket.paused) {
          const size = 1 + random(20)
          client.socket.deliver(client.bytes.subarray(0, size))
          client.bytes = client.bytes.subarray(size)
        }
        const open = handled.filter(request => !answered.has(request))
        if (open.length > 0 && random(2) === 0) {
          const request = open[random(open.length)]!
          answered.add(request)
          request.respond([request.frame])
        }
        client.got += String(client.socket.taken())
      }
      for (const client of clients) expect(client.got).toBe(client.expected)
    },
  )
})

describe('backpressure', () => {
  test('reading stops while too many requests are in flight and resumes at half', async () => {
    const { world, answer } = await open({ maxInFlightRequests: 4 })
    const client = world.accept()
    client.deliver(send('A', 'B', 'C'))
    expect(client.paused).toBe(false)
    client.deliver(send('D'))
    expect(client.paused).toBe(true)
    answer(0)
    expect(client.paused).toBe(true)
    answer(1)
    expect(client.paused).toBe(false)
  })

  test('reading stops while too many request bytes are in flight', async () => {
    const { world, answer } = await open({ maxInFlightBytes: 1000 })
    const client = world.accept()
    client.deliver(send('x'.repeat(999)))
    expect(client.paused).toBe(false)
    client.deliver(send('y'))
    expect(client.paused).toBe(true)
    answer(0, 'done')
    expect(client.paused).toBe(false)
  })

  test('no further request is started for a client that reads no responses', async () => {
    const { world, bodies, answer } = await open()
    const client = world.accept()
    client.highWaterBytes = 100
    client.deliver(send('A', 'B', 'C'))
    answer(0, 'a'.repeat(500))
    expect(bodies()).toEqual(['A'])
    expect(client.paused).toBe(true)
    expect(client.taken().length).toBe(500)
    expect(client.paused).toBe(false)
    expect(bodies()).toEqual(['A', 'B'])
  })

  test('unread responses are counted until they are read, and their connection counts as idle although requests wait', async () => {
    const { world, server, answer } = await open({ idleTimeoutMs: 1000 })
    const [slow, never] = [world.accept(), world.accept()]
    slow.highWaterBytes = never.highWaterBytes = 100
    slow.deliver(send('A'))
    answer(0, 'a'.repeat(90))
    expect(server.unsentBytes).toBe(0)
    slow.deliver(send('B'))
    answer(1, 'b'.repeat(60))
    never.deliver(send('C', 'D'))
    answer(2, 'c'.repeat(500))
    expect(server.unsentBytes).toBe(650)
    slow.taken()
    expect(server.unsentBytes).toBe(500)
    world.clock.advance(1000)
    expect(never.destroyed).toBe(true)
    never.close()
    expect(server.unsentBytes).toBe(0)
  })

  test('a client that waits because of its quota is not idle, however long it waits', async () => {
    const { world, server, handled } = await open({ idleTimeoutMs: 1000 })
    const client = world.accept()
    client.deliver(send('A'))
    handled[0]!.connection.throttle(5000)
    handled[0]!.respond([Buffer.from('a')])
    world.clock.advance(4900)
    expect([client.destroyed, server.connectionCount]).toEqual([false, 1])
    world.clock.advance(1050)
    expect(client.destroyed).toBe(false)
    world.clock.advance(1000)
    expect(client.destroyed).toBe(true)
  })
})

describe('fairness', () => {
  test('after a long request the other connections have their turn, and the order stays', async () => {
    const bodies: string[] = []
    const { world } = await open({
      onRequest: request => {
        bodies.push(String(request.frame))
        if (bodies.length === 1) world.clock.advance(20)
        request.respond([request.frame])
      },
    })
    const greedy = world.accept()
    const other = world.accept()
    greedy.deliver(send('P1', 'P2', 'P3'))
    expect(bodies).toEqual(['P1'])
    other.deliver(send('A'))
    world.clock.goRound()
    expect(bodies).toEqual(['P1', 'A'])
    world.clock.advance(59)
    expect(bodies).toEqual(['P1', 'A'])
    world.clock.advance(1)
    expect(bodies).toEqual(['P1', 'A', 'P2', 'P3'])
    expect(String(greedy.taken())).toBe('P1P2P3')
  })
})

describe('ends', () => {
  test('a response for a disconnected client is dropped, and close listeners are called once', async () => {
    const { world, handled, closings } = await open()
    const client = world.accept()
    client.deliver(send('A', 'B'))
    const fired: string[] = []
    handled[0]!.connection.onClose(() => fired.push('closed'))
    const off = handled[0]!.connection.onClose(() => fired.push('never'))
    off()
    client.close(new EnvError('ECONNRESET', 'connection reset'))
    expect(fired).toEqual(['closed'])
    expect(handled[0]!.connection.closed).toBe(true)
    handled[0]!.respond([Buffer.from('late')])
    expect(String(client.waiting())).toBe('')
    expect(handled.length).toBe(1)
    expect(closings()).toEqual(['connection reset'])
    handled[0]!.connection.onClose(() => fired.push('at once'))
    expect(fired).toEqual(['closed', 'at once'])
  })

  test.each([
    ['negative', Buffer.from([0xff, 0xff, 0xff, 0xff])],
    ['over the limit', Buffer.from([0x7f, 0xff, 0xff, 0xff])],
  ])('a %s length closes that connection after earlier responses, and no other connection', async (_, length) => {
    const { world, handled, answer, closings } = await open()
    const [bad, good] = [world.accept(), world.accept()]
    bad.deliver(Buffer.concat([send('A'), length]))
    bad.deliver(send('ignored'))
    expect(bad.ended).toBe(false)
    answer(0)
    expect(String(bad.waiting())).toBe('re:A')
    expect(bad.ended).toBe(true)
    bad.close()
    expect(closings()[0]).toMatch(/invalid frame size of -?\d+ bytes/)
    good.deliver(send('B'))
    expect(handled.length).toBe(2)
    answer(1)
    expect(String(good.taken())).toBe('re:B')
  })

  test('a chunk of zeros ends its connection with the first frame that cannot be a request', async () => {
    const looked: string[] = []
    const mayOverlap = (frame: Buffer) => looked.push(String(frame)) > 0
    const { world, answer, closings } = await open({ minRequestBytes: 8, mayOverlap })
    const client = world.accept()
    client.deliver(Buffer.concat([send('12345678'), Buffer.alloc(200_000)]))
    expect(looked).toEqual(['12345678'])
    answer(0)
    client.close()
    expect(closings()).toEqual(['a request has only 0 bytes, but its header needs 8'])
  })

  test('a handler that closes the connection lets earlier responses leave first', async () => {
    const { world, handled, answer, closings } = await open()
    const client = world.accept()
    client.deliver(send('P1', 'P2', 'P3'))
    handled[1]!.close('bad version')
    expect(client.ended).toBe(false)
    answer(0)
    answer(2)
    expect(String(client.waiting())).toBe('re:P1')
    expect(client.ended).toBe(true)
    world.clock.advance(1000)
    expect(client.destroyed).toBe(true)
    client.close()
    expect(closings()).toEqual(['bad version'])
  })

  test('a ProtocolError from the handler closes the connection', async () => {
    const { world, closings } = await open({
      onRequest: () => {
        throw new ProtocolError('malformed body')
      },
    })
    const client = world.accept()
    client.deliver(send('A'))
    expect(client.ended).toBe(true)
    client.close()
    expect(closings()).toEqual(['malformed body'])
  })

  test('a client that ends its direction still gets responses that are ready within a second', async () => {
    const { world, answer } = await open()
    const [prompt, slow, idle] = [world.accept(), world.accept(), world.accept()]
    prompt.deliver(send('A', 'B'))
    prompt.peerEnds()
    answer(0)
    answer(1)
    expect(String(prompt.waiting())).toBe('re:Are:B')
    expect(prompt.ended).toBe(true)
    slow.deliver(send('C'))
    slow.peerEnds()
    world.clock.advance(999)
    expect(slow.destroyed).toBe(false)
    world.clock.advance(1)
    expect(slow.destroyed).toBe(true)
    idle.peerEnds()
    expect(idle.ended).toBe(true)
  })

  test('an idle connection is closed, one with a request in flight is not', async () => {
    const { world, answer, closings } = await open({ idleTimeoutMs: 1000 })
    const [idle, busy] = [world.accept(), world.accept()]
    busy.deliver(send('A'))
    world.clock.advance(999)
    expect(idle.destroyed).toBe(false)
    world.clock.advance(1)
    expect(idle.destroyed).toBe(true)
    expect(busy.destroyed).toBe(false)
    idle.close()
    expect(closings()).toEqual(['idle for 1000 ms'])
    answer(0)
    world.clock.advance(999)
    expect(busy.destroyed).toBe(false)
    world.clock.advance(1001)
    expect(busy.destroyed).toBe(true)
  })

  test('a connection over the limit is closed on arrival', async () => {
    const { world, server } = await open({ limits: () => ({ ...NO_LIMITS, maxConnections: 1 }) })
    const [first, second] = [world.accept(), world.accept()]
    expect([first.destroyed, second.destroyed]).toEqual([false, true])
    expect(server.connectionCount).toBe(1)
    first.close()
    expect(world.accept().destroyed).toBe(false)
  })
})

describe('listeners', () => {
  test('each connection knows its listener', async () => {
    const { world, server, handled } = await open({
      listeners: [
        { name: 'CLIENT', host: '127.0.0.1', port: 0 },
        { name: 'INTERNAL', host: '127.0.0.1', port: 7000 },
      ],
    })
    expect(server.listeners).toEqual([
      { name: 'CLIENT', host: '127.0.0.1', port: 9093 },
      { name: 'INTERNAL', host: '127.0.0.1', port: 7000 },
    ])
    world.accept(1).deliver(send('A'))
    world.accept(0).deliver(send('B'))
    expect(handled.map(request => request.connection.listenerName)).toEqual(['INTERNAL', 'CLIENT'])
    expect(handled[0]!.connection.clientHost).toBe('10.0.0.9')
  })

  test('opening fails if the port is in use', async () => {
    const world = new HandWorld()
    world.refuse = 'EADDRINUSE'
    const opening = Server.open(world.env, {
      listeners: [{ name: 'CLIENT', host: '127.0.0.1', port: 1 }],
      maxRequestBytes: 100,
      onRequest: () => undefined,
      mayOverlap: () => false,
    })
    await expect(opening).rejects.toThrow(EnvError)
  })
})

describe('graceful close', () => {
  test('answers accepted requests, accepts no more, and settles when the last connection has closed', async () => {
    const { world, server, handled, answer } = await open()
    const [client, idle] = [world.accept(), world.accept()]
    client.deliver(send('A', 'B'))
    let closed = false
    void server.close({ graceMs: 5000 }).then(() => (closed = true))
    expect(idle.ended).toBe(true)
    client.deliver(send('C'))
    const late = world.accept()
    expect(late.destroyed).toBe(true)
    answer(0)
    answer(1)
    expect(handled.length).toBe(2)
    expect(String(client.waiting())).toBe('re:Are:B')
    expect(client.ended).toBe(true)
    await settle()
    expect(closed).toBe(false)
    client.close()
    idle.close()
    await settle()
    expect(closed).toBe(true)
  })

  test('a request that is not answered within the grace time is dropped', async () => {
    const { world, server } = await open()
    const client = world.accept()
    client.deliver(send('A'))
    const closing = server.close({ graceMs: 300 })
    world.clock.advance(299)
    expect(client.destroyed).toBe(false)
    world.clock.advance(1)
    expect(client.destroyed).toBe(true)
    client.close()
    await closing
  })
})
