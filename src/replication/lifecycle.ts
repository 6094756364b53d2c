// The lifecycle of one partition on this broker. The metadata log gives the desired state. This state machine gets there one operation at a
// time: it opens the log, makes the replica a leader or follower, takes it offline, or deletes it. There is no I/O here: replicas.ts
// delivers the events and performs the effects.
//
//   opening ──▶ idle ◀──▶ following         Every role starts from `idle`, and returns there when it ends.
//      ▲  │      ▲  └───▶ leading           A log is `offline` if it is damaged, or cannot be opened on a full disk. It is reopened,
//      │  ▼      │          │               and serves nothing until the controller has recorded any loss of records.
//     offline ◀──┴──────────┘               From any phase: `deleting`, when the partition is removed from this broker.
//
// Sources: docs/internals/ARCHITECTURE.md, rules 2 and 3; kafka.server.ReplicaManager.applyDelta.
import type { Verdict } from '../log/log-store.ts'
import type { PartitionImage } from '../metadata/image/image.ts'

export interface Lifecycle {
  readonly nodeId: number
  /** This broker's epoch; -1 until it has registered. Before that, the replica neither leads nor follows. */
  brokerEpoch: number
  /** The desired state of the partition, from the metadata log; undefined if this broker must delete its replica. */
  wanted: PartitionImage | undefined
  /** The state of the log. It is `unusable`, and must be reopened, after a read found corrupt data or opening failed on a full disk. */
  log: 'closed' | 'open' | 'unusable'
  /** The leader (this broker or another) and leader epoch under which the replica runs; undefined if it neither leads nor follows. */
  role: { readonly leaderId: number; readonly leaderEpoch: number } | undefined
  /** The asynchronous operation in progress. Only one runs at a time. */
  work: LifecycleWork | undefined
  /** True if something changed while the log was being opened, prepared or deleted. `reconcile` must then run again afterwards. */
  isDue: boolean
  /** Tracks a loss of records that the controller has not recorded yet. Until it has, the replica must not lead or follow. */
  loss: 'none' | 'unreported' | 'reporting'
  /**
   * The result of the last log recovery, which the broker sends to the controller when it registers. `loose` is true if the log may lack
   * records that were acknowledged before the restart.
   */
  found: { readonly verdict: Verdict; readonly loose: boolean } | undefined
  /**
   * True once this broker has asked the controller for another leader, because the log cannot be opened on a full disk. It asks only once.
   * Otherwise the leadership would rotate for ever when all disks are full.
   */
  hasYielded: boolean
  /** True if recovery found the log corrupt. When the replica next leads or follows, the remaining records count as the whole log. */
  isCorrupt: boolean
  isClosed: boolean
}

export type LifecycleEvent =
  /** A metadata change affects the partition. `state` is its desired state; undefined if this broker must delete its replica. */
  | { readonly type: 'wanted'; readonly state: PartitionImage | undefined }
  | { readonly type: 'registered'; readonly brokerEpoch: number }
  | { readonly type: 'opened'; readonly verdict: Verdict; readonly loose: boolean }
  /** The log could not be opened because the disk is full. `isSound` is true if no corruption was found. */
  | { readonly type: 'openingRefused'; readonly isSound: boolean; readonly loose: boolean }
  /** The `prepare` operation has finished: the log is ready for its new role. */
  | { readonly type: 'prepared' }
  | { readonly type: 'deleted' }
  /** A read found corrupt data in the log. */
  | { readonly type: 'damaged' }
  /** The result of telling the controller that this replica has lost records. `isAgreed` is true if the metadata log has recorded that. */
  | { readonly type: 'lossReported'; readonly isAgreed: boolean }
  /** The disk has space again. */
  | { readonly type: 'spaceFreed' }
  /** Another broker is live again, and could take over the leadership. */
  | { readonly type: 'otherIsBack' }
  /** The broker is shutting down. */
  | { readonly type: 'closed' }

/** Effects that take time. Each ends with an event: `opened` or `openingRefused`, `prepared`, `deleted`. */
export type LifecycleWork =
  | { readonly type: 'open'; readonly isAgain: boolean }
  | { readonly type: 'prepare'; readonly state: PartitionImage; readonly acceptsDamage: boolean }
  | { readonly type: 'delete' }

