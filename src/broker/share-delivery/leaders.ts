// Builds the current-leader hints in share responses, for partitions that this broker does not lead.
import { FENCED_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER } from '../../protocol/errors.ts'
import type { Broker, BrokerEndpoint } from '../broker.ts'
import type { ShareTarget } from './share-sessions.ts'

interface Leader {
  readonly leaderId: number
  readonly leaderEpoch: number
}

const NO_LEADER_HINT: Leader = { leaderId: 0, leaderEpoch: 0 }

export function leadersElsewhere(broker: Broker, listenerName: string) {
  const ids = new Set<number>()
  return {
    /** Returns the partition's current leader if `errorCode` is a leadership error, and remembers that leader for `endpoints`. */
    note({ topicId, partition }: ShareTarget, errorCode: number): Leader {
      if (errorCode !== NOT_LEADER_OR_FOLLOWER && errorCode !== FENCED_LEADER_EPOCH) return NO_LEADER_HINT
      const state = broker.image.topicsById.get(topicId)?.partitions[partition]
      if (state === undefined) return NO_LEADER_HINT
      if (state.leader >= 0) ids.add(state.leader)
      return { leaderId: state.leader, leaderEpoch: state.leaderEpoch }
    },
    endpoints: (): readonly BrokerEndpoint[] => broker.endpointsOf(ids, listenerName),
  }
}
