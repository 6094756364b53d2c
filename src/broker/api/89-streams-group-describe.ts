// StreamsGroupDescribe: state, topology and members of streams groups. KIP-1071. A group is shown only to clients that may describe all
// topics of the application.
// - v1: also the description of the topology, if a member has sent it (API key 93), and the name of the assignor
import type { DescribedStreamsGroup } from '../../coordinators/group/streams/describe.ts'
import { StreamsGroupDescribe } from '../../protocol/api/89-streams-group-describe.ts'
import { GROUP_AUTHORIZATION_FAILED, GROUP_ID_NOT_FOUND, INVALID_GROUP_ID, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { describeEach, groupWithError, unlessHidden } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

export const streamsGroupDescribe = handler(StreamsGroupDescribe, {
  handle: (broker, request, context) =>
    describeEach(request, context, groupId =>
      describe(broker, { groupId, isComplete: request.includeTopologyDescription === true }, context),
    ),
  failed: ({ groupIds }, { errorCode, errorMessage }) => ({
    groups: groupIds.map(groupId => refused(groupId, errorCode, errorMessage)),
  }),
})

const NOTHING = { topology: null, assignorName: null }

function refused(...reason: Parameters<typeof groupWithError>): DescribedStreamsGroup {
  return { ...groupWithError(...reason), ...NOTHING }
}

interface Query {
  readonly groupId: string
  /** True if the client requested the topology description. */
  readonly isComplete: boolean
}

function describe({ groups }: Broker, { groupId, isComplete }: Query, context: RequestContext): DescribedStreamsGroup {
  if (!groups.allowsStreamsGroups) return refused(groupId, UNSUPPORTED_VERSION)
  if (!context.may('DESCRIBE', 'GROUP', groupId)) return refused(groupId, GROUP_AUTHORIZATION_FAILED)
  if (groupId === '') return refused(groupId, INVALID_GROUP_ID)
  const group = groups.read<DescribedStreamsGroup>(groupId, {
    read: shard => {
      const problem = shard.has(groupId) ? 'is not a streams group' : 'not found'
      return shard.assigned.streams.describe(groupId, isComplete) ?? refused(groupId, GROUP_ID_NOT_FOUND, `Group ${groupId} ${problem}.`)
    },
    refused: errorCode => refused(groupId, errorCode),
  })
  const nodes = [
    ...(group.topologyDescription?.subtopologies ?? []).flatMap(each => each.nodes),
    ...(group.topologyDescription?.globalStores ?? []).map(({ source }) => source),
  ]
  const described = nodes.flatMap(({ sourceTopics, sinkTopic }) => [...sourceTopics, ...(sinkTopic ? [sinkTopic] : [])])
  const topicNames = (group.topology?.subtopologies ?? []).flatMap(each => [
    ...each.sourceTopics,
    ...each.repartitionSinkTopics,
    ...[...each.repartitionSourceTopics, ...each.stateChangelogTopics].map(({ name }) => name),
  ])
  return { ...NOTHING, ...unlessHidden(group, [...topicNames, ...described], context) }
}
