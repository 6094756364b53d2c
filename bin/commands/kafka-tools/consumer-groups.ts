// `ottla kafka-consumer-groups`: shows groups with their lag, moves their offsets, and deletes groups and offsets.

import type { Admin, GroupDescription, GroupListing, KafkaError, KafkaOptions } from '../../../src/index.ts'
import { formatAddress } from '../../../src/util/address.ts'
import { visible } from '../../../src/util/quote.ts'
import { withKafka } from '../connection/connection.ts'
import { clientProperties } from '../connection/properties.ts'
import { warnOfCommitter } from '../group/committer.ts'
import { csvLine, offsetsFor, readOffsetsFile } from '../group/offsets-file.ts'
import { ToolError } from '../terminal/failure.ts'
import { print, warn } from '../terminal/output.ts'
import { columns } from '../terminal/table.ts'
import { Arguments } from './arguments.ts'
import { RESET_TARGETS, resetTarget } from './reset-target.ts'

export const OPTIONS = {
  'bootstrap-server': 'value',
  'command-config': 'value',
  list: 'flag',
  describe: 'flag',
  delete: 'flag',
  'reset-offsets': 'flag',
  'delete-offsets': 'flag',
  group: 'values',
  'all-groups': 'flag',
  topic: 'values',
  'all-topics': 'flag',
  members: 'flag',
  offsets: 'flag',
  state: 'perhaps',
  verbose: 'flag',
  execute: 'flag',
  'dry-run': 'flag',
  export: 'flag',
  timeout: 'value',
  'to-earliest': 'flag',
  'to-latest': 'flag',
  'to-current': 'flag',
  'to-offset': 'value',
  'to-datetime': 'value',
  'by-duration': 'value',
  'shift-by': 'value',
  'from-file': 'value',
} as const

/** Types of groups for which Kafka has other tools. */
const OF_OTHER_TOOLS = ['share', 'streams']

export type GroupArguments = Arguments<typeof OPTIONS>

export async function consumerGroups(args: readonly string[]): Promise<void> {
  const given = new Arguments(args, OPTIONS)
  const bootstrapServer = given.need('bootstrap-server')
  const action = given.one('list', 'describe', 'delete', 'reset-offsets', 'delete-offsets')
  if (action !== 'list' && !given.has('group') && !given.has('all-groups'))
    throw new ToolError(`Option --${action} takes one of these options: --all-groups, --group`)
  const { security } = await clientProperties(given.get('command-config'), {}, [])
  const actions = { list, describe, delete: remove, 'reset-offsets': resetOffsets, 'delete-offsets': removeOffsets }
  await withKafka({ bootstrapServer, security }, (_kafka, admin, connection) => actions[action](admin, given, connection))
}

async function list(admin: Admin, given: GroupArguments): Promise<void> {
  const wanted = given
    .get('state')
    ?.toLowerCase()
    .split(/\s*,\s*/)
  const groups = (await consumerGroupsOf(admin)).filter(({ state }) => wanted === undefined || wanted.includes(state.toLowerCase()))
  if (!given.has('state')) return print(groups.map(({ groupId }) => `${visible(groupId)}\n`).join(''))
  await print(columns([25, 20], [['GROUP', 'STATE'], ...groups.map(({ groupId, state }) => [groupId, state])]))
}

async function consumerGroupsOf(admin: Admin): Promise<GroupListing[]> {
  return (await admin.listGroups()).filter(({ protocolType }) => !OF_OTHER_TOOLS.includes(protocolType))
}

/** Returns undefined if there is no such group. @throws Error for a group that Kafka's tool does not know */
async function describeConsumerGroup(admin: Admin, groupId: string): Promise<GroupDescription | undefined> {
  const [group] = await admin.describeGroups([groupId]).catch(error => {
    if (error.codeName === 'GROUP_ID_NOT_FOUND') return []
    throw error
  })
  if (group === undefined || !OF_OTHER_TOOLS.includes(group.protocolType)) return group
  throw new Error(`Group ${visible(groupId)} is not a consumer group, but a ${group.protocolType} group. For these: ottla group --help`)
}

/** Returns the ids in --group, or those of all groups. */
async function chosenGroups(admin: Admin, given: GroupArguments): Promise<readonly string[]> {
  return given.has('all-groups') ? (await consumerGroupsOf(admin)).map(({ groupId }) => groupId) : given.all('group')
}

