// No simulation passes because a fault did not happen, or because it looked too early. An exam, as simulation.test.ts.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ConsumerRunConfig, Kafka as KafkaJS } from 'kafkajs'
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest'
import { Kafka } from '../../../src/index/client.ts'
import { type Fault, type SimulationBody, type SimulationOptions, simulate } from '../../../src/index/simulation.ts'
import { explore } from '../../../src/products/simulation/explore.ts'
import type { PlannedFault } from '../../../src/products/simulation/faults.ts'
import { readSettings } from '../../../src/products/simulation/options.ts'
import { runPlan } from '../../../src/products/simulation/run/run.ts'

const printed = vi.hoisted((): string[] => [])
vi.mock('node:fs', async original => {
  const fs = await original<typeof import('node:fs')>()
  const writeSync = (...args: Parameters<typeof fs.writeSync>) => (args[0] === 2 ? printed.push(args[1]) : fs.writeSync(...args))
  return { ...fs, writeSync }
})
vi.setConfig({ testTimeout: 120_000 })

const folder = mkdtempSync(join(tmpdir(), 'ottla-faults-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
afterEach(() => void vi.unstubAllEnvs())

const play = (body: SimulationBody, options: SimulationOptions = {}) =>
  simulate('a test', { nodes: 1, seeds: 0, keepFailures: false, ...options }, body)

function testOf(name: string, options: SimulationOptions, body: SimulationBody) {
  const settings = readSettings({ nodes: 1, seeds: 0, cores: 1, ...options })
  return {
    name,
    key: name,
    file: join(folder, 'app.test.ts'),
    body,
    settings,
    signal: new AbortController().signal,
    runner: 'jest',
  } as const
}

const idle = () => void setInterval(() => undefined, 1000)

test.each([
  [{}, 'false'],
  [{ 'broker.demotion.enable': true }, 'true'],
])('with the settings %j, the demotion of slow brokers is %s', (config, value) =>
  play(
    async ({ kafka }) => {
      await using client = new Kafka({ bootstrapServers: kafka.brokers })
      const [broker] = await client.admin().describeConfigs([{ type: 'broker', name: '1', keys: ['broker.demotion.enable'] }])
      expect(broker!.entries).toMatchObject([{ value }])
    },
    { config },
  ),
)

describe('drawn faults', () => {
  test('are drawn again for a seed that is shorter than the run without faults', async () => {
    const body: SimulationBody = async ({ run, sleep, seed }) => {
      run('app', idle)
      await sleep(seed === 0 ? 60_000 : 100)
    }
    printed.length = 0
    await play(body, { seeds: 3, faults: ['clockJump'] })
    expect(printed.filter(line => line.startsWith('Warning'))).toEqual([])
  })

  test('hit the brokers of a body without programs', async () => {
    vi.stubEnv('OTTLA_SEED', '1')
    await play(({ sleep }) => sleep(100), { faults: ['slowDisk'] })
    expect(printed.at(-1)).toMatch('the disk of node-1 is slow')
  })

  test('fail the test if none of them can happen', async () => {
    const played = play(({ run, sleep }) => run('app', idle) ?? sleep(100), { seeds: 2, faults: ['lostAnswer'] })
    await expect(played).rejects.toThrow(/No random fault happened in any seed.*lostAnswer/)
  })

  test('give a warning if they are kept for a program that has another name now', async () => {
    const renamed = testOf('renamed', {}, ({ run, sleep }) => run('app', idle) ?? sleep(100))
    const faults: PlannedFault[] = [{ type: 'kill', target: 'old-1', ms: 10, when: { atMs: 5 } }]
    writeFileSync(`${renamed.file}.failures.json`, JSON.stringify({ renamed: [{ seed: 4, faults }] }))
    await explore(renamed)
    expect(printed.at(-1)).toMatch(/Warning: renamed: the kept run of seed 4 passes, but 1 of its 1 fault did not happen.*failures\.json/)
  })
})

describe('fault()', () => {
  test('waits for a target that is down', () =>
    play(async ({ run, fault, sleep }) => {
      let starts = 0
      run('app', () => {
        starts++
        idle()
      })
      await sleep(10)
      for (let kills = 0; kills < 2; kills++) await fault({ type: 'kill', target: 'app-1', ms: 1010 })
      await sleep(2000)
      expect(starts).toBe(3)
    }))

  test('keeps the order of timers when a short pause falls into a long one', () =>
    play(async ({ run, fault, sleep }) => {
      const fired: number[] = []
      run('app', () => [100, 1000].map(ms => setTimeout(() => fired.push(ms), ms)))
      for (const ms of [3000, 200]) {
        await sleep(80)
        await fault({ type: 'pause', target: 'app-1', ms })
      }
      await sleep(4000)
      expect(fired).toEqual([100, 1000])
    }))

  test.each<[Fault, RegExp]>([
    [{ type: 'kill', target: 'done-1' }, /has waited for 1 s, but done-1 has ended/],
    [{ type: 'rebalance', target: 'app-1' }, /app-1 has joined no consumer group/],
    [{ type: 'rebalance', target: 'node-1' }, /must be a program/],
    [{ type: 'slowDisk', target: 'app-1' }, /must be a broker/],
    [{ type: 'lostAnswer', target: 'app-1' }, /lostAnswer of app-1 never happened/],
    [{ type: 'pause', target: 'app-1', ms: -1 }, /ms of a pause cannot be -1/],
  ])('fails the test for %j, which cannot happen', async (given, message) => {
    const body: SimulationBody = async ({ run, fault, sleep }) => {
      run('app', idle)
      run('done', () => undefined)
      await sleep(10)
      await fault(given)
    }
    await expect(play(body, { timeoutMs: 1000 })).rejects.toThrow(message)
  })

  test.each(['range', 'cooperative-sticky'] as const)('takes partitions away in a rebalance with %s, and gives them back', assignor =>
    play(async ({ run, kafka, fault, sleep }) => {
      let owned = 0
      await kafka.createTopic({ name: 'orders', partitions: 4 })
      run('app', () => {
        const settings = { groupId: 'billing', heartbeatIntervalMs: 200, partitionAssignors: [assignor] }
        const consumer = new Kafka({ bootstrapServers: kafka.brokers }).consumer(settings)
        consumer.subscribe(['orders'], {
          onPartitionsAssigned: ({ length }) => void (owned += length),
          onPartitionsRevoked: ({ length }) => void (owned -= length),
        })
        return consumer.run({ each: () => undefined })
      })
      await kafka.until(() => owned === 4)
      await fault({ type: 'rebalance', target: 'app-1', ms: 5000 })
      await sleep(4000)
      expect(owned).toBe(2)
      await sleep(3000)
      expect(owned).toBe(4)
    }),
  )
})

test.each(['toHaveEachOnce', 'toHaveRecords'] as const)(
  '%s sees a duplicate that comes when a group has found its dead member',
  async name => {
    const body: SimulationBody = async ({ run, kafka, fault, expect }) => {
      for (const topic of ['orders', 'invoices']) await kafka.createTopic({ name: topic })
      await kafka.send('orders', 'apples')
      run('app', async () => {
        const client = new KafkaJS({ brokers: kafka.brokers })
        const [producer, consumer] = [client.producer(), client.consumer({ groupId: 'billing', sessionTimeout: 50_000 })]
        await Promise.all([producer.connect(), consumer.subscribe({ topic: 'orders', fromBeginning: true })])
        await consumer.run({
          autoCommit: false,
          eachMessage: async ({ message: { value } }) => void (await producer.send({ topic: 'invoices', messages: [{ value }] })),
        })
      })
      await kafka.next('invoices')
      await fault({ type: 'kill', target: 'app-1' })
      await expect(kafka)[name]('invoices', ['apples'])
    }
    const { failure } = await runPlan(testOf(name, {}, body), { seed: 0, faults: [] })
    expect(String(failure?.error)).toMatch(/more than one of|apples, apples/)
  },
)

test("the warnings of Ottla's client have virtual time", async () => {
  const body: SimulationBody = async ({ run, kafka, fault, sleep }) => {
    await fault({ type: 'kill', target: 'node-1', ms: 60_000 })
    run('app', () => new Kafka({ bootstrapServers: kafka.brokers }).producer().send({ topic: 'orders', value: 'apples' }))
    await sleep(30_000)
  }
  const { failure, output } = await runPlan(testOf('warns', {}, body), { seed: 0, faults: [] }, { seeksEarlyFunctions: true })
  expect([failure, output[0]?.text]).toEqual([undefined, expect.stringMatching(/^app-1: 00:00:\S+ WARN/)])
})

test('the judge does not take a leader that stands still for the present one', async () => {
  const body: SimulationBody = async ({ run, kafka, fault }) => {
    await kafka.createTopic({ name: 'orders', partitions: 3 })
    await fault({ type: 'pause', target: 'node-3', ms: 200_000 })
    const records = [0, 1, 2].map(partition => ({ topic: 'orders', partition, value: 'apples' }))
    await new Promise(resolve =>
      run('app', () => {
        const producer = new Kafka({ bootstrapServers: kafka.brokers[0]! }).producer()
        return Promise.all(records.map(record => producer.send(record))).then(resolve)
      }),
    )
  }
  expect((await runPlan(testOf('paused', { nodes: 3 }, body), { seed: 0, faults: [] })).failure).toBeUndefined()
})

test('the page of a failed run is not replaced by that of another test', async () => {
  vi.stubEnv('OTTLA_SEED', '0')
  vi.stubEnv('OTTLA_REPORT', join(folder, 'run.html'))
  const outcomes = { first: 1, second: 2, third: 1 }
  for (const [name, value] of Object.entries(outcomes)) await explore(testOf(name, {}, ({ expect }) => expect(value).toBe(1))).catch(String)
  expect(readFileSync(join(folder, 'run.html'), 'utf8')).toMatch('"title":"second"')
  expect(readFileSync(join(folder, 'run-2.html'), 'utf8')).toMatch('"title":"third"')
})

describe('a lag of kafkajs', () => {
  const billing =
    (options: ConsumerRunConfig, { hasFault = true } = {}): SimulationBody =>
    async ({ run, kafka, expect, fault, sleep }) => {
      await kafka.createTopic({ name: 'orders' })
      run('billing', async () => {
        const consumer = new KafkaJS({ brokers: kafka.brokers, logLevel: 0 }).consumer({ groupId: 'billing' })
        await consumer.subscribe({ topic: 'orders', fromBeginning: true })
        await consumer.run(options)
      })
      await sleep(5000)
      if (hasFault) await fault({ type: 'lostRequest', target: 'billing-1' })
      await kafka.send('orders', 'last')
      await expect(kafka).toHaveLag('billing', 0)
    }

  test('does not count if a fault has taken only the last commit', () => play(billing({ eachMessage: async () => {} })))

  test('counts while the handler is not done', async () => {
    const eachMessage: ConsumerRunConfig['eachMessage'] = async ({ heartbeat }) => {
      for (;;) await new Promise(resolve => setTimeout(resolve, 3000)).then(heartbeat)
    }
    await expect(play(billing({ eachMessage }), { timeoutMs: 100_000 })).rejects.toThrow('but it has 1')
  })

  test('counts if the program puts its work off, and drops it after a fault', async () => {
    const body: SimulationBody = async ({ run, kafka, expect, fault }) => {
      await kafka.createTopic({ name: 'orders' })
      run('billing', async () => {
        const consumer = new KafkaJS({ brokers: kafka.brokers, logLevel: 0 }).consumer({ groupId: 'billing' })
        await consumer.subscribe({ topic: 'orders', fromBeginning: true })
        const eachMessage: ConsumerRunConfig['eachMessage'] = async ({ topic, partition, message: { offset } }) => {
          if (offset === '0') setTimeout(() => consumer.commitOffsets([{ topic, partition, offset: '1' }]), 1000)
        }
        await consumer.run({ autoCommit: false, eachMessage })
      })
      await kafka.send('orders', 'first')
      await expect(kafka).toHaveLag('billing', 0)
      await fault({ type: 'slowLink', target: 'billing-1', ms: 100 })
      await kafka.send('orders', 'dropped')
      await expect(kafka).toHaveLag('billing', 0)
    }
    await expect(play(body, { timeoutMs: 100_000 })).rejects.toThrow('but it has 1')
  })

  test('counts if the program never commits', async () => {
    const body = billing({ autoCommit: false, eachMessage: async () => {} }, { hasFault: false })
    await expect(play(body, { timeoutMs: 100_000 })).rejects.toThrow('but it has 1')
  })
})

describe('the default faults', () => {
  test('find a member that stands still between its check and its write, in either of two programs', async () => {
    const query = () => new Promise(resolve => setTimeout(resolve, 5))
    const body: SimulationBody = async ({ run, kafka, sleep, expect }) => {
      const rows: string[] = []
      const points = async () => {
        const group = { groupId: 'points', sessionTimeout: 6000, heartbeatInterval: 1000, maxWaitTimeInMs: 500 }
        const consumer = new KafkaJS({ brokers: kafka.brokers, logLevel: 0 }).consumer(group)
        await consumer.subscribe({ topic: 'purchases', fromBeginning: true })
        await consumer.run({
          eachMessage: async ({ message }) => {
            if (!(await query().then(() => rows.includes(message.offset)))) await query().then(() => rows.push(message.offset))
          },
        })
      }
      await kafka.createTopic({ name: 'purchases' })
      for (const name of ['a', 'b']) run(name, points)
      for (let id = 1; id <= 20; id++) await kafka.send('purchases', { id }).then(() => sleep(300))
      await expect(kafka).toHaveLag('points', 0)
      await sleep(1000)
      expect(rows).toHaveNoDuplicates()
    }
    await expect(play(body, { seeds: 30 })).rejects.toThrow(/no duplicates.*is paused for 16 s/s)
  })

  const shop =
    ({ awaitsWrite }: { readonly awaitsWrite: boolean }): SimulationBody =>
    async ({ run, kafka }) => {
      await kafka.createTopic({ name: 'orders' })
      const start = async () => {
        const producer = new KafkaJS({ brokers: kafka.brokers, logLevel: 0 }).producer()
        await producer.connect()
        const server = createServer(async ({ url = '' }, response) => {
          const sent = producer.send({ topic: 'orders', messages: [{ value: url }] })
          if (awaitsWrite) await sent
          response.end()
        })
        server.listen(3000)
      }
      run('shop', start, { copies: 2 })
      const accepted = []
      for (let id = 1; id <= 10; id++) if ((await fetch(`http://shop:3000/${id}`).catch(() => undefined))?.ok) accepted.push(`/${id}`)
      const announced = new Set()
      while (accepted.some(path => !announced.has(path))) announced.add(await kafka.next('orders'))
    }

  test('find an answer that comes before the write', async () => {
    const played = play(shop({ awaitsWrite: false }), { nodes: 3, seeds: 30, faults: ['kill'], timeoutMs: 70_000 })
    await expect(played).rejects.toThrow(/No new record came to orders.*is killed/s)
  })

  test('are counted by their types in the last line', async () => {
    await play(shop({ awaitsWrite: true }), { seeds: 12 })
    const [, total, types = ''] = /12 of 12 seeds passed, with (\d+) faults .* \((\d+ kill, .*)\)\n$/.exec(printed.at(-1)!) ?? []
    expect(types.split(', ').reduce((sum, each) => sum + Number.parseInt(each, 10), 0)).toBe(Number(total))
  })
})
