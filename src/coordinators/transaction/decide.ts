// Decides how a request changes a transaction. A pure function: the shard (shard.ts) stores the new state and sends the answers.
// Facts: Kafka's TransactionCoordinator and TransactionMetadata; KIP-98, KIP-360 (a producer goes on after an error), KIP-890 (the epoch is
// raised at the end of each transaction). We differ from Kafka: a fenced producer that initializes again does not abort the transaction of
// its successor.
import { INVALID_PRODUCER_ID_MAPPING, NONE, PRODUCER_FENCED, TRANSACTION_ABORTABLE } from '../../protocol/errors.ts'
import { assert } from '../../util/assert.ts'
import { TABLE } from './table.ts'
import {
  includesAll,
  LAST_CLIENT_EPOCH,
  MAX_EPOCH,
  NO_PARTITIONS,
  type Partitions,
  type TopicPartitions,
  type Transaction,
  withoutPartitions,
  withPartitions,
} from './transaction.ts'

/** The producer that sends a request. */
interface Sender {
  readonly producerId: number
  readonly producerEpoch: number
}

export type TransactionRequest =
  /** InitProducerId. `producerId` and `producerEpoch` are -1 unless the producer goes on after an error. */
  | (Sender & { readonly type: 'initialize'; readonly timeoutMs: number })
  | (Sender & { readonly type: 'add'; readonly topics: readonly TopicPartitions[]; readonly clientVersion: number })
  | (Sender & { readonly type: 'verify'; readonly topics: readonly TopicPartitions[] })
  /** EndTxn. `raisesEpoch`: from version 5 on. */
  | (Sender & { readonly type: 'end'; readonly committed: boolean; readonly raisesEpoch: boolean })
  /** The transaction is open for too long. */
  | { readonly type: 'timeOut' }
  | { readonly type: 'markersWritten' }
  /** The id was not used for transactional.id.expiration.ms. */
  | { readonly type: 'expire' }

export interface TransactionResponse extends Sender {
  readonly errorCode: number
  /** To `verify`: partitions that are not part of the transaction. */
  readonly absent?: Partitions
}

export type Decision =
  | { readonly type: 'answer'; readonly answer: TransactionResponse }
  /** The new state has to be stored before the answer. Null: the id is deleted. No answer: the request is decided again later. */
  | { readonly type: 'change'; readonly to: Transaction | null; readonly answer?: TransactionResponse }
  /** The request is decided again when the transaction has ended. */
  | { readonly type: 'wait' }
  /** The request is decided again with a new producer id. */
  | { readonly type: 'needProducerId' }

/** Milliseconds since 1970, and a producer id that nobody has yet. */
export interface Circumstances {
  readonly wallTime: number
  readonly newProducerId?: number | undefined
}

/** @param it  undefined: the transactional id is unknown */
export function decide(it: Transaction | undefined, request: TransactionRequest, at: Circumstances): Decision {
  if (request.type === 'initialize') return it === undefined ? create(request, at) : initialize(it, request, at)
  if (it === undefined) return refuse(INVALID_PRODUCER_ID_MAPPING)
  if (usesNextId(it, request)) return { type: 'wait' }
  switch (request.type) {
    case 'add':
      return add(it, request, at)
    case 'verify':
      return verify(it, request)
    case 'end':
      return end(it, request, at)
    case 'timeOut':
      return TABLE.timeOut[it.status] === 'fence' ? { type: 'change', to: fence(it, it.producerEpoch, at) } : answerWith(it)
    case 'markersWritten':
      return TABLE.markersWritten[it.status] === 'complete' ? { type: 'change', to: complete(it, at) } : answerWith(it)
    case 'expire':
      return TABLE.expire[it.status] === 'forget' ? { type: 'change', to: null } : answerWith(it)
  }
}

/** The producer already has the id that counts when the transaction has ended. */
function usesNextId({ nextProducerId }: Transaction, request: TransactionRequest): boolean {
  return nextProducerId !== -1 && 'producerId' in request && request.producerId === nextProducerId
}

export function refusal(errorCode: number): TransactionResponse {
  return { errorCode, producerId: -1, producerEpoch: -1 }
}

function refuse(errorCode: number): Decision {
  return { type: 'answer', answer: refusal(errorCode) }
}

function answerWith({ producerId, producerEpoch }: Transaction): Decision {
  return { type: 'answer', answer: { errorCode: NONE, producerId, producerEpoch } }
}

