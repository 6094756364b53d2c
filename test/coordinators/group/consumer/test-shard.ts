// One shard with consumer, share or streams groups, with a log, topics and time in memory.

import type { AssignmentResponse } from '../../../../src/coordinators/group/assigned/answers.ts'
import type { TopicFacts } from '../../../../src/coordinators/group/assigned/types.ts'
import type { ConsumerSettings, HeartbeatRequest, ResolvedExpression } from '../../../../src/coordinators/group/consumer/types.ts'
import { encodeGroupRecords, type GroupRecord } from '../../../../src/coordinators/group/records.ts'
import { Shard, type ShardEffect, type ShardSettings } from '../../../../src/coordinators/group/shard.ts'
import { compilePattern } from '../../../../src/coordinators/name-pattern.ts'
import type { Instant, RequestToken } from '../../../../src/coordinators/runtime/shard.ts'
import { uuidFromBytes } from '../../../../src/util/uuid.ts'

const SETTINGS: ShardSettings = {
  minSessionTimeoutMs: 6000,
  maxSessionTimeoutMs: 1_800_000,
  maxSize: 100,
  initialRebalanceDelayMs: 0,
  maxRecordBytes: 1_000_000,
  metadataMaxBytes: 100,
  commitTimeoutMs: 5000,
  retentionMs: 60_000,
}

export class TestShard {
  readonly settings = {
    sessionTimeoutMs: 45_000,
    heartbeatIntervalMs: 5000,
    assignmentIntervalMs: 0,
    initialDelayMs: 0,
    standbyReplicas: 0,
    rackTags: [],
    maxSize: 100,
    mayUpgrade: true,
    mayDowngrade: true,
  }
  assignors: readonly string[] = ['uniform', 'range']
  readonly topics = new Map<string, TopicFacts>()
  readonly #topicsById = new Map<string, TopicFacts>()
  #topicsVersion = 0
  now = 1_000_000
  /** Each entry is a batch. */
  readonly log: (readonly GroupRecord[])[] = []
  #highWatermark = 0
  /** False: batches become durable only by `flush`. */
  isFlushing = true
  /** The error with which the log refuses appends; 0: it accepts them. */
  refusal = 0
  #lastToken = 0
  readonly #answers = new Map<RequestToken, unknown>()
  /** The memory for members; the shard gets a new one when it is loaded again. */
  memory = { heldBytes: 0, maxBytes: 1 << 24 }
  shard = this.#load()

  /** The answer to a request that was made earlier. Undefined: there is none yet. */
  answerTo(token: RequestToken): unknown {
    return this.#answers.get(token)
  }

  /** @returns the token of the request */
  decide(decision: (shard: Shard, token: RequestToken, at: Instant) => readonly ShardEffect[]): RequestToken {
    const token = ++this.#lastToken
    this.#perform(decision(this.shard, token, this.at))
    return token
  }

  get at(): Instant {
    return { now: this.now, wallTime: this.now }
  }

  heartbeat(memberId: string, o: Partial<HeartbeatRequest> = {}): RequestToken {
    const joins = (o.memberEpoch ?? 0) === 0
    const body: HeartbeatRequest = {
      groupId: 'g',
      memberId,
      memberEpoch: 0,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: joins ? 60_000 : -1,
      subscribedTopicNames: joins ? [] : null,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: joins ? [] : null,
      ...o,
    }
    const resolved = new Map<string, ResolvedExpression>()
    for (const expression of this.shard.assigned.consumers.expressionsToResolve(body, { wallTime: this.now, refreshMs: 600_000 })) {
      const pattern = compilePattern(expression)
      const topicNames = [...this.topics.keys()].filter(name => pattern.matches(name)).sort()
      resolved.set(expression, { topicNames, version: this.#topicsVersion, timestampMs: this.now })
    }
    const heartbeat = { kind: 'consumer', body, clientId: `client of ${memberId}`, clientHost: '/h', resolved } as const
    return this.decide((shard, request, at) => shard.heartbeat({ request, heartbeat }, at))
  }

  heartbeatAnswer(token: RequestToken): AssignmentResponse | undefined {
    return this.answerTo(token) as AssignmentResponse | undefined
  }

  pass(ms: number): void {
    this.now += ms
    while (this.shard.deadline !== undefined && this.shard.deadline <= this.now) this.#perform(this.shard.tick(this.at))
  }

  flush(): void {
    this.#highWatermark = this.log.length
    this.#perform(this.shard.durable(this.#highWatermark, this.at))
  }

  /** Batches that are not durable are lost, and the shard is loaded from the others. */
  crash(): void {
    this.log.length = this.#highWatermark
    this.shard = this.#load()
  }

  /** Creates a topic, or changes its number of partitions. 0: deletes it. */
  setTopic(name: string, count: number): void {
    const before = this.topics.get(name)
    this.#topicsVersion++
    if (before !== undefined) this.#topicsById.delete(before.topicId)
    this.topics.delete(name)
    if (count === 0) return
    const topicId = before?.topicId ?? uuidFromBytes(Buffer.from(`${name} ${this.#topicsVersion}`.padEnd(16, '.')))
    const topic = { name, topicId, partitions: { length: count } }
    this.topics.set(name, topic)
    this.#topicsById.set(topicId, topic)
  }

  nameOf(topicId: string): string {
    return this.#topicsById.get(topicId)?.name ?? 'a deleted topic'
  }

  #load(): Shard {
    const settingsOf = (): ConsumerSettings => ({ ...this.settings, assignors: this.assignors })
    const topics = () => ({ version: this.#topicsVersion, byName: this.topics, byId: this.#topicsById })
    const world = { topics, settingsOf, shareSettingsOf: settingsOf, streamsSettingsOf: () => this.settings }
    this.memory = { ...this.memory, heldBytes: 0 }
    const shard = new Shard(() => SETTINGS, this.memory, world)
    for (const records of this.log) shard.load(encodeGroupRecords(records, 0))
    shard.loaded(this.at)
    return shard
  }

  #perform(effects: readonly ShardEffect[]): void {
    for (const effect of effects) {
      if (effect.type === 'answer') {
        if (this.#answers.has(effect.request)) throw new Error(`request ${effect.request} is answered twice`)
        this.#answers.set(effect.request, effect.body)
      } else if (effect.type === 'append') this.#append(effect.id, effect.records)
    }
  }

  #append(id: number, records: readonly GroupRecord[]): void {
    if (this.refusal !== 0) {
      this.#perform(this.shard.failed([id], this.refusal, this.at))
      return
    }
    encodeGroupRecords(records, 0)
    this.log.push(records)
    this.#perform(this.shard.appended(id, this.log.length, this.at))
    if (this.isFlushing) this.flush()
  }
}
