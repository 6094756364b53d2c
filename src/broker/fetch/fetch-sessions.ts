// Fetch sessions remember the partitions that a client fetches, so that requests name only changes, and the offsets it was sent, so that
// responses leave out partitions that have not changed.
// Sources: KIP-227; org.apache.kafka.server.{FetchManager,FetchSession,FetchContext}. Epoch -1 means no session, 0 opens one, and n is the
// n-th incremental fetch of a session. A session begins with its first response, not with its first request.
// We differ from Kafka: there is one cache instead of shards, and a full cache finds the session to evict by a scan.

import { nextSessionEpoch } from '../../protocol/api/01-fetch.ts'
import { FETCH_SESSION_ID_NOT_FOUND, FETCH_SESSION_TOPIC_ID_ERROR, INVALID_FETCH_SESSION_EPOCH, NONE } from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'

/** The position of a client in one partition, and how much it wants to read there. */
export interface RequestedPartition {
  readonly partition: number
  readonly currentLeaderEpoch: number
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  readonly partitionMaxBytes: number
}

/** One partition of a fetch request. `topic` is '' in requests with topic ids (v13+); `topicId` is the zero id in requests with names. */
export interface FetchTarget {
  readonly topic: string
  readonly topicId: Uuid
  /** The name that `topicId` last resolved to. It stays in the session after the topic is deleted. */
  topicName?: string | undefined
  requested: RequestedPartition
}

/** The part of a partition's response that decides whether an incremental response must mention it. */
export interface PartitionSummary {
  readonly errorCode: number
  readonly highWatermark: number
  readonly logStartOffset: number
  readonly recordsBytes: number
  readonly preferredReadReplica: number
  readonly diverges: boolean
}

export interface FetchSessionRequest {
  readonly sessionId: number
  readonly sessionEpoch: number
  readonly usesTopicIds: boolean
  readonly targets: readonly FetchTarget[]
  readonly forgotten: readonly { readonly topic: string; readonly topicId: Uuid; readonly partition: number }[]
}

/** How a fetch request uses its session. If `kind` is `refused`, nothing is read, and the response has only `errorCode`. */
export interface FetchContext {
  readonly kind: 'sessionless' | 'full' | 'incremental' | 'refused'
  readonly errorCode: number
  readonly targets: readonly FetchTarget[]
  readonly session: FetchSession | undefined
  readonly usesTopicIds: boolean
  /** The session epoch after this request. If the session has another epoch when the response is ready, a newer request has used it. */
  readonly nextEpoch: number
}

interface CachedTarget extends FetchTarget {
  /** The high watermark last sent to the client. -1 after an error, so that the next response includes the partition again. */
  highWatermark: number
  logStartOffset: number
}

interface FetchSession {
  readonly id: number
  readonly usesTopicIds: boolean
  readonly createdAtMs: number
  lastUsedAtMs: number
  /** The session epoch that the client's next Fetch request must carry. */
  epoch: number
  /** The session's partitions in read order. For fairness, a partition that returned records moves to the end. */
  readonly targets: Map<string, CachedTarget>
}

export const INITIAL_EPOCH = 0
export const FINAL_EPOCH = -1

export class FetchSessions {
  readonly #sessions = new Map<number, FetchSession>()
  readonly #maxSessions: number
  readonly #maxBytes: number
  readonly #evictionMs: number
  readonly #randomId: () => number
  #bytes = 0

  /**
   * @param maxBytes  memory limit of all sessions together, because a client can name any number of partitions, existing or not
   * @param randomId  an id in [1, 2^31)
   */
  constructor(o: { maxSessions: number; maxBytes: number; evictionMs: number; randomId: () => number }) {
    this.#maxSessions = o.maxSessions
    this.#maxBytes = o.maxBytes
    this.#evictionMs = o.evictionMs
    this.#randomId = o.randomId
  }

  get size(): number {
    return this.#sessions.size
  }

  begin(request: FetchSessionRequest, nowMs: number): FetchContext {
    const { sessionEpoch, targets, usesTopicIds } = request
    if (sessionEpoch === INITIAL_EPOCH || sessionEpoch === FINAL_EPOCH) {
      this.#drop(this.#sessions.get(request.sessionId))
      const kind = sessionEpoch === INITIAL_EPOCH ? 'full' : 'sessionless'
      return { kind, errorCode: NONE, targets, session: undefined, usesTopicIds, nextEpoch: 0 }
    }
    const session = this.#sessions.get(request.sessionId)
    if (session === undefined) return refused(FETCH_SESSION_ID_NOT_FOUND)
    if (session.epoch !== sessionEpoch) return refused(INVALID_FETCH_SESSION_EPOCH)
    if (session.usesTopicIds !== usesTopicIds) return refused(FETCH_SESSION_TOPIC_ID_ERROR)
    this.#bytes += update(session, request)
    if (this.#bytes > this.#maxBytes) {
      this.#drop(session)
      return refused(FETCH_SESSION_ID_NOT_FOUND)
    }
    if (session.targets.size === 0) {
      this.#drop(session)
      return { kind: 'sessionless', errorCode: NONE, targets: [], session: undefined, usesTopicIds, nextEpoch: 0 }
    }
    session.lastUsedAtMs = nowMs
    session.epoch = nextSessionEpoch(session.epoch)
    return { kind: 'incremental', errorCode: NONE, targets: [...session.targets.values()], session, usesTopicIds, nextEpoch: session.epoch }
  }

