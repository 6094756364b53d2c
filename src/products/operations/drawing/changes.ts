// Puts the differences between two frames into sentences.
import { counted, verb } from '../../../util/words.ts'
import type { Severity } from '../state/cluster-state.ts'
import { listed } from '../state/words.ts'
import type { ClusterFrame, Condition, DrawnGroup, DrawnPartition, Happening } from './cluster-frame.ts'

type Change = readonly [severity: Severity, sentence: string]

const BECAME: Readonly<Record<Condition, Change>> = {
  running: ['ok', 'works again'],
  starting: ['ok', 'starts'],
  killed: ['critical', 'is dead'],
  down: ['critical', 'is down'],
  paused: ['warning', 'is paused'],
  cut: ['warning', 'is cut off from the other brokers'],
  slow: ['warning', 'has a slow disk'],
  impaired: ['warning', 'has a fault'],
}

export function changesBetween(before: ClusterFrame, after: ClusterFrame, atMs: number): Happening[] {
  const changes = [
    ...ofNodes(before, after),
    ...ofQuorum(before, after),
    ...ofPartitions(before, after),
    ...after.groups.flatMap(group =>
      ofGroup(
        before.groups.find(({ groupId }) => groupId === group.groupId),
        group,
      ),
    ),
  ]
  return changes.map(([severity, sentence]) => ({ atMs, severity, sentence }))
}

function ofNodes(before: ClusterFrame, after: ClusterFrame): Change[] {
  return after.nodes.flatMap(({ nodeId, condition, fault }): Change[] => {
    const earlier = before.nodes.find(node => node.nodeId === nodeId)?.condition
    if (condition === undefined || earlier === undefined || condition === earlier) return []
    const [severity, words] = BECAME[condition]
    return [[severity, `Broker ${nodeId} ${words}${fault === undefined ? '' : `: ${fault}`}.`]]
  })
}

function ofQuorum({ quorum: before }: ClusterFrame, { quorum: after }: ClusterFrame): Change[] {
  if (before === null || after === null || before.leaderId === after.leaderId) return []
  if (after.leaderId === null) return [['warning', 'There is no controller.']]
  return [['ok', `Broker ${after.leaderId} is elected controller${after.epoch === null ? '' : ` in epoch ${after.epoch}`}.`]]
}

function ofPartitions(before: ClusterFrame, after: ClusterFrame): Change[] {
  const pairs = after.topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(now => {
      const earlier = before.topics.find(topic => topic.name === name)?.partitions.find(({ partition }) => partition === now.partition)
      return earlier === undefined ? [] : [{ name: after.topics.length > 1 ? `${name}-${now.partition}` : now.partition, earlier, now }]
    }),
  )
  const isInSync = ({ replicas }: DrawnPartition, nodeId: number) => replicas.find(replica => replica.nodeId === nodeId)?.isInSync
  const about = (severity: Severity, words: string, applies: (earlier: DrawnPartition, now: DrawnPartition) => boolean): Change[] => {
    const names = pairs.filter(({ earlier, now }) => applies(earlier, now)).map(({ name }) => name)
    return names.length === 0 ? [] : [[severity, `${words} ${verb(names.length, 'partition', 'partitions')} ${listed(names)}.`]]
  }
  return [
    ...about('critical', 'No broker leads', (earlier, now) => now.leaderId === null && earlier.leaderId !== null),
    ...after.nodes.flatMap(({ nodeId: id }) => [
      ...about('ok', `Broker ${id} now leads`, (earlier, now) => now.leaderId === id && earlier.leaderId !== id),
      ...about(
        'warning',
        `Broker ${id} is out of sync in`,
        (earlier, now) => isInSync(earlier, id) === true && isInSync(now, id) === false,
      ),
      ...about('ok', `Broker ${id} has caught up in`, (earlier, now) => isInSync(earlier, id) === false && isInSync(now, id) === true),
    ]),
  ]
}

function ofGroup(before: DrawnGroup | undefined, after: DrawnGroup): Change[] {
  const owned = (group: DrawnGroup | undefined, memberId: string) =>
    group?.partitions.filter(({ memberIds }) => memberIds.includes(memberId)).map(({ partition }) => partition) ?? []
  const gone = (before?.members ?? []).filter(({ clientId }) => !after.members.some(member => member.clientId === clientId))
  return [
    ...gone.map(
      ({ clientId, condition }): Change =>
        condition === 'dead'
          ? ['warning', `Group ${after.groupId} gets no heartbeat from ${clientId}, and removes it.`]
          : ['ok', `${clientId} has left group ${after.groupId}.`],
    ),
    ...after.members.flatMap(({ memberId, clientId }): Change[] => {
      const now = owned(after, memberId)
      if (now.length === 0 || now.join() === owned(before, memberId).join()) return []
      const which = now.length > 5 ? counted(now.length, 'partition') : `${verb(now.length, 'partition', 'partitions')} ${listed(now)}`
      return [['ok', `${clientId} reads ${which}.`]]
    }),
  ]
}
