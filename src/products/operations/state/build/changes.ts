// Compares two states of a cluster. The same change in several partitions stands once. events.ts puts the changes into words. Pure.
import { keyOf } from '../../../../protocol/assignment/topic-partition.ts'
import type { ClusterChange, NodeState, PartitionState, TopicState } from '../cluster-state.ts'
import type { Rows } from './cluster.ts'
import type { Change } from './row-index.ts'

export type Members = Pick<Rows, 'nodes' | 'quorum'>

const ORDER = ['leader', 'outOfSync', 'inSync']

export function changesBetween(before: Members, after: Members, topics: readonly Change<TopicState>[]): ClusterChange[] {
  return [...nodeChanges(before, after), ...demotionChanges(before, after), ...quorumChanges(before, after), ...topicChanges(topics)]
}

function nodeChanges(before: Members, after: Members): ClusterChange[] {
  const eventOf = ({ status, isBroker, isSilent }: NodeState) => {
    if (!isBroker) return status === 'up' ? 'controllerUp' : 'controllerDown'
    return status === 'up' ? 'brokerUp' : isSilent ? 'brokerSilent' : 'brokerDown'
  }
  const changed = after.nodes.filter(node => {
    // A voter counts as a controller until its broker has registered.
    const known = before.nodes.find(({ nodeId, isBroker }) => nodeId === node.nodeId && (isBroker || !node.isBroker))
    return (known?.status ?? 'down') !== node.status || (known?.isSilent ?? false) !== node.isSilent
  })
  const gone = before.nodes.filter(({ nodeId, isBroker }) => isBroker && !after.nodes.some(node => node.nodeId === nodeId && node.isBroker))
  return [
    ...changed.map((node): ClusterChange => ({ event: eventOf(node), node: node.nodeId })),
    ...gone.map(({ nodeId }): ClusterChange => ({ event: 'brokerGone', node: nodeId })),
  ]
}

function demotionChanges(before: Members, after: Members): ClusterChange[] {
  return after.nodes.flatMap(({ nodeId: node, demotion }): ClusterChange[] => {
    const known = before.nodes.find(({ nodeId }) => nodeId === node)?.demotion
    if (known?.demotedAt === demotion?.demotedAt) return []
    return [demotion === null ? { event: 'demotionEnded', node } : { event: 'brokerDemoted', node, reason: demotion.reason }]
  })
}

function quorumChanges({ quorum: was }: Members, { quorum: is }: Members): ClusterChange[] {
  const [from, to] = [was?.leaderId ?? -1, is?.leaderId ?? -1]
  const epoch = to < 0 ? -1 : is!.epoch
  return from === to && (to < 0 || epoch === was!.epoch) ? [] : [{ event: 'quorumLeader', from, to, epoch }]
}

function topicChanges(topics: readonly Change<TopicState>[]): ClusterChange[] {
  const changes: ClusterChange[] = []
  const grouped = new Map<string, Extract<ClusterChange, { partitions: unknown }> & { partitions: string[] }>()
  const compare = (topic: string, was: PartitionState, is: PartitionState) => {
    const add = (change: { event: 'leader'; from: number; to: number } | { event: 'inSync' | 'outOfSync'; node: number }) => {
      const key = JSON.stringify(change)
      if (!grouped.has(key)) grouped.set(key, { ...change, partitions: [] })
      grouped.get(key)!.partitions.push(keyOf({ topic, partition: is.partition }))
    }
    const lacks = ({ replicas }: PartitionState, node: number) => !replicas.some(({ nodeId, isInSync }) => isInSync && nodeId === node)
    if (was.leaderId !== is.leaderId) add({ event: 'leader', from: was.leaderId ?? -1, to: is.leaderId ?? -1 })
    for (const { nodeId: node, isInSync } of was.replicas) if (isInSync && lacks(is, node)) add({ event: 'outOfSync', node })
    for (const { nodeId: node, isInSync } of is.replicas) if (isInSync && lacks(was, node)) add({ event: 'inSync', node })
  }
  for (const { was, is } of topics) {
    if (is === undefined || was === undefined) {
      if (is !== was) changes.push({ event: is === undefined ? 'topicDeleted' : 'topicCreated', topic: (is ?? was)!.name })
    } else for (const each of is.partitions) compare(is.name, was.partitions[each.partition] ?? each, each)
  }
  return [...changes, ...[...grouped.values()].sort((a, b) => ORDER.indexOf(a.event) - ORDER.indexOf(b.event))]
}
