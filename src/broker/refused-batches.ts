// Batches that must be stored before later ones of the same producer.
// An idempotent producer numbers its batches and has several in flight. If one is refused with a retriable error (too few in-sync replicas,
// an expired lease, a full disk), the later ones leave a gap, and the producer sends all of them again. Each connection keeps a note of
// such a refusal, and the later batches get a retriable error too. Facts about librdkafka (rdkafka_request.c, rdkafka_broker.c):
// - On OUT_OF_ORDER_SEQUENCE_NUMBER it raises its epoch for all partitions, and sends every unacknowledged batch again under new numbers.
//   Those that were stored already are then stored twice.
// - When a batch succeeds, it takes all earlier ones for acknowledged and never sends them again. It may also send a refused batch to
//   another leader and come back later. So a note cannot wait for its batch: it ends with any batch that is stored behind it.
// - The log does not notice the gap of an unknown producer, which may start at any sequence (KIP-360). If it stored a later batch as the
//   first one, the refused one would be taken for acknowledged, or be refused for good (KAFKA-14359).
// - After a change of leader, its thread for the new leader may send later batches before the thread for the former leader has returned
//   a refused one to the queue. The new leader has no note of that refusal.
// We differ from Kafka, whose broker answers OUT_OF_ORDER_SEQUENCE_NUMBER, and stores the later batch of an unknown producer.
import type { Producer } from '../log/producers/producer-state.ts'
import * as batch from '../protocol/batch.ts'
import { NOT_LEADER_OR_FOLLOWER } from '../protocol/errors.ts'
import type { ClientSession } from './session.ts'

/** Batches of one producer that one partition refused. The producer must send them again. */
export interface RefusedBatches {
  readonly producerEpoch: number
  /** Sequence of the batch that must be stored next. */
  firstSequence: number
  /** First sequence of the last refused batch. */
  lastSequence: number
  errorCode: number
  /**
   * Batches that arrived since the last refusal, and before the missing one was sent again. They may have been in flight when the producer
   * got the error.
   */
  laterCount: number
  /** The oldest batch that was held back, in this leader epoch, from becoming the first one of an unknown producer. */
  heldBack?: { readonly sequence: number; readonly leaderEpoch: number }
}

/** A batch and the partition that it is for. */
export interface BatchPlace {
  /** Name or id of the topic, whichever the client gave. */
  readonly topic: string
  readonly index: number
  readonly b: Buffer
}

type Session = Pick<ClientSession, 'refusedBatches'>

/** Limit of entries for one connection. Beyond it those with the oldest refusal are forgotten. */
const MOST_REFUSALS = 1000
/** Longest topic name. Longer ones are ignored, because no such topic can exist. */
const LONGEST_TOPIC = 249
/**
 * Clients have at most five batches of a partition in flight. After more later batches than this, the missing one will not come: the gap is
 * the producer's fault.
 */
const MOST_LATER = 10
/** Sequences begin again at 0 after 2^31-1. The later one of two sequences is less than half of that range ahead. */
const SEQUENCE_MASK = 0x7fffffff
const HALF_OF_SEQUENCES = 0x40000000

/**
 * Call it for a batch that gets a retriable error for a reason of its own, not for one that only follows a refused batch. Every such
 * refusal protects the batches behind it anew, whatever became of earlier ones.
 */
export function noteRefusal(session: Session, o: BatchPlace & { readonly errorCode: number }): void {
  if (o.topic.length <= LONGEST_TOPIC && batch.producerId(o.b, 0) >= 0) note(session, o, o.errorCode)
}

/** Call it for a batch that is in the log. No batch before it is missing, so the producer need not send any of them again. */
export function noteStored(session: Session, o: BatchPlace): void {
  const refused = noteOf(session, o)
  if (refused !== undefined && distance(refused.firstSequence, batch.baseSequence(o.b, 0)) >= 0) pass(session, o, refused)
}

/** Call it for every batch before it is appended. @returns the batches that the producer must send before this one */
export function refusedBefore(session: Session, o: BatchPlace): RefusedBatches | undefined {
  const refused = noteOf(session, o)
  if (refused === undefined) return undefined
  const sequence = batch.baseSequence(o.b, 0)
  const ahead = distance(refused.firstSequence, sequence)
  // This is the missing batch. The one after it comes next, unless this one is refused again.
  if (ahead === 0) pass(session, o, refused)
  if (ahead <= 0 || ++refused.laterCount > MOST_LATER) return undefined
  if (distance(refused.lastSequence, sequence) > 0) refused.lastSequence = sequence
  return refused
}

/**
 * Call it in place of `refusedBefore` if the log would take any sequence of this producer. Where an earlier batch may be missing, a batch
 * becomes the first one only when the producer has begun again with it. Producers send their oldest batch first after an error.
 * @param o  isTakenOver: another broker led a short time ago, and may have refused earlier batches
 * @returns undefined if the batch may be appended
 */
