import { expect, test } from 'vitest'
import { parseConfig } from '../../../src/config/config.ts'
import { checkTopicValues } from '../../../src/metadata/decide/configs.ts'
import { THIS_RELEASE } from '../../../src/metadata/image/release.ts'
import { inLab } from './lab.ts'

const BOUND_MS = 90_000
const OFTEN = { 'log.retention.check.interval.ms': '1000' }
/** One record in each segment, which expires after a second. */
const configs = {
  'internal.segment.bytes': 9000,
  'retention.ms': 1000,
  'retention.keep.unread': true,
  'retention.keep.unread.ms': BOUND_MS,
}

test('retention waits for the slowest group, on all replicas', () =>
  inLab([OFTEN, OFTEN], async lab => {
    await lab.createTopic('orders', { assignments: [[1, 2]], configs })
    await lab.write('orders', 10)
    await lab.pass()
    expect([lab.startOf('orders', 1), lab.startOf('orders', 2)]).toEqual([0, 0])
    await lab.commit('slow', 'orders', 4)
    await lab.commit('fast', 'orders', 10)
    await lab.pass()
    expect([lab.startOf('orders', 1), lab.startOf('orders', 2)]).toEqual([4, 4])
    expect(lab.replica('orders', 2).log.segments).toHaveLength(6)
  }))

test('a group counts while it has a member, and for the bound after that', () =>
  inLab([OFTEN], async lab => {
    await lab.createTopic('orders', { configs })
    await lab.write('orders', 10)
    await lab.commit('g', 'orders', 4)
    const consumer = lab.cluster.kafka.consumer({ groupId: 'g', autoCommit: false })
    consumer.subscribe(['orders'])
    for (const until = lab.cluster.world.now + BOUND_MS + 5000; lab.cluster.world.now < until;) await consumer.poll({ maxWaitMs: 5000 })
    await consumer.close()
    await lab.pass(BOUND_MS - 5000)
    expect(lab.startOf('orders')).toBe(4)
    await lab.pass(10_000)
    expect(lab.startOf('orders')).toBe(10)
    expect(lab.lines('deleted unread records')).toEqual([expect.stringMatching(/WARN.*orders.*recordCount\W+6/)])
  }))

test('a member that comes and goes between two polls of a share group starts its time again', () =>
  inLab([{ 'log.retention.check.interval.ms': '20000' }], async lab => {
    await lab.createTopic('orders', { configs })
    await lab.createTopic('other')
    await lab.write('orders', 10)
    await lab.admin.progress.alterOffsets({ groupId: 'g', protocolType: 'share' }, [{ topic: 'orders', partition: 0, offset: 4 }])
    await lab.pass(65_000)
    const consumer = lab.cluster.kafka.shareConsumer({ groupId: 'g' })
    consumer.subscribe(['other'])
    const running = consumer.run({ each: () => {} })
    await lab.pass(1000)
    await consumer.close()
    await running
    await lab.pass(BOUND_MS)
    expect(lab.startOf('orders')).toBe(4)
    await lab.pass(45_000)
    expect(lab.startOf('orders')).toBe(10)
  }))

test('offsets do not expire before the bound', () =>
  inLab([{ ...OFTEN, 'offsets.retention.minutes': '1', 'offsets.retention.check.interval.ms': '1000' }], async lab => {
    await lab.createTopic('orders', { configs })
    await lab.createTopic('plain')
    await lab.commit('g', 'orders', 0)
    await lab.commit('g', 'plain', 0)
    await lab.pass(BOUND_MS - 5000)
    expect((await lab.admin.listGroupOffsets('g')).map(({ topic }) => topic)).toEqual(['orders'])
  }))

test('the setting is refused while a broker runs a release that would ignore it', () =>
  inLab([{}], async lab => {
    const { image } = lab.cluster.node(1)
    const older = { ...image.brokers.get(1)!, brokerId: 2, features: THIS_RELEASE.features }
    const context = { config: parseConfig({}), nodeId: 1 }
    const check = (value: string) =>
      checkTopicValues({ ...image, brokers: new Map([[2, older]]) }, context, { values: new Map([['retention.keep.unread', value]]) })
    expect([check('true'), check('false')]).toEqual([expect.stringContaining('broker 2 runs an earlier release'), undefined])
  }))

test('the settings are listed only for topics that have them', () =>
  inLab([{}], async lab => {
    await lab.createTopic('orders', { configs: { 'retention.keep.unread': true } })
    await lab.createTopic('plain')
    const described = await lab.admin.describeConfigs(['orders', 'plain'].map(name => ({ type: 'topic', name })))
    const listed = described.map(({ entries }) => entries.map(({ name }) => name).filter(name => name.includes('unread')))
    expect(listed).toEqual([['retention.keep.unread'], []])
  }))
