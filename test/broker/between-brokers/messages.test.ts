import { expect, test } from 'vitest'
import { NO_EXPIRED_MARKERS } from '../../../src/broker/between-brokers/expired-markers.ts'
import {
  BROKER_MESSAGES,
  type BrokerMessage,
  type MessageName,
  type MessageReceivers,
  type RequestTo,
  type ResponseTo,
} from '../../../src/broker/between-brokers/messages.ts'
import { type BrokerNetwork, Messenger } from '../../../src/broker/between-brokers/messenger.ts'
import { ENVELOPE } from '../../../src/broker/between-brokers/relay.ts'
import { EnvError } from '../../../src/env/env.ts'
import * as otherMethods from '../../../src/net/rpc/rpc-methods.ts'
import { ProtocolError } from '../../../src/protocol/errors.ts'
import { ZERO_UUID } from '../../../src/util/uuid.ts'
import { expectForEver } from '../../golden-lines.ts'

const topicId = 'AQIDBAUGBwgJCgsMDQ4PEA'
const key = { groupId: 'g', topicId, partition: 1 }
const run = { firstOffset: 5, lastOffset: 6, deliveryState: 2, deliveryCount: 1 }
const state = { stateEpoch: 2, leaderEpoch: 3, startOffset: 4, doneCount: 2, runs: [run] }
const producer = { producerId: 7, producerEpoch: 1 }
const marker = { ...producer, transactionResult: true, coordinatorEpoch: 4, transactionVersion: 2 }

/** Requests with their responses. A new message does not compile without one. */
const EXAMPLES: { readonly [N in MessageName]: readonly (readonly [RequestTo<N>, ResponseTo<N>])[] } = {
  writeMarkers: [
    [
      { markers: [{ ...marker, topics: [{ name: 't', partitionIndexes: [1] }] }], sequence: 0 },
      { markers: [{ producerId: 7, topics: [{ name: 't', partitions: [{ partitionIndex: 1, errorCode: 6 }] }] }] },
    ],
    [{ markers: [{ ...marker, topics: [{ name: 't', partitionIndexes: [1] }] }], sequence: 3 }, { markers: [] }],
  ],
  addPartitions: [
    [
      {
        transactions: [{ transactionalId: 'x', ...producer, verifyOnly: true, topics: [{ name: 't', partitions: [1] }] }],
        v3AndBelowTransactionalId: '',
        v3AndBelowProducerId: 0,
        v3AndBelowProducerEpoch: 0,
        v3AndBelowTopics: [],
      },
      {
        errorCode: 0,
        resultsByTransaction: [
          { transactionalId: 'x', topicResults: [{ name: 't', resultsByPartition: [{ partitionIndex: 1, partitionErrorCode: 51 }] }] },
        ],
      },
    ],
  ],
  shareStates: [
    [[{ key, what: { type: 'lead', leaderEpoch: 3 } }], [{ errorCode: 0, state }]],
    [[{ key, what: { type: 'write', state } }], [{ errorCode: 16, state: null }]],
  ],
  latestOffsets: [
    [
      { topicId, partitions: [0, 2], positions: [] },
      { offsets: [10, -1], lags: [] },
    ],
    [
      { topicId: ZERO_UUID, partitions: [], positions: [{ topicId, partition: 1, offset: 8 }] },
      { offsets: [], lags: [2] },
    ],
  ],
  deadLetters: [[{ topicId, partition: 1, batch: Buffer.from('batch') }, { errorCode: 10 }]],
  groupPositions: [
    [
      { topics: [{ name: 't', topicId }], offsetsPartitions: [0, 2], sharePartitions: [1] },
      { isComplete: true, positions: [{ ...key, offset: 8 }], idleGroups: [{ groupId: 'g', idleMs: 5 }] },
    ],
  ],
  offeredRecords: [
    [
      { topicId, partition: 1, epoch: 3, offset: 8, records: Buffer.from('batch'), replicaId: -1, ...NO_EXPIRED_MARKERS },
      { errorCode: 0, epoch: 2, epochEndOffset: 8, logEndOffset: 12, sameOffset: 12, isTaken: true, needsReplica: false },
    ],
    [
      { topicId, partition: 1, epoch: 3, offset: 8, records: Buffer.from('batch'), replicaId: 3, ...NO_EXPIRED_MARKERS },
      { errorCode: 0, epoch: 2, epochEndOffset: 8, logEndOffset: 8, sameOffset: 8, isTaken: false, needsReplica: true },
    ],
    [
      { topicId, partition: 1, epoch: 3, offset: 8, records: Buffer.from('batch'), replicaId: 3, splitOffset: 8, keptProducerIds: [7] },
      { errorCode: 0, epoch: 2, epochEndOffset: 8, logEndOffset: 12, sameOffset: 12, isTaken: true, needsReplica: false },
    ],
  ],
  endOrphan: [[{ topicId, partition: 1, producerId: 7, endOffset: 8, commits: true }, { isEnded: true }]],
  findTransaction: [
    [
      { topic: 't', partition: 1, producerId: 7, producerEpoch: 2, statePartitions: [0, 2] },
      { errorCode: 0, isAwaited: true, isBehind: false },
    ],
  ],
  localStart: [
    [
      { topicId, partition: 1, leaderEpoch: 3, skipsArchived: true },
      { starts: [{ logStartOffset: 2, localStartOffset: 9, epochs: [{ epoch: 1, startOffset: 2 }], producers: Buffer.from([7]) }] },
    ],
  ],
  unreadable: [[{ partitions: [{ topicId, partition: 1, unreadableCount: 9 }] }, { partitions: [{ topicId, partition: 1 }] }]],
  archive: [[{ payload: Buffer.from('{"step":"hurry","reason":"stop"}') }, { payload: Buffer.from('true') }]],
  budgetOrder: [
    [
      {
        nodeId: 2,
        grantBytes: 9,
        overdraftBytes: 3,
        maxBatchBytes: 6,
        refusal: null,
        deletions: [{ topicId, partition: 1, endOffset: 8, takesUnread: true }],
        closings: [],
      },
      { leftBytes: -1, done: [{ topicId, partition: 1 }] },
    ],
    [
      {
        nodeId: 2,
        grantBytes: 9,
        overdraftBytes: 3,
        maxBatchBytes: 6,
        refusal: null,
        deletions: [],
        closings: [{ topicId, partition: 1, endOffset: 8 }],
      },
      { leftBytes: 0, done: [] },
    ],
  ],
}