  /**
   * Updates the session with the results of a fetch. An incremental response omits partitions that have not changed.
   * @param responses  one for each partition in `context.targets`, in the same order
   * @returns the session id, and the indexes of the partition responses to send
   */
  finish<A extends PartitionSummary>(
    context: FetchContext,
    responses: readonly A[],
    nowMs: number,
  ): { readonly sessionId: number; readonly errorCode: number; readonly sent: readonly number[] } {
    switch (context.kind) {
      case 'refused':
        return { sessionId: 0, errorCode: context.errorCode, sent: [] }
      case 'sessionless':
        return { sessionId: 0, errorCode: NONE, sent: allOf(responses) }
      case 'full':
        return { sessionId: this.#open(context, responses, nowMs), errorCode: NONE, sent: allOf(responses) }
      case 'incremental': {
        const session = context.session!
        if (session.epoch !== context.nextEpoch) return { sessionId: session.id, errorCode: INVALID_FETCH_SESSION_EPOCH, sent: [] }
        return {
          sessionId: session.id,
          errorCode: NONE,
          sent: selectChanged(session, context.targets as readonly CachedTarget[], responses),
        }
      }
    }
  }

  /** @returns the id of the new session; 0 when the cache is full or the request names no partition */
  #open(context: FetchContext, responses: readonly PartitionSummary[], nowMs: number): number {
    const { length } = context.targets
    const bytes = context.targets.reduce((sum, target) => sum + sizeOf(target), 0)
    if (length === 0 || this.#bytes + bytes > this.#maxBytes || !this.#evictFor(length, nowMs)) return 0
    const targets = new Map<string, CachedTarget>()
    for (let i = 0; i < length; i++) {
      const target = context.targets[i]!
      const { highWatermark, logStartOffset, errorCode } = responses[i]!
      targets.set(keyOf(target.topic, target.topicId, target.requested.partition), {
        topic: target.topic,
        topicId: target.topicId,
        topicName: target.topicName,
        requested: target.requested,
        highWatermark: errorCode === NONE ? highWatermark : -1,
        logStartOffset,
      })
    }
    const id = this.#newId()
    for (const target of targets.values()) this.#bytes += sizeOf(target)
    this.#sessions.set(id, { id, usesTopicIds: context.usesTopicIds, createdAtMs: nowMs, lastUsedAtMs: nowMs, epoch: 1, targets })
    return id
  }

  /** Evicts a session that was unused for the eviction time, or else an old session with fewer partitions than the new one. */
  #evictFor(newSize: number, nowMs: number): boolean {
    if (this.#sessions.size < this.#maxSessions) return true
    let stalest: FetchSession | undefined
    let smallest: FetchSession | undefined
    for (const session of this.#sessions.values()) {
      if (stalest === undefined || session.lastUsedAtMs < stalest.lastUsedAtMs) stalest = session
      if (nowMs - session.createdAtMs > this.#evictionMs && (smallest === undefined || session.targets.size < smallest.targets.size))
        smallest = session
    }
    if (stalest !== undefined && nowMs - stalest.lastUsedAtMs > this.#evictionMs) return this.#drop(stalest)
    if (smallest !== undefined && smallest.targets.size < newSize) return this.#drop(smallest)
    return false
  }

  #drop(session: FetchSession | undefined): boolean {
    if (session === undefined || !this.#sessions.delete(session.id)) return false
    for (const target of session.targets.values()) this.#bytes -= sizeOf(target)
    return true
  }

  #newId(): number {
    let id = this.#randomId()
    while (this.#sessions.has(id)) id = this.#randomId()
    return id
  }
}

/** @returns by how many bytes the session grew */
function update(session: FetchSession, request: FetchSessionRequest): number {
  let grown = 0
  for (const target of request.targets) {
    const key = keyOf(target.topic, target.topicId, target.requested.partition)
    const cached = session.targets.get(key)
    if (cached !== undefined) {
      cached.requested = target.requested
      continue
    }
    session.targets.set(key, {
      topic: target.topic,
      topicId: target.topicId,
      requested: target.requested,
      highWatermark: -1,
      logStartOffset: -1,
    })
    grown += sizeOf(target)
  }
  for (const { topic, topicId, partition } of request.forgotten) {
    const key = keyOf(topic, topicId, partition)
    const cached = session.targets.get(key)
    if (cached === undefined) continue
    session.targets.delete(key)
    grown -= sizeOf(cached)
  }
  return grown
}

function selectChanged(session: FetchSession, targets: readonly CachedTarget[], responses: readonly PartitionSummary[]): number[] {
  const sent: number[] = []
  for (let i = 0; i < targets.length; i++) {
    const target = targets[i]!
    const response = responses[i]!
    if (!hasChanged(target, response)) continue
    target.highWatermark = response.errorCode === NONE ? response.highWatermark : -1
    target.logStartOffset = response.logStartOffset
    sent.push(i)
    if (response.recordsBytes > 0) moveToEnd(session, target)
  }
  return sent
}

function hasChanged(sent: CachedTarget, response: PartitionSummary): boolean {
  return (
    response.recordsBytes > 0 ||
    response.errorCode !== NONE ||
    response.highWatermark !== sent.highWatermark ||
    response.logStartOffset !== sent.logStartOffset ||
    response.preferredReadReplica >= 0 ||
    response.diverges
  )
}

function moveToEnd(session: FetchSession, target: CachedTarget): void {
  const key = keyOf(target.topic, target.topicId, target.requested.partition)
  if (session.targets.delete(key)) session.targets.set(key, target)
}

function keyOf(topic: string, topicId: Uuid, partition: number): string {
  return `${topic === '' ? topicId : topic}/${partition}`
}

/** Estimated memory of a cached target, in bytes. */
function sizeOf(target: FetchTarget): number {
  return 256 + 2 * target.topic.length
}

function allOf(responses: readonly unknown[]): number[] {
  return responses.map((_, i) => i)
}

function refused(errorCode: number): FetchContext {
  return { kind: 'refused', errorCode, targets: [], session: undefined, usesTopicIds: false, nextEpoch: 0 }
}
