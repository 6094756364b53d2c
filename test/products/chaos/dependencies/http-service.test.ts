import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { serveCalls } from '../../../../src/env/real/loopback.ts'
import { type HttpPlan, HttpService } from '../../../../src/products/chaos/dependencies/http-service.ts'
import { ID, watching } from './watching.ts'

async function open(source: HttpPlan['source'] = { body: Buffer.from('paid'), contentType: 'text/plain' }) {
  const watched = watching()
  const service = await HttpService.open({ name: 'PAY', source }, watched.setting)
  onTestFinished(() => service.close())
  const call = async (path = '/charges', init: RequestInit = {}) => {
    const response = await fetch(`${service.variablesOf(0)['PAY']}${path}`, { method: 'POST', body: `{"order":${ID}}`, ...init })
    return `${response.status} ${await response.text()}`
  }
  return { ...watched, call, stores: async () => (await service.outputs()).map(({ store }) => store) }
}

const keyed = (key: string) => ({ headers: { 'Idempotency-Key': key } })

test.each<[string, RequestInit[], number]>([
  ['without a key', [{}, {}], 2],
  ['with one key', [keyed('a'), keyed('a')], 1],
  ['with a new key each', [keyed('a'), keyed('b')], 2],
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
  expect(await stores()).toEqual(['POST $PAY/v1/orders/*/pay'])
})

test('a refused call is no output, and one whose response is lost is', async () => {
  const { call, stores, faults, notes } = await open()
  faults.set('write', { type: 'error', code: '503', text: 'later' })
  expect([await call(), await stores()]).toEqual(['503 later', []])
  faults.set('after commit', { type: 'cut' })
  await expect(call()).rejects.toThrow('fetch failed')
  expect(await stores()).toHaveLength(1)
  expect(notes).toMatchObject([{ status: 503 }, { status: 200, isAnswerLost: true }])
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
