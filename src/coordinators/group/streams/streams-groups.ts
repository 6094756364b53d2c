// The requests to the streams groups of one partition of __consumer_offsets, and the facts that members pass to each other by the
// coordinator, which are not in the log. A core: no I/O, no clock. Facts: KIP-1071; Kafka's GroupMetadataManager, StreamsGroup.
import { GROUP_ID_NOT_FOUND, INVALID_REQUEST, STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED } from '../../../protocol/errors.ts'
import type { Instant } from '../../runtime/shard.ts'
import { type Decision, HeldGroups } from '../assigned/held-groups.ts'
import { identify } from '../assigned/members.ts'
import type { Refusal, Topics } from '../assigned/types.ts'
import type { MemberMemory } from '../member-memory.ts'
import { type DescribedStreamsGroup, describeStreamsGroup, partitionsByEndpoint } from './describe.ts'
import {
  STREAMS_RULES,
  type StreamsGroup,
  type StreamsKind,
  type StreamsRecord,
  type StreamsResponse,
  type StreamsSettings,
  topologyBytes,
} from './group.ts'
import {
  answerToStreamsLeave,
  decideStreamsHeartbeat,
  ownedBy,
  refusedStreamsHeartbeat,
  type StreamsDecision,
  type StreamsHeartbeat,
} from './heartbeat.ts'
import { type InternalTopic, type ResolvedTopology, resolveTopology, STATUS } from './topology.ts'
import { type SentDescription, TopologyDescriptions } from './topology-descriptions.ts'

/** The parts of the cluster on which streams groups depend. */
export interface StreamsWorld {
  readonly topics: () => Topics
  readonly streamsSettingsOf: (groupId: string) => StreamsSettings
}

/** The answer to a heartbeat, and the internal topics that have to be created. */
export interface StreamsReply {
  readonly answer: StreamsResponse
  readonly missing: readonly InternalTopic[]
}

/** State of a group that a new coordinator does not know. */
interface Passing {
  /** When the first members get tasks. As `Instant.now`. */
  delayedUntil: number
  /** Rises when a member with an address gets other tasks. Members that know an older one get the tasks of all. */
  endpointEpoch: number
  /** The member that wants all others to stop, too. */
  shutdownBy: string | undefined
  resolved: { readonly version: number; readonly topology: ResolvedTopology } | undefined
}

const NEW: Passing = { delayedUntil: 0, endpointEpoch: 0, shutdownBy: undefined, resolved: undefined }

export class StreamsGroups {
  /** Its records are applied by `apply`, and it is emptied by `clear`, both of this class. */
  readonly held: HeldGroups<StreamsKind>
  readonly #world: StreamsWorld
  readonly #passing = new Map<string, Passing>()
  readonly #descriptions: TopologyDescriptions

  constructor(world: StreamsWorld, memory: MemberMemory) {
    this.held = new HeldGroups({ rules: STREAMS_RULES, memory, topics: world.topics, settingsOf: world.streamsSettingsOf })
    this.#world = world
    this.#descriptions = new TopologyDescriptions(memory)
  }

  /** @param at  undefined while the log is loaded */
  apply(record: StreamsRecord, at?: Instant): void {
    const { groupId } = record
    const wasEmpty = (this.held.get(groupId)?.members.size ?? 0) === 0
    this.held.apply(record, at)
    const group = this.held.get(groupId)
    if (group === undefined) this.#descriptions.forget(groupId)
    if (group === undefined || group.members.size === 0) this.#passing.delete(groupId)
    else if (wasEmpty && at !== undefined)
      this.#passing.set(groupId, { ...NEW, delayedUntil: at.now + this.#world.streamsSettingsOf(groupId).initialDelayMs })
  }

  clear(): void {
    this.held.clear()
    this.#passing.clear()
    this.#descriptions.clear()
  }

