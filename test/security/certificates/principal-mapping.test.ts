import { expect, test } from 'vitest'
import { principalMapping } from '../../../src/security/certificates/principal-mapping.ts'

const SUBJECT = 'CN=kafka-server1,OU=TEST,O=Org,C=DE'

// The results of Apache Kafka's SslPrincipalMapper.
test.each([
  ['DEFAULT', SUBJECT],
  ['RULE:^CN=(.*?),OU=TEST.*$/$1/,DEFAULT', 'kafka-server1'],
  ['RULE:^CN=(.*?),OU=(.*?),O=(.*?),C=(.*?)$/$1@$2/L,RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L,DEFAULT', 'kafka-server1@test'],
  ['RULE:^CN=(.*?),OU=X.*$/$1/', undefined],
  ['RULE:^CN=([^,]*),.*$/$1/U', 'KAFKA-SERVER1'],
  ['RULE:^CN=(.*?),OU=(.*?)/$1/', 'kafka-server1'],
  ['RULE:^CN=([^,]*),.*$/team\\/$1/', 'team/kafka-server1'],
  ['RULE:(?i)^cn=([^,]*),ou=test.*/$1/,', 'kafka-server1'],
  ['RULE:^CN=.*/$0/L', SUBJECT.toLowerCase()],
])('%s', (rules, name) => {
  expect(principalMapping(rules)(SUBJECT)).toBe(name)
})

test('a pattern that means something else outside of Java is refused', () => {
  expect(() => principalMapping('RULE:^CN=(\\p{Alpha}+).*/$1/,DEFAULT')).toThrow("uses \\p, which only Java's regular expressions support")
})

test('a rule that cannot be read is named', () => {
  expect(() => principalMapping('RULE:^CN=(.*)$/$1')).toThrow('RULE:^CN=(.*)$/$1 is not a rule')
})
