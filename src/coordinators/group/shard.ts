// The groups of one partition of __consumer_offsets: their members and their committed offsets. A core: requests and events go in, effects
// come out. The runtime (../runtime/shard.ts) performs the effects.
// Rules. A decision sees all records that were appended before it, durable or not. A request that depends on a record is answered when the
// record is below the high watermark, and OffsetFetch returns only offsets below it. An unanswered change may be gone after a crash. If
// replicas are missing, a request waits for at most offsets.commit.timeout.ms and then gets an error; the change still takes effect if its
// records become durable later. Facts: Kafka's GroupCoordinatorShard, OffsetMetadataManager, GroupMetadataManager (classic groups). We
// differ from Kafka: a group without offsets that never finished a rebalance has no record, and is removed as soon as nobody waits in it.
import { LeaveGroup } from '../../protocol/api/13-leave-group.ts'
import {
  COORDINATOR_NOT_AVAILABLE,
  GROUP_ID_NOT_FOUND,
  ILLEGAL_GENERATION,
  INCONSISTENT_GROUP_PROTOCOL,
  INVALID_PRODUCER_EPOCH,
  NON_EMPTY_GROUP,
  NONE,
  REBALANCE_IN_PROGRESS,
  UNKNOWN_MEMBER_ID,
} from '../../protocol/errors.ts'
import type { TxnMarker } from '../../protocol/txn-marker.ts'
import type { Uuid } from '../../util/uuid.ts'
import { appendErrorToClient } from '../runtime/append-errors.ts'
import { Appends, type Settle } from '../runtime/appends.ts'
import type { Shard as CoordinatorShard, Effect, Instant, RequestToken } from '../runtime/shard.ts'
import { knowsEpochs } from './assigned/commits.ts'
import {
  AssignedGroups,
  type GroupWorld,
  type Heartbeat,
  type ListedGroup,
  type MemberDecision,
  REFUSED_HEARTBEAT,
} from './assigned-groups.ts'
import type { ClassicGroup } from './classic/classic-group.ts'
import { ClassicGroups, type HeldGroup } from './classic/classic-groups.ts'
import type { GroupDescription, GroupEffect, GroupEvent, GroupSettings } from './classic/types.ts'
import { acceptedCommit, type CommitRequest, commitRecords, refusedCommit } from './commits.ts'
import { CommittedOffsets } from './committed-offsets.ts'
import { type JoinEvent, refusedClassicJoin } from './consumer/classic-members.ts'
import type { MemberRequest } from './consumer/consumer-groups.ts'
import { type DeleteOffsetsRequest, decideExpiry, decideGroupDelete, decideOffsetDelete } from './deletions.ts'
import { Loading, type ShardContent } from './loading.ts'
import { hasMemoryFor, MEMBER_BYTES, type MemberMemory } from './member-memory.ts'
import {
  batchesOf,
  type CommittingProducer,
  encodeGroupRecords,
  type GroupRecord,
  type MarkerRecord,
  type RecordOfGroup,
  roughBytes,
} from './records.ts'
import type { StartedTopics } from './share-group/group.ts'
import type { SentDescription } from './streams/topology-descriptions.ts'

export interface ShardSettings extends GroupSettings {
  /** offset.metadata.max.bytes */
  readonly metadataMaxBytes: number
  /** offsets.commit.timeout.ms */
  readonly commitTimeoutMs: number
  /** offsets.retention.minutes */
  readonly retentionMs: number
  /** Offsets in a topic stay at least as long as its retention waits for their group; -1: it does not. */
  readonly keepUnreadMsOf?: (topic: string) => number
}

export type ShardEffect = Effect<GroupRecord>

/** Makes the answer to a request from an error code for clients. */
type Refused = (errorCode: number) => unknown

/** A request whose answer waits for the log. */
interface Waiting {
  readonly request: RequestToken
  readonly answer: unknown
  readonly refused: Refused
}

/** The highest epoch of a producer id. It cannot be raised before a marker. */
const MAX_EPOCH = 0x7fff
const NOTHING: readonly ShardEffect[] = []

