import { brotliCompressSync, gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { serveCalls } from '../../../../src/env/real/loopback.ts'
import { type HttpPlan, HttpService } from '../../../../src/products/chaos/dependencies/http-service.ts'
import { ID, watching } from './watching.ts'

async function open(source: HttpPlan['source'] = { body: Buffer.from('paid'), contentType: 'text/plain' }) {
  const watched = watching()
  const service = await HttpService.open(
    { name: 'PAY', source, keyNames: ['Request-Id'], repeatedIds: [['eventId', 'e-1']] },
    watched.setting,
  )
  onTestFinished(() => service.close())
  const call = async (path = '/charges', init: RequestInit = {}) => {
    const response = await fetch(`${service.variablesOf(0)['PAY']}${path}`, { method: 'POST', body: `{"order":${ID}}`, ...init })
    return `${response.status} ${await response.text()}`
  }
  return {
    ...watched,
    call,
    writes: () => service.writes(),
    rows: () => service.outputs().then(() => service.state()),
    stores: async () => (await service.outputs()).map(({ store }) => store),
  }
}

const keyed = (key: string) => ({ headers: { 'Idempotency-Key': key } })
const twice = (init: RequestInit) => [init, init]
const json = (value: unknown) => ({ body: JSON.stringify(value) })
const CHARGES = 'POST $PAY/charges'

test.each<[string, RequestInit[], number]>([
  ['without a key', [{}, {}], 2],
  ['with one key', [keyed('a'), keyed('a')], 1],
  ['with a new key each', [keyed('a'), keyed('b')], 2],
  ["with a vendor's header", twice({ headers: { 'Cko-Idempotency-Key': 'a' } }), 1],
  ['with a header that the user names', twice({ headers: { 'request-id': 'a' } }), 1],
  ['with a key in the body', twice(json({ order: ID, meta: { idempotencyToken: 'a' } })), 1],
  ['with fields that only speak of keys', twice(json({ order: ID, idempotency: true, idempotency_ttl: 60, idempotency_key: '' })), 2],
  ['with a key for each item', [[ID], [ID + 1, ID]].map(ids => json(ids.map(id => ({ idempotency_key: id })))), 2],
  ['with Brotli', [{ body: brotliCompressSync(`${ID} `.repeat(99)), headers: { 'content-encoding': 'br' } }], 1],
  ['with PUT', [{ method: 'PUT' }, { method: 'PUT' }], 1],
  ['without an id', [{ body: '{}' }], 0],
  ['with gzip', [{ body: gzipSync(`${ID} ${ID}`), headers: { 'content-encoding': 'gzip' } }], 1],
])('calls %s are counted', async (_, calls, count) => {
  const { call, stores } = await open()
  for (const init of calls) expect(await call('/charges', init)).toBe('200 paid')
  expect(await stores()).toHaveLength(count)
})

test('an id in the path is no part of the route', async () => {
  const { call, stores } = await open()
  await call(`/v1/orders/A-${ID}/pay?try=1`, { body: '' })
  await call('/files/3f2b8c1e-9d4a-4c7b-8e21-0a1b2c3d4e5f.json.gz')
  await call('/v1.0/index.json')
  expect(await stores()).toEqual(['POST $PAY/v1/orders/*/pay', 'POST $PAY/files/*', 'POST $PAY/v1.0/index.json'])
})

test('a refused call is no output, and one whose response is lost is', async () => {
  const { call, stores, faults, notes, writes } = await open()
  faults.set('write', { type: 'error', code: '503', text: 'later' })
  expect([await call(), await stores()]).toEqual(['503 later', []])
  faults.set('after commit', { type: 'cut' })
  await expect(call()).rejects.toThrow('fetch failed')
  expect(await stores()).toHaveLength(1)
  expect(notes).toMatchObject([{ status: 503 }, { status: 200, isAnswerLost: true }])
  expect(writes()).toMatchObject([false, true].map(isCommitted => ({ isCommitted, isHit: true, text: `POST /charges order=${ID}` })))
})

test('a call that hangs until the program gives up is no output', async () => {
  const { call, stores, faults, steps, notes } = await open()
  faults.set('write', { type: 'hang', until: new Promise(() => {}) })
  const patience = new AbortController()
  const ended = call('/', { signal: patience.signal }).catch(({ name }) => name)
  await expect.poll(() => steps).toHaveLength(1)
  patience.abort()
  await expect.poll(() => notes).toHaveLength(1)
  expect([await ended, await stores()]).toEqual(['AbortError', []])
})

test("a mock gets the call and decides on its success; one that is down is not the program's fault", async () => {
  const mock = await serveCalls((request, response) => request.pipe(response.writeHead(request.url === '/v1/charges' ? 201 : 404)))
  onTestFinished(mock.close)
  const { call, stores } = await open(new URL(`http://127.0.0.1:${mock.port}/v1`))
  expect([await call(), await call('/other')]).toEqual([`201 {"order":${ID}}`, `404 {"order":${ID}}`])
  expect(await stores()).toEqual(['POST $PAY/v1/charges'])
  await mock.close()
  await expect(call()).rejects.toThrow('fetch failed')
  await expect(stores()).rejects.toThrow('--http PAY: connect ECONNREFUSED')
})

test('a redirect of the mock to itself leads to the proxy', async () => {
  const mock = await serveCalls(({ url, headers }, response) =>
    response.writeHead(url === '/charges' ? 307 : 200, { location: `http://${headers.host}/charges/` }).end(),
  )
  onTestFinished(mock.close)
  const { call, stores } = await open(new URL(`http://127.0.0.1:${mock.port}`))
  expect([await call(), await stores()]).toEqual(['200 ', [`${CHARGES}/`]])
})

const multipart = new FormData()
multipart.set('order', new Blob([`${ID}`]))

test.each<[string, RequestInit]>([
  ['JSON', {}],
  ['JSON that calls itself a form', { headers: { 'content-type': 'application/x-www-form-urlencoded' } }],
  ['a form', { body: new URLSearchParams({ order: `${ID}` }) }],
  ['a form with a file', { body: multipart }],
])('a call with %s is a row of its path, its query and its body', async (_, init) => {
  const { call, rows } = await open()
  await call('/charges?a=1&a=2', init)
  const fields = { path: '/charges', 'query.a[0]': '1', 'query.a[1]': '2', 'body.order': `${ID}` }
  expect(await rows()).toEqual([{ place: CHARGES, ids: [`${ID}`], fields, key: [] }])
})

test('PUT keeps its last body, a repeated call changes nothing, and a lookup is no write', async () => {
  const { call, rows, writes } = await open()
  for (const body of ['new', 'paid', 'paid']) await call(`/${ID}`, { method: 'PUT', body })
  await call(`/${ID}`, { method: 'GET', body: null })
  expect(await rows()).toMatchObject([{ fields: { body: 'paid' }, key: ['path'] }])
  expect(writes().map(({ changes }) => changes)).toEqual([{ 'PUT $PAY/*': 1 }, { 'PUT $PAY/*': 1 }, {}])
})

test('a call with the key of another input is ignored, but not on another route', async () => {
  const { call, rows, notes } = await open()
  await call('/charges', keyed('a'))
  for (const path of ['/charges', '/mails']) await call(path, { ...keyed('a'), ...json(ID + 1) })
  expect((await rows()).map(({ place, ids }) => `${place} ${ids}`)).toEqual([`${CHARGES} ${ID}`, `POST $PAY/mails ${ID + 1}`])
  const reusedKey = { key: 'a', firstIds: [`${ID}`], ignoredIds: [`${ID + 1}`] }
  expect(notes).toMatchObject([{ reusedKey: undefined }, { reusedKey }, { reusedKey: undefined }])
})

test('a key that repeats because the sample does is not held against the program', async () => {
  const { call, rows } = await open()
  await call('/charges', keyed('charge:e-1'))
  await expect(call('/charges', { ...keyed('charge:e-1'), ...json(ID + 1) })).rejects.toThrow('fetch failed')
  await expect(rows()).rejects.toThrow('add --id eventId')
})