async function describe(admin: Admin, given: GroupArguments): Promise<void> {
  for (const groupId of await chosenGroups(admin, given)) {
    const group = await describeConsumerGroup(admin, groupId)
    if (group === undefined) throw new Error(`Executing consumer group command failed due to Group ${visible(groupId)} not found.`)
    if (group.members.length === 0 && !given.has('state')) warn(`\nConsumer group '${visible(groupId)}' has no active members.`)
    await print(
      given.has('members')
        ? membersOf(group, given.has('verbose'))
        : given.has('state')
          ? await stateOf(admin, group)
          : await offsetsOf(admin, group),
    )
  }
}

function membersOf({ groupId, members }: GroupDescription, verbose: boolean): string {
  const rows = members.map(({ memberId, host, clientId, assignment }) => {
    const byTopic = [...new Set(assignment.map(({ topic }) => topic))]
      .map(topic => `${topic}(${assignment.flatMap(each => (each.topic === topic ? [each.partition] : [])).join()})`)
      .join(', ')
    return [groupId, memberId, host, clientId, String(assignment.length), ...(verbose ? [byTopic || '-'] : [])]
  })
  return `\n${columns([15, 15, 15, 15, 15], [['GROUP', 'CONSUMER-ID', 'HOST', 'CLIENT-ID', '#PARTITIONS', ...(verbose ? ['ASSIGNMENT'] : [])], ...rows])}`
}

async function stateOf(admin: Admin, { groupId, state, protocol, coordinatorId, members }: GroupDescription): Promise<string> {
  const coordinator = (await admin.describeCluster()).brokers.find(({ nodeId }) => nodeId === coordinatorId)
  const at = `${coordinator === undefined ? '' : formatAddress(coordinator)}  (${coordinatorId})`
  const head = ['GROUP', 'COORDINATOR (ID)', 'ASSIGNMENT-STRATEGY', 'STATE', '#MEMBERS']
  return `\n${columns([15, 25, 20, 20], [head, [groupId, at, protocol || '-', state, String(members.length)]])}`
}

async function offsetsOf(admin: Admin, { groupId, members }: GroupDescription): Promise<string> {
  const committed = new Map<string, number>(
    (await admin.listGroupOffsets(groupId)).map(each => [`${each.topic}:${each.partition}`, each.offset]),
  )
  const owners = new Map<string, GroupDescription['members'][number]>(
    members.flatMap(member => member.assignment.map(({ topic, partition }) => [`${topic}:${partition}`, member] as const)),
  )
  // Topic names contain no colon.
  const partitions = [...new Set([...committed.keys(), ...owners.keys()])]
    .map(key => ({ key, topic: key.split(':')[0]!, partition: Number(key.split(':')[1]) }))
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
  const ends = await admin.listOffsets(partitions.map(({ topic, partition }) => ({ topic, partition, spec: 'latest' as const })))
  const rows = partitions.map(({ key, topic, partition }, i) => {
    const current = committed.get(key)
    const owner = owners.get(key)
    const end = ends[i]!.offset
    const lag = current === undefined ? '-' : String(end - current)
    const member = [owner?.memberId ?? '-', owner?.host ?? '-', owner?.clientId ?? '-']
    return [groupId, topic, String(partition), String(current ?? '-'), String(end), lag, ...member]
  })
  if (rows.length === 0) return ''
  const head = ['GROUP', 'TOPIC', 'PARTITION', 'CURRENT-OFFSET', 'LOG-END-OFFSET', 'LAG', 'CONSUMER-ID', 'HOST', 'CLIENT-ID']
  return `\n${columns([15, 15, 10, 15, 15, 15, 15, 15], [head, ...rows])}`
}

async function remove(admin: Admin, given: GroupArguments, connection: KafkaOptions): Promise<void> {
  const groupIds = await chosenGroups(admin, given)
  const failures: string[] = []
  for (const groupId of groupIds) {
    await warnOfCommitter(connection, groupId)
      .then(() => admin.deleteGroups([groupId]))
      .catch((error: KafkaError) => {
        const reason = error.codeName === 'GROUP_ID_NOT_FOUND' ? 'The group id does not exist.' : error.message
        failures.push(`* Group '${visible(groupId)}' could not be deleted due to: ${reason}`)
      })
  }
  if (failures.length > 0) throw new Error(`Deletion of some consumer groups failed:\n${failures.join('\n')}`)
  await print(`Deletion of requested consumer groups (${groupIds.map(groupId => `'${visible(groupId)}'`).join(', ')}) was successful.\n`)
}

