// The lifecycle of one partition on this broker. The metadata log says what the partition is to be here; the rules below open its log,
// give it a role, take it offline or delete it, one piece of work after the other. The functions do no I/O: replicas.ts passes them events
// and performs their effects.
//
//   opening ──▶ idle ◀──▶ following         Every role begins at `idle`, and a role that ends leads back there.
//      ▲  │      ▲  └───▶ leading           A log that met damage, or that a full disk does not let open, is `offline`: it is opened again,
//      │  ▼      │          │               and serves nothing until the controller knows of a loss.
//     offline ◀──┴──────────┘               From any phase: `deleting`, when the metadata log takes the partition away.
//
// Facts: docs/internals/ARCHITECTURE.md, rules 2 and 3 (a leadership never outlives its process; recovery verdicts);
// kafka.server.ReplicaManager.applyDelta.
import type { Verdict } from '../log/log-store.ts'
import type { PartitionImage } from '../metadata/image/image.ts'

export interface Lifecycle {
  readonly nodeId: number
  /** The epoch of this broker's registration; -1: not registered yet, and the partition gets no role. */
  brokerEpoch: number
  /** The partition as the metadata log has it; undefined: this broker is to delete it. */
  wanted: PartitionImage | undefined
  /** unusable: a read met damage, or the disk had no space for what the opening writes. The log must be opened again. */
  log: 'closed' | 'open' | 'unusable'
  /** The leader, this broker or another, and its epoch; undefined: the replica neither leads nor follows. */
  role: { readonly leaderId: number; readonly leaderEpoch: number } | undefined
  /** The work under way. Nothing else begins before it is done. */
  work: LifecycleWork | undefined
  /** Something changed since the work under way began. */
  isDue: boolean
  /** Whether records of this copy were lost, and the controller, which may still elect it, has not agreed to that. */
  loss: 'none' | 'unreported' | 'reporting'
  /** The result of the last opening, as far as it got. The registration passes it to the controller. */
  found: { readonly verdict: Verdict; readonly loose: boolean } | undefined
  /**
   * The controller was asked to let another replica lead, because the disk had no space for opening the log. It is asked once: if the other
   * replicas have no space either, the leadership would go round.
   */
  hasYielded: boolean
  /** Records of the log are lost, and no role has accepted the rest yet. */
  isCorrupt: boolean
  isClosed: boolean
}

export type LifecycleEvent =
  /** The metadata log changed the partition, or something that it depends on. */
  | { readonly type: 'wanted'; readonly state: PartitionImage | undefined }
  | { readonly type: 'registered'; readonly brokerEpoch: number }
  | { readonly type: 'opened'; readonly verdict: Verdict; readonly loose: boolean }
  /** The disk is full. @param isSound  no damage was found */
  | { readonly type: 'openingRefused'; readonly isSound: boolean; readonly loose: boolean }
  /** The log is as a leader or follower needs it. */
  | { readonly type: 'prepared' }
  | { readonly type: 'deleted' }
  /** A read met damage in the log. */
  | { readonly type: 'damaged' }
  /** The controller heard of the loss. @param isAgreed  the metadata log says so; false: it never will */
  | { readonly type: 'lossReported'; readonly isAgreed: boolean }
  /** The disk has space again. */
  | { readonly type: 'spaceFreed' }
  /** Another broker serves again, and may lead in place of this one. */
  | { readonly type: 'otherIsBack' }
  /** The broker closes. */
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
  /** The leadership goes on with another in-sync set. */
  | { readonly type: 'updateIsr'; readonly state: PartitionImage }
  /** The replica follows, and is not in the in-sync set. */
  | { readonly type: 'outOfSync' }
  /** `lossReported` is due, however long that takes. */
  | { readonly type: 'reportLoss'; readonly brokerEpoch: number }
  /** Another eligible replica is to lead, because this log is not open. */
  | { readonly type: 'yield'; readonly brokerEpoch: number; readonly leaderEpoch: number }
  /** The partition is deleted, and not wanted again. */
  | { readonly type: 'forget' }

/** One call of `step`: the partition, and the effects so far. */
interface Step {
  readonly lifecycle: Lifecycle
  readonly effects: LifecycleEffect[]
}

/** A partition that is first assigned while the broker closes begins closed: its log is never opened. */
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

/** @returns at most one piece of work, as the last effect */
export function step(lifecycle: Lifecycle, event: LifecycleEvent): readonly LifecycleEffect[] {
  const at: Step = { lifecycle, effects: [] }
  switch (event.type) {
    case 'wanted':
      lifecycle.wanted = event.state
      // A role ends at once, whatever work is under way. A leader that is elected again stays one.
      if (!isInRole(lifecycle)) resign(at)
      reconcile(at)
      break
    case 'registered':
      lifecycle.brokerEpoch = event.brokerEpoch
      // A partition that this broker led before it registered is led only under a later change.
      if (lifecycle.wanted !== undefined && lifecycle.wanted.leader !== lifecycle.nodeId) reconcile(at)
      break
    case 'opened':
      noteOpened(at, event)
      break
    case 'openingRefused':
      lifecycle.work = undefined
      lifecycle.log = 'unusable'
      // The controller stops counting on a corrupt copy for good, and this may be the only one: it is called corrupt only if damage was
      // found.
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

/** Brings the partition to what is wanted now, or as soon as the work under way is done. */
function reconcile(at: Step): void {
  const { lifecycle } = at
  lifecycle.isDue = true
  if (lifecycle.work !== undefined || lifecycle.isClosed) return
  lifecycle.isDue = false
  if (lifecycle.wanted === undefined) deleteLog(at)
  else if (lifecycle.log === 'open') reconcileRole(at, lifecycle.wanted)
  else work(at, { type: 'open', isAgain: lifecycle.log === 'unusable' })
}

/** A piece of work is done. */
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
  // An earlier opening met the full disk before it found the damage, and the controller counts on this copy.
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
  // Before the registration the controller would not know the sender, and does not count on the copy.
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

/** The role that was prepared begins, unless the metadata log has another leader or epoch by now, or the log met damage. */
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
