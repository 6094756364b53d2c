// Handles records in tiered storage that this broker cannot read, because its archive (object store) is not configured or is the wrong one.
// A leader with such records hands its leadership to an in-sync replica that has fewer unreadable offsets.
import type { Timer } from '../../env/env.ts'
import { GrowingPause } from '../../env/growing-pause.ts'
import { NO_STORAGE_ADVICE } from '../../log/tiers.ts'
import type { ClosedLeader } from '../../metadata/decide/brokers.ts'
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import { arr, i32, i64, schema, uuid } from '../../protocol/schema.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Broker } from '../broker.ts'
import type { BrokerArchive } from '../maintenance/archive.ts'

const PARTITION = { topicId: uuid, partition: i32 }
/**
 * The leader sends, for each partition, how many offsets in tiered storage it cannot read. The response lists the partitions in which the
 * receiver has fewer unreadable offsets, and so would be a better leader.
 */
export const UNREADABLE = codecOfSchemas(
  schema('request about remote records', '0', { flex: 0, fields: { partitions: arr({ ...PARTITION, unreadableCount: i64 }) } }),
  schema('response about remote records', '0', { flex: 0, fields: { partitions: arr(PARTITION) } }),
)

type Request = ReturnType<typeof UNREADABLE.request.decode>
type Response = ReturnType<typeof UNREADABLE.response.decode>

const POLL_MS = 500
/** The backoff between attempts to find a follower that can read the records in tiered storage that this leader cannot read. */
const PAUSES = { firstMs: POLL_MS, longestMs: 10_000 }
const MAX_SENTENCES = 10

function unreadableCount(archive: BrokerArchive | undefined, replica: LocalReplica): number {
  const { logStartOffset, localStartOffset } = replica.log
  return archive?.remote === undefined ? localStartOffset - logStartOffset : archive.unreadableCount(replica)
}

export async function handleUnreadable({ replicas }: Broker, archive: BrokerArchive | undefined, request: Request): Promise<Response> {
  const better = () =>
    request.partitions.filter(({ topicId, partition, unreadableCount: count }) => {
      const replica = replicas.replicaOf(topicId, partition)
      return replica !== undefined && unreadableCount(archive, replica) < count
    })
  // Test the object store before offering to lead. It may be down for all brokers, and a follower does not read it, so would not know.
  if (better().length > 0) await archive?.checkStore()
  return { partitions: better() }
}

interface YieldLeadershipOptions {
  readonly archive: BrokerArchive | undefined
  readonly yieldLeadership: (leader: Omit<ClosedLeader, 'brokerId' | 'brokerEpoch'>) => Promise<unknown>
}

export class YieldLeadershipTask {
  readonly #broker: Broker
  readonly #o: YieldLeadershipOptions
  readonly #pause = new GrowingPause(PAUSES)
  /** The timer of the next check for unreadable remote records. Undefined after `close`. */
  #timer: Timer | undefined
  /** `key` lists the partitions, epochs and ISRs that followers were last asked about. The same request is not sent before `untilMs`. */
  #lastRequest = { key: '', untilMs: 0 }

  constructor(broker: Broker, o: YieldLeadershipOptions) {
    this.#broker = broker
    this.#o = o
    this.#wait()
  }

  close(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #wait(): void {
    this.#timer = this.#broker.env.clock.setTimer(POLL_MS, async () => {
      await this.#run()
      if (this.#timer !== undefined) this.#wait()
    })
  }

  async #run(): Promise<void> {
    const { replicas, image, nodeId, env } = this.#broker
    const lacking = replicas
      .all()
      .filter(replica => replica.isServing && replica.log.tiers.hasRemote && unreadableCount(this.#o.archive, replica) > 0)
      .map(replica => {
        const { topic, topicId, partition, leaderEpoch } = replica
        const others = image.topicsById.get(topicId)?.partitions[partition]?.isr.filter(id => id !== nodeId) ?? []
        return { replica, topic, topicId, partition, leaderEpoch, others, unreadableCount: unreadableCount(this.#o.archive, replica) }
      })
    const key = lacking.map(({ topicId, partition, leaderEpoch, others }) => `${topicId} ${partition} ${leaderEpoch} ${others}`).join()
    if (key !== this.#lastRequest.key) this.#pause.reset()
    else if (env.clock.now() < this.#lastRequest.untilMs) return
    this.#lastRequest = { key, untilMs: env.clock.now() + this.#pause.next() }
    const responses = new Map<number, Response | undefined>()
    const requests = [...new Set(lacking.flatMap(({ others }) => others))].map(async id => {
      responses.set(id, await this.#broker.request(id, 'unreadable', { partitions: lacking.filter(({ others }) => others.includes(id)) }))
    })
    await Promise.all(requests)
    // Probe the object store again, so that a single failed read does not cause a leader change.
    if ([...responses.values()].some(response => response?.partitions.length)) await this.#o.archive?.checkStore()
    for (const { replica, topic, topicId, partition, leaderEpoch, others } of lacking) {
      const successors = others.filter(id =>
        responses.get(id)?.partitions.some(each => each.topicId === topicId && each.partition === partition),
      )
      if (successors.length === 0 || this.#timer === undefined) continue
      if (unreadableCount(this.#o.archive, replica) === 0) continue
      env.logger.log('warn', 'gave up a leadership', {
        topic,
        partition,
        cause: 'this broker cannot read remote records of the partition, and another in-sync replica can',
      })
      await this.#o.yieldLeadership({ topicId, partition, leaderEpoch, successors })
    }
  }
}

/** Builds the operator's message about unreadable offsets. @param cause  the text after "cannot be read:", which may include advice */
export function unreadableText(
  { topic, partition }: LocalReplica,
  { startOffset, endOffset }: { readonly startOffset: number; readonly endOffset: number },
  cause: string,
): string {
  const giveUp = `Only if these records are permanently lost: ottla topic delete-records ${topic}:${partition} --before ${endOffset}`
  return `offsets ${startOffset} to ${endOffset - 1} of ${topic}-${partition} cannot be read: ${cause}. ${giveUp}`
}

/** For a node without tiered storage: returns a warning for each log that has remote records, which the node cannot read. */
export function withoutStorageTexts(replicas: readonly LocalReplica[]): string[] {
  const cause = `they are only in the archive, so ${NO_STORAGE_ADVICE}`
  const tiered = replicas.filter(({ log }) => log.tiers.hasRemote)
  return limitedSentences(
    tiered.map(each => unreadableText(each, { startOffset: each.log.logStartOffset, endOffset: each.log.localStartOffset }, cause)),
  )
}

/** Shortens a long list of warnings, and sums up the rest as "N more partitions". Per-partition warnings must come last in the list. */
export function limitedSentences(sentences: readonly string[]): string[] {
  const restCount = sentences.length - MAX_SENTENCES
  return restCount <= 1
    ? [...sentences]
    : [...sentences.slice(0, MAX_SENTENCES), `old records of ${restCount} more partitions cannot be read`]
}
