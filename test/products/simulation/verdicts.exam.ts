// Each matcher and wait of a simulation against programs that are healthy, broken, or do nothing. Each case is a single run.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { connect } from 'node:net'
import os from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type ConsumerRunConfig, Kafka, type Producer } from 'kafkajs'
import { build } from 'rolldown'
import { beforeAll, chai, describe, expect, test, vi } from 'vitest'
import { Kafka as OttlaKafka } from '../../../src/index/client.ts'
import type { Fault, Program, Simulation, SimulationBody, SimulationOptions } from '../../../src/index/simulation.ts'
import { messageOf } from '../../../src/products/simulation/messages.ts'
import { readSettings } from '../../../src/products/simulation/options.ts'
import { runPlan } from '../../../src/products/simulation/run/run.ts'
import { installed, play, project } from './play.ts'

vi.setConfig({ testTimeout: 120_000 })

const KAFKAJS = createRequire(import.meta.url).resolve('kafkajs')
const GROUP = { groupId: 'billing', sessionTimeout: 6000, heartbeatInterval: 2000, maxWaitTimeInMs: 2000 }
const PASSES = /^passes$/

function runOnce(body: SimulationBody, options: SimulationOptions = {}) {
  const settings = readSettings({ nodes: 1, timeoutMs: 50_000, ...options })
  return runPlan({ file: fileURLToPath(import.meta.url), settings, body, signal: new AbortController().signal }, { seed: 0, faults: [] })
}

async function outcomeOf(body: SimulationBody, options?: SimulationOptions): Promise<string> {
  const { failure } = await runOnce(body, options)
  return failure === undefined ? 'passes' : messageOf(failure.error)
}

interface Billing extends Pick<ConsumerRunConfig, 'autoCommit'> {
  readonly fromBeginning?: boolean
  readonly handle?: (order: string, o: { readonly producer: Producer; readonly name: string }) => Promise<unknown>
}

/** A consumer of kafkajs in the group `billing`. */
function billing({ kafka }: Simulation, { handle, fromBeginning = true, autoCommit = true }: Billing = {}): Program {
  return async ({ name }) => {
    const client = new Kafka({ brokers: kafka.brokers, logLevel: 0 })
    const [consumer, producer] = [client.consumer(GROUP), client.producer()]
    await producer.connect()
    await consumer.subscribe({ topic: 'orders', fromBeginning })
    await consumer.run({ autoCommit, eachMessage: async ({ message }) => void (await handle?.(String(message.value), { producer, name })) })
  }
}

let bundledKafkajs: string
beforeAll(async () => {
  bundledKafkajs = (await build({ input: KAFKAJS, platform: 'node', write: false, output: { format: 'cjs', minify: true } })).output[0].code
})

/** A consumer in the group `billing`, in one minified file with kafkajs. @param options  those of `consumer.run`, as code */
const inBundle = (options: string) =>
  project({
    'billing.cjs': `${bundledKafkajs}
      const consumer = new module.exports.Kafka({ brokers: ['node-1:9092'] }).consumer(${JSON.stringify(GROUP)})
      consumer.subscribe({ topic: 'orders', fromBeginning: true }).then(() => consumer.run({ ${options} }))`,
  })

const writes =
  (topic: string, times = 1): Billing['handle'] =>
  (value, { producer }) =>
    producer.send({ topic, messages: Array.from({ length: times }, () => ({ value })) })

async function createTopics({ kafka }: Simulation): Promise<void> {
  for (const name of ['orders', 'invoices', 'dead']) await kafka.createTopic({ name })
}

