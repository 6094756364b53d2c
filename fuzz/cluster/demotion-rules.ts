// Rules for demoted brokers (src/metadata/decide/demotions.ts), checked record by record as nodes apply the metadata log.
// They are written without the controller's functions, so that a mistake in one of those is not made here too.

import type { Broker } from '../../src/broker/broker.ts'
import {
  type BrokerImage,
  brokerResource,
  type ImageChange,
  isDemoted,
  type MetadataImage,
  topicResource,
} from '../../src/metadata/image/image.ts'
import { formatLevel } from '../../src/metadata/image/release.ts'
import type { MetadataRule, PartitionChange } from './metadata-feed.ts'

/** Nodes of 0.3.0 support the levels below this one. */
const FIRST_LEVEL = 5
/** Brokers remember a wait for 30 s, and their reports take some seconds. */
const REMEMBERED_MS = 40_000
const BACK_WITHIN_MS = 600_000

export interface DemotionRulesOptions {
  /** Returns the time since the disk or the links of this node were last made slow: 0 while they are, Infinity if they never were. */
  readonly healthyForMs: (nodeId: number) => number
  readonly fail: (reason: string) => void
}

/** The brokers as they were at the record that is checked. */
type Brokers = Map<number, BrokerImage>

export class DemotionRules implements MetadataRule {
  /** Number of demotions so far. */
  count = 0
  /** Ids of the brokers that are demoted, by the newest metadata. */
  demoted: readonly number[] = []
  readonly #o: DemotionRulesOptions
  /** The followers that a leader has proposed to drop, because they lagged. @see keyOf */
  readonly #lagging = new Set<string>()

  constructor(options: DemotionRulesOptions) {
    this.#o = options
  }

  /** @param broker  the broker that had the event */
  afterEvent(broker: Broker | undefined): void {
    for (const id of this.demoted) {
      const ms = this.#o.healthyForMs(id)
      if (ms > BACK_WITHIN_MS) this.#o.fail(`broker ${id} is still demoted ${Math.round(ms)} ms after it has healed`)
    }
    for (const { leader, topicId, partition } of broker?.replicas.all() ?? []) {
      if (leader?.proposedIsr === undefined) continue
      const { isr, proposedIsr, partitionEpoch } = leader
      for (const id of isr) if (!proposedIsr.includes(id)) this.#lagging.add(keyOf(topicId, { partition, partitionEpoch }, id))
    }
  }

  check(changes: readonly ImageChange[], image: MetadataImage, before: ReadonlyMap<number, BrokerImage>): string | undefined {
    const brokers = new Map(before)
    const faults = changes.map(change => this.#follow(change, image, brokers, before))
    const demoted = [...image.brokers.values()].filter(isDemoted).map(({ brokerId }) => brokerId)
    this.count += demoted.filter(id => !this.demoted.includes(id)).length
    this.demoted = demoted
    faults.push(...demoted.flatMap(id => [missedLapse(image, id, before), needlessLeadership(image, id)]))
    return faults.find(each => each !== undefined)
  }

  /** Applies the change to `brokers`. @returns the rule that it breaks, if any */
  #follow(change: ImageChange, image: MetadataImage, brokers: Brokers, before: ReadonlyMap<number, BrokerImage>): string | undefined {
    if (change.type === 'partitionChanged') return replacesLeader(change, before) ? undefined : this.#shrunkTooFar(change, image, brokers)
    if (change.type !== 'brokerChanged') return undefined
    const { brokerId, broker, previous } = change
    if (broker === undefined) brokers.delete(brokerId)
    else brokers.set(brokerId, broker)
    const fault = isDemoted(broker) && !isDemoted(previous) ? this.#whyNotDemoted(brokerId, image, brokers) : undefined
    return fault && `broker ${brokerId} was demoted though ${fault}`
  }

