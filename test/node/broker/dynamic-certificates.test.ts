// Certificates that change through the admin API while the node runs: listener.name.NAME.ssl.…
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { certify, makeAuthority } from '../../../src/env/real/tls/authority.ts'
import { type Admin, Kafka, type RunningNode, startNode } from '../../../src/index.ts'
import { AlterConfigs } from '../../../src/protocol/api/33-alter-configs.ts'
import { INVALID_REQUEST } from '../../../src/protocol/errors.ts'
import { withNode } from '../test-node.ts'

const validity = () => ({ now: Date.now(), days: 1 })
const ours = makeAuthority({ name: 'ours', ...validity() })
const theirs = makeAuthority({ name: 'theirs', ...validity() })
const NAMES = ['127.0.0.1', 'localhost']
const LISTENER = 'listener.name.ssl.ssl'

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'ottla-certificates-'))
})
afterEach(() => rm(directory, { recursive: true, force: true }))

/** Writes a file with a key and a certificate, and returns its path. */
async function store(file: string, authority = ours, o: { name?: string; names?: string[] } = {}): Promise<string> {
  const { key, cert } = certify(authority, { name: 'node', names: NAMES, ...o, ...validity() })
  await writeFile(join(directory, file), key + cert)
  return join(directory, file)
}

async function start(config: Record<string, string>): Promise<RunningNode> {
  return startNode({ dataDirectory: join(directory, 'data'), config: { listeners: 'SSL://127.0.0.1:0', ...config } })
}

/** A client that trusts one authority only. */
function client({ bootstrapServers }: RunningNode, authority = ours): Kafka {
  return new Kafka({ bootstrapServers, tls: { ca: authority.cert }, onConnectivity: () => {} })
}

async function set(admin: Admin, values: Record<string, string | null>, name = '1'): Promise<void> {
  const operations = Object.entries(values).map(([name, value]) =>
    value === null ? ({ operation: 'delete', name } as const) : ({ operation: 'set', name, value } as const),
  )
  await admin.incrementalAlterConfigs([{ type: 'broker', name, operations }])
}

const reach = (kafka: Kafka) => kafka.admin({ timeoutMs: 10_000 }).reach()

async function expectDistrust(kafka: Kafka): Promise<void> {
  const error = await kafka
    .admin({ timeoutMs: 3000 })
    .reach()
    .catch((error: Error) => error)
  const messages: string[] = []
  for (let cause: unknown = error; cause instanceof Error; cause = cause.cause) messages.push(cause.message)
  expect(messages.join(': ')).toMatch(/is not trusted/)
}

test('a new key store counts for new connections at once, and after a restart; open connections continue', async () => {
  const config = { 'ssl.keystore.location': await store('old.pem') }
  const node = await start(config)
  await using before = client(node)
  await using after = client(node, theirs)
  const producer = before.producer()
  await producer.send({ topic: 'orders', value: 'one' })
  await expectDistrust(after)

  await set(before.admin(), { [`${LISTENER}.keystore.location`]: await store('new.pem', theirs) })
  await reach(after)
  await producer.send({ topic: 'orders', value: 'two' })
  await using late = client(node)
  await expectDistrust(late)
  await node.close()

  // The first key store is no longer needed, because the node knows the new one before it opens its listeners.
  await rm(config['ssl.keystore.location'])
  await using again = await start(config)
  await using kafka = client(again, theirs)
  await reach(kafka)
})

test('PEM text replaces a file, and its removal brings the file back', async () => {
  await using node = await start({ 'ssl.keystore.location': await store('old.pem') })
  await using first = client(node)
  const { key, cert } = certify(theirs, { name: 'node', names: NAMES, ...validity() })
  const [keyName, chainName] = [`${LISTENER}.keystore.key`, `${LISTENER}.keystore.certificate.chain`]
  await set(first.admin(), { [keyName]: key, [chainName]: cert })
  await using second = client(node, theirs)
  await set(second.admin(), { [keyName]: null, [chainName]: null })
  await using third = client(node)
  await reach(third)
})

