import { expect, test } from 'vitest'
import { OTTLA_VERSION, THIS_RELEASE } from '../../../src/metadata/image/release.ts'
import { numbers } from '../../archive/archived-cluster.ts'
import { hostOf } from '../../node/cluster/test-cluster.ts'
import { TIERED, withTiering } from './tiered-cluster.ts'

const ON = { 'remote.storage.enable': 'true' }

test('settings that do not fit together are refused with INVALID_CONFIG, as in Kafka', () =>
  withTiering(async ({ archived }) => {
    const refused: [Record<string, string>, string][] = [
      [{ 'cleanup.policy': 'compact' }, 'not supported for compacted topics'],
      [{ 'cleanup.policy': 'compact,delete' }, 'not supported for compacted topics'],
      [{ 'local.retention.ms': '10', 'retention.ms': '5' }, 'must not be more than retention.ms, which is 5'],
      [{ 'local.retention.ms': '-1' }, 'must not be more than retention.ms, which is 604800000'],
      [{ 'local.retention.bytes': '10', 'retention.bytes': '5' }, 'must not be more than retention.bytes'],
      [{ 'local.retention.ms': '5', 'remote.log.copy.disable': 'true' }, 'must be -2 or equal retention.ms'],
    ]
    for (const [configs, text] of refused) {
      const created = archived.createTopic('t', { configs: { ...ON, ...configs } })
      await expect(created).rejects.toMatchObject({ code: 40, message: expect.stringContaining(text) })
    }
    await archived.createTopic('not-tiered', { configs: { 'local.retention.ms': '10', 'retention.ms': '5' } })
    await archived.createTopic('t', { configs: { ...ON, 'local.retention.ms': '-1', 'retention.ms': '-1', 'cleanup.policy': '' } })
  }))

test.each([{ 'remote.log.storage.system.enable': 'false' }, { 'archive.address': '' }])(
  'a topic cannot have tiered storage while a broker has %o',
  properties =>
    withTiering(
      ({ archived }) => expect(archived.createTopic('t', { configs: ON })).rejects.toThrow('Tiered storage is disabled on broker 1'),
      { properties },
    ),
)

test('tiered storage waits for the level that keeps release 0.2.0 out of the cluster', () =>
  withTiering(
    async ({ cluster, archived, admin }) => {
      const features = THIS_RELEASE.features.map(each => (each.name === OTTLA_VERSION ? { ...each, maxVersion: 3 } : each))
      cluster.releases.set(1, { ...THIS_RELEASE, features })
      await cluster.start(1)
      await cluster.stop(1)
      cluster.releases.clear()
      await cluster.start(1)
      await expect(archived.createTopic('t', { configs: ON })).rejects.toThrow('ottla cluster upgrade --execute')
      await admin.upgradeFeatures({ [OTTLA_VERSION]: 4 })
      await archived.createTopic('t', { configs: ON })
    },
    { starts: false },
  ))

