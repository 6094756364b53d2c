// The file of a snapshot: it survives what editors and version control do to text, and says why it cannot be read.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Kafka } from '../../../../src/index/kafka.ts'
import { Snapshot, startCluster } from '../../../../src/products/testing/cluster.ts'

const logger = { log: () => {} }
const folder = mkdtempSync(join(tmpdir(), 'ottla-snapshot-'))
const path = join(folder, 'orders.snapshot')
let saved: Buffer

beforeAll(async () => {
  await using cluster = await startCluster({ nodes: 1, logger })
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger })
  await kafka.producer().send({ topic: 'orders', value: 'apples' })
  await (await cluster.snapshot()).save(path)
  saved = readFileSync(path)
})
afterAll(() => rmSync(folder, { recursive: true }))

async function valuesIn(snapshot: Snapshot): Promise<string[]> {
  await using cluster = await startCluster({ from: snapshot, logger })
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger })
  const consumer = kafka.consumer()
  consumer.assign([{ topic: 'orders', partition: 0, position: 'earliest' }])
  for (;;) {
    const records = await consumer.poll({ maxWaitMs: 500 })
    if (records.length > 0) return records.map(({ value }) => String(value))
  }
}

const text = () => saved.toString('utf8')
test.each<[string, () => Buffer]>([
  ['as it was', () => saved],
  ['with the line ends of Windows', () => Buffer.from(text().replaceAll('\n', '\r\n'))],
  ['with a byte-order mark', () => Buffer.from(`\ufeff${text()}`)],
  ['as UTF-16', () => Buffer.from(`\ufeff${text()}`, 'utf16le')],
  ['with blank lines and spaces around it', () => Buffer.from(`\n  ${text()}\n\n`)],
])('a file saved %s is read', async (_, bytes) => {
  writeFileSync(path, bytes())
  expect(await valuesIn(await Snapshot.load(path))).toEqual(['apples'])
})

test.each<[string, () => Buffer, string]>([
  ['a file without its end', () => saved.subarray(0, saved.length - 100), 'is damaged: its end is missing'],
  [
    'a file of a newer release',
    () => Buffer.from(text().replace('"version":1', '"version":2')),
    'was written by a newer Ottla (format 2; this release supports 1)',
  ],
  ['another text', () => Buffer.from('{"name":"orders"}\n'), 'is not an Ottla snapshot'],
  ['a picture', () => Buffer.from([0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0xff]), 'is not an Ottla snapshot: it is not text'],
  ['an empty file', () => Buffer.alloc(0), 'is empty'],
  [
    'the pointer of Git LFS',
    () => Buffer.from('version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 14645\n'),
    'Fetch the file: git lfs pull',
  ],
  [
    'a file with a merge conflict',
    () => Buffer.from(text().replace(/\n(.+)\n/, '\n<<<<<<< HEAD\n$1\n=======\nH4sI\n>>>>>>> main\n')),
    'contains merge conflict markers',
  ],
])('%s is refused with the reason', async (_, bytes, message) => {
  writeFileSync(path, bytes())
  await expect(Snapshot.load(path)).rejects.toThrow(message)
})

test('a missing file is reported by its name', async () => {
  await expect(Snapshot.load(join(folder, 'none'))).rejects.toThrow('none')
})

test('the file of the first release that had snapshots is read, with records and committed offsets', async () => {
  const from = await Snapshot.load('test/golden/snapshot/format-1.snapshot')
  await using cluster = await startCluster({ from, logger })
  await cluster.waitForAllInSync({ topic: 'orders' })
  expect(cluster.isrOf('orders')).toHaveLength(3)
  expect(await valuesIn(from)).toEqual(['3 apples', '2 pears'])
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger })
  expect(await kafka.admin().listGroupOffsets('billing')).toMatchObject([{ topic: 'orders', partition: 0, offset: 1 }])
})
