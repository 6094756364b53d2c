// Encodes what members of a classic group exchange: subscriptions when they join, and the assignments made by the leader.
// The format is Kafka's, so the members of a group can use different clients: Ottla's, the Java client, librdkafka, kafkajs.
// Facts: ConsumerProtocol (KIP-429, KIP-792). Later versions only add fields at the end. Zero bytes are an empty assignment.
// The sticky assignors keep their state in the user data: `sticky` its former partitions and their generation;
// `cooperative-sticky` only the generation, which has a field of its own from version 2 on.
import { ProtocolError } from '../errors.ts'
import { arr, i32, type Out, schema, str } from '../schema.ts'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '../stored/consumer-protocol.ts'
import { decodeExtensible, encodeVersioned } from '../stored/versioned.ts'
import { Writer } from '../writer.ts'
import { byTopic, type TopicPartition } from './topic-partition.ts'

const VERSION = 3
const NO_GENERATION = -1
const GENERATION_BYTES = 4

const StickyUserData = schema('StickyAssignorUserData', '1', {
  fields: { previousAssignment: arr({ topic: str, partitions: arr(i32) }), generation: i32 },
})

/** The subscription of a member, as the leader of the group reads it. */
export interface Subscription {
  readonly topics: ReadonlySet<string>
  /** Partitions that the member owns, or owned in the generation `generationId`. */
  readonly owned: readonly TopicPartition[]
  /** Generation of `owned`; -1 if not known. */
  readonly generationId: number
}

/** The subscription that this member sends when it joins. */
export interface OwnSubscription {
  readonly topics: readonly string[]
  /** Partitions that the member owns while it joins, with their generation. Empty for an eager member. */
  readonly held: Ownership
  /** Partitions of the last assignment that the member took over. */
  readonly previous: Ownership
}

export interface Ownership {
  readonly owned: readonly TopicPartition[]
  /** Generation in which the partitions were assigned; -1 if there is none. */
  readonly generationId: number
}

/** @param protocol  name of the assignor for which the bytes are */
export function encodeSubscription(protocol: string, own: OwnSubscription): Buffer {
  return encodeVersioned(ConsumerProtocolSubscription, VERSION, {
    topics: [...own.topics].sort(),
    userData: userDataOf(protocol, own),
    ownedPartitions: byTopic(own.held.owned),
    generationId: own.held.generationId,
    rackId: null,
  })
}

/** @throws ProtocolError if the bytes are not a subscription */
export function decodeSubscription(protocol: string, bytes: Buffer): Subscription {
  const { topics, userData, ownedPartitions, generationId } = decodeExtensible(ConsumerProtocolSubscription, bytes).value
  const remembered = readUserData(protocol, userData)
  return {
    topics: new Set(topics),
    owned: remembered?.owned ?? flat(ownedPartitions),
    generationId: remembered?.owned === undefined && generationId >= 0 ? generationId : (remembered?.generationId ?? NO_GENERATION),
  }
}

/**
 * Reads the topics of a subscription whose version does not tell what follows them, as in some assignors of programs.
 * @throws ProtocolError if the bytes are not a subscription
 */
export function decodeTopics(bytes: Buffer): string[] {
  return ConsumerProtocolSubscription.at(0).decodePrefix(bytes, Math.min(2, bytes.length), bytes.length).topics
}

export function encodeAssignment(partitions: readonly TopicPartition[]): Buffer {
  return encodeVersioned(ConsumerProtocolAssignment, VERSION, { assignedPartitions: byTopic(partitions), userData: null })
}

/** @throws ProtocolError if the bytes are not an assignment */
export function decodeAssignment(bytes: Buffer): TopicPartition[] {
  return bytes.length === 0 ? [] : flat(decodeExtensible(ConsumerProtocolAssignment, bytes).value.assignedPartitions)
}

function flat(topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[]): TopicPartition[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map(partition => ({ topic, partition })))
}

function userDataOf(protocol: string, { held, previous }: OwnSubscription): Buffer | null {
  if (protocol === 'cooperative-sticky') {
    const bytes = Buffer.alloc(GENERATION_BYTES)
    bytes.writeInt32BE(held.generationId)
    return bytes
  }
  if (protocol !== 'sticky') return null
  const w = new Writer({ referenceBytes: Number.MAX_SAFE_INTEGER })
  StickyUserData.at(1).encode({ previousAssignment: byTopic(previous.owned), generation: previous.generationId }, w)
  return Buffer.concat(w.done())
}

/** Reads the state of a sticky assignor. Unreadable user data is ignored: the assignment then only moves more partitions. */
function readUserData(protocol: string, userData: Buffer | null): { owned?: TopicPartition[]; generationId: number } | undefined {
  if (userData === null || userData.length < GENERATION_BYTES) return undefined
  if (protocol === 'cooperative-sticky') return { generationId: userData.readInt32BE(0) }
  if (protocol !== 'sticky') return undefined
  try {
    const { previousAssignment, generation } = readSticky(userData)
    return { owned: flat(previousAssignment), generationId: generation }
  } catch (error) {
    if (error instanceof ProtocolError) return undefined
    throw error
  }
}

function readSticky(userData: Buffer): Out<typeof StickyUserData.fields> {
  return StickyUserData.at(1).decodePrefix(userData, 0, userData.length)
}
