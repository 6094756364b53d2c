import { describe, expect, test } from 'vitest'
import {
  brokerConfig,
  ConfigError,
  clientListeners,
  internalListener,
  isAlone,
  parseConfig,
  parseProperties,
  readProperties,
  topicConfig,
  withClientPort,
} from '../../src/config/config.ts'
import { LINES_SAVED_AS } from '../saved-as.ts'

const map = (values: Record<string, string>) => new Map(Object.entries(values))

/** config/server.properties of Apache Kafka 4.3, without its comments. */
const SERVER_PROPERTIES = `
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/tmp/kraft-combined-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
`

describe('server.properties', () => {
  test('the file that Kafka ships is accepted, and keys without effect are reported', () => {
    const warnings: string[] = []
    const config = parseConfig(parseProperties(SERVER_PROPERTIES), { onUnknown: (_key, sentence) => warnings.push(sentence) })
    expect(config['node.id']).toBe(1)
    expect(config['broker.id']).toBe(1)
    expect(config['log.dirs']).toEqual(['/tmp/kraft-combined-logs'])
    expect(clientListeners(config)).toEqual([
      { name: 'PLAINTEXT', host: '', port: 9092, securityProtocol: 'PLAINTEXT', advertisedHost: 'localhost', advertisedPort: 9092 },
    ])
    expect(warnings).toEqual([
      'num.network.threads has no effect: Ottla has no such thread pools',
      'num.io.threads has no effect: Ottla has no such thread pools',
      'socket.send.buffer.bytes has no effect: the operating system sizes its socket buffers',
      'socket.receive.buffer.bytes has no effect: the operating system sizes its socket buffers',
      'num.recovery.threads.per.data.dir has no effect: Ottla has no such thread pools',
    ])
  })

  test('an unknown key is an error, and the message suggests the key that was probably meant', () => {
    expect(() => parseConfig({ 'num.partition': '3' })).toThrow('num.partition is not a known key; did you mean num.partitions?')
    expect(() => parseConfig({ 'colour.of.the.sky': 'blue' })).toThrow(/^colour.of.the.sky is not a known key$/)
    expect(() => parseConfig({ 'num.io.threads': '3' })).toThrow('num.io.threads has no effect')
    // A topic key is not a broker key.
    expect(() => parseConfig({ 'retention.ms': '3' })).toThrow(ConfigError)
  })

  test.each([
    [{ 'authorizer.class.name': 'x' }, 'Only org.apache.kafka.metadata.authorizer.StandardAuthorizer is available'],
    [{ 'zookeeper.connect': 'localhost:2181' }, 'zookeeper.connect is not supported'],
    [
      { 'process.roles': 'broker' },
      "controller.quorum.voters is empty: a node without the controller role needs the controllers' addresses",
    ],
    [{ 'process.roles': 'broker', 'controller.quorum.voters': '1@a:1' }, 'contains node 1, but its process.roles has no controller'],
    [{ 'process.roles': 'broker,broker' }, 'process.roles lists a role twice'],
    [{ 'controller.quorum.voters': '2@a:1' }, 'has no node 1, but process.roles makes this node a controller'],
    [{ 'controller.quorum.voters': '1@a:1,1@b:1' }, 'Node 1 is listed twice'],
    [{ 'controller.quorum.voters': '1@a:1,2@a:1' }, 'Two nodes have the address of 2@a:1'],
    [{ 'controller.quorum.voters': '1@a' }, 'Expected id@host:port, not 1@a'],
    [{ 'controller.quorum.voters': 'a:1' }, 'Expected id@host:port, not a:1'],
    [{ 'controller.quorum.voters': '1@a:0' }, 'Expected id@host:port, not 1@a:0'],
    [{ 'controller.quorum.bootstrap.servers': 'a:99999' }, 'Expected host:port, not a:99999'],
    [{ 'cluster.secret': 'longenough', 'cluster.secret.file': '/a' }, 'cluster.secret.file and cluster.secret are both set'],
    [{ 'cluster.secret': 'short' }, /^Invalid value \[hidden\] for configuration cluster.secret: It must have at least 8 characters$/],
    [{ 'cluster.id': 'mine' }, 'It must be a uuid of 22 characters'],
    [{ 'replica.selector.class': 'x.Y' }, 'It must be one of: org.apache.kafka.common.replica.RackAwareReplicaSelector'],
    [{ 'node.id': '1', 'broker.id': '2' }, 'node.id is 1 and broker.id is 2'],
    [{ 'num.partitions': '-1' }, 'Value must be at least 1'],
  ] as [Record<string, string>, string | RegExp][])('%o is refused', (properties, message) => {
    expect(() => parseConfig(properties)).toThrow(message)
  })

  test('node.id and broker.id have the same value', () => {
    expect(parseConfig({ 'broker.id': '7' })['node.id']).toBe(7)
    expect(parseConfig({ 'node.id': '7' })['broker.id']).toBe(7)
    expect(parseConfig({ 'node.id': '7', 'broker.id': '7', 'controller.quorum.voters': '7@a:1' })['node.id']).toBe(7)
    expect(parseConfig({})['node.id']).toBe(1)
  })
})

