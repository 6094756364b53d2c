import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { certify, makeAuthority } from '../../src/env/real/tls/authority.ts'
import { Kafka, type KafkaSettings, type Logger, type StartNodeOptions, startNode } from '../../src/index.ts'
import { startCluster } from '../../src/products/testing/cluster.ts'
import { slowTest } from '../series.ts'

const sasl = (mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512', password = 'secret') => ({ mechanism, username: 'alice', password })

const authority = makeAuthority({ name: 'an authority', now: Date.now(), days: 1 })

async function topicsOf(settings: KafkaSettings): Promise<number> {
  await using kafka = new Kafka({ ...settings, onConnectivity: () => {} })
  return (await kafka.admin({ timeoutMs: 10_000 }).listTopics()).length
}

test('the nodes of an embedded cluster let in only its users, if it has some', async () => {
  await using cluster = await startCluster({ nodes: 1, config: { users: 'alice:secret' }, logger: { log: () => {} } })
  const { bootstrapServers } = cluster
  expect(await topicsOf({ bootstrapServers, sasl: sasl('scram-sha-256') })).toBe(0)
  await expect(topicsOf({ bootstrapServers, sasl: sasl('plain', 'guessed') })).rejects.toThrow('refused the login')
})

slowTest('an embedded cluster takes TLS and users as options, and a later one in its directory has the same certificate', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'ottla-cluster-tls-'))
  try {
    const options = { nodes: 2, directory, tls: true, users: { alice: 'secret' } }
    const authorities: string[] = []
    for (let start = 0; start < 2; start++) {
      await using cluster = await startCluster(options)
      const { bootstrapServers, tls } = cluster
      authorities.push(tls!.ca)
      expect(await topicsOf({ bootstrapServers, tls: tls!, sasl: sasl('scram-sha-256') })).toBe(0)
      await expect(topicsOf({ bootstrapServers, tls: tls!, sasl: sasl('plain', 'guessed') })).rejects.toThrow('refused the login')
    }
    expect(authorities[1]).toBe(authorities[0])
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
})

test('an embedded cluster shows a given certificate', async () => {
  const { cert, key } = certify(authority, { name: 'shop', names: ['127.0.0.1'], now: Date.now(), days: 1 })
  await using cluster = await startCluster({ nodes: 1, tls: { cert, key } })
  expect(cluster.tls).toBeUndefined()
  expect(await topicsOf({ bootstrapServers: cluster.bootstrapServers, tls: { ca: authority.cert } })).toBe(0)
})

test('a client connects with TLS if the addresses say so', async () => {
  await using node = await startNode({ memory: true, tls: true })
  await using kafka = new Kafka({ bootstrapServers: `SSL://${node.bootstrapServers}`, onConnectivity: () => {} })
  await expect(kafka.admin({ timeoutMs: 1000 }).listTopics()).rejects.toThrow('not signed by a trusted CA')
})

describe('a node with users', () => {
  test('lets them in by PLAIN and SCRAM, with TLS too', async () => {
    await using node = await startNode({ memory: true, tls: true, users: { alice: 'secret' } })
    expect(node.listeners.map(({ name }) => name)).toEqual(['SASL_SSL'])
    const settings = { bootstrapServers: node.bootstrapServers, tls: node.tls! }
    for (const mechanism of ['plain', 'scram-sha-256', 'scram-sha-512'] as const)
      expect(await topicsOf({ ...settings, sasl: sasl(mechanism) })).toBe(0)
    await expect(topicsOf({ ...settings, sasl: sasl('scram-sha-512', 'guessed') })).rejects.toThrow('refused the login')
  })

  test.each<[string, StartNodeOptions, readonly string[]]>([
    ['users of the settings', { config: { users: 'alice:secret' } }, ['SASL_PLAINTEXT']],
    ['a listener of its own name', { users: { alice: 'secret' }, config: { listeners: 'PLAINTEXT://127.0.0.1:0' } }, ['SASL_PLAINTEXT']],
    [
      'a listener for those who log in, and one for others',
      { users: { alice: 'secret' }, config: { listeners: 'SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0' } },
      ['SASL_PLAINTEXT', 'PLAINTEXT'],
    ],
  ])('%s', async (_, options, names) => {
    await using node = await startNode({ memory: true, ...options })
    expect(node.listeners.map(({ name }) => name)).toEqual(names)
    expect(await topicsOf({ bootstrapServers: node.bootstrapServers, sasl: sasl('plain') })).toBe(0)
  })

  test('reads them from a file, also if its own data is in memory, and refuses a file of which it would ignore a part', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'ottla-users-'))
    try {
      const file = join(directory, 'users')
      await writeFile(file, 'bob:geheim\nalice:secret\n')
      const start = () => startNode({ memory: true, config: { 'users.file': file } })
      await using node = await start()
      expect(await topicsOf({ bootstrapServers: node.bootstrapServers, sasl: sasl('plain') })).toBe(0)
      await writeFile(file, `${'# many users\n'.repeat(100_000)}alice:secret\n`)
      await expect(start()).rejects.toThrow('has more than 1048576 bytes')
      await writeFile(file, Buffer.from('alice:secret\nbob:Stra\xdfe\n', 'latin1'))
      await expect(start()).rejects.toThrow('users.file cannot be read: line 2, byte 9 (0xdf) is not UTF-8')
    } finally {
      await rm(directory, { recursive: true, force: true })
    }
  })

  test('does not show a secret that it cannot use', async () => {
    const failure = await startNode({ memory: true, users: { alice: 12345 as unknown as string } }).catch((error: Error) => error)
    expect((failure as Error).message).toContain("users['alice'] must be a string")
    expect((failure as Error).message).not.toContain('12345')
  })
})

describe('a token that is longer than a login may be', () => {
  const encoded = (part: object) => Buffer.from(JSON.stringify(part)).toString('base64url')
  const token = async () =>
    `${encoded({ alg: 'none' })}.${encoded({ sub: 'alice', exp: Date.now() / 1000 + 60, groups: 'x'.repeat(20_000) })}.`
  const config = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.jaas.config': 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
  }

  test('is refused with a warning that names the setting, with which it is accepted', async () => {
    const warnings: string[] = []
    const logger = {
      log: (...[level, , fields]: Parameters<Logger['log']>) => void (level === 'warn' && warnings.push(String(fields?.['advice']))),
    }
    const login = async (settings: Record<string, string>) => {
      await using node = await startNode({ memory: true, logger, config: { ...config, ...settings } })
      const sasl = { mechanism: 'oauthbearer', token } as const
      await using kafka = new Kafka({ bootstrapServers: node.bootstrapServers, sasl, onConnectivity: () => {} })
      await kafka.admin({ timeoutMs: settings['sasl.server.max.receive.size'] === undefined ? 2000 : 10_000 }).reach()
    }
    await expect(login({})).rejects.toThrow()
    const [, setting, size] = /(sasl\.server\.max\.receive\.size)=(\d+)/.exec(warnings.join()) ?? []
    expect([setting, size]).toEqual(['sasl.server.max.receive.size', '32768'])
    await login({ [setting!]: size! })
  })
})
