// A program commits offsets of its own choice, although its consumer also commits automatically.
import { expect, test } from 'vitest'
import type { Consumer } from '../../../../../src/client/consumer/consumer.ts'
import type { Kafka } from '../../../../../src/client/kafka.ts'
import { withNode } from '../../../../node/test-node.ts'
import { fill, withTopic } from '../members.ts'

const BACK = [{ topic: 't', partition: 0, offset: 1 }]

async function read(consumer: Consumer, count: number): Promise<void> {
  for (let seen = 0; seen < count;) seen += (await consumer.poll({ maxWaitMs: 1000 })).length
}

test.each<[string, (consumer: Consumer, kafka: Kafka) => Promise<unknown>, number[]]>([
  ['stays when the consumer closes', consumer => consumer.commit(BACK), [1, 3]],
  ['stays also if nobody waits for the commit', async consumer => void consumer.commitAsync(BACK), [1, 3]],
  ['stays when the consumer unsubscribes', consumer => consumer.commit(BACK).then(() => consumer.unsubscribe()), [1, 3]],
  [
    'stays while automatic commits are due',
    async consumer => {
      await consumer.commit(BACK)
      for (let i = 0; i < 20; i++) await consumer.poll({ maxWaitMs: 1000 })
    },
    [1, 3],
  ],
  [
    'is replaced when the consumer reads on in that partition',
    async (consumer, kafka) => {
      await consumer.commit(BACK)
      await fill(kafka, 't', 1, 6, 1)
      await read(consumer, 1)
    },
    [4, 3],
  ],
  [
    'keeps no automatic commit back if it was refused',
    consumer => expect(consumer.commit([{ ...BACK[0]!, metadata: 'x'.repeat(10_000) }])).rejects.toThrow('OFFSET_METADATA_TOO_LARGE'),
    [3, 3],
  ],
])('an offset that the program has committed %s', (_, act, expected) =>
  withNode(async scene => {
    const kafka = await withTopic(scene, 't', 2)
    await fill(kafka, 't', 2, 0, 6)
    const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest' })
    consumer.subscribe(['t'])
    await read(consumer, 6)
    await act(consumer, kafka)
    await consumer.close()
    expect((await kafka.admin().listGroupOffsets('g')).map(({ offset }) => offset)).toEqual(expected)
    await kafka.close()
  }),
)
