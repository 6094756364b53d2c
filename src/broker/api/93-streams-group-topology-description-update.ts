// StreamsGroupTopologyDescriptionUpdate: a member of a streams group sends the description of its topology, because the response to a
// heartbeat (88) has asked for it. Administrators read it with StreamsGroupDescribe (89). KIP-1331. We differ from Kafka: no plugin is
// needed.
import type { Refusal } from '../../coordinators/group/assigned/types.ts'
import type { TopologyDescription } from '../../coordinators/group/streams/topology-descriptions.ts'
import { StreamsGroupTopologyDescriptionUpdate } from '../../protocol/api/93-streams-group-topology-description-update.ts'
import { errorMessage, GROUP_AUTHORIZATION_FAILED, INVALID_REQUEST, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { handler } from '../handler.ts'

const NODE_TYPE = { source: 1, processor: 2, sink: 3 } as const

export const streamsGroupTopologyDescriptionUpdate = handler(StreamsGroupTopologyDescriptionUpdate, {
  async handle({ groups }, body, context) {
    if (!groups.allowsStreamsGroups) return refused(UNSUPPORTED_VERSION)
    if (!context.may('READ', 'GROUP', body.groupId)) return refused(GROUP_AUTHORIZATION_FAILED)
    const problem = problemOf(body)
    if (problem !== undefined) return refused(INVALID_REQUEST, problem)
    const refusal = await groups.ask<Refusal | undefined>(body.groupId, {
      decide: (shard, request) => shard.describeTopology({ request, body }),
      refused,
    })
    return refusal ?? {}
  },
  failed: (_request, refusal) => refusal,
})

function refused(errorCode: number, message = errorMessage(errorCode)): Refusal {
  return { errorCode, errorMessage: message }
}

function problemOf(o: { readonly groupId: string; readonly memberId: string; readonly topologyDescription: TopologyDescription }) {
  const { subtopologies, globalStores } = o.topologyDescription
  if (o.memberId.trim() === '') return "MemberId can't be empty."
  if (o.groupId.trim() === '') return "GroupId can't be empty."
  const types = new Set<number>(Object.values(NODE_TYPE))
  const odd = subtopologies.flatMap(({ nodes }) => nodes).find(({ nodeType }) => !types.has(nodeType))
  if (odd !== undefined) return `Topology node ${odd.name} has the unknown type ${odd.nodeType}.`
  const isComplete = globalStores.every(
    ({ source, processor }) => source.nodeType === NODE_TYPE.source && processor.nodeType === NODE_TYPE.processor,
  )
  return isComplete ? undefined : 'A global store must consist of a source and a processor.'
}
