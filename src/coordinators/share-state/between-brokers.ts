// The messages by which a broker asks another one, which keeps the states of share groups. They are Ottla's own: one request has questions
// about any number of partitions. Kafka has an API for each kind of question (83 to 87).
import type { MessageCodec } from '../../net/rpc/broker-message.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { arr, i8, i16, i32, i64, schema, str, uuid } from '../../protocol/schema.ts'
import { decodeVersioned, encodeVersioned } from '../../protocol/stored/versioned.ts'
import type { ShareKey, ShareState } from './records.ts'
import type { ShareRequest, ShareResponse } from './shard.ts'

export interface ShareQuestion {
  readonly key: ShareKey
  readonly what: ShareRequest
}

const TYPES = ['set', 'lead', 'write', 'read', 'delete'] as const satisfies readonly ShareRequest['type'][]

const STATE = {
  stateEpoch: i32,
  leaderEpoch: i32,
  startOffset: i64,
  doneCount: i32,
  runs: arr({ firstOffset: i64, lastOffset: i64, deliveryState: i8, deliveryCount: i16 }),
} as const

const QUESTIONS = schema('share state requests', '0', {
  flex: 0,
  fields: { questions: arr({ type: i8, groupId: str, topicId: uuid, partition: i32, ...STATE }) },
})

/** A list of states has at most one. */
const ANSWERS = schema('share state responses', '0', {
  flex: 0,
  fields: { answers: arr({ errorCode: i16, states: arr(STATE) }) },
})

const UNUSED: ShareState = { stateEpoch: -1, leaderEpoch: -1, startOffset: -1, doneCount: -1, runs: [] }

export const SHARE_STATES: MessageCodec<readonly ShareQuestion[], readonly ShareResponse[]> = {
  request: { encode: questions => [encodeQuestions(questions)], decode: decodeQuestions },
  response: { encode: answers => [encodeAnswers(answers)], decode: decodeAnswers },
}

export function encodeQuestions(questions: readonly ShareQuestion[]): Buffer {
  return encodeVersioned(QUESTIONS, 0, {
    questions: questions.map(({ key, what }) => {
      const fields = what.type === 'write' ? what.state : what
      return { ...key, ...UNUSED, ...fields, type: TYPES.indexOf(what.type) }
    }),
  })
}

/** @throws ProtocolError when the bytes are damaged */
export function decodeQuestions(bytes: Buffer): ShareQuestion[] {
  return decodeVersioned(QUESTIONS, bytes).value.questions.map(({ type, groupId, topicId, partition, ...state }) => {
    const name = TYPES[type]
    if (name === undefined) throw new ProtocolError(`unknown share state request type ${type}`)
    return { key: { groupId, topicId, partition }, what: name === 'write' ? { type: name, state } : { ...state, type: name } }
  })
}

export function encodeAnswers(answers: readonly ShareResponse[]): Buffer {
  return encodeVersioned(ANSWERS, 0, {
    answers: answers.map(({ errorCode, state }) => ({ errorCode, states: state === null ? [] : [state] })),
  })
}

/** @throws ProtocolError when the bytes are damaged */
export function decodeAnswers(bytes: Buffer): ShareResponse[] {
  return decodeVersioned(ANSWERS, bytes).value.answers.map(({ errorCode, states }) => ({ errorCode, state: states[0] ?? null }))
}
