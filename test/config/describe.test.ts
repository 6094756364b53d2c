import { expect, test } from 'vitest'
import {
  type DescribedConfig,
  describeBrokerConfigs,
  describeClusterConfigs,
  describeTopicConfigs,
  parseConfig,
  SOURCE_STATIC,
  TOPIC_KEYS,
} from '../../src/config/config.ts'

const map = (values: Record<string, string>) => new Map(Object.entries(values))
const SOURCES = ['', 'topic', 'broker', 'cluster', 'static', 'default']

/** A line like the output of `kafka-configs --describe --all`: value, read-only, source, synonyms. */
function line(config: DescribedConfig): string {
  const synonyms = config.synonyms.map(s => `${SOURCES[s.source]}:${s.name}=${s.value}`).join(', ')
  return `${config.name}=${config.value}${config.readOnly ? ' readOnly' : ''} ${SOURCES[config.configSource]} {${synonyms}}`
}

const config = parseConfig({ 'log.segment.bytes': '2097152', 'log.retention.hours': '2', 'node.id': '3' })
const layers = {
  topic: map({ 'max.message.bytes': ' 5000 ', 'retention.bytes': '9223372036854775807' }),
  broker: map({ 'message.max.bytes': '6000' }),
  cluster: map({ 'message.max.bytes': '7000', 'min.insync.replicas': '2' }),
}

test('a topic is described with every source of a value, the strongest first', () => {
  const keys = [
    'max.message.bytes',
    'min.insync.replicas',
    'segment.bytes',
    'retention.ms',
    'retention.bytes',
    'flush.ms',
    'preallocate',
    'remote.storage.enable',
    'cleanup.policy',
    'segment.index.bytes',
  ]
  expect(describeTopicConfigs(config, layers, keys).map(line).sort()).toEqual([
    'cleanup.policy=delete default {default:log.cleanup.policy=delete}',
    'flush.ms=9223372036854775807 default {}',
    'max.message.bytes=5000 topic {topic:max.message.bytes=5000, broker:message.max.bytes=6000, cluster:message.max.bytes=7000, default:message.max.bytes=1048588}',
    'min.insync.replicas=2 cluster {cluster:min.insync.replicas=2, default:min.insync.replicas=1}',
    'preallocate=false default {default:log.preallocate=false}',
    'remote.storage.enable=false default {}',
    'retention.bytes=9223372036854775807 topic {topic:retention.bytes=9223372036854775807, default:log.retention.bytes=-1}',
    'retention.ms=7200000 default {}',
    'segment.bytes=2097152 static {static:log.segment.bytes=2097152, default:log.segment.bytes=1073741824}',
    'segment.index.bytes=10485760 default {default:log.index.size.max.bytes=10485760}',
  ])
})

test('a broker is described with values from its start, dynamic values, and keys that cannot be changed', () => {
  const keys = [
    'message.max.bytes',
    'node.id',
    'broker.id',
    'num.partitions',
    'log.retention.ms',
    'log.retention.hours',
    'broker.rack',
    'listeners',
  ]
  expect(describeBrokerConfigs(config, layers, keys).map(line).sort()).toEqual([
    'broker.id=3 readOnly static {static:broker.id=3, default:broker.id=-1}',
    'broker.rack=null readOnly default {}',
    'listeners=PLAINTEXT://:9092 readOnly default {default:listeners=PLAINTEXT://:9092}',
    'log.retention.hours=2 readOnly static {static:log.retention.hours=2, default:log.retention.hours=168}',
    'log.retention.ms=null default {}',
    'message.max.bytes=6000 broker {broker:message.max.bytes=6000, cluster:message.max.bytes=7000, default:message.max.bytes=1048588}',
    'node.id=3 readOnly static {static:node.id=3, default:node.id=1}',
    'num.partitions=1 readOnly default {default:num.partitions=1}',
  ])
})

test('synonyms in other units are listed below a value of the key itself', () => {
  const set = parseConfig({ 'log.retention.ms': '5', 'log.retention.hours': '2' })
  const synonyms = 'static:log.retention.ms=5, static:log.retention.hours=2, default:log.retention.hours=168'
  expect(describeTopicConfigs(set, {}, ['retention.ms']).map(line)).toEqual([`retention.ms=5 static {${synonyms}}`])
  expect(describeBrokerConfigs(set, {}, ['log.retention.ms']).map(line)).toEqual([`log.retention.ms=5 static {${synonyms}}`])
})

