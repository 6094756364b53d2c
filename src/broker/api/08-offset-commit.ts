// OffsetCommit: stores the offsets up to which a group has read its partitions. KIP-345, KIP-320 (leader epochs), KIP-848 (v9:
// GROUP_ID_NOT_FOUND; v10: topic ids).
// - a group that does not exist, or is empty, takes commits without a generation ("simple" consumers, the admin client)
// - unknown or forbidden topics, unknown partitions and too long metadata are errors of single partitions; all other errors concern the
//   whole commit
// - the response waits until the commit is on disk

import { type CommitResponse, refusedCommit, refusedIds } from '../../coordinators/group/commits.ts'
import { allExist, joinTopics, nameTopics, splitByExistence } from '../../coordinators/group/existing-partitions.ts'
import { OffsetCommit } from '../../protocol/api/08-offset-commit.ts'
import { GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION } from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

type Request = RequestOf<typeof OffsetCommit>

const FIRST_VERSION_WITH_IDS = 10

export const offsetCommit = handler(OffsetCommit, {
  handle(broker, request, context) {
    if (!context.may('READ', 'GROUP', request.groupId)) return refusedCommit(request, GROUP_AUTHORIZATION_FAILED)
    return context.version < FIRST_VERSION_WITH_IDS ? commitByNames(broker, request, context) : commitByIds(broker, request, context)
  },
  failed: (request, { errorCode }) => refusedCommit(request, errorCode),
})

async function commitByIds(broker: Broker, request: Request, context: RequestContext): Promise<CommitResponse> {
  const { named, unknown } = nameTopics(broker.image, request.topics)
  const refusals = refusedIds(unknown)
  if (named.length === 0) return { topics: refusals }
  const { topics } = await commitByNames(broker, { ...request, topics: named }, context)
  return { topics: [...topics, ...refusals] }
}

function commitByNames(broker: Broker, request: Request, context: RequestContext): CommitResponse | Promise<CommitResponse> {
  const mayCommitAll = request.topics.every(({ name }) => context.may('READ', 'TOPIC', name))
  if (mayCommitAll && allExist(broker.image, request.topics)) return commit(broker, request, context.version)
  return commitSome(broker, request, context)
}

/** @param body  names only partitions that exist and that the client may read */
function commit(broker: Broker, body: Request, apiVersion: number): CommitResponse | Promise<CommitResponse> {
  return broker.groups.ask<CommitResponse>(body.groupId, {
    decide: (shard, request, at) =>
      shard.commit({ request, apiVersion, body, topicIdOf: name => broker.image.topics.get(name)?.topicId }, at),
    sharesBatch: true,
    refused: errorCode => refusedCommit(body, errorCode),
  })
}

async function commitSome(broker: Broker, request: Request, context: RequestContext): Promise<CommitResponse> {
  const mayCommit = ({ name }: Request['topics'][number]) => context.may('READ', 'TOPIC', name)
  const forbidden = request.topics.filter(topic => !mayCommit(topic))
  const { known, unknown } = splitByExistence(broker.image, request.topics.filter(mayCommit))
  const refusals = [
    ...refusedCommit({ topics: forbidden }, TOPIC_AUTHORIZATION_FAILED).topics,
    ...refusedCommit({ topics: unknown }, UNKNOWN_TOPIC_OR_PARTITION).topics,
  ]
  if (known.length === 0) return { topics: refusals }
  const response = await commit(broker, { ...request, topics: known }, context.version)
  return { topics: joinTopics(refusals, response.topics) }
}