describe('the verdicts', () => {
  const PROGRAMS = {
    healthy: { handle: writes('invoices') },
    'joins no group': undefined,
    'does nothing': { autoCommit: false },
    'only commits': {},
    'only throws': { handle: () => Promise.reject(new Error('a bug')) },
    'writes only dead letters': { handle: writes('dead') },
    duplicates: { handle: writes('invoices', 2) },
  }
  // `yes`: the matcher holds. `no`: its negation holds. `?`: neither does. A wait has no negation.
  // biome-ignore format: a table
  test.each<[keyof typeof PROGRAMS, ...string[]]>([
    // program                    records eachOnce committed noLag  noDeadLetter next   settled
    ['healthy',                   'yes',  'yes',   'yes',    'yes', 'yes',       'yes', 'yes'],
    ['joins no group',            'no',   'no',    '?',      '?',   'yes',       'no',  'no'],
    ['does nothing',              'no',   'no',    'no',     'no',  'yes',       'no',  'yes'],
    ['only commits',              'no',   'no',    'yes',    'yes', 'yes',       'no',  'yes'],
    ['only throws',               'no',   'no',    'no',     'no',  'yes',       'no',  'yes'],
    ['writes only dead letters',  'no',   'no',    'yes',    'yes', 'no',        'no',  'yes'],
    ['duplicates',                'no',   'no',    'yes',    'yes', 'yes',       'yes', 'yes'],
  ])('on a program that is: %s', async (name, ...expected) => {
    let verdicts: string[] = []
    const body: SimulationBody = async simulation => {
      const { run, kafka, expect } = simulation
      const passes = (wait: Promise<unknown>) => wait.then(() => true, () => false)
      const matcher = async (check: (matchers: Omit<ReturnType<typeof matchersOf>, 'not'>) => Promise<void>) =>
        (await passes(check(matchersOf()))) ? 'yes' : (await passes(check(matchersOf().not))) ? 'no' : '?'
      const matchersOf = () => expect(kafka)
      const wait = async (call: Promise<unknown>) => ((await passes(call)) ? 'yes' : 'no')
      await createTopics(simulation)
      await kafka.send('orders', 'a')
      run('billing', name === 'joins no group' ? () => undefined : billing(simulation, PROGRAMS[name] as Billing))
      verdicts = await Promise.all([
        matcher(topic => topic.toHaveRecords('invoices', ['a'])),
        matcher(topic => topic.toHaveEachOnce('invoices', ['a'])),
        matcher(group => group.toHaveCommitted('billing', 'orders', 1)),
        matcher(group => group.toHaveLag('billing', 0)),
        matcher(topic => topic.toHaveRecords('dead', [])),
        wait(kafka.next('invoices')),
        wait(kafka.settled('billing')),
      ])
    }
    expect([await outcomeOf(body, { timeoutMs: 5000 }), ...verdicts]).toEqual(['passes', ...expected])
  })

  test('`settled` does not take a killed member for a reader', async () => {
    const body: SimulationBody = async simulation => {
      const { run, kafka, fault } = simulation
      await createTopics(simulation)
      run('billing', billing(simulation, { fromBeginning: false, handle: writes('invoices') } as Billing))
      await kafka.settled('billing')
      await fault({ type: 'kill', target: 'billing-1' })
      await kafka.settled('billing')
      await kafka.send('orders', 'a')
      await kafka.next('invoices')
    }
    expect(await outcomeOf(body)).toBe('passes')
  })
})

describe('a lag of kafkajs after a fault', () => {
  /** The fault comes while the handler is at work on the last order. */
  const lagAfter =
    (fault: Fault, program: Billing | string, workMs = 200): SimulationBody =>
    async simulation => {
      const { run, kafka, expect, sleep } = simulation
      await createTopics(simulation)
      run('billing', typeof program === 'string' ? program : billing(simulation, { ...program, handle: () => sleep(workMs) }))
      await kafka.settled('billing')
      await kafka.send('orders', 'a')
      await sleep(workMs - 100)
      await simulation.fault(fault)
      if (fault.target === 'billing-1') await kafka.send('orders', 'while it is down')
      await expect(kafka).toHaveLag('billing', 0)
    }
  const BROKER_DIES: Fault = { type: 'kill', target: 'node-1', ms: 300 }
  /** After this much work, kafkajs sends a heartbeat before it commits. */
  const SLOW_MS = 3500
  const inFile = (workMs = 200) =>
    project({
      'billing.cjs': `const consumer = new (require(${JSON.stringify(KAFKAJS)}).Kafka)({ brokers: ['node-1:9092'] }).consumer(${JSON.stringify(GROUP)})
        const eachMessage = () => new Promise(resolve => setTimeout(resolve, ${workMs}))
        consumer.subscribe({ topic: 'orders', fromBeginning: true }).then(() => consumer.run({ eachMessage }))`,
    })
  const bundled = (workMs: number, autoCommit = true) =>
    lagAfter(
      BROKER_DIES,
      inBundle(`autoCommit: ${autoCommit}, eachMessage: () => new Promise(done => setTimeout(done, ${workMs}))`),
      workMs,
    )

  test.each<[string, () => SimulationBody, RegExp]>([
    ['does not count if the last commit found no broker', () => lagAfter(BROKER_DIES, {}), PASSES],
    ['does not count then for a program in a file either', () => lagAfter(BROKER_DIES, inFile()), PASSES],
    ['does not count if the heartbeat before the last commit found no broker', () => lagAfter(BROKER_DIES, {}, SLOW_MS), PASSES],
    ['does not count after such a heartbeat of a program in a file', () => lagAfter(BROKER_DIES, inFile(SLOW_MS), SLOW_MS), PASSES],
    ['does not count after a failed commit of a bundle', () => bundled(200), PASSES],
    ['does not count after a failed heartbeat of a bundle', () => bundled(SLOW_MS), PASSES],
    ['counts if a bundle never commits', () => bundled(SLOW_MS, false), /it has 1.*not seen to commit/],
    [
      'counts after such a heartbeat if the program never commits',
      () => lagAfter(BROKER_DIES, { autoCommit: false }, SLOW_MS),
      /it has 1.*not seen to commit/,
    ],
    ['counts if the program never commits', () => lagAfter(BROKER_DIES, { autoCommit: false }), /it has 1.*not seen to commit/],
    [
      'counts if the program starts again at the end of the topic',
      () => lagAfter({ type: 'kill', target: 'billing-1' }, { fromBeginning: false }),
      /it has 2.*has skipped records/,
    ],
  ])('%s', async (_, body, outcome) => expect(await outcomeOf(body())).toMatch(outcome))
})

