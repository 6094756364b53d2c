import { mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { certify, makeAuthority } from '../../src/env/real/tls/authority.ts'
import { Kafka, type KafkaSettings, type Logger, startNode } from '../../src/index.ts'
import { slowTest } from '../series.ts'

const storePath = (name: string) => join(import.meta.dirname, '../security/certificates/stores', name)
const validity = () => ({ now: Date.now(), days: 1 })

async function writes(settings: KafkaSettings): Promise<void> {
  await using kafka = new Kafka({ ...settings, onConnectivity: () => {} })
  await kafka.producer({ deliveryTimeoutMs: 10_000 }).send({ topic: 'orders', value: 'apples' })
}

/** Why a client reaches no broker. */
async function refusal(settings: KafkaSettings): Promise<string> {
  await using kafka = new Kafka({ ...settings, onConnectivity: () => {} })
  const error = await kafka
    .admin({ timeoutMs: 10_000 })
    .reach()
    .catch((error: Error) => error)
  const messages: string[] = []
  for (let cause: unknown = error; cause instanceof Error; cause = cause.cause) messages.push(cause.message)
  return messages.join(': ')
}

describe('a node with tls: true', () => {
  let directory: string
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'ottla-tls-'))
  })
  afterAll(() => rm(directory, { recursive: true, force: true }))

  test('serves clients that trust its authority, and no others', async () => {
    await using node = await startNode({ memory: true, tls: true })
    const { bootstrapServers, tls } = node
    expect(node.listeners.map(({ name }) => name)).toEqual(['SSL'])
    await writes({ bootstrapServers, tls: tls! })
    await writes({ bootstrapServers: `localhost:${node.port}`, tls: { ca: [Buffer.from(tls!.ca)] } })
    expect(await refusal({ bootstrapServers, tls: true })).toMatch(/is not trusted: its certificate is not signed by a trusted CA/)
    expect(await refusal({ bootstrapServers })).not.toBe('')
  })

  test('keeps its authority and certificate when it starts again', async () => {
    const start = () => startNode({ dataDirectory: directory, port: 0, tls: true })
    const first = await start()
    const authority = first.tls!.ca
    expect(await readFile(first.caFile!, 'utf8')).toBe(authority)
    const certificate = await readFile(join(directory, 'tls/node.pem'), 'utf8')
    await first.close()
    await using second = await start()
    expect(second.tls!.ca).toBe(authority)
    expect(await readFile(join(directory, 'tls/node.pem'), 'utf8')).toBe(certificate)
    await writes({ bootstrapServers: second.bootstrapServers, tls: { ca: authority } })
  })
})

describe('before anything is written, a node refuses with the way out', () => {
  async function refuses(store: string, reason: RegExp, suites = ''): Promise<void> {
    const directory = await mkdtemp(join(tmpdir(), 'ottla-tls-'))
    try {
      const config = {
        listeners: 'SSL://127.0.0.1:0',
        'ssl.keystore.location': storePath(store),
        'ssl.keystore.password': 'secret',
        'ssl.cipher.suites': suites,
      }
      await expect(startNode({ dataDirectory: directory, config })).rejects.toThrow(reason)
      expect(await readdir(directory)).toEqual([])
    } finally {
      await rm(directory, { recursive: true, force: true })
    }
  }

  test('a short key', () => refuses('short.p12', /is too short.* at least 2048 bits.*--tls/))
  test('unknown cipher suites', () => refuses('ec.p12', /Check the names in ssl.cipher.suites/, 'TLS_NONE_WITH_NONE'))
})

test('a directory with files of others gets no certificates', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'ottla-tls-'))
  try {
    await writeFile(join(directory, 'notes.txt'), 'mine')
    await expect(startNode({ dataDirectory: directory, port: 0, tls: true })).rejects.toThrow("files that are not Ottla's")
    expect(await readdir(directory)).toEqual(['notes.txt'])
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
})