test.each([
  ['a=1\nb = 2\nc:3\nd 4\n  e\t=\t5', { a: '1', b: '2', c: '3', d: '4', e: '5' }],
  ['# comment\n! comment\n\na=1 # not a comment', { a: '1 # not a comment' }],
  ['a=one\\\n   two\nb=3', { a: 'onetwo', b: '3' }],
  ['a=C:\\\\logs\\\\x\r\nb=\\u00e9\\t!', { a: 'C:\\logs\\x', b: 'é\t!' }],
  ['a\\=b=c\na\\ b=d\nempty\nalso=', { 'a=b': 'c', 'a b': 'd', empty: '', also: '' }],
  ['a=1\na=2', { a: '2' }],
  ['a=x\\\\\nb=2', { a: 'x\\', b: '2' }],
])('properties %j', (text, expected) => {
  expect(parseProperties(text)).toEqual(expected)
})

test.each(Object.entries(LINES_SAVED_AS))('server.properties saved as %s is read correctly', (_how, save) => {
  const text = '# größer\nnode.id=7\nbroker.rack = Zürich\nlog.retention.hours=24\n'
  const config = parseConfig(parseProperties(save(text)))
  expect([config['node.id'], config['broker.rack'], config['log.retention.hours']]).toEqual([7, 'Zürich', 24])
})

describe('server.properties in a code page', () => {
  const latin1 = (text: string) => Buffer.from(text, 'latin1')

  test('is read as Latin-1, as in Java, and each affected property is marked', () => {
    const found = readProperties(latin1('# größer\na=1\nbroker.rack=Zürich'))
    expect([...found]).toEqual([
      ['a', { value: '1', line: 2, isLatin1: false }],
      ['broker.rack', { value: 'Zürich', line: 3, isLatin1: true }],
    ])
  })

  test('keeps the lines that are UTF-8', () => {
    const mixed = Buffer.concat([latin1('# größer\n'), Buffer.from('broker.rack=Zürich')])
    expect(parseProperties(mixed)).toEqual({ 'broker.rack': 'Zürich' })
  })

  test('from Windows does not keep a node from starting, because such a line may contain a key without effect', () => {
    const found = readProperties(latin1('node.id=7\ndescription=Broker \x96 Berlin'))
    expect(found.get('node.id')?.value).toBe('7')
    expect(found.get('description')).toMatchObject({ line: 2, isLatin1: true })
  })
})

test('the error for a comment after a value explains the cause', () => {
  const properties = parseProperties('log.retention.hours=168 # a week')
  expect(() => parseConfig(properties)).toThrow(
    'Invalid value 168 # a week for configuration log.retention.hours: Not a number of type INT. A comment needs a line of its own',
  )
  expect(() => clientListeners(parseConfig({ listeners: 'PLAINTEXT://:9092 # all' }))).toThrow('A comment needs a line of its own')
})

test('the error for a single backslash explains the cause', () => {
  expect(() => parseProperties('a=1\nlog.dirs=C:\\users\\me')).toThrow(
    'line 2 (log.dirs): Malformed \\uXXXX encoding. A backslash is written \\\\',
  )
})

describe('another client port', () => {
  const moved = (properties: Record<string, string>, port = 9192) => {
    const config = parseConfig(withClientPort(properties, port), { onUnknown: () => {} })
    return clientListeners(config).map(l => `${l.name} ${l.host}:${l.port} → ${l.advertisedHost}:${l.advertisedPort}`)
  }

  test.each<[string, Record<string, string>, string[]]>([
    ['no listeners', {}, ['PLAINTEXT 127.0.0.1:9192 → 127.0.0.1:9192']],
    ["Kafka's sample file", parseProperties(SERVER_PROPERTIES), ['PLAINTEXT :9192 → localhost:9192']],
    [
      'an advertised address of its own',
      { listeners: 'PLAINTEXT://:9092', 'advertised.listeners': 'PLAINTEXT://proxy:443' },
      ['PLAINTEXT :9192 → proxy:443'],
    ],
    ['an advertised address alone', { 'advertised.listeners': 'PLAINTEXT://proxy:9092' }, ['PLAINTEXT 127.0.0.1:9192 → proxy:9092']],
    [
      'two listeners for clients',
      {
        listeners: 'CONTROLLER://:9093,IN://:9092,OUT://[::1]:9094',
        'advertised.listeners': 'OUT://a:9094,IN://b:9092',
        'controller.listener.names': 'CONTROLLER',
        'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,IN:PLAINTEXT,OUT:PLAINTEXT',
      },
      ['IN :9192 → b:9192', 'OUT ::1:9094 → a:9094'],
    ],
    ['a protected listener', { listeners: 'SASL_SSL://:9092' }, ['SASL_SSL :9192 → localhost:9192']],
  ])('with %s', (_what, properties, expected) => {
    expect(moved(properties)).toEqual(expected)
  })
})

