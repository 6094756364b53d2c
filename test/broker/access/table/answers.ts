// Asks every question three times, with more permissions each time, and writes down what the answers tell: error codes, names and
// authorized operations.
import { Produce } from '../../../../src/protocol/api/00-produce.ts'
import { OffsetCommit } from '../../../../src/protocol/api/08-offset-commit.ts'
import { FindCoordinator } from '../../../../src/protocol/api/10-find-coordinator.ts'
import { CreateTopics } from '../../../../src/protocol/api/19-create-topics.ts'
import { InitProducerId } from '../../../../src/protocol/api/22-init-producer-id.ts'
import { DescribeAcls } from '../../../../src/protocol/api/29-describe-acls.ts'
import { CreateAcls } from '../../../../src/protocol/api/30-create-acls.ts'
import { DeleteAcls } from '../../../../src/protocol/api/31-delete-acls.ts'
import { errorName, NONE } from '../../../../src/protocol/errors.ts'
import type { Api, RequestIn, ResponseOut } from '../../../../src/protocol/schema.ts'
import { ACL_OPERATION_CODES, RESOURCE_TYPE_CODES } from '../../../../src/security/acl/acl.ts'
import { type AclOperation, CLUSTER_NAME, OPERATION_CODES, type ResourceType } from '../../../../src/security/authorizer.ts'
import { isUuid, ZERO_UUID } from '../../../../src/util/uuid.ts'
import { batchOf } from '../../../node/test-node.ts'
import type { Permission, Question, Things } from './questions.ts'

export interface Asker {
  ask<A extends Api>(api: A, version: number, body: RequestIn<A>): Promise<ResponseOut<A>>
}

export interface Clients {
  /** May do everything. */
  readonly administrator: Asker
  /** Connects from another address, by which ACLs tell the two apart. */
  readonly client: Asker
  /** Address of `client`, as ACLs name it. */
  readonly host: string
  readonly pause: () => Promise<void>
}

/** ACLs with which only clients at the address may do anything. While there is no ACL yet, the server must let everybody in. */
export function allowOnly(host: string): RequestIn<typeof CreateAcls> {
  return {
    creations: Object.values(RESOURCE_TYPE_CODES)
      .filter(type => type > 1)
      .map(type => acl(type, type === 4 ? CLUSTER_NAME : '*', 2, host)),
  }
}

const acl = (resourceType: number, resourceName: string, operation: number, host: string) => ({
  resourceType,
  resourceName,
  resourcePatternType: 3,
  principal: 'User:*',
  host,
  operation,
  permissionType: 3,
})

const filterFor = (host: string) => ({
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: host,
  operation: 1,
  permissionType: 1,
})

/** @returns a line for each question and each set of permissions */
export async function answersTo(questions: readonly Question[], clients: Clients): Promise<string[]> {
  const lines: string[] = []
  let number = 0
  for (const question of questions) {
    const things = await prepare(clients, ++number)
    lines.push(question.name)
    const described = question.needs.map(need => `DESCRIBE ${need.split(' ')[1]}` as Permission)
    for (const [name, permissions] of [
      ['nothing', []],
      ['DESCRIBE', described],
      [question.needs.join(', '), question.needs],
    ] as const) {
      await permit(clients, things, permissions)
      const answer = await clients.client.ask(question.api, question.version, question.request(things) as never)
      lines.push(`    ${name}: ${JSON.stringify(summaryOf(answer, things)) ?? 'an empty answer'}`)
    }
    await permit(clients, things, [])
  }
  return lines
}

