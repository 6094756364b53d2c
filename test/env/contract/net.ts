import { describe, expect, test } from 'vitest'
import {
  type ClientTls,
  type Env,
  type EnvError,
  type ListenTls,
  type NetListener,
  type ServerTls,
  type Socket,
  sleep,
} from '../../../src/env/env.ts'
import { freePort } from '../../free-ports.ts'
import { type Certificates, realCertificates } from './certificates.ts'
import { codeOf, type Subject } from './subject.ts'

/** One side of a connection. It records its events. */
class Side {
  readonly socket: Socket
  readonly received: Buffer[] = []
  ended = false
  closed = false
  error: EnvError | undefined
  drains = 0
  #waiters: (() => void)[] = []

  constructor(socket: Socket, o: { handleEnd?: boolean } = {}) {
    this.socket = socket
    socket.handle({
      data: chunk => {
        this.received.push(Buffer.from(chunk))
        this.#wake()
      },
      drain: () => {
        this.drains++
        this.#wake()
      },
      ...(o.handleEnd === true
        ? {
            end: () => {
              this.ended = true
              this.#wake()
            },
          }
        : {}),
      close: error => {
        expect(this.closed).toBe(false)
        this.closed = true
        this.error = error
        this.#wake()
      },
    })
  }

  get text(): string {
    return Buffer.concat(this.received).toString()
  }

  get length(): number {
    return this.received.reduce((sum, chunk) => sum + chunk.length, 0)
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>(resolve => this.#waiters.push(resolve))
  }

  #wake(): void {
    const waiters = this.#waiters
    this.#waiters = []
    for (const waiter of waiters) waiter()
  }
}

interface Pair {
  readonly listener: NetListener
  readonly near: Side
  readonly far: Side
}

interface Encryption {
  readonly server: ServerTls
  readonly client: ClientTls
}

const HANDSHAKES = { maxHandshakes: 10, handshakeTimeoutMs: 5000 }

async function open(env: Env, o: { readonly handleEnd?: boolean; readonly tls?: Encryption | undefined } = {}): Promise<Pair> {
  let accepted: (side: Side) => void = () => {}
  const far = new Promise<Side>(resolve => (accepted = resolve))
  const listener = await env.net.listen({
    host: '127.0.0.1',
    port: 0,
    onConnection: socket => accepted(new Side(socket, o)),
    tls: o.tls && { keys: o.tls.server, ...HANDSHAKES },
  })
  const near = new Side(await env.net.connect({ host: '127.0.0.1', port: listener.port, timeoutMs: 5000, tls: o.tls?.client }), o)
  return { listener, near, far: await far }
}

async function stop({ listener, near, far }: Pair): Promise<void> {
  near.socket.destroy()
  far.socket.destroy()
  await near.until(() => near.closed)
  await far.until(() => far.closed)
  await listener.close()
}

