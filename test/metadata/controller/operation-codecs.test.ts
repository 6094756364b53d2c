// Requests to the controller survive encoding and decoding. Anything else is an error.
import { expect, test } from 'vitest'
import { SeededRandom } from '../../../src/env/virtual/random.ts'
import { decodeAnswer, decodeOperation, encodeAnswer, encodeOperation } from '../../../src/metadata/controller/operation-codecs.ts'
import { type ControllerOperations, OPERATION_NAMES, type OperationName } from '../../../src/metadata/controller/operations.ts'
import { answerOperation } from '../../../src/metadata/controller/router.ts'
import { KafkaError } from '../../../src/protocol/errors.ts'
import { expectForEver } from '../../golden-lines.ts'

type Examples = {
  readonly [Name in OperationName]: {
    readonly request: Parameters<ControllerOperations[Name]>[0]
    readonly response: Awaited<ReturnType<ControllerOperations[Name]>>['response']
  }
}

const acl = { resourceType: 2, resourceName: 'orders', principal: 'User:alice', host: '*', operation: 3, permissionType: 3 }
const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ'
const incarnation = { brokerId: 3, brokerEpoch: 2 ** 40 }
const fine = { errorCode: 0, errorMessage: null }
const refused = { errorCode: 77, errorMessage: 'Broker 3 is registered with epoch 5, not 4.' }