describe('a node with certificates from files', () => {
  const authority = makeAuthority({ name: 'test', ...validity() })
  const certificate = () => certify(authority, { name: 'node', names: ['127.0.0.1'], ...validity() })

  slowTest('refuses clients without a certificate, and uses a new certificate without dropping connections', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'ottla-tls-'))
    const [store, trusted] = [join(directory, 'node.pem'), join(directory, 'ca.pem')]
    const replace = async ({ key, cert }: { key: string; cert: string }) => {
      await writeFile(`${store}.new`, key + cert)
      await rename(`${store}.new`, store)
    }
    try {
      await replace(certificate())
      await writeFile(trusted, authority.cert)
      const config = {
        listeners: 'SSL://127.0.0.1:0',
        'ssl.keystore.location': store,
        'ssl.truststore.location': trusted,
        'ssl.client.auth': 'required',
      }
      const events: string[] = []
      await using node = await startNode({ memory: true, config, logger: { log: (_, event) => void events.push(event) } })
      const { bootstrapServers } = node
      const client = certify(authority, { name: 'alice', names: [], ...validity() })
      const tls = { ca: authority.cert, ...client }
      await using kafka = new Kafka({ bootstrapServers, tls })
      const producer = kafka.producer()
      await producer.send({ topic: 'orders', value: 'before' })
      expect(await refusal({ bootstrapServers, tls: { ca: authority.cert } })).not.toBe('')

      const untrusted = makeAuthority({ name: 'other', ...validity() })
      await replace(certify(untrusted, { name: 'node', names: ['127.0.0.1'], ...validity() }))
      await expect.poll(() => events, { timeout: 20_000 }).toContain('changed certificates')
      await producer.send({ topic: 'orders', value: 'after' })
      expect(await refusal({ bootstrapServers, tls })).toMatch(/is not trusted/)
      await writes({ bootstrapServers, tls: { ...tls, ca: untrusted.cert } })
    } finally {
      await rm(directory, { recursive: true, force: true })
    }
  })

  test('wants a certificate and a login if both are asked for', async () => {
    const tls = { ...certificate(), ca: authority.cert, clientAuth: 'required' } as const
    const advice: unknown[] = []
    const logger = { log: (...[, , fields]: Parameters<Logger['log']>) => void advice.push(fields?.['advice']) }
    await using node = await startNode({ memory: true, tls, users: { alice: 'secret' }, logger })
    const { bootstrapServers } = node
    const sasl = { mechanism: 'plain', username: 'alice', password: 'secret' } as const
    expect(await refusal({ bootstrapServers, sasl, tls: { ca: authority.cert } })).not.toBe('')
    await expect.poll(() => advice.join(), { timeout: 10_000 }).toContain('this listener requires a client certificate')
    const client = certify(authority, { name: 'client', names: [], ...validity() })
    await writes({ bootstrapServers, sasl, tls: { ca: authority.cert, ...client } })
  })

  test('says so if it asks for no certificates although the settings may seem to', async () => {
    const { key, cert } = certificate()
    const events: string[] = []
    await using _ = await startNode({
      memory: true,
      logger: { log: (_, event) => void events.push(event) },
      config: {
        listeners: 'SASL_SSL://127.0.0.1:0',
        users: 'alice:secret',
        'ssl.keystore.key': key,
        'ssl.keystore.certificate.chain': cert,
        'ssl.client.auth': 'required',
      },
    })
    expect(events).toContain('asks no client for a certificate')
  })

  test('does not start if it wants certificates of clients, but trusts no authority', async () => {
    const tls = { ...certificate(), clientAuth: 'required' } as const
    await expect(startNode({ memory: true, tls })).rejects.toThrow('no CA is trusted: set ssl.truststore.location')
  })

  test.each([
    [{ listeners: 'SSL://127.0.0.1:0' }, /Listener SSL has protocol SSL and needs a certificate: set ssl.keystore.location/],
    [{ listeners: 'SSL://127.0.0.1:0', 'ssl.keystore.location': '/nowhere.p12' }, /ssl.keystore.location cannot be read: .*nowhere/],
  ])('does not start with %o', async (config, reason) => {
    await expect(startNode({ memory: true, config })).rejects.toThrow(reason)
  })
})
