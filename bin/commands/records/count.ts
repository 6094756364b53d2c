// `ottla topic count`: counts records by their offsets, without reading them.

import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'
import { findTopics, parseTopics } from './topic-choice.ts'

/** @param texts  names or patterns; empty for all topics that are not internal */
export async function count(texts: readonly string[], options: ClientOptions): Promise<void> {
  const chosen = texts.length === 0 ? /^/ : parseTopics(texts)
  await withAdmin(options, async admin => {
    const topics = await findTopics(admin, chosen)
    const ranges = await admin.progress.ranges(
      topics.flatMap(({ name, partitions }) => partitions.map(({ partition }) => ({ topic: name, partition }))),
    )
    const counts = topics.map(({ name, partitions }) => {
      const known = partitions.flatMap(({ partition }) => ranges.get(`${name}-${partition}`) ?? [])
      const records = known.reduce((sum, { start, end }) => sum + end - start, 0)
      return { topic: name, records, unknownPartitions: partitions.length - known.length }
    })
    if (options.json) for (const each of counts) await printJson(each)
    else {
      const rows = counts.map(({ topic, records, unknownPartitions }) => [
        topic,
        String(records),
        unknownPartitions === 0 ? '' : `without ${unknownPartitions} partitions that have no leader`,
      ])
      await print(table(['TOPIC', 'RECORDS', ''], rows))
    }
  })
}