describe('a process that is away while another takes over its work', () => {
  type Check = (simulation: Simulation, payments: string[]) => Promise<void>
  const eachOnce: Check = ({ expect, kafka }) => expect(kafka).toHaveEachOnce('invoices', ['a'])
  const paidOnce =
    (matcher: Check): Check =>
    (simulation, payments) =>
      matcher(simulation, payments).then(() => simulation.expect(payments).toHaveNoDuplicates())
  const noLag = paidOnce(({ expect, kafka }) => expect(kafka).toHaveLag('billing', 0))
  const committed = paidOnce(({ expect, kafka }) => expect(kafka).toHaveCommitted('billing', 'orders', 1))
  const stillWaits: Check = async ({ expect, kafka }) => {
    await expect(kafka).toHaveLag('billing', 1)
    await expect(kafka).not.toHaveCommitted('billing', 'orders', 1)
  }

  test.each<[string, Partial<Fault> & { isCareful?: true }, Check, RegExp]>([
    ['writes a duplicate after a pause that outlasts all time limits', { ms: 130_000 }, eachOnce, /more than one of/],
    ['writes a duplicate after a long cut', { type: 'cut', ms: 100_000 }, eachOnce, /more than one of/],
    ['passes if it looks before it writes', { ms: 70_000, isCareful: true }, eachOnce, PASSES],
    ['acts before a lag of 0 holds', { ms: 15_000 }, noLag, /to have no duplicates/],
    ['acts before the last commit counts', { ms: 15_000 }, committed, /to have no duplicates/],
    ['does not delay a matcher about the present moment', { ms: 15_000 }, stillWaits, PASSES],
    ['is not waited for if it never comes back', { ms: Number.POSITIVE_INFINITY }, noLag, PASSES],
    ['leaves the truth unknown if it comes back after a day', { ms: 86_400_000 }, eachOnce, /cannot be checked.*ms: Infinity/],
  ])('%s', async (_, { isCareful, ...fault }, check, outcome) => {
    const body: SimulationBody = async simulation => {
      const { run, kafka, sleep } = simulation
      const [payments, workers]: [string[], string[]] = [[], []]
      const handle: Billing['handle'] = async (order, tools) => {
        workers.push(tools.name)
        for (const ms of [400, 400]) await sleep(ms)
        if (isCareful && payments.includes(order)) return
        payments.push(order)
        // It goes on after errors, as a program does that must not lose an invoice.
        while (!(await writes('invoices')!(order, tools).catch(() => false))) await sleep(1000)
      }
      await createTopics(simulation)
      run('billing', billing(simulation, { handle }), { copies: 2 })
      await kafka.settled('billing')
      await kafka.send('orders', 'a')
      await simulation.fault({ type: 'pause', target: await kafka.until(() => workers[0]), ...fault })
      await check(simulation, payments)
    }
    expect(await outcomeOf(body, { timeoutMs: 30_000 })).toMatch(outcome)
  })
})