function changeTo(to: Transaction): Decision {
  return { type: 'change', to, answer: { errorCode: NONE, producerId: to.producerId, producerEpoch: to.producerEpoch } }
}

// ------------------------------------------------------------------------------------------------------------------------------ initialize

type Initialize = Extract<TransactionRequest, { type: 'initialize' }>

function create({ timeoutMs }: Initialize, { wallTime, newProducerId }: Circumstances): Decision {
  if (newProducerId === undefined) return { type: 'needProducerId' }
  return changeTo({
    status: 'Empty',
    producerId: newProducerId,
    producerEpoch: 0,
    lastProducerEpoch: -1,
    previousProducerId: -1,
    nextProducerId: -1,
    timeoutMs,
    partitions: NO_PARTITIONS,
    startedMs: -1,
    updatedMs: wallTime,
    clientVersion: 0,
  })
}

function initialize(it: Transaction, request: Initialize, at: Circumstances): Decision {
  if (usesNextId(it, request)) return { type: 'wait' }
  const goesOn = request.producerId !== -1
  const isOldId = request.producerId === it.previousProducerId && request.producerEpoch >= LAST_CLIENT_EPOCH
  if (goesOn && request.producerId !== it.producerId && !isOldId) return refuse(PRODUCER_FENCED)
  switch (TABLE.initialize[it.status]) {
    case 'wait':
      return { type: 'wait' }
    case 'fence':
      if (goesOn && request.producerEpoch !== it.producerEpoch) return refuse(PRODUCER_FENCED)
      return { type: 'change', to: fence(it, goesOn ? it.producerEpoch : -1, at) }
    case 'renew':
      return renew(it, request, at)
  }
}

function renew(it: Transaction, { producerId, producerEpoch, timeoutMs }: Initialize, at: Circumstances): Decision {
  const goesOn = producerId !== -1
  const isRepeated = goesOn && producerEpoch !== it.producerEpoch && producerEpoch === it.lastProducerEpoch
  if (goesOn && producerEpoch !== it.producerEpoch && !isRepeated) return refuse(PRODUCER_FENCED)
  const empty = {
    ...changed(it, at),
    status: 'Empty',
    lastProducerEpoch: goesOn ? it.producerEpoch : -1,
    timeoutMs,
    partitions: NO_PARTITIONS,
    startedMs: -1,
  } as const
  // The last epoch is for fencing alone. A producer that goes on after such a fencing gets a new id too.
  if (isRepeated && it.producerEpoch < MAX_EPOCH) return changeTo({ ...empty, lastProducerEpoch: it.lastProducerEpoch })
  if (it.producerEpoch < LAST_CLIENT_EPOCH) return changeTo({ ...empty, producerEpoch: it.producerEpoch + 1 })
  if (at.newProducerId === undefined) return { type: 'needProducerId' }
  return changeTo({ ...empty, producerId: at.newProducerId, producerEpoch: 0, lastProducerEpoch: goesOn ? producerEpoch : -1 })
}

/**
 * Aborts the transaction under the next epoch, so that nothing more of its producer is accepted.
 * @param lastProducerEpoch  the epoch with which the producer may still go on; -1: none
 */
function fence(it: Transaction, lastProducerEpoch: number, at: Circumstances): Transaction {
  assert(it.producerEpoch < MAX_EPOCH, `a producer has the epoch ${it.producerEpoch}`)
  return { ...changed(it, at), status: 'PrepareAbort', producerEpoch: it.producerEpoch + 1, lastProducerEpoch, clientVersion: 2 }
}

// ------------------------------------------------------------------------------------------------------------------------------ partitions

function whyNotOf(it: Transaction, { producerId, producerEpoch }: Sender): number {
  if (producerId !== it.producerId) return INVALID_PRODUCER_ID_MAPPING
  return producerEpoch === it.producerEpoch ? NONE : PRODUCER_FENCED
}

function add(it: Transaction, request: Extract<TransactionRequest, { type: 'add' }>, at: Circumstances): Decision {
  const errorCode = whyNotOf(it, request)
  if (errorCode !== NONE) return refuse(errorCode)
  const { topics, clientVersion } = request
  switch (TABLE.add[it.status]) {
    case 'wait':
      return { type: 'wait' }
    case 'begin':
      return changeTo({
        ...changed(it, at),
        status: 'Ongoing',
        partitions: withPartitions(NO_PARTITIONS, topics),
        startedMs: at.wallTime,
        clientVersion,
      })
    case 'extend':
      if (includesAll(it.partitions, topics)) return answerWith(it)
      return changeTo({ ...changed(it, at), partitions: withPartitions(it.partitions, topics), clientVersion })
  }
}