test('a secret is neither shown nor readable in the data directory', async () => {
  const node = await start({ 'ssl.keystore.location': await store('old.pem') })
  await using kafka = client(node)
  const admin = kafka.admin()
  const location = await store('new.pem')
  const secret = 'correct-horse-battery'
  await set(admin, { [`${LISTENER}.keystore.location`]: location, [`${LISTENER}.keystore.password`]: secret })
  const [described] = await admin.describeConfigs([{ type: 'broker', name: '1' }])
  const shown = described!.entries.filter(({ name }) => name.startsWith(LISTENER))
  expect(shown.map(({ name, value }) => [name, value]).sort()).toEqual([
    [`${LISTENER}.keystore.location`, location],
    [`${LISTENER}.keystore.password`, null],
  ])
  await node.close()
  const files = await readdir(join(directory, 'data'), { recursive: true, withFileTypes: true })
  const contents = await Promise.all(files.filter(file => file.isFile()).map(file => readFile(join(file.parentPath, file.name))))
  expect(contents.some(bytes => bytes.includes('keystore.password'))).toBe(true)
  expect(contents.some(bytes => bytes.includes(secret))).toBe(false)
})

test('the older AlterConfigs replaces these settings too, and only the broker itself takes them', async () => {
  await withNode(async ({ connect }) => {
    const client = await connect()
    const alter = async (resourceName: string, value: string) => {
      const configs = [{ name: `${LISTENER}.keystore.location`, value }]
      return (await client.ask(AlterConfigs, 2, { resources: [{ resourceType: 4, resourceName, configs }], validateOnly: false }))
        .responses[0]
    }
    expect(await alter('2', '/node.pem')).toMatchObject({
      errorCode: INVALID_REQUEST,
      errorMessage: 'Unexpected broker id, expected 1, but received 2',
    })
    expect(await alter('1', '/node.pem')).toMatchObject({
      errorCode: INVALID_REQUEST,
      errorMessage: expect.stringContaining('No listener of this broker uses TLS'),
    })
  })
})

test('settings that the listener could not use are refused, and nothing changes', async () => {
  const old = await store('old.pem')
  await using node = await start({ 'ssl.keystore.location': old })
  await using kafka = client(node)
  const admin = kafka.admin()
  const mixed = join(directory, 'mixed.pem')
  await writeFile(
    mixed,
    certify(theirs, { name: 'node', names: NAMES, ...validity() }).key +
      (await readFile(old, 'utf8')).replace(/^.*PRIVATE KEY-----\n/s, ''),
  )
  const refused = async (values: Record<string, string | null>, reason: RegExp, name?: string) =>
    expect(set(admin, values, name)).rejects.toThrow(reason)
  const location = `${LISTENER}.keystore.location`
  await refused({ [location]: '/nowhere.pem' }, /ssl.keystore.location cannot be read: .*nowhere/)
  await refused({ [location]: mixed }, /Listener SSL: .*the key does not belong to the certificate/)
  await refused(
    { [location]: await store('other.pem', ours, { name: 'mallory' }) },
    /is for CN=mallory, but the current one is for CN=node/,
  )
  const fewer = await store('fewer.pem', ours, { names: ['localhost'] })
  await refused(
    { [location]: fewer },
    /lacks host names that the current one has: IP Address:127.0.0.1\. Clients that connect to these names/,
  )
  await refused({ 'listener.name.typo.ssl.keystore.location': old }, /no TLS listener with that name\. This broker has: ssl/)
  await refused({ 'ssl.keystore.location': old }, /only per-listener using the listener prefix/)
  await refused({ [location]: old }, /broker id must be specified/, '')
  await refused({ [`${LISTENER}.client.auth`]: 'required' }, /Cannot update these configs dynamically/)
  await using late = client(node)
  await reach(late)

  await set(admin, { [location]: fewer, [`${LISTENER}.allow.san.changes`]: 'true' })
  await using last = client(node)
  await expectDistrust(last)
})
