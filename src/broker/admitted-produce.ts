// Resolves and authorizes the topics of a Produce request (api/00-produce.ts).
import { isInternalTopic } from '../coordinators/internal-topics.ts'
import type { TopicImage } from '../metadata/image/image.ts'
import type { Produce } from '../protocol/api/00-produce.ts'
import {
  INVALID_REQUIRED_ACKS,
  INVALID_TOPIC_EXCEPTION,
  NONE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../protocol/errors.ts'
import type { RequestOf } from '../protocol/schema.ts'
import type { Uuid } from '../util/uuid.ts'
import type { Broker } from './broker.ts'
import type { RequestContext } from './handler.ts'

type Request = RequestOf<typeof Produce>

/** A request whose topics are resolved and authorized. That happens once, before any step that waits or changes something. */
export interface AdmittedProduce extends Omit<Request, 'topicData'> {
  readonly targets: readonly Target[]
}

interface Target {
  readonly sent: Request['topicData'][number]
  /** The id of the topic if the client may write to it; else the error code for all its partitions. */
  readonly allowed: Uuid | number
}

export function admitProduce(
  { image }: Broker,
  { transactionalId, acks, timeoutMs, topicData }: Request,
  context: RequestContext,
): AdmittedProduce {
  const byId = context.version >= 13
  const targets = topicData.map((sent): Target => {
    const topic = byId ? image.topicsById.get(sent.topicId) : image.topics.get(sent.name)
    if (byId && topic === undefined) return { sent, allowed: UNKNOWN_TOPIC_ID }
    if (!context.may('WRITE', 'TOPIC', topic?.name ?? sent.name)) return { sent, allowed: TOPIC_AUTHORIZATION_FAILED }
    return { sent, allowed: topic?.topicId ?? UNKNOWN_TOPIC_OR_PARTITION }
  })
  return { transactionalId, acks, timeoutMs, targets }
}

/** Looks up the target's topic. Returns undefined if the topic was refused, or was deleted while the request waited. */
export function topicOf({ image }: Broker, { allowed }: Target): TopicImage | undefined {
  return typeof allowed === 'number' ? undefined : image.topicsById.get(allowed)
}

/** Checks `acks`, and that only admin tools write to internal topics. Returns the error for all batches of the topic, or NONE. */
export function errorOfTopic({ name }: TopicImage, acks: number, { clientId }: RequestContext): number {
  if (acks !== -1 && acks !== 0 && acks !== 1) return INVALID_REQUIRED_ACKS
  return isInternalTopic(name) && clientId !== '__admin_client' ? INVALID_TOPIC_EXCEPTION : NONE
}
