// Changes of groups and of transactions: the things that make consumers go on.
import type { ResetPlan, ResetTarget } from '../../../../client/internal.ts'
import { plainText } from '../../../../util/quote.ts'
import { counted } from '../../../../util/words.ts'
import { OperationError, unless } from '../../../operations/failure.ts'
import { committerWarning } from '../../../operations/logs/recent-commits.ts'
import { nameOf } from '../../../operations/moves/moves.ts'
import { listed } from '../../../operations/state/words.ts'
import { positionOf } from '../../../operations/written-time.ts'
import type { Context } from '../context.ts'
import type { RequestOf } from '../contract.ts'
import { requireGroup } from '../reads/cluster.ts'
import { firstRecord } from '../records/records.ts'
import { CHANGING, ottla, type Plan, withPartitions } from './change.ts'

export async function resetOffsets(
  context: Context,
  { group: groupId, topic, partitions: chosen, to }: RequestOf<'resetOffsets'>,
): Promise<Plan> {
  const { client, env } = context
  if (topic === undefined && chosen !== undefined) throw new OperationError('invalid', 'partitions needs a topic.')
  const { target, option } = targetOf(to.trim(), env.clock.wallTime())
  const partitions =
    topic === undefined ? undefined : (await client.partitionsOf(topic, chosen)).map(({ partition }) => ({ topic, partition }))
  const plan = await client.admin.progress.planReset({ groupId, target, partitions, countsRecords: true })
  const options = { '--all-topics': topic === undefined, '--topic': topic && withPartitions(topic, chosen), ...option, '--execute': true }
  return { ...(await resetBy(context, plan)), command: ottla(context.setup, 'group reset-offsets', { names: [groupId], options }) }
}

function targetOf(text: string, nowMs: number): { readonly target: ResetTarget; readonly option: Record<string, string | number | true> } {
  if (/^[+-]\d{1,15}$/.test(text)) return { target: { type: 'shift', by: Number(text) }, option: { '--shift-by': Number(text) } }
  const target = positionOf(text, { nowMs, zone: 'UTC' })
  if (target === undefined || target.type === 'beforeEnd')
    throw new OperationError(
      'invalid',
      `to is '${plainText(text)}': expected beginning, end, an offset, +10, -10, 15m, or 2026-01-31T12:00:00Z.`,
    )
  if (target.type === 'offset') return { target, option: { '--to-offset': target.offset } }
  return { target, option: target.type === 'time' ? { '--to-datetime': `@${target.timestamp}` } : { [`--to-${target.type}`]: true } }
}

async function resetBy(context: Context, plan: ResetPlan): Promise<Plan> {
  const { client } = context
  const { moves, obstacles, memberCount } = plan
  const group = `Group ${plainText(plan.group.groupId)}`
  const [obstacle] = obstacles
  if (obstacle !== undefined)
    throw new OperationError('refused', `Partition ${obstacle.partition} of ${obstacle.topic} has ${obstacle.reason}.`)
  if (moves.length === 0)
    throw new OperationError(memberCount === undefined ? 'not-found' : 'refused', `${group} has no offsets. Name a topic.`)
  const total = (count: 'readAgainCount' | 'skippedCount') => moves.reduce((sum, move) => sum + move[count], 0)
  const unread = moves.filter(({ from }) => from === null).length
  const effects = [
    ...(total('readAgainCount') > 0 ? [`reads ${counted(total('readAgainCount'), 'record')} again`] : []),
    ...(total('skippedCount') > 0 ? [`skips ${counted(total('skippedCount'), 'record')}`] : []),
    ...(unread > 0 ? [`gets its first offset in ${counted(unread, 'partition')}`] : []),
  ]
  const members = memberCount
    ? [`${group} has ${counted(memberCount, 'member')}. Its offsets can be moved only while it has none: stop the members first.`]
    : []
  const committer = await aboutCommitter(context, plan.group.groupId, moves)
  return {
    text: `${group} ${effects.length === 0 ? 'reads no record again, and skips none' : listed(effects)}.`,
    details: moves.map(
      ({ topic, partition, from, to, clamped }) =>
        `${topic}-${partition}: from ${from ?? 'none'} to ${to}${clamped ? ', the nearest offset' : ''}`,
    ),
    warnings: memberCount === undefined ? [`${group} does not exist yet, and is created.`] : [...members, ...committer],
    execute: () =>
      members.length === 0 ? client.admin.progress.executeReset(plan) : Promise.reject(new OperationError('refused', members[0]!)),
  }
}