describe("a tool of the test that a program's process waits for", () => {
  const TOOLS: Record<string, (simulation: Simulation, isOpen: () => boolean) => Promise<unknown>> = {
    sleep: ({ sleep }) => sleep(2000),
    until: ({ kafka }, isOpen) => kafka.until(isOpen),
    next: ({ kafka }) => kafka.next('orders'),
    matcher: ({ kafka, expect }) => expect(kafka).not.toHaveRecords('orders', []),
  }

  test.each(Object.entries(TOOLS))('%s ends with a kill, and waits for the end of a pause', async (name, tool) => {
    const doneAt = new Map<string, number>()
    const body: SimulationBody = async simulation => {
      const { run, kafka, fault, sleep } = simulation
      let isOpen = false
      await createTopics(simulation)
      const begun = Date.now()
      run('app', ({ name }) => void tool(simulation, () => isOpen).then(() => doneAt.set(name, Date.now() - begun)), { copies: 3 })
      await sleep(1000)
      await fault({ type: 'kill', target: 'app-1', ms: Number.POSITIVE_INFINITY })
      await fault({ type: 'pause', target: 'app-2', ms: 4000 })
      isOpen = true
      // The killed process takes none of them.
      for (const order of name === 'next' ? ['a', 'b'] : ['a']) await kafka.send('orders', order)
      await sleep(5000)
    }
    expect(await outcomeOf(body)).toBe('passes')
    expect([...doneAt].map(([copy, ms]) => [copy, ms >= 5000])).toEqual([
      ['app-3', false],
      ['app-2', true],
    ])
  })

  test('a fault against itself is its last act', async () => {
    const acts: string[] = []
    const kill: Fault = { type: 'kill', target: 'app-1', ms: Number.POSITIVE_INFINITY }
    await runOnce(
      ({ run, fault, sleep }) => run('app', () => acts.push('before') && fault(kill).then(() => acts.push('after'))) ?? sleep(100),
    )
    expect(acts).toEqual(['before'])
  })
})

describe('a failed assertion', () => {
  const inHandler =
    (handle: (simulation: Simulation) => unknown): SimulationBody =>
    async simulation => {
      await createTopics(simulation)
      await simulation.kafka.send('orders', 'a')
      simulation.run('billing', billing(simulation, { handle: async () => handle(simulation) }))
      await simulation.sleep(5000)
    }
  const caught = (check: () => unknown) => async () => {
    try {
      await check()
    } catch (error) {
      if (error instanceof Error) console.error(error, Reflect.get(error, 'status'))
    }
  }

  test.each<[string, (simulation: Simulation) => unknown, RegExp]>([
    ['of node:assert fails the test', () => assert.ok(false, 'came twice'), /came twice/],
    ['of a comparison of node:assert fails the test', () => assert.deepEqual([1], [2]), /deep-equal/],
    ["of the runner's expect fails the test", () => expect(1).toBe(2), /expected 1 to be 2/],
    ['of chai fails the test', () => chai.assert.equal(1, 2), /expected 1 to equal 2/],
    ['about kafka fails the test', ({ expect, kafka }) => caught(() => expect(kafka).toHaveLag('billing', 7))(), /lag of 7/],
    ['that the program catches does not', caught(() => assert.ok(false)), PASSES],
    ['that is expected does not', () => assert.throws(() => assert.ok(false), assert.AssertionError), PASSES],
    ['that chai makes on the way to a pass does not', () => chai.expect({ a: 1, b: 2 }).not.to.include({ a: 1, b: 3 }), PASSES],
    ['is not seen in another error', () => Promise.reject(new Error('try again')), PASSES],
  ])('in a handler of kafkajs %s', async (_, handle, outcome) => {
    expect(await outcomeOf(inHandler(handle), { timeoutMs: 2000 })).toMatch(outcome)
  })

  test.each([
    ['eachMessage: () => require("assert").ok(false, "came twice")', 'came twice'],
    ['eachBatch: async () => require("assert").ok(false, "came twice")', 'came twice'],
    ['eachMessage() { try { require("assert").ok(false) } catch {} }', 'passes'],
    ['eachMessage() { throw new Error("try again") }', 'passes'],
  ])('in a bundle with %s: %s', async (handler, outcome) => {
    const body: SimulationBody = async ({ run, kafka, sleep }) => {
      await kafka.send('orders', 'a')
      run('billing', inBundle(handler))
      await sleep(5000)
    }
    expect(await outcomeOf(body)).toBe(outcome)
  })

  test("fails the test although Ottla's client tries the handler again", async () => {
    const body: SimulationBody = async ({ run, kafka, sleep }) => {
      await kafka.send('orders', 'a')
      run('billing', () => {
        const consumer = new OttlaKafka({ bootstrapServers: kafka.brokers }).consumer({ groupId: 'billing', autoOffsetReset: 'earliest' })
        consumer.subscribe(['orders'])
        return consumer.run({ each: () => assert.fail('came twice'), retries: 1000 })
      })
      await sleep(5000)
    }
    expect(await outcomeOf(body)).toBe('came twice')
  })

  test('fails the test although the program listens for errors that nothing handles', async () => {
    const program = () => {
      process.on('uncaughtException', () => undefined)
      createServer(() => assert.fail('called twice')).listen(3000)
    }
    const body: SimulationBody = ({ run, sleep }) => run('app', program) ?? Promise.race([fetch('http://app:3000'), sleep(1000)])
    expect(await outcomeOf(body)).toBe('called twice')
  })

  test("passes if it is the program's own check, which its web framework catches", async () => {
    const main = project({
      'app.cjs': `require('framework')(async () => require('node:assert')(false, 'no id'))`,
      ...installed('framework', {}, { 'index.js': 'module.exports = route => route().catch(error => console.log(error.status ?? 500))' }),
    })
    const { failure, output } = await runOnce(({ run, sleep }) => run('app', main) ?? sleep(100))
    expect([failure, output[0]?.text]).toEqual([undefined, 'app-1: 500'])
  })
})