export class Shard implements CoordinatorShard<GroupRecord> {
  /** Groups to whose members this coordinator assigns partitions or tasks. */
  readonly assigned: AssignedGroups
  readonly offsets = new CommittedOffsets()
  readonly #settings: () => ShardSettings
  readonly #memory: MemberMemory
  /** Classic groups, and groups that only have offsets. */
  readonly #groups: ClassicGroups
  readonly #content: ShardContent
  readonly #appends = new Appends<GroupRecord>({
    timeoutMs: () => this.#settings().commitTimeoutMs,
    durable: (records, isLate) => this.#durable(records, isLate),
  })
  /** Undefined when the log is read. */
  #loading: Loading | undefined

  constructor(settings: () => ShardSettings, memory: MemberMemory, world: GroupWorld) {
    this.#settings = settings
    this.#memory = memory
    this.#groups = new ClassicGroups(settings, memory)
    this.assigned = new AssignedGroups(world, memory)
    this.#content = { classic: this.#groups, assigned: this.assigned, offsets: this.offsets }
    this.#loading = new Loading(this.#content)
  }

  // ------------------------------------------------------------------------------------------------------------------------------ loading

  load(batches: Buffer): void {
    this.#loading!.reader.read(batches)
  }

  loaded(at: Instant): { readonly groupCount: number } {
    this.#loading!.finish(at)
    this.#loading = undefined
    for (const groupId of this.offsets.groupIds()) this.#holdIfMissing(groupId)
    return { groupCount: this.#groups.size + this.assigned.size }
  }

  // ------------------------------------------------------------------------------------------------------------------------------ members

  /** JoinGroup, SyncGroup, Heartbeat, LeaveGroup. An unknown group answers like an empty one. It is kept only if a member joins. */
  request(event: MemberRequest, at: Instant): readonly ShardEffect[] {
    const { groupId } = event.body
    const kind = this.assigned.kindOf(groupId)
    const isTakenOver = event.type === 'join' && this.assigned.yieldsToClassicGroup(groupId)
    if (kind !== undefined && kind !== 'consumer' && !isTakenOver) return [refusedByOtherGroup(event)]
    if (event.type === 'join' && !this.#hasMemoryFor(event)) return [refusedJoin(event, COORDINATOR_NOT_AVAILABLE)]
    if (isTakenOver) return [this.#madeClassic(event)]
    if (kind === 'consumer') {
      const decision = this.assigned.consumers.classicRequest(event, this.#settings(), at)
      return this.#answer(event.request, decision, decision.refused, at)
    }
    const held = this.#groups.get(groupId) ?? this.#groups.hold(groupId)
    const effects = this.#stepped(held, event, at)
    this.#forgetIfUnused(groupId)
    return effects
  }

  /** A client with the classic protocol joins an empty group with another protocol, which ends. */
  #madeClassic(event: JoinEvent): ShardEffect {
    const { groupId } = event.body
    return this.#append(this.assigned.deletionOf(groupId), (errorCode, later) =>
      errorCode === NONE ? this.request(event, later) : [refusedJoin(event, appendErrorToClient(errorCode))],
    )
  }

  /** ConsumerGroupHeartbeat, ShareGroupHeartbeat; StreamsGroupHeartbeat, which is answered with a `StreamsReply`. */
  heartbeat(
    { request, heartbeat }: { readonly request: RequestToken; readonly heartbeat: Heartbeat },
    at: Instant,
  ): readonly ShardEffect[] {
    const { kind, body } = heartbeat
    const refused = (errorCode: number, errorMessage: string | null = null) => REFUSED_HEARTBEAT[kind]({ errorCode, errorMessage })
    const decision = this.assigned.heartbeat(heartbeat, this.#groups.get(body.groupId)?.group, at)
    if (decision !== undefined) return this.#answer(request, decision, refused, at)
    return [{ type: 'answer', request, body: refused(GROUP_ID_NOT_FOUND, `Group ${body.groupId} is not a ${kind} group.`) }]
  }

  /** StreamsGroupTopologyDescriptionUpdate. Answers with a `Refusal`, or with undefined if the description is kept. */
  describeTopology(o: { readonly request: RequestToken; readonly body: SentDescription }): readonly ShardEffect[] {
    return [{ type: 'answer', request: o.request, body: this.assigned.streams.keepDescription(o.body) }]
  }

  /** An administrator sets or deletes offsets of a share group. Answers with an error code. */
  restartShareGroup(
    o: { readonly request: RequestToken; readonly groupId: string; readonly change: (before: StartedTopics) => StartedTopics },
    at: Instant,
  ): readonly ShardEffect[] {
    const { request, groupId, change } = o
    const isOther = this.assigned.claim({ kind: 'share', groupId, joins: true }, this.#groups.get(groupId)?.group) === undefined
    const records = isOther ? undefined : this.assigned.shares.restart(groupId, change)
    if (records === undefined) return [{ type: 'answer', request, body: isOther ? GROUP_ID_NOT_FOUND : NON_EMPTY_GROUP }]
    return this.#answer(request, { records, answer: NONE }, errorCode => errorCode, at)
  }

  /** A test orders a rebalance of a classic group or a consumer group. Answers with `{ errorCode }`. */
  rebalance({ request, groupId }: { readonly request: RequestToken; readonly groupId: string }, at: Instant): readonly ShardEffect[] {
    const classic = this.#groups.get(groupId)
    const effects = classic === undefined ? NOTHING : this.#stepped(classic, { type: 'rebalance' }, at)
    return [...effects, ...this.#answerWithCode(request, this.assigned.consumers.rebalance(groupId), at)]
  }

  /** A test removes members from a group of any kind. Answers with `{ errorCode }`. */
  expel(
    o: { readonly request: RequestToken; readonly groupId: string; readonly memberIds: readonly string[] },
    at: Instant,
  ): readonly ShardEffect[] {
    const { request, groupId, memberIds } = o
    const records = this.assigned.expel(groupId, memberIds, at)
    if (records !== undefined) return this.#answerWithCode(request, records, at)
    const members = memberIds.map(memberId => ({ memberId, groupInstanceId: null, reason: 'a test expelled it' }))
    return this.request({ type: 'leave', request, apiVersion: LeaveGroup.maxVersion, body: { groupId, memberId: '', members } }, at)
  }

  #answerWithCode(request: RequestToken, records: readonly RecordOfGroup[], at: Instant): readonly ShardEffect[] {
    return this.#answer(request, { records, answer: { errorCode: NONE } }, errorCode => ({ errorCode }), at)
  }

  /** Answers when the records are durable, and all earlier ones: the answer may depend on them. */
  #answer(request: RequestToken, { records, answer }: MemberDecision, refused: Refused, at: Instant): readonly ShardEffect[] {
    const settle: Settle<GroupRecord> = error => [answered({ request, answer, refused }, error)]
    return records.length > 0 ? [this.#append(records, settle)] : this.#appends.afterAll(settle, at)
  }

  /** The client of a parked request has gone. */
  gone(groupId: string, request: RequestToken, at: Instant): readonly ShardEffect[] {
    const held = this.#groups.get(groupId)
    return held === undefined ? NOTHING : this.#stepped(held, { type: 'gone', request }, at)
  }

  /** Requests that wait in a group get the error. Their members stay. */
  dismiss(errorCode: number, at: Instant): readonly ShardEffect[] {
    return this.#groups.all().flatMap(held => this.#stepped(held, { type: 'dismiss', errorCode }, at))
  }

  get deadline(): number | undefined {
    const dueAt = Math.min(this.#appends.dueAt, this.#groups.deadline, this.assigned.deadline)
    return dueAt === Number.POSITIVE_INFINITY ? undefined : dueAt
  }

  tick(at: Instant): readonly ShardEffect[] {
    const effects = this.#appends.timeOut(at)
    for (const held of this.#groups.due(at)) {
      effects.push(...this.#stepped(held, { type: 'tick' }, at))
      this.#forgetIfUnused(held.group.groupId)
    }
    this.#groups.rearm()
    for (const { groupId, memberIds, records } of this.assigned.tick(at)) {
      const fields = {
        groupId,
        memberIds: memberIds.join(' '),
        reason: 'their sessions timed out, or they did not revoke their partitions in time',
      }
      effects.push(
        logged('removed members', fields),
        this.#append(records, () => NOTHING),
      )
    }
    return effects
  }

  // ------------------------------------------------------------------------------------------------------------------------------ offsets

  /**
   * All partitions of the request must exist.
   * @param o.topicIdOf  the current id of a topic
   * @param o.producer  the producer in whose transaction the offsets are committed
   */
  commit(
    o: {
      request: RequestToken
      apiVersion: number
      body: CommitRequest
      topicIdOf: (topic: string) => Uuid | undefined
      producer?: CommittingProducer | undefined
    },
    at: Instant,
  ): readonly ShardEffect[] {
    const { request, body } = o
    const errorCode = this.#judgeCommit(body, { ...o, transactional: o.producer !== undefined }, at)
    if (errorCode !== NONE) return [{ type: 'answer', request, body: refusedCommit(body, errorCode) }]
    const { metadataMaxBytes } = this.#settings()
    const records = commitRecords(o, { metadataMaxBytes, wallTime: at.wallTime })
    if (records.length === 0) {
      this.#forgetIfUnused(body.groupId)
      return [{ type: 'answer', request, body: acceptedCommit(body, metadataMaxBytes) }]
    }
    return [
      this.#append(records, error =>
        error === NONE
          ? [{ type: 'answer', request, body: acceptedCommit(body, metadataMaxBytes) }]
          : [{ type: 'answer', request, body: refusedCommit(body, appendErrorToClient(error)) }],
      ),
    ]
  }

  #judgeCommit(
    { groupId, generationIdOrMemberEpoch: generationId, memberId, groupInstanceId, topics }: CommitRequest,
    o: { apiVersion: number; transactional: boolean; topicIdOf: (topic: string) => Uuid | undefined },
    at: Instant,
  ) {
    const { transactional } = o
    const committer = { ...o, memberId, groupInstanceId, memberEpoch: generationId, topics }
    const verdict = this.assigned.judgeCommit(groupId, committer, o.topicIdOf)
    if (verdict !== undefined) return verdict
    let held = this.#groups.get(groupId)
    if (held === undefined) {
      if (generationId >= 0) return knowsEpochs(o) ? GROUP_ID_NOT_FOUND : ILLEGAL_GENERATION
      held = this.#groups.hold(groupId)
    }
    const errorCode = held.group.judgeCommit({ memberId, groupInstanceId, generationId, transactional }, at)
    this.#groups.time(held.group)
    if (errorCode !== NONE) this.#forgetIfUnused(groupId)
    return errorCode
  }

  /** Whether the producer has committed offsets here in a transaction that is still open. */
  hasOpenTransaction({ producerId, producerEpoch }: CommittingProducer): boolean {
    return this.offsets.epochOf(producerId) === producerEpoch
  }

  /**
   * Writes the marker that ends a transaction. From then on its offsets count, or are forgotten. Answers with an error code of the log.
   * @param o.transactionVersion  of the coordinator. From 2 on it raises the epoch before each marker, so one with the epoch of the open
   *   transaction is late
   */
  endTransaction(o: { request: RequestToken; marker: TxnMarker; transactionVersion: number }): readonly ShardEffect[] {
    const { request, marker } = o
    const openEpoch = this.offsets.epochOf(marker.producerId) ?? -1
    if (marker.producerEpoch < openEpoch || (o.transactionVersion >= 2 && marker.producerEpoch === openEpoch && openEpoch < MAX_EPOCH))
      return [{ type: 'answer', request, body: INVALID_PRODUCER_EPOCH }]
    const record: MarkerRecord = { type: 'marker', marker, ended: [], committed: [] }
    return [this.#appends.add([record], errorCode => [{ type: 'answer', request, body: errorCode }])]
  }

  /** All partitions of the request must exist. */
  deleteOffsets({ request, body }: { request: RequestToken; body: DeleteOffsetsRequest }): readonly ShardEffect[] {
    const refused = (errorCode: number) => ({ errorCode, topics: [] })
    const decision = decideOffsetDelete(this.#content, body)
    if (typeof decision === 'number') return [{ type: 'answer', request, body: refused(decision) }]
    return this.#appendAll(decision.records, { request, answer: { errorCode: NONE, topics: decision.topics }, refused })
  }

  deleteGroup({ request, groupId }: { request: RequestToken; groupId: string }): readonly ShardEffect[] {
    const answer = (errorCode: number) => [{ groupId, errorCode }]
    const records = decideGroupDelete(this.#content, groupId)
    if (typeof records === 'number') return [{ type: 'answer', request, body: answer(records) }]
    return this.#appendAll(records, { request, answer: answer(NONE), refused: answer })
  }

  /** Deletes the offsets of deleted topics: a new topic of the same name starts without them. */
  topicsDeleted(isGone: (topic: string, topicId: Uuid) => boolean): readonly ShardEffect[] {
    return this.#appendAll(this.offsets.deletionOfTopics(isGone))
  }

  /** Deletes offsets that are older than their retention, and empty groups without offsets. */
  expire({ wallTime }: Instant): readonly ShardEffect[] {
    const { retentionMs, keepUnreadMsOf } = this.#settings()
    const retentionMsOf = (topic: string) => Math.max(retentionMs, keepUnreadMsOf?.(topic) ?? -1)
    const { records, unstored } = decideExpiry(this.#content, { wallTime, retentionMsOf })
    for (const groupId of unstored) this.#forgetIfUnused(groupId)
    return records.length === 0 ? NOTHING : [...this.#appendAll(records), logged('expired offsets and groups', { records: records.length })]
  }

  // -------------------------------------------------------------------------------------------------------------------------------- reads

  /** Undefined: there is no classic group with this id. */
  describe(groupId: string): GroupDescription | undefined {
    return this.#groups.get(groupId)?.group.describe()
  }

  /** When a classic group entered its state, in milliseconds since 1970; -1: it never had a member, or there is no such group. */
  classicStateSinceMs(groupId: string): number {
    return this.#groups.get(groupId)?.group.currentStateSinceMs ?? -1
  }

  list(): ListedGroup[] {
    const classic = this.#groups.all().map(({ group }): ListedGroup => {
      return { groupId: group.groupId, protocolType: group.protocolType ?? '', groupState: group.state, groupType: 'classic' }
    })
    return [...classic, ...this.assigned.list()]
  }

  has(groupId: string): boolean {
    return this.#groups.get(groupId) !== undefined || this.assigned.kindOf(groupId) !== undefined
  }

  // ------------------------------------------------------------------------------------------------------------------------------ the log

  encode(records: readonly GroupRecord[], wallTimeMs: number): Buffer {
    return encodeGroupRecords(records, wallTimeMs)
  }

  roughBytes(records: readonly GroupRecord[]): number {
    return records.reduce((sum, record) => sum + roughBytes(record), 0)
  }

  appended(id: number, endOffset: number, at: Instant): readonly ShardEffect[] {
    const effects: ShardEffect[] = []
    for (const record of this.#appends.appended(id, endOffset, at)) {
      if (record.type === 'offset') this.offsets.appended(record)
      else if (record.type === 'marker') this.offsets.appendedMarker(record)
      else if (record.type !== 'group') {
        this.#groups.drop(record.groupId)
        this.assigned.apply(record, at)
        if (record.value === null) this.#holdIfMissing(record.groupId)
      } else if (record.value === null) effects.push(...this.#end(record.groupId, at))
      else if (record.isConverted) this.#groups.holdRecord(record.groupId, record.value, at)
    }
    return effects
  }

  failed(ids: readonly number[], errorCode: number, at: Instant): readonly ShardEffect[] {
    return this.#appends.failed(ids, errorCode, at)
  }

  durable(offset: number, at: Instant): readonly ShardEffect[] {
    return this.#appends.durable(offset, at)
  }

  #durable(records: readonly GroupRecord[], isLate: boolean): void {
    const [first] = records
    if (first?.type === 'marker') {
      for (const record of first.committed) this.offsets.durable(record)
      for (const { groupId } of first.ended) this.#forgetIfUnused(groupId)
      return
    }
    const ofGroups = records as readonly RecordOfGroup[]
    for (const record of ofGroups) {
      if (record.type === 'offset' && record.producer === undefined) this.offsets.durable(record)
    }
    // If the append has not timed out, settling it removes groups that are no longer used.
    if (isLate) for (const { groupId } of ofGroups) this.#forgetIfUnused(groupId)
  }

  release(errorCode: number, at: Instant): readonly ShardEffect[] {
    const held = this.#groups.clear()
    this.assigned.clear()
    return held.flatMap(({ group }) => this.#translated(group, group.step({ type: 'unload', errorCode }, at)))
  }

  unload(errorCode: number, at: Instant): readonly ShardEffect[] {
    return [...this.release(errorCode, at), ...this.#appends.unload(errorCode, at)]
  }

  // ----------------------------------------------------------------------------------------------------------------------------- internals

  /** Records of several groups may share an append only if none of these groups waits for the result. */
  #append(records: readonly RecordOfGroup[], settle: Settle<GroupRecord>): ShardEffect {
    const settleAndForget: Settle<GroupRecord> = (errorCode, at) => {
      const effects = settle(errorCode, at)
      if (errorCode !== NONE || records[0]!.value === null) for (const { groupId } of records) this.#forgetIfUnused(groupId)
      return effects
    }
    return this.#appends.add(records, settleAndForget, this.#groups.get(records[0]!.groupId))
  }

  /** Appends any number of records, in several batches if need be. Batches become durable in order, so the last one answers the request. */
  #appendAll(records: readonly RecordOfGroup[], waiting?: Waiting): readonly ShardEffect[] {
    let failure = NONE
    const answers = (): readonly ShardEffect[] => (waiting === undefined ? NOTHING : [answered(waiting, failure)])
    if (records.length === 0) return answers()
    return batchesOf(records).map((batch, i, { length }) =>
      this.#append(batch, error => {
        failure ||= error
        return i === length - 1 ? answers() : NOTHING
      }),
    )
  }

  /** Gives the event to the group and returns its effects as effects of the shard. */
  #stepped(held: HeldGroup, event: GroupEvent, at: Instant): readonly ShardEffect[] {
    const { group } = held
    const effects = group.step(event, at)
    this.#groups.changed(held)
    return this.#translated(group, effects)
  }

  #translated(group: ClassicGroup, effects: readonly GroupEffect[]): ShardEffect[] {
    return effects.map(effect => {
      if (effect.type !== 'persist')
        return effect.type === 'answer' ? { type: 'answer', request: effect.request, body: effect.body } : effect
      return this.#append([{ type: 'group', groupId: group.groupId, value: effect.value }], (errorCode, at) => {
        // A group that was deleted meanwhile still has to answer its last LeaveGroup requests.
        const stepped = this.#translated(group, group.step({ type: 'persisted', id: effect.id, errorCode }, at))
        const held = this.#groups.get(group.groupId)
        if (held?.group === group) {
          this.#groups.changed(held)
          this.#forgetIfUnused(group.groupId)
        }
        return stepped
      })
    })
  }

  /** Offsets never are without a group. */
  #holdIfMissing(groupId: string): void {
    if (!this.has(groupId) && this.offsets.hasGroup(groupId)) this.#groups.hold(groupId)
  }

  /** Removes the group from memory if it has no members, deadlines, offsets and records. */
  #forgetIfUnused(groupId: string): void {
    const held = this.#groups.get(groupId)
    if (held === undefined || !held.group.isForgettable) return
    if (this.offsets.hasGroup(groupId) || held.pendingCount > 0) return
    this.#groups.drop(groupId)
  }

  /** The group is deleted. If it has members, it goes on with the consumer protocol, and those that wait have to join again. */
  #end(groupId: string, at: Instant): readonly ShardEffect[] {
    const group = this.#groups.get(groupId)?.group
    this.#groups.drop(groupId)
    if (group === undefined || group.memberCount === 0) return NOTHING
    return this.#translated(group, group.step({ type: 'unload', errorCode: REBALANCE_IN_PROGRESS }, at))
  }

  /** A member that joins again needs memory only for protocols that have become longer. */
  #hasMemoryFor({ body: { groupId, memberId, protocols } }: JoinEvent): boolean {
    let growth = -(this.#groups.get(groupId)?.group.bytesOf(memberId) ?? this.assigned.consumers.held.bytesOf(groupId, memberId))
    if (growth === 0) growth = MEMBER_BYTES
    for (const { name, metadata } of protocols) growth += name.length + metadata.length
    return growth <= 0 || hasMemoryFor(this.#memory, growth)
  }
}

/** A client with the classic protocol cannot be a member of a share group or a streams group. */
function refusedByOtherGroup(event: MemberRequest): ShardEffect {
  if (event.type === 'join') return refusedJoin(event, INCONSISTENT_GROUP_PROTOCOL)
  const [assignment, members] = [Buffer.alloc(0), []]
  return { type: 'answer', request: event.request, body: { errorCode: UNKNOWN_MEMBER_ID, assignment, members } }
}

/** @param error  of the log */
function answered({ request, answer, refused }: Waiting, error: number): ShardEffect {
  return { type: 'answer', request, body: error === NONE ? answer : refused(appendErrorToClient(error)) }
}

function refusedJoin(event: JoinEvent, errorCode: number): ShardEffect {
  return { type: 'answer', request: event.request, body: refusedClassicJoin(event, errorCode) }
}

function logged(event: string, fields: Readonly<Record<string, string | number>>): ShardEffect {
  return { type: 'log', event, fields }
}
