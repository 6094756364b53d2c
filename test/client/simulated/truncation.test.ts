// After a power loss, records that were read but not flushed are gone, and other records get their offsets.
// Consumers must not skip those (KIP-320).
import { expect, test } from 'vitest'
import type { Consumer } from '../../../src/client/consumer/consumer.ts'
import { Kafka } from '../../../src/client/kafka.ts'
import { withNode } from '../../node/test-node.ts'

const target = { topic: 't', partition: 0 }
const NEVER = '9223372036854775807'

async function write(kafka: Kafka, values: readonly string[]): Promise<void> {
  const producer = kafka.producer()
  for (const value of values) await producer.send({ ...target, value })
  await producer.close()
}

async function read(consumer: Consumer, count: number): Promise<string[]> {
  const values: string[] = []
  while (values.length < count) for (const { value } of await consumer.poll({ maxWaitMs: 100 })) values.push(String(value))
  return values
}

/**
 * Two records are flushed, and three more are read. The seed decides which of these survive the power loss. Then five others are written.
 */
async function withCutLog(
  { seed, autoOffsetReset }: { seed: number; autoOffsetReset: 'none' | 'latest' },
  body: (o: { kafka: Kafka; reading: Consumer; cutAt: number }) => Promise<void>,
): Promise<boolean> {
  let cutAt = -1
  await withNode(
    async scene => {
      const kafka = new Kafka(scene.world.env('client'), {
        bootstrapServers: 'broker:9092',
        requestTimeoutMs: 3000,
        connectTimeoutMs: 1000,
      })
      await kafka.admin().createTopics([{ name: 't', numPartitions: 1, configs: { 'flush.messages': NEVER } }])
      await write(kafka, ['a', 'b'])
      await scene.restart('cleanly')
      await write(kafka, ['c', 'd', 'e'])
      const reading = kafka.consumer({ groupId: 'g', autoOffsetReset })
      reading.assign([{ ...target, position: 'earliest' }])
      expect(await read(reading, 5)).toEqual(['a', 'b', 'c', 'd', 'e'])
      await reading.commit()
      await scene.restart('after a crash')
      cutAt = (await kafka.admin().listOffsets([{ ...target, spec: 'latest' }]))[0]!.offset
      await write(kafka, AFTER)
      await body({ kafka, reading, cutAt })
      await kafka.close()
    },
    {},
    seed,
  )
  return cutAt < 5
}

const AFTER = ['C', 'D', 'E', 'F', 'G']
const SEEDS = [1, 2, 3, 4, 5, 6]

test('a consumer continues where the log was truncated, also if it starts from a committed offset', async () => {
  const cuts: boolean[] = []
  for (const seed of SEEDS) {
    const isCut = await withCutLog({ seed, autoOffsetReset: 'latest' }, async ({ kafka, reading }) => {
      expect(await read(reading, 5)).toEqual(AFTER)
      const resuming = kafka.consumer({ groupId: 'g', autoOffsetReset: 'latest' })
      resuming.assign([{ ...target, position: 'committed' }])
      expect(await read(resuming, 5)).toEqual(AFTER)
    })
    cuts.push(isCut)
  }
  expect(cuts).toContain(true)
})

test('without an offset reset, poll reports where the log was truncated', async () => {
  const cuts: boolean[] = []
  for (const seed of SEEDS) {
    const isCut = await withCutLog({ seed, autoOffsetReset: 'none' }, async ({ reading, cutAt }) => {
      if (cutAt < 5) {
        await expect(read(reading, 1)).rejects.toThrow(new RegExp(`t-0 was truncated below offset 5, .* diverges at offset ${cutAt}, `))
        reading.seek({ ...target, position: { offset: cutAt } })
      }
      expect(await read(reading, 5)).toEqual(AFTER)
    })
    cuts.push(isCut)
  }
  expect(cuts).toContain(true)
})
