// A restored cluster runs beside the one from whose archive it came. At first it is given that archive by mistake, then one of its own.
// Both get records. In the end each archive must be whole, and have the records of its own cluster and no others.
import assert from 'node:assert/strict'
import { readValues } from '../../../../fuzz/archive/shop.ts'
import { Kafka } from '../../../../src/client/kafka.ts'
import { type Condition, until } from '../../../harness/until.ts'
import type { Place, RealSite } from './real-site.ts'

const PARTITION = { topic: 'signs', partition: 0 }

const eventually = (what: string, condition: Condition<boolean>) => until(what, condition, { timeoutMs: 120_000, everyMs: 500 })

export async function runBeside(site: RealSite): Promise<void> {
  const old = site.current
  const withKafka = async <T>(bootstrapServers: string, work: (kafka: Kafka) => Promise<T>): Promise<T> => {
    const kafka = new Kafka(site.office, { bootstrapServers })
    return work(kafka).finally(() => kafka.close())
  }
  const write = (bootstrapServers: string, value: string) =>
    withKafka(bootstrapServers, kafka => kafka.producer().send({ ...PARTITION, value }))
  const untilArchived = ({ archive }: Place, count: number) =>
    eventually(`${archive} has ${count} signs`, async () => {
      const topic = (await site.preview(archive))?.topics.find(({ name }) => name === PARTITION.topic)
      return topic?.partitions[0]?.endOffset === count
    })

  await withKafka(old.bootstrapServers, kafka => kafka.admin().createTopics([{ name: PARTITION.topic, numPartitions: 1 }]))
  await write(old.bootstrapServers, 'shared')
  await untilArchived(old, 1)

  const restored = site.placeFor('beside', 1)
  await site.restoreTo(restored, old.archive)
  const mistaken = await site.startAt({ ...restored, archive: old.archive })
  await write(mistaken.bootstrap, 'new 1')
  await write(old.bootstrapServers, 'old 1')
  await eventually('the restored cluster refuses the old archive', () => /another cluster/.test(mistaken.log()))
  await mistaken.stop()

  const { bootstrap } = await site.startAt(restored)
  await write(bootstrap, 'new 2')
  await write(old.bootstrapServers, 'old 2')
  for (const [name, place] of Object.entries({ old, new: restored })) {
    await untilArchived(place, 3)
    await site.verify(place.archive)
    const copy = site.placeFor(`copy-of-${name}`, 1)
    await site.restoreTo(copy, place.archive)
    const cluster = await site.startAt(copy)
    assert.deepEqual(await withKafka(cluster.bootstrap, kafka => readValues(kafka, [PARTITION])), ['shared', `${name} 1`, `${name} 2`])
    await cluster.kill()
  }
}