export function refusedAsFirst(
  session: Session,
  o: BatchPlace & { readonly leaderEpoch: number; readonly isTakenOver: boolean },
): RefusedBatches | undefined {
  const { leaderEpoch } = o
  const sequence = batch.baseSequence(o.b, 0)
  const earlier = noteOf(session, o)
  const isAgain = earlier?.heldBack?.leaderEpoch === leaderEpoch && earlier.heldBack.sequence === sequence
  let refused = refusedBefore(session, o)
  if (refused === undefined && !isAgain) {
    // The missing batch will not come. The batches that were held back for it must still be stored in their order.
    if (earlier !== undefined && earlier.laterCount > MOST_LATER) refused = earlier.laterCount <= 2 * MOST_LATER ? earlier : undefined
    else if (o.isTakenOver && sequence !== 0) refused = note(session, o, NOT_LEADER_OR_FOLLOWER)
  }
  if (refused === undefined) return undefined
  if (refused.heldBack?.leaderEpoch !== leaderEpoch || distance(refused.heldBack.sequence, sequence) < 0)
    refused.heldBack = { sequence, leaderEpoch }
  return refused
}

/**
 * Call it for a batch that leaves a gap and does not follow a batch that this broker refused. The former leader may have refused the
 * missing batch if the producer has stored nothing since this broker became leader, or if none of that is acknowledged yet.
 * Invariant: until then every batch after a gap gets a retriable error, until more than MOST_LATER of them came before the batch that is
 * missing in the log. Other batches that this broker refused do not matter: they come later than the missing one.
 * @param o  epochStartOffset: log end offset when this broker became leader. takenOver: given if another broker led a short time ago
 */
export function refusedElsewhere(
  session: Session,
  o: BatchPlace & {
    readonly producer: Producer
    readonly epochStartOffset: number
    readonly takenOver?: { readonly highWatermark: number } | undefined
  },
): RefusedBatches | undefined {
  const { producer, epochStartOffset, takenOver } = o
  const last = producer.batches.at(-1)
  const firstHere = producer.batches.find(({ lastOffset }) => lastOffset >= epochStartOffset)
  const isNewHere =
    takenOver === undefined
      ? last !== undefined && firstHere === undefined
      : firstHere === undefined || firstHere.lastOffset >= takenOver.highWatermark
  if (!isNewHere) return undefined
  const missingSequence = last !== undefined && producer.epoch === batch.producerEpoch(o.b, 0) ? (last.lastSequence + 1) & SEQUENCE_MASK : 0
  // `refusedBefore` has counted this batch, and waits for the missing one no longer.
  if (noteOf(session, o)?.firstSequence === missingSequence) return undefined
  const refused = note(session, o, NOT_LEADER_OR_FOLLOWER)
  refused.firstSequence = missingSequence
  refused.laterCount = 1
  return refused
}

function note(session: Session, o: BatchPlace, errorCode: number): RefusedBatches {
  const sequence = batch.baseSequence(o.b, 0)
  const producerEpoch = batch.producerEpoch(o.b, 0)
  const refused = noteOf(session, o) ?? { producerEpoch, firstSequence: sequence, lastSequence: sequence, errorCode, laterCount: 0 }
  refused.errorCode = errorCode
  refused.laterCount = 0
  if (distance(refused.firstSequence, sequence) < 0) refused.firstSequence = sequence
  if (distance(refused.lastSequence, sequence) > 0) refused.lastSequence = sequence
  const refusals = (session.refusedBatches ??= new Map())
  const key = keyOf(o)
  refusals.delete(key)
  refusals.set(key, refused)
  if (refusals.size > MOST_REFUSALS) refusals.delete(refusals.keys().next().value!)
  return refused
}

/** The note for the producer and epoch of this batch. A note for an earlier epoch is dropped: its batches have new numbers by now. */
function noteOf({ refusedBatches: refusals }: Session, o: BatchPlace): RefusedBatches | undefined {
  if (refusals === undefined || refusals.size === 0) return undefined
  const key = keyOf(o)
  const refused = refusals.get(key)
  const producerEpoch = batch.producerEpoch(o.b, 0)
  if (refused !== undefined && refused.producerEpoch < producerEpoch) refusals.delete(key)
  return refused?.producerEpoch === producerEpoch ? refused : undefined
}

/** Moves the note behind this batch, and drops it if no refused batch is left. */
function pass(session: Session, o: BatchPlace, refused: RefusedBatches): void {
  refused.firstSequence = (batch.lastSequence(o.b, 0) + 1) & SEQUENCE_MASK
  refused.laterCount = 0
  if (distance(refused.firstSequence, refused.lastSequence) < 0) session.refusedBatches!.delete(keyOf(o))
}

/** By how much `to` is ahead of `from`; negative when it is behind. */
function distance(from: number, to: number): number {
  const ahead = (to - from) & SEQUENCE_MASK
  return ahead < HALF_OF_SEQUENCES ? ahead : ahead - SEQUENCE_MASK - 1
}

function keyOf({ topic, index, b }: BatchPlace): string {
  return `${topic}/${index}/${batch.producerId(b, 0)}`
}
