// `ottla group …`

import type { Admin, GroupDescription, GroupState } from '../../../src/index.ts'
import { visible } from '../../../src/util/quote.ts'
import { counted } from '../../../src/util/words.ts'
import { type ClientOptions, withAdmin, withKafka } from '../connection/connection.ts'
import { UsageError } from '../terminal/failure.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'
import { parseTopicPartitions, type TopicPartition } from '../typed/topic-partitions.ts'
import { warnOfCommitter } from './committer.ts'

const STATES: readonly GroupState[] = [
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'Stable',
  'Dead',
  'Assigning',
  'Reconciling',
  'NotReady',
]

export async function list(
  options: ClientOptions & { readonly state: readonly string[]; readonly type: readonly string[] },
): Promise<void> {
  const states = options.state.length === 0 ? undefined : options.state.map(stateNamed)
  const types = options.type.length === 0 ? undefined : options.type
  await withAdmin(options, async admin => {
    const groups = await admin.listGroups({ states, types })
    if (options.json) for (const group of groups) await printJson(group)
    else if (groups.length > 0) {
      const rows = groups.map(({ groupId, state, type, protocolType }) => [groupId, state, type, protocolType])
      await print(table(['GROUP', 'STATE', 'TYPE', 'OF'], rows))
    } else if (states === undefined && types === undefined) {
      await print('There are no groups. A consumer creates one: ottla consume TOPIC -g GROUP\n')
    } else await print('There is no such group. To list all groups: ottla group list\n')
  })
}

function stateNamed(text: string): GroupState {
  const found = STATES.find(state => state.toLowerCase() === text.toLowerCase())
  if (found === undefined) throw new UsageError(`--state is '${text}': expected one of ${STATES.join(', ')}`)
  return found
}

export interface Progress {
  readonly topic: string
  readonly partition: number
  /** Null if nothing is committed. In a share group: the offset of the first record that is not finished. */
  readonly committedOffset: number | null
  /** Null if the partition has no leader or does not exist; the same holds for `startOffset`. */
  readonly endOffset: number | null
  readonly startOffset: number | null
  readonly lag: number | null
  readonly metadata: string
  /** Null if no member reads the partition. In a share group: one of the members that do. */
  readonly memberId: string | null
}

