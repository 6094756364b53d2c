// The members of share groups that fetch from this broker, and the partitions that they read here (KIP-932). A member is known by its group
// and its id. Its session ends with its connection, and then others get the records that it has locked. Sources: Kafka's ShareSessionCache,
// SharePartitionManager.
import type { Config } from '../../config/config.ts'
import { groupSetting, shareReading } from '../../config/config.ts'
import type { ShareCoordinator } from '../../coordinators/share-state/coordinator.ts'
import { textOf } from '../../coordinators/share-state/records.ts'
import type { Env } from '../../env/env.ts'
import { COUNTS } from '../../limits/budgets.ts'
import { groupResource, type MetadataImage } from '../../metadata/image/image.ts'
import {
  INVALID_REQUEST,
  INVALID_SHARE_SESSION_EPOCH,
  KafkaError,
  SHARE_SESSION_LIMIT_REACHED,
  SHARE_SESSION_NOT_FOUND,
} from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { RequestContext } from '../handler.ts'
import type { DeadLetters } from './dead-letters.ts'
import { SharePartition } from './share-partition.ts'
import type { SharePartitionSettings } from './share-partition-core.ts'

export interface ShareTarget {
  readonly topicId: Uuid
  readonly partition: number
}

export interface ShareMemberId {
  readonly groupId: string
  readonly memberId: string
}

interface ShareSession extends ShareMemberId {
  /** The share session epoch that the member's next request must carry. */
  epoch: number
  /** The session's partitions, keyed by topic id and partition. */
  readonly targets: Map<string, ShareTarget>
  readonly stopListening: () => void
}

interface ShareSessionsOptions {
  readonly states: ShareCoordinator
  readonly deadLetters: DeadLetters
  readonly config: () => Config
  readonly image: () => MetadataImage
  /** Whether a node of the cluster has a disk budget. */
  readonly hasBudget: () => boolean
}

const MAX_MEMBER_ID = 36
/** The session epochs with which a request opens or closes a share session. */
export const OPENS = 0
export const CLOSES = -1

export class ShareSessions {
  /** The share coordinator, which stores the delivery state of all share groups. */
  readonly states: ShareCoordinator
  readonly #deadLetters: DeadLetters
  readonly #env: Env
  readonly #config: () => Config
  readonly #image: () => MetadataImage
  readonly #hasBudget: () => boolean
  readonly #sessions = new Map<string, ShareSession>()
  /** Number of sessions that read a partition, by group and partition. */
  readonly #readers = new Map<string, number>()
  /** Total number of partitions in all sessions. */
  #targetCount = 0
  readonly #partitions = new Map<string, SharePartition>()

  constructor(env: Env, o: ShareSessionsOptions) {
    this.#env = env
    this.states = o.states
    this.#deadLetters = o.deadLetters
    this.#config = o.config
    this.#image = o.image
    this.#hasBudget = o.hasBudget
  }

  settingsOf(groupId: string): SharePartitionSettings {
    const config = this.#config()
    const own = this.#image().configs.get(groupResource(groupId))
    const reading = shareReading(own)
    const deadLetters = this.states.allowsDeadLetters ? reading.deadLetters : undefined
    return {
      ...reading,
      deadLetters,
      hasDeadLetters: deadLetters !== undefined,
      lockMs: groupSetting(config, own, 'share.record.lock.duration.ms'),
      maxInFlight: groupSetting(config, own, 'share.partition.max.record.locks'),
      maxDeliveries: groupSetting(config, own, 'share.delivery.count.limit'),
    }
  }

  // ------------------------------------------------------------------------------------------------------------------------------ sessions