const CASES = Object.entries<BrokerMessage<unknown, unknown>>(BROKER_MESSAGES).flatMap(([name, message]) =>
  EXAMPLES[name as MessageName].map(([request, response], i) => ({ label: `${name} ${i + 1}`, ...message, request, response })),
)

test('every message has a number that no other method of the internal listener has', () => {
  const numbers = [...Object.values(otherMethods), ...Object.values(BROKER_MESSAGES).map(({ number }) => number)]
  expect(numbers).toEqual([...new Set(numbers)])
})

test('messages keep their numbers, lanes and bytes, which brokers of older releases read', () => {
  const written = CASES.flatMap(({ label, number, lane, codec, request, response }) => [
    [`${label}, request ${number} on the ${lane} lane`, Buffer.concat(codec.request.encode(request))] as const,
    [`${label}, response`, Buffer.concat(codec.response.encode(response))] as const,
  ])
  const envelope = ENVELOPE.encode({ receiverId: 2, incarnationId: topicId, metadataOffset: 8, method: 9, payload: Buffer.from('request') })
  expectForEver('broker-messages', new Map([...written, [`relayed request ${otherMethods.RPC_RELAY}`, Buffer.concat(envelope)]]))
})

test.each(CASES)('$label is read as it was written, and refused when it is cut short', ({ codec, request, response }) => {
  for (const [payload, value] of [[codec.request, request] as const, [codec.response, response] as const]) {
    const bytes = Buffer.concat(payload.encode(value))
    expect(payload.decode(bytes)).toMatchObject(value as object)
    expect(() => payload.decode(bytes.subarray(0, -1))).toThrow(ProtocolError)
  }
})

/** Broker 1, which leads nothing. */
function messenger(request: BrokerNetwork['peers']['request'] | undefined): Messenger {
  const broker = { nodeId: 1, env: { clock: { now: () => 0 } }, image: { topicsById: new Map() } }
  return new Messenger({ broker } as unknown as MessageReceivers, request && { peers: { request }, onRequest: () => {} })
}

const QUESTION = { topicId, partitions: [0], positions: [] }

test('a broker handles its own request without a network', async () => {
  expect(await messenger(undefined).request(1, 'latestOffsets', QUESTION)).toEqual({ offsets: [-1], lags: [] })
})

test.each([
  ['the node is alone', undefined],
  ['the other broker cannot be reached', () => Promise.reject(new EnvError('ECONNREFUSED', 'refused'))],
  ['its bytes are damaged', () => Promise.resolve(Buffer.of(0))],
])('there is no answer when %s', async (_, request) => {
  expect(await messenger(request).request(2, 'latestOffsets', QUESTION)).toBeUndefined()
})