export type LifecycleEffect =
  | LifecycleWork
  | { readonly type: 'lead'; readonly state: PartitionImage }
  | { readonly type: 'follow'; readonly leaderId: number; readonly leaderEpoch: number }
  | { readonly type: 'resign' }
  /** Apply a new ISR within the same leader epoch. */
  | { readonly type: 'updateIsr'; readonly state: PartitionImage }
  /** The replica follows, and is not in the ISR. */
  | { readonly type: 'outOfSync' }
  /** Tell the controller that this replica has lost records, and deliver `lossReported`. There is no timeout. */
  | { readonly type: 'reportLoss'; readonly brokerEpoch: number }
  /** Ask the controller to elect another replica, because this log cannot be opened. */
  | { readonly type: 'yield'; readonly brokerEpoch: number; readonly leaderEpoch: number }
  /** Drop the partition's state: its log is deleted, and it has not been assigned to this broker again. */
  | { readonly type: 'forget' }

/** One call of `step`: the partition, and the effects so far. */
interface Step {
  readonly lifecycle: Lifecycle
  readonly effects: LifecycleEffect[]
}

/** If the broker is already shutting down, pass `isClosed`: the partition's log is then never opened. */
export function newLifecycle({ nodeId, brokerEpoch, isClosed }: Pick<Lifecycle, 'nodeId' | 'brokerEpoch' | 'isClosed'>): Lifecycle {
  return {
    nodeId,
    brokerEpoch,
    wanted: undefined,
    log: 'closed',
    role: undefined,
    work: undefined,
    isDue: false,
    loss: 'none',
    found: undefined,
    hasYielded: false,
    isCorrupt: false,
    isClosed,
  }
}

/** Handles one event. At most one of the effects is an asynchronous operation (`LifecycleWork`), and it comes last. */
export function step(lifecycle: Lifecycle, event: LifecycleEvent): readonly LifecycleEffect[] {
  const at: Step = { lifecycle, effects: [] }
  switch (event.type) {
    case 'wanted':
      lifecycle.wanted = event.state
      // An outdated role ends at once, even during an operation. A leader that is re-elected does not resign.
      if (!isInRole(lifecycle)) resign(at)
      reconcile(at)
      break
    case 'registered':
      lifecycle.brokerEpoch = event.brokerEpoch
      // If the metadata names this broker as leader, that dates from before it registered. It must wait for a new election to lead.
      if (lifecycle.wanted !== undefined && lifecycle.wanted.leader !== lifecycle.nodeId) reconcile(at)
      break
    case 'opened':
      noteOpened(at, event)
      break
    case 'openingRefused':
      lifecycle.work = undefined
      lifecycle.log = 'unusable'
      // A full disk alone must not mark the log `corrupt`: the controller stops electing a corrupt replica, and there may be no other.
      lifecycle.found = { verdict: event.isSound ? 'torn' : 'corrupt', loose: event.isSound && event.loose }
      afterWork(at)
      break
    case 'prepared':
      takeRole(at)
      break
    case 'deleted':
      lifecycle.work = undefined
      if (lifecycle.wanted === undefined) at.effects.push({ type: 'forget' })
      else afterWork(at)
      break
    case 'damaged':
      if (lifecycle.log !== 'open') break
      lifecycle.log = 'unusable'
      if (lifecycle.loss === 'none') lifecycle.loss = 'unreported'
      resign(at)
      if (lifecycle.wanted !== undefined) reconcile(at)
      break
    case 'lossReported':
      lifecycle.loss = event.isAgreed ? 'none' : 'unreported'
      if (event.isAgreed && lifecycle.wanted !== undefined) reconcile(at)
      break
    case 'spaceFreed':
      if (lifecycle.log === 'unusable' && lifecycle.wanted !== undefined) reconcile(at)
      break
    case 'otherIsBack':
      lifecycle.hasYielded = false
      if (lifecycle.log === 'unusable' && lifecycle.wanted !== undefined) reconcile(at)
      break
    case 'closed':
      lifecycle.isClosed = true
      break
  }
  return at.effects
}

function isInRole({ nodeId, role, wanted }: Lifecycle): boolean {
  if (role === undefined || wanted === undefined || role.leaderId !== wanted.leader) return false
  return role.leaderId === nodeId || role.leaderEpoch === wanted.leaderEpoch
}

function resign({ lifecycle, effects }: Step): void {
  if (lifecycle.role === undefined) return
  lifecycle.role = undefined
  effects.push({ type: 'resign' })
}