  /**
   * Opens or updates the member's session for a ShareFetch.
   * @returns the partitions of the session, in the order in which they were added
   * @throws KafkaError if the session or its epoch is invalid, or a session limit is reached
   */
  fetch(
    member: ShareMemberId,
    o: { epoch: number; added: readonly ShareTarget[]; forgotten: readonly ShareTarget[]; acknowledges: boolean },
    { connection }: Pick<RequestContext, 'connection'>,
  ): readonly ShareTarget[] {
    if (o.epoch !== OPENS) {
      const session = this.#next(member, o.epoch)
      if (o.epoch === CLOSES) return []
      this.#checkLimitFor(o.added.length)
      for (const target of o.added) this.#add(session, target)
      for (const target of o.forgotten) this.#remove(session, target)
      return [...session.targets.values()]
    }
    if (o.acknowledges) throw new KafkaError(INVALID_REQUEST, 'The first request of a share session cannot acknowledge records.')
    this.leave(member)
    if (this.#sessions.size >= this.#config()['group.share.max.share.sessions']) throw new KafkaError(SHARE_SESSION_LIMIT_REACHED)
    this.#checkLimitFor(o.added.length)
    for (const target of o.added) this.find(member.groupId, target)?.sessionOpened()
    const session = { ...member, epoch: 1, targets: new Map(), stopListening: connection.onClose(() => this.#end(session)) }
    this.#sessions.set(nameOf(member), session)
    for (const target of o.added) this.#add(session, target)
    return [...session.targets.values()]
  }

  #add({ groupId, targets }: ShareSession, target: ShareTarget): void {
    if (targets.has(keyOf(target))) return
    targets.set(keyOf(target), target)
    this.#targetCount++
    const name = textOf({ groupId, ...target })
    this.#readers.set(name, (this.#readers.get(name) ?? 0) + 1)
    this.#partitions.get(name)?.use()
  }

  /** Removes a partition from a session. If no other session reads it, it is closed once no lock, read or write is pending. */
  #remove({ groupId, targets }: ShareSession, target: ShareTarget): void {
    if (!targets.delete(keyOf(target))) return
    this.#targetCount--
    const name = textOf({ groupId, ...target })
    const readers = this.#readers.get(name)! - 1
    if (readers > 0) {
      this.#readers.set(name, readers)
      return
    }
    this.#readers.delete(name)
    this.#partitions.get(name)?.retire()
  }

  #checkLimitFor(count: number): void {
    if (this.#targetCount + count > COUNTS.sharedPartitions.size) throw new KafkaError(SHARE_SESSION_LIMIT_REACHED)
  }

  /** Checks and advances the session epoch for a ShareAcknowledge. @throws KafkaError if the session or its epoch is invalid */
  acknowledge(member: ShareMemberId, epoch: number): void {
    if (epoch === OPENS) throw new KafkaError(INVALID_SHARE_SESSION_EPOCH)
    this.#next(member, epoch)
  }

  #next(member: ShareMemberId, epoch: number): ShareSession {
    const session = this.#sessions.get(nameOf(member))
    if (session === undefined) throw new KafkaError(SHARE_SESSION_NOT_FOUND)
    if (epoch === CLOSES) return session
    if (epoch !== session.epoch) throw new KafkaError(INVALID_SHARE_SESSION_EPOCH)
    session.epoch = epoch === 0x7fffffff ? 1 : epoch + 1
    return session
  }

  /** Ends the session of a member, if it has one, and releases its acquired records. */
  leave(member: ShareMemberId): void {
    const session = this.#sessions.get(nameOf(member))
    if (session !== undefined) this.#end(session)
  }

  #end(session: ShareSession): void {
    session.stopListening()
    if (this.#sessions.get(nameOf(session)) !== session) return
    this.#sessions.delete(nameOf(session))
    for (const target of [...session.targets.values()]) {
      this.find(session.groupId, target)?.release(session.memberId)
      this.#remove(session, target)
    }
  }

  // ---------------------------------------------------------------------------------------------------------------------------- partitions

  /**
   * Returns the group's share partition, creating it if needed. Returns undefined if the partition has left the member's session, because a
   * share partition without a session would never be closed.
   */
  open(member: ShareMemberId, replica: LocalReplica): SharePartition | undefined {
    if (this.#sessions.get(nameOf(member))?.targets.has(keyOf(replica)) !== true) return undefined
    const { groupId } = member
    const { topicId, partition } = replica
    const key = { groupId, topicId, partition }
    const name = textOf(key)
    const known = this.#partitions.get(name)
    if (known?.isValid === true && known.replica === replica) return known
    known?.close()
    if (known?.failure !== undefined) {
      // Loading this share partition has failed. Return it once, so that the client gets the error. The next request loads it again.
      this.#partitions.delete(name)
      return known
    }
    const opened: SharePartition = new SharePartition({
      key,
      replica,
      clock: this.#env.clock,
      states: this.states,
      deadLetters: this.#deadLetters,
      settings: () => this.settingsOf(groupId),
      needsStart: () => this.#hasBudget() || replica.log.config.keepUnreadMs >= 0,
      forget: () => {
        if (this.#partitions.get(name) === opened) this.#partitions.delete(name)
      },
    })
    this.#partitions.set(name, opened)
    return opened
  }

  /** Returns the group's share partition, or undefined if it is not open on this broker. */
  find(groupId: string, { topicId, partition }: ShareTarget): SharePartition | undefined {
    return this.#partitions.get(textOf({ groupId, topicId, partition }))
  }

  close(): void {
    for (const partition of this.#partitions.values()) partition.close()
    this.#partitions.clear()
  }
}

/** Validates a member id. Clients generate it, normally as a UUID string. */
export function isMemberId(memberId: string | null): memberId is string {
  return memberId !== null && memberId !== '' && memberId.length <= MAX_MEMBER_ID
}

function nameOf({ groupId, memberId }: ShareMemberId): string {
  return `${memberId} ${groupId}`
}

function keyOf({ topicId, partition }: ShareTarget): string {
  return `${topicId}:${partition}`
}
