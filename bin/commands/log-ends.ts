// The replicas of partitions without a leader, as `topic describe` and `partition elect` show them.
import type { ReplicaEnd, readReplicaEnds } from '../../src/index/command-line/replica-ends.ts'
import { table } from './terminal/table.ts'

/** Loads the code, and sends requests, only if a partition has no leader. */
export const logEndsOf: typeof readReplicaEnds = async (connection, topics) => {
  if (topics.every(({ partitions }) => partitions.every(({ leaderId }) => leaderId >= 0))) return []
  return (await import('../../src/index/command-line/replica-ends.ts')).readReplicaEnds(connection, topics)
}

export function logEndsTable(ends: readonly ReplicaEnd[]): string {
  const rows = ends.map(({ topic, partition, brokerId, end }) => [
    `${topic}-${partition}`,
    String(brokerId),
    ...(typeof end === 'string' ? [end, ''] : [String(end.offset), end.epoch < 0 ? '' : String(end.epoch)]),
  ])
  return table(['PARTITION', 'BROKER', 'LOG END', 'LAST EPOCH'], rows)
}

export function aboutLeaderless(topic: string, ends: readonly ReplicaEnd[]): string {
  const partitions = [...new Set(ends.map(({ partition }) => partition))]
  const down = [...new Set(ends.filter(({ end }) => end === 'down').map(({ brokerId }) => brokerId))]
  const which = partitions.length === 1 ? `Partition ${partitions[0]} has` : `Partitions ${partitions.join(', ')} have`
  const only = partitions.length === 1 ? ` --partition ${partitions[0]}` : ''
  const lines = [`${which} no leader: no running replica is known to have all acknowledged records.`, '', logEndsTable(ends)]
  if (down.length > 0) lines.push(`Start ${down.length === 1 ? 'broker' : 'brokers'} ${down.join(', ')} first, if you can.`)
  if (ends.some(({ end }) => end !== 'down'))
    lines.push(
      'To continue with a running replica, and give up any records that it lacks:',
      `  ottla partition elect --unclean --topic ${topic}${only}`,
    )
  return `${lines.join('\n')}\n`
}
