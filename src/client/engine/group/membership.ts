// The rules for a member of a classic group: joining, synchronizing, heartbeats, rejoining, leaving. Does no I/O; the shell is member.ts.
//
// Facts: ConsumerCoordinator and AbstractCoordinator of the Java client.
// KIP-62: heartbeats continue while the user's program works, and a member that does not poll for max.poll.interval.ms leaves.
// KIP-345: static members do not leave. KIP-394: the coordinator assigns the member id, then the member joins again. KIP-429:
// cooperative members keep their partitions while they join. KIP-814: a static leader that returns may have to skip the assignment.
// Partitions are given up and taken over only inside `poll`, so that the program keeps the partitions it is working on until it asks for
// more records. The effects 'prepare' and 'apply' ask `poll` to do this, and the events 'prepared' and 'applied' report that it is done.
// There are no heartbeats while a join is unanswered, because the coordinator knows that the member waits.
import * as errors from '../../../protocol/errors.ts'
import { type Backoff, backoffMs, coordinatorIsAway } from '../cluster/retry.ts'

export interface MembershipOptions {
  readonly groupInstanceId: string | null
  /** Time between two heartbeats, in milliseconds. */
  readonly heartbeatIntervalMs: number
  /** Longest time between two polls, in milliseconds. After that the member leaves the group. */
  readonly maxPollIntervalMs: number
  readonly backoff: Backoff
}

/**
 * Phases of a member:
 * - idle: no subscription
 * - preparing: gives up partitions before it joins
 * - joining: waits for the answer to JoinGroup
 * - assigning: assigns partitions, as leader
 * - syncing: waits for its assignment
 * - applying: takes over the assignment
 * - stable: has its assignment
 * - failed: has left the group for good, see `failure`
 */
export type Phase = 'idle' | 'preparing' | 'joining' | 'assigning' | 'syncing' | 'applying' | 'stable' | 'failed'

export interface MembershipState {
  readonly options: MembershipOptions
  readonly random: { fraction(): number }
  phase: Phase
  /** Assigned by the coordinator; '' before that. */
  memberId: string
  /** -1 if this is not a member at the moment. */
  generationId: number
  isLeader: boolean
  protocolName: string
  /** Why the member has to join again; undefined if it does not have to. */
  rejoin: string | undefined
  /** Reason that the current join gives to the coordinator. */
  joinReason: string
  /** Id of the request, preparation or application that the phase waits for. Events with other ids are out of date and ignored. */
  awaited: number
  /** Time at which a failed join or sync is sent again. */
  retryAtMs: number
  attempts: number
  lastRequestId: number
  heartbeat: { requestId: number | undefined; dueAtMs: number }
  pollDeadlineMs: number
  failure: errors.KafkaError | undefined
  /** True while another member has the group instance id. That member may be dead, so this one joins when it is gone. */
  outwaits: boolean
}

export interface JoinAnswer {
  readonly generationId: number
  readonly memberId: string
  readonly leader: string
  readonly protocolName: string | null
  readonly skipAssignment: boolean
  readonly members: readonly JoinedMember[]
}

export interface JoinedMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly metadata: Buffer
}

export interface MemberAssignment {
  readonly memberId: string
  readonly assignment: Buffer
}

export type MembershipEvent =
  /** The subscription is new or has changed. */
  | { readonly type: 'wanted'; readonly reason: string }
  | { readonly type: 'unwanted'; readonly reason: string }
  | { readonly type: 'polled' }
  | { readonly type: 'prepared'; readonly id: number }
  | { readonly type: 'joined'; readonly id: number; readonly answer: JoinAnswer }
  | { readonly type: 'assigned'; readonly id: number; readonly assignments: readonly MemberAssignment[] }
  | { readonly type: 'synced'; readonly id: number; readonly assignment: Buffer }
  | { readonly type: 'applied'; readonly id: number /** Something was given up: somebody waits for it. */; readonly rejoin: boolean }
  | { readonly type: 'beaten'; readonly id: number }
  /** The coordinator refused a request, or could not be reached (NETWORK_EXCEPTION). `memberId` is set with MEMBER_ID_REQUIRED. */
  | {
      readonly type: 'refused'
      readonly id: number
      readonly error: errors.KafkaError
      readonly memberId?: string
      readonly byNewCoordinator?: boolean
    }
  /** The coordinator refused a commit that was made in `generationId`. */
  | { readonly type: 'commitRefused'; readonly code: number; readonly generationId: number; readonly byNewCoordinator?: boolean }
  /** No other member has the group instance id any more. */
  | { readonly type: 'vacant'; readonly id: number }
  | { readonly type: 'tick' }

