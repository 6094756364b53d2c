// Keeps an idempotent producer's batches in order after one of them was refused with a retriable error (too few in-sync replicas, an
// expired lease, a full disk). Each connection remembers such refusals, and gives the following batches a retriable error too.
//
// Example: the log has sequences 0-9, and batches 10-19, 20-29 and 30-39 are in flight. Batch 10-19 gets NOT_ENOUGH_REPLICAS, and then the
// ISR recovers. Batches 20-29 and 30-39 now leave a gap. They get NOT_ENOUGH_REPLICAS as well, and the producer resends all three in order.
//
// We differ from Kafka, which returns OUT_OF_ORDER_SEQUENCE_NUMBER for the later batches, or stores them if the producer is unknown. The
// rules here follow from how librdkafka behaves (rdkafka_request.c, rdkafka_broker.c):
// - On OUT_OF_ORDER_SEQUENCE_NUMBER it bumps its epoch for all partitions, and resends every unacknowledged batch with new sequences.
//   Batches that were already stored become duplicates.
// - When a batch succeeds, it treats all earlier batches as acknowledged. It may also resend a refused batch to another leader. So the
//   refused batch may never return here, and a refusal is forgotten as soon as a later batch is stored.
// - An unknown producer may start at any sequence (KIP-360), so the log cannot see the gap. If the log stored 20-29 first, batch 10-19
//   would be treated as acknowledged, or be rejected permanently (KAFKA-14359).
// - After a leader change, it may send later batches to the new leader before it has requeued a batch that the old leader refused. The new
//   leader knows nothing of that refusal.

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
   * How many later batches have arrived since the last refusal, while the missing batch has not been resent. A few are normal: they were
   * already in flight when the producer got the error.
   */
  laterCount: number
  /** Set if the log has no state for this producer: the lowest base sequence refused so far, and the leader epoch of that refusal. */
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

/** Maximum number of refusals that one connection remembers. Beyond it, the oldest is dropped. */
const MAX_REFUSALS = 1000
/** Longest topic name. Longer ones are ignored, because no such topic can exist. */
const MAX_TOPIC_LENGTH = 249
/**
 * Clients have at most five batches per partition in flight. If more than this many batches arrive after a gap, the producer is not going
 * to resend the missing batch, and the gap is treated as a real sequence error.
 */
const MAX_LATER_BATCHES = 10
/** Sequences wrap to 0 after 2^31-1. A sequence counts as later than another if it is ahead by less than half of that range. */
const SEQUENCE_MASK = 0x7fffffff
const HALF_OF_SEQUENCES = 0x40000000

/**
 * Remembers that a batch got a retriable error, and resets `laterCount`. Do not call it for a batch that was refused only because it
 * follows another refused batch.
 */
export function noteRefusal(session: Session, o: BatchPlace & { readonly errorCode: number }): void {
  if (o.topic.length <= MAX_TOPIC_LENGTH && batch.producerId(o.b, 0) >= 0) note(session, o, o.errorCode)
}

/** Call it when a batch was appended. Forgets the producer's refused batches up to that sequence, since they will not be resent. */
export function noteStored(session: Session, o: BatchPlace): void {
  const refused = refusalsOf(session, o)
  if (refused !== undefined && distance(refused.firstSequence, batch.baseSequence(o.b, 0)) >= 0) advancePast(session, o, refused)
}

/** Call it for every batch before it is appended. @returns the batches that the producer must send before this one */
export function refusedBefore(session: Session, o: BatchPlace): RefusedBatches | undefined {
  const refused = refusalsOf(session, o)
  if (refused === undefined) return undefined
  const sequence = batch.baseSequence(o.b, 0)
  const ahead = distance(refused.firstSequence, sequence)
  // The producer has resent the missing batch, so expect the batch after it next.
  if (ahead === 0) advancePast(session, o, refused)
  if (ahead <= 0 || ++refused.laterCount > MAX_LATER_BATCHES) return undefined
  if (distance(refused.lastSequence, sequence) > 0) refused.lastSequence = sequence
  return refused
}

