import { afterAll, expect, test } from 'vitest'
import { quietEnv } from '../../../../src/env/real/network-env.ts'
import { startRegistry } from '../../../../src/products/chaos/dependencies/schema-registry.ts'
import { inputSchema } from '../../../../src/products/chaos/program-run/traffic/input-schema.ts'

const registry = await startRegistry(quietEnv(), { host: '127.0.0.1', port: 0 }, 2)
afterAll(registry.close)

test('a closed gate refuses only the requests of its own job', async () => {
  const [first, second] = [registry.gateOf(1), registry.gateOf(2)]
  first.isClosed = true
  const responses = await Promise.all([first, second, registry].map(({ url }) => fetch(`${url}/subjects`)))
  expect(responses.map(({ status }) => status)).toEqual([503, 200, 200])
  expect([first.refusedCount, second.refusedCount]).toEqual([1, 0])
})

test('bytes in the frame of a known schema become JSON, and all others stay', async () => {
  const schema = '{"type":"record","name":"Sum","fields":[{"name":"total","type":"int"},{"name":"at","type":"long"}]}'
  const framed = (await inputSchema(schema, []).register(registry.ask, ['sums']))('{"total":5,"at":7}')
  expect(String(await registry.decode(framed))).toBe('{"total":5,"at":7}')
  const others = [null, Buffer.from('{}'), Buffer.alloc(8), Buffer.of(0, 0, 0, 0, 99, 1), framed.subarray(0, -1)]
  expect(await Promise.all(others.map(registry.decode))).toEqual(others)
})
