// AddRaftVoter (80) and RemoveRaftVoter (81):
// converts the requests to changes of the quorum's voters (src/raft/core/membership.ts), and refusals to error messages.
// Facts: KIP-853, org.apache.kafka.raft.internals.AddVoterHandler, RemoveVoterHandler.
// Difference from Kafka: a new voter is reached at the address with which it registered as a broker.
// The listeners in the request are used only if there is no such address. Without them, the address that this node knows is used.
import type { NodeAddress } from '../../config/config.ts'
import type { AddRaftVoter } from '../../protocol/api/80-add-raft-voter.ts'
import type { RemoveRaftVoter } from '../../protocol/api/81-remove-raft-voter.ts'
import { DUPLICATE_VOTER, INCONSISTENT_CLUSTER_ID, INVALID_REQUEST, REQUEST_TIMED_OUT, VOTER_NOT_FOUND } from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import type { ChangeRefusal, VoterChange } from '../../raft/core/membership.ts'
import type { MetadataImage } from '../image/image.ts'
import { type ApiError, apiError } from './decision.ts'

export type AddVoterRequest = RequestOf<typeof AddRaftVoter>
export type RemoveVoterRequest = RequestOf<typeof RemoveRaftVoter>

export interface KnownAddresses {
  /** The internal listener of a node, as the configuration or other nodes have told it. */
  readonly addressOf: (nodeId: number) => NodeAddress | undefined
}

/** Converts a request to add a voter. The quorum decides later whether the change is possible. */
export function additionOf(image: MetadataImage, request: AddVoterRequest, { addressOf }: KnownAddresses): VoterChange | ApiError {
  const { voterId: nodeId, voterDirectoryId: directoryId, listeners } = request
  if (isOther(image, request)) return otherCluster(image)
  const address = image.brokers.get(nodeId)?.internalListener ?? listeners[0] ?? addressOf(nodeId)
  if (address === undefined)
    return apiError(
      INVALID_REQUEST,
      `The internal address of node ${nodeId} is unknown: it is not a broker, and the request has no listener. ` +
        'Add the node to controller.quorum.voters on the other controllers, and restart them one by one.',
    )
  return { type: 'add', voter: { nodeId, directoryId, address: { host: address.host, port: address.port } } }
}

export function removalOf(image: MetadataImage, request: RemoveVoterRequest): VoterChange | ApiError {
  if (isOther(image, request)) return otherCluster(image)
  return { type: 'remove', voter: { nodeId: request.voterId, directoryId: request.voterDirectoryId } }
}

/** Returns the error for a refused change. Undefined if the cause passes by itself, so that the next leader can be asked. */
export function refusalOfChange({ voter }: VoterChange, refusal: ChangeRefusal): ApiError | undefined {
  const { nodeId, directoryId } = voter
  switch (refusal.why) {
    case 'notLeading':
    case 'leads':
      return undefined
    case 'underWay':
      return apiError(REQUEST_TIMED_OUT, 'The previous voter change is not committed yet: try again in a moment.')
    case 'alreadyVotes':
      return refusal.directoryId === directoryId
        ? apiError(DUPLICATE_VOTER, `Node ${nodeId} is already a voter.`)
        : apiError(
            DUPLICATE_VOTER,
            `Node ${nodeId} is still a voter with its old directory id ${refusal.directoryId}: remove that voter first.`,
          )
    case 'unknownVoter':
      return apiError(VOTER_NOT_FOUND, `Node ${nodeId} with directory id ${directoryId} is not a voter.`)
    case 'noObserver':
      return refusal.directoryId === undefined
        ? apiError(INVALID_REQUEST, `Node ${nodeId} is not replicating the metadata log: start it as a node of this cluster first.`)
        : apiError(
            INVALID_REQUEST,
            `Node ${nodeId} has directory id ${refusal.directoryId}, not ${directoryId}: use its current directory id.`,
          )
    case 'behind':
      return apiError(
        REQUEST_TIMED_OUT,
        `Node ${nodeId} is ${refusal.entries} entries behind in the metadata log: try again when it has caught up.`,
      )
    case 'lastVoter':
      return apiError(INVALID_REQUEST, `Node ${nodeId} is the only voter: add another first.`)
    case 'noMajority':
      return apiError(
        INVALID_REQUEST,
        `This change would leave the quorum without a majority: it needs ${refusal.needed} running voters, and there is no response ` +
          `from ${refusal.silent.length === 1 ? 'node' : 'nodes'} ${refusal.silent.join(', ')}. ` +
          `Start ${refusal.silent.length === 1 ? 'it' : 'them'}, or first remove the voters that are permanently lost.`,
      )
    case 'stalled': {
      const [noun, verb, owner] = refusal.nodeIds.length === 1 ? ['node', 'does', 'its'] : ['nodes', 'do', 'their']
      // Clients would retry after REQUEST_TIMED_OUT, and in the end report their own timeout instead of this cause.
      return apiError(
        INVALID_REQUEST,
        `This change would make the quorum depend on ${noun} ${refusal.nodeIds.join(', ')}, which ${verb} not acknowledge new entries of ` +
          `the metadata log. Check ${owner} disk and network, and try again.`,
      )
    }
  }
}

function isOther({ clusterId }: MetadataImage, request: { readonly clusterId: string | null }): boolean {
  return request.clusterId !== null && request.clusterId !== clusterId
}

function otherCluster({ clusterId }: MetadataImage): ApiError {
  return apiError(INCONSISTENT_CLUSTER_ID, `The request is for another cluster. This is cluster ${clusterId}.`)
}
