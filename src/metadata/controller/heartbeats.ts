// Heartbeats of brokers. A heartbeat says that the broker is alive, how far it has applied the metadata log, and whether it wants to serve,
// to be fenced or to stop.
// Facts: KIP-631, org.apache.kafka.controller.BrokerHeartbeatManager (calculateNextBrokerState), ReplicationControlManager
// (processBrokerHeartbeat, handleBrokerInControlledShutdown).
// We differ from Kafka: a broker that shuts down stays leader of partitions without another in-sync replica, until the controller lets it
// stop.

import { NONE } from '../../protocol/errors.ts'
import { assert } from '../../util/assert.ts'
import { type BrokerIncarnation, currentBroker, decideFenceBroker, relinquish } from '../decide/brokers.ts'
import type { ApiError, Decision, DecisionContext } from '../decide/decision.ts'
import type { MetadataImage } from '../image/image.ts'
import type { MetadataRecord } from '../image/records.ts'
import type { ControllerContext } from './context.ts'
import { type Deposition, depositionOf } from './leadership/deposition.ts'
import type { Report } from './leadership/evidence.ts'

export interface HeartbeatRequest extends BrokerIncarnation, Partial<Report> {
  /** End offset (exclusive) up to which the broker has applied the metadata log. */
  readonly metadataOffset: number
  readonly wantsFence: boolean
  /** Once true, it is true in every later heartbeat of that process. */
  readonly wantsShutdown: boolean
  /** Wall time of the broker when it sent the heartbeat. Older releases leave it out. */
  readonly wallTimeMs?: number
}

export interface HeartbeatAnswer extends Partial<Deposition> {
  /** BROKER_ID_NOT_REGISTERED | STALE_BROKER_EPOCH: this process must register again, or another process has replaced it. */
  readonly errorCode: number
  readonly isFenced: boolean
  /** The broker has applied its own registration and everything before it. */
  readonly isCaughtUp: boolean
  /** The broker is fenced, it leads no partition that another broker could lead, and all serving brokers know this. */
  readonly mayShutDown: boolean
  /** For this time after it sent the heartbeat, the broker is not fenced for silence. */
  readonly leaseMs: number
  /** A broker has stalled, so all are to try out their disks and links. */
  readonly wantsProof?: boolean
  /** The brokers that have stalled while others work, or whose links to this broker have. */
  readonly stalledIds?: readonly number[]
  /** The brokers whose disks fail reads. */
  readonly unreadableIds?: readonly number[]
}

export interface HeartbeatFacts {
  readonly leaseMs: number
  /** Metadata offset at which this broker's partitions got other leaders; undefined when that has not happened yet. */
  readonly shutdownOffset: number | undefined
  /** Metadata offset that all other serving brokers have applied. */
  readonly othersOffset: number
}

/** The answer to a process that is not the registered one. */
function refused({ errorCode }: ApiError): HeartbeatAnswer {
  return { errorCode, isFenced: true, isCaughtUp: false, mayShutDown: false, leaseMs: 0 }
}

/** Records that the broker is alive, then decides. */
export function answerHeartbeat(image: MetadataImage, request: HeartbeatRequest, context: ControllerContext): Decision<HeartbeatAnswer> {
  const { sessions, clocks, leaders, config } = context
  const broker = currentBroker(image, request)
  if ('errorCode' in broker) return { records: [], response: refused(broker) }
  assert(sessions !== undefined && leaders !== undefined, 'only the active controller may handle a heartbeat')
  const session = sessions.contact(request)
  clocks?.heard(request.brokerId, request.wallTimeMs)
  leaders.heard(image, request)
  const decision = decideHeartbeat(image, request, context, {
    leaseMs: config['broker.session.timeout.ms'],
    shutdownOffset: session.shutdownOffset,
    othersOffset: sessions.lowestOffset(request.brokerId),
  })
  const { records, response } = decision
  // The broker's leaderships were given away by this decision, or by a controller before this one.
  const areGivenAway = request.wantsShutdown && !response.mayShutDown && (records.length > 0 || session.shutdownOffset === undefined)
  if (areGivenAway) session.shutdownOffset = image.offset + records.length
  if (broker.fenced && !response.isFenced) session.unfencedOffset = image.offset + records.length
  // Two decisions on the same image could contradict each other.
  if (records.length > 0) return decision
  // With slow disks other decisions take longer than a lease lasts, so a broker that just goes on serving does not wait for them.
  const goesOn = !response.isFenced && !request.wantsShutdown
  const remedy = leaders.review(image, context, request.brokerId, goesOn ? session : undefined)
  // The broker must learn which partitions it loses before it gets a lease again.
  if (goesOn && session.hasLapsed && remedy.records.length > 0) session.unfencedOffset = image.offset + remedy.records.length
  return {
    records: remedy.records,
    response: {
      ...response,
      wantsProof: leaders.wantsProof,
      stalledIds: leaders.stalledFollowerIds(request.brokerId, context),
      unreadableIds: leaders.unreadableIds,
      ...depositionOf(image, session, request, remedy),
    },
    ...(goesOn && { holdsFromOffset: session.unfencedOffset }),
  }
}

export function decideHeartbeat(
  image: MetadataImage,
  request: HeartbeatRequest,
  context: DecisionContext,
  facts: HeartbeatFacts,
): Decision<HeartbeatAnswer> {
  const broker = currentBroker(image, request)
  if ('errorCode' in broker) return { records: [], response: refused(broker) }
  const { brokerId, brokerEpoch, metadataOffset, wantsFence, wantsShutdown } = request
  const isCaughtUp = metadataOffset > brokerEpoch
  const answer = (records: readonly MetadataRecord[], isFenced: boolean, mayShutDown = false): Decision<HeartbeatAnswer> => ({
    records,
    response: { errorCode: NONE, isFenced, isCaughtUp, mayShutDown, leaseMs: facts.leaseMs },
  })
  const fence = (fenced: boolean) => decideFenceBroker(image, { brokerId, brokerEpoch, fenced }, context).records

  if (broker.fenced) {
    if (wantsShutdown) return answer([], true, true)
    return wantsFence || !isCaughtUp ? answer([], true) : answer(fence(false), false)
  }
  if (wantsFence) return answer(fence(true), true, wantsShutdown)
  if (!wantsShutdown) return answer([], false)
  const { records, movesLeaders } = relinquish(image, brokerId, context)
  if (movesLeaders || (broker.shuttingDown && records.length > 0)) return answer(records, false)
  const isShutdownKnown =
    facts.shutdownOffset === undefined ? !broker.shuttingDown : facts.shutdownOffset <= Math.min(metadataOffset, facts.othersOffset)
  // This record tells the other brokers that the broker has not died, so they drop it from Metadata at once.
  const announced = records.filter(({ type }) => type === 'brokerShuttingDown')
  return isShutdownKnown ? answer([...announced, ...fence(true)], true, true) : answer([], false)
}
