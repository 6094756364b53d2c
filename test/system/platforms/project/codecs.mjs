// codecs.mjs ROUND [SLOWER]   The machine's own Node writes round 1, so round 2 reads files and batches of another system.
import assert from 'node:assert/strict'
import { startNode } from 'ottla'
import { exchange } from './exchange.mjs'

const [round, expectedSlower] = process.argv.slice(2)
let warning
const logger = { log: (_level, _event, fields) => (warning = fields?.slower ? fields : warning) }
const node = await startNode({ dataDirectory: 'codecs-data', port: 0, logger, config: { 'offsets.topic.num.partitions': 1 } })
await exchange(node.bootstrapServers, Number(round), ['none', 'gzip', 'snappy', 'lz4', 'zstd'])
await node.close()
if (round === '2') assert.equal(warning?.slower, expectedSlower, warning?.cause)
