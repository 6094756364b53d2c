// Writes records that have failed to the dead letter topic of their share group (KIP-1191). The leader of the source partition does that.
// Sources: Kafka 4.4's ShareGroupDLQStateManager.
// - Partition p goes to partition p modulo the number of partitions.
// - A record counts as written when all in-sync replicas have the copy. Until then it is stored as failed, and the next leader of its
//   partition writes it again. So a dead letter is duplicated if a response is lost, or if the leader fails before it has recorded the
//   write.
// - If the topic is missing, may not be used, or refuses the record itself, the record is dropped, as in a group without such a topic.
// We differ from Kafka:
// - Kafka drops a record after five tries. Here it stays in its partition for as long as the topic is unavailable.
// - Offsets without a record, such as transaction markers, get no copy.
// - A record that fails in the dead letter topic itself is dropped. In Kafka it gets another copy, which may fail again.
import { topicConfig, topicValue } from '../../config/config.ts'
import type { ShareKey } from '../../coordinators/share-state/records.ts'
import { LimitedLog } from '../../env/limited-log.ts'
import { Turnstile } from '../../env/turnstile.ts'
import { COUNTS } from '../../limits/budgets.ts'
import { releaseAll } from '../../limits/read-memory.ts'
import { configLayers } from '../../metadata/decide/decision.ts'
import type { TopicImage } from '../../metadata/image/image.ts'
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import {
  errorMessage,
  INVALID_RECORD,
  INVALID_TIMESTAMP,
  INVALID_TOPIC_EXCEPTION,
  KafkaError,
  LEADER_NOT_AVAILABLE,
  MESSAGE_TOO_LARGE,
  NONE,
  RECORD_LIST_TOO_LARGE,
  REQUEST_TIMED_OUT,
  UNKNOWN_TOPIC_ID,
} from '../../protocol/errors.ts'
import { bytes, i16, i32, schema, uuid } from '../../protocol/schema.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'
import type { CreationResult } from '../maintenance/topic-creation.ts'
import { replicated } from '../transactions/markers.ts'
import { packDeadLetters } from './dead-letter-batch.ts'
import type { FailedRange } from './in-flight.ts'

/** The share group, and the partition in which its records failed. */
export interface FailedIn {
  readonly key: ShareKey
  readonly replica: LocalReplica
}

type WrittenListener = (topic: string, batch: Buffer) => void

interface AppendRequest {
  readonly topicId: Uuid
  readonly partition: number
  readonly batch: Buffer
}

const REQUEST = schema('dead letters', '0', { flex: 0, fields: { topicId: uuid, partition: i32, batch: bytes } })
const RESPONSE = schema('response about dead letters', '0', { flex: 0, fields: { errorCode: i16 } })
export const DEAD_LETTERS = codecOfSchemas(REQUEST, RESPONSE)

const READ_BYTES = 1024 * 1024
/** Errors that the records themselves cause, so that a retry would fail again. */
const REFUSALS: ReadonlySet<number> = new Set([INVALID_RECORD, INVALID_TIMESTAMP, MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE])
const NO_KEY = 'the dead letter topic is compacted, and these dead letters have no key'
/** The settings of a dead letter topic that the broker creates. */
const OWN_SETTINGS = [
  { name: 'errors.deadletterqueue.group.enable', value: 'true' },
  { name: 'message.timestamp.type', value: 'CreateTime' },
]
const LOG_LIMITS = { repeatedAfterMs: 60_000, maxLines: 20 }

export class DeadLetters {
  readonly #broker: Broker
  readonly #turnstile = new Turnstile(COUNTS.deadLetterWrites.size)
  readonly #log: LimitedLog
  #written: WrittenListener = () => {}

  constructor(broker: Broker) {
    this.#broker = broker
    this.#log = new LimitedLog(broker.env, LOG_LIMITS)
  }

  /** Sets the listener that is called for each dead letter batch that this broker appends as leader. It replaces any earlier listener. */
  onWritten(listener: WrittenListener): void {
    this.#written = listener
  }

  /** Writes failed records to the dead letter topic. @returns the last offset that was written or dropped; undefined: retry later */
  async write(source: FailedIn, failed: FailedRange): Promise<number | undefined> {
    const settings = this.#broker.shares?.settingsOf(source.key.groupId).deadLetters
    if (settings === undefined)
      return this.#drop(source, failed, { deadLetterTopic: '', cause: 'the group no longer has a dead letter topic' })
    const { topic: name, copiesRecords } = settings
    const found = source.replica.topic === name ? 'the failed records are already in the dead letter topic' : await this.#find(name)
    if (found instanceof KafkaError) return this.#postpone(source, name, found.message)
    if (typeof found === 'string') return this.#drop(source, failed, { deadLetterTopic: name, cause: found })
    await this.#turnstile.enter()
    try {
      return await this.#copy(source, failed, { topic: found, copiesRecords })
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return this.#postpone(source, name, error.message)
    } finally {
      this.#turnstile.leave()
    }
  }

