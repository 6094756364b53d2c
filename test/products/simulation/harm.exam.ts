// The message and the page of a failed simulation tell the harm.
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import { type ConsumerRunConfig, Kafka, logLevel, type Producer } from 'kafkajs'
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest'
import type { Simulation, SimulationBody } from '../../../src/index/simulation.ts'
import {
  accessibilityFaults,
  HAS_CHROMIUM,
  launchChromium,
  NARROW,
  openTab,
  sidewaysPixels,
  WITHOUT_CHROMIUM,
} from '../console/browser/chromium.ts'
import { play } from './play.ts'
import { pg } from './postgres/conversations.ts'

vi.setConfig({ testTimeout: 300_000 })

const folder = mkdtempSync(join(tmpdir(), 'ottla-harm-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
afterEach(() => void vi.unstubAllEnvs())

const wait = (ms: number) => new Promise(resolve => setTimeout(resolve, ms))
/** Only the seed 1 has faults: the body causes them itself. */
const messageOf = (body: SimulationBody) => play(body, { seeds: 1, faults: [], cores: 1, timeoutMs: 20_000 }).then(() => 'passed', String)

type Handlers = (producer: Producer) => ConsumerRunConfig

async function start({ brokers }: Simulation['kafka'], handlers: Handlers) {
  const client = new Kafka({ brokers: [...brokers], logLevel: logLevel.NOTHING })
  const consumer = client.consumer({ groupId: 'billing', sessionTimeout: 6000, heartbeatInterval: 1000, maxWaitTimeInMs: 100 })
  const producer = client.producer()
  await Promise.all([consumer.connect(), producer.connect()])
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run(handlers(producer))
}

/** Kills the program half a second after it got order 4, and then fails the test. */
const killedAtOrder4 =
  (handlers: Handlers): SimulationBody =>
  async ({ run, kafka, sleep, fault, seed }) => {
    for (const name of ['orders', 'invoices', 'rejects']) await kafka.createTopic({ name })
    run('billing', () => start(kafka, handlers))
    for (let id = 1; id <= 6; id++) {
      await kafka.send('orders', { amount: 4, id })
      await sleep(500)
      if (id === 4 && seed > 0) await fault({ type: 'kill', target: 'billing-1', ms: 100 })
      await sleep(1000)
    }
    await sleep(15_000)
    if (seed > 0) throw new Error('on purpose')
  }

const invoice = (producer: Producer, value: object, topic = 'invoices') =>
  producer.send({ topic, messages: [{ value: JSON.stringify(value) }] })
const each =
  (work: (producer: Producer, order: number) => unknown): Handlers =>
  producer => ({ eachMessage: async ({ message }) => void (await work(producer, JSON.parse(String(message.value)).id)) })

test('a lost record is told with its commit, its cause and the advice for its client', async () => {
  const message = await messageOf(killedAtOrder4(each((producer, order) => void wait(800).then(() => invoice(producer, { order })))))
  expect(message).toMatch(
    /Order 4 is lost:\n.*it was delivered to billing-1\n.*billing-1 committed a later offset.*\n.*billing-1 was killed\n/,
  )
  expect(message).toMatch('So it commits before its work is done.\nWith kafkajs: await the work')
})

test('a doubled record is told with the lines that name it, and a counter is not taken for its id', async () => {
  const message = await messageOf(
    killedAtOrder4(producer => {
      let id = 0
      return each(async (_, order) => {
        await invoice(producer, { id: ++id, order })
        console.log(`billed order ${order}`)
        await wait(800)
      })(producer)
    }),
  )
  expect(message).toMatch(
    /Order 4 was handled twice:\n(.*\n){2}.*printed: billed order 4\n.*was killed\n.*delivered again.*\n.*stored again/,
  )
})

test('an order that a filter drops is not lost', async () => {
  const message = await messageOf(killedAtOrder4(each((producer, order) => order % 2 === 1 && invoice(producer, { order }))))
  expect(message).toMatch('on purpose')
  expect(message).not.toMatch(/lost|twice|waits/)
})

test('an order that ends as a dead letter is not lost', async () => {
  const message = await messageOf(async simulation => {
    const topicOf = (id: number) => (id === 2 && simulation.seed > 0 ? 'rejects' : 'invoices')
    await killedAtOrder4(each((producer, id) => invoice(producer, { id }, topicOf(id))))(simulation)
  })
  expect(message).toMatch('on purpose')
  expect(message).not.toMatch(/lost|twice|waits/)
})

test('a call that is made twice is told', async () => {
  const pay = (id: number) => fetch(`http://payments.example/orders/${id}/payment`, { method: 'POST' }).then(() => wait(800))
  const message = await messageOf(async simulation => {
    simulation.serve('payments.example', () => Response.json({ paid: true }))
    await killedAtOrder4(each((_, id) => pay(id)))(simulation)
  })
  expect(message).toMatch(
    /Order 4 was handled twice:\n.*\n.*billing-1 called POST \S*\/orders\/4\/payment.*responded with 200\n.*was killed/,
  )
  expect(message).toMatch('idempotency key')
})

test('a request whose row is stored and whose record is not is told with its statements', async () => {
  const message = await messageOf(async ({ run, kafka, postgres, sleep, fault, seed }) => {
    const db = await postgres()
    await db.query('CREATE TABLE orders (id int)')
    await kafka.createTopic({ name: 'orders' })
    run('shop', async () => {
      const pool = new pg.Pool({ connectionString: db.url }).on('error', () => {})
      const producer = new Kafka({ brokers: [...kafka.brokers], logLevel: logLevel.NOTHING }).producer()
      await producer.connect()
      createServer(async (request, response) => {
        const { id } = (await json(request)) as { id: number }
        await pool.query('INSERT INTO orders VALUES ($1)', [id])
        response.end()
        await wait(800).then(() => invoice(producer, { id }, 'orders'))
      }).listen(3000)
    })
    for (let id = 1; id <= 4; id++) {
      await sleep(1000)
      await fetch('http://shop:3000/orders', { method: 'POST', body: JSON.stringify({ id }) })
      if (id === 3 && seed > 0) await fault({ type: 'kill', target: 'shop-1', ms: 100 })
    }
    await sleep(2000)
    if (seed > 0) throw new Error('on purpose')
  })
  expect(message).toMatch(
    /Input 3 is lost:\n.*shop-1 ran INSERT INTO orders VALUES \(\$1\) with 3.*\n.*test called POST.*\n.*shop-1 was killed/,
  )
  expect(message).toMatch('outbox')
})

test('a Kafka client with a fixed local address reaches the brokers', async () => {
  const connect = () => new Kafka({ brokers: ['127.0.0.1:43092'], retry: { retries: 0 }, logLevel: logLevel.NOTHING }).producer().connect()
  const message = await messageOf(({ run, sleep }) => {
    run('app', connect)
    return sleep(2000)
  })
  expect(message).toBe('passed')
})

describe('the output of a program', () => {
  const printed = (program: () => void) =>
    messageOf(async ({ run, sleep }) => {
      run('app', program)
      await sleep(100)
      throw new Error('on purpose')
    })

  test('loses its colours', async () => {
    expect(await printed(() => console.log('\x1b[32mstarted\x1b[39m'))).toMatch('app-1: started\n')
  })

  test('shows an error, however many lines follow it', async () => {
    const message = await printed(() => {
      console.error('ERROR the consumer has stopped')
      for (let beat = 0; beat < 10; beat++) console.log('healthy')
    })
    expect(message).toMatch(/Errors in the output:\n.*app-1: ERROR the consumer has stopped\n\n/)
  })
})

/** The records of a batch are handled in parallel, and the last one, which is the fastest, commits past the others. */
const commitsOverSlowRecords: SimulationBody = async ({ run, kafka, sleep, fault, seed }) => {
  const done = new Set<string>()
  await kafka.createTopic({ name: 'orders' })
  for (const id of [1, 2, 3]) await kafka.send('orders', { id })
  run('thumbs', () =>
    start(kafka, () => ({
      autoCommitThreshold: 1,
      async eachBatch({ batch, resolveOffset, commitOffsetsIfNecessary }) {
        console.log('<img src=x onerror=alert(1)></script>')
        const handle = async ({ offset }: { offset: string }) => {
          await wait(offset === '2' ? 100 : 2000)
          done.add(offset)
          resolveOffset(offset)
          await commitOffsetsIfNecessary()
        }
        await Promise.all(batch.messages.map(handle))
      },
    })),
  )
  await kafka.until(() => done.size > 0)
  await sleep(100)
  if (seed > 0) await fault({ type: 'kill', target: 'thumbs-1', ms: 100 })
  await kafka.until(() => done.size === 3)
}

test('work that cannot be seen is told by the offsets that were delivered and committed before the kill', async () => {
  expect(await messageOf(commitsOverSlowRecords)).toMatch(
    /thumbs-1 got offsets 0 to 2\n.*printed.*\n.*thumbs-1 committed offset 3\n.*thumbs-1 was killed\nOffsets 0 to 2 arrived in the last/,
  )
})

test.skipIf(!HAS_CHROMIUM)(
  `the page draws the process, its commits and its output, and ends with the work${WITHOUT_CHROMIUM}`,
  async () => {
    const file = join(folder, 'run.html')
    vi.stubEnv('OTTLA_REPORT', file)
    await messageOf(commitsOverSlowRecords)
    await using browser = await launchChromium()
    const { page, faults } = await openTab(browser, pathToFileURL(file).href, { viewport: NARROW })
    await page.goto(pathToFileURL(file).href)
    expect(await page.locator('.events').innerText()).toMatch(
      /<img src=x onerror=alert\(1\)><\/script>.*Commits offset 3 of orders-0.*Was killed/s,
    )
    expect(await page.locator('[data-process="thumbs-1"] .span').count()).toBeGreaterThan(0)
    expect(await page.locator('[data-member="thumbs-1"]').innerText()).toMatch('dead')
    expect(Number(await page.getByRole('slider').getAttribute('max'))).toBeLessThan(10_000)
    expect([await accessibilityFaults(page), await sidewaysPixels(page), faults]).toEqual([[], 0, []])
  },
)
