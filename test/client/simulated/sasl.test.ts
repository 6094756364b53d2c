// The option `sasl` against a node with logins.
import { describe, expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import type { SaslOptions } from '../../../src/client/sasl.ts'
import { sleep } from '../../../src/env/env.ts'
import { type Scene, withNode } from '../../node/test-node.ts'

const NODE = {
  listeners: 'SASL_PLAINTEXT://broker:9092',
  users: 'alice:secret',
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
  'sasl.jaas.config': 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
}
const unsecured = (claims: object) =>
  `${Buffer.from('{"alg":"none"}').toString('base64url')}.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.`

async function using(scene: Scene, sasl: SaslOptions | undefined, body: (kafka: Kafka) => Promise<void>): Promise<void> {
  const kafka = new Kafka(scene.world.env('client'), { bootstrapServers: 'broker:9092', ...(sasl === undefined ? {} : { sasl }) })
  await body(kafka)
  await kafka.close()
}

const password = (mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512', text = 'secret'): SaslOptions => ({
  mechanism,
  username: 'alice',
  password: text,
})

describe('a client that logs in', () => {
  test.each(['plain', 'scram-sha-256', 'scram-sha-512'] as const)('by %s writes and reads', mechanism =>
    withNode(
      scene =>
        using(scene, password(mechanism), async kafka => {
          await kafka.producer().send({ topic: 't', value: 'x' })
          const consumer = kafka.consumer()
          consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
          const [record] = await consumer.poll({ maxWaitMs: 5000 })
          expect(record?.value?.toString()).toBe('x')
        }),
      NODE,
    ),
  )

  test('by a token gets a new one for each login', () =>
    withNode(async scene => {
      let count = 0
      const seconds = () => scene.env.clock.wallTime() / 1000
      const token = async () => {
        count++
        return { value: unsecured({ sub: 'carol', exp: seconds() + 10 }) }
      }
      await using(scene, { mechanism: 'oauthbearer', token }, async kafka => {
        const producer = kafka.producer()
        for (let i = 0; i < 40; i++) {
          await producer.send({ topic: 't', value: `${i}` })
          await sleep(scene.env.clock, 1000)
        }
      })
      expect(count).toBeGreaterThanOrEqual(4)
    }, NODE))

  test('by a token goes on reading and writing after a time in which no token could be had', () =>
    withNode(async scene => {
      let isDown = false
      const token = async () => {
        if (isDown) throw new Error('the token service is down')
        return unsecured({ sub: 'carol', exp: scene.env.clock.wallTime() / 1000 + 3600 })
      }
      await using(scene, { mechanism: 'oauthbearer', token }, async kafka => {
        const producer = kafka.producer()
        await producer.send({ topic: 't', value: 'before' })
        const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest' })
        consumer.subscribe(['t'])
        expect(await consumer.poll({ maxWaitMs: 30_000 })).toHaveLength(1)
        isDown = true
        scene.world.network.reset('client', 'broker')
        scene.world.schedule(5000, 'the token service is back', () => void (isDown = false))
        await expect(kafka.admin().listTopics()).rejects.toThrow('the token service is down')
        await producer.send({ topic: 't', value: 'after' })
        expect(await consumer.poll({ maxWaitMs: 30_000 })).toHaveLength(1)
      })
    }, NODE))

  test('by a mechanism of its own sends the messages itself', () =>
    withNode(async scene => {
      const answers: string[] = []
      const authenticate = async (send: (message: Uint8Array) => Promise<Buffer>) => {
        answers.push((await send(Buffer.from('\0alice\0secret'))).toString())
      }
      await using(scene, { mechanism: 'PLAIN', authenticate }, async kafka => {
        expect(await kafka.admin().listTopics()).toEqual([])
      })
      expect(answers).toEqual([''])
      const failing = { mechanism: 'PLAIN', authenticate: () => Promise.reject(new Error('no ticket')) }
      await using(scene, failing, async kafka => {
        await expect(kafka.admin().listTopics()).rejects.toThrow('the login at broker:9092 with PLAIN failed: no ticket')
      })
    }, NODE))

  test('logs in again before its session ends, without a failed request', () =>
    withNode(
      scene =>
        using(scene, password('scram-sha-256'), async kafka => {
          const producer = kafka.producer()
          const consumer = kafka.consumer()
          await producer.send({ topic: 't', value: '0' })
          consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
          let read = 0
          for (let i = 1; i < 300; i++) {
            producer.send({ topic: 't', value: `${i}` })
            read += (await consumer.poll({ maxWaitMs: 100 })).length
          }
          await producer.flush()
          while (read < 300) read += (await consumer.poll({ maxWaitMs: 1000 })).length
          expect(read).toBe(300)
        }),
      { ...NODE, 'connections.max.reauth.ms': '2000' },
    ))
})

const calls: Record<string, (kafka: Kafka) => Promise<unknown>> = {
  'a producer': kafka => kafka.producer().send({ topic: 't', value: 'x' }),
  'a consumer': async kafka => {
    const consumer = kafka.consumer()
    consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
    for await (const record of consumer) return record
    return undefined
  },
  'a member of a group': async kafka => {
    const consumer = kafka.consumer({ groupId: 'g' })
    consumer.subscribe(['t'])
    for await (const record of consumer) return record
    return undefined
  },
  'an admin': kafka => kafka.admin().listTopics(),
}

describe('a refused login', () => {
  test.each(Object.keys(calls))('of %s is reported at once', name =>
    withNode(async scene => {
      const startedAt = scene.world.now
      await using(scene, password('plain', 'guessed'), async kafka => {
        const failure = await calls[name]!(kafka).then(
          () => undefined,
          (error: Error) => error,
        )
        expect(failure?.message).toContain('broker:9092 refused the login with PLAIN')
        expect(failure?.message).not.toContain('guessed')
        expect(scene.world.now - startedAt).toBeLessThan(3000)
      })
    }, NODE),
  )

  test('says what the broker has instead', async () => {
    await withNode(
      scene =>
        using(scene, password('plain'), async kafka => {
          await expect(kafka.admin().listTopics()).rejects.toThrow('does not support the SASL mechanism PLAIN; it supports SCRAM-SHA-256')
        }),
      { ...NODE, 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' },
    )
    await withNode(scene =>
      using(scene, password('plain'), async kafka => {
        await expect(kafka.admin().listTopics()).rejects.toThrow('does not use SASL: remove the option sasl')
      }),
    )
  })
})