describe('listeners', () => {
  const listeners = (properties: Record<string, string>, hostName?: string) =>
    clientListeners(parseConfig(properties), hostName).map(l => `${l.name} ${l.host}:${l.port} → ${l.advertisedHost}:${l.advertisedPort}`)

  test.each([
    [{}, ['PLAINTEXT :9092 → localhost:9092']],
    [{ listeners: 'plaintext://127.0.0.1:0' }, ['PLAINTEXT 127.0.0.1:0 → 127.0.0.1:0']],
    [{ listeners: 'PLAINTEXT://[::1]:9092' }, ['PLAINTEXT ::1:9092 → ::1:9092']],
    [
      {
        listeners: 'IN://0.0.0.0:9092,OUT://:9094',
        'advertised.listeners': 'IN://broker.internal:9092,OUT://kafka.example.com:443',
        'listener.security.protocol.map': 'IN:PLAINTEXT,OUT:PLAINTEXT',
      },
      ['IN 0.0.0.0:9092 → broker.internal:9092', 'OUT :9094 → kafka.example.com:443'],
    ],
  ])('%o', (properties, expected) => {
    expect(listeners(properties as Record<string, string>)).toEqual(expected)
  })

  test('a listener on all interfaces gives clients the name of the host', () => {
    expect(listeners({ listeners: 'PLAINTEXT://:9092' }, 'box')).toEqual(['PLAINTEXT :9092 → box:9092'])
  })

  test.each([
    [{ 'listener.security.protocol.map': 'PLAINTEXT:TLS' }, 'Listener PLAINTEXT has protocol TLS: expected one of PLAINTEXT, SSL'],
    [{ listeners: 'X://:9092' }, 'has no protocol for listener X: add X:PLAINTEXT'],
    [{ listeners: 'PLAINTEXT://:9092,PLAINTEXT://:9093' }, 'listener PLAINTEXT is listed twice'],
    [{ listeners: 'PLAINTEXT://:70000' }, 'expected NAME://host:port'],
    [{ listeners: 'localhost:9092' }, 'expected NAME://host:port'],
    [
      { listeners: 'CONTROLLER://:1', 'controller.listener.names': 'CONTROLLER' },
      'must contain a listener that is not in controller.listener.names',
    ],
    [{ 'advertised.listeners': 'OTHER://a:1' }, 'advertised.listeners contains OTHER, which is not in listeners'],
    [{ 'advertised.listeners': 'PLAINTEXT://0.0.0.0:1' }, 'is not an address clients can reach'],
    [{ 'inter.broker.listener.name': 'X' }, "which is not among the broker's listeners"],
    [{ 'listener.security.protocol.map': 'PLAINTEXT' }, 'expected NAME:PROTOCOL, not PLAINTEXT'],
  ])('%o is refused', (properties, message) => {
    expect(() => listeners(properties as Record<string, string>)).toThrow(message)
  })
})