/**
 * Replaces `refusedBefore` for a producer that the log does not know, and would accept at any sequence. If an earlier batch may be missing,
 * this batch is refused. After an error a producer resends its oldest batch first, which shows where it really starts.
 * Example: a new leader gets sequence 20 from an unknown producer, and refuses it. If the retry starts at 20, nothing was missing, and 20
 * is stored. If the retry starts at 10, batch 10 is refused once in the same way, and is then stored before 20.
 * @param o.isTakenOver  another broker was the leader recently, and may have refused earlier batches
 * @returns undefined if the batch may be appended
 */
export function refusedAsFirst(
  session: Session,
  o: BatchPlace & { readonly leaderEpoch: number; readonly isTakenOver: boolean },
): RefusedBatches | undefined {
  const { leaderEpoch } = o
  const sequence = batch.baseSequence(o.b, 0)
  const earlier = refusalsOf(session, o)
  const isAgain = earlier?.heldBack?.leaderEpoch === leaderEpoch && earlier.heldBack.sequence === sequence
  let refused = refusedBefore(session, o)
  if (refused === undefined && !isAgain) {
    // The producer is not resending the missing batch. Refuse up to MAX_LATER_BATCHES more batches, so that its retry of the oldest batch
    // refused here is stored first.
    if (earlier !== undefined && earlier.laterCount > MAX_LATER_BATCHES)
      refused = earlier.laterCount <= 2 * MAX_LATER_BATCHES ? earlier : undefined
    else if (o.isTakenOver && sequence !== 0) refused = note(session, o, NOT_LEADER_OR_FOLLOWER)
  }
  if (refused === undefined) return undefined
  if (refused.heldBack?.leaderEpoch !== leaderEpoch || distance(refused.heldBack.sequence, sequence) < 0)
    refused.heldBack = { sequence, leaderEpoch }
  return refused
}

/**
 * Handles a sequence gap whose missing batch was not refused on this connection. The previous leader is assumed to have refused it if:
 * - the producer has stored nothing under this leader, or
 * - the leader changed recently, and none of the producer's batches under this leader is below the high watermark yet
 * Example: the log has sequences 0-9, and the old leader refused 10-19. The new leader gets 20-29 first. It returns NOT_LEADER_OR_FOLLOWER,
 * which is retriable, and expects sequence 10. After MAX_LATER_BATCHES batches without 10, the gap is a real sequence error.
 * @param o.epochStartOffset  the log end offset when this broker became leader
 * @param o.takenOver  set if another broker was the leader recently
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
  // This connection has already waited for the missing batch, and the producer did not resend it. So the gap is a real sequence error.
  if (refusalsOf(session, o)?.firstSequence === missingSequence) return undefined
  const refused = note(session, o, NOT_LEADER_OR_FOLLOWER)
  refused.firstSequence = missingSequence
  refused.laterCount = 1
  return refused
}

function note(session: Session, o: BatchPlace, errorCode: number): RefusedBatches {
  const sequence = batch.baseSequence(o.b, 0)
  const producerEpoch = batch.producerEpoch(o.b, 0)
  const refused = refusalsOf(session, o) ?? { producerEpoch, firstSequence: sequence, lastSequence: sequence, errorCode, laterCount: 0 }
  refused.errorCode = errorCode
  refused.laterCount = 0
  if (distance(refused.firstSequence, sequence) < 0) refused.firstSequence = sequence
  if (distance(refused.lastSequence, sequence) > 0) refused.lastSequence = sequence
  const refusals = (session.refusedBatches ??= new Map())
  const key = keyOf(o)
  refusals.delete(key)
  refusals.set(key, refused)
  if (refusals.size > MAX_REFUSALS) refusals.delete(refusals.keys().next().value!)
  return refused
}

/** Returns the refusals for this batch's producer and epoch. An entry of an older epoch is dropped, since sequences restart per epoch. */
function refusalsOf({ refusedBatches: refusals }: Session, o: BatchPlace): RefusedBatches | undefined {
  if (refusals === undefined || refusals.size === 0) return undefined
  const key = keyOf(o)
  const refused = refusals.get(key)
  const producerEpoch = batch.producerEpoch(o.b, 0)
  if (refused !== undefined && refused.producerEpoch < producerEpoch) refusals.delete(key)
  return refused?.producerEpoch === producerEpoch ? refused : undefined
}

/** Advances the expected sequence past this batch, and drops the entry if no refused batch is left. */
function advancePast(session: Session, o: BatchPlace, refused: RefusedBatches): void {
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
