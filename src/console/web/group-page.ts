// The page of a group: its members, and how far behind it is.
import type { ShownCluster } from './cluster.ts'
import { html } from './html.ts'
import { live, page, table, topicLink } from './layout.ts'
import { nameOf } from './partition-offsets.ts'

export async function groupPage({ admin }: ShownCluster, groupId: string): Promise<string> {
  const [group] = await admin.describeGroups([groupId])
  const offsets = await admin.progress.offsets(group!)
  const ranges = await admin.progress.ranges(offsets)
  const lags = await admin.progress.lags(offsets, ranges)
  const { state, members } = group!
  const memberRows = members.map(({ clientId, host, memberId, assignment }) => [
    clientId,
    host.replace(/^\//, ''),
    assignment.map(({ topic, partition }) => `${topic}-${partition}`).join(' '),
    html`<span class="quiet">${memberId}</span>`,
  ])
  const offsetRows = offsets.map(each => {
    const { topic, partition, offset } = each
    return [
      topicLink(topic),
      String(partition),
      offset,
      ranges.get(nameOf(topic, partition))?.end ?? 'unknown',
      lags.get(each) ?? 'unknown',
    ]
  })
  return page(
    groupId,
    html`<h1>Group ${groupId}</h1>
${live('state', html`<p class="quiet">${state}</p>`)}
${live('offsets', html`<h2>Offsets</h2>${offsetRows.length === 0 ? html`<p class="quiet">It has committed none.</p>` : table(['topic', 'partition', '#committed', '#next offset', '#lag'], offsetRows)}`)}
${live('members', html`<h2>Members</h2>${memberRows.length === 0 ? html`<p class="quiet">There is none.</p>` : table(['client', 'address', 'partitions', 'id'], memberRows)}`)}`,
  )
}
