// The first page: brokers, topics and groups.
import type { ShownCluster } from './cluster.ts'
import { type Html, html } from './html.ts'
import { groupLink, live, page, table, topicLink } from './layout.ts'
import { lagsOfGroups, nameOf, offsetsOf } from './partition-offsets.ts'

export async function overviewPage({ admin }: ShownCluster): Promise<string> {
  const [cluster, topics, groups] = await Promise.all([admin.describeCluster(), admin.describeTopics(null), admin.listGroups()])
  const [starts, ends] = await Promise.all([offsetsOf(admin, topics, 'earliest'), offsetsOf(admin, topics, 'latest')])
  const countOf = (topic: string, partition: number) =>
    (ends.get(nameOf(topic, partition)) ?? 0) - (starts.get(nameOf(topic, partition)) ?? 0)

  const brokers = cluster.brokers.map(({ nodeId, host, port, isFenced }) => [
    String(nodeId),
    `${host}:${port}`,
    isFenced ? html`<span class="bad">out of service</span>` : nodeId === cluster.controllerId ? 'controller' : '',
  ])
  const topicRows = topics
    .toSorted((a, b) => Number(a.isInternal) - Number(b.isInternal) || (a.name < b.name ? -1 : 1))
    .map(({ name, partitions }) => {
      const count = partitions.reduce((sum, { partition }) => sum + countOf(name, partition), 0)
      return [topicLink(name), partitions.length, count, healthOf(partitions)]
    })
  const sorted = groups.toSorted((a, b) => (a.groupId < b.groupId ? -1 : 1))
  const offsets = await Promise.all(sorted.map(({ groupId }) => admin.listGroupOffsets(groupId)))
  const lags = await lagsOfGroups(admin, offsets, { starts, ends })
  const groupRows = sorted.map(({ groupId, state, type }, i) => {
    const name = hasPage(type) ? groupLink(groupId) : html`${groupId} <span class="quiet">${type} group</span>`
    return [name, state, offsets[i]!.length === 0 ? '' : lags[i]!]
  })
  return page(
    'Cluster',
    html`<h1>Cluster ${cluster.clusterId ?? ''}</h1>
${live('brokers', html`<h2>Brokers</h2>${table(['id', 'address', ''], brokers)}`)}
${live('topics', html`<h2>Topics</h2>${topicRows.length === 0 ? NO_TOPICS : table(['name', '#partitions', '#records', ''], topicRows)}`)}
${live('groups', html`<h2>Groups</h2>${groupRows.length === 0 ? html`<p class="quiet">There is no group.</p>` : table(['id', 'state', '#lag'], groupRows)}`)}`,
  )
}

/** The page of a group shows committed offsets, and a share group has none. The type is '' in old clusters. */
function hasPage(type: string): boolean {
  return type !== 'share'
}

const NO_TOPICS = html`<p class="quiet">There is no topic. To create one: <code>ottla topic create orders</code></p>`

interface Partition {
  readonly leaderId: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

export function healthOf(partitions: readonly Partition[]): Html | string {
  const offline = partitions.filter(({ leaderId }) => leaderId < 0).length
  if (offline > 0) return html`<span class="bad">${offline} without a leader</span>`
  const behind = partitions.filter(({ replicas, isr }) => isr.length < replicas.length).length
  return behind > 0 ? html`<span class="bad">${behind} with a missing copy</span>` : ''
}
