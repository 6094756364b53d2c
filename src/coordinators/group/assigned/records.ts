// The records of a group in __consumer_offsets. All kinds of groups have the same six, each kind in formats of its own, which are Kafka's.
// A null value deletes. Facts: GroupCoordinatorRecordHelpers, StreamsCoordinatorRecordHelpers.
import type { Fields, In, Out } from '../../../protocol/schema.ts'
import type { ConsumerGroupTargetAssignmentMetadata } from '../../../protocol/stored/consumer-group.ts'
import type { CoordinatorRecord } from '../../../protocol/stored/coordinator-record.ts'
import type { Uuid } from '../../../util/uuid.ts'
import type { Kind, Partitions } from './types.ts'

interface Target {
  readonly epoch: number
  /** Milliseconds since 1970. */
  readonly timestampMs: number
}

export type KindRecord<K extends Kind> = { readonly kind: K['name']; readonly groupId: string } & (
  | { readonly type: 'member'; readonly memberId: string; readonly value: K['facts'] | null }
  /** The group itself. */
  | { readonly type: 'epoch'; readonly value: K['epoch'] | null }
  /** The topics that the group reads. A consumer group has one such record for each `expression`. */
  | { readonly type: 'topics'; readonly expression?: string; readonly value: K['topics'] | null }
  /** The epoch of the target assignment, and the time when it was made. */
  | { readonly type: 'target'; readonly value: Target | null }
  | { readonly type: 'memberTarget'; readonly memberId: string; readonly value: Partitions | null }
  | { readonly type: 'memberAssignment'; readonly memberId: string; readonly value: K['current'] | null }
)

type RecordType = KindRecord<Kind>['type']

/** How one type of records is stored. */
export interface Layout<Value> {
  readonly format: CoordinatorRecord
  encode(value: Value): Buffer
  /** @throws ProtocolError when the bytes are damaged */
  decode(bytes: Buffer): Value
  /** About how many bytes `encode` gives. */
  roughBytes(value: Value): number
}

export interface Layouts<K extends Kind> {
  readonly member: Layout<K['facts']>
  readonly epoch: Layout<K['epoch']>
  readonly topics: Layout<K['topics']>
  readonly target: Layout<Target>
  readonly memberTarget: Layout<Partitions>
  readonly memberAssignment: Layout<K['current']>
}

/** @param o.roughBytes  without it, the value is encoded to learn its size */
export function layout<Value, Key extends Fields, Stored extends Fields>(
  format: CoordinatorRecord<Key, Stored>,
  o: {
    readonly write: (value: Value) => NoInfer<In<Stored>>
    readonly read: (stored: Out<Stored>) => NoInfer<Value>
    readonly roughBytes?: (value: Value) => number
  },
): Layout<Value> {
  const encode = (value: Value): Buffer => format.encodeValue(0, o.write(value))
  return {
    format,
    encode,
    decode: bytes => o.read(format.decodeValue(bytes).value),
    roughBytes: o.roughBytes ?? (value => encode(value).length),
  }
}

/** The record `target` has the same fields in all kinds of groups. */
export function targetLayout(format: typeof ConsumerGroupTargetAssignmentMetadata): Layout<Target> {
  return layout(format, {
    write: ({ epoch, timestampMs }: Target) => ({ assignmentEpoch: epoch, assignmentTimestamp: timestampMs }),
    read: ({ assignmentEpoch, assignmentTimestamp }) => ({ epoch: assignmentEpoch, timestampMs: assignmentTimestamp }),
  })
}

// ------------------------------------------------------------------------------------------------------------------------------- all kinds

/** The fields of the keys of all records. A format has those of them that it needs. */
type StoredKey = {
  readonly groupId: string
  readonly memberId?: string | undefined
  readonly regularExpression?: string | undefined
}

/** Bytes of a record in a batch besides its value and the id of its group. */
const OVERHEAD_BYTES = 128

/** Writes and reads the records of all kinds of groups. */
export class RecordCodec<Rec extends KindRecord<Kind>> {
  readonly #layouts: Readonly<Record<Rec['kind'], Layouts<Kind>>>
  /** By the number with which a key begins. */
  readonly #types = new Map<number, { readonly kind: Rec['kind']; readonly type: RecordType }>()

  constructor(layouts: Readonly<Record<Rec['kind'], Layouts<Kind>>>) {
    this.#layouts = layouts
    for (const kind of Object.keys(layouts) as Rec['kind'][]) {
      for (const type of Object.keys(layouts[kind]) as RecordType[]) this.#types.set(layouts[kind][type].format.type, { kind, type })
    }
  }

  encodeKey(record: Rec): Buffer {
    const { groupId, memberId, expression }: { groupId: string; memberId?: string; expression?: string } = record
    const key: StoredKey = { groupId, memberId, regularExpression: expression }
    return this.#layoutOf(record).format.encodeKey(key)
  }

  encodeValue(record: Rec): Buffer | null {
    return record.value && this.#layoutOf(record).encode(record.value)
  }

  /**
   * @returns undefined for other types of records
   * @throws ProtocolError when the record is damaged
   */
  decode(key: Buffer, value: Buffer | null): Rec | undefined {
    const known = this.#types.get(key.readInt16BE(0))
    if (known === undefined) return undefined
    const { format, decode } = this.#layoutOf(known)
    const { regularExpression: expression, ...ids } = format.decodeKey(key) as StoredKey
    return { ...known, ...ids, ...(expression === undefined ? {} : { expression }), value: value && decode(value) } as Rec
  }

  /** About how many bytes a record takes in a batch. */
  roughBytes(record: Rec): number {
    const { groupId, expression = '', value }: { groupId: string; expression?: string; value: unknown } = record
    return OVERHEAD_BYTES + 3 * (groupId.length + expression.length) + (value === null ? 0 : this.#layoutOf(record).roughBytes(value))
  }

  #layoutOf({ kind, type }: { readonly kind: Rec['kind']; readonly type: RecordType }): Layout<unknown> {
    return this.#layouts[kind][type]
  }
}

// ------------------------------------------------------------------------------------------------------------------------ parts of values

interface StoredPartitions {
  readonly topicId: Uuid
  readonly partitions: readonly number[]
}

export function storedPartitions(partitions: Partitions): StoredPartitions[] {
  return [...partitions].map(([topicId, list]) => ({ topicId, partitions: list }))
}

export function readPartitions(topics: readonly StoredPartitions[]): Partitions {
  return new Map(topics.map(({ topicId, partitions }) => [topicId, partitions]))
}

/** Records of Kafka 4.2 and older have no assignment epochs, nor have standby tasks. The epoch of the member takes their place. */
export function readEpochs(
  { partitions, assignmentEpochs }: { readonly partitions: readonly number[]; readonly assignmentEpochs: readonly number[] | null },
  memberEpoch: number,
): ReadonlyMap<number, number> {
  return new Map(partitions.map((partition, i) => [partition, assignmentEpochs?.[i] ?? Math.max(memberEpoch, 0)]))
}

export function roughPartitionsBytes(partitions: Partitions): number {
  return sumOf(partitions.values(), ({ length }) => 20 + 4 * length)
}

export function roughNamesBytes(names: readonly string[]): number {
  return sumOf(names, ({ length }) => length + 2)
}

export function sumOf<T>(all: Iterable<T>, bytesOf: (each: T) => number): number {
  let sum = 0
  for (const each of all) sum += bytesOf(each)
  return sum
}
