// Servers and clients of HTTP on the simulated network. Each body runs twice, and the two traces must be the same.
import { createHook } from 'node:async_hooks'
import dgram from 'node:dgram'
import dns from 'node:dns'
import { lookup, Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import net, { type AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as wait } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { SchemaRegistry, SchemaType } from '@kafkajs/confluent-schema-registry'
import { Kafka } from 'kafkajs'
import { describe, expect, test, vi } from 'vitest'
import type { Program, Simulation } from '../../../src/index/simulation.ts'
import { readSettings } from '../../../src/products/simulation/options.ts'
import { runPlan } from '../../../src/products/simulation/run/run.ts'
import { inProcess, installed, play, seenBy } from './play.ts'

const earlyFetch = fetch
const earlyLookup = vi.hoisted(() => process.getBuiltinModule('node:dns').lookup)
const listening =
  (listener: http.RequestListener, options: http.ServerOptions = {}): Program =>
  () =>
    void http.createServer(options, listener).listen(3000)
const saysItsName: Program = ({ name }) => void http.createServer((_, response) => response.end(name)).listen(3000)
const get = async (url: string) => (await fetch(url)).text()
const codeOf = (request: Promise<unknown>) => request.then(String, error => error.cause?.code ?? error.name)
const request = (url: string, options: http.RequestOptions = {}) =>
  new Promise<string>((resolve, reject) => {
    ;(url.startsWith('https') ? https : http).get(url, options, response => resolve(text(response))).on('error', reject)
  })
const inProgram = <T>({ run }: Simulation, work: () => Promise<T>, name = 'caller') =>
  new Promise<T>((resolve, reject) => run(name, () => work().then(resolve, reject)))

describe('listen', () => {
  test.each<[unknown[], Partial<AddressInfo>]>([
    [[3000], { address: '::', family: 'IPv6', port: 3000 }],
    [['3000', '0.0.0.0'], { address: '0.0.0.0', family: 'IPv4', port: 3000 }],
    [[{ port: 3000, host: 'localhost' }], { address: '127.0.0.1', port: 3000 }],
    [[3000, '::1', 100], { address: '::1', family: 'IPv6' }],
    [[], { port: 40_000 }],
  ])('takes %j, and other hosts reach it', (args, address) =>
    play(async simulation => {
      const server = http.createServer((_, response) => response.end('here'))
      await inProgram(simulation, () => new Promise(resolve => Reflect.apply(server.listen, server, [...args, resolve])), 'shop')
      expect(server.address()).toMatchObject(address)
      expect(await get(`http://shop:${(server.address() as AddressInfo).port}`)).toBe('here')
    }),
  )

  test('refuses a port that is in use, until its server is closed', async () => {
    const [codes] = await inProcess(async () => {
      const first = net.createServer().listen(3000)
      const [error] = await once(net.createServer().listen(3000), 'error')
      await once(first.close(), 'close')
      return [error.code, first.address(), await once(net.createServer().listen(3000), 'listening')]
    })
    expect(codes).toEqual(['EADDRINUSE', null, []])
  })

  test('serves plain TCP, with half-open connections and more bytes than a window', () =>
    play(async ({ run }) => {
      run('echo', () => void net.createServer({ allowHalfOpen: true }, socket => socket.pipe(socket)).listen(7))
      const socket = net.connect(7, (await lookup('echo')).address).end('x'.repeat(3_000_000))
      expect(await text(socket)).toHaveLength(3_000_000)
    }))

  test('keeps its process alive, and `close` lets a request finish before the process ends', () =>
    play(async ({ run, fault, sleep }) => {
      let starts = 0
      run('shop', () => {
        starts++
        const server = http.createServer((_, response) => setTimeout(() => response.end('done'), 2000)).listen(3000)
        process.on('SIGTERM', () => server.close())
      })
      const answer = get('http://shop:3000')
      await sleep(500)
      await fault({ type: 'stop', target: 'shop-1', ms: 100 })
      await sleep(10)
      expect(await codeOf(get('http://shop:3000'))).toBe('ECONNREFUSED')
      expect(await answer).toBe('done')
      await sleep(500)
      expect(starts).toBe(2)
    }))

  test('closes idle connections in the order in which they came', () =>
    play(async simulation => {
      const server = http.createServer((_, response) => response.end())
      const [opened, closed]: [number[], number[]] = [[], []]
      server.on('connection', (socket: net.Socket) => {
        opened.push(socket.remotePort!)
        socket.on('close', () => closed.push(socket.remotePort!))
      })
      server.listen(3000)
      await inProgram(simulation, () => Promise.all(Array.from({ length: 20 }, () => request('http://test:3000'))))
      await once(server.close(), 'close')
      expect([closed.length, closed]).toEqual([20, opened])
    }))

  test('has the Date header, keep-alive and its time limits on virtual time', () =>
    play(async ({ run, sleep }) => {
      run(
        'shop',
        listening(({ socket }, response) => response.end(`${socket.remotePort}`), { connectionsCheckingInterval: 1000 }),
      )
      const [first, second] = [await request('http://shop:3000'), await request('http://shop:3000')]
      await sleep(10_000)
      expect([second, await request('http://shop:3000')].map(port => port === first)).toEqual([true, false])
      const date = Date.parse((await fetch('http://shop:3000')).headers.get('date')!)
      expect(Date.now() - date).toSatisfy(ms => ms >= 0 && ms < 1100)
      const slow = net.connect(3000, 'shop')
      slow.write('GET / HTTP/1.1\r\n')
      expect(await text(slow)).toMatch('408 Request Timeout')
      expect(Math.round((Date.now() - date) / 10_000)).toBe(6)
    }))
})

describe('a request to a program', () => {
  test('waits while it starts, goes to its copies in turn, and to the one that it names', () =>
    play(async ({ run }) => {
      run('shop', copy => wait(5000).then(() => saysItsName(copy)), { copies: 2 })
      const names = []
      for (const host of ['shop', 'shop', 'shop', 'shop-2', 'localhost']) names.push(await get(`http://${host}:3000/`))
      expect(names).toEqual(['shop-1', 'shop-2', 'shop-1', 'shop-2', 'shop-1'])
    }))

  test.each(['kill', 'pause', 'cut'] as const)('passes over a copy after a %s', type =>
    play(async ({ run, fault }) => {
      run('shop', saysItsName, { copies: 2 })
      await get('http://shop:3000')
      await fault({ type, target: 'shop-1', ms: 30_000 })
      expect([await get('http://shop:3000'), await get('http://shop:3000')]).toEqual(['shop-2', 'shop-2'])
    }),
  )

  test('fails when its copy dies, and while no copy runs', () =>
    play(async ({ run, fault, sleep }) => {
      run(
        'shop',
        listening(({ url }, response) => url === '/' && response.end('back')),
      )
      const open = codeOf(get('http://shop:3000/never'))
      await sleep(100)
      await fault({ type: 'kill', target: 'shop-1' })
      expect([await open, await codeOf(get('http://shop:3000'))]).toEqual(['ECONNRESET', 'ECONNREFUSED'])
      await sleep(1000)
      expect(await get('http://shop:3000')).toBe('back')
    }))

  test('ends by its signal, or after the five minutes of fetch', () =>
    play(async ({ run }) => {
      run(
        'shop',
        listening(() => {}),
      )
      expect(await codeOf(fetch('http://shop:3000', { signal: AbortSignal.timeout(1000) }))).toBe('TimeoutError')
      expect(await codeOf(fetch('http://shop:3000'))).toBe('UND_ERR_HEADERS_TIMEOUT')
    }))

  test('fails a test that has reached nothing, though it passes over failed requests', async () => {
    const wrongPort = play(async ({ run }) => {
      run('shop', saysItsName)
      await fetch('http://shop:8080').catch(() => {})
    })
    await expect(wrongPort).rejects.toThrow('No request of the test has reached shop:8080: shop listens on port 3000.')
  })

  test('that finds no server under NODE_ENV=test is told of that variable', async () => {
    const played = play(async ({ run }) => {
      run('shop', copy => (process.env['NODE_ENV'] === 'test' ? undefined : saysItsName(copy)), { env: { NODE_ENV: 'test' } })
      await fetch('http://shop:3000').catch(() => {})
    })
    await expect(played).rejects.toThrow("shop does not listen. Its NODE_ENV is 'test'.")
  })

  test('comes from another program, also by localhost and before the server is there', () =>
    play(async simulation => {
      simulation.run('shop', copy => wait(3000).then(() => saysItsName(copy)))
      const answers = await inProgram(simulation, () => Promise.all([request('http://localhost:3000'), get('https://shop:3000')]))
      expect(answers).toEqual(['shop-1', 'shop-1'])
    }))

  test('is refused at localhost if a fault has kept the program from listening', () =>
    play(async ({ run, fault }) => {
      run('shop', copy => wait(3000).then(() => saysItsName(copy)))
      await fault({ type: 'kill', target: 'shop-1' })
      expect(await codeOf(fetch('http://localhost:3000'))).toBe('ECONNREFUSED')
    }))

  test('never takes a connection that another process has left in the global agent', () =>
    play(async simulation => {
      simulation.run(
        'shop',
        listening(({ socket }, response) => response.end(socket.remoteAddress)),
      )
      const call = (name: string) => inProgram(simulation, () => request('http://shop:3000'), name)
      expect(await call('a')).not.toBe(await call('b'))
    }))
})

describe('serve', () => {
  test.each(['http://bank.example/a?b=c', 'https://bank.example/a?b=c', 'https://bank.example:8443/', 'http://localhost:4000/'])(
    'gets %s from each client',
    url =>
      play(async simulation => {
        for (const host of ['bank.example', 'localhost:4000']) simulation.serve(host, request => new Response(request.url))
        const early = async () => (await earlyFetch(url)).text()
        expect(await inProgram(simulation, () => Promise.all([get(url), request(url), early()]))).toEqual([url, url, url])
      }),
  )

  test('passes bodies, headers, redirects and compression', () =>
    play(async ({ serve }) => {
      serve('bank.example', async request => {
        if (request.url.endsWith('/old')) return Response.redirect('http://bank.example/new', 307)
        const body = JSON.stringify([request.method, request.headers.get('idempotency-key'), await request.clone().json()])
        const cookies = ['a=1', 'b=2'].map((value): [string, string] => ['set-cookie', value])
        return new Response(gzipSync(body), { status: 201, headers: [['content-encoding', 'gzip'], ...cookies] })
      })
      const answer = await fetch('http://bank.example/old', { method: 'PUT', headers: { 'Idempotency-Key': 'k' }, body: '{"é":1}' })
      expect([answer.status, answer.headers.getSetCookie(), await answer.json()]).toEqual([201, ['a=1', 'b=2'], ['PUT', 'k', { é: 1 }]])
    }))

  test('may be slow, throw, or break the connection', () =>
    play(async ({ serve }) => {
      const before = Date.now()
      serve('bank.example', () => wait(20_000, new Response(null, { status: 204 })))
      expect([(await fetch('http://bank.example')).status, Math.round((Date.now() - before) / 1000)]).toEqual([204, 20])
      serve('bank.example', () => Promise.reject(new Error('busy')))
      expect((await fetch('http://bank.example')).status).toBe(500)
      serve('bank.example', () => Response.error())
      expect(await codeOf(fetch('http://bank.example'))).toBe('ECONNRESET')
    }))

  test.each([
    ['lostRequest', 0],
    ['lostAnswer', 1],
  ] as const)('has done the work of a %s %i times', (type, count) =>
    play(async simulation => {
      let calls = 0
      simulation.serve('bank.example', () => Response.json(++calls))
      const outcome = inProgram(simulation, () => wait(100).then(() => codeOf(fetch('http://bank.example', { method: 'POST' }))))
      await simulation.fault({ type, target: 'caller-1' })
      expect([await outcome, calls]).toEqual(['ECONNRESET', count])
    }),
  )

  test.each<[string, (simulation: Simulation) => unknown, RegExp]>([
    ['a path', ({ serve }) => serve('bank.example/pay', () => new Response()), /"bank.example\/pay" is not a host/],
    ['localhost without a port', ({ serve }) => serve('localhost', () => new Response()), /needs a port/],
    ['the name of a program', ({ serve, run }) => run('shop', saysItsName) ?? serve('shop', () => new Response()), /name of a program/],
    ['no Response', ({ serve }) => serve('bank', () => ({}) as never) ?? fetch('http://bank'), /bank must return a Response/],
    ['a failed expectation', ({ serve }) => serve('bank', () => expect(1).toBe(2) as never) ?? fetch('http://bank'), /expected 1 to be 2/],
    ['a fetch that it lacks', () => get('https://bank.invalid/').catch(() => {}), /fetch of https:\/\/bank.invalid\/ at test.*serve\(/],
    ['a request that it lacks', () => request('http://bank.invalid/pay'), /bank.invalid:80\/pay at test.*serve\(/],
    ['a registry that was not asked for', () => get('http://localhost:8081/schemas/ids/1'), /schemaRegistry: true/],
  ])('ends the test at %s', (_, body, message) => expect(play(body)).rejects.toThrow(message))
})

describe('the real network', () => {
  test.each<[string, (port: number) => unknown]>([
    ['UDP', port => dgram.createSocket('udp4').send('leak', port, '127.0.0.1')],
    [
      'a question to a name server',
      port => {
        const resolver = new Resolver({ timeout: 100, tries: 1 })
        resolver.setServers([`127.0.0.1:${port}`])
        return resolver.resolve4('bank.invalid')
      },
    ],
  ])('does not get %s', async (_, program) => {
    const server = dgram.createSocket('udp4').bind(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address()
    const first = once(server, 'message')
    await expect(inProcess(() => program(port))).rejects.toThrow('cannot be simulated')
    server.send('from the test', port, '127.0.0.1')
    expect(String((await first.finally(() => server.close()))[0])).toBe('from the test')
  })

  test('is not asked by a `lookup` that a module took before the run', async () => {
    const { lookup: kept } = dns
    const found = await inProcess(() => new Promise(resolve => kept('localhost', { all: true }, (_, all) => resolve(all))))
    expect(found[0]).toEqual([{ address: '127.0.0.1', family: 4 }])
  })

  test.each<[string, () => unknown]>([
    ['a `lookup` that a module took before the simulation was loaded', () => earlyLookup('localhost', () => {})],
    ['`lookupService`', () => dns.promises.lookupService('127.0.0.1', 22)],
  ])('is not asked by %s', async (_, program) => {
    const begun: string[] = []
    const hook = createHook({ init: (_id, type) => void (type.startsWith('GET') && begun.push(type)) }).enable()
    await expect(inProcess(program).finally(() => hook.disable())).rejects.toThrow(/lookup.* cannot be simulated/)
    expect(begun).toEqual([])
    expect(await lookup('localhost', 4)).toEqual({ address: '127.0.0.1', family: 4 })
  })

  test('does not get a request for a port of this machine, nor for its proxy', async () => {
    let connections = 0
    const server = net.createServer(() => connections++).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    for (const call of [get, request, earlyFetch]) await expect(inProcess<unknown>(() => call(url))).rejects.toThrow('serve(')
    expect(await inProcess(() => process.env['no_proxy'])).toEqual(['*', '*'])
    await once(server.close(), 'close')
    expect(connections).toBe(0)
  })
})

describe('addresses in the source of a program', () => {
  test.each(['localhost:9092', '127.0.0.1:9092', 'kafka:29092', 'my-cluster.example:443'])('%s leads to the brokers', broker =>
    play(
      async simulation => {
        const admin = () => new Kafka({ brokers: [broker], ssl: broker.endsWith('443') }).admin()
        expect((await inProgram(simulation, () => admin().describeCluster())).brokers).toHaveLength(3)
      },
      { nodes: 3 },
    ),
  )

  test('lead to the schema registry, which is empty in each run', () =>
    play(
      async simulation => {
        const { kafka } = simulation
        expect(await get(`${kafka.schemaRegistry}/subjects`)).toBe('[]')
        const bytes = await inProgram(simulation, async () => {
          const registry = new SchemaRegistry({ host: process.env['SCHEMA_REGISTRY_URL']! })
          const schema = JSON.stringify({ type: 'record', namespace: 'shop', name: 'Order', fields: [{ name: 'id', type: 'int' }] })
          return registry.encode((await registry.register({ type: SchemaType.AVRO, schema })).id, { id: 7 })
        })
        for (const host of ['http://localhost:8081', 'https://registry.example'])
          expect({ ...(await new SchemaRegistry({ host }).decode(bytes)) }).toEqual({ id: 7 })
      },
      { schemaRegistry: true },
    ))
})

test('a failure shows the first call with each status of an error, and no other call', async () => {
  const failed = play(async ({ run }) => {
    run(
      'shop',
      listening(({ url }, response) => response.writeHead(url === '/' ? 200 : 400).end(`${url} needs an id`)),
    )
    for (const path of ['', 'orders', 'carts']) await get(`http://shop:3000/${path}`)
    throw new Error('No order is accepted.')
  })
  await expect(failed).rejects.toThrow(/with an error:\n.* test called GET \S*orders, and shop-1 answered 400: \/orders needs an id\n\n/)
})

test('got loads, although its http2-wrapper makes a TLS socket', async () => {
  const socket = "new (require('tls').TLSSocket)(new (require('stream').PassThrough)())"
  const wrapper = installed('http2-wrapper', {}, { 'index.js': `module.exports = ${socket}._handle._parentWrap.constructor` })
  expect(await seenBy({ 'main.cjs': "saw(require('http2-wrapper').name)", ...wrapper })).toContain('JSStreamSocket')
  await expect(seenBy({ 'main.cjs': socket })).rejects.toThrow('simulated connections are not encrypted')
})

test.each([
  ['only errors', [500, 500, 404], true],
  ['one success', [500, 201, 500], false],
  ['a single error', [400], false],
])('a warning says if a program has answered the test with %s: %j, %s', async (_, statuses, hasWarning) => {
  const shop = listening(({ url }, response) => response.writeHead(Number(url!.slice(1))).end('no body'))
  const { warnings } = await runPlan(
    {
      file: import.meta.filename,
      settings: readSettings({ nodes: 1 }),
      signal: new AbortController().signal,
      body: async ({ run }) => {
        run('shop', shop, { copies: 2 })
        await fetch('http://shop:3000/200')
        for (const status of statuses) await fetch(`http://shop:3000/${status}`, { method: 'POST' })
      },
    },
    { seed: 0, faults: [] },
  )
  expect(warnings).toEqual(hasWarning ? [expect.stringMatching(/shop has answered all 3 .*POST \/500 with 500: no body/)] : [])
})