/** Moves the partition towards its desired state: now, or when the running operation has finished. */
function reconcile(at: Step): void {
  const { lifecycle } = at
  lifecycle.isDue = true
  if (lifecycle.work !== undefined || lifecycle.isClosed) return
  lifecycle.isDue = false
  if (lifecycle.wanted === undefined) deleteLog(at)
  else if (lifecycle.log === 'open') reconcileRole(at, lifecycle.wanted)
  else work(at, { type: 'open', isAgain: lifecycle.log === 'unusable' })
}

/** Continues after an asynchronous operation has finished. */
function afterWork(at: Step): void {
  const { lifecycle } = at
  if (lifecycle.isDue) reconcile(at)
  else if (lifecycle.wanted !== undefined && !lifecycle.isClosed) reconcileRole(at, lifecycle.wanted)
}

function work({ lifecycle, effects }: Step, next: LifecycleWork): void {
  lifecycle.work = next
  effects.push(next)
}

function deleteLog(at: Step): void {
  resign(at)
  at.lifecycle.log = 'closed'
  work(at, { type: 'delete' })
}

function noteOpened(at: Step, { verdict, loose }: Extract<LifecycleEvent, { type: 'opened' }>): void {
  const { lifecycle } = at
  const wasUnusable = lifecycle.log === 'unusable'
  // Reopening found corruption that the earlier attempt missed, because it failed on a full disk. The controller must still be told.
  if (wasUnusable && verdict === 'corrupt' && lifecycle.found?.verdict !== 'corrupt' && lifecycle.loss === 'none')
    lifecycle.loss = 'unreported'
  lifecycle.work = undefined
  lifecycle.log = 'open'
  lifecycle.hasYielded = false
  lifecycle.found = { verdict, loose }
  lifecycle.isCorrupt = verdict === 'corrupt'
  afterWork(at)
}

function reconcileRole(at: Step, wanted: PartitionImage): void {
  const { lifecycle, effects } = at
  const { nodeId, brokerEpoch, role } = lifecycle
  // Report lost records only once this broker has registered. Until then the controller rejects the report, and does not elect this
  // replica.
  if (lifecycle.loss === 'unreported' && brokerEpoch !== -1) {
    lifecycle.loss = 'reporting'
    effects.push({ type: 'reportLoss', brokerEpoch })
  }
  if (lifecycle.loss !== 'none') return
  if (lifecycle.log !== 'open') {
    const leads = wanted.leader === nodeId && wanted.replicas.length > 1
    if (!leads || brokerEpoch === -1 || lifecycle.hasYielded) return
    lifecycle.hasYielded = true
    effects.push({ type: 'yield', brokerEpoch, leaderEpoch: wanted.leaderEpoch })
    return
  }
  if (brokerEpoch === -1 || wanted.leader === -1) resign(at)
  else if (!isInRole(lifecycle)) prepare(at, wanted)
  else if (wanted.leader !== nodeId) {
    if (!wanted.isr.includes(nodeId)) effects.push({ type: 'outOfSync' })
  } else if (role?.leaderEpoch === wanted.leaderEpoch) effects.push({ type: 'updateIsr', state: wanted })
  else lead(at, wanted)
}

function prepare(at: Step, state: PartitionImage): void {
  resign(at)
  work(at, { type: 'prepare', state, acceptsDamage: at.lifecycle.isCorrupt })
}

/** Starts the prepared role, unless the leader or its epoch has changed meanwhile, or the log was found to be damaged. */
function takeRole(at: Step): void {
  const { lifecycle, effects } = at
  const { work: done, wanted } = lifecycle
  lifecycle.work = undefined
  lifecycle.isCorrupt = false
  const state = done?.type === 'prepare' ? done.state : undefined
  const isWanted = state !== undefined && wanted?.leader === state.leader && wanted.leaderEpoch === state.leaderEpoch
  if (isWanted && lifecycle.log === 'open' && !lifecycle.isClosed) {
    if (state.leader === lifecycle.nodeId) lead(at, state)
    else {
      lifecycle.role = { leaderId: state.leader, leaderEpoch: state.leaderEpoch }
      effects.push({ type: 'follow', ...lifecycle.role })
    }
  }
  if (lifecycle.isDue) reconcile(at)
}

function lead({ lifecycle, effects }: Step, state: PartitionImage): void {
  lifecycle.role = { leaderId: lifecycle.nodeId, leaderEpoch: state.leaderEpoch }
  effects.push({ type: 'lead', state })
}
