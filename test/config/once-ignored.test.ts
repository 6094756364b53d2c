// An earlier release ignored these keys, and so started with any value.
import { expect, test } from 'vitest'
import { clientListeners, parseConfig } from '../../src/config/config.ts'
import { withNode } from '../node/test-node.ts'

test.each([
  ['group.coordinator.rebalance.protocols', 'consumer', 'classic,consumer'],
  ['group.coordinator.rebalance.protocols', 'streams,classic', 'streams,classic'],
  ['group.streams.assignors', 'com.example.Assignor', 'sticky'],
  ['group.consumer.regex.refresh.interval.ms', '500', '10000'],
  ['producer.id.expiration.check.interval.ms', '-1', '600000'],
] as const)('a node starts with %s=%s, uses %s, and warns if that differs', (key, given, used) =>
  withNode(
    async ({ node, world }) => {
      expect(String(node.broker.config[key])).toBe(used)
      expect(world.host('broker').lines.filter(line => line.includes('replaced a value') && line.includes(key))).toHaveLength(
        given === used ? 0 : 1,
      )
    },
    { [key]: given },
  ),
)

const SECURED = {
  listeners: 'SASL_PLAINTEXT://broker:9092',
  'sasl.enabled.mechanisms': 'OAUTHBEARER',
  'sasl.oauthbearer.jwks.endpoint.url': 'file:///keys.json',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
}
const UNUSABLE = {
  'sasl.enabled.mechanisms': '',
  'sasl.server.max.receive.size': '100',
  'sasl.oauthbearer.jwks.endpoint.url': '',
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': '500',
  'sasl.oauthbearer.clock.skew.seconds': '-1',
  'super.users': 'admin',
}

test('a node without logins, TLS and ACLs starts whatever their settings say', () =>
  withNode(async ({ node }) => expect(node.broker.config['super.users']).toBe('admin'), {
    ...UNUSABLE,
    'sasl.jaas.config': 'com.example.Module required;',
    'ssl.keystore.location': '/missing.jks',
    'ssl.keystore.type': 'PKCS11',
    'listener.name.other.ssl.truststore.location': '/missing.jks',
  }))

test.each(Object.entries(UNUSABLE))('%s=%s is refused where it would protect something', (key, value) => {
  expect(() => clientListeners(parseConfig({ ...SECURED, [key]: value }))).toThrow(`for configuration ${key}:`)
})