  /** Finds or creates the dead letter topic. A string result says why it cannot be used. A KafkaError means that it is not ready yet. */
  async #find(name: string): Promise<TopicImage | string | KafkaError> {
    const { config, topicCreation, startConfig, nodeId } = this.#broker
    const prefix = config['errors.deadletterqueue.topic.name.prefix']
    if (!name.startsWith(prefix))
      return `the dead letter topic's name does not begin with ${prefix} (errors.deadletterqueue.topic.name.prefix)`
    let refused: CreationResult | undefined
    if (!this.#broker.image.topics.has(name)) {
      if (!config['errors.deadletterqueue.auto.create.topics.enable'])
        return 'the dead letter topic does not exist, and errors.deadletterqueue.auto.create.topics.enable is false'
      refused = (await topicCreation.make([{ name, configs: OWN_SETTINGS }])).get(name)
      if (refused?.errorCode === INVALID_TOPIC_EXCEPTION) return refused.errorMessage ?? errorMessage(INVALID_TOPIC_EXCEPTION)
    }
    const { image } = this.#broker
    const topic = image.topics.get(name)
    const isAllowed = topicValue(startConfig, configLayers(image, nodeId, name), 'errors.deadletterqueue.group.enable')
    if (topic === undefined)
      return new KafkaError(
        refused?.errorCode ?? LEADER_NOT_AVAILABLE,
        refused?.errorMessage ?? 'The dead letter topic is still being created.',
      )
    return isAllowed ? topic : 'errors.deadletterqueue.group.enable is false for the dead letter topic'
  }

  async #copy(
    source: FailedIn,
    failed: FailedRange,
    { topic, copiesRecords }: { readonly topic: TopicImage; readonly copiesRecords: boolean },
  ): Promise<number | undefined> {
    const { env, image, nodeId, readMemory, startConfig } = this.#broker
    const { key, replica } = source
    const bounds = { offset: failed.firstOffset, endOffset: replica.highWatermark, maxBytes: READ_BYTES, minOneBatch: true }
    const log = await replica.log.read({ ...bounds, memory: readMemory })
    try {
      // The read is empty if a new leader's high watermark is still below the failed records. The caller then retries the write later.
      if (log.sizeBytes === 0) return undefined
      const place = { topicId: topic.topicId, partition: key.partition % topic.partitions.length }
      const { maxMessageBytes, segmentBytes, cleanupPolicy } = topicConfig(startConfig, configLayers(image, nodeId, topic.name))
      const limits = { maxBytes: Math.min(maxMessageBytes, segmentBytes), needsKeys: cleanupPolicy.includes('compact') }
      const options = { ...key, topic: replica.topic, copiesRecords, wallTime: env.clock.wallTime(), ...limits }
      for (let maxRecords = Number.POSITIVE_INFINITY; ; maxRecords = 1) {
        const { batch, count, keyless, lastOffset } = packDeadLetters(log, failed, { ...options, maxRecords })
        const errorCode = batch === undefined ? NONE : await this.#append({ ...place, batch })
        if (errorCode === NONE) {
          if (keyless === 0) return lastOffset
          return this.#drop(source, { ...failed, lastOffset }, { deadLetterTopic: topic.name, cause: NO_KEY, count: keyless })
        }
        const cause = errorMessage(errorCode)
        if (!REFUSALS.has(errorCode)) return this.#postpone(source, topic.name, cause)
        // Drop a record only if it was rejected on its own. A rejected batch of several records is retried one record at a time.
        if (count === 1) return this.#drop(source, { ...failed, lastOffset }, { deadLetterTopic: topic.name, cause })
      }
    } finally {
      releaseAll(log.bufferRefs ?? [])
    }
  }

  async #append(request: AppendRequest): Promise<number> {
    const leader = this.#broker.image.topicsById.get(request.topicId)?.partitions[request.partition]?.leader ?? -1
    if (leader === -1) return LEADER_NOT_AVAILABLE
    const response = await this.#broker.request(leader, 'deadLetters', request)
    // Without a response the batch may or may not be stored, so report a timeout, which is retried.
    return response?.errorCode ?? REQUEST_TIMED_OUT
  }

  /** Appends a batch to a partition that this broker leads. Resolves when all in-sync replicas have it. */
  async appendHere({ topicId, partition, batch }: AppendRequest): Promise<{ errorCode: number }> {
    const topic = this.#broker.image.topicsById.get(topicId)
    if (topic === undefined) return { errorCode: UNKNOWN_TOPIC_ID }
    const replica = this.#broker.replicas.leaderOf(topic, partition)
    if (typeof replica === 'number') return { errorCode: replica }
    const result = replica.appendForAll(batch)
    if (!result.ok) return { errorCode: result.errorCode }
    this.#written(topic.name, batch)
    return { errorCode: await replicated(this.#broker, replica, result.lastOffset + 1) }
  }

  #postpone({ key, replica }: FailedIn, deadLetterTopic: string, cause: string): undefined {
    const { groupId } = key
    const fields = { groupId, topic: replica.topic, deadLetterTopic, cause }
    this.#log.tell(`${groupId} ${cause}`, 'warn', 'records that a share group has failed wait for their dead letter topic', fields)
  }

  #drop(
    { key, replica }: FailedIn,
    { firstOffset, lastOffset }: FailedRange,
    why: { readonly deadLetterTopic: string; readonly cause: string; readonly count?: number },
  ): number {
    const { groupId, partition } = key
    const fields = { groupId, topic: replica.topic, partition, firstOffset, lastOffset, ...why }
    this.#log.tell(
      `${groupId} ${replica.topic} ${partition} ${firstOffset}`,
      'error',
      'dropped records that a share group has failed',
      fields,
    )
    return lastOffset
  }
}