function verify(it: Transaction, request: Extract<TransactionRequest, { type: 'verify' }>): Decision {
  const errorCode = whyNotOf(it, request)
  if (errorCode !== NONE) return refuse(errorCode)
  const reaction = TABLE.verify[it.status]
  if (reaction !== 'compare') return refuse(reaction)
  const absent = withoutPartitions(withPartitions(NO_PARTITIONS, request.topics), [...it.partitions].map(asList))
  if (absent.size === 0) return answerWith(it)
  return { type: 'answer', answer: { ...refusal(TRANSACTION_ABORTABLE), absent } }
}

function asList([topic, partitions]: readonly [string, ReadonlySet<number>]): TopicPartitions {
  return { topic, partitions: [...partitions] }
}

// --------------------------------------------------------------------------------------------------------------------------------- the end

function end(it: Transaction, request: Extract<TransactionRequest, { type: 'end' }>, at: Circumstances): Decision {
  const { committed, raisesEpoch } = request
  const isRepeated = raisesEpoch && isOfLastEpoch(it, request)
  const errorCode = isRepeated ? NONE : whyNotOf(it, request)
  if (errorCode !== NONE) return refuse(errorCode)
  const kind = committed ? 'commit' : 'abort'
  const reaction = TABLE[isRepeated ? (`${kind}Again` as const) : raisesEpoch ? (`${kind}Raising` as const) : kind][it.status]
  if (reaction === 'wait') return { type: 'wait' }
  // After a fencing under the last epoch, the producer needs a new id.
  if (reaction === NONE) return raisesEpoch && it.producerEpoch === MAX_EPOCH ? refuse(PRODUCER_FENCED) : answerWith(it)
  if (typeof reaction === 'number') return refuse(reaction)
  const to: Transaction = { ...changed(it, at), status: reaction === 'commit' ? 'PrepareCommit' : 'PrepareAbort' }
  return raisesEpoch ? raise(it, to, at) : changeTo({ ...to, clientVersion: 0 })
}

/**
 * The request has the epoch before the last end of a transaction. Its sender did not get the answer.
 * Difference from Kafka: that end must have raised the epoch. Otherwise it was a successor's, and the sender would get that one's epoch.
 */
function isOfLastEpoch(it: Transaction, { producerId, producerEpoch }: Sender): boolean {
  if (it.clientVersion < 2) return false
  if (producerId === it.producerId) return producerEpoch + 1 === it.producerEpoch
  return producerId === it.previousProducerId && producerEpoch === LAST_CLIENT_EPOCH && it.producerEpoch === 0
}

/** The markers have the next epoch. The client goes on with that epoch too, or with a new producer id when the epochs are used up. */
function raise(it: Transaction, ended: Transaction, { wallTime, newProducerId }: Circumstances): Decision {
  const isUsedUp = it.producerEpoch >= LAST_CLIENT_EPOCH
  if (isUsedUp && newProducerId === undefined) return { type: 'needProducerId' }
  const to: Transaction = {
    ...ended,
    producerEpoch: it.producerEpoch + 1,
    lastProducerEpoch: it.producerEpoch,
    nextProducerId: isUsedUp ? newProducerId! : -1,
    startedMs: it.status === 'Ongoing' ? it.startedMs : wallTime,
    clientVersion: 2,
  }
  if (!isUsedUp) return changeTo(to)
  return { type: 'change', to, answer: { errorCode: NONE, producerId: to.nextProducerId, producerEpoch: 0 } }
}

function complete(it: Transaction, at: Circumstances): Transaction {
  const next = it.nextProducerId === -1 ? {} : { producerId: it.nextProducerId, producerEpoch: 0, nextProducerId: -1 }
  const status = it.status === 'PrepareCommit' ? 'CompleteCommit' : 'CompleteAbort'
  return { ...changed(it, at), status, partitions: NO_PARTITIONS, ...next }
}

function changed(it: Transaction, { wallTime }: Circumstances): Transaction {
  return { ...it, previousProducerId: it.producerId, updatedMs: Math.max(wallTime, it.updatedMs) }
}
