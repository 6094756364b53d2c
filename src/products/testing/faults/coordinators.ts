// Faults of groups and of coordinators. They ask the brokers directly, so faults of the network and of requests do not stop them.
import type { Broker } from '../../../broker/broker.ts'
import { OFFSETS_TOPIC } from '../../../coordinators/group/records.ts'
import type { Shard } from '../../../coordinators/group/shard.ts'
import { partitionOfKey, type ShardRequest } from '../../../coordinators/runtime/coordinator-runtime.ts'
import { TRANSACTIONS_TOPIC } from '../../../coordinators/transaction/records.ts'
import { errorMessage, NONE } from '../../../protocol/errors.ts'
import { plainText } from '../../../util/quote.ts'
import type { NodeSet } from '../embedded/node-set.ts'
import { newestImage } from '../embedded/rules.ts'
import { ClusterView, type GroupView } from '../fixtures/cluster-view.ts'
import { NotFound, noSuch } from '../not-found.ts'
import type { LeaderMoves, PartitionName } from './leaders.ts'
import type { Patience } from './patience.ts'

/** Something that has a coordinator. */
export interface Coordinated {
  readonly kind: 'group' | 'transactional id'
  readonly id: string
}

/** Selects members of a group. Without a field: all. */
export interface MemberFilter {
  readonly memberId?: string
  readonly clientId?: string
  readonly instanceId?: string
}

/** The partition of an internal topic whose leader is the coordinator. Undefined until a client has made the topic. */
export function homeOf(nodes: NodeSet, { kind, id }: Coordinated): PartitionName | undefined {
  const topic = newestImage(nodes.running)?.topics.get(kind === 'group' ? OFFSETS_TOPIC : TRANSACTIONS_TOPIC)
  return topic && { topic: topic.name, partition: partitionOfKey(id, topic.partitions.length) }
}

/** Resolves with the id of the new coordinator when it has read its log. */
export async function moveCoordinator(
  nodes: NodeSet,
  { moves, subject, to }: { readonly moves: LeaderMoves; readonly subject: Coordinated; readonly to: number | undefined },
  patience: Patience,
): Promise<number> {
  await coordinatorOf(nodes, subject, patience)
  const leader = await moves.move(homeOf(nodes, subject)!, to, patience)
  await coordinatorOf(nodes, subject, patience)
  return leader
}

/** Resolves when the coordinator has begun the rebalance. The members learn of it with their next heartbeats. */
export async function rebalance(nodes: NodeSet, groupId: string, patience: Patience): Promise<void> {
  const { groups } = await coordinatorOf(nodes, { kind: 'group', id: groupId }, patience)
  const kind = groups.read(groupId, { read: shard => shard.assigned.kindOf(groupId), refused: () => undefined })
  if (kind === 'share' || kind === 'streams')
    throw new Error(`${plainText(groupId)} is a ${kind} group, which cannot be forced to rebalance: expel a member instead.`)
  membersOf(nodes, groupId)
  await decide(groups, { groupId, patience }, (shard, request, at) => shard.rebalance({ request, groupId }, at))
}

/** @returns the ids of the members that are removed */
export async function expel(nodes: NodeSet, groupId: string, filter: MemberFilter, patience: Patience): Promise<string[]> {
  const given = Object.entries(filter)
  if (given.length > 1) throw new TypeError('Name the member in one way: by memberId, clientId or instanceId.')
  const { groups } = await coordinatorOf(nodes, { kind: 'group', id: groupId }, patience)
  const members = membersOf(nodes, groupId).map(({ memberId, clientId, groupInstanceId }) => ({
    memberId,
    clientId,
    instanceId: groupInstanceId,
  }))
  const [field = 'memberId', value] = (given[0] ?? []) as [(keyof MemberFilter)?, string?]
  const memberIds = members.filter(member => value === undefined || member[field] === value).map(({ memberId }) => memberId)
  if (memberIds.length === 0) {
    const known = [...new Set(members.flatMap(member => member[field] ?? []))].map(each => plainText(each)).join(', ')
    const others = known === '' ? 'none is static' : `its members have ${known}`
    throw new NotFound(`Group ${plainText(groupId)} has no member with the ${field} ${plainText(value!)}: ${others}.`)
  }
  await decide(groups, { groupId, patience }, (shard, request, at) => shard.expel({ request, groupId, memberIds }, at))
  return memberIds
}

/**
 * Waits for the broker that answers for the subject.
 * @throws NotFound if that broker does not know it
 */
async function coordinatorOf(nodes: NodeSet, subject: Coordinated, patience: Patience): Promise<Broker> {
  const { kind, id } = subject
  if (nodes.brokers.length === 0) throw new Error('No broker is running: restart one first.')
  if (homeOf(nodes, subject) === undefined) throw noSuch(kind, id, [])
  const coordinator = await patience.until(`${kind} ${plainText(id)} has a coordinator`, () => {
    const { topic, partition } = homeOf(nodes, subject) ?? { topic: '', partition: 0 }
    const leader = newestImage(nodes.running)?.topics.get(topic)?.partitions[partition]?.leader
    return nodes.brokers.find(broker => broker.nodeId === leader && knows(broker, subject) !== undefined)
  })
  if (knows(coordinator, subject) === true) return coordinator
  const known = nodes.brokers.flatMap(broker => idsAt(broker, kind))
  throw noSuch(kind, id, known)
}

/** Undefined: the broker is not the coordinator, or still reads its log. */
function knows({ groups, transactions }: Broker, { kind, id }: Coordinated): boolean | undefined {
  if (kind === 'group') return groups.read<boolean | undefined>(id, { read: shard => shard.has(id), refused: () => undefined })
  const described = transactions?.describe(id)
  return typeof described === 'number' ? undefined : described !== undefined
}

function idsAt({ groups, transactions }: Broker, kind: Coordinated['kind']): string[] {
  const listed = kind === 'group' ? groups.list() : transactions?.list()
  return Array.isArray(listed) ? listed.map(each => ('groupId' in each ? each.groupId : each.transactionalId)) : []
}

function membersOf(nodes: NodeSet, groupId: string): GroupView['members'] {
  const members = new ClusterView(nodes).group(groupId)?.members ?? []
  if (members.length === 0) throw new Error(`Group ${plainText(groupId)} has no members: wait until a consumer has joined it.`)
  return members
}

async function decide(
  groups: Broker['groups'],
  { groupId, patience }: { readonly groupId: string; readonly patience: Patience },
  decision: ShardRequest<Shard, unknown>['decide'],
): Promise<void> {
  const coordinator = `the coordinator of ${plainText(groupId)}`
  const asked = groups.ask(groupId, { decide: decision, refused: errorCode => ({ errorCode }) })
  const { errorCode } = await patience.answer(`${coordinator} stores the change`, asked)
  if (errorCode !== NONE) throw new Error(`The change was not stored by ${coordinator}: ${errorMessage(errorCode)}`)
}