describe('effective values', () => {
  test.each([
    ['the default of the table', {}, {}, 604_800_000],
    ['server.properties in hours', { 'log.retention.hours': '1' }, {}, 3_600_000],
    ['minutes before hours', { 'log.retention.hours': '1', 'log.retention.minutes': '2' }, {}, 120_000],
    ['milliseconds before minutes', { 'log.retention.minutes': '2', 'log.retention.ms': '3' }, {}, 3],
    ['no limit in hours', { 'log.retention.hours': '-1' }, {}, -1],
    ['the default of all brokers before server.properties', { 'log.retention.ms': '3' }, { cluster: map({ 'log.retention.ms': '4' }) }, 4],
    ['a broker before all brokers', {}, { cluster: map({ 'log.retention.ms': '4' }), broker: map({ 'log.retention.ms': '5' }) }, 5],
    [
      'the topic before all',
      { 'log.retention.ms': '3' },
      { broker: map({ 'log.retention.ms': '5' }), topic: map({ 'retention.ms': '6' }) },
      6,
    ],
  ])('of retention.ms: %s', (_name, properties, layers, expected) => {
    expect(topicConfig(parseConfig(properties as Record<string, string>), layers).retentionMs).toBe(expected)
  })

  test('a key that topic and broker share has the topic value, otherwise the broker value', () => {
    const config = parseConfig({ 'min.insync.replicas': '2' })
    expect(topicConfig(config, {}).minInsyncReplicas).toBe(2)
    expect(topicConfig(config, { topic: map({ 'min.insync.replicas': '3' }) }).minInsyncReplicas).toBe(3)
  })

  test('internal.segment.bytes may be smaller than the minimum of segment.bytes', () => {
    expect(topicConfig(parseConfig({}), { topic: map({ 'internal.segment.bytes': '4096' }) }).segmentBytes).toBe(4096)
  })

  test('dynamic values of a broker override those from its start, which are kept', () => {
    const config = parseConfig({ 'message.max.bytes': '1000', 'num.partitions': '3' })
    const dynamic = brokerConfig(config, { cluster: map({ 'message.max.bytes': '2000' }) })
    expect([dynamic['message.max.bytes'], dynamic['num.partitions']]).toEqual([2000, 3])
    expect(brokerConfig(dynamic, {})['message.max.bytes']).toBe(1000)
  })
})

describe('the internal listener', () => {
  const listener = (properties: Record<string, string>) => internalListener(parseConfig(properties), { hostName: 'me' })

  test('has the advertised name of the listener that brokers use among themselves', () => {
    const listeners = { listeners: 'HOST://:9092,INTERNAL://:29092', 'listener.security.protocol.map': 'HOST:PLAINTEXT,INTERNAL:PLAINTEXT' }
    const advertised = { 'advertised.listeners': 'HOST://localhost:9092,INTERNAL://kafka1:29092' }
    expect(listener({ ...listeners, ...advertised }).advertisedHost).toBe('localhost')
    expect(listener({ ...listeners, ...advertised, 'inter.broker.listener.name': 'INTERNAL' }).advertisedHost).toBe('kafka1')
  })

  test.each([
    [
      'on a port beside the first listener',
      { listeners: 'A://127.0.0.1:9000' },
      { host: '127.0.0.1', port: 10_000, advertisedHost: '127.0.0.1' },
    ],
    ['on any port if the first listener has any port', { listeners: 'A://:0' }, { host: '', port: 0, advertisedHost: 'me' }],
    ['on any port if there is none beside the first listener', { listeners: 'A://:65000' }, { host: '', port: 0, advertisedHost: 'me' }],
    [
      "where Kafka's controllers listen",
      { listeners: 'A://:9000,C://:9093', 'controller.listener.names': 'C' },
      { host: '', port: 9093, advertisedHost: 'me' },
    ],
    [
      'at the address in controller.quorum.voters',
      { listeners: 'A://:9000', 'controller.quorum.voters': '2@b:7,1@a:8' },
      { host: '', port: 8, advertisedHost: 'a' },
    ],
    [
      'advertised under the name for clients',
      { listeners: 'A://:9000', 'advertised.listeners': 'A://a.example:9000' },
      { host: '', port: 10_000, advertisedHost: 'a.example' },
    ],
    [
      'at the configured address',
      { 'internal.host': '10.0.0.1', 'internal.port': '5', 'controller.quorum.voters': '1@a:8' },
      { host: '10.0.0.1', port: 5, advertisedHost: '10.0.0.1' },
    ],
  ] as const)('is %s', (_, properties, expected) => {
    expect(listener(properties)).toEqual(expected)
  })

  test.each([
    [{}, true],
    [{ 'controller.quorum.voters': '1@a:8' }, true],
    [{ 'internal.port': '0' }, false],
    [{ 'cluster.secret': 'longenough' }, false],
    [{ 'controller.quorum.voters': '1@a:8,2@b:8' }, false],
    [{ 'process.roles': 'controller' }, false],
    [{ 'process.roles': 'broker', 'controller.quorum.bootstrap.servers': 'a:1' }, false],
    [{ 'controller.quorum.bootstrap.servers': 'a:1' }, true],
    [{ 'controller.quorum.bootstrap.servers': 'a:1,b:1' }, false],
  ])('of %o is not needed: %s', (properties, alone) => {
    expect(isAlone(parseConfig(properties as Record<string, string>))).toBe(alone)
  })

  test('a controller has no listener for clients', () => {
    const controller = { 'process.roles': 'controller' }
    expect(clientListeners(parseConfig(controller))).toEqual([])
    const withClients = parseConfig({ ...controller, listeners: 'A://:1,C://:2', 'controller.listener.names': 'C' })
    expect(() => clientListeners(withClients)).toThrow('serves no clients')
  })
})