export type MembershipEffect =
  /** Give up partitions that cannot be kept while joining. `lost`: other members may have them already. */
  | { readonly type: 'prepare'; readonly id: number; readonly lost: boolean }
  | { readonly type: 'join'; readonly id: number; readonly memberId: string; readonly reason: string }
  /** Assign the partitions to the members; on the leader only. */
  | { readonly type: 'assign'; readonly id: number; readonly protocolName: string; readonly members: readonly JoinedMember[] }
  /**
   * The group keeps the assignment that an earlier process of this static member made as leader.
   * Read it, so that later changes of topics are noticed.
   */
  | { readonly type: 'recall'; readonly generationId: number; readonly protocolName: string; readonly members: readonly JoinedMember[] }
  | { readonly type: 'sync'; readonly id: number; readonly assignments: readonly MemberAssignment[] }
  | { readonly type: 'apply'; readonly id: number; readonly assignment: Buffer }
  | { readonly type: 'heartbeat'; readonly id: number }
  | { readonly type: 'leave'; readonly memberId: string; readonly reason: string }
  /**
   * Wait until the member with the same group instance id is gone. Refuse with FENCED_INSTANCE_ID if it is still there after its session.
   */
  | { readonly type: 'outwait'; readonly id: number }
  /** Another broker coordinates the group now, or the coordinator cannot be reached. */
  | { readonly type: 'forgetCoordinator' }
  | { readonly type: 'failed'; readonly error: errors.KafkaError }

export const NO_GENERATION = -1

export function openMembership(options: MembershipOptions, random: { fraction(): number }): MembershipState {
  return {
    options,
    random,
    phase: 'idle',
    memberId: '',
    generationId: NO_GENERATION,
    isLeader: false,
    protocolName: '',
    rejoin: undefined,
    joinReason: '',
    awaited: 0,
    retryAtMs: Number.POSITIVE_INFINITY,
    attempts: 0,
    lastRequestId: 0,
    heartbeat: { requestId: undefined, dueAtMs: Number.POSITIVE_INFINITY },
    pollDeadlineMs: Number.POSITIVE_INFINITY,
    failure: undefined,
    outwaits: false,
  }
}

export function step(state: MembershipState, event: MembershipEvent, now: number): MembershipEffect[] {
  const effects: MembershipEffect[] = []
  if (state.phase !== 'failed' || event.type === 'unwanted') take(state, event, now, effects)
  if (state.phase !== 'failed') maybeLeaveForSilence(state, now, effects)
  sendWhatIsDue(state, now, effects)
  return effects
}

/** Time at which a `tick` has something to do. */
export function wakeAtMs(state: MembershipState): number {
  return Math.min(
    state.retryAtMs,
    beats(state) && state.heartbeat.requestId === undefined ? state.heartbeat.dueAtMs : Number.POSITIVE_INFINITY,
    isMember(state) ? state.pollDeadlineMs : Number.POSITIVE_INFINITY,
  )
}

function take(state: MembershipState, event: MembershipEvent, now: number, effects: MembershipEffect[]): void {
  if ('id' in event && event.type !== 'beaten' && event.type !== 'refused' && event.id !== state.awaited) return
  switch (event.type) {
    case 'wanted':
      if (state.phase === 'idle') state.pollDeadlineMs = now + state.options.maxPollIntervalMs
      joinAgain(state, event.reason, effects)
      break
    case 'unwanted':
      leave(state, event.reason, effects)
      state.phase = 'idle'
      state.rejoin = undefined
      state.failure = undefined
      state.outwaits = false
      break
    case 'polled':
      state.pollDeadlineMs = now + state.options.maxPollIntervalMs
      break
    case 'prepared':
      state.phase = 'joining'
      state.attempts = 0
      state.retryAtMs = now
      break
    case 'joined':
      takeJoined(state, event.answer, now, effects)
      break
    case 'assigned':
      sync(state, event.assignments, effects)
      break
    case 'synced':
      state.attempts = 0
      state.phase = 'applying'
      effects.push({ type: 'apply', id: newId(state), assignment: event.assignment })
      break
    case 'applied':
      state.phase = 'stable'
      if (event.rejoin) state.rejoin ??= 'partitions were revoked'
      if (state.rejoin !== undefined) prepare(state, effects)
      break
    case 'beaten':
      if (event.id === state.heartbeat.requestId) state.heartbeat.requestId = undefined
      break
    case 'refused':
      takeRefusal(state, event, now, effects)
      break
    case 'commitRefused':
      takeCommitRefusal(state, event, effects)
      break
    case 'vacant':
      state.outwaits = false
      state.retryAtMs = now
      break
    case 'tick':
      break
  }
}

