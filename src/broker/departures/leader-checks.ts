// Decides when an answer waits for a sign of life from the leaders that it names.
// The kernel closes the sockets of a killed process one by one. So a client can notice the death, ask another broker and get its answer
// before that broker has noticed. If the answer names the dead leader, librdkafka asks again only after a second. A dead process answers no
// ping, so the broker pings the leader first. Only a ping that was sent after the request counts.
// A healthy cluster pays one round trip between brokers. It pays nothing:
// - for a leader that the same connection has just asked about
// - for a leader that is far away or has just left a ping unanswered

/** Longest wait for the answer to a ping. A request waits for at most two pings. */
export const PING_TIMEOUT_MS = 200
/** A connection waits for each leader at most once in this time. */
const RECHECK_MS = 250
/** After a ping without an answer, the broker gets no other for this time. */
const PAUSE_MS = 2000
/** A broker is far away if none of at least this many pings on its connection was answered within NEAR_MS. */
const PINGS_TO_JUDGE = 3
const NEAR_MS = 20

/** `W` stands for a request that waits. */
export interface LeaderChecks<W> {
  /** By broker id. */
  readonly links: Map<number, Link<W>>
  /** The number of pings that each request still waits for. */
  readonly waiting: Map<W, number>
}

interface Link<W> {
  /** The ping under way, and the requests that came before it. */
  ping: { readonly sentAt: number; readonly waiters: readonly W[] } | undefined
  /** Requests that came while the ping was under way. They share the next one. */
  next: W[]
  pausedUntil: number
  /** Pings on this connection that took longer than NEAR_MS; 'near' from the first one that did not. */
  slowPings: number | 'near'
}

/** When one client's connection last had each leader checked, by broker id. */
export type CheckedAt = Map<number, number>

export type Event<W> =
  | { readonly type: 'asked'; readonly waiter: W; readonly leaderIds: Iterable<number>; readonly checkedAt: CheckedAt }
  | { readonly type: 'pingEnded'; readonly brokerId: number; readonly isAnswered: boolean }
  | { readonly type: 'connected'; readonly brokerId: number }

export type Effect<W> = { readonly type: 'ping'; readonly brokerId: number } | { readonly type: 'answer'; readonly waiter: W }

export function newLeaderChecks<W>(): LeaderChecks<W> {
  return { links: new Map(), waiting: new Map() }
}

export function step<W>(checks: LeaderChecks<W>, event: Event<W>, now: number): Effect<W>[] {
  if (event.type === 'asked') return asked(checks, event, now)
  const link = linkOf(checks, event.brokerId)
  if (event.type === 'pingEnded') return pingEnded(checks, link, event, now)
  link.slowPings = 0
  link.pausedUntil = Number.NEGATIVE_INFINITY
  return []
}

function asked<W>(
  checks: LeaderChecks<W>,
  { waiter, leaderIds, checkedAt }: Extract<Event<W>, { type: 'asked' }>,
  now: number,
): Effect<W>[] {
  const effects: Effect<W>[] = []
  let pingCount = 0
  for (const brokerId of leaderIds) {
    const link = linkOf(checks, brokerId)
    if (now < link.pausedUntil || now < (checkedAt.get(brokerId) ?? Number.NEGATIVE_INFINITY) + RECHECK_MS) continue
    checkedAt.set(brokerId, now)
    // A far broker is pinged all the same, in case that it was only busy.
    if (link.slowPings === 'near' || link.slowPings < PINGS_TO_JUDGE) {
      link.next.push(waiter)
      pingCount++
    }
    if (link.ping === undefined) effects.push(sendPing(link, brokerId, now))
  }
  if (pingCount === 0) effects.push({ type: 'answer', waiter })
  else checks.waiting.set(waiter, pingCount)
  return effects
}

function pingEnded<W>(
  { waiting }: LeaderChecks<W>,
  link: Link<W>,
  { brokerId, isAnswered }: Extract<Event<W>, { type: 'pingEnded' }>,
  now: number,
): Effect<W>[] {
  const { sentAt, waiters } = link.ping!
  link.ping = undefined
  if (link.slowPings !== 'near') link.slowPings = isAnswered && now - sentAt <= NEAR_MS ? 'near' : link.slowPings + 1
  if (!isAnswered) link.pausedUntil = now + PAUSE_MS
  const effects: Effect<W>[] = []
  for (const waiter of isAnswered ? waiters : [...waiters, ...link.next.splice(0)]) {
    const left = waiting.get(waiter)! - 1
    if (left > 0) waiting.set(waiter, left)
    else if (waiting.delete(waiter)) effects.push({ type: 'answer', waiter })
  }
  if (link.next.length > 0) effects.push(sendPing(link, brokerId, now))
  return effects
}

function sendPing<W>(link: Link<W>, brokerId: number, now: number): Effect<W> {
  link.ping = { sentAt: now, waiters: link.next.splice(0) }
  return { type: 'ping', brokerId }
}

function linkOf<W>({ links }: LeaderChecks<W>, brokerId: number): Link<W> {
  let link = links.get(brokerId)
  if (link === undefined) links.set(brokerId, (link = { ping: undefined, next: [], pausedUntil: Number.NEGATIVE_INFINITY, slowPings: 0 }))
  return link
}
