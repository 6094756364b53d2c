// Messages lose the secrets that they quote, and nothing else.
import { expect, test } from 'vitest'
import { jsonLine, textLine } from '../../../src/env/real/logger.ts'
import { withoutSecrets } from '../../../src/util/input/secrets.ts'

test.each([
  "-b: 'kafka://ann:<p@s/s>@host:9092' is not host:port",
  "-b: 'ann:<pass>@host:9092' is not host:port",
  'https://:<pass>@registry.example does not respond',
  "unknown option '--password=<two words>'",
  "unknown option '--users=<ann:pass>'",
  "-X is 'ssl.key.password:<pass>': expected key=value",
  'Invalid value 1 cluster.secret=<pass> for configuration num.partitions',
  'username="ann" password=<"two \\" words">; user_bob=<"pass">;',
  'basic.auth.user.info=<ann:pass> is not an option',
  'Here it is: ottla consume t --user ann:<pass> -e',
  "Here it is: ottla consume t --user 'ann:<two words>' -e",
  "open '-----BEGIN PRIVATE KEY-----<MIGHAgEA+/==>-----END PRIVATE KEY-----'",
])('the secret is hidden: %s', message => {
  expect(withoutSecrets(message.replace(/[<>]/g, ''))).toBe(message.replace(/<.*?>/g, '(hidden)'))
})

test.each([
  'User:ann@example.com may not read orders',
  'http://localhost:8081/subjects/a@b does not respond',
  'controller.quorum.voters is 1@one:9093,2@two:9093',
  'voters are PLAINTEXT://one:9093,2@two:9093',
  'expected a URL such as https://NAME:SECRET@registry.example',
  'expected SCRAM-SHA-256=[iterations=8192,password=SECRET]',
  'a login (--user NAME:SECRET), such as --user alice:secret',
  'ssl.key.password: it is wrong',
  "'cluster.secret' and 'users' are empty",
  'cluster.secret.file=/etc/secret cannot be read',
  'super.users=User:ann',
  "--user: expected NAME:SECRET, not 'ann'",
])('a message without one stays: %s', message => {
  expect(withoutSecrets(message)).toBe(message)
})

test.each([textLine, jsonLine])('a line of the log has no password of an address', line => {
  const url = 'https://ann:pass@example.com'
  expect(line(0, 'warn', 'failed', { url, error: new Error(url), list: [url] }).match(/ann:[^@]*/g)).toEqual(Array(3).fill('ann:(hidden)'))
})
