// `ottla group lag`: shows how far behind each group is, topic by topic.

import { lostText } from '../../../src/limits/disk-budget-text.ts'
import type { LostRecords } from '../../../src/metrics/node-report.ts'
import { visible } from '../../../src/util/quote.ts'
import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'

interface TopicLag {
  readonly groupId: string
  readonly topic: string
  readonly members: number
  readonly partitions: number
  /** Records that wait for the group. Null if no partition of the topic has a leader. */
  readonly lag: number | null
  /** The partitions in which records were deleted before the group had read them. Missing if there are none. */
  readonly lost?: readonly LostRecords[]
}

/** @param groupIds  empty for all groups that read topics */
export async function lag(groupIds: readonly string[], options: ClientOptions): Promise<void> {
  await withAdmin(options, async admin => {
    const listed =
      groupIds.length > 0
        ? groupIds
        : (await admin.listGroups())
            .filter(readsTopics)
            .map(({ groupId }) => groupId)
            .sort()
    const groups = listed.length === 0 ? [] : await admin.describeGroups([...listed])
    const offsets = await Promise.all(groups.map(group => admin.progress.offsets(group)))
    const ranges = await admin.progress.ranges(offsets.flat())
    const counted = await admin.progress.lags(offsets.flat(), ranges)
    const lags = listed.flatMap((groupId, i) => {
      const members = groups[i]!.members.length
      return [...new Set(offsets[i]!.map(({ topic }) => topic))].sort().map((topic): TopicLag => {
        const own = offsets[i]!.filter(each => each.topic === topic)
        const known = own.flatMap(each => counted.get(each) ?? [])
        const sum = known.length === 0 ? null : known.reduce((total, each) => total + each, 0)
        const lost = own
          .map(({ partition, offset }) => ({ topic, partition, offset, logStartOffset: ranges.get(`${topic}-${partition}`)?.start ?? 0 }))
          .filter(({ offset, logStartOffset }) => offset >= 0 && offset < logStartOffset)
        return { groupId, topic, members, partitions: own.length, lag: sum, ...(lost.length === 0 ? {} : { lost }) }
      })
    })
    if (options.json) for (const each of lags) await printJson(each)
    else if (lags.length === 0) await print('No group has committed offsets. To list the groups: ottla group list\n')
    else {
      const rows = lags.map(({ groupId, topic, members, partitions, lag: behind }) => [
        groupId,
        topic,
        behind === null ? 'no leader' : String(behind),
        String(partitions),
        String(members),
      ])
      await print(table(['GROUP', 'TOPIC', 'LAG', 'PARTITIONS', 'MEMBERS'], rows))
      const losses = lags.flatMap(({ groupId, lost = [] }) =>
        lost.map(each => `Group ${visible(groupId)} has lost records: ${lostText(each)}.\n`),
      )
      if (losses.length > 0) await print(`\n${losses.join('')}`)
    }
  })
}

/** Groups of Kafka Connect workers and others have no offsets. A group without a type only has committed offsets. */
function readsTopics({ protocolType }: { readonly protocolType: string }): boolean {
  return ['consumer', 'share', 'streams', ''].includes(protocolType)
}