/** Makes the member join again: at once if it is idle or stable, else when the current join has ended. */
function joinAgain(state: MembershipState, reason: string, effects: MembershipEffect[]): void {
  state.rejoin ??= reason
  if (state.phase === 'idle' || state.phase === 'stable') prepare(state, effects)
}

function prepare(state: MembershipState, effects: MembershipEffect[]): void {
  state.phase = 'preparing'
  state.retryAtMs = Number.POSITIVE_INFINITY
  effects.push({ type: 'prepare', id: newId(state), lost: state.generationId === NO_GENERATION })
}

function newId(state: MembershipState): number {
  state.awaited = ++state.lastRequestId
  return state.awaited
}

function takeJoined(state: MembershipState, answer: JoinAnswer, now: number, effects: MembershipEffect[]): void {
  state.memberId = answer.memberId
  state.generationId = answer.generationId
  state.protocolName = answer.protocolName ?? ''
  state.isLeader = answer.leader === answer.memberId
  state.attempts = 0
  state.heartbeat.dueAtMs = now + state.options.heartbeatIntervalMs
  if (state.isLeader && !answer.skipAssignment) {
    state.phase = 'assigning'
    effects.push({ type: 'assign', id: newId(state), protocolName: state.protocolName, members: answer.members })
    return
  }
  const { generationId, protocolName } = state
  if (state.isLeader) effects.push({ type: 'recall', generationId, protocolName, members: answer.members })
  sync(state, [], effects)
}

function sync(state: MembershipState, assignments: readonly MemberAssignment[], effects: MembershipEffect[]): void {
  state.phase = 'syncing'
  effects.push({ type: 'sync', id: newId(state), assignments })
}

// ---------------------------------------------------------------------------------------------------------------------------- refusals

function takeRefusal(
  state: MembershipState,
  { id, error, memberId, byNewCoordinator = false }: Extract<MembershipEvent, { type: 'refused' }>,
  now: number,
  effects: MembershipEffect[],
): void {
  if (id === state.heartbeat.requestId) {
    state.heartbeat.requestId = undefined
    if (coordinatorIsAway(error.code)) effects.push({ type: 'forgetCoordinator' })
    if (error.retriable) state.heartbeat.dueAtMs = now + retryDelayMs(state, 1)
    else takeRejection(state, { code: error.code, reason: 'the coordinator asked for it', byNewCoordinator }, effects)
    return
  }
  if (id !== state.awaited) return
  if (error.code === errors.MEMBER_ID_REQUIRED && memberId !== undefined) {
    state.memberId = memberId
    state.retryAtMs = now
    return
  }
  if (coordinatorIsAway(error.code)) effects.push({ type: 'forgetCoordinator' })
  if (error.retriable || (state.phase === 'joining' && error.code === errors.REBALANCE_IN_PROGRESS)) {
    // The coordinator may have received the lost request. The answer to the next join shows that.
    state.phase = 'joining'
    state.attempts++
    state.retryAtMs = now + retryDelayMs(state, state.attempts)
    newId(state)
  } else takeRejection(state, { code: error.code, reason: error.message, error, byNewCoordinator }, effects)
}

/** Handles a refused commit. REBALANCE_IN_PROGRESS only matters if the member does not know of the rebalance yet. */
function takeCommitRefusal(
  state: MembershipState,
  { code, generationId, byNewCoordinator = false }: Extract<MembershipEvent, { type: 'commitRefused' }>,
  effects: MembershipEffect[],
): void {
  if (generationId !== state.generationId || state.phase === 'joining') return
  if (code === errors.REBALANCE_IN_PROGRESS && state.phase !== 'stable') return
  takeRejection(state, { code, reason: 'a commit was refused', byNewCoordinator }, effects)
}

interface Rejection {
  readonly code: number
  readonly reason: string
  readonly error?: errors.KafkaError
  readonly byNewCoordinator: boolean
}