async function aboutCommitter({ env, client, signal }: Context, groupId: string, partitions?: ResetPlan['moves']): Promise<string[]> {
  const warning = await committerWarning(env, client.kafka, { groupId, partitions, signal })
  return warning === undefined ? [] : [warning]
}

export async function skipRecord(context: Context, { group: groupId, topic, partition, offset }: RequestOf<'skipRecord'>): Promise<Plan> {
  const { progress } = context.client.admin
  const [group, place] = [`Group ${plainText(groupId)}`, `${topic}-${partition}`]
  const planTo = (target: ResetTarget) => progress.planReset({ groupId, target, partitions: [{ topic, partition }] })
  const from = (await planTo({ type: 'current' })).moves[0]?.from
  // Markers of transactions and gaps may lie between the group's offset and its next record.
  const record = await firstRecord(context, { topic, partition, offset: from ?? 0 })
  if (from == null) throw new OperationError('refused', `${group} has no offset in ${place}.`)
  if (record === undefined) throw new OperationError('refused', `Group ${plainText(groupId)} has no unread record in ${place}.`)
  if (offset !== undefined && offset !== from && offset !== record.offset)
    throw new OperationError('refused', `${group} is now at offset ${from} of ${place}, not at ${offset}.`)
  const options = { '--topic': withPartitions(topic, [partition]), '--to-offset': record.offset + 1, '--execute': true }
  return {
    ...(await resetBy(context, await planTo({ type: 'offset', offset: record.offset + 1 }))),
    text: `${group} skips the record at offset ${record.offset} of ${place}. The record stays in the topic.`,
    command: ottla(context.setup, 'group reset-offsets', { names: [groupId], options }),
  }
}

export async function deleteGroup(context: Context, { group: groupId }: RequestOf<'deleteGroup'>): Promise<Plan> {
  const group = `Group ${plainText(groupId)}`
  const memberCount = await requireGroup(context, groupId)
  if (memberCount > 0) throw new OperationError('refused', `${group} has ${counted(memberCount, 'member')}. Stop them first.`)
  return {
    text: `${group} is deleted with its offsets.`,
    warnings: [
      ...(await aboutCommitter(context, groupId)),
      'A consumer that comes back under this name begins where its auto.offset.reset says. This cannot be undone.',
    ],
    command: ottla(context.setup, 'group delete', { names: [groupId] }),
    execute: () => context.client.admin.deleteGroups([groupId], CHANGING),
  }
}

export async function abortTransaction(context: Context, request: RequestOf<'abortTransaction'>): Promise<Plan> {
  const { transactionalId, topic, partition, startOffset } = request
  if (transactionalId !== undefined && (topic ?? partition ?? startOffset) === undefined) return abortById(context, transactionalId)
  if (transactionalId !== undefined || topic === undefined || partition === undefined || startOffset === undefined)
    throw new OperationError('invalid', 'Give either transactionalId, or topic, partition and startOffset.')
  const { client, setup } = context
  const where = `offset ${startOffset} of ${topic}-${partition}`
  await client.partitionsOf(topic, [partition])
  const open = await client.admin.listOpenTransactions([{ topic, partition }])
  if (!open.some(each => each.startOffset === startOffset)) throw new OperationError('not-found', `No open transaction begins at ${where}.`)
  return {
    text: `The transaction that begins at ${where} is aborted there. Consumers with read_committed skip its records, and continue.`,
    warnings: ['Do this only for a hanging transaction. If its producer is still working, the transaction loses some of its records.'],
    command: ottla(setup, 'transaction abort', {
      options: { '--topic': withPartitions(topic, [partition]), '--start-offset': startOffset },
    }),
    execute: () => client.admin.abortHangingTransaction({ topic, partition, startOffset }, CHANGING),
  }
}

async function abortById({ client, setup }: Context, transactionalId: string): Promise<Plan> {
  const name = plainText(transactionalId)
  const [found] = (await client.admin.describeTransactions([transactionalId]).catch(unless('not-found'))) ?? []
  if (found?.state !== 'Ongoing') throw new OperationError('not-found', `The transactional id ${name} has no open transaction.`)
  return {
    text: `The transaction of ${name} is aborted. Consumers with read_committed skip its records, and continue.`,
    details: found.partitions.map(nameOf),
    warnings: ['Its producer is fenced: it fails with PRODUCER_FENCED, and has to start again.'],
    command: ottla(setup, 'transaction abort', { names: [transactionalId] }),
    execute: () => client.admin.abortTransactions([transactionalId], CHANGING),
  }
}
