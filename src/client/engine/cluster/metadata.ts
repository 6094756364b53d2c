// The client's view of the cluster, and the rules for requesting metadata again. Does no I/O.
//
// Facts: each broker answers Metadata from its own view, which may lag, so an answer may be older than what the client knows.
// Leader epochs rise with each leader change (KIP-320), so a partition's leader is updated only if its epoch in the answer is not lower.
// A new topic id means that the topic was deleted and created again; its leader epochs start anew.
// Answers to Produce and Fetch may name the new leader (KIP-951).
// Times: metadata.max.age.ms 5 min, metadata.max.idle.ms 5 min.
import { errorMessage } from '../../../protocol/errors.ts'
import { assert } from '../../../util/assert.ts'
import { type Uuid, ZERO_UUID } from '../../../util/uuid.ts'
import { type Backoff, backoffMs } from './retry.ts'

/** A broker's address for clients. */
export interface BrokerEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

export interface PartitionMetadata {
  readonly partition: number
  readonly errorCode: number
  /** Node id of the leader; -1 if not known. */
  leaderId: number
  /** Leader epoch; -1 from brokers older than Kafka 2.1. */
  leaderEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

export interface TopicMetadata {
  readonly name: string
  /** ZERO_UUID from brokers older than Kafka 2.8. */
  readonly topicId: Uuid
  readonly isInternal: boolean
  /** Indexed by partition number. */
  readonly partitions: readonly PartitionMetadata[]
}

/** The answer to a Metadata request, the same for all versions. */
export interface MetadataAnswer {
  readonly clusterId: string | null
  readonly controllerId: number
  readonly brokers: readonly BrokerEndpoint[]
  /** `reason` explains the error code for this topic, if more is known than the code says. */
  readonly topics: readonly { readonly errorCode: number; readonly reason?: string; readonly topic: TopicMetadata }[]
}

export interface MetadataOptions {
  readonly maxAgeMs: number
  /** A topic that has not been used for this long is dropped. */
  readonly maxIdleMs: number
  readonly backoff: Backoff
}

export interface MetadataState {
  readonly options: MetadataOptions
  clusterId: string | null
  controllerId: number
  brokers: Map<number, BrokerEndpoint>
  readonly topics: Map<string, TopicMetadata>
  /**
   * For each topic with an error in the last answer: the error, and the time since when answers have had an error for it.
   * Removed by the first answer without an error.
   */
  readonly topicErrors: Map<string, { errorCode: number; sinceMs: number; reason: string }>
  /** Topics that the client uses, with the time of the last use. */
  readonly wanted: Map<string, number>
  /** Topics of the Metadata request in flight; undefined if there is none. */
  asking: readonly string[] | undefined
  /** Time at which the next request is due. */
  dueAtMs: number
  /** No request is sent before this time. It is the backoff after a failure, or after an answer that changed nothing. */
  notBeforeMs: number
  /** Number of requests in a row that failed or changed nothing although the client had seen an error. Sets the backoff. */
  fruitless: number
  /** True if an error was reported after the last request was sent. The answer in flight may then be too old to resolve it. */
  stale: boolean
  /** True if the request in flight was sent because of such an error. */
  askingStale: boolean
  /** Why no broker answered the last request; undefined if one answered or none was sent. */
  failure: string | undefined
}

export type MetadataEvent =
  | { readonly type: 'wanted'; readonly topic: string }
  | { readonly type: 'unwanted'; readonly topic: string }
  /** An error was seen that newer metadata may resolve. */
  | { readonly type: 'stale' }
  | { readonly type: 'answered'; readonly answer: MetadataAnswer; readonly fraction: number }
  /** `refusal`: the error code if the brokers refused the login, so that waiting is of no use. */
  | { readonly type: 'failed'; readonly fraction: number; readonly reason: string; readonly refusal?: number | undefined }
  /** Another cluster has taken the place of the known one. */
  | { readonly type: 'replaced'; readonly clusterId: string }
  | { readonly type: 'leaderNamed'; readonly topic: string; readonly partition: number; readonly leader: LeaderName }
  | { readonly type: 'tick' }

export interface LeaderName {
  /** The zero UUID if the request named its topics instead of using ids. */
  readonly topicId: Uuid
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly endpoints: readonly BrokerEndpoint[]
}

export type MetadataEffect =
  /** Send a Metadata request. Without topics it asks only for the brokers. */
  | { readonly type: 'ask'; readonly topics: readonly string[] }
  /** The metadata has changed; callers that wait for a change should look again. */
  | { readonly type: 'changed' }

export function emptyMetadata(options: MetadataOptions): MetadataState {
  return {
    options,
    clusterId: null,
    controllerId: -1,
    brokers: new Map(),
    topics: new Map(),
    topicErrors: new Map(),
    wanted: new Map(),
    asking: undefined,
    dueAtMs: 0,
    notBeforeMs: 0,
    fruitless: 0,
    stale: false,
    askingStale: false,
    failure: undefined,
  }
}

export function step(state: MetadataState, event: MetadataEvent, now: number): MetadataEffect[] {
  switch (event.type) {
    case 'wanted':
      return want(state, event.topic, now)
    case 'unwanted':
      forget(state, event.topic)
      // The request may leave without this topic, so it must be asked for again if it is wanted again.
      state.asking = state.asking?.filter(topic => topic !== event.topic)
      return []
    case 'stale':
      state.stale = true
      state.dueAtMs = Math.min(state.dueAtMs, now)
      return ask(state, now)
    case 'answered':
      return take(state, event.answer, event.fraction, now)
    case 'failed':
      assert(state.asking !== undefined, 'a metadata request failed that was not in flight')
      state.asking = undefined
      state.failure = event.reason
      state.dueAtMs = now
      state.fruitless++
      postpone(state, event.fraction, now)
      return event.refusal === undefined ? ask(state, now) : [...refuseAll(state, event.refusal, now), ...ask(state, now)]
    case 'replaced':
      return replace(state, event.clusterId, now)
    case 'leaderNamed':
      return takeLeader(state, event.topic, event.partition, event.leader) ? [{ type: 'changed' }] : []
    case 'tick':
      return ask(state, now)
  }
}

/** Time at which a `tick` should follow; Infinity while a request is in flight. */
export function nextAskMs(state: MetadataState): number {
  return state.asking === undefined ? Math.max(state.dueAtMs, state.notBeforeMs) : Number.POSITIVE_INFINITY
}

/** Returns the partition's metadata if its leader and the leader's address are known. */
export function leaderOf(state: MetadataState, topic: string, partition: number): PartitionMetadata | undefined {
  const known = state.topics.get(topic)?.partitions[partition]
  return known !== undefined && known.leaderId >= 0 && state.brokers.has(known.leaderId) ? known : undefined
}

function want(state: MetadataState, topic: string, now: number): MetadataEffect[] {
  const known = state.wanted.has(topic)
  state.wanted.set(topic, now)
  if (known) return []
  state.dueAtMs = Math.min(state.dueAtMs, now)
  // A new topic is requested at once, without the backoff of other topics.
  state.notBeforeMs = Math.min(state.notBeforeMs, now)
  return ask(state, now)
}

function ask(state: MetadataState, now: number): MetadataEffect[] {
  if (now < nextAskMs(state)) return []
  for (const [topic, usedAt] of state.wanted) {
    if (now - usedAt > state.options.maxIdleMs) forget(state, topic)
  }
  const topics = [...state.wanted.keys()]
  state.asking = topics
  state.askingStale = state.stale
  state.stale = false
  return [{ type: 'ask', topics }]
}

function take(state: MetadataState, answer: MetadataAnswer, fraction: number, now: number): MetadataEffect[] {
  const asked = state.asking
  assert(asked !== undefined, 'a metadata response arrived without a request in flight')
  state.asking = undefined
  state.failure = undefined
  state.clusterId = answer.clusterId
  state.controllerId = answer.controllerId
  // A broker that has just started may not know any brokers yet. The known addresses are then kept.
  if (answer.brokers.length > 0) state.brokers = new Map(answer.brokers.map(broker => [broker.nodeId, broker]))
  let progress = false
  for (const { errorCode, reason, topic } of answer.topics) {
    if (!state.wanted.has(topic.name)) continue
    if (errorCode === 0) {
      state.topicErrors.delete(topic.name)
      if (takeTopic(state, topic)) progress = true
    } else {
      if (state.topics.delete(topic.name)) progress = true
      const before = state.topicErrors.get(topic.name)
      const known = before?.errorCode === errorCode ? before.reason : errorMessage(errorCode)
      state.topicErrors.set(topic.name, { errorCode, sinceMs: before?.sinceMs ?? now, reason: reason ?? known })
    }
  }
  const fruitless = !progress && (state.askingStale || state.topicErrors.size > 0)
  state.fruitless = fruitless ? state.fruitless + 1 : 0
  // Applies after a good answer too, so that many errors in a row do not cause a request each.
  postpone(state, fraction, now)
  if ([...state.wanted.keys()].some(topic => !asked.includes(topic))) state.dueAtMs = state.notBeforeMs = now
  else if (state.topicErrors.size > 0 || state.stale || !allLed(state)) state.dueAtMs = now
  else state.dueAtMs = now + state.options.maxAgeMs
  return [{ type: 'changed' }, ...ask(state, now)]
}

/** Node ids and leader epochs of the former cluster mean nothing in the new one. */
function replace(state: MetadataState, clusterId: string, now: number): MetadataEffect[] {
  state.clusterId = clusterId
  state.controllerId = -1
  state.brokers = new Map()
  state.topics.clear()
  state.topicErrors.clear()
  state.fruitless = 0
  state.dueAtMs = state.notBeforeMs = now
  return [{ type: 'changed' }, ...ask(state, now)]
}

/** Gives every topic that was never seen the same error. The next good answer removes it. */
function refuseAll(state: MetadataState, errorCode: number, now: number): MetadataEffect[] {
  for (const topic of state.wanted.keys())
    if (!state.topics.has(topic)) state.topicErrors.set(topic, { errorCode, sinceMs: now, reason: state.failure! })
  return [{ type: 'changed' }]
}

function forget(state: MetadataState, topic: string): void {
  state.wanted.delete(topic)
  state.topics.delete(topic)
  state.topicErrors.delete(topic)
}

function postpone(state: MetadataState, fraction: number, now: number): void {
  state.notBeforeMs = now + backoffMs(state.options.backoff, Math.max(1, state.fruitless), fraction)
}

function allLed(state: MetadataState): boolean {
  for (const [name, { partitions }] of state.topics) {
    if (partitions.some(({ partition }) => leaderOf(state, name, partition) === undefined)) return false
  }
  return true
}

/** Updates a topic, except for partitions whose known leader epoch is higher. Returns whether something changed. */
function takeTopic(state: MetadataState, topic: TopicMetadata): boolean {
  const known = state.topics.get(topic.name)
  const sameTopic = known !== undefined && (known.topicId === topic.topicId || [known.topicId, topic.topicId].includes(ZERO_UUID))
  let changed = known?.partitions.length !== topic.partitions.length || !sameTopic
  const partitions = topic.partitions.map(heard => {
    const ours = sameTopic ? known.partitions[heard.partition] : undefined
    if (ours === undefined) return heard
    if (heard.leaderEpoch >= 0 && heard.leaderEpoch < ours.leaderEpoch) return ours
    if (heard.leaderId !== ours.leaderId || heard.leaderEpoch !== ours.leaderEpoch) changed = true
    return heard
  })
  state.topics.set(topic.name, { ...topic, partitions })
  return changed
}

function takeLeader(state: MetadataState, topic: string, partition: number, leader: LeaderName): boolean {
  const found = state.topics.get(topic)
  // The answer may be about a deleted topic of the same name, whose epochs cannot be compared.
  if (leader.topicId !== ZERO_UUID && leader.topicId !== found?.topicId) return false
  const known = found?.partitions[partition]
  if (known === undefined || leader.leaderId < 0 || leader.leaderEpoch <= known.leaderEpoch) return false
  for (const endpoint of leader.endpoints) state.brokers.set(endpoint.nodeId, endpoint)
  if (!state.brokers.has(leader.leaderId)) return false
  known.leaderId = leader.leaderId
  known.leaderEpoch = leader.leaderEpoch
  return true
}