  /** A member joins, stays or leaves. */
  heartbeat(heartbeat: StreamsHeartbeat, at: Instant): Decision<StreamsKind, StreamsReply> | Refusal {
    const { body } = heartbeat
    const { groupId, memberId, shutdownApplication } = body
    const present = this.held.get(groupId)
    const isEmpty = (present?.members.size ?? 0) === 0
    const passing = this.#passing.get(groupId) ?? { ...NEW }
    if (!isEmpty) this.#passing.set(groupId, passing)
    if (body.memberEpoch < 0) {
      if (shutdownApplication) passing.shutdownBy ??= memberId
      return this.held.leave(body, { answer: answerToStreamsLeave(body), missing: [] }, at)
    }
    const owned = ownedBy(body)
    const topicsBytes = present?.topology === undefined ? topologyBytes(body.topology) : 0
    const admission = this.held.admit(body, { owned, topicsBytes }, at)
    if ('errorCode' in admission) return admission
    const { group, situation } = admission
    const { topics, settings } = situation
    const isWaiting = isEmpty ? settings.initialDelayMs > 0 : at.now < passing.delayedUntil
    const known = passing.resolved?.version === topics.version ? passing.resolved.topology : undefined
    const decision = decideStreamsHeartbeat(admission, heartbeat, { resolved: known, isWaiting, owned })
    if ('errorCode' in decision) return decision
    const { records, member, resolved } = decision
    this.held.accepted(admission, records, at)
    // If the epoch rises, the next heartbeat compares again: the log may refuse the record.
    if (!records.some(({ type }) => type === 'epoch')) passing.resolved = { version: topics.version, topology: resolved }
    if (shutdownApplication) passing.shutdownBy ??= memberId
    const answer = this.#withPassedFacts(group, decision, { passing, heartbeat, topics })
    // While topics are missing, this answer may never be sent (src/broker/api/88-streams-group-heartbeat.ts).
    const isCurrent = member.facts.topologyEpoch === (group.topology?.epoch ?? member.facts.topologyEpoch)
    const mayAsk = heartbeat.apiVersion >= 1 && isCurrent && resolved.missing.length === 0
    const topologyDescriptionRequired = mayAsk && this.#descriptions.ask(groupId, at.now)
    return { records, answer: { answer: { ...answer, topologyDescriptionRequired }, missing: resolved.missing } }
  }

  /** Adds the facts that members pass to each other. */
  #withPassedFacts(
    { groupId, topology: present }: StreamsGroup,
    { answer, member, members, isMoved }: StreamsDecision,
    o: { readonly passing: Passing; readonly heartbeat: StreamsHeartbeat; readonly topics: Topics },
  ): StreamsResponse {
    const { passing, heartbeat, topics } = o
    const { shutdownBy } = passing
    const topology = present ?? heartbeat.body.topology
    if (isMoved) passing.endpointEpoch++
    const isOutdated = passing.endpointEpoch !== heartbeat.body.endpointInformationEpoch && topology !== null
    const statusDetail = `Member ${shutdownBy} had a fatal error, and all members of the application must stop.`
    return {
      ...answer,
      status: [...(answer.status ?? []), ...(shutdownBy === undefined ? [] : [{ statusCode: STATUS.shutdownApplication, statusDetail }])],
      // The first member of a group gets everything again, because the epoch counts from its second heartbeat on.
      endpointInformationEpoch: this.#passing.has(groupId) ? passing.endpointEpoch : 0,
      partitionsByUserEndpoint: isOutdated
        ? partitionsByEndpoint(new Map(members).set(member.memberId, member).values(), topology, topics)
        : null,
    }
  }

  /** A member sends the description of its topology. Undefined: it is kept. */
  keepDescription({ groupId, memberId, topologyEpoch, topologyDescription }: SentDescription): Refusal | undefined {
    const group = this.held.get(groupId)
    if (group === undefined) return { errorCode: GROUP_ID_NOT_FOUND, errorMessage: `Group ${groupId} not found.` }
    const member = identify(group, { memberId })
    if ('errorCode' in member) return member
    const present = group.topology?.epoch
    if (topologyEpoch !== present)
      return { errorCode: INVALID_REQUEST, errorMessage: `The group has topology epoch ${present}, not ${topologyEpoch}.` }
    if (this.#descriptions.keep(groupId, topologyDescription)) return undefined
    return {
      errorCode: STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED,
      errorMessage: 'The broker has no memory left for the topology description.',
    }
  }

  /** Undefined: there is no such group. @param isComplete  with the description of the topology, if there is one */
  describe(groupId: string, isComplete = false): DescribedStreamsGroup | undefined {
    const group = this.held.get(groupId)
    if (group === undefined) return undefined
    const resolved = group.topology && resolveTopology(group.topology, this.#world.topics())
    const isReady = resolved !== undefined && !('errorCode' in resolved) && resolved.trouble === undefined
    const description = isComplete ? this.#descriptions.get(groupId) : null
    return describeStreamsGroup(group, { resolved: isReady ? resolved : undefined, description })
  }
}

export function refusedStreamsReply(refusal: Refusal): StreamsReply {
  return { answer: refusedStreamsHeartbeat(refusal), missing: [] }
}
