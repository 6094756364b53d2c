// A member of a classic group: does the I/O for membership.ts. The work of the group's leader is in leader.ts.

import { sleep } from '../../../env/env.ts'
import { JoinGroup } from '../../../protocol/api/11-join-group.ts'
import { Heartbeat } from '../../../protocol/api/12-heartbeat.ts'
import { LeaveGroup } from '../../../protocol/api/13-leave-group.ts'
import { SyncGroup } from '../../../protocol/api/14-sync-group.ts'
import { encodeSubscription, type Ownership } from '../../../protocol/assignment/blobs.ts'
import * as errors from '../../../protocol/errors.ts'
import { Alarm } from '../cluster/alarm.ts'
import { askMetadata } from '../cluster/ask-metadata.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure, Deadline, LAST_ATTEMPT_MS, refusal } from '../cluster/operation.ts'
import type { Backoff } from '../cluster/retry.ts'
import { isLeaving } from '../reading/closing.ts'
import { assignedPartitions, type Reading, wake } from '../reading/reading.ts'
import { ASSIGNORS, type Assignor, type AssignorName, type CustomAssignor, subscriptionOfCustom } from './assignors.ts'
import type { GroupCoordinator } from './coordinator.ts'
import { fetchMemberOfInstance } from './described.ts'
import { GroupLeader } from './leader.ts'
import {
  type MemberAssignment,
  type MembershipEffect,
  type MembershipEvent,
  type MembershipState,
  NO_GENERATION,
  openMembership,
  step,
  wakeAtMs,
} from './membership.ts'
import type { Committer } from './offsets.ts'

export interface MemberOptions {
  readonly groupInstanceId: string | null
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly maxPollIntervalMs: number
  /** Supported assignors, preferred ones first. */
  readonly assignors: readonly (AssignorName | CustomAssignor)[]
  readonly metadataMaxAgeMs: number
  readonly requestTimeoutMs: number
  readonly backoff: Backoff
}

/** Work that only `poll` may do: giving up partitions, and taking over new ones. */
export type Task = Extract<MembershipEffect, { type: 'prepare' } | { type: 'apply' }>

const PROTOCOL_TYPE = 'consumer'
/**
 * Added to the rebalance timeout. The coordinator answers JoinGroup when all members have joined, at the latest at the end of that timeout.
 */
const JOIN_MARGIN_MS = 5000
/** A coordinator answers a heartbeat from memory, but earlier commits on the same connection can delay the answer by up to 5 s. */
const HEARTBEAT_TIMEOUT_MS = 10_000
/**
 * Added to the session timeout. A new coordinator starts a new session for each member, a little later than the members notice the change.
 */
const OUTWAIT_MARGIN_MS = 5000
const OUTWAIT_EVERY_MS = 1000
const PATTERN_RETRY_MS = 1000
/** Long enough for a new coordinator to take over, if there is going to be one. */
const LEAVE_TRIES_MS = 3000

export class GroupMember {
  readonly #coordinator: GroupCoordinator
  readonly #cluster: Cluster
  readonly #options: MemberOptions
  readonly #reading: Reading
  readonly #state: MembershipState
  readonly #leader: GroupLeader
  readonly #alarm: Alarm
  readonly #patternAlarm: Alarm
  #topics: ReadonlySet<string> = new Set()
  #pattern: RegExp | undefined
  /** Partitions taken over last. An eager member has given them up when it joins, but a sticky assignor needs to know them. */
  #previous: Ownership = { owned: [], generationId: NO_GENERATION }
  #task: Task | undefined
  /** Set while the coordinator's address does not work from this machine. The member keeps trying, and `poll` reports the error. */
  #trouble: errors.KafkaError | undefined
  /** All member ids that this member has had. */
  readonly #ownIds = new Set<string>()
  /** Value of the coordinator's `changes` when it last accepted this member. */
  #acceptedAt = -1