  #whyNotDemoted(id: number, image: MetadataImage, brokers: Brokers): string | undefined {
    if (formatLevel(image) < FIRST_LEVEL) return `the cluster is at ottla.version ${formatLevel(image)}`
    if (this.#o.healthyForMs(id) > REMEMBERED_MS) return 'it does not limp'
    const all = [...brokers.values()]
    const [demoted, healthy] = [all.filter(isDemoted), all.filter(broker => !isDemoted(broker) && !isDown(broker))]
    if (demoted.length >= healthy.length) return `that makes ${demoted.length} demoted brokers beside ${healthy.length} healthy ones`
    const down = all.find(other => isDown(other) && !isDemoted(other) && sharePartition(image, id, other.brokerId))
    return down && `broker ${down.brokerId}, which shares a partition with it, is down`
  }

  /** A demoted broker may still leave a small in-sync set as any other does: if it is down, lags, or loses its replica. */
  #shrunkTooFar({ topic, partition, previous }: PartitionChange, image: MetadataImage, brokers: Brokers): string | undefined {
    const { replicas, isr, addingReplicas, removingReplicas } = partition
    const copies = replicas.length - Math.max(addingReplicas.length, removingReplicas.length)
    const leastSize = Math.max(2, Math.min(minInsyncOf(image, topic.name), copies))
    if (isr.length >= Math.min(leastSize, previous?.isr.length ?? leastSize)) return undefined
    const dropped = (previous?.isr ?? replicas).find(id => {
      const broker = brokers.get(id)
      if (isr.includes(id) || !replicas.includes(id) || !isDemoted(broker) || isDown(broker!)) return false
      return previous === undefined || !this.#lagging.has(keyOf(topic.topicId, previous, id))
    })
    if (dropped === undefined) return undefined
    return `the demotion of broker ${dropped} left ${topic.name}-${partition.partition} with ${isr.length} of ${leastSize} in-sync replicas`
  }
}

/**
 * True if the only replica that leaves the in-sync set is a leader that an earlier decision has demoted. That leader cannot commit, and
 * is replaced as any other would be, however small the set becomes.
 */
function replacesLeader({ partition, previous }: PartitionChange, before: ReadonlyMap<number, BrokerImage>): boolean {
  const left = previous?.isr.filter(id => !partition.isr.includes(id)) ?? []
  return left.length === 1 && left[0] === previous!.leader && isDemoted(before.get(left[0]))
}

/** @param before  the brokers before these decisions */
function missedLapse(image: MetadataImage, id: number, before: ReadonlyMap<number, BrokerImage>): string | undefined {
  const failed = [...image.brokers.values()].find(broker => {
    const earlier = before.get(broker.brokerId)
    const wasHealthy = earlier !== undefined && !isDown(earlier) && !isDemoted(earlier)
    return wasHealthy && isDown(broker) && !isDemoted(broker) && sharePartition(image, id, broker.brokerId)
  })
  return failed && `broker ${id} stayed demoted when broker ${failed.brokerId}, which shares a partition with it, went down`
}

/** The end of a demotion moves no leadership, so only brokers that were never demoted count as better leaders. */
function needlessLeadership({ topics, brokers }: MetadataImage, id: number): string | undefined {
  const canLead = (other: number) => brokers.get(other)!.demotion === undefined && !isDown(brokers.get(other)!)
  for (const { name, partitions } of topics.values()) {
    const led = partitions.find(({ leader, isr }) => leader === id && isr.some(canLead))
    if (led !== undefined) return `broker ${id} is demoted and leads ${name}-${led.partition}, in sync are ${led.isr.join(', ')}`
  }
  return undefined
}

function minInsyncOf({ configs }: MetadataImage, topic: string): number {
  const setOn = (resource: string) => configs.get(resource)?.get('min.insync.replicas')
  return Number(setOn(topicResource(topic)) ?? setOn(brokerResource()) ?? 1)
}

function sharePartition({ topics }: MetadataImage, a: number, b: number): boolean {
  return [...topics.values()].some(({ partitions }) => partitions.some(({ replicas }) => replicas.includes(a) && replicas.includes(b)))
}

function isDown({ fenced, shuttingDown }: BrokerImage): boolean {
  return fenced || shuttingDown
}

function keyOf(topicId: string, state: { readonly partition: number; readonly partitionEpoch: number }, brokerId: number): string {
  return `${topicId} ${state.partition} ${state.partitionEpoch} ${brokerId}`
}