/** Every question has a topic, a group and a transactional id of its own. */
async function prepare({ administrator, pause }: Clients, number: number): Promise<Things> {
  const [topic, group, transactionalId] = [`topic-${number}`, `group-${number}`, `transaction-${number}`]
  const created = await administrator.ask(CreateTopics, 7, {
    topics: [{ name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 10_000,
  })
  await until(pause, async () => {
    const topicData = [{ name: topic, partitionData: [{ index: 0, records: batchOf('a') }] }]
    const { responses } = await administrator.ask(Produce, 9, { acks: -1, timeoutMs: 10_000, topicData })
    return responses[0]!.partitionResponses[0]!.errorCode
  })
  for (const [keyType, key] of [group, transactionalId].entries())
    await until(
      pause,
      async () => (await administrator.ask(FindCoordinator, 4, { keyType, coordinatorKeys: [key] })).coordinators[0]!.errorCode,
    )
  await until(pause, async () => {
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }]
    const request = { groupId: group, generationIdOrMemberEpoch: -1, memberId: '', topics: [{ name: topic, partitions }] }
    return (await administrator.ask(OffsetCommit, 8, request)).topics[0]!.partitions[0]!.errorCode
  })
  let producer = { producerId: -1, producerEpoch: -1 }
  await until(pause, async () => {
    const { errorCode, producerId, producerEpoch } = await administrator.ask(InitProducerId, 4, {
      transactionalId,
      transactionTimeoutMs: 10_000,
    })
    producer = { producerId: Number(producerId), producerEpoch }
    return errorCode
  })
  return { topic, topicId: created.topics[0]!.topicId, absent: `absent-${number}`, group, transactionalId, producer }
}

/** Gives the client these permissions and no others, and waits until the broker knows. */
async function permit({ administrator, host, pause }: Clients, things: Things, permissions: readonly Permission[]): Promise<void> {
  await administrator.ask(DeleteAcls, 3, { filters: [filterFor(host)] })
  const creations = [...new Set(permissions)].map(permission => {
    const [operation, type] = permission.split(' ') as [AclOperation, ResourceType | 'ABSENT']
    const names = {
      TOPIC: things.topic,
      ABSENT: things.absent,
      GROUP: things.group,
      TRANSACTIONAL_ID: things.transactionalId,
      CLUSTER: CLUSTER_NAME,
    }
    return acl(RESOURCE_TYPE_CODES[type === 'ABSENT' ? 'TOPIC' : type], names[type], ACL_OPERATION_CODES[operation], host)
  })
  if (creations.length > 0) await administrator.ask(CreateAcls, 3, { creations })
  await until(pause, async () => {
    const { resources } = await administrator.ask(DescribeAcls, 3, filterFor(host))
    return resources.reduce((sum, { acls }) => sum + acls.length, 0) === creations.length ? NONE : -1
  })
}

async function until(pause: () => Promise<void>, attempt: () => Promise<number>): Promise<void> {
  let errorCode = -1
  for (let tries = 0; tries < 500; tries++) {
    errorCode = await attempt()
    if (errorCode === NONE) return
    await pause()
  }
  throw new Error(`the broker is not ready: ${errorName(errorCode)}`)
}

const NAMES = ['name', 'topic', 'groupId', 'group', 'transactionalId', 'key', 'resourceName', 'topicId']

/** The same configs and brokers stand in every answer that has them. */
const LEFT_OUT = ['configs', 'brokers', 'nodes', 'nodeEndpoints']

/** The parts of an answer that depend on permissions, with the same names for every question. The order of lists does not count. */
function summaryOf(value: unknown, things: Things): unknown {
  if (Array.isArray(value)) {
    const parts = value.map(each => summaryOf(each, things)).filter(each => each !== undefined)
    return parts.length === 0 ? undefined : parts.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1))
  }
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined
  const kept: Record<string, unknown> = {}
  for (const [key, part] of Object.entries(value)) {
    if (LEFT_OUT.includes(key)) continue
    const shown =
      typeof part === 'number' && /errorCode$/i.test(key)
        ? errorName(part)
        : typeof part === 'number' && /authorizedOperations$/i.test(key)
          ? operationsIn(part)
          : typeof part === 'string' && NAMES.includes(key)
            ? plainName(part, things)
            : summaryOf(part, things)
    if (shown !== undefined) kept[key] = shown
  }
  return Object.keys(kept).length === 0 ? undefined : kept
}

function operationsIn(bits: number): string | undefined {
  if (bits === -2147483648) return undefined
  return Object.entries(OPERATION_CODES)
    .filter(([, code]) => bits & (1 << code))
    .map(([name]) => name)
    .join(' ')
}

function plainName(name: string, { topicId }: Things): string | undefined {
  if (name === '' || name === ZERO_UUID) return undefined
  return name === topicId ? 'its id' : isUuid(name) ? 'a new id' : name.replace(/-\d+$/, '')
}