  constructor(coordinator: GroupCoordinator, options: MemberOptions, reading: Reading) {
    const { cluster } = coordinator
    this.#coordinator = coordinator
    this.#cluster = cluster
    this.#options = options
    this.#reading = reading
    this.#state = openMembership(options, cluster.env.random)
    this.#leader = new GroupLeader(coordinator, options.assignors)
    this.#alarm = new Alarm(cluster.env.clock, () => this.#step({ type: reading.isPolling ? 'polled' : 'tick' }))
    this.#patternAlarm = new Alarm(cluster.env.clock, () => void this.#findTopics())
    cluster.onChange(() => this.#compareCounts())
  }

  get isSubscribed(): boolean {
    return this.#state.phase !== 'idle' || this.#pattern !== undefined
  }

  /** The topics of the subscription. For a pattern: those found so far that match. */
  get topics(): ReadonlySet<string> {
    return this.#topics
  }

  /** 'cooperative' only if all supported assignors are, because the group may choose any of them. */
  get mode(): Assignor['mode'] {
    const isCooperative = (assignor: AssignorName | CustomAssignor) =>
      typeof assignor === 'string' && ASSIGNORS[assignor].mode === 'cooperative'
    return this.#options.assignors.every(isCooperative) ? 'cooperative' : 'eager'
  }

  get task(): Task | undefined {
    return this.#task
  }

  /** Why the member left the group for good; undefined otherwise. */
  get failure(): errors.KafkaError | undefined {
    return this.#state.failure
  }

  get isTroubled(): boolean {
    return this.#trouble !== undefined
  }

  /** Returns the error of an unreachable coordinator, once for each time it occurred. */
  takeTrouble(): errors.KafkaError | undefined {
    const trouble = this.#trouble
    this.#trouble = undefined
    return trouble
  }

  get identity(): Committer {
    const { memberId, generationId } = this.#state
    return { memberId, generationId, groupInstanceId: this.#options.groupInstanceId }
  }

  /** Joins the group, or joins it again with other topics. */
  subscribe(topics: readonly string[] | RegExp): void {
    const failed = this.#state.phase === 'failed'
    if (failed) this.#step({ type: 'unwanted', reason: 'the consumer subscribed again' })
    // Not checked by `instanceof`, because a pattern may come from another realm, as in some test runners.
    const isPattern = !Array.isArray(topics)
    this.#pattern = isPattern ? (topics as RegExp) : undefined
    if (isPattern) void this.#findTopics()
    else this.#takeTopics(new Set(topics))
  }

  /** Leaves the group, unless this is a static member. The caller gives up the assigned partitions. */
  unsubscribe(reason: string): void {
    this.#pattern = undefined
    this.#topics = new Set()
    this.#task = undefined
    this.#leader.forgetAssignment()
    this.#step({ type: 'unwanted', reason })
  }

  polled(): void {
    this.#step({ type: 'polled' })
  }

  /** Keeps the metadata of the assigned topics up to date, so that the leader notices new partitions. */
  wantTopics(): void {
    this.#leader.wantTopics()
  }

  /** @param o.rejoin  true if partitions were given up that another member is waiting for */
  done(task: Task, o: { readonly rejoin: boolean }): void {
    if (this.#task !== task) return
    this.#task = undefined
    if (task.type === 'apply') this.#previous = { owned: assignedPartitions(this.#reading), generationId: this.#state.generationId }
    this.#step(task.type === 'prepare' ? { type: 'prepared', id: task.id } : { type: 'applied', id: task.id, rejoin: o.rejoin })
  }

  commitRefused(code: number, generationId: number): void {
    this.#step({ type: 'commitRefused', code, generationId, byNewCoordinator: this.#isNewCoordinator })
  }

  /** Leaves the group as the consumer closes. Resolves when the coordinator has answered, or after `timeoutMs`. */
  async leave(reason: string, timeoutMs: number): Promise<void> {
    const { memberId } = this.#state
    // After a failure the coordinator may still count it: an assignor that threw an error keeps the others waiting.
    const leaves = this.isSubscribed && memberId !== '' && this.#options.groupInstanceId === null
    if (leaves) await this.#leave(memberId, reason, timeoutMs)
  }

  cancelTimers(): void {
    this.#alarm.cancel()
    this.#patternAlarm.cancel()
  }

  get #closed(): boolean {
    return isLeaving(this.#reading.closing)
  }

  get #isNewCoordinator(): boolean {
    return this.#acceptedAt !== this.#coordinator.changes
  }

  #step(event: MembershipEvent): void {
    if (this.#closed) return
    for (const effect of step(this.#state, event, this.#cluster.env.clock.now())) this.#perform(effect)
    this.#alarm.set(wakeAtMs(this.#state))
  }

  #perform(effect: MembershipEffect): void {
    switch (effect.type) {
      case 'prepare':
      case 'apply':
        this.#task = effect
        wake(this.#reading)
        break
      case 'join':
        void this.#during(effect.id, () => this.#join(effect))
        break
      case 'assign':
        void this.#during(effect.id, () => this.#assign(effect))
        break
      case 'recall':
        void this.#recall(effect)
        break
      case 'sync':
        void this.#during(effect.id, () => this.#sync(effect.id, effect.assignments))
        break
      case 'heartbeat':
        void this.#during(effect.id, () => this.#beat(effect.id))
        break
      case 'outwait':
        void this.#during(effect.id, () => this.#outwait(effect.id))
        break
      case 'leave':
        this.#log('info', 'left the group', { memberId: effect.memberId, reason: effect.reason })
        void this.#leave(effect.memberId, effect.reason, this.#options.requestTimeoutMs)
        break
      case 'forgetCoordinator':
        this.#coordinator.forget()
        break
      case 'failed':
        this.#task = undefined
        this.#log('warn', 'is no longer a member of the group', { reason: effect.error.message })
        wake(this.#reading)
        break
    }
  }

  /** Runs an operation and turns its failure into an event. */
  async #during(id: number, act: () => Promise<void>): Promise<void> {
    try {
      await act()
      this.#trouble = undefined
    } catch (error) {
      const failure = asFailure(error)
      const isUnusable = failure instanceof errors.KafkaError && failure.code === errors.BROKER_NOT_AVAILABLE
      if (isUnusable && !this.#closed) {
        this.#trouble = failure
        wake(this.#reading)
      }
      const refused =
        failure instanceof errors.KafkaError && !isUnusable
          ? failure
          : new errors.KafkaError(errors.NETWORK_EXCEPTION, failure.message, { cause: failure })
      this.#step({ type: 'refused', id, error: refused, byNewCoordinator: this.#isNewCoordinator })
    }
  }

  async #join({ id, memberId, reason }: Extract<MembershipEffect, { type: 'join' }>): Promise<void> {
    const { sessionTimeoutMs, maxPollIntervalMs, groupInstanceId, assignors } = this.#options
    const held = { owned: assignedPartitions(this.#reading), generationId: this.#state.generationId }
    const own = { topics: [...this.#topics], held, previous: this.#previous }
    const request = {
      groupId: this.#coordinator.groupId,
      sessionTimeoutMs,
      rebalanceTimeoutMs: maxPollIntervalMs,
      memberId,
      groupInstanceId,
      protocolType: PROTOCOL_TYPE,
      protocols: assignors.map(assignor =>
        typeof assignor === 'string'
          ? { name: assignor, metadata: encodeSubscription(assignor, own) }
          : { name: assignor.name, metadata: subscriptionOfCustom(assignor, own.topics) },
      ),
      reason,
    }
    const timeoutMs = Math.max(maxPollIntervalMs + JOIN_MARGIN_MS, this.#options.requestTimeoutMs)
    const answer = await this.#coordinator.request(JoinGroup, request, { lane: 'join', timeoutMs })
    if (answer.errorCode === errors.NONE) {
      const { generationId, leader } = answer
      this.#acceptedAt = this.#coordinator.changes
      this.#ownIds.add(answer.memberId)
      this.#log('debug', 'joined', { memberId: answer.memberId, generationId, leader, reason })
      this.#step({ type: 'joined', id, answer })
      return
    }
    const error = this.#refusal(answer.errorCode, 'joining')
    this.#step({ type: 'refused', id, error, memberId: answer.memberId, byNewCoordinator: this.#isNewCoordinator })
  }

  async #sync(id: number, assignments: readonly MemberAssignment[]): Promise<void> {
    const { groupId } = this.#coordinator
    const protocolName = this.#state.protocolName
    const timeoutMs = Math.max(this.#options.maxPollIntervalMs + JOIN_MARGIN_MS, this.#options.requestTimeoutMs)
    const request = { groupId, ...this.identity, protocolType: PROTOCOL_TYPE, protocolName, assignments }
    const answer = await this.#coordinator.request(SyncGroup, request, { lane: 'join', timeoutMs })
    if (answer.errorCode === errors.NONE) this.#step({ type: 'synced', id, assignment: answer.assignment })
    else throw this.#refusal(answer.errorCode, 'synchronizing')
  }

  async #beat(id: number): Promise<void> {
    const request = { groupId: this.#coordinator.groupId, ...this.identity }
    // At most half of the session, so that time is left to find the new coordinator if this one does not answer.
    const timeoutMs = Math.min(HEARTBEAT_TIMEOUT_MS, this.#options.sessionTimeoutMs / 2, this.#options.requestTimeoutMs)
    const answer = await this.#coordinator.request(Heartbeat, request, { timeoutMs })
    if (answer.errorCode !== errors.NONE) throw this.#refusal(answer.errorCode, 'a heartbeat')
    this.#acceptedAt = this.#coordinator.changes
    this.#step({ type: 'beaten', id })
  }

  /**
   * Waits until the other member with this group instance id is gone. A dead member is removed when its session ends.
   * If it is still there after that, another live process uses the id.
   */
  async #outwait(id: number): Promise<void> {
    const { clock } = this.#cluster.env
    const instanceId = this.#options.groupInstanceId!
    const waiting = new Deadline(clock, this.#options.sessionTimeoutMs + OUTWAIT_MARGIN_MS)
    const attempt = new Deadline(clock, waiting.timeoutMs + this.#options.requestTimeoutMs)
    this.#log('warn', 'waits until another member with its group instance id is gone', { instanceId })
    while (!this.#closed && id === this.#state.awaited) {
      const holder = await this.#coordinator.retrying(attempt, () => fetchMemberOfInstance(this.#coordinator, instanceId))
      if (holder === undefined || this.#ownIds.has(holder)) return this.#step({ type: 'vacant', id })
      if (waiting.elapsedMs >= waiting.timeoutMs) {
        const error = this.#refusal(errors.FENCED_INSTANCE_ID, 'joining')
        return this.#step({ type: 'refused', id, error })
      }
      await sleep(clock, OUTWAIT_EVERY_MS)
    }
  }

  async #leave(memberId: string, reason: string, timeoutMs: number): Promise<void> {
    const { groupId } = this.#coordinator
    const request = { groupId, memberId, members: [{ memberId, groupInstanceId: null, reason }] }
    const attempt = async () => {
      const { errorCode } = await this.#coordinator.request(LeaveGroup, request, { timeoutMs: Math.max(timeoutMs, LAST_ATTEMPT_MS) })
      if (errorCode !== errors.NONE) throw this.#refusal(errorCode, 'leaving')
    }
    // If the coordinator does not get the request, it removes the member after the session timeout.
    const deadline = new Deadline(this.#cluster.env.clock, Math.min(timeoutMs, LEAVE_TRIES_MS))
    await this.#coordinator.retrying(deadline, attempt).catch(asFailure)
  }

  #refusal(code: number, what: string): errors.KafkaError {
    return refusal(code, `${what} in group '${this.#coordinator.groupId}'`, null)
  }

  #log(level: 'debug' | 'info' | 'warn', event: string, fields: Record<string, unknown>): void {
    this.#cluster.env.logger.log(level, `consumer ${event}`, { group: this.#coordinator.groupId, ...fields })
  }

  // ---------------------------------------------------------------------------------------------------------------------------- leader

  async #assign(effect: Extract<MembershipEffect, { type: 'assign' }>): Promise<void> {
    this.#step({ type: 'assigned', id: effect.id, assignments: await this.#leader.assign(effect, () => this.#closed) })
  }

  async #recall(effect: Extract<MembershipEffect, { type: 'recall' }>): Promise<void> {
    const deadline = new Deadline(this.#cluster.env.clock, this.#options.requestTimeoutMs)
    const isOver = () => this.#closed || this.#state.generationId !== effect.generationId
    try {
      if (await this.#leader.recall(effect, deadline, isOver)) this.#compareCounts()
    } catch (error) {
      const { message } = asFailure(error)
      // Assigning again is always safe, while the current assignment may lack partitions.
      if (!isOver()) this.#step({ type: 'wanted', reason: `the current assignment could not be read: ${message}` })
    }
  }

  #compareCounts(): void {
    if (!this.#state.isLeader || this.#state.generationId === NO_GENERATION) return
    for (const reason of this.#leader.takeChanges()) this.#step({ type: 'wanted', reason })
  }

  // ------------------------------------------------------------------------------------------------------------------------------ topics

  #takeTopics(topics: ReadonlySet<string>): void {
    const same = topics.size === this.#topics.size && [...topics].every(topic => this.#topics.has(topic))
    if (same && this.#state.phase !== 'idle') return
    // So that the metadata is there when the group has its assignment.
    for (const topic of topics) this.#cluster.want(topic)
    this.#topics = topics
    this.#step({ type: 'wanted', reason: 'the subscription changed' })
  }

  /** Looks up the topics that match the pattern. Runs periodically, because topics are created and deleted. */
  async #findTopics(): Promise<void> {
    const pattern = this.#pattern
    if (pattern === undefined || this.#closed) return
    try {
      const connection = await this.#cluster.anyConnection()
      const { topics } = await askMetadata(connection, null, { allowAutoTopicCreation: false, timeoutMs: this.#options.requestTimeoutMs })
      if (this.#closed || this.#pattern !== pattern) return
      const names = topics.filter(({ errorCode, topic }) => errorCode === errors.NONE && !topic.isInternal).map(({ topic }) => topic.name)
      // Unlike `test`, `search` does not continue where the last match of a pattern with the flag `g` ended.
      this.#takeTopics(new Set(names.filter(name => name.search(pattern) >= 0)))
      this.#patternAlarm.set(this.#cluster.env.clock.now() + this.#options.metadataMaxAgeMs)
    } catch (error) {
      asFailure(error)
      if (!this.#closed) this.#patternAlarm.set(this.#cluster.env.clock.now() + PATTERN_RETRY_MS)
    }
  }
}