export function netContract(subject: Subject, certificates: () => Certificates = realCertificates): void {
  const { ca, server, client, untrusted } = certificates()
  socketContract(subject)
  socketContract(subject, { server, client: { ca } })
  describe(`TLS: ${subject.name}`, () => {
    const connect = (env: Env, port: number, tls?: ClientTls) => env.net.connect({ host: '127.0.0.1', port, timeoutMs: 5000, tls })
    /** Listens, and collects the subjects of the clients. */
    const listen = async (env: Env, keys: ServerTls, o: Partial<ListenTls> = {}) => {
      const subjects: (string | undefined)[] = []
      const refusals: string[] = []
      const onConnection = (socket: Socket) => {
        subjects.push(socket.peerSubject)
        new Side(socket)
      }
      const tls = { keys, ...HANDSHAKES, ...o, onRefused: (_: string, reason: string) => refusals.push(reason) }
      const listener = await env.net.listen({ host: '127.0.0.1', port: 0, onConnection, tls })
      return { listener, subjects, refusals }
    }
    const until = async (env: Env, condition: () => boolean) => {
      while (!condition()) await sleep(env.clock, 1)
    }

    test('each end learns the subject of the other', () =>
      subject.run(async env => {
        const { listener, subjects } = await listen(env, { ...server, ca, clientCertificate: 'required' })
        const near = new Side(await connect(env, listener.port, { ca, ...client }))
        expect(near.socket.peerSubject).toBe('CN=server')
        await until(env, () => subjects.length === 1)
        expect(subjects).toEqual(['CN=alice'])
        near.socket.destroy()
        await near.until(() => near.closed)
        await listener.close()
      }))

    test('a connection that may not begin ends before its handshake', () =>
      subject.run(async env => {
        const asked: string[] = []
        const { listener, subjects, refusals } = await listen(env, server, { mayBegin: host => asked.push(host) > 1 })
        const refused = await connect(env, listener.port, { ca }).then(
          async socket => {
            const near = new Side(socket)
            await near.until(() => near.closed)
            return 'closed'
          },
          (error: EnvError) => error.code,
        )
        expect(refused).toMatch(/closed|ECONNRESET|EPROTO/)
        const near = new Side(await connect(env, listener.port, { ca }))
        await until(env, () => subjects.length === 1)
        expect([asked.length, refusals]).toEqual([2, []])
        near.socket.destroy()
        await near.until(() => near.closed)
        await listener.close()
      }))

    test('a client that is not asked for its certificate has no subject', () =>
      subject.run(async env => {
        const { listener, subjects } = await listen(env, server)
        const near = new Side(await connect(env, listener.port, { ca, ...client }))
        await until(env, () => subjects.length === 1)
        expect(subjects).toEqual([undefined])
        near.socket.destroy()
        await near.until(() => near.closed)
        await listener.close()
      }))

    test('a server of another authority, or with another name, is refused', () =>
      subject.run(async env => {
        const { listener } = await listen(env, server)
        expect(await codeOf(connect(env, listener.port, { ca: untrusted.ca }))).toBe('EACCES')
        expect(await codeOf(connect(env, listener.port, { ca, servername: 'elsewhere' }))).toBe('EACCES')
        expect(await codeOf(connect(env, listener.port, { ca: untrusted.ca, verifyHostname: false }))).toBe('EACCES')
        for (const accepts of [{ rejectUnauthorized: false }, { ca, servername: 'elsewhere', verifyHostname: false }]) {
          const trusting = new Side(await connect(env, listener.port, accepts))
          trusting.socket.destroy()
          await trusting.until(() => trusting.closed)
        }
        await listener.close()
      }))

    test.each(['requested', 'required'] as const)('a client of another authority gets no connection if a certificate is %s', how =>
      subject.run(async env => {
        const { listener, subjects, refusals } = await listen(env, { ...server, ca, clientCertificate: how })
        // With TLS 1.3, the client learns of the refusal only after its own part of the handshake.
        const socket = await connect(env, listener.port, { ca, ...untrusted.client }).catch(() => undefined)
        if (socket !== undefined) {
          const near = new Side(socket)
          await near.until(() => near.closed)
        }
        await until(env, () => refusals.length === 1)
        expect(refusals).toEqual(['its certificate is not signed by a trusted CA'])
        expect(subjects).toEqual([])
        await listener.close()
      }),
    )

    test('a client with TLS at a plain listener is refused', () =>
      subject.run(async env => {
        const listener = await env.net.listen({ host: '127.0.0.1', port: 0, onConnection: socket => socket.destroy() })
        expect(await codeOf(connect(env, listener.port, { ca }))).toBe('EPROTO')
        await listener.close()
      }))

    test('a key that does not belong to the certificate is refused', () =>
      subject.run(async env => {
        const keys = { cert: server.cert, key: client.key }
        expect(await codeOf(listen(env, keys))).toBe('EINVAL')
        const { listener, subjects } = await listen(env, server)
        expect(() => listener.changeKeys!(keys)).toThrow(/the key does not belong to the certificate/)
        const near = new Side(await connect(env, listener.port, { ca }))
        await until(env, () => subjects.length === 1)
        near.socket.destroy()
        await near.until(() => near.closed)
        await listener.close()
      }))

    test('the names in a certificate can be read, unless its key cannot be used', () =>
      subject.run(async env => {
        const { subject: name, alternatives } = await env.net.certificateOf(server)
        expect(name).toBe('CN=server')
        expect(alternatives).toContain('DNS:localhost')
        expect(await codeOf(env.net.certificateOf({ cert: server.cert, key: client.key }))).toBe('EINVAL')
        expect(await codeOf(env.net.certificateOf({}))).toBe('EINVAL')
      }))

    test('changed keys count for new connections, and open ones continue', () =>
      subject.run(async env => {
        const both = await open(env, { tls: { server, client: { ca } } })
        const { listener, near, far } = both
        listener.changeKeys!({ ...untrusted.client })
        expect(await codeOf(connect(env, listener.port, { ca }))).toBe('EACCES')
        near.socket.write([Buffer.from('still here')])
        await far.until(() => far.length === 10)
        await stop(both)
      }))

    test('ends with the same shared key need no certificates, and others are refused', () =>
      subject.run(async env => {
        const [sharedKey, other] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)]
        const both = await open(env, { tls: { server: { sharedKey }, client: { sharedKey } } })
        both.near.socket.write([Buffer.from('hello')])
        await both.far.until(() => both.far.length === 5)
        expect(await codeOf(connect(env, both.listener.port, { sharedKey: other }))).toBe('EPROTO')
        await stop(both)
      }))

    test('a listener may also accept plain connections', () =>
      subject.run(async env => {
        const { listener, subjects } = await listen(env, { sharedKey: Buffer.alloc(32, 1) }, { allowsPlain: true })
        const near = new Side(await connect(env, listener.port))
        near.socket.write([Buffer.from('hello')])
        await until(env, () => subjects.length === 1)
        near.socket.destroy()
        await near.until(() => near.closed)
        await listener.close()
      }))
  })
}

