// AlterPartitionReassignments and ListPartitionReassignments for the admin client. Facts: KIP-455, KIP-860.

import type { Connection } from '../../net/kafka/connection.ts'
import { AlterPartitionReassignments } from '../../protocol/api/45-alter-partition-reassignments.ts'
import { ListPartitionReassignments } from '../../protocol/api/46-list-partition-reassignments.ts'
import { INVALID_REQUEST, type KafkaError, NONE } from '../../protocol/errors.ts'
import { ANSWER_MARGIN_MS, refusal } from '../engine.ts'
import type { Arguments } from './arguments.ts'
import { type AdminCall, askController } from './call.ts'

/** New replicas for one partition. */
export interface Reassignment {
  readonly topic: string
  readonly partition: number
  /** Broker ids of the new replicas, the preferred leader first; null cancels a reassignment that is under way. */
  readonly replicas: readonly number[] | null
}

/** Result for one partition. */
export interface ReassignmentResult {
  readonly topic: string
  readonly partition: number
  /** Why the reassignment was refused; undefined if it has begun or nothing needs to move. */
  readonly error: KafkaError | undefined
}

/** A partition that is being moved. */
export interface OngoingReassignment {
  readonly topic: string
  readonly partition: number
  /** Broker ids of all current replicas. It includes the ones being added and the ones being removed; the latter stand last. */
  readonly replicas: readonly number[]
  /** Broker ids of the replicas that are being added. */
  readonly addingReplicas: readonly number[]
  /** Broker ids of the replicas that will be removed when the move is finished. */
  readonly removingReplicas: readonly number[]
}

export function alterPartitionReassignments(
  call: AdminCall,
  { reassignments }: Arguments<'alterPartitionReassignments'>,
): Promise<ReassignmentResult[]> {
  return askController(call, (connection, ask) => askToReassign(connection, reassignments, ask))
}

export function listPartitionReassignments(call: AdminCall): Promise<OngoingReassignment[]> {
  return askController(call, askForReassignments)
}

interface AskOptions {
  readonly timeoutMs: number
}

/** Sends AlterPartitionReassignments; returns one result for each partition, in the order given. */
async function askToReassign(
  connection: Connection,
  reassignments: readonly Reassignment[],
  { timeoutMs }: AskOptions,
): Promise<ReassignmentResult[]> {
  const topics = new Map<string, { partitionIndex: number; replicas: readonly number[] | null }[]>()
  for (const { topic, partition: partitionIndex, replicas } of reassignments)
    topics.set(topic, [...(topics.get(topic) ?? []), { partitionIndex, replicas }])
  const request = { timeoutMs, topics: [...topics].map(([name, partitions]) => ({ name, partitions })) }
  const answer = await connection.request(AlterPartitionReassignments, request, { timeoutMs: timeoutMs + ANSWER_MARGIN_MS })
  if (answer.errorCode !== NONE) throw refusal(answer.errorCode, 'the reassignment', answer.errorMessage)
  const found = new Map(
    answer.responses.flatMap(({ name, partitions }) => partitions.map(each => [`${name}-${each.partitionIndex}`, each])),
  )
  return reassignments.map(({ topic, partition }) => {
    const name = `${topic}-${partition}`
    const { errorCode, errorMessage } = found.get(name) ?? {
      errorCode: INVALID_REQUEST,
      errorMessage: "the broker's response does not include it",
    }
    return { topic, partition, error: errorCode === NONE ? undefined : refusal(errorCode, name, errorMessage).about({ topic, partition }) }
  })
}

/** Lists all partitions that are being moved. */
async function askForReassignments(connection: Connection, { timeoutMs }: AskOptions): Promise<OngoingReassignment[]> {
  const answer = await connection.request(
    ListPartitionReassignments,
    { timeoutMs, topics: null },
    { timeoutMs: timeoutMs + ANSWER_MARGIN_MS },
  )
  if (answer.errorCode !== NONE) throw refusal(answer.errorCode, 'the reassignments', answer.errorMessage)
  return answer.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, ...sets }) => ({ topic, partition, ...sets })),
  )
}