test('a topic that exists gains tiered storage, and loses it only together with its remote records', () =>
  withTiering(async tiered => {
    await tiered.archived.createTopic('t', { configs: { ...TIERED, 'remote.storage.enable': 'false' } })
    await tiered.archived.produce('t', numbers(60))
    await tiered.archived.whole()
    await tiered.archived.sleep(3000)
    expect(tiered.log(1)!.localStartOffset).toBe(0)
    await tiered.alter(ON)
    await tiered.leftDisks(30)
    for (const value of ['false', null]) await expect(tiered.alter({ 'remote.storage.enable': value })).rejects.toThrow('delete.on.disable')
    await expect(tiered.alter({ 'cleanup.policy': 'compact' })).rejects.toThrow('not supported for compacted topics')
    await tiered.alter({ 'remote.log.copy.disable': 'true', 'local.retention.bytes': null })
    expect(await tiered.read(60)).toEqual(numbers(60))
    await tiered.alter({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' })
    await tiered.cluster.until('the log starts on the disk', () => tiered.log(1)!.logStartOffset >= 30)
  }))

test('retention.ms deletes remote records too', () =>
  withTiering(async tiered => {
    await tiered.fill({ configs: { 'retention.ms': '20000' } })
    expect(tiered.log(1)!.logStartOffset).toBe(0)
    await tiered.cluster.until('all records expire', () => tiered.log(1)!.logStartOffset === 60)
  }))

test('without any local retention, a busy partition closes a segment only at the interval', () =>
  withTiering(
    async ({ archived }) => {
      await archived.createTopic('t', { configs: { ...ON, 'local.retention.bytes': '0' } })
      const producer = archived.cluster.kafka.producer()
      for (let i = 0; i < 100; i++, await archived.sleep(200)) await producer.send({ topic: 't', value: 'x' })
      expect((await archived.names('segments/')).filter(name => name.endsWith('.description')).length).toBeOneOf([1, 2])
    },
    { properties: { 'log.retention.check.interval.ms': '10000' } },
  ))

test.each([{ 'archive.address': 's3://bucket/other' }, { 'archive.address': '' }, { 'remote.log.storage.system.enable': 'false' }])(
  'a start with %o by mistake costs no record',
  mistake =>
    withTiering(async tiered => {
      const { cluster, archived } = tiered
      await tiered.fill()
      await cluster.stop(1)
      await cluster.start(1, mistake)
      await archived.produce('t', numbers(60, 60))
      await archived.sleep(10_000)
      await cluster.stop(1)
      await cluster.start(1)
      expect(await tiered.read(120)).toEqual(numbers(120))
      await tiered.leftDisks(90)
    }),
)

const setDefault = (name: string, key: string, value: string | null) =>
  ({ type: 'broker', name, operations: [{ operation: value === null ? 'delete' : 'set', name: key, value }] }) as const

test.each([
  ['', 'log.cleanup.policy', 'compact', 'not supported for compacted topics'],
  ['', 'log.cleanup.policy', 'compact,delete', 'not supported for compacted topics'],
  ['2', 'log.cleanup.policy', 'compact', 'not supported for compacted topics'],
  ['', 'log.retention.ms', '5', 'must not be more than retention.ms'],
])('a default of the brokers "%s" that a tiered topic cannot have is refused: %s=%s', (broker, key, value, text) =>
  withTiering(
    async tiered => {
      await tiered.archived.createTopic('t', { configs: { ...ON, 'local.retention.ms': '1000' } })
      const change = () => tiered.admin.incrementalAlterConfigs([setDefault(broker, key, value)])
      await expect(change()).rejects.toThrow(new RegExp(`Topic t has tiered storage.*${text}`))
      await tiered.admin.incrementalAlterConfigs([setDefault(broker, 'log.retention.ms', '2000')])
      await tiered.alter({ 'cleanup.policy': 'delete', 'retention.ms': '-1' })
      await change()
      await expect(tiered.alter({ 'cleanup.policy': null, 'retention.ms': null })).rejects.toThrow(text)
    },
    { voters: [1, 2, 3] },
  ),
)

test('a default is not removed if a tiered topic would inherit compaction from the one below it', () =>
  withTiering(
    async ({ archived, admin }) => {
      await admin.incrementalAlterConfigs([setDefault('', 'log.cleanup.policy', 'delete')])
      await archived.createTopic('t', { configs: ON })
      await expect(admin.incrementalAlterConfigs([setDefault('', 'log.cleanup.policy', null)])).rejects.toThrow('Topic t has tiered')
    },
    { properties: { 'log.cleanup.policy': 'compact' } },
  ))

test('one request cannot turn on tiered storage and make compaction the default', () =>
  withTiering(async ({ archived, admin }) => {
    await archived.createTopic('t')
    const turnOn = { ...setDefault('t', 'remote.storage.enable', 'true'), type: 'topic' } as const
    const both = admin.incrementalAlterConfigs([turnOn, setDefault('', 'log.cleanup.policy', 'compact')])
    await expect(both).rejects.toThrow('not supported for compacted topics')
  }))

test('a record from the future keeps its segment on the disk no longer than the others', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await archived.createTopic('t', { configs: { ...ON, 'internal.segment.bytes': '1024', 'local.retention.ms': '60000' } })
    const producer = cluster.kafka.producer()
    const timestamp = cluster.clientEnv.clock.wallTime() + 50 * 60_000
    for (const value of numbers(60)) await producer.send({ topic: 't', value, timestamp })
    await archived.sleep(40_000)
    await cluster.stop(1)
    await cluster.start(1)
    await archived.sleep(5000)
    expect(tiered.log(1)!.localStartOffset).toBe(0)
    await archived.sleep(30_000)
    expect(tiered.log(1)!.localStartOffset).toBe(60)
    expect(await tiered.read(60)).toEqual(numbers(60))
  }))

test('a broker that starts with compaction as its default warns once for each tiered topic that would inherit it', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await tiered.fill()
    await archived.createTopic('own', { configs: { ...ON, 'cleanup.policy': 'delete' } })
    await cluster.stop(1)
    await cluster.start(1, { 'log.cleanup.policy': 'compact' })
    await archived.sleep(5000)
    const warnings = cluster.world.host(hostOf(1)).lines.filter(line => line.includes('ignored log.cleanup.policy'))
    expect(warnings).toEqual([expect.stringContaining('--topic t cleanup.policy=delete')])
    expect(await tiered.read(60)).toEqual(numbers(60))
  }))
