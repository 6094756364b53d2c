// Decides when a response must wait for a ping of the leaders that it names.
// The kernel closes the sockets of a killed process one by one. So a client can notice the death and request metadata from this broker
// before this broker has noticed. If the response named the dead leader, librdkafka would wait a second before retrying. So the broker
// pings the leader first. Only a ping that was sent after the request arrived counts.
// In a healthy cluster this adds one round trip between brokers. The response does not wait for a leader that:
// - was just checked for the same client connection
// - has a high round-trip time, or has just failed to respond to a ping

/** Timeout of a ping to a leader. A client request waits for at most two pings: the one already in flight, and the next one. */
export const PING_TIMEOUT_MS = 200
/** After a leader was pinged for a client connection, that connection's responses need no new ping of it for this long. */
const RECHECK_MS = 250
/** After a ping fails, that broker is not pinged again for this long. */
const PAUSE_MS = 2000
/** A broker counts as distant if this many pings took longer than NEAR_MS and none was faster. Responses do not wait for its pings. */
const PINGS_TO_JUDGE = 3
const NEAR_MS = 20

/** The state of all leader pings. `W` is the caller's handle for a waiting request. */
export interface LeaderChecks<W> {
  /** The ping state for each broker, by broker id. */
  readonly links: Map<number, Link<W>>
  /** The number of pings that each request still waits for. */
  readonly waiting: Map<W, number>
}

interface Link<W> {
  /** The ping in flight, and the requests that wait for it. They all arrived before it was sent. */
  ping: { readonly sentAt: number; readonly waiters: readonly W[] } | undefined
  /** Requests that arrived while a ping was in flight. They wait for the next ping. */
  next: W[]
  pausedUntil: number
  /** Number of pings slower than NEAR_MS since the broker connected. One faster ping sets it to 'near', which ends the counting. */
  slowPings: number | 'near'
}

/** For one client connection: the time of the last liveness check of each leader, by broker id. */
export type CheckedAt = Map<number, number>

export type Event<W> =
  | { readonly type: 'requested'; readonly waiter: W; readonly leaderIds: Iterable<number>; readonly checkedAt: CheckedAt }
  | { readonly type: 'pingEnded'; readonly brokerId: number; readonly hasResponded: boolean }
  | { readonly type: 'connected'; readonly brokerId: number }

export type Effect<W> = { readonly type: 'ping'; readonly brokerId: number } | { readonly type: 'respond'; readonly waiter: W }

export function newLeaderChecks<W>(): LeaderChecks<W> {
  return { links: new Map(), waiting: new Map() }
}

export function step<W>(checks: LeaderChecks<W>, event: Event<W>, now: number): Effect<W>[] {
  if (event.type === 'requested') return requested(checks, event, now)
  const link = linkOf(checks, event.brokerId)
  if (event.type === 'pingEnded') return pingEnded(checks, link, event, now)
  link.slowPings = 0
  link.pausedUntil = Number.NEGATIVE_INFINITY
  return []
}

function requested<W>(
  checks: LeaderChecks<W>,
  { waiter, leaderIds, checkedAt }: Extract<Event<W>, { type: 'requested' }>,
  now: number,
): Effect<W>[] {
  const effects: Effect<W>[] = []
  let pingCount = 0
  for (const brokerId of leaderIds) {
    const link = linkOf(checks, brokerId)
    if (now < link.pausedUntil || now < (checkedAt.get(brokerId) ?? Number.NEGATIVE_INFINITY) + RECHECK_MS) continue
    checkedAt.set(brokerId, now)
    // Do not wait for a broker with slow pings. It is still pinged below, in case it was only busy.
    if (link.slowPings === 'near' || link.slowPings < PINGS_TO_JUDGE) {
      link.next.push(waiter)
      pingCount++
    }
    if (link.ping === undefined) effects.push(sendPing(link, brokerId, now))
  }
  if (pingCount === 0) effects.push({ type: 'respond', waiter })
  else checks.waiting.set(waiter, pingCount)
  return effects
}

function pingEnded<W>(
  { waiting }: LeaderChecks<W>,
  link: Link<W>,
  { brokerId, hasResponded }: Extract<Event<W>, { type: 'pingEnded' }>,
  now: number,
): Effect<W>[] {
  const { sentAt, waiters } = link.ping!
  link.ping = undefined
  if (link.slowPings !== 'near') link.slowPings = hasResponded && now - sentAt <= NEAR_MS ? 'near' : link.slowPings + 1
  if (!hasResponded) link.pausedUntil = now + PAUSE_MS
  const effects: Effect<W>[] = []
  for (const waiter of hasResponded ? waiters : [...waiters, ...link.next.splice(0)]) {
    const left = waiting.get(waiter)! - 1
    if (left > 0) waiting.set(waiter, left)
    else if (waiting.delete(waiter)) effects.push({ type: 'respond', waiter })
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
