// One memory budget for the requests of all connections of a node (queued.max.request.bytes). Incomplete requests count too.
// Pure except for one timer.
//
// A frame above 16 KiB must be admitted as a whole:
// - If it does not fit the budget, its connection is paused. A paused connection holds at most 16 KiB plus one read.
//   Connections resume in order, and none is closed to make space for others. One frame is always admitted.
// - If an admitted connection sends too little for a second while others wait, only the bytes it has sent still count.
//   It must ask again when it sends more. So a stalled frame uses no more of the budget than its own bytes.
// - A frame above a quarter of the budget ("huge") counts separately, and only one is admitted at a time. So a node holds at most the
//   budget and one such frame. If the huge frame stalls for five seconds while others wait for its place, its connection is closed.
//
// For smaller frames, the connections that hold the most are paused first:
// - At three quarters of the budget, connections that hold 64 KiB are paused; at the full budget, those that hold 4 KiB.
//   They resume when a third of that mark has been released.
// - Reading stops before the next connection's bytes are taken, so a mark is exceeded by one read at most.
// - Thousands of connections with few bytes each can still exceed the budget.
//   At twice the budget, those that have waited longest within a frame are closed.
//
// At least one request always makes progress. If no memory was released for a while,
// the connection that has waited longest within a frame is preferred: it is read to the end of that frame, even beyond the budget.
// If it sends too little, it is closed, so that a stalled frame does not block the budget for ever.
// Now and then, some paused connections are read from anyway, because only reading shows that a peer has gone.
//
// Source: the memory pool of kafka.network.SocketServer pauses channels in the same way. It counts a frame from its first byte,
// with the announced length.
import type { Clock, Timer } from '../../env/env.ts'

interface Tier {
  /** The tier pauses connections that hold at least this many bytes. */
  readonly heldBytes: number
  /** Part of the budget at which it pauses them. */
  readonly stopAt: number
  /** Part of the budget at which they resume. */
  readonly goOnAt: number
}

const TIERS: readonly Tier[] = [
  { heldBytes: 64 * 1024, stopAt: 0.75, goOnAt: 0.5 },
  { heldBytes: 4096, stopAt: 1, goOnAt: 0.67 },
]
/** A frame above this part of the budget is huge. */
const HUGE_FROM = 0.25
/**
 * Above this multiple of the budget, connections are closed, until usage is below CUT_OFF_TO.
 * It is 2 because half the memory of incomplete frames may be reserved but never written.
 */
const CUT_OFF_AT = 2
const CUT_OFF_TO = 1.875
const TICK_MS = 250
/** Fewest bytes that the preferred connection must send per tick. */
const LEAST_PER_TICK_BYTES = 16 * 1024
/** Number of ticks between two checks of admitted connections while others wait. Each must have sent LEAST_PER_POLL_BYTES in between. */
const POLL_TICKS = 4
const LEAST_PER_POLL_BYTES = 16 * 1024
/** The connection of a huge frame is closed when this many checks in a row found too little progress. */
const MAX_STALLED_POLLS = 5
/** Number of paused connections that are read from in each tick. */
const PROBES = 16

export interface BudgetUser {
  /** Bytes of its requests in memory, complete or not. An admitted frame counts with its full length. */
  readonly heldBytes: number
  /** True if a frame has begun and is incomplete. */
  readonly isMidFrame: boolean
  /** False while it is paused. It may also be paused by its own limits; then it resumes when its own requests are answered. */
  readonly isReadFrom: boolean
  /** True if its requests do not continue because the client does not read its responses. */
  readonly hasUnsentAnswers: boolean
  /** Total bytes received since it was opened. */
  readonly receivedBytes: number
  stopReading(): void
  readOn(): void
  /** Its large frame is admitted and may be held as a whole. */
  admit(): void
  /** Withdraws the admission until the connection asks again. */
  withdrawAdmission(): void
  destroy(reason: string): void
}

interface Seen {
  /** Value of `BudgetUser.receivedBytes` at the last check. */
  receivedBytes: number
  stalledPolls: number
}

export class RequestBudget {
  readonly #limitBytes: number
  readonly #clock: Clock
  readonly #everybody: Iterable<BudgetUser>
  /** Paused connections with the tier that paused them, the longest waiting first. */
  readonly #waiting = new Map<BudgetUser, Tier>()
  /** Tiers whose mark `stopAt` was reached. */
  readonly #reached = new Set<Tier>()
  /** Connections that wait for the admission of a frame, with its size in bytes; the longest waiting first. */
  readonly #asking = new Map<BudgetUser, number>()
  readonly #askingHuge = new Map<BudgetUser, number>()
  /** Connections whose admitted frame is incomplete. */
  readonly #admitted = new Map<BudgetUser, Seen>()
  /** The admitted huge frame, until its memory is released. */
  #huge: { readonly user: BudgetUser; readonly frameBytes: number; isWhole: boolean } | undefined
  #usedBytes = 0
  /** Total bytes read from all connections. */
  takenBytes = 0
  #preferred: { readonly user: BudgetUser; receivedBytes: number } | undefined
  #gaveBack = false
  #ticks = 0
  #timer: Timer | undefined

