// Chooses the brokers for the replicas of new partitions.
// Brokers lead in turn, followers are distributed over the other brokers, and each partition uses as many racks as possible.
// Facts: org.apache.kafka.metadata.placement.StripedReplicaPlacer has the same goals, and never chooses a fenced broker as leader.
// Differences: brokers lead in turn, and not racks, so that the brokers of a small rack do not lead more than others.
// Within a rack, the broker with the fewest replicas gets the next one. Fenced brokers get replicas only if there are too few others.
import type { Random } from '../../env/env.ts'
import type { MetadataImage } from '../image/image.ts'

export interface PlacementBroker {
  readonly brokerId: number
  readonly rack: string | null
  readonly fenced: boolean
}

export interface PlacementRequest {
  readonly brokers: readonly PlacementBroker[]
  readonly partitionCount: number
  readonly replicationFactor: number
  readonly random: Random
}

/** Returns the brokers for new replicas. A broker that is shutting down counts as fenced. */
export function placementBrokers(image: MetadataImage): PlacementBroker[] {
  return [...image.brokers.values()].map(({ brokerId, rack, fenced, shuttingDown }) => ({ brokerId, rack, fenced: fenced || shuttingDown }))
}

/** @returns the replicas of each partition, with an unfenced broker first; an error message if it is impossible */
export function placeReplicas({ brokers, partitionCount, replicationFactor, random }: PlacementRequest): number[][] | string {
  const unfenced = brokers.filter(({ fenced }) => !fenced)
  if (unfenced.length === 0) return 'All brokers are currently fenced.'
  if (replicationFactor > brokers.length) {
    return (
      `Unable to replicate the partition ${replicationFactor} time(s): The target replication factor of ${replicationFactor} cannot be ` +
      `reached because only ${brokers.length} broker(s) are registered.`
    )
  }
  const leaders = stripe(unfenced, random)
  const others = replicationFactor > unfenced.length ? stripe(brokers, random).filter(({ fenced }) => fenced) : []
  const start = random.integer(leaders.length)
  const shift = random.integer(leaders.length)
  // Only a whole round with one shift gives all brokers equally many replicas. With a replica on every broker, any round does.
  const roundOffset = replicationFactor < leaders.length ? 0 : start
  const replicaCounts = new Map<number, number>()
  return Array.from({ length: partitionCount }, (_, partition) => {
    const first = (start + partition) % leaders.length
    // Each time all brokers have led once, the followers are shifted by one.
    const step = shift + Math.floor((roundOffset + partition) / leaders.length)
    const order = [leaders[first]!]
    for (let nth = 0; nth < leaders.length - 1; nth++)
      order.push(leaders[(first + 1 + ((step + nth) % (leaders.length - 1))) % leaders.length]!)
    return spread([...order, ...others], replicationFactor, replicaCounts)
  })
}

/** Orders brokers so that neighbours are in different racks: a1 b1 c1 a2 b2 c2. Racks and brokers start at a random position. */
function stripe(brokers: readonly PlacementBroker[], random: Random): PlacementBroker[] {
  const racks = new Map<string | null, PlacementBroker[]>()
  for (const broker of [...brokers].sort((a, b) => a.brokerId - b.brokerId)) {
    const rack = racks.get(broker.rack)
    if (rack === undefined) racks.set(broker.rack, [broker])
    else rack.push(broker)
  }
  const queues = rotate([...racks.values()], random).map(rack => rotate(rack, random))
  const longest = Math.max(...queues.map(queue => queue.length))
  return Array.from({ length: longest }, (_, row) => queues.flatMap(queue => queue.slice(row, row + 1))).flat()
}

function rotate<T>(list: readonly T[], random: Random): T[] {
  const by = random.integer(list.length)
  return [...list.slice(by), ...list.slice(0, by)]
}

/**
 * A broker is skipped if it has at least this many replicas more than another one of its rack.
 * Smaller differences between equal racks are levelled by the order itself.
 */
const SLACK = 4

/**
 * Chooses the replicas of one partition. The first broker of the order leads. Then each rack is used once before any rack is used again.
 * A broker that has clearly more replicas than another one of its rack is skipped.
 */
function spread(order: readonly PlacementBroker[], count: number, replicaCounts: Map<number, number>): number[] {
  const uses = new Map<string | null, number>()
  const left = [...order]
  const chosen: number[] = []
  while (chosen.length < count) {
    const { brokerId, rack } = chosen.length === 0 ? left[0]! : next(left, uses, replicaCounts)
    left.splice(
      left.findIndex(broker => broker.brokerId === brokerId),
      1,
    )
    chosen.push(brokerId)
    uses.set(rack, (uses.get(rack) ?? 0) + 1)
    replicaCounts.set(brokerId, (replicaCounts.get(brokerId) ?? 0) + 1)
  }
  return chosen
}

function next(left: readonly PlacementBroker[], uses: ReadonlyMap<string | null, number>, replicaCounts: ReadonlyMap<number, number>) {
  const usesOf = ({ rack }: PlacementBroker) => uses.get(rack) ?? 0
  const countOf = ({ brokerId }: PlacementBroker) => replicaCounts.get(brokerId) ?? 0
  const leastUsed = Math.min(...left.map(usesOf))
  const { rack, fenced } = left.find(broker => usesOf(broker) === leastUsed)!
  const ofRack = left.filter(broker => broker.rack === rack && broker.fenced === fenced)
  const fewest = Math.min(...ofRack.map(countOf))
  return ofRack.find(broker => countOf(broker) <= fewest + SLACK)!
}