/** Requests with the fields of all versions, also those that only old or only new clients send. */
const EXAMPLES: Examples = {
  createTopics: {
    request: {
      requestId: -1,
      timeoutMs: 1,
      validateOnly: true,
      topics: [
        { name: 'orders', numPartitions: -1, replicationFactor: -1, assignments: [], configs: [{ name: 'retention.ms', value: null }] },
        { name: 'ä', numPartitions: -1, replicationFactor: -1, assignments: [{ partitionIndex: 0, brokerIds: [1, 2] }], configs: [] },
      ],
    },
    response: {
      throttleTimeMs: 0,
      topics: [
        {
          name: 'orders',
          topicId,
          ...fine,
          topicConfigErrorCode: 29,
          numPartitions: 1,
          replicationFactor: 2,
          configs: [{ name: 'retention.ms', value: '5', readOnly: false, configSource: 1, isSensitive: false }],
        },
      ],
    },
  },
  deleteTopics: {
    request: { topics: [{ name: null, topicId }], topicNames: ['orders'], timeoutMs: 0 },
    response: { throttleTimeMs: 0, responses: [{ name: null, topicId, ...refused }] },
  },
  createPartitions: {
    request: {
      topics: [
        { name: 'orders', count: 5, assignments: [{ brokerIds: [3] }] },
        { name: 'b', count: 1, assignments: null },
      ],
      timeoutMs: 1,
      validateOnly: false,
    },
    response: { throttleTimeMs: 0, results: [{ name: 'orders', ...fine }] },
  },
  incrementalAlterConfigs: {
    request: {
      resources: [{ resourceType: 2, resourceName: 'orders', configs: [{ name: 'a', configOperation: 1, value: null }] }],
      validateOnly: false,
    },
    response: { throttleTimeMs: 0, responses: [{ ...refused, resourceType: 2, resourceName: 'orders' }] },
  },
  alterConfigs: {
    request: { resources: [{ resourceType: 4, resourceName: '', configs: [{ name: 'a', value: 'b' }] }], validateOnly: true },
    response: { throttleTimeMs: 0, responses: [{ ...fine, resourceType: 4, resourceName: '' }] },
  },
  electLeaders: {
    request: { electionType: 1, topicPartitions: null, timeoutMs: 1 },
    response: {
      throttleTimeMs: 0,
      errorCode: 0,
      replicaElectionResults: [{ topic: 'orders', partitionResult: [{ partitionId: 0, ...refused }] }],
    },
  },
  alterPartitionReassignments: {
    request: {
      timeoutMs: 1,
      allowReplicationFactorChange: false,
      topics: [
        {
          name: 'orders',
          partitions: [
            { partitionIndex: 0, replicas: [3, 1] },
            { partitionIndex: 1, replicas: null },
          ],
        },
      ],
    },
    response: {
      throttleTimeMs: 0,
      allowReplicationFactorChange: false,
      ...fine,
      responses: [{ name: 'orders', partitions: [{ partitionIndex: 0, ...refused }] }],
    },
  },
  createAcls: { request: { creations: [{ ...acl, resourcePatternType: 4 }] }, response: { throttleTimeMs: 0, results: [refused] } },
  alterUserScramCredentials: {
    request: {
      deletions: [{ name: 'bob', mechanism: 2 }],
      upsertions: [{ name: 'alice', mechanism: 1, iterations: 4096, salt: Buffer.from('salt'), saltedPassword: Buffer.from('salted') }],
    },
    response: {
      throttleTimeMs: 0,
      results: [
        { user: 'alice', ...fine },
        { user: 'bob', ...refused },
      ],
    },
  },
  deleteAcls: {
    request: {
      filters: [
        {
          resourceTypeFilter: 2,
          resourceNameFilter: null,
          patternTypeFilter: 1,
          principalFilter: 'User:alice',
          hostFilter: null,
          operation: 1,
          permissionType: 1,
        },
      ],
    },
    response: { throttleTimeMs: 0, filterResults: [{ ...fine, matchingAcls: [{ ...fine, ...acl, patternType: 3 }] }] },
  },
  alterClientQuotas: {
    request: {
      entries: [
        {
          entity: [{ entityType: 'user', entityName: null }],
          ops: [{ key: 'request_percentage', value: 12.5, remove: false }],
        },
      ],
      validateOnly: false,
    },
    response: { throttleTimeMs: 0, entries: [{ ...refused, entity: [{ entityType: 'user', entityName: null }] }] },
  },
  addVoter: {
    request: {
      clusterId: null,
      timeoutMs: 1,
      voterId: 4,
      voterDirectoryId: topicId,
      listeners: [{ name: 'CONTROLLER', host: 'four', port: 65_535 }],
      ackWhenCommitted: false,
    },
    response: refused,
  },
  removeVoter: { request: { clusterId: topicId, voterId: 4, voterDirectoryId: topicId }, response: fine },
  updateFeatures: {
    request: {
      timeoutMs: 1,
      featureUpdates: [{ feature: 'f', maxVersionLevel: 7, allowDowngrade: true, upgradeType: 3 }],
      validateOnly: true,
    },
    response: { throttleTimeMs: 0, ...fine, results: [{ feature: 'f', ...fine }] },
  },
  describeQuorum: {
    request: { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] },
    response: {
      ...fine,
      topics: [
        {
          topicName: '__cluster_metadata',
          partitions: [
            {
              partitionIndex: 0,
              ...fine,
              leaderId: 1,
              leaderEpoch: 2,
              highWatermark: 3,
              currentVoters: [
                { replicaId: 1, replicaDirectoryId: topicId, logEndOffset: 3, lastFetchTimestamp: -1, lastCaughtUpTimestamp: 9 },
              ],
              observers: [],
            },
          ],
        },
      ],
      nodes: [{ nodeId: 1, listeners: [{ name: 'INTERNAL', host: 'h', port: 65_535 }] }],
      clocksOff: [],
    },
  },
  alterPartition: {
    request: {
      ...incarnation,
      topics: [
        {
          topicId,
          partitions: [{ partition: 0, leaderEpoch: 1, partitionEpoch: 2, newIsr: [incarnation, { brokerId: 1, brokerEpoch: -1 }] }],
        },
      ],
    },
    response: { errorCode: 0, topics: [{ topicId, partitions: [{ partition: 0, errorCode: 95 }] }] },
  },
  heartbeat: {
    request: { ...incarnation, metadataOffset: 12, wantsFence: false, wantsShutdown: true, wallTimeMs: -1, waits: [], progress: [] },
    response: {
      errorCode: 0,
      isFenced: true,
      isCaughtUp: false,
      mayShutDown: true,
      leaseMs: 1500,
      wantsProof: false,
      deposedOffset: 0,
      kept: [],
      stalledIds: [],
      unreadableIds: [],
    },
  },
  ruinReplica: { request: { ...incarnation, topicId, partition: 4 }, response: refused },
  reportOldLeader: { request: { ...incarnation, topicId, partition: 4, leaderEpoch: 7 }, response: refused },
  confirmMetadata: { request: {}, response: {} },
  yieldLeadership: {
    request: { ...incarnation, topicId, partition: 4, leaderEpoch: 7, successors: [], hasBetterLog: false, successorEpoch: -1 },
    response: refused,
  },
  registerBroker: {
    request: {
      clusterId: 'cluster',
      brokerId: 3,
      incarnationId: 'process',
      directoryId: 'directory',
      previousBrokerEpoch: -1,
      rack: null,
      listeners: [{ name: 'PLAINTEXT', host: 'h', port: 9092, securityProtocol: 'PLAINTEXT' }],
      features: [{ name: 'metadata.version', minVersion: 7, maxVersion: 30 }],
      internalListener: { host: 'h', port: 10_092 },
      fenced: true,
      partitions: [{ topicId, partition: 0, verdict: 'torn', loose: true, usedEpoch: -1 }],
      settings: [],
    },
    response: { ...fine, brokerEpoch: 99 },
  },
  fenceBroker: { request: { ...incarnation, fenced: true }, response: fine },
  unregisterBroker: { request: { brokerId: 7 }, response: refused },
  allocateProducerIds: { request: incarnation, response: { ...fine, firstProducerId: 3000, count: 1000 } },
}

