// `ottla why` and `ottla redrive` as processes. OTTLA_TEST_BOOTSTRAP runs them against Apache Kafka.
import { expect, test } from 'vitest'
import { Kafka } from '../../../src/index.ts'
import { CASES, play } from '../../products/operations/why/cases.ts'
import { ottla, Running } from '../processes.ts'
import { jsonLines, refused, sharedBroker } from '../shared-broker.ts'

const broker = sharedBroker()
const { at, done, newName } = broker
const SLOW = { timeout: 180_000 }

test('why names the cause first, and the command that it prints repairs it', SLOW, async () => {
  const name = newName('billing')
  await (await play(CASES['a position before the first record']!, broker.bootstrap, name))()
  const text = await done(['why', name])
  expect(text).toMatch(new RegExp(`^Group ${name} has an offset before the first record of ${name}-0`))
  await done(/^ +ottla (.*) -b \S+ --execute$/m.exec(text)![1]!.split(' ').concat('--execute'))
  expect(jsonLines(await done(['why', name, '--json']))).toMatchObject([{ cause: 'no-member', lag: 1, partitions: [{ offset: 2 }] }])
  expect(refused(await ottla(at('why', `${name}x`)))).toContain(`Did you mean ${name}?`)
})

test('10,000 dead letters are each back exactly once, although redrive is killed three times', SLOW, async () => {
  const [origin, topic] = [newName('orders'), newName('failed')]
  await using kafka = new Kafka({ bootstrapServers: broker.bootstrap })
  const admin = kafka.admin()
  await admin.createTopics([origin, topic].map(name => ({ name, numPartitions: 3 })))
  const values = Array.from({ length: 10_000 }, (_, i) => String(i))
  const headersOf = (i: number) =>
    Object.entries({ topic: origin, partition: i % 3, error: i % 2 === 0 ? 'TypeError' : 'RangeError' }).map(([name, value]) => ({
      key: `dlq.${name}`,
      value: Buffer.from(String(value)),
    }))
  await kafka.producer().sendBatch(values.map((value, i) => ({ topic, key: value, value, headers: headersOf(i) })))
  const places = [0, 1, 2].map(partition => ({ topic: origin, partition }))
  const ends = () => admin.listOffsets(places.map(place => ({ ...place, spec: 'latest' })))
  const written = async () => (await ends()).reduce((sum, { offset }) => sum + offset, 0)

  expect(await done(['redrive', topic])).toMatch(/^10,000 records wait in .*\n +5000 +\w+Error .*add --execute/s)
  expect(await written()).toBe(0)
  for (const selection of [['--error', 'TypeError'], [], []]) {
    const before = await written()
    // With --max, records are left for the next run even if the kill comes late.
    const running = new Running(at('redrive', topic, '--execute', '--rate', '2500', '--max', '3000', ...selection))
    await expect.poll(written, { timeout: 60_000, interval: 1 }).toBeGreaterThan(before + 700)
    running.child.kill('SIGKILL')
    await running.exit
  }
  await done(['redrive', topic, '--execute'])

  const back = await done(['consume', origin, '--from-beginning', '--committed', '--exit', '--format', '%p %s\\n'])
  expect(back.trimEnd().split('\n').sort()).toEqual(values.map((value, i) => `${i % 3} ${value}`).sort())
  expect(jsonLines(await done(['redrive', topic, '--execute', '--json']))).toMatchObject([{ waiting: 0, sent: 0 }])
})
