// `ottla acl` and `ottla kafka-acls` against a broker with an authorizer.
import { expect, test } from 'vitest'
import { ottla, startBroker } from '../processes.ts'

const AUTHORIZER = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'
const plain = (text: string) => text.replace(/ +/g, ' ').trim()

test('ACLs are added, listed by user and by resource, and removed', { timeout: 120_000 }, async () => {
  const broker = await startBroker(['--port', '0', '--memory', '-X', AUTHORIZER, '-X', 'super.users=User:ANONYMOUS'])
  const run = async (...args: string[]) => {
    const { code, out, err } = await ottla([...args, '-b', broker.bootstrap])
    return code === 0 ? plain(out) : `exit ${code}: ${err}`
  }
  try {
    expect(await run('acl', 'list')).toBe('There are no ACLs.')
    await run('acl', 'add', 'alice', '--allow', 'read', '--topic', 'orders-*', '--group', 'billing')
    await run('acl', 'add', '*', '--deny', 'write', '--topic', '*', '--host', '10.0.0.9')
    expect(await run('acl', 'list', '--topic', 'orders-1')).toBe(
      'USER OPERATION ON FROM\n* may not write topic * 10.0.0.9\nalice may read topic orders-* anywhere',
    )
    expect(await run('acl', 'add', 'alice', '--allow', 'write', '--group', 'billing')).toContain('write is not an operation on a group')
    expect(await run('acl', 'remove')).toContain('exit 2')
    await run('acl', 'remove', 'alice')
    await run('acl', 'add', 'system:serviceaccount:shop', '--deny', 'write', '--topic', 'audit')
    expect(await run('acl', 'list', 'User:system:serviceaccount:shop', '--json')).toContain('"User:system:serviceaccount:shop"')
    await run('acl', 'remove', 'system:serviceaccount:shop')
    const kafka = (...args: string[]) => ottla(['kafka-acls', '--bootstrap-server', broker.bootstrap, ...args])
    await kafka('--add', '--allow-principal', 'User:bob', '--consumer', '--topic', 't', '--group', 'g')
    await kafka('--remove', '--force', '--topic', '*')
    expect((await kafka('--list')).out).toBe(
      [
        'Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=t, patternType=LITERAL)`:',
        '\t(principal=User:bob, host=*, operation=READ, permissionType=ALLOW)',
        '\t(principal=User:bob, host=*, operation=DESCRIBE, permissionType=ALLOW)',
        '',
        'Current ACLs for resource `ResourcePattern(resourceType=GROUP, name=g, patternType=LITERAL)`:',
        '\t(principal=User:bob, host=*, operation=READ, permissionType=ALLOW)',
        '\n',
      ].join('\n'),
    )
  } finally {
    await broker.stop()
  }
})