test.each(OPERATION_NAMES)('%s: request and answer survive encoding and decoding', name => {
  const { request, response } = EXAMPLES[name]
  expect(decodeOperation(Buffer.concat(encodeOperation(name, request)))).toEqual({ name, request })
  const answer = { offset: 2 ** 45, response }
  expect(decodeAnswer(name, Buffer.concat(encodeAnswer(name, answer)))).toEqual(answer)
})

test('they are encoded as in earlier releases', () => {
  const written = OPERATION_NAMES.flatMap((name): [string, Buffer][] => [
    [`${name} request`, Buffer.concat(encodeOperation(name, EXAMPLES[name].request))],
    [`${name} answer`, Buffer.concat(encodeAnswer(name, { offset: 2 ** 45, response: EXAMPLES[name].response }))],
  ])
  expectForEver('controller-operations', new Map(written))
})

test('fields of a later release are skipped by an older one, and may be missing', () => {
  const request = { ...EXAMPLES.heartbeat.request, wallTimeMs: 1_767_225_600_000 }
  const bytes = Buffer.concat(encodeOperation('heartbeat', request))
  expect(decodeOperation(bytes).request).toEqual(request)
  const { response } = EXAMPLES.describeQuorum
  const answer = { offset: 1, response: { ...response, clocksOff: [{ nodeId: 3, offsetMs: -5000 }] } }
  expect(decodeAnswer('describeQuorum', Buffer.concat(encodeAnswer('describeQuorum', answer)))).toEqual(answer)
  const registration = { ...EXAMPLES.registerBroker.request, settings: [{ name: 'min.insync.replicas', value: 3 }] }
  const registrationBytes = Buffer.concat(encodeOperation('registerBroker', registration))
  expect(decodeOperation(registrationBytes).request).toEqual(registration)
  expectForEver(
    'controller-operations-with-tags',
    new Map([
      ['heartbeat request', bytes],
      ['registerBroker request', registrationBytes],
    ]),
  )
})

test('a registration without an internal listener is valid', () => {
  const request = { ...EXAMPLES.registerBroker.request, internalListener: null }
  expect(decodeOperation(Buffer.concat(encodeOperation('registerBroker', request))).request).toEqual(request)
})

const codeOf = (work: () => unknown) => {
  try {
    work()
    return 'read'
  } catch (error) {
    return error instanceof KafkaError ? error.codeName : String(error)
  }
}

test('other versions, unknown operations and empty messages are refused with the reason', () => {
  expect(codeOf(() => decodeOperation(Buffer.of(2, 1)))).toBe('UNSUPPORTED_VERSION')
  expect(codeOf(() => decodeOperation(Buffer.of(1, 99)))).toBe('UNSUPPORTED_VERSION')
  expect(codeOf(() => decodeOperation(Buffer.alloc(0)))).toBe('UNSUPPORTED_VERSION')
  expect(codeOf(() => decodeAnswer('heartbeat', Buffer.of(2, 0)))).toBe('UNSUPPORTED_VERSION')
})

test.each(OPERATION_NAMES)('%s: truncated or damaged bytes are refused or decoded, without any other error', name => {
  const random = new SeededRandom(1, name)
  const bytes = Buffer.concat(encodeOperation(name, EXAMPLES[name].request))
  for (let length = 0; length < bytes.length; length++)
    expect(['UNSUPPORTED_VERSION', 'INVALID_REQUEST', 'read']).toContain(codeOf(() => decodeOperation(bytes.subarray(0, length))))
  for (let i = 0; i < 300; i++) {
    const damaged = Buffer.from(bytes)
    for (let hits = 1 + random.integer(4); hits > 0; hits--) damaged[2 + random.integer(damaged.length - 2)] = random.integer(256)
    expect(['INVALID_REQUEST', 'read']).toContain(codeOf(() => decodeOperation(damaged)))
  }
})

test('an invalid message from another node never reaches the controller', async () => {
  const asked: string[] = []
  const controller = new Proxy({} as ControllerOperations, { get: (_, name) => () => asked.push(String(name)) })
  await expect(answerOperation(controller, Buffer.of(1, 12, 3))).rejects.toMatchObject({ codeName: 'INVALID_REQUEST' })
  expect(asked).toEqual([])
})