async function resetOffsets(admin: Admin, given: GroupArguments, connection: KafkaOptions): Promise<void> {
  const option = given.one(...RESET_TARGETS, 'from-file')
  if (given.has('execute') && given.has('dry-run')) throw new ToolError('Option --execute and --dry-run cannot be used together')
  if (!given.has('execute') && !given.has('dry-run') && !given.has('export'))
    warn('WARN: No action will be performed as the --execute option is missing.')
  const saved = option === 'from-file' ? readOffsetsFile(given.need(option)) : []
  const isOneGroup = given.all('group').length === 1
  if (!isOneGroup && saved.some(({ groupId }) => groupId === undefined))
    throw new ToolError('The file names no groups, so it needs exactly one --group')
  const rows: string[][] = []
  for (const groupId of await chosenGroups(admin, given)) {
    const offsets = offsetsFor(saved, groupId)
    if (option === 'from-file' && offsets.length === 0) {
      warn(`No reset plan for group ${visible(groupId)} found`)
      continue
    }
    const state = (await describeConsumerGroup(admin, groupId))?.state
    if (state !== undefined && state !== 'Empty' && state !== 'Dead')
      throw new Error(`Assignments can only be reset if the group '${visible(groupId)}' is inactive, but the current state is ${state}.`)
    // As in Kafka, a file counts as a whole, whatever --topic says.
    const plan = await admin.progress.planReset(
      option === 'from-file'
        ? { groupId, target: { type: 'offsets', offsets } }
        : { groupId, partitions: await chosenPartitions(admin, given, groupId), target: resetTarget(option, given), waitsForLeaders: true },
    )
    const [obstacle] = plan.obstacles
    if (obstacle?.reason === 'no leader')
      throw new Error(`The partition ${obstacle.topic}-${obstacle.partition} does not exist, or has no leader`)
    if (obstacle !== undefined)
      throw new Error(
        `Cannot shift offset for partition ${obstacle.topic}-${obstacle.partition} since there is no current committed offset`,
      )
    await warnOfCommitter(connection, groupId, plan.moves)
    if (given.has('execute')) await admin.progress.executeReset(plan)
    rows.push(...plan.moves.map(({ topic, partition, to }) => [groupId, topic, String(partition), String(to)]))
  }
  const csv = rows.map(([groupId, ...rest]) => csvLine(isOneGroup ? rest : [visible(groupId!), ...rest]))
  await print(
    given.has('export') ? `${csv.join('\n')}\n` : `\n${columns([15, 15, 10], [['GROUP', 'TOPIC', 'PARTITION', 'NEW-OFFSET'], ...rows])}`,
  )
}

async function removeOffsets(admin: Admin, given: GroupArguments, connection: KafkaOptions): Promise<void> {
  const [groupId] = given.all('group')
  if (groupId === undefined || given.all('topic').length === 0) throw new ToolError('--delete-offsets needs --group and --topic')
  const partitions = await chosenPartitions(admin, given, groupId)
  await warnOfCommitter(connection, groupId, partitions)
  await admin.deleteGroupOffsets(groupId, partitions)
  const rows = partitions.map(({ topic, partition }) => [topic, String(partition), 'Successful'])
  await print(
    `Request succeeded for deleting offsets from group ${visible(groupId)}.\n\n${columns([15, 10, 15], [['TOPIC', 'PARTITION', 'STATUS'], ...rows])}`,
  )
}

/** The partitions in --topic NAME or --topic NAME:0,1; with --all-topics those for which the group has committed offsets. */
async function chosenPartitions(admin: Admin, given: GroupArguments, groupId: string): Promise<{ topic: string; partition: number }[]> {
  if (given.has('all-topics')) return (await admin.listGroupOffsets(groupId)).map(({ topic, partition }) => ({ topic, partition }))
  const texts = given.all('topic')
  if (texts.length === 0) throw new ToolError('One of the reset scopes should be defined: --all-topics, --topic.')
  const described = await admin.describeTopics(texts.map(text => text.split(':')[0]!))
  return described.flatMap(({ name: topic, partitions }, i) => {
    const list = texts[i]!.split(':')[1]
    return (list === undefined ? partitions.map(({ partition }) => partition) : list.split(',').map(Number)).map(partition => ({
      topic,
      partition,
    }))
  })
}
