// The states of share groups in one partition of __share_group_state. A core: requests go in, effects come out. The runtime
// (../runtime/shard.ts) performs the effects. A request is answered when everything that its answer depends on is durable.
// Facts: KIP-932; Kafka's ShareCoordinatorShard.
import { FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, GROUP_ID_NOT_FOUND, NONE } from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'
import { appendErrorToClient } from '../runtime/append-errors.ts'
import { Appends } from '../runtime/appends.ts'
import type { Shard as CoordinatorShard, Effect, Instant, RequestToken } from '../runtime/shard.ts'
import { encodeShareRecords, readShareRecords, roughBytes, type ShareKey, type ShareRecord, type ShareState, textOf } from './records.ts'
import { decideToolRequest, type ToolRequest } from './tool-requests.ts'

export type ShareRequest =
  /** An administrator sets the start offset. */
  | { readonly type: 'set'; readonly startOffset: number }
  /** The leader of the partition begins to serve the group. If there is no state yet, this makes one. */
  | { readonly type: 'lead'; readonly leaderEpoch: number }
  /** The leader of the partition stores the state. */
  | { readonly type: 'write'; readonly state: ShareState }
  /** For administrators. */
  | { readonly type: 'read' }
  | { readonly type: 'delete' }

export interface ShareResponse {
  readonly errorCode: number
  /** Null: there is none. */
  readonly state: ShareState | null
}

export type ShareEffect = Effect<ShareRecord>

/** Epochs count seconds from here on, so that they fit the format. */
const EPOCHS_SINCE_MS = Date.UTC(2020, 0)

/**
 * @param wallTime  milliseconds since 1970
 * @returns the new state; null: there is none any more. Or the error code
 */
export function decide(before: ShareState | null, request: ShareRequest | ToolRequest, wallTime: number): ShareState | null | number {
  switch (request.type) {
    case 'read':
      return before
    case 'delete':
      return null
    case 'set': {
      const { startOffset } = request
      return { stateEpoch: epochAfter(before, wallTime), leaderEpoch: before?.leaderEpoch ?? -1, startOffset, doneCount: 0, runs: [] }
    }
    case 'lead':
      if (before === null)
        return { stateEpoch: epochAfter(before, wallTime), leaderEpoch: request.leaderEpoch, startOffset: -1, doneCount: -1, runs: [] }
      if (before.leaderEpoch > request.leaderEpoch) return FENCED_LEADER_EPOCH
      return before.leaderEpoch === request.leaderEpoch ? before : { ...before, leaderEpoch: request.leaderEpoch }
    case 'write':
      if (before === null) return GROUP_ID_NOT_FOUND
      if (before.leaderEpoch > request.state.leaderEpoch) return FENCED_LEADER_EPOCH
      return before.stateEpoch > request.state.stateEpoch ? FENCED_STATE_EPOCH : request.state
    default:
      return decideToolRequest(before, request)
  }
}

/** A state that is deleted and made anew gets a higher epoch too, so that nobody goes on with the old one. */
function epochAfter(before: ShareState | null, wallTime: number): number {
  return Math.max((before?.stateEpoch ?? 0) + 1, Math.floor((wallTime - EPOCHS_SINCE_MS) / 1000))
}

export class ShareShard implements CoordinatorShard<ShareRecord> {
  readonly #records = new Map<string, ShareRecord>()
  readonly #appends: Appends<ShareRecord>

  /** @param timeoutMs  how long a write waits for the replicas of __share_group_state */
  constructor(timeoutMs: () => number) {
    this.#appends = new Appends({ timeoutMs, durable: () => {} })
  }

  load(batches: Buffer): void {
    for (const record of readShareRecords(batches)) this.#apply(record)
  }

  loaded(): { readonly stateCount: number } {
    return { stateCount: this.#records.size }
  }

  #apply(record: ShareRecord): void {
    if (record.value === null) this.#records.delete(textOf(record))
    else this.#records.set(textOf(record), record)
  }

  /** Answers with a `ShareResponse`. */
  request(o: { request: RequestToken; key: ShareKey; what: ShareRequest | ToolRequest }, at: Instant): readonly ShareEffect[] {
    const { request, key, what } = o
    const before = this.#records.get(textOf(key))?.value ?? null
    const decided = decide(before, what, at.wallTime)
    const body: ShareResponse = typeof decided === 'number' ? { errorCode: decided, state: null } : { errorCode: NONE, state: decided }
    const settle = (error: number): ShareEffect[] => [
      { type: 'answer', request, body: error === NONE ? body : { errorCode: appendErrorToClient(error), state: null } },
    ]
    if (typeof decided === 'number' || decided === before) return this.#appends.afterAll(settle, at)
    return [this.#appends.add([{ ...key, value: decided }], settle)]
  }

  /** The offset below which each group has done all records of a partition; -1 while it has not stored one. */
  startOffsets(): (ShareKey & { readonly offset: number })[] {
    return [...this.#records.values()].map(({ value, ...key }) => ({ ...key, offset: value!.startOffset }))
  }

  /** Deletes the states of deleted topics. */
  topicsDeleted(isDeleted: (topicId: Uuid) => boolean): readonly ShareEffect[] {
    const gone = [...this.#records.values()].filter(({ topicId }) => isDeleted(topicId))
    return gone.map(record => this.#appends.add([{ ...record, value: null }], () => []))
  }

  // ------------------------------------------------------------------------------------------------------------------------------ the log

  encode(records: readonly ShareRecord[], wallTimeMs: number): Buffer {
    return encodeShareRecords(records, wallTimeMs)
  }
  roughBytes(records: readonly ShareRecord[]): number {
    return records.reduce((sum, record) => sum + roughBytes(record), 0)
  }
  get deadline(): number | undefined {
    const { dueAt } = this.#appends
    return dueAt === Number.POSITIVE_INFINITY ? undefined : dueAt
  }
  tick(at: Instant): readonly ShareEffect[] {
    return this.#appends.timeOut(at)
  }
  appended(id: number, endOffset: number, at: Instant): readonly ShareEffect[] {
    for (const record of this.#appends.appended(id, endOffset, at)) this.#apply(record)
    return []
  }
  failed(ids: readonly number[], errorCode: number, at: Instant): readonly ShareEffect[] {
    return this.#appends.failed(ids, errorCode, at)
  }
  durable(offset: number, at: Instant): readonly ShareEffect[] {
    return this.#appends.durable(offset, at)
  }
  dismiss(): readonly ShareEffect[] {
    return []
  }
  release(): readonly ShareEffect[] {
    return []
  }
  unload(errorCode: number, at: Instant): readonly ShareEffect[] {
    return this.#appends.unload(errorCode, at)
  }
}
