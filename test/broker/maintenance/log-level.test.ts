import { expect, test } from 'vitest'
import { parseConfig } from '../../../src/config/config.ts'
import type { Logger } from '../../../src/env/env.ts'
import { realLogger } from '../../../src/env/real/logger.ts'
import { SimWorld } from '../../../src/env/virtual/world.ts'
import { Node } from '../../../src/node/node.ts'
import { DescribeConfigs } from '../../../src/protocol/api/32-describe-configs.ts'
import { IncrementalAlterConfigs } from '../../../src/protocol/api/44-incremental-alter-configs.ts'
import { errorName } from '../../../src/protocol/errors.ts'
import { RawClient } from '../../node/test-node.ts'

const LOGGER = { resourceType: 8, resourceName: '1' }

function withLogger(logger: Logger, body: (client: RawClient) => Promise<void>, properties = {}): Promise<void> {
  const world = new SimWorld(1)
  return world.run(async () => {
    const config = parseConfig({ listeners: 'PLAINTEXT://broker:9092', ...properties })
    const node = await Node.open({ ...world.env('broker'), logger }, { config, directory: '/data' })
    await body(await RawClient.connect(world.env('client'), 9092))
    await node.close()
  })
}

async function change(
  client: RawClient,
  { name = 'root', value = 'DEBUG', configOperation = 0, resourceName = '1', validateOnly = false },
) {
  const resources = [{ ...LOGGER, resourceName, configs: [{ name, value, configOperation }] }]
  const { responses } = await client.ask(IncrementalAlterConfigs, 1, { resources, validateOnly })
  return responses.map(({ errorCode }) => errorName(errorCode)).join()
}

async function described(client: RawClient): Promise<string> {
  const { results } = await client.ask(DescribeConfigs, 4, { resources: [{ ...LOGGER, configurationKeys: null }] })
  return results[0]!.configs.map(({ name, value }) => `${name}=${value}`).join()
}

test('a running broker writes the lines of the level that a client has set', () => {
  let text = ''
  const logger = realLogger({ level: 'warn', write: line => (text += line) })
  return withLogger(logger, async client => {
    expect([await change(client, { value: 'TRACE' }), await described(client)]).toEqual(['NONE', 'root=DEBUG'])
    logger.log('debug', 'shown')
    expect([await change(client, { value: 'ERROR' }), await described(client)]).toEqual(['NONE', 'root=ERROR'])
    logger.log('warn', 'dropped')
    expect(text).toMatch(/from=warn to=debug.*shown.*from=debug to=error\n$/s)
  })
})

test.each([
  [{ validateOnly: true }, 'NONE', {}],
  [{ name: 'kafka.log.LogCleaner' }, 'INVALID_CONFIG', {}],
  [{ value: 'OFF' }, 'INVALID_CONFIG', {}],
  [{ configOperation: 1 }, 'INVALID_REQUEST', {}],
  [{ resourceName: '2' }, 'INVALID_REQUEST', {}],
  [{}, 'CLUSTER_AUTHORIZATION_FAILED', { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }],
])('%j gets %s, and the level stays', async (request, error, properties) => {
  const logger = realLogger({ level: 'warn', write: () => {} })
  await withLogger(logger, async client => expect(await change(client, request)).toBe(error), properties)
  expect(logger.threshold).toEqual({ level: 'warn' })
})

test('the level of a logger without a threshold cannot be changed', () =>
  withLogger({ log: () => {} }, async client => {
    expect([await change(client, { value: 'INFO' }), await described(client)]).toEqual(['INVALID_REQUEST', 'root=DEBUG'])
  }))