describe('the cause is named', () => {
  test('if a program takes KAFKA_BROKERS for one address', async () => {
    const program = () => new Kafka({ brokers: [process.env['KAFKA_BROKERS']!], retry: { retries: 0 } }).producer().connect()
    const outcome = play(({ run, sleep }) => run('shop', program) ?? sleep(1000), { nodes: 2 })
    await expect(outcome).rejects.toThrow(/KAFKA_BROKERS is a list.*env: \{ KAFKA_BROKERS: 'node-1:9092' \}/)
  })

  test('if a client is too old, also in a run that passes', async () => {
    const produceV0 = Buffer.from('00000014000000000000000100000001000003e800000000', 'hex')
    const program = () => void connect(9092, 'node-1').resume().write(produceV0)
    const { failure, causes } = await runOnce(({ run, sleep }) => run('shop', program) ?? sleep(100))
    expect([failure, causes]).toEqual([undefined, [expect.stringMatching(/refused shop-1: Produce v0.*update the client/)]])
  })

  test('if runs differ by a file', async () => {
    const main = project({
      'app.cjs': `const fs = require('node:fs')
        fs.appendFileSync(__dirname + '/count.txt', '0')
        setTimeout(() => {}, fs.readFileSync(__dirname + '/count.txt', 'utf8').length + 10)`,
    })
    writeFileSync(join(dirname(main), 'count.txt'), '')
    const error = await play(({ run, sleep }) => run('app', main) ?? sleep(100)).catch(String)
    expect(error).toMatch(/Files that a run changes.*count\.txt/)
    expect(error).not.toContain('reload its modules')
  })

  test('if Node reads a variable only at its start', async () => {
    const { causes } = await runOnce(({ run }) => run('app', () => undefined, { env: { LC_ALL: 'tr_TR', PORT: 1 } }))
    expect(causes).toEqual([expect.stringContaining('Node ignores LC_ALL')])
  })
})

test('each process has the time zone and the folders of its variables', async () => {
  const surroundings = () => [new Date(0).getTimezoneOffset(), os.tmpdir(), os.homedir()]
  const [before, seen] = [surroundings(), new Map<string, unknown>()]
  await runOnce(async ({ run, sleep }) => {
    const note = (name: string) => sleep(10).then(() => seen.set(name, surroundings()))
    run('tokyo', () => note('tokyo'), { env: { TZ: 'Asia/Tokyo', TMPDIR: '/scratch/', HOME: '/home/shop' } })
    run('lima', () => {
      process.env['TZ'] = 'America/Lima'
      seen.set('lima', surroundings())
    })
    await note('test')
    run('later', () => note('later'))
    await sleep(100)
  })
  const expected = { tokyo: [-540, '/scratch', '/home/shop'], lima: before.with(0, 300), test: before, later: before }
  expect([Object.fromEntries(seen), surroundings()]).toEqual([expected, before])
})