  constructor(clock: Clock, o: { limitBytes: number; everybody: Iterable<BudgetUser> }) {
    this.#clock = clock
    this.#limitBytes = o.limitBytes
    this.#everybody = o.everybody
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** Bytes left until the budget is used up. */
  get leftBytes(): number {
    return Math.max(0, this.#limitBytes - this.#usedBytes)
  }

  get waitingCount(): number {
    return this.#waiting.size + this.#asking.size + this.#askingHuge.size
  }

  /** True if a huge frame waits for the end of another one. */
  get hasHugeWaiting(): boolean {
    return this.#askingHuge.size > 0
  }

  /**
   * Asks whether all of a frame that `user` has begun may be held. If so, the whole frame counts from now on.
   * @returns false if the connection must wait for `BudgetUser.admit`
   */
  mayHold(user: BudgetUser, frameBytes: number): boolean {
    if (this.#asking.has(user) || this.#askingHuge.has(user)) return false
    const isHuge = frameBytes > this.#limitBytes * HUGE_FROM
    const asking = isHuge ? this.#askingHuge : this.#asking
    const fits = isHuge ? this.#huge === undefined : this.#fits(frameBytes)
    if (asking.size === 0 && fits) {
      this.#admit(user, frameBytes, isHuge)
      return true
    }
    asking.set(user, frameBytes)
    // It now waits for the admission, no longer with the paused connections.
    this.#waiting.delete(user)
    this.#arm()
    return false
  }

  #fits(frameBytes: number): boolean {
    return this.#admitted.size === 0 || this.#countedBytes + frameBytes <= this.#limitBytes
  }

  #admit(user: BudgetUser, frameBytes: number, isHuge: boolean): void {
    this.#admitted.set(user, { receivedBytes: Number.NEGATIVE_INFINITY, stalledPolls: 0 })
    if (isHuge) this.#huge = { user, frameBytes, isWhole: false }
  }

  /** True if the frame that `user` has begun was admitted as a whole. */
  isAdmitted(user: BudgetUser): boolean {
    return this.#admitted.has(user)
  }

  /** Any frame of `user` is complete. */
  frameCompleted(user: BudgetUser): void {
    if (this.#admitted.size === 0 || !this.#admitted.delete(user)) return
    if (this.#huge?.user === user) this.#huge.isWhole = true
  }

  /** The number of bytes that `user` holds has changed. */
  changed(user: BudgetUser, byBytes: number): void {
    this.#usedBytes += byBytes
    if (byBytes < 0) {
      this.#gaveBack = true
      // The connection stays preferred, and so counts separately, until the memory of its request is released.
      if (this.#preferred?.user === user && !user.isMidFrame && user.heldBytes < TIERS[0]!.heldBytes) this.#preferred = undefined
      if (this.#huge?.user === user && this.#huge.isWhole && user.heldBytes < this.#huge.frameBytes) this.#huge = undefined
      this.#admitWaiting()
      if (this.#reached.size > 0) this.#open()
    } else if (this.#usedBytes >= this.#limitBytes * TIERS[0]!.stopAt) {
      this.#shut(user)
      if (this.#countedBytes >= this.#limitBytes * CUT_OFF_AT) this.#cutOff()
    }
  }

  /** @param heldBytes  the bytes that the connection held at its end */
  gone(user: BudgetUser, heldBytes: number): void {
    this.#waiting.delete(user)
    this.#asking.delete(user)
    this.#askingHuge.delete(user)
    this.#admitted.delete(user)
    if (this.#preferred?.user === user) this.#preferred = undefined
    if (this.#huge?.user === user) this.#huge = undefined
    if (heldBytes !== 0) this.changed(user, -heldBytes)
    else this.#admitWaiting()
  }

  #admitWaiting(): void {
    for (const [user, frameBytes] of this.#asking) {
      if (!this.#fits(frameBytes)) break
      this.#asking.delete(user)
      this.#admit(user, frameBytes, false)
      user.admit()
    }
    for (const [user, frameBytes] of this.#askingHuge) {
      if (this.#huge !== undefined) break
      this.#askingHuge.delete(user)
      this.#admit(user, frameBytes, true)
      user.admit()
    }
  }

  /** Used bytes without those of the preferred connection and the huge frame, which do not count against the others. */
  get #countedBytes(): number {
    const preferred = this.#preferred?.user
    const huge = this.#huge?.user
    return this.#usedBytes - (preferred?.heldBytes ?? 0) - (huge === preferred ? 0 : (huge?.heldBytes ?? 0))
  }

  #shut(user: BudgetUser): void {
    for (const tier of TIERS) {
      if (this.#reached.has(tier)) {
        if (user.heldBytes >= tier.heldBytes) this.#stop(user, tier)
      } else if (this.#countedBytes >= this.#limitBytes * tier.stopAt) {
        this.#reached.add(tier)
        for (const each of this.#everybody) if (each.heldBytes >= tier.heldBytes) this.#stop(each, tier)
      }
    }
  }

  #open(): void {
    const open = TIERS.filter(tier => this.#reached.has(tier) && this.#countedBytes <= this.#limitBytes * tier.goOnAt)
    if (open.length === 0) return
    for (const tier of open) this.#reached.delete(tier)
    for (const [user, tier] of [...this.#waiting]) {
      if (!open.includes(tier)) continue
      this.#waiting.delete(user)
      user.readOn()
    }
  }

  #cutOff(): void {
    for (const user of [...this.#waiting.keys(), ...this.#asking.keys(), ...this.#askingHuge.keys()]) {
      if (this.#countedBytes <= this.#limitBytes * CUT_OFF_TO) break
      if (user.isMidFrame) user.destroy("the client's request was incomplete, and other clients needed its memory")
    }
  }

  /** Does not pause a connection with an admitted frame. One that waits for an admission is paused already. */
  #stop(user: BudgetUser, tier: Tier): void {
    if (this.#waiting.has(user) || this.#preferred?.user === user || this.#admitted.has(user)) return
    if (this.#asking.has(user) || this.#askingHuge.has(user)) return
    this.#waiting.set(user, tier)
    user.stopReading()
    this.#arm()
  }

  #arm(): void {
    this.#timer ??= this.#clock.setTimer(TICK_MS, () => this.#tick())
  }

  #tick(): void {
    this.#timer = undefined
    if (this.#preferred?.user.isReadFrom === false) this.#preferred = undefined
    const { user, receivedBytes } = this.#preferred ?? {}
    if (user?.isMidFrame === true) {
      if (user.receivedBytes - receivedBytes! < LEAST_PER_TICK_BYTES)
        user.destroy('the client sent its request too slowly while other clients waited for memory')
      else this.#preferred = { user, receivedBytes: user.receivedBytes }
    }
    if (this.#reached.size > 0) this.#open()
    this.#admitWaiting()
    if (++this.#ticks % POLL_TICKS === 0 && this.#asking.size + this.#askingHuge.size > 0) this.#poll()
    if (this.waitingCount === 0) return
    if (!this.#gaveBack && this.#preferred === undefined && this.#admitted.size === 0) this.#prefer()
    this.#gaveBack = false
    this.#probe()
    this.#arm()
  }

  /** Withdraws admissions from connections that make no use of them. */
  #poll(): void {
    for (const [user, seen] of [...this.#admitted]) {
      if (!this.#admitted.has(user)) continue
      const isStalled = user.receivedBytes - seen.receivedBytes < LEAST_PER_POLL_BYTES && (user.isReadFrom || user.hasUnsentAnswers)
      seen.receivedBytes = user.receivedBytes
      seen.stalledPolls = isStalled ? seen.stalledPolls + 1 : 0
      if (!isStalled) continue
      if (this.#huge?.user !== user) {
        this.#admitted.delete(user)
        user.withdrawAdmission()
      } else if (seen.stalledPolls === MAX_STALLED_POLLS)
        user.destroy('the client sent its request too slowly while other clients waited for memory')
    }
  }

  /** Resumes some paused connections. If the peer is still there and sends, the connection is paused again, behind the others. */
  #probe(): void {
    let left = PROBES
    for (const user of [...this.#waiting.keys()]) {
      if (left-- === 0) break
      this.#waiting.delete(user)
      user.readOn()
    }
  }

  /** Chooses the preferred connection. One within a frame comes first, because only the end of a frame releases memory. */
  #prefer(): void {
    const waiting = [...this.#waiting.keys()]
    for (const next of [...waiting.filter(user => user.isMidFrame), ...waiting.filter(user => !user.isMidFrame)]) {
      this.#waiting.delete(next)
      next.readOn()
      if (!next.isReadFrom) continue
      this.#preferred = { user: next, receivedBytes: next.receivedBytes }
      return
    }
  }
}
