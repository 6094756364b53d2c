// The time until the next heartbeat of a member of a consumer, share or streams group. Members learn of new assignments only from the
// answers to their heartbeats, so this time is most of a rebalance. A core: no I/O, no clock.
// We differ from Kafka, which always names the configured interval. Here that is the longest one, unless somebody has set it.
// Facts about clients:
// - With the consumer protocol, librdkafka takes the interval as the timeout of its next heartbeat, and closes the connection when that is
//   over. A commit on that connection fails with it. No broker knows how long the next commit will take, so librdkafka always gets the
//   configured interval. After a timeout it sends the same request again, and not a full one, although it has missed an answer.
// - Java waits for retry.backoff.ms (100 ms) between two heartbeats, and franz-go's share consumer for a second.
import { COUNTS } from '../../limits/budgets.ts'

/** The shortest interval of a member that has its assignment. */
const SETTLED_MS = 250
/** The shortest interval of a member that waits for partitions, or has to give some up. */
const WAITING_MS = 100
/** The interval of a waiting member is at least this share of the time that it has waited. */
const SHARE_OF_WAIT = 1 / 8
/** How long a slow answer keeps the interval of its member long. */
const SLOW_ANSWER_LASTS_MS = 10_000
/** The same for a heartbeat that the client has given up. A distant client loses its connection once in this time. */
const TIMEOUT_LASTS_MS = 600_000
/** A member does not count any more when its heartbeat is overdue by this time. */
const FORGET_MS = 10_000
const SWEEP_MS = 1000

/** The names of Java, franz-go and this client in ApiVersions. Their timeouts do not depend on the interval. */
const PATIENT_CLIENTS: ReadonlySet<string> = new Set(['apache-kafka-java', 'kgo', 'ottla'])

/**
 * Whether a member with the consumer protocol may take the interval as a timeout. Each wrapper of librdkafka has a name of its own, and
 * so may each program, but none is without a name.
 */
export function mayTimeOut(softwareName: string | undefined): boolean {
  return softwareName !== undefined && !PATIENT_CLIENTS.has(softwareName)
}

export interface PaceFacts {
  readonly configuredMs: number
  /** The members of all groups of the broker, including this one. */
  readonly memberCount: number
  /** Those of them that wait. */
  readonly waitingCount: number
  /** For how long the member has waited. Undefined: it has its assignment. */
  readonly waitedMs: number | undefined
  /** The time that the member needs to get an answer. */
  readonly leastMs: number
}

/** The interval in whole milliseconds. Members share a budget of heartbeats beyond those that the configured interval would bring. */
export function intervalMs({ configuredMs, memberCount, waitingCount, waitedMs, leastMs }: PaceFacts): number {
  const sharing = (perSecond: number, count: number): number => 1 / (1 / configuredMs + perSecond / 1000 / count)
  const settledMs = Math.max(SETTLED_MS, sharing(COUNTS.earlyHeartbeats.size, memberCount))
  const waitingMs =
    waitedMs === undefined
      ? settledMs
      : Math.max(WAITING_MS, waitedMs * SHARE_OF_WAIT, sharing(COUNTS.waitingHeartbeats.size, waitingCount))
  return Math.min(configuredMs, Math.ceil(Math.max(leastMs, Math.min(settledMs, waitingMs))))
}

/** A heartbeat that was accepted. Times are those of `Clock.now`. */
export interface Beat {
  readonly groupId: string
  readonly memberId: string
  readonly connectionId: number
  readonly askedAt: number
  readonly answeredAt: number
  readonly configuredMs: number
  /** The member waits for its assignment, or has to give up partitions. */
  readonly isWaiting: boolean
}

/** A member as of its last heartbeat. It is changed in place: a new object would live for an interval, and so burden the collector. */
interface Paced {
  connectionId: number
  askedAt: number
  intervalMs: number
  /** Undefined: the member does not wait. */
  waitsSince: number | undefined
  /** A lower limit for the interval, and its end. */
  floorMs: number
  floorUntil: number
}

/** The members whose pace one broker sets. Members that are removed, or move to another coordinator, are forgotten when they are silent. */
export class Pace {
  readonly #members = new Map<string, Paced>()
  #waitingCount = 0
  #sweepAt = 0

  /** @returns the time until the next heartbeat of the member, in milliseconds */
  next(beat: Beat): number {
    const { connectionId, askedAt, answeredAt: now, configuredMs, isWaiting } = beat
    if (now >= this.#sweepAt) this.#sweep(now)
    const member = this.#members.get(keyOf(beat)) ?? this.#add(beat)
    this.#waitingCount += Number(isWaiting) - Number(member.waitsSince !== undefined)
    member.waitsSince = isWaiting ? (member.waitsSince ?? now) : undefined
    adjustFloor(member, beat)
    member.connectionId = connectionId
    member.askedAt = askedAt
    member.intervalMs = intervalMs({
      configuredMs,
      memberCount: this.#members.size,
      waitingCount: this.#waitingCount,
      waitedMs: member.waitsSince === undefined ? undefined : now - member.waitsSince,
      leastMs: member.floorMs,
    })
    return member.intervalMs
  }

  /** Whether the member's last heartbeat came on another connection, so that the answer may be lost. */
  hasReconnected(member: Pick<Beat, 'groupId' | 'memberId'>, connectionId: number): boolean {
    const last = this.#members.get(keyOf(member))
    return last !== undefined && last.connectionId !== connectionId
  }

  left(member: Pick<Beat, 'groupId' | 'memberId'>): void {
    this.#forget(keyOf(member))
  }

  #add(beat: Beat): Paced {
    const { connectionId, askedAt } = beat
    const member = { connectionId, askedAt, intervalMs: 0, waitsSince: undefined, floorMs: 0, floorUntil: 0 }
    this.#members.set(keyOf(beat), member)
    return member
  }

  #sweep(now: number): void {
    this.#sweepAt = now + SWEEP_MS
    for (const [key, member] of this.#members) if (now > member.askedAt + member.intervalMs + FORGET_MS) this.#forget(key)
  }

  #forget(key: string): void {
    if (this.#members.get(key)?.waitsSince !== undefined) this.#waitingCount--
    this.#members.delete(key)
  }
}

function keyOf({ groupId, memberId }: Pick<Beat, 'groupId' | 'memberId'>): string {
  return `${groupId.length}:${groupId}${memberId}`
}

/**
 * The broker knows how long its own answer took. It does not know the way to the client: but a member that comes late and on another
 * connection has probably given up its last heartbeat. It gets the configured interval at once, and not step by step, because each timeout
 * also ends the other requests on that connection.
 */
function adjustFloor(member: Paced, { connectionId, askedAt, answeredAt, configuredMs }: Beat): void {
  const hasTimedOut = member.connectionId !== connectionId && askedAt > member.askedAt + member.intervalMs
  const ms = hasTimedOut ? configuredMs : 2 * (answeredAt - askedAt)
  if (!hasTimedOut && member.floorMs > ms && member.floorUntil > answeredAt) return
  member.floorMs = ms
  member.floorUntil = answeredAt + (hasTimedOut ? TIMEOUT_LASTS_MS : SLOW_ANSWER_LASTS_MS)
}
