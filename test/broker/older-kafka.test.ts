// The settings with which a cluster offers less, or more, than by default.
import { expect, test } from 'vitest'
import { parseConfig } from '../../src/config/config.ts'
import { OTTLA_VERSION, THIS_RELEASE } from '../../src/metadata/image/release.ts'
import { ApiVersions } from '../../src/protocol/api/18-api-versions.ts'
import { InitProducerId } from '../../src/protocol/api/22-init-producer-id.ts'
import { UpdateFeatures } from '../../src/protocol/api/57-update-features.ts'
import { ConsumerGroupHeartbeat } from '../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { NONE, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION } from '../../src/protocol/errors.ts'
import { type RawClient, withNode } from '../node/test-node.ts'

const LEVELS = 'initial.feature.levels'
const PROTOCOLS = 'group.coordinator.rebalance.protocols'
const HEARTBEATS: Readonly<Record<number, string>> = { 68: 'consumer', 76: 'share', 88: 'streams' }
const FEATURES = THIS_RELEASE.features.filter(({ name }) => name !== OTTLA_VERSION)

/** The levels of metadata, transaction, group, share and streams, and the kinds of groups whose requests are advertised. */
async function offered(client: RawClient): Promise<string> {
  const { finalizedFeatures, apiKeys } = await client.ask(ApiVersions, 4, { clientSoftwareName: 'test', clientSoftwareVersion: '1' })
  const levels = FEATURES.map(({ name }) => finalizedFeatures.find(each => each.name === name)?.maxVersionLevel ?? 0)
  return [...levels, ...apiKeys.flatMap(({ apiKey }) => HEARTBEATS[apiKey] ?? [])].join(' ')
}

test.each([
  [LEVELS, 'metadata.version=21', '21 1 0 0 0'],
  [LEVELS, 'metadata.version=25', '25 2 1 0 0 consumer'],
  [LEVELS, 'metadata.version=27,share.version=1', '27 2 1 1 0 consumer share'],
  [LEVELS, 'metadata.version=29', '29 2 1 1 1 consumer share streams'],
  [LEVELS, 'transaction.version=1', '33 1 1 2 1 consumer share streams'],
  [LEVELS, 'transaction.version=0,eligible.leader.replicas.version=0', '33 1 1 2 1 consumer share streams'],
  [LEVELS, FEATURES.map(({ name, maxVersion }) => `${name}=${maxVersion}`).join(), '33 2 1 2 1 consumer share streams'],
  [PROTOCOLS, 'classic,consumer', '33 2 1 2 1 consumer share'],
  [PROTOCOLS, 'classic,streams', '33 2 1 2 1 share streams'],
])('%s=%s offers %s', (key, value, expected) =>
  withNode(async ({ connect }) => expect(await offered(await connect())).toBe(expected), { [key]: value }),
)

test.each([
  [LEVELS, 'metadata.version=3.9', 'Expected NAME=LEVEL'],
  [LEVELS, 'ottla.version=1', 'one of these names'],
  [LEVELS, 'transaction.version=3', 'from 1 to 2'],
  [LEVELS, 'group.version=2', 'from 0 to 1'],
  [PROTOCOLS, 'consumers', 'must be one of'],
])('%s=%s is refused', (key, value, message) => {
  expect(() => parseConfig({ [key]: value })).toThrow(message)
})

test('a heartbeat with a protocol that is switched off gets UNSUPPORTED_VERSION, and the client adds its own text', () =>
  withNode(
    async ({ connect }) => {
      const answer = await (await connect()).ask(ConsumerGroupHeartbeat, 1, { groupId: 'g', memberId: 'a', memberEpoch: 0 })
      expect(answer).toMatchObject({ errorCode: UNSUPPORTED_VERSION, errorMessage: null })
    },
    { [PROTOCOLS]: 'classic' },
  ))

test('an initial level can be raised, and a restart changes no level', () =>
  withNode(
    async ({ connect, restart }) => {
      const featureUpdates = [{ feature: 'group.version', maxVersionLevel: 1, upgradeType: 1 }]
      await (await connect()).ask(UpdateFeatures, 1, { timeoutMs: 1000, featureUpdates })
      await restart('cleanly')
      expect(await offered(await connect())).toBe('21 1 1 0 0 consumer')
    },
    { [LEVELS]: 'metadata.version=21' },
  ))

test.each(['kraft.version', 'eligible.leader.replicas.version'])('a tool may turn on %s, which is always on', feature =>
  withNode(async ({ connect }) => {
    const featureUpdates = [{ feature, maxVersionLevel: 1, upgradeType: 1 }]
    expect(await (await connect()).ask(UpdateFeatures, 1, { timeoutMs: 1000, featureUpdates })).toMatchObject({ errorCode: NONE })
  }),
)

test.each([
  [{ transactionalId: null }, NONE],
  [{ enable2Pc: true }, TRANSACTIONAL_ID_AUTHORIZATION_FAILED],
  [{ keepPreparedTxn: true }, UNSUPPORTED_VERSION],
])('with unstable versions, InitProducerId v6 is served without two-phase commits: %j', (fields, errorCode) =>
  withNode(
    async ({ connect }) => {
      const client = await connect()
      expect((await client.ask(ApiVersions, 0, {})).apiKeys).toContainEqual({ apiKey: InitProducerId.key, minVersion: 0, maxVersion: 6 })
      expect(await client.ask(InitProducerId, 6, { transactionalId: 't', transactionTimeoutMs: 1000, ...fields })).toMatchObject({
        errorCode,
      })
    },
    { 'unstable.api.versions.enable': 'true' },
  ),
)
