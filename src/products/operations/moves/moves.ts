// Finds where replicas are, plans the drain of a broker, and starts moves. For the command line and the console.
import type { Admin, ClusterDescription, OngoingReassignment, Reassignment } from '../../../client/api.ts'
import { type Located, type Relocation, relocate, some } from './relocation.ts'

export interface Placed extends Located {
  readonly leaderId: number
  readonly isMoving: boolean
}

const MOVES_AT_ONCE = 500

/** Returns every partition with its replicas; for a partition that is being moved, with its future replicas. */
export async function askWhere(admin: Admin): Promise<Placed[]> {
  const [topics, ongoing] = await Promise.all([admin.describeTopics(null), admin.listPartitionReassignments()])
  const moving = new Map(ongoing.map(each => [nameOf(each), each]))
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition, replicas, leaderId }) => {
      const move = moving.get(nameOf({ topic, partition }))
      return { topic, partition, leaderId, replicas: move === undefined ? replicas : targetOf(move), isMoving: move !== undefined }
    }),
  )
}

/**
 * Returns the moves that take all replicas off a broker.
 * @throws Error that says why they cannot be moved, and what to do
 */
export async function planDrain(admin: Admin, id: number): Promise<Relocation[]> {
  const { others } = await requireBroker(admin, id)
  const where = await askWhere(admin)
  const isHere = ({ replicas }: Located) => replicas.includes(id)
  const here = where.filter(isHere)
  const orphans = here.filter(({ leaderId }) => leaderId < 0).map(nameOf)
  if (orphans.length > 0) {
    const brings = 'Start the brokers that have a replica, or accept lost records: ottla partition elect --unclean --topic NAME'
    throw new Error(
      `${some(orphans)} cannot be copied, because ${orphans.length === 1 ? 'it has' : 'they have'} no leader at the moment.\n${brings}`,
    )
  }
  const sites = others.filter(({ isFenced }) => !isFenced).map(({ nodeId, rack }) => ({ id: nodeId, rack }))
  return planned(id, () => relocate(here, sites, { others: where.filter(each => !isHere(each)) }))
}

function planned<T>(id: number, plan: () => T): T {
  try {
    return plan()
  } catch (cause) {
    const { message } = cause as Error
    const advice =
      'Add a broker first, or lower the replication factor: ottla partition reassign --topic NAME --replication-factor N --brokers …'
    throw new Error(`broker ${id} cannot be drained: ${message} besides broker ${id}.\n${advice}`, { cause })
  }
}

type Broker = ClusterDescription['brokers'][number]

/** @throws Error if no broker with this id is registered */
export async function requireBroker(admin: Admin, id: number): Promise<{ readonly broker: Broker; readonly others: readonly Broker[] }> {
  const { brokers } = await admin.describeCluster({ includeFencedBrokers: true })
  const broker = brokers.find(({ nodeId }) => nodeId === id)
  if (broker === undefined) throw new Error(`there is no broker ${id}. The cluster has: ${brokers.map(({ nodeId }) => nodeId).join(', ')}`)
  return { broker, others: brokers.filter(each => each !== broker) }
}

/** @throws Error with all refusals; the other moves have begun */
export async function beginAll(admin: Admin, moves: readonly Reassignment[]): Promise<void> {
  const refused: string[] = []
  for (let at = 0; at < moves.length; at += MOVES_AT_ONCE) {
    const batch = moves.slice(at, at + MOVES_AT_ONCE).map(({ topic, partition, replicas }) => ({ topic, partition, replicas }))
    const results = await admin.alterPartitionReassignments(batch)
    refused.push(...results.flatMap(({ error }) => (error === undefined ? [] : [error.message])))
  }
  if (refused.length > 0) throw new Error(`${refused.length} of ${moves.length} were refused:\n${refused.join('\n')}`)
}

export function nameOf({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}`
}

export function targetOf({ replicas, removingReplicas }: OngoingReassignment): readonly number[] {
  return replicas.filter(id => !removingReplicas.includes(id))
}
