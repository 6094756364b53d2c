// Invalid arguments of startNode and startCluster from programs without types, and the resulting errors.
import { describe, expect, test } from 'vitest'
import { startCluster } from '../../../src/index/testing.ts'
import { Kafka, startNode } from '../../../src/index.ts'
import { UNKNOWN_OPTION } from '../../../src/util/input/tell-unknown.ts'

const quiet = { log: () => undefined }
const consoleLike = { debug: () => 0, info: () => 0, warn: () => 0, error: () => 0 }
const LOGGER = 'logger must be an object with a method log(level, event, fields), not an object with debug, info, warn, error'
const start = {
  node: (options: unknown) => startNode(options as never),
  cluster: (options: unknown) => startCluster(options as never),
}

describe('a start is refused with the name of the wrong option', () => {
  test.each<[keyof typeof start, unknown, string]>([
    ['cluster', { logger: consoleLike }, `startCluster: ${LOGGER}`],
    ['node', { logger: consoleLike }, `startNode: ${LOGGER}`],
    ['cluster', 3, 'startCluster: expected options such as { nodes: 3 }, not 3'],
    ['cluster', { nodes: 0 }, 'startCluster: nodes must be a whole number from 1 to 100, not 0'],
    ['node', './data', "startNode: expected options such as { memory: true }, not './data'"],
    ['node', { port: 70_000 }, 'startNode: port must be a whole number from 0 to 65535, not 70000'],
    ['node', { memory: true, onUnknownKey: true }, 'startNode: onUnknownKey must be a function, not true'],
    ['node', { memory: true, signal: {} }, 'startNode: signal must be an AbortSignal, not an empty object'],
    ['node', { config: { 'log.dirs': ['a'] } }, "startNode: config['log.dirs'] must be a string, a number, true or false, not a list of 1"],
  ])('%s: %j', async (what, options, message) => {
    await expect(start[what](options)).rejects.toThrow(message)
  })

  test('a client is refused in the same way', () => {
    expect(() => new Kafka({ bootstrapServers: 'a:1', logger: consoleLike as never })).toThrow(`new Kafka: ${LOGGER}`)
  })
})

test('numbers and booleans are accepted as values of Kafka’s keys', async () => {
  const config = { 'num.partitions': 3, 'auto.create.topics.enable': false, 'log.retention.ms': undefined }
  await using node = await startNode({ memory: true, logger: quiet, config })
  await using cluster = await startCluster({
    nodes: 1,
    logger: quiet,
    config,
    nodeConfig: { 1: new Map([['num.partitions', 4]]) as never },
  })
  const partitionsOf = async (bootstrapServers: string) => {
    await using kafka = new Kafka({ bootstrapServers, logger: quiet })
    const [topic] = await kafka.admin().createTopics([{ name: 't' }])
    return topic!.numPartitions
  }
  expect([await partitionsOf(node.bootstrapServers), await partitionsOf(cluster.bootstrapServers)]).toEqual([3, 4])
})

test('an option without effect is reported to the logger, or else as a warning of the process', async () => {
  const warnings: object[] = []
  const logger = { log: (_level: string, _event: string, fields: object = {}) => void warnings.push(fields) }
  await using _node = await startNode({ memory: true, logger, inMemory: true } as never)
  expect(warnings).toContainEqual({ call: 'startNode', option: 'inMemory', advice: 'Use memory: true.' })

  const warning = new Promise<Error>(resolve => process.once('warning', resolve))
  await using _cluster = await startCluster({ nodes: 1, node: 1 } as never)
  expect(await warning).toMatchObject({
    code: UNKNOWN_OPTION,
    message: 'startCluster: there is no option node, so it has no effect. Did you mean nodes?',
  })
})
