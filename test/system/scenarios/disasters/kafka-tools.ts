// Apache Kafka's own tools read a restored cluster: its records, the positions of a group, and its segment files.
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { COPIERS, type Shop } from '../../../../fuzz/archive/shop.ts'
import type { LocalKafka } from '../../../harness/apache-kafka.ts'
import type { RealSite } from './real-site.ts'

const TOPICS = ['orders', 'transfers']

/** Call it after `Shop.finish`. @returns what the tools have read */
export async function readWithKafkaTools(tools: LocalKafka, { current }: RealSite, shop: Shop): Promise<string> {
  const tool = async (name: string, ...words: string[]): Promise<string[]> => {
    const { stdout } = await tools.run(`org.apache.kafka.tools.${name}`, words, { timeoutMs: 180_000 })
    return stdout.toString().split('\n')
  }
  const server = ['--bootstrap-server', current.bootstrapServers]

  const recordCount = TOPICS.reduce((sum, topic) => sum + shop.finalCount(topic), 0)
  const reading = [
    '--include',
    TOPICS.join('|'),
    '--from-beginning',
    '--isolation-level',
    'read_committed',
    '--max-messages',
    `${recordCount}`,
  ]
  const values = (await tool('consumer.ConsoleConsumer', ...server, ...reading)).filter(line => line !== '')
  const amounts = values.filter(value => /^-?\d+$/.test(value)).map(Number)
  assert.deepEqual(
    { records: values.length, transfers: amounts.length, sum: amounts.reduce((sum, amount) => sum + amount, 0) },
    { records: recordCount, transfers: shop.finalCount('transfers'), sum: 0 },
  )

  const rows = await tool('consumer.group.ConsumerGroupCommand', ...server, '--describe', '--group', COPIERS)
  const lags = rows.filter(row => row.startsWith(COPIERS)).map(row => row.split(/\s+/)[5])
  assert.deepEqual(lags, ['0', '0', '0'])

  const logs = join(current.directory, current.nodeCount === 1 ? '' : 'node-1', 'logs')
  const files = readdirSync(logs, { recursive: true, encoding: 'utf8' }).filter(name => /^(orders|transfers)-.*\.log$/.test(name))
  const dump = await tool('DumpLogSegments', '--deep-iteration', '--files', files.map(name => join(logs, name)).join())
  const batches = dump.filter(line => line.startsWith('baseOffset:'))
  assert(batches.length > 0 && batches.every(line => line.includes('isvalid: true')), 'kafka-dump-log finds a batch that is not valid')
  return `${recordCount} records, the positions of a group, ${batches.length} valid batches in ${files.length} files`
}
