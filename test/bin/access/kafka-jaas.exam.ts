// Users in the JAAS file that KAFKA_OPTS names. Needs `npm run build`, which `npm test` runs first.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test, vi } from 'vitest'
import { jaasSettings } from '../../../bin/commands/connection/kafka-jaas.ts'
import { parseConfig } from '../../../src/config/config.ts'
import { loginSettings } from '../../../src/config/logins.ts'
import { ottla, startBroker } from '../processes.ts'

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const FILE = String.raw`// For tests
KafkaServer {
  ${PLAIN}
  username="broker" password="inside"
  user_ann="pears" user_bob="a \"{b}\"; \\ü";
};
outside.KafkaServer { ${PLAIN} user_carol=plums; };
KafkaClient { ${PLAIN} username="ann" password="pears"; };
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="zk" password="hunter2"; };
`
const folder = mkdtempSync(join(tmpdir(), 'ottla-jaas-'))
afterAll(() => rmSync(folder, { recursive: true }))

function saved(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content)
  return join(folder, name)
}
const naming = (path: string) => ({ KAFKA_OPTS: `-Xmx1g -Djava.security.auth.login.config="${path}" -Dother=1` })
const usersOf = (config: Record<string, string>, listener: string) =>
  Object.fromEntries(loginSettings(parseConfig(config), listener).plainUsers)

test.each([
  ['as it is', FILE],
  ['from Windows', `\ufeff${FILE.replaceAll('\n', '\r\n')}`],
  ['as UTF-16', Buffer.from(`\ufeff${FILE}`, 'utf16le')],
  ['with lines that end in CR', FILE.replaceAll('\n', '\r')],
])('a listener has the users of its own section, or else those of KafkaServer: a file %s', (_, content) => {
  const { config, remarks } = jaasSettings(naming(saved('jaas.conf', content)), {})
  expect(remarks).toEqual([])
  expect(usersOf(config, 'INSIDE')).toEqual({ ann: 'pears', bob: 'a "{b}"; \\ü' })
  expect(usersOf(config, 'OUTSIDE')).toEqual({ carol: 'plums' })
})

test.each([
  [undefined, 'ENOENT'],
  [`KafkaServer {\n${PLAIN}\nuser_ann="hunter2;\n};`, 'line 3: A quote is not closed'],
  [`KafkaServer { ${PLAIN} user_ann="hunter2" };`, 'section KafkaServer: The entry does not end with a semicolon'],
  [`${PLAIN} user_ann="hunter2";`, 'section 1 does not have the form'],
  [`Server { ${PLAIN} user_ann="hunter2"; };`, 'it has no section KafkaServer'],
  ['KafkaServer { com.sun.security.auth.module.Krb5LoginModule required; };', 'Krb5LoginModule of KafkaServer is not supported'],
])('a file that gives no users is named with the reason and without its secrets: %j', (content, reason) => {
  const { config, remarks } = jaasSettings(naming(content === undefined ? join(folder, 'none') : saved('jaas.conf', content)), {})
  expect(config).toEqual({})
  expect(remarks).toEqual([expect.stringContaining(reason)])
  expect(remarks[0]).toMatch(/^KAFKA_OPTS: .*OTTLA_USERS/)
  expect(remarks[0]).not.toContain('hunter2')
})

test('sasl.jaas.config takes the place of the file only if it names users', () => {
  const read = (options: string) => jaasSettings(naming(saved('jaas.conf', FILE)), { 'sasl.jaas.config': `${PLAIN} ${options};` })
  expect(read('username="broker" password="inside"').config['sasl.jaas.config']).toContain('user_ann')
  expect(read('user_dan="figs"').config['sasl.jaas.config']).toBeUndefined()
  expect(read('user_dan="figs"').remarks).toEqual([expect.stringContaining('KafkaServer has no effect')])
})

test("a node lets the users of the file in, and Kafka's tools log in with its section KafkaClient", async () => {
  vi.stubEnv('KAFKA_OPTS', naming(saved('jaas.conf', FILE)).KAFKA_OPTS)
  const broker = await startBroker(['--memory', '-X', 'listeners=SASL_PLAINTEXT://127.0.0.1:0'])
  try {
    const properties = saved('client.properties', 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n')
    const list = ['kafka-topics', '--bootstrap-server', broker.bootstrap, '--command-config', properties, '--list']
    expect(await ottla(list)).toMatchObject({ code: 0, err: '' })
    expect((await ottla(['topic', 'list', '-b', broker.bootstrap, '--user', 'broker:inside'])).code).toBe(1)
  } finally {
    vi.unstubAllEnvs()
    await broker.stop()
  }
})

test.each(['users', 'users.file'])('the users of the file do not log in where %s names others', key => {
  const content = 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="old"; };'
  const { config, remarks } = jaasSettings(naming(saved('jaas.conf', content)), { [key]: 'admin:new' })
  expect([config, remarks]).toEqual([{}, [expect.stringContaining(`has no effect, because ${key} defines the users`)]])
})
