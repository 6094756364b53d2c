// The promises of ottla/simulation. It is an exam because its import leaves stand-ins in the worker, which other files would share.
import { pbkdf2Sync, randomBytes, randomInt, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { connect, createServer, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as immediate, setTimeout as wait } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Worker } from 'node:worker_threads'
import { gunzip, gzip } from 'node:zlib'
import { CompressionTypes, Kafka } from 'kafkajs'
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest'
import type { SimulationBody, SimulationOptions } from '../../../src/index/simulation.ts'
import { explore } from '../../../src/products/simulation/explore.ts'
import { readSettings } from '../../../src/products/simulation/options.ts'
import { SAVED_AS } from '../../saved-as.ts'
import { inProcess, play } from './play.ts'

/** Vitest runs this before the imports. */
const EARLY = vi.hoisted(() => ({ 'Math.random': Math.random, 'Date.now': Date.now, 'process.hrtime': process.hrtime }))
const HOUR_MS = 3_600_000
const folder = mkdtempSync(join(tmpdir(), 'ottla-simulation-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
afterEach(() => void vi.unstubAllEnvs())

describe('a simulated process', () => {
  const [earlyTimeout, earlyGzip, EarlyDate] = [setTimeout, promisify(gzip), Date]

  test('has virtual timers and clocks, also by functions that were taken before the run', async () => {
    const [passed] = await inProcess(async () => {
      const clocks = () => [Date.now(), new EarlyDate().getTime(), performance.now(), Number(process.hrtime.bigint()) / 1e6]
      const before = clocks()
      await wait(10_000)
      await new Promise(resolve => earlyTimeout(resolve, 10_000))
      await new Promise(resolve => AbortSignal.timeout(10_000).addEventListener('abort', resolve))
      await immediate()
      return clocks().map((now, index) => Math.round((now - before[index]!) / 1000))
    })
    expect(passed).toEqual([30, 30, 30, 30])
  })

  test('can clear, refresh and repeat timers, which fire in their order', async () => {
    const [fired] = await inProcess(async () => {
      const names: string[] = []
      const note = (name: string) => names.push(name)
      clearTimeout(setTimeout(note, 5, 'cleared'))
      clearImmediate(setImmediate(note, 'cleared'))
      const refreshed = setTimeout(note, 25, 'refreshed')
      const interval = setInterval(note, 10, 'tick')
      setTimeout(() => refreshed.refresh(), 20)
      setTimeout(() => clearInterval(interval), 35)
      await wait(100)
      return names
    })
    expect(fired).toEqual(['tick', 'tick', 'tick', 'refreshed'])
  })

  test('draws the same random values in two runs', async () => {
    const draw = () => [
      Math.random(),
      randomUUID(),
      crypto.randomUUID(),
      randomBytes(8),
      randomInt(1e9),
      crypto.getRandomValues(new Uint32Array(2)),
    ]
    const [one, other] = await inProcess(draw)
    expect(one).toEqual(other)
    expect(one![1]).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/)
    expect(one![1]).not.toBe(one![2])
    expect(draw()).not.toEqual(draw())
  })

  test('compresses without the thread pool, and may use synchronous crypto', async () => {
    const text = 'apples '.repeat(100_000)
    const [result] = await inProcess(async () => [
      String(await promisify(gunzip)(await earlyGzip(text))),
      pbkdf2Sync('a', 'b', 1, 4, 'sha256').length,
    ])
    expect(result).toEqual([text, 4])
  })

  test('takes its timers with it when it is killed', () =>
    play(async ({ run, fault, sleep }) => {
      const ticks: number[] = []
      let starts = 0
      run('app', () => void setInterval(start => ticks.push(start), 1000, ++starts))
      await sleep(2500)
      await fault({ type: 'kill', target: 'app-1', ms: 3000 })
      await sleep(4500)
      expect(ticks).toEqual([1, 1, 2])
    }))

  test('is stopped by SIGTERM and by the function that it has returned, and starts again after a crash', () =>
    play(async ({ run, fault, sleep }) => {
      const events: string[] = []
      run('app', () => {
        const timer = setInterval(() => undefined, 1000)
        if (events.push('start') === 4) setTimeout(() => Promise.reject(new Error('nothing handles this')), 10)
        process.on('SIGTERM', () => events.push('SIGTERM'))
        return () => clearInterval(timer) ?? events.push('close')
      })
      await sleep(100)
      await fault({ type: 'stop', target: 'app-1', ms: 100 })
      await sleep(2000)
      expect(events).toEqual(['start', 'SIGTERM', 'close', 'start', 'start'])
    }))

  test.each(Object.entries(SAVED_AS))('loads its modules anew: TypeScript saved as %s, with an await at the top', (_, save) => {
    writeFileSync(join(folder, 'count.ts'), 'export const state: { count: number } = await Promise.resolve({ count: 0 })\n')
    const main =
      "import { state } from './count.js'\nexport default (seen: number[]) => setInterval(() => seen.push(++state.count), 1000)\n"
    writeFileSync(join(folder, 'main.ts'), save(main))
    return play(async ({ run, fault, sleep }) => {
      const seen: number[] = []
      run('app', join(folder, 'main.ts'), { argument: seen })
      await sleep(2500)
      await fault({ type: 'kill', target: 'app-1', ms: 0 })
      await sleep(1500)
      expect(seen).toEqual([1, 2, 1])
    })
  })

  test('stands still with the whole world while work outside is done', () =>
    play(async ({ outside }) => {
      const before = Date.now()
      expect(await outside(() => readFile(import.meta.filename, 'utf8'))).toContain('work outside')
      await expect(outside(() => readFile(join(folder, 'missing')))).rejects.toThrow('ENOENT')
      expect(Date.now()).toBe(before)
    }))

  test('runs kafkajs, with gzip, while the answer to a write is lost', () =>
    play(async ({ run, kafka, fault, expect: expectOf }) => {
      await kafka.createTopic({ name: 'orders' })
      run('app', async () => {
        const producer = new Kafka({ brokers: kafka.brokers }).producer()
        await producer.connect()
        await producer.send({ topic: 'orders', compression: CompressionTypes.GZIP, messages: [{ value: 'apples' }] })
      })
      await fault({ type: 'lostAnswer', target: 'app-1' })
      await expectOf(kafka).toHaveRecords('orders', ['apples', 'apples'])
    }))

  test.each<[string, () => unknown, RegExp]>([
    [
      'a database on the network',
      () => once(connect(5432, 'database.invalid'), 'data'),
      /connect to database.invalid:5432 at test.*postgres\(\)/,
    ],
    ['fetch', () => fetch('http://bank.invalid/'), /fetch of http:\/\/bank.invalid/],
    ['a Unix socket', () => createServer().listen(join(folder, 'socket')), /calls listen on .*socket at test.*on a port/],
    ['a worker', () => new Worker('', { eval: true }), /Worker at test.*another thread/],
  ])('is refused %s, with the call and the way out', async (_, program, message) => {
    await expect(inProcess(program)).rejects.toThrow(message)
  })
})

describe('a simulation', () => {
  const surroundings = () => [
    Date,
    fetch,
    console.log,
    process.exit,
    process.exitCode,
    process.emit,
    Socket.prototype.connect,
    process.env['KAFKA_BROKERS'],
  ]

  test.each<[string, SimulationBody, SimulationOptions, RegExp]>([
    ['a failed expectation', ({ expect }) => expect([1, 2, 1]).toHaveNoDuplicates(), {}, /has \[ 1 \] again.*without any fault/s],
    ['a crash before any fault', ({ run, sleep }) => run('app', () => JSON.parse('{')) ?? sleep(10), {}, /app-1 crashes: SyntaxError/],
    ['a forgotten await', ({ expect, kafka }) => void expect(kafka).toHaveLag('nobody', 0), {}, /still waits. Put `await`/],
    [
      'a group that left before its first commit',
      async ({ run, expect, kafka }) => {
        await kafka.send('orders', 'a')
        run('app', async () => {
          const consumer = new Kafka({ brokers: kafka.brokers, logLevel: 0 }).consumer({
            groupId: 'billing',
            retry: { retries: 0, restartOnFailure: async () => false },
          })
          await consumer.subscribe({ topic: 'orders', fromBeginning: true })
          await consumer.run({ eachMessage: () => Promise.reject(new Error('a bug')) })
        })
        await expect(kafka).toHaveLag('billing', 0)
      },
      {},
      /Expected group billing to have a lag of 0 records, but it has 1/,
    ],
    ['a mistyped topic', ({ expect, kafka }) => expect(kafka).not.toHaveRecords('ordres', ['a']), {}, /there is no such topic/],
    ['a comparison with no limit', ({ expect }) => expect(1).not.toBeLessThan(undefined as never), {}, /the limit must be a number/],
    ['a comparison with no number', ({ expect }) => expect(null).toBeLessThan(1), {}, /must be a number, not null/],
    [
      'a failed expectation that a program catches',
      ({ run, expect, sleep }) =>
        run('app', () =>
          Promise.resolve()
            .then(() => expect(1).toBe(2))
            .catch(() => {}),
        ) ?? sleep(10),
      {},
      /Expected 1 to be 2/,
    ],
    [
      'a signal of a program to itself',
      ({ run, sleep }) => run('app', () => void process.kill(process.pid)) ?? sleep(10),
      {},
      /app-1.*143/,
    ],
    [
      'an exit with process.exitCode',
      ({ run, sleep }) => run('app', () => Object.assign(process, { exitCode: 7 }).exit()) ?? sleep(10),
      {},
      /app-1.*\b7\b/,
    ],
    ['a body that never ends', () => new Promise(() => undefined), { timeoutMs: 1000 }, /has not ended after 3 s of virtual time/],
    [
      'real work that never ends',
      ({ outside }) => outside(() => new Promise(() => undefined)),
      { realTimeoutMs: 300 },
      /raise realTimeoutMs/,
    ],
    ['an unknown target', ({ fault }) => fault({ type: 'kill', target: 'billing' }), {}, /The targets are node-1/],
    ['an unknown option', () => undefined, { seed: 3 } as never, /no option seed. Did you mean seeds/],
  ])('fails with a reason after %s, and leaves all as it was', async (_, body, options, message) => {
    const before = surroundings()
    await expect(play(body, options)).rejects.toThrow(message)
    expect(surroundings()).toEqual(before)
    await wait(1)
  })

  test('names the first act in which two runs of a seed differ', async () => {
    let delayMs = 100
    await expect(play(() => wait((delayMs += 100)))).rejects.toThrow(/timer of 200 ms, at test\/products\/simulation.*\n.*timer of 300 ms/)
  })

  test.each(Object.entries(EARLY))('refuses %s that a module took before the import', async (name, call) => {
    await expect(inProcess(() => call())).rejects.toThrow(new RegExp(`calls the real ${name} at test/products/simulation.*setupFiles`))
  })

  test('refuses fake timers', async () => {
    vi.useFakeTimers()
    await expect(play(() => undefined).finally(() => vi.useRealTimers())).rejects.toThrow('useRealTimers')
  })

  test('keeps the smallest failed run, runs it first next time, and writes it as a page', async () => {
    const body: SimulationBody = async ({ run, sleep, expect }) => {
      let starts = 0
      run('app', () => {
        starts++
        setTimeout(() => undefined, HOUR_MS)
      })
      await sleep(5000)
      expect(starts, '<b>Starts').toBe(1)
    }
    const file = join(folder, 'app.test.ts')
    const signal = new AbortController().signal
    const explored = (seeds: number) =>
      explore({ name: 'once', key: 'once', file, body, signal, runner: 'jest', settings: readSettings({ nodes: 1, seeds }) })
    await expect(explored(30)).rejects.toThrow(/has 1 fault:\n +\d\.\d\d s {2}app-1 gets SIGTERM.*OTTLA_SEED=\d+ npx jest/s)
    expect(JSON.parse(readFileSync(`${file}.failures.json`, 'utf8')).once).toMatchObject([{ faults: [{ target: 'app-1' }] }])
    const page = join(folder, 'run.html')
    vi.stubEnv('OTTLA_REPORT', page)
    await expect(explored(0)).rejects.toThrow(`As a page: ${page}`)
    expect(existsSync(page) && readFileSync(page, 'utf8')).toMatch(/\\u003cb>Starts.*app-1 starts again/)
  })
})

test('toHaveNoDuplicates compares by value, and only items that are alike', () =>
  play(({ expect: check }) => {
    check([1, '1', { id: 1 }, { id: '1' }, new Set([1]), new Set([2])]).toHaveNoDuplicates()
    const pair = [0, 1].map(turn => (turn === 0 ? { a: 1, b: [2] } : { b: [2], a: 1 }))
    check(pair).not.toHaveNoDuplicates()
    let reads = 0
    const counting = (id: number) => Object.defineProperty({}, 'id', { enumerable: true, get: () => ++reads && id })
    check(Array.from({ length: 1000 }, (_, id) => counting(id))).toHaveNoDuplicates()
    expect(reads).toBe(1000)
  }))
