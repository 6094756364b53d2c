import { once } from 'node:events'
import { createServer } from 'node:net'
import { networkInterfaces } from 'node:os'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Logger } from '../../../src/env/env.ts'
import { checkPort } from '../../../src/env/real/free-port.ts'
import { LazyPort } from '../../../src/env/real/http/port.ts'
import { refuseServed } from '../../../src/env/real/loopback.ts'
import { startNode } from '../../../src/index/start-node.ts'
import { KafkaContainer, startCluster } from '../../../src/index/testing.ts'
import { monitoredAt } from '../../../src/products/local-cluster/formation.ts'
import { choosePorts } from '../../../src/products/local-cluster/ports.ts'
import { WorkerCluster } from '../../../src/products/testing/fixtures/worker-cluster.ts'
import { freePort } from '../../free-ports.ts'

const hasIpv6 = Object.values(networkInterfaces()).some(addresses => addresses?.some(({ address }) => address === '::1'))

async function otherServer(host: string) {
  const port = await freePort()
  const server = createServer().listen(port, host)
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return { port, server }
}

test('a free port stays free after the check', async () => {
  const port = await freePort()
  await checkPort({ port })
  await expect(checkPort({ port })).resolves.toBeUndefined()
})

test.each(['127.0.0.1', '0.0.0.0'])('a port with a server on %s is refused', async host =>
  expect(checkPort(await otherServer(host))).rejects.toMatchObject({ code: 'EADDRINUSE' }),
)

test('a node alone does not need the port of its listener for controllers', async () => {
  const listeners = `PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${(await otherServer('127.0.0.1')).port}`
  await using node = await startNode({ memory: true, config: { listeners, 'controller.listener.names': 'CONTROLLER' } })
  expect(node.listeners).toHaveLength(1)
})

describe.runIf(hasIpv6)('beside a server on ::1 (does not apply without IPv6)', () => {
  test.each<[string, (port: number) => Promise<unknown>]>([
    ['a node', port => startNode({ memory: true, port })],
    ['a local cluster', port => choosePorts({ nodeCount: 1, port, before: [] })],
    ['a fixture', port => WorkerCluster.start({ port })],
    ['a container', host => new KafkaContainer().withExposedPorts({ container: 9093, host }).start()],
    ['a console', port => LazyPort.open({ host: '127.0.0.1', port })],
    ['the port for metrics', port => startNode({ memory: true, config: { 'http.listener': port } })],
    ['that port of the second node of a local cluster', port => startNode({ memory: true, config: monitoredAt(String(port - 1), 2) })],
    ['a proxy', refuseServed],
  ])('%s is refused, and that server gets no byte', async (_, start) => {
    const { port, server } = await otherServer('::1')
    const received = once(server, 'connection').then(([socket]) => socket.toArray())
    await expect(start(port)).rejects.toMatchObject({ code: 'EADDRINUSE', message: expect.stringContaining(`server at [::1]:${port}`) })
    expect(await received).toEqual([])
  })

  test.each<[string, (listeners: string, logger: Logger) => Promise<AsyncDisposable>]>([
    ['a node', (listeners, logger) => startNode({ memory: true, config: { listeners }, logger })],
    ['a cluster', (listeners, logger) => startCluster({ nodes: 1, nodeConfig: { 1: { listeners } }, logger })],
  ])('%s with an explicit listener starts with a warning', async (_, start) => {
    const { port } = await otherServer('::1')
    const warnings: string[] = []
    await using _started = await start(`PLAINTEXT://127.0.0.1:${port}`, { log: (level, event) => level === 'warn' && warnings.push(event) })
    expect(warnings).toEqual(['found another server on the same port'])
  })
})
