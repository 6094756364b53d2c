// The router repeats a request whose response was lost. If the first attempt was committed, the controller refuses the second one, because
// its work is done. This table turns such a refusal into the success that the first attempt had.
// Example: topic `orders` exists when DeleteTopics arrives. The controller commits the deletion and dies. Its successor responds with
// UNKNOWN_TOPIC_OR_PARTITION, and the client gets NONE. If `orders` did not exist at the start, the client gets the error.
// - Two clients that request the same change during a failover may both succeed. CreateTopics is stricter, because its client takes a new
//   topic for its own: the controller recognizes the request by the topic's id (../decide/topics.ts).
// - The other operations without a row are idempotent, or their callers read the outcome from the metadata log.
// We differ from Kafka, whose clients get the error of the second attempt.
import {
  BROKER_ID_NOT_REGISTERED,
  DUPLICATE_VOTER,
  ELECTION_NOT_NEEDED,
  INVALID_PARTITIONS,
  NO_REASSIGNMENT_IN_PROGRESS,
  NONE,
  RESOURCE_NOT_FOUND,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
  VOTER_NOT_FOUND,
} from '../../protocol/errors.ts'
import type { Voter } from '../../raft/types.ts'
import { decideDeleteAcls } from '../decide/access/acls.ts'
import { decideAlterUserScramCredentials } from '../decide/access/scram-credentials.ts'
import { SUCCESS } from '../decide/decision.ts'
import { PREFERRED } from '../decide/elections.ts'
import { isMoving, originOf } from '../decide/moves.ts'
import type { RemoveVoterRequest } from '../decide/voter-changes.ts'
import { type MetadataImage, type PartitionImage, partitionOf } from '../image/image.ts'
import type { ControllerOperations, OperationName } from './operations.ts'

/** The metadata as the requesting node knows it. */
export interface KnownMetadata {
  readonly image: MetadataImage
  readonly voters: readonly Voter[]
}

/**
 * Called before the first attempt. It must read `before` at once, because the image changes.
 * @returns a function that corrects the response to a later attempt. `after` includes everything that this response depends on
 */
export type RepeatRule<Request, Response> = (
  request: Request,
  before: KnownMetadata,
) => (response: Response, after: KnownMetadata) => Response

type RuleOf<Call extends ControllerOperations[OperationName]> = RepeatRule<Parameters<Call>[0], Awaited<ReturnType<Call>>['response']>

export const REPEAT_RULES: { readonly [Name in OperationName]?: RuleOf<ControllerOperations[Name]> } = {
  deleteTopics({ topics, topicNames }, { image }) {
    const names = [...topicNames, ...topics.flatMap(({ name }) => name ?? [])]
    const byName = new Map(names.map(name => [name, image.topics.get(name)]))
    const byId = new Map(topics.map(({ topicId }) => [topicId, image.topicsById.get(topicId)]))
    return response => ({
      ...response,
      responses: response.responses.map(result => {
        if (result.errorCode !== UNKNOWN_TOPIC_OR_PARTITION && result.errorCode !== UNKNOWN_TOPIC_ID) return result
        const topic = byName.get(result.name ?? '') ?? byId.get(result.topicId ?? '')
        return topic === undefined ? result : { name: topic.name, topicId: topic.topicId, ...SUCCESS }
      }),
    })
  },

  createPartitions({ topics }, before) {
    const countIn = ({ image }: KnownMetadata, name: string) => image.topics.get(name)?.partitions.length ?? 0
    const wanted = new Map(topics.filter(({ name, count }) => countIn(before, name) < count).map(({ name, count }) => [name, count]))
    return (response, after) => ({
      ...response,
      results: response.results.map(result =>
        corrected(result, INVALID_PARTITIONS, countIn(after, result.name) === wanted.get(result.name)),
      ),
    })
  },

  electLeaders({ electionType, topicPartitions }, { image }) {
    const stateBefore = keepPartitions(image, topicPartitions?.map(({ topic }) => topic) ?? [])
    const wasNeeded = (state: PartitionImage | undefined) =>
      electionType === PREFERRED ? state?.leader !== state?.replicas[0] : state?.leader === -1
    return response => ({
      ...response,
      replicaElectionResults: response.replicaElectionResults.map(({ topic, partitionResult }) => ({
        topic,
        partitionResult: partitionResult.map(result =>
          corrected(result, ELECTION_NOT_NEEDED, wasNeeded(stateBefore(topic, result.partitionId))),
        ),
      })),
    })
  },

  alterPartitionReassignments({ topics }, { image }) {
    const names = topics.map(({ name }) => name)
    const stateBefore = keepPartitions(image, names)
    // A move that has finished meanwhile was not cancelled.
    const isCancelled = (after: KnownMetadata, topic: string, partition: number) => {
      const state = stateBefore(topic, partition)
      return (
        state !== undefined && isMoving(state) && originOf(state).join() === partitionOf(after.image, topic, partition)?.replicas.join()
      )
    }
    return (response, after) => ({
      ...response,
      responses: response.responses.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(result =>
          corrected(result, NO_REASSIGNMENT_IN_PROGRESS, isCancelled(after, name, result.partitionIndex)),
        ),
      })),
    })
  },

  deleteAcls(request, { image }) {
    const acls = new Map(image.acls)
    return response => {
      const first = decideDeleteAcls({ ...image, acls }, request).response.filterResults
      const filterResults = response.filterResults.map((result, i) =>
        result.errorCode === NONE && result.matchingAcls.length === 0 ? { ...result, matchingAcls: first[i]!.matchingAcls } : result,
      )
      return { ...response, filterResults }
    }
  },

  alterUserScramCredentials({ deletions }, { image }) {
    const { results } = decideAlterUserScramCredentials(image, { deletions, upsertions: [] }).response
    const existing = new Set(results.filter(({ errorCode }) => errorCode === NONE).map(({ user }) => user))
    return response => ({
      ...response,
      results: response.results.map(result => corrected(result, RESOURCE_NOT_FOUND, existing.has(result.user))),
    })
  },

  unregisterBroker({ brokerId }, { image }) {
    const wasRegistered = image.brokers.has(brokerId)
    return response => corrected(response, BROKER_ID_NOT_REGISTERED, wasRegistered)
  },

  addVoter(request, before) {
    const wasVoter = votes(before, request)
    return (response, after) => corrected(response, DUPLICATE_VOTER, !wasVoter && votes(after, request))
  },

  removeVoter(request, before) {
    const wasVoter = votes(before, request)
    return response => corrected(response, VOTER_NOT_FOUND, wasVoter)
  },
}

/** @param doneCode  the error with which the controller refuses work that is already done */
function corrected<Result extends { readonly errorCode?: number | undefined }>(
  result: Result,
  doneCode: number,
  isDoneMeanwhile: boolean,
): Result {
  return result.errorCode === doneCode && isDoneMeanwhile ? { ...result, ...SUCCESS } : result
}

/** @returns a lookup of the partitions of these topics as they are now */
function keepPartitions(image: MetadataImage, topics: readonly string[]): (topic: string, partition: number) => PartitionImage | undefined {
  const kept = new Map([...new Set(topics)].map(name => [name, image.topics.get(name)?.partitions.slice()]))
  return (topic, partition) => kept.get(topic)?.[partition]
}

function votes({ voters }: KnownMetadata, { voterId, voterDirectoryId }: RemoveVoterRequest): boolean {
  return voters.some(({ nodeId, directoryId }) => nodeId === voterId && directoryId === voterDirectoryId)
}
