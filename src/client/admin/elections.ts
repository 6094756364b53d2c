// ElectLeaders for the admin client. Facts: KIP-183, KIP-460. Brokers that only know version 0 elect preferred leaders only.

import type { Connection } from '../../net/kafka/connection.ts'
import { ElectLeaders } from '../../protocol/api/43-elect-leaders.ts'
import { byTopic } from '../../protocol/assignment/topic-partition.ts'
import { ELECTION_NOT_NEEDED, KafkaError, NONE, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { ANSWER_MARGIN_MS, refusal } from '../engine.ts'
import type { Arguments } from './arguments.ts'
import { type AdminCall, askController } from './call.ts'

/**
 * `preferred`: the first replica in each partition's list becomes leader again.
 * `unclean`: if no in-sync replica is alive, another live replica becomes leader, and acknowledged records that it does not have are lost.
 */
export type ElectionType = 'preferred' | 'unclean'

/** Result of an election for one partition. */
export interface Election {
  readonly topic: string
  readonly partition: number
  /** True if a new leader was elected; false if it was not needed or failed, see `error`. */
  readonly elected: boolean
  /** Why no leader was elected; undefined if the partition now has the wanted leader. */
  readonly error: KafkaError | undefined
}

const FIRST_VERSION_WITH_TYPE = 1

export function electLeaders(call: AdminCall, { type, partitions }: Arguments<'electLeaders'>): Promise<Election[]> {
  return askController(call, (connection, ask) => askForElection(connection, { type, partitions, ...ask }))
}

/**
 * Sends ElectLeaders.
 * @param o.partitions  null: all partitions of the cluster
 */
async function askForElection(
  connection: Connection,
  o: {
    readonly type: ElectionType
    readonly partitions: readonly { readonly topic: string; readonly partition: number }[] | null
    readonly timeoutMs: number
  },
): Promise<Election[]> {
  if (o.type === 'unclean' && (connection.versionOf(ElectLeaders) ?? 0) < FIRST_VERSION_WITH_TYPE)
    throw new KafkaError(UNSUPPORTED_VERSION, 'the broker does not support unclean elections on request')
  const request = {
    electionType: o.type === 'unclean' ? 1 : 0,
    topicPartitions: o.partitions && byTopic(o.partitions),
    timeoutMs: o.timeoutMs,
  }
  const answer = await connection.request(ElectLeaders, request, { timeoutMs: o.timeoutMs + ANSWER_MARGIN_MS })
  if (answer.errorCode !== NONE && answer.replicaElectionResults.length === 0) throw refusal(answer.errorCode, 'the election', null)
  return answer.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult.map(({ partitionId, errorCode, errorMessage }) => ({
      topic,
      partition: partitionId,
      elected: errorCode === NONE,
      error:
        errorCode === NONE || errorCode === ELECTION_NOT_NEEDED
          ? undefined
          : refusal(errorCode, `${topic}-${partitionId}`, errorMessage).about({ topic, partition: partitionId }),
    })),
  )
}