/** The tests that plain and encrypted connections pass. */
export function socketContract(subject: Subject, tls?: Encryption): void {
  const pair = (env: Env, o: { readonly handleEnd?: boolean } = {}) => open(env, { ...o, tls })
  describe(`net${tls === undefined ? '' : ' with TLS'}: ${subject.name}`, () => {
    test('bytes arrive in order in both directions', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far } = both
        near.socket.write([Buffer.from('hello '), Buffer.alloc(0), Buffer.from('world')])
        near.socket.write([Buffer.from('!')])
        far.socket.write([Buffer.from('welcome')])
        await far.until(() => far.length === 12)
        await near.until(() => near.length === 7)
        expect(far.text).toBe('hello world!')
        expect(near.text).toBe('welcome')
        await stop(both)
      }))

    test('each side knows the address of the other', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far, listener } = both
        expect(near.socket.remotePort).toBe(listener.port)
        expect(far.socket.localPort).toBe(listener.port)
        expect(far.socket.remotePort).toBe(near.socket.localPort)
        expect(far.socket.remoteHost).not.toBe('')
        await stop(both)
      }))

    test('a large transfer arrives whole; write returns false and drain follows', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far } = both
        const chunk = Buffer.alloc(64 * 1024)
        for (let i = 0; i < chunk.length; i++) chunk[i] = i % 251
        far.socket.pause()
        let sent = 0
        let refused = false
        while (!refused && sent < 400) {
          refused = !near.socket.write([chunk, chunk])
          sent += 2
        }
        expect(refused).toBe(true)
        expect(near.socket.bufferedBytes).toBeGreaterThan(0)
        expect(near.drains).toBe(0)
        far.socket.resume()
        await near.until(() => near.drains > 0)
        expect(near.socket.bufferedBytes).toBe(0)
        await far.until(() => far.length === sent * chunk.length)
        const whole = Buffer.concat(far.received)
        for (let i = 0; i < sent; i++) expect(whole.subarray(i * chunk.length, (i + 1) * chunk.length).equals(chunk)).toBe(true)
        await stop(both)
      }))

    test('a paused socket receives nothing more until it resumes', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far } = both
        far.socket.pause()
        near.socket.write([Buffer.from('later')])
        await sleep(env.clock, 30)
        expect(far.length).toBe(0)
        far.socket.resume()
        await far.until(() => far.length === 5)
        await stop(both)
      }))

    test('end sends the queued bytes first, and the peer answers with an end', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far } = both
        near.socket.write([Buffer.alloc(300_000, 1)])
        near.socket.end()
        await far.until(() => far.closed)
        await near.until(() => near.closed)
        expect(far.length).toBe(300_000)
        expect(far.error).toBeUndefined()
        expect(near.error).toBeUndefined()
        await both.listener.close()
      }))

    test('after the peer has ended, a socket with an end handler may still write', () =>
      subject.run(async env => {
        const both = await pair(env, { handleEnd: true })
        const { near, far } = both
        near.socket.end()
        await far.until(() => far.ended)
        expect(far.closed).toBe(false)
        far.socket.write([Buffer.from('goodbye')])
        far.socket.end()
        await near.until(() => near.closed)
        expect(near.text).toBe('goodbye')
        await far.until(() => far.closed)
        await both.listener.close()
      }))

    test('destroy closes both sides, later writes are no-ops, and it may be called again', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far } = both
        near.socket.destroy()
        expect(near.closed).toBe(false)
        near.socket.destroy()
        expect(near.socket.write([Buffer.from('nothing')])).toBe(true)
        await near.until(() => near.closed)
        await far.until(() => far.closed)
        expect(near.error).toBeUndefined()
        near.socket.write([Buffer.from('nothing')])
        near.socket.end()
        near.socket.destroy()
        far.socket.write([Buffer.from('nothing')])
        await sleep(env.clock, 10)
        expect(far.length).toBe(0)
        await both.listener.close()
      }))

    test('bytes on their way arrive although their sender has closed the connection', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far } = both
        far.socket.pause()
        const bytes = Buffer.from('last words')
        near.socket.write([bytes], () => void bytes.fill(0))
        await sleep(env.clock, 30)
        near.socket.destroy()
        await near.until(() => near.closed)
        far.socket.resume()
        await far.until(() => far.closed)
        expect(far.text).toBe('last words')
        await both.listener.close()
      }))

    test('a port without a listener refuses, and an unknown name is not found', () =>
      subject.run(async env => {
        const listener = await env.net.listen({ host: '127.0.0.1', port: 0, onConnection: socket => socket.destroy() })
        await listener.close()
        expect(await codeOf(env.net.connect({ host: '127.0.0.1', port: listener.port, timeoutMs: 2000 }))).toBe('ECONNREFUSED')
        expect(['ENOTFOUND', 'EAI_AGAIN']).toContain(
          await codeOf(env.net.connect({ host: 'no-such-host.invalid', port: 1, timeoutMs: 5000 })),
        )
      }))

    test('a port in use is refused, and free again after close', async () => {
      const port = await freePort()
      await subject.run(async env => {
        const onConnection = (socket: Socket) => socket.destroy()
        const first = await env.net.listen({ host: '127.0.0.1', port, onConnection })
        expect(await codeOf(env.net.listen({ host: '127.0.0.1', port: first.port, onConnection }))).toBe('EADDRINUSE')
        await first.close()
        const second = await env.net.listen({ host: '127.0.0.1', port: first.port, onConnection })
        expect(second.port).toBe(first.port)
        await second.close()
        await second.close()
      })
    })

    test('open sockets outlive their listener', () =>
      subject.run(async env => {
        const both = await pair(env)
        await both.listener.close()
        both.near.socket.write([Buffer.from('still here')])
        await both.far.until(() => both.far.length === 10)
        both.near.socket.destroy()
        await both.far.until(() => both.far.closed)
      }))

    test('done of a write is called later and in order, and then the writer may change the bytes', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far } = both
        const sizes = [1, 3000, 200_000, 0, 40, 2_000_000, 7]
        const order: number[] = []
        for (const [i, size] of sizes.entries()) {
          const chunks = [Buffer.alloc(size, 100 + i), Buffer.alloc(size, 100 + i)]
          let returned = false
          near.socket.write(chunks, () => {
            expect(returned).toBe(true)
            order.push(i)
            for (const chunk of chunks) chunk.fill(0xdb)
          })
          returned = true
        }
        await far.until(() => far.length === 2 * sizes.reduce((sum, size) => sum + size))
        const whole = Buffer.concat(far.received)
        let at = 0
        for (const [i, size] of sizes.entries()) {
          expect(whole.subarray(at, at + 2 * size).equals(Buffer.alloc(2 * size, 100 + i))).toBe(true)
          at += 2 * size
        }
        await sleep(env.clock, 10)
        expect(order).toEqual(sizes.map((_, i) => i))
        await stop(both)
      }))

    test('done of a write is called once, even if the bytes are never sent', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far } = both
        const counts = [0, 0, 0, 0]
        far.socket.pause()
        near.socket.write([Buffer.alloc(4_000_000)], () => void counts[0]!++)
        near.socket.write([Buffer.alloc(4_000_000)], () => void counts[1]!++)
        await sleep(env.clock, 20)
        near.socket.destroy()
        near.socket.write([Buffer.from('nothing')], () => void counts[2]!++)
        await near.until(() => near.closed)
        near.socket.write([Buffer.from('nothing')], () => void counts[3]!++)
        await sleep(env.clock, 100)
        expect(counts).toEqual([1, 1, 1, 1])
        await stop(both)
      }))

    test('a copy of a received chunk keeps its contents', () =>
      subject.run(async env => {
        const both = await pair(env)
        const { near, far } = both
        for (let i = 0; i < 20; i++) {
          near.socket.write([Buffer.alloc(1000, i)])
          await far.until(() => far.length === (i + 1) * 1000)
        }
        const whole = Buffer.concat(far.received)
        for (let i = 0; i < 20; i++) expect(whole[i * 1000 + 500]).toBe(i)
        await stop(both)
      }))
  })
}