/**
 * Reacts to an error by which the coordinator says that the member is unknown, fenced or in an old generation.
 * Which request was refused does not matter.
 */
function takeRejection(state: MembershipState, { code, reason, error, byNewCoordinator }: Rejection, effects: MembershipEffect[]): void {
  if (code === errors.FENCED_INSTANCE_ID && byNewCoordinator && !state.outwaits) {
    // The new coordinator may know an earlier member id of this same instance.
    // Joining at once could remove another process that rightly uses the instance id.
    state.memberId = ''
    state.outwaits = true
    loseAll(state, 'the new coordinator has another member with this group instance id', effects)
    return
  }
  switch (code) {
    case errors.REBALANCE_IN_PROGRESS:
      if (state.phase === 'syncing') {
        state.rejoin = reason
        prepare(state, effects)
      } else joinAgain(state, reason, effects)
      return
    case errors.UNKNOWN_MEMBER_ID:
      state.memberId = ''
      loseAll(state, 'the coordinator did not know the member', effects)
      return
    case errors.ILLEGAL_GENERATION:
      loseAll(state, 'the generation was out of date', effects)
      return
    default:
      state.failure = error ?? new errors.KafkaError(code)
      if (code === errors.FENCED_INSTANCE_ID) state.failure = new errors.KafkaError(code, whyFenced(state), { cause: error })
      state.phase = 'failed'
      state.generationId = NO_GENERATION
      state.retryAtMs = Number.POSITIVE_INFINITY
      newId(state)
      effects.push({ type: 'failed', error: state.failure })
  }
}

function whyFenced({ options }: MembershipState): string {
  return `another member joined with the group instance id '${options.groupInstanceId}': give each process its own id`
}

/** The member has left the group, and other members may have its partitions. */
function loseAll(state: MembershipState, reason: string, effects: MembershipEffect[]): void {
  state.generationId = NO_GENERATION
  state.heartbeat.requestId = undefined
  state.rejoin = reason
  prepare(state, effects)
}

// -------------------------------------------------------------------------------------------------------------------------------- time

function isMember({ phase, generationId }: MembershipState): boolean {
  return generationId !== NO_GENERATION && phase !== 'idle' && phase !== 'failed'
}

function beats(state: MembershipState): boolean {
  return isMember(state) && state.phase !== 'joining'
}

function sendWhatIsDue(state: MembershipState, now: number, effects: MembershipEffect[]): void {
  if (state.phase === 'joining' && now >= state.retryAtMs && state.outwaits) {
    state.retryAtMs = Number.POSITIVE_INFINITY
    effects.push({ type: 'outwait', id: newId(state) })
  } else if (state.phase === 'joining' && now >= state.retryAtMs) {
    state.retryAtMs = Number.POSITIVE_INFINITY
    // Reasons to rejoin that come up from now on need another join. Heartbeats sent before this join no longer matter.
    state.joinReason = state.rejoin ?? state.joinReason
    state.rejoin = undefined
    state.heartbeat.requestId = undefined
    effects.push({ type: 'join', id: newId(state), memberId: state.memberId, reason: state.joinReason })
  }
  const { heartbeat } = state
  if (!beats(state) || heartbeat.requestId !== undefined || now < heartbeat.dueAtMs) return
  heartbeat.requestId = ++state.lastRequestId
  heartbeat.dueAtMs = now + state.options.heartbeatIntervalMs
  effects.push({ type: 'heartbeat', id: heartbeat.requestId })
}

function maybeLeaveForSilence(state: MembershipState, now: number, effects: MembershipEffect[]): void {
  if (!isMember(state) || now < state.pollDeadlineMs) return
  const reason = `no poll for ${state.options.maxPollIntervalMs} ms`
  leave(state, reason, effects)
  loseAll(state, reason, effects)
}

/** Leaves the group. Static members send nothing, because they are expected to return. */
function leave(state: MembershipState, reason: string, effects: MembershipEffect[]): void {
  if (state.memberId !== '' && state.options.groupInstanceId === null && state.phase !== 'failed') {
    effects.push({ type: 'leave', memberId: state.memberId, reason })
  }
  state.memberId = ''
  state.generationId = NO_GENERATION
  state.heartbeat.requestId = undefined
  state.retryAtMs = Number.POSITIVE_INFINITY
  newId(state)
}

function retryDelayMs(state: MembershipState, attempts: number): number {
  return backoffMs(state.options.backoff, attempts, state.random.fraction())
}
