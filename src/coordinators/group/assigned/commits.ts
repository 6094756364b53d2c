// Members of consumer groups and streams groups commit and fetch offsets with their member epoch. Facts: KIP-848, KIP-1251;
// validateOffsetCommit and validateOffsetFetch of ConsumerGroup and StreamsGroup.
import { ILLEGAL_GENERATION, NONE, STALE_MEMBER_EPOCH, UNKNOWN_MEMBER_ID, UNSUPPORTED_VERSION } from '../../../protocol/errors.ts'
import { usesClassicProtocol } from './members.ts'
import type { Member, ReconcilingKind } from './types.ts'

type Members = ReadonlyMap<string, Member<ReconcilingKind>>

export interface Committer {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly memberEpoch: number
  readonly transactional: boolean
  /** Version of this OffsetCommit or TxnOffsetCommit. */
  readonly apiVersion: number
  readonly topics: readonly { readonly name: string; readonly partitions: readonly { readonly partitionIndex: number }[] }[]
}

/** The first versions whose clients understand STALE_MEMBER_EPOCH and GROUP_ID_NOT_FOUND. KIP-848, KIP-1319. */
const FIRST_VERSION_WITH_EPOCHS = { OffsetCommit: 9, TxnOffsetCommit: 6 }

/** Whether the client understands the errors of groups with member epochs. Others get ILLEGAL_GENERATION. */
export function knowsEpochs({ transactional, apiVersion }: Pick<Committer, 'transactional' | 'apiVersion'>): boolean {
  return apiVersion >= FIRST_VERSION_WITH_EPOCHS[transactional ? 'TxnOffsetCommit' : 'OffsetCommit']
}

/**
 * @param keyOf  the key under which the assignments of members have the partitions of a topic
 * @returns the error for the whole commit
 */
export function judgeCommit(members: Members, committer: Committer, keyOf: (topic: string) => string | undefined): number {
  const { memberId, groupInstanceId, memberEpoch, transactional } = committer
  // Administrators, and consumers that assign partitions themselves.
  if (memberEpoch < 0 && members.size === 0) return NONE
  if (transactional && memberEpoch === -1 && memberId === '' && groupInstanceId === null) return NONE
  const member = members.get(memberId)
  if (member === undefined) return UNKNOWN_MEMBER_ID
  const { current } = member
  const usesClassic = usesClassicProtocol(member)
  if (!transactional && !usesClassic && !knowsEpochs(committer)) return UNSUPPORTED_VERSION
  if (memberEpoch === current.memberEpoch) return NONE
  const stale = usesClassic || !knowsEpochs(committer) ? ILLEGAL_GENERATION : STALE_MEMBER_EPOCH
  if (memberEpoch > current.memberEpoch) return stale
  // The member may not know its new epoch yet. It may still commit partitions that it has had since the old one.
  const owns = (key: string, partition: number) => {
    const since = current.assigned.get(key)?.get(partition) ?? current.revoking.get(key)?.get(partition)
    return since !== undefined && since <= memberEpoch
  }
  const ownsAll = committer.topics.every(({ name, partitions }) => {
    const key = keyOf(name)
    return key !== undefined && partitions.every(({ partitionIndex }) => owns(key, partitionIndex))
  })
  return ownsAll ? NONE : stale
}

/** @param memberId  null: the client is no member */
export function judgeFetch(members: Members, memberId: string | null, memberEpoch: number): number {
  if (memberId === null && memberEpoch < 0) return NONE
  const member = members.get(memberId ?? '')
  if (member === undefined) return UNKNOWN_MEMBER_ID
  if (memberEpoch === member.current.memberEpoch) return NONE
  return usesClassicProtocol(member) ? ILLEGAL_GENERATION : STALE_MEMBER_EPOCH
}
