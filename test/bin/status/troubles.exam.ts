// Troubles of real nodes, as the command line shows them: certificates, a lost majority, and signals.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { certify, makeAuthority } from '../../../src/env/real/tls/authority.ts'
import { startCluster } from '../../../src/index/testing.ts'
import { Kafka, startNode } from '../../../src/index.ts'
import { freePorts } from '../../free-ports.ts'
import { ottla, Running } from '../processes.ts'

const DAY_MS = 86_400_000
const folder = mkdtempSync(join(tmpdir(), 'ottla-troubles-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

test.each([
  ['ends in a year', 365, undefined, undefined],
  ['ends in ten days', 10, 'warn found a certificate that ends soon', 'expires on'],
  ['has ended', -1, 'error found a certificate that has ended', 'expired on'],
])('a certificate that %s', async (_, daysLeft, logged, shown) => {
  const validity = { now: Date.now() + (daysLeft - 400) * DAY_MS, days: 400 }
  const { cert, key } = certify(makeAuthority({ name: 'test', ...validity }), { name: 'node', names: ['localhost'], ...validity })
  writeFileSync(join(folder, 'node.pem'), key + cert)
  const lines: string[] = []
  await using node = await startNode({
    memory: true,
    logger: { log: (level, event) => void lines.push(`${level} ${event}`) },
    config: {
      listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': join(folder, 'node.pem'),
      'http.listener': '0',
    },
  })
  expect(lines.filter(line => line.includes('found a certificate'))).toEqual(logged === undefined ? [] : [logged])
  const page = await (await fetch(`${node.http}/metrics`)).text()
  const endsAt = Number(/^ottla_certificate_expiry_timestamp_seconds\{listener="SSL"\} (\d+)$/m.exec(page)?.[1]) * 1000
  expect(endsAt).toBe(Math.floor((validity.now + 400 * DAY_MS) / 1000) * 1000)
  expect(page).toMatch(/^ottla_disk_flush_seconds_count [1-9]/m)
  const { out } = await ottla(['cluster', 'status', '-b', node.bootstrapServers])
  expect(/The certificate of node 1 \(listener SSL\) (expire\w on)/.exec(out)?.[1]).toBe(shown)
  expect(out).toMatch(/ RELEASE\n.* \d+\.\d+\.\d+\+\S+\n/)
})

test('status exits with 1 while writes are stuck', async () => {
  await using cluster = await startCluster({ nodes: 1, logger: { log: () => {} } })
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers })
  const producer = kafka.producer()
  const status = () => ottla(['cluster', 'status', '--json', '-b', cluster.bootstrapServers])
  await producer.send({ topic: 'orders', partition: 0, value: 'apples' })
  expect(await status()).toMatchObject({ code: 0 })
  await cluster.slowDisk(1, { delayMs: 600_000 })
  await kafka.producer({ acks: 0 }).send({ topic: 'orders', partition: 0, value: 'pears' })
  await expect
    .poll(status, { timeout: 60_000, interval: 1000 })
    .toMatchObject({ code: 1, out: expect.stringContaining('"stuck":["orders-0"]') })
  await cluster.kill(1)
})

test('status leads from a node that waits for lost voters to the recovery, after which it serves its records', async () => {
  const [port, ...internal] = await freePorts(3)
  const config = {
    'cluster.secret': 'a secret that is long enough',
    'controller.quorum.voters': internal.map((each, i) => `${i + 1}@127.0.0.1:${each}`).join(),
  }
  const directory = join(folder, 'node-1')
  const common = { logger: { log: () => {} } }
  const first = (signal?: AbortSignal) =>
    startNode({ ...common, port: port!, dataDirectory: directory, config: { ...config, 'node.id': 1 }, ...(signal && { signal }) })
  const run = (...args: string[]) => ottla([...args, '-b', `127.0.0.1:${port}`], { stdin: 'apples\n' })
  const nodes = await Promise.all([first(), startNode({ ...common, memory: true, config: { ...config, 'node.id': 2 } })])
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))))
  expect((await run('produce', 'orders')).code).toBe(0)
  await nodes[1].close()
  await vi.waitFor(
    async () => expect((await run('cluster', 'status')).out).toContain('Do not restart the nodes that are still running'),
    PATIENT,
  )
  expect((await ottla(['quorum', 'recover', '-d', directory])).err).toContain('is still running')
  await nodes[0].close()

  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const waiting = first(stop.signal).catch(() => {})
  const explained = /node 1 waits for a controller; the voters are 1, 2; no response from 2.*\n.*ottla quorum recover/
  await vi.waitFor(
    async () => expect(await run('cluster', 'status')).toMatchObject({ code: 3, err: expect.stringMatching(explained) }),
    PATIENT,
  )
  stop.abort()
  await waiting

  expect((await ottla(['quorum', 'recover', '-d', directory])).out).toMatch(/orders: all of 1\n.*Nothing was changed/s)
  const done = await ottla(['quorum', 'recover', '-d', directory, '--execute', '--json'])
  expect(JSON.parse(done.out)).toMatchObject({ executed: true, nodeId: 1, lostBrokers: [2] })
  await using _node = await startNode({ ...common, port: port!, dataDirectory: directory })
  expect((await run('consume', 'orders', '--from-beginning', '-e')).out).toBe('apples\n')
}, 120_000)

test.skipIf(process.platform === 'win32').each(['SIGTERM', 'SIGHUP'] as const)(
  '%s stops a node in order, and its log says so (Windows has no signals)',
  async signal => {
    const running = new Running(['start', '--port', '0', '--memory'])
    await running.prints('\n')
    running.child.kill(signal)
    expect(await running.exit).toBe(0)
    expect(running.err).toMatch(new RegExp(`began to stop signal=${signal}\n.* stopped in order\n$`))
  },
)

const PATIENT = { timeout: 40_000, interval: 200 }