export async function describe(groupId: string, options: ClientOptions): Promise<void> {
  await withAdmin(options, async admin => {
    const [group] = await admin.describeGroups([groupId])
    const partitions = await progressOf(admin, group!)
    const known = partitions.flatMap(({ lag }) => (lag === null ? [] : [lag]))
    const lag = known.length === 0 ? null : known.reduce((sum, one) => sum + one, 0)
    const { state, protocolType, protocol, coordinatorId } = group!
    const members = group!.members.map(({ assignment, ...member }) => ({ ...member, partitions: assignment }))
    if (options.json) {
      await printJson({ groupId, state, protocolType, protocol, coordinator: coordinatorId, lag, members, partitions })
      return
    }
    const facts = [
      protocolType === 'share' || protocolType === 'streams' ? `${protocolType} group` : '',
      state,
      counted(members.length, 'member'),
      protocol,
      `coordinated by broker ${coordinatorId}`,
      lag === null ? '' : `lag ${lag}`,
    ]
    await print(`${visible(`${groupId}  ${facts.filter(fact => fact !== '').join(', ')}`)}\n`)
    if (partitions.length > 0) {
      const isShared = protocolType === 'share'
      const rows = partitions.map(({ topic, partition, committedOffset, endOffset, lag: own, memberId }) => [
        topic,
        String(partition),
        shown(committedOffset),
        shown(endOffset),
        shown(own),
        isShared ? String(readersOf(group!, { topic, partition }).length) : (memberId ?? ''),
      ])
      const head = ['TOPIC', 'PARTITION', isShared ? 'START' : 'COMMITTED', 'END', 'LAG', isShared ? 'MEMBERS' : 'MEMBER']
      await print(`\n${table(head, rows)}`)
    }
    if (members.length > 0) {
      const rows = members.map(({ memberId, groupInstanceId, clientId, host, partitions: own }) => [
        memberId,
        groupInstanceId ?? '',
        clientId,
        host.replace(/^\//, ''),
        String(own.length),
      ])
      await print(`\n${table(['MEMBER', 'INSTANCE', 'CLIENT', 'HOST', 'PARTITIONS'], rows)}`)
    } else await print('\nThe group has no members at the moment.\n')
  })
}

function shown(value: number | null): string {
  return value === null ? '' : String(value)
}

function readersOf({ members }: GroupDescription, { topic, partition }: TopicPartition): GroupDescription['members'] {
  return members.filter(({ assignment }) => assignment.some(own => own.topic === topic && own.partition === partition))
}

/** Returns the progress of all partitions that are committed or assigned. */
async function progressOf(admin: Admin, group: GroupDescription): Promise<Progress[]> {
  const keyOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`
  const committed = new Map((await admin.progress.offsets(group)).map(offset => [keyOf(offset), offset]))
  const owners = new Map(group.members.flatMap(({ memberId, assignment }) => assignment.map(target => [keyOf(target), memberId])))
  const assigned = group.members.flatMap(({ assignment }) => assignment)
  const targets = [...new Map([...committed.values(), ...assigned].map(target => [keyOf(target), target])).values()].sort((a, b) =>
    a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1,
  )
  const ranges = await admin.progress.ranges(targets)
  const lags = await admin.progress.lags([...committed.values()], ranges)
  return targets.map(({ topic, partition }) => {
    const key = keyOf({ topic, partition })
    const { start = null, end = null } = ranges.get(key) ?? {}
    const offset = committed.get(key)
    return {
      topic,
      partition,
      committedOffset: offset?.offset ?? null,
      startOffset: start,
      endOffset: end,
      lag: (offset && lags.get(offset)) ?? null,
      metadata: offset?.metadata ?? '',
      memberId: owners.get(key) ?? null,
    }
  })
}

export async function remove(groupIds: readonly string[], options: ClientOptions & { readonly ifExists?: true }): Promise<void> {
  await withKafka(options, async (_kafka, admin, connection) => {
    // Groups are deleted one at a time. If one is refused, the earlier ones are gone and the error names this one.
    for (const groupId of groupIds) {
      let deleted = true
      try {
        await warnOfCommitter(connection, groupId)
        await admin.deleteGroups([groupId])
      } catch (error) {
        if (options.ifExists !== true || (error as { codeName?: string }).codeName !== 'GROUP_ID_NOT_FOUND') throw error
        deleted = false
      }
      if (options.json) await printJson({ groupId, deleted })
      else await print(deleted ? `Deleted ${visible(groupId)} and its offsets.\n` : `${visible(groupId)} does not exist.\n`)
    }
  })
}

export async function deleteOffsets(groupId: string, options: ClientOptions & { readonly topic: readonly string[] }): Promise<void> {
  const wanted = parseTopicPartitions(options.topic)
  if (wanted.length === 0)
    throw new UsageError('specify the topics: give --topic NAME or --topic NAME:0,1; to delete the whole group: ottla group delete')
  await withKafka(options, async (_kafka, admin, connection) => {
    const [group] = await admin.describeGroups([groupId])
    if (group!.protocolType === 'share' && wanted.some(({ partitions }) => partitions !== undefined))
      throw new UsageError(
        `${groupId} is a share group, whose offsets can be deleted only for whole topics: give --topic NAME without partitions`,
      )
    const committed = await admin.progress.offsets(group!)
    const chosen = wanted.flatMap(({ topic, partitions }) => {
      const found = committed.filter(
        offset => offset.topic === topic && (partitions === undefined || partitions.includes(offset.partition)),
      )
      const missing = partitions?.find(partition => !found.some(offset => offset.partition === partition))
      if (found.length === 0 || missing !== undefined) {
        const what = missing === undefined ? topic : `${topic}-${missing}`
        throw new Error(`${groupId} has no committed offsets for ${what}. To see its offsets: ottla group describe ${groupId}`)
      }
      return found
    })
    await warnOfCommitter(connection, groupId, chosen)
    await admin.progress.deleteOffsets(group!, chosen)
    for (const { topic, partition, offset } of chosen) {
      if (options.json) await printJson({ groupId, topic, partition, deletedOffset: offset })
      else await print(`Deleted the offset ${offset} of ${topic}-${partition}.\n`)
    }
  })
}
