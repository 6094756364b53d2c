// Records stay readable in all later releases. A record from a newer release is refused.
import { expect, test } from 'vitest'
import { decodeRecord, encodeRecord, type MetadataRecord, RECORD_CODECS } from '../../../src/metadata/image/records.ts'
import { OTTLA_VERSION, THIS_RELEASE } from '../../../src/metadata/image/release.ts'
import { pack } from '../../../src/util/pack.ts'
import { expectForEver } from '../../golden-lines.ts'

const registered: MetadataRecord & { readonly type: 'brokerRegistered' } = {
  type: 'brokerRegistered',
  brokerId: 3,
  brokerEpoch: 17,
  incarnationId: 'process',
  directoryId: 'directory',
  rack: 'r1',
  fenced: true,
  listeners: [{ name: 'PLAINTEXT', host: 'h', port: 9092, securityProtocol: 'PLAINTEXT' }],
  features: [{ name: 'metadata.version', minVersion: 7, maxVersion: 30 }],
  internalListener: { host: 'inside', port: 10_092 },
  shuttingDown: false,
}

const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ'
const state = {
  partition: 1,
  replicas: [3, 1, 2],
  isr: [3, 1],
  elr: [2],
  lastKnownElr: [],
  leader: 3,
  leaderEpoch: 4,
  partitionEpoch: 9,
  addingReplicas: [2],
  removingReplicas: [1],
}
const acl = {
  resourceType: 2,
  resourceName: 'orders',
  patternType: 4,
  principal: 'User:alice',
  host: '*',
  operation: 3,
  permissionType: 3,
}
const EVERY_TYPE: { readonly [T in MetadataRecord['type']]: MetadataRecord & { readonly type: T } } = {
  clusterFormed: { type: 'clusterFormed', clusterId: 'cluster' },
  brokerRegistered: registered,
  brokerUnregistered: { type: 'brokerUnregistered', brokerId: 3, brokerEpoch: 17 },
  brokerFenced: { type: 'brokerFenced', brokerId: 3, brokerEpoch: 17, fenced: true },
  brokerShuttingDown: { type: 'brokerShuttingDown', brokerId: 3, brokerEpoch: 17 },
  topicCreated: { type: 'topicCreated', name: 'orders', topicId },
  topicDeleted: { type: 'topicDeleted', topicId },
  partitionCreated: { type: 'partitionCreated', topicId, state },
  partitionChanged: { type: 'partitionChanged', topicId, state },
  configChanged: { type: 'configChanged', resource: 'topic/orders', key: 'retention.ms', value: null },
  producerIdsAllocated: { type: 'producerIdsAllocated', brokerId: 3, brokerEpoch: 17, nextProducerId: 2000 },
  featureFinalized: { type: 'featureFinalized', name: 'ottla.version', level: 1 },
  aclCreated: { type: 'aclCreated', acl },
  aclDeleted: { type: 'aclDeleted', acl },
  clientQuotaChanged: { type: 'clientQuotaChanged', entity: { user: 'alice', 'client-id': null }, key: 'request_percentage', value: 12.5 },
  userScramCredential: {
    type: 'userScramCredential',
    name: 'alice',
    mechanism: 'SCRAM-SHA-256',
    salt: Buffer.from('salt'),
    storedKey: Buffer.from('stored'),
    serverKey: Buffer.from('server'),
    iterations: 4096,
  },
  userScramCredentialRemoved: { type: 'userScramCredentialRemoved', name: 'alice', mechanism: 'SCRAM-SHA-512' },
  brokerDemotionChanged: {
    type: 'brokerDemotionChanged',
    brokerId: 3,
    brokerEpoch: 17,
    demotion: { reason: 'disk', waitMs: 400, peersWaitMs: 5, count: 2, atMs: 1_700_000_000_000 },
  },
}

test('records are encoded as before at every level, and can be read', () => {
  const { minVersion, maxVersion } = THIS_RELEASE.features.find(({ name }) => name === OTTLA_VERSION)!
  const written = new Map<string, Buffer>()
  for (let level = minVersion; level <= maxVersion; level++) {
    for (const record of Object.values(EVERY_TYPE)) {
      if ((RECORD_CODECS[record.type].since?.[0] ?? 1) > level) continue
      const bytes = encodeRecord(record, { level })
      written.set(`${record.type} at ottla.version ${level}`, bytes)
      if (level === maxVersion) expect(decodeRecord(bytes)).toEqual(record)
    }
  }
  expectForEver('metadata-records', written)
})

test('a registration of version 1 has no internal listener', () => {
  const listeners = [['PLAINTEXT', 'h', 9092, 'PLAINTEXT']]
  const bytes = pack(2, 1, [3, 17, 'process', 'directory', 'r1', true, listeners, [['metadata.version', 7, 30]]])
  expect(decodeRecord(bytes)).toEqual({ ...registered, internalListener: null })
})

test.each<MetadataRecord>([
  { ...registered, internalListener: null },
  { ...registered, shuttingDown: true },
])('a record survives encoding and decoding: %o', record => {
  expect(decodeRecord(encodeRecord(record, { level: 1 }))).toEqual(record)
})

test.each([
  [2, 3],
  [2, 0],
  [12, 2],
  [99, 1],
])('type %i of version %i is refused', (type, version) => {
  expect(() => decodeRecord(pack(type, version, [3, 17]))).toThrow(/written by a newer Ottla/)
})
