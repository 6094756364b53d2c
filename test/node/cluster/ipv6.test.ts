import { networkInterfaces } from 'node:os'
import { describe, expect, test } from 'vitest'
import { startCluster } from '../../../src/index/testing.ts'
import { Kafka, startNode } from '../../../src/index.ts'
import { freePorts } from '../../free-ports.ts'
import { slowTest } from '../../series.ts'

const logger = { log: () => undefined }
const hasIPv6 = Object.values(networkInterfaces()).some(addresses => addresses?.some(({ address }) => address === '::1'))

async function roundTrip(bootstrapServers: string): Promise<string> {
  await using kafka = new Kafka({ bootstrapServers, logger })
  await kafka.producer().send({ topic: 't', value: 'hello' })
  const consumer = kafka.consumer()
  consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
  for await (const { value } of consumer) return String(value)
  return ''
}

describe.runIf(hasIPv6)(`over IPv6${hasIPv6 ? '' : ' (skipped: this machine has no ::1)'}`, () => {
  test('a node reports its address in the form that clients accept', async () => {
    await using node = await startNode({ memory: true, logger, config: { listeners: 'PLAINTEXT://[::1]:0' } })
    expect(node.bootstrapServers).toBe(`[::1]:${node.port}`)
    expect(await roundTrip(node.bootstrapServers)).toBe('hello')
  })

  test('a node of an embedded cluster has the same address after a restart', async () => {
    await using cluster = await startCluster({ config: { listeners: 'PLAINTEXT://[::1]:0' } })
    const { bootstrapServers } = cluster.nodes[0]!
    expect(bootstrapServers).toMatch(/^\[::1\]:\d+$/)
    await cluster.stop(1)
    await cluster.restart(1)
    expect(cluster.nodes[0]!.bootstrapServers).toBe(bootstrapServers)
    expect(await roundTrip(bootstrapServers)).toBe('hello')
  })

  slowTest('voters find each other by addresses in brackets', async () => {
    const ports = await freePorts(3, '::1')
    const voters = ports.map((port, i) => `${i + 1}@[::1]:${port}`).join()
    const nodes = await Promise.all(
      ports.map((_, i) => {
        const own = { 'node.id': `${i + 1}`, listeners: 'PLAINTEXT://[::1]:0' }
        return startNode({ memory: true, logger, config: { ...own, 'controller.quorum.voters': voters, 'cluster.secret': 'of this test' } })
      }),
    )
    expect(nodes.map(({ internalListener }) => internalListener)).toMatchObject(ports.map(port => ({ host: '::1', port })))
    expect(await roundTrip(nodes.map(({ bootstrapServers }) => bootstrapServers).join())).toBe('hello')
    await Promise.all(nodes.map(node => node.close()))
  })
})
