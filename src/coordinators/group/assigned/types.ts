// The data that consumer groups, share groups and streams groups have in common. Facts: KIP-848, KIP-1251 (assignment epochs); Kafka's
// ModernGroup, ModernGroupMember, MemberState.
import type { Uuid } from '../../../util/uuid.ts'
import type { KindName } from './kinds.ts'

/** The types that a kind of groups has of its own. */
export interface Kind {
  readonly name: KindName
  /** The parts of a group beyond those of `Group`. */
  readonly state: object
  readonly facts: MemberFacts
  readonly current: CurrentAssignment | ImmediateAssignment
  /** The values of the records `epoch` and `topics`. */
  readonly epoch: GroupEpoch
  readonly topics: object
  readonly settings: AssignedSettings
}

/** A kind in which a partition has one owner, so that members go to their targets step by step. */
export interface ReconcilingKind extends Kind {
  readonly current: CurrentAssignment
}

// ------------------------------------------------------------------------------------------------------------------------------ the group

/** Only records change a group, so the log alone determines it. */
export type Group<K extends Kind> = K['state'] & {
  readonly kind: K['name']
  readonly groupId: string
  /** Raised when members, subscriptions or topics change. */
  epoch: number
  /** Hash of the topics that the group reads, with their partition counts. */
  metadataHash: bigint
  /** The group epoch for which `targets` was made; below `epoch`: a new target assignment is due. */
  targetEpoch: number
  /** Milliseconds since 1970; 0: there was none yet. */
  targetAtMs: number
  /** By member id. */
  readonly targets: Map<string, Partitions>
  readonly members: Map<string, Member<K>>
  /** Member ids by the instance ids of static members. */
  readonly instances: Map<string, string>
}

export interface GroupEpoch {
  readonly epoch: number
  readonly metadataHash: bigint
}

/** Kafka's names, as they stand in ListGroups and in the descriptions of groups. */
export type AssignedState = 'Empty' | 'NotReady' | 'Assigning' | 'Reconciling' | 'Stable'

/** The settings of one group. */
export interface AssignedSettings {
  readonly sessionTimeoutMs: number
  /** As configured. The coordinator may name a shorter one (../pace.ts). */
  readonly heartbeatIntervalMs: number
  /** The shortest time between two target assignments. */
  readonly assignmentIntervalMs: number
  /** The most members. */
  readonly maxSize: number
}

// ----------------------------------------------------------------------------------------------------------------------------- the member

export interface Member<K extends Kind> {
  readonly memberId: string
  readonly facts: K['facts']
  readonly current: K['current']
}

export interface Client {
  readonly clientId: string
  /** In Kafka's form: "/127.0.0.1". */
  readonly clientHost: string
}

/** The facts that a member sends about itself. A field is missing in the kinds of groups that do not know it. */
export interface MemberFacts extends Client {
  readonly rackId: string | null
  /** The name of a static member; null: it is not static. */
  readonly instanceId?: string | null
  /** The time within which the member gives up partitions. */
  readonly rebalanceTimeoutMs?: number
  /** Null: the member does not use the classic protocol. */
  readonly classic?: { readonly sessionTimeoutMs: number } | null
}

/** The epoch with which a member leaves for good. */
export const LEAVES = -1
/** The epoch with which a static member leaves for a while. It is also its epoch until it returns. */
export const LEAVES_FOR_A_WHILE = -2

/** Partition numbers by topic id, in ascending order. There are no empty lists. */
export type Partitions = ReadonlyMap<Uuid, readonly number[]>
/** Partitions of a member by topic id, each with the group epoch at which the member got it. There are no empty inner maps. */
export type AssignedPartitions = ReadonlyMap<Uuid, ReadonlyMap<number, number>>
/** Partitions that a member says it owns; null: it does not say. */
export type OwnedPartitions = readonly { readonly topicId: Uuid; readonly partitions: readonly number[] }[] | null

export const NO_PARTITIONS: ReadonlyMap<Uuid, never> = new Map<Uuid, never>()

/**
 * - Stable: the member has its target assignment, or waits for the next one
 * - Unrevoked: it has to give up partitions before it gets to the next epoch
 * - Unreleased: it waits for partitions that other members have not given up yet
 *
 * The numbers are those of Kafka's records of consumer groups.
 */
export const MEMBER_STATE = { Stable: 0, Unrevoked: 1, Unreleased: 2 } as const
export type MemberState = (typeof MEMBER_STATE)[keyof typeof MEMBER_STATE]

interface MemberEpochs {
  readonly memberEpoch: number
  /** The member may still send this epoch if the answer with the new one was lost. */
  readonly previousMemberEpoch: number
}

/** How far a member has followed the assignments of a group in which a partition has one owner. */
export interface CurrentAssignment extends MemberEpochs {
  readonly state: MemberState
  readonly assigned: AssignedPartitions
  /** Partitions that the member still owns and has to give up. */
  readonly revoking: AssignedPartitions
}

/** The assignment of a member that reads its partitions side by side with others, and so waits for nobody. */
export interface ImmediateAssignment extends MemberEpochs {
  readonly assigned: Partitions
}

// ---------------------------------------------------------------------------------------------------------------------------- the cluster

export interface TopicFacts {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: { readonly length: number }
}

/** The topics of the cluster. */
export interface Topics {
  /** Grows when a topic is created or deleted, or gets more partitions. */
  readonly version: number
  readonly byName: ReadonlyMap<string, TopicFacts>
  readonly byId: ReadonlyMap<Uuid, TopicFacts>
}

/** The cluster at the time of one decision about a group. */
export interface Situation<K extends Kind> {
  readonly topics: Topics
  readonly settings: K['settings']
  /** The group has not been compared with these topics yet. */
  readonly areTopicsNew: boolean
  /** Milliseconds since 1970. */
  readonly wallTime: number
}

export interface Refusal {
  readonly errorCode: number
  readonly errorMessage: string | null
}
