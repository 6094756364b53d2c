// The admin client's methods for users, against a node with logins.
import { expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import { SaslHandshake } from '../../../src/protocol/api/17-sasl-handshake.ts'
import { SaslAuthenticate } from '../../../src/protocol/api/36-sasl-authenticate.ts'
import { withNode } from '../../node/test-node.ts'

const NODE = { listeners: 'SASL_PLAINTEXT://broker:9092', users: 'admin:secret' }

test('a user that was added logs in, with the password of the last change, until it is removed', () =>
  withNode(async ({ world, restart }) => {
    const as = (username: string, password: string, mechanism: 'scram-sha-256' | 'scram-sha-512' = 'scram-sha-256') =>
      new Kafka(world.env('client'), { bootstrapServers: 'broker:9092', sasl: { mechanism, username, password } })
    const canLogIn = async (...login: Parameters<typeof as>) => {
      const kafka = as(...login)
      const outcome = await kafka
        .admin()
        .listTopics()
        .then(
          () => true,
          () => false,
        )
      await kafka.close()
      return outcome
    }
    const kafka = as('admin', 'secret')
    const admin = kafka.admin()
    await admin.addUser({ name: 'alice', password: 'one' })
    await admin.addUser({ name: 'bob', password: 'two', mechanisms: ['scram-sha-512'], iterations: 8192 })
    expect(await admin.listUsers()).toEqual([
      {
        name: 'alice',
        mechanisms: [
          { mechanism: 'scram-sha-256', iterations: 4096 },
          { mechanism: 'scram-sha-512', iterations: 4096 },
        ],
      },
      { name: 'bob', mechanisms: [{ mechanism: 'scram-sha-512', iterations: 8192 }] },
    ])
    expect(await canLogIn('alice', 'one')).toBe(true)
    expect(await canLogIn('bob', 'two')).toBe(false)
    expect(await canLogIn('bob', 'two', 'scram-sha-512')).toBe(true)
    await admin.addUser({ name: 'alice', password: 'new' })
    expect([await canLogIn('alice', 'one'), await canLogIn('alice', 'new')]).toEqual([false, true])
    await admin.removeUser('bob')
    await expect(admin.removeUser('bob')).rejects.toMatchObject({ codeName: 'RESOURCE_NOT_FOUND' })
    await kafka.close()
    await restart('after a crash')
    expect([await canLogIn('alice', 'new'), await canLogIn('bob', 'two', 'scram-sha-512')]).toEqual([true, false])
  }, NODE))

test('the salt of a user that was added looks like that of a name that does not exist', () =>
  withNode(async ({ world, connect }) => {
    await using kafka = new Kafka(world.env('client'), {
      bootstrapServers: 'broker:9092',
      sasl: { mechanism: 'plain', username: 'admin', password: 'secret' },
    })
    await kafka.admin().addUser({ name: 'alice', password: 'one' })
    const saltOf = async (name: string) => {
      const client = await connect()
      await client.ask(SaslHandshake, 1, { mechanism: 'SCRAM-SHA-256' })
      const { authBytes } = await client.ask(SaslAuthenticate, 2, { authBytes: Buffer.from(`n,,n=${name},r=abc`) })
      client.close()
      return Buffer.from(/,s=([^,]+)/.exec(authBytes.toString())![1]!, 'base64').toString()
    }
    for (const name of ['alice', 'nobody']) expect(await saltOf(name)).toMatch(/^[0-9a-z]{24,26}$/)
  }, NODE))
