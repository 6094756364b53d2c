// The *ack* message, in which a follower tells its leader up to which offset its log is durable (docs/internals/ARCHITECTURE.md, rule 1).
// Each leader gets one message per turn of the event loop, for all partitions whose durable offset has moved.
// Wire format (src/util/pack.ts): [1, 1, broker epoch, [[topic id, partition, leader epoch, ackable offset] …]].
import type { Clock } from '../../env/env.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { PackError, pack, type Unpacked, unpack } from '../../util/pack.ts'
import type { Uuid } from '../../util/uuid.ts'

export interface PartitionAck {
  readonly topicId: Uuid
  readonly partition: number
  readonly leaderEpoch: number
  readonly ackableOffset: number
}

const TYPE = 1
const VERSION = 1
const MAX_BYTES = 4 * 1024 * 1024
/** Maximum number of partitions in one message. After a restart, a follower acknowledges all its partitions at once. */
export const MAX_ACKS = 20_000

export function encodeAcks(brokerEpoch: number, acks: readonly PartitionAck[]): Buffer {
  const list = acks.map(({ topicId, partition, leaderEpoch, ackableOffset }) => [topicId, partition, leaderEpoch, ackableOffset])
  return pack(TYPE, VERSION, [brokerEpoch, list])
}

/** @throws ProtocolError */
export function decodeAcks(payload: Buffer): { brokerEpoch: number; acks: PartitionAck[] } {
  try {
    const { type, version, fields } = unpack(payload, "a follower's acknowledged offsets", MAX_BYTES)
    const [brokerEpoch, list] = fields
    if (type !== TYPE || version !== VERSION || !isInteger(brokerEpoch) || !Array.isArray(list))
      throw new PackError("a follower's acknowledged offsets have a malformed header or an unknown version")
    return { brokerEpoch, acks: (list as readonly Unpacked[]).map(readAck) }
  } catch (error) {
    if (error instanceof PackError) throw new ProtocolError(error.message)
    throw error
  }
}

function readAck(fields: Unpacked): PartitionAck {
  const [topicId, partition, leaderEpoch, ackableOffset] = Array.isArray(fields) ? (fields as readonly Unpacked[]) : []
  if (typeof topicId !== 'string' || !isInteger(partition) || !isInteger(leaderEpoch) || !isInteger(ackableOffset))
    throw new PackError("a follower's acknowledged offsets have a malformed partition entry")
  return { topicId, partition, leaderEpoch, ackableOffset }
}

function isInteger(value: Unpacked | undefined): value is number {
  return Number.isSafeInteger(value)
}

/** Collects items by destination, and delivers each destination's items together at the end of the turn of the event loop. */
export class TurnBatcher<T> {
  readonly #clock: Clock
  readonly #deliver: (to: number, items: ReadonlySet<T>) => void
  #items = new Map<number, Set<T>>()

  constructor(clock: Clock, deliver: (to: number, items: ReadonlySet<T>) => void) {
    this.#clock = clock
    this.#deliver = deliver
  }

  add(to: number, item: T): void {
    if (this.#items.size === 0) this.#clock.turn(() => this.#deliverAll())
    const items = this.#items.get(to)
    if (items === undefined) this.#items.set(to, new Set([item]))
    else items.add(item)
  }

  #deliverAll(): void {
    const all = this.#items
    this.#items = new Map()
    for (const [to, items] of all) this.#deliver(to, items)
  }
}