test('unknown keys of a broker are listed without their values', () => {
  const foreign = { broker: map({ 'cleanup.policy': 'compact' }), cluster: map({ 'no.such.key': 'x', 'cleanup.policy': 'delete' }) }
  expect(describeBrokerConfigs(config, foreign, ['cleanup.policy', 'no.such.key', 'other']).map(line)).toEqual([
    'cleanup.policy=null readOnly broker {broker:cleanup.policy=null, cluster:cleanup.policy=null}',
    'no.such.key=null readOnly cluster {cluster:no.such.key=null}',
  ])
  expect(describeClusterConfigs(foreign, null).map(({ name, isSensitive, configType }) => [name, isSensitive, configType])).toEqual([
    ['no.such.key', true, 0],
    ['cleanup.policy', true, 0],
  ])
})

test('the default of all brokers contains only keys that were set there', () => {
  expect(describeClusterConfigs(layers, null).map(line).sort()).toEqual([
    'message.max.bytes=7000 cluster {cluster:message.max.bytes=7000}',
    'min.insync.replicas=2 cluster {cluster:min.insync.replicas=2}',
  ])
  expect(describeClusterConfigs(layers, ['num.partitions'])).toEqual([])
})

test('without a list of keys, all listed keys are described; hidden keys only on request', () => {
  const all = describeTopicConfigs(config, layers, null).map(({ name }) => name)
  expect(all).toEqual(TOPIC_KEYS.filter(key => key !== 'internal.segment.bytes' && !key.startsWith('retention.keep.unread')))
  expect(describeTopicConfigs(config, layers, ['internal.segment.bytes', 'no.such.key']).map(line)).toEqual([
    'internal.segment.bytes=null default {}',
  ])
  expect(describeTopicConfigs(config, layers, [])).toEqual([])
})

test('types are numbered as Kafka numbers them, and every key has documentation', () => {
  const described = [...describeTopicConfigs(config, {}, null), ...describeBrokerConfigs(config, {}, null)]
  const types = new Map(described.map(({ name, configType }) => [name, configType]))
  expect(
    ['preallocate', 'compression.type', 'segment.bytes', 'retention.ms', 'min.cleanable.dirty.ratio', 'cleanup.policy'].map(key =>
      types.get(key),
    ),
  ).toEqual([1, 2, 3, 5, 6, 7])
  expect(described.filter(({ documentation }) => !documentation?.endsWith('.'))).toEqual([])
})

test('settings of single listeners are listed with the general setting as their synonym', () => {
  const [file, secret] = ['listener.name.outside.ssl.keystore.location', 'listener.name.outside.ssl.keystore.password']
  const set = parseConfig({ [file]: 'old.p12', [secret]: 'old', 'ssl.keystore.location': 'all.p12' })
  const dynamic = { broker: map({ [file]: 'new.p12', [secret]: 'new' }) }
  expect(describeBrokerConfigs(set, dynamic, [file, secret]).map(line)).toEqual([
    `${file}=new.p12 broker {broker:${file}=new.p12, static:${file}=old.p12, static:ssl.keystore.location=all.p12}`,
    `${secret}=null broker {broker:${secret}=null, static:${secret}=null}`,
  ])
})

test('a secret is never shown', () => {
  const config = parseConfig({ 'cluster.secret': 'not for everybody' })
  const [entry] = describeBrokerConfigs(config, {}, ['cluster.secret'])
  expect(entry).toMatchObject({ value: null, isSensitive: true, configType: 9, synonyms: [{ value: null, source: SOURCE_STATIC }] })
  expect(JSON.stringify(describeBrokerConfigs(config, {}, null))).not.toContain('everybody')
})

test('a hidden key is described for a topic that sets it', () => {
  const described = describeTopicConfigs(parseConfig({}), { topic: new Map([['internal.segment.bytes', '2000']]) }, null)
  expect(described.find(({ name }) => name === 'internal.segment.bytes')?.value).toBe('2000')
})

test('a broker lists a replication throttle only while it is set, because tools take any value for a throttle', () => {
  const rate = 'leader.replication.throttled.rate'
  const listed = (layers = {}) => describeBrokerConfigs(parseConfig({}), layers, null).find(({ name }) => name === rate)?.value
  const values = new Map([[rate, '5']])
  expect([listed(), listed({ broker: values }), listed({ cluster: values })]).toEqual([undefined, '5', '5'])
})
