// Converts an image into records that rebuild it, in chunks.
// Also computes the difference between two images, for a node that gets a snapshot instead of the records it missed.
// Format of a chunk: `[1, 1, [encoded record, …]]`.
import type { QuorumSnapshot } from '../../raft/core/quorum.ts'
import { newerError, type Packable, pack, unpack } from '../../util/pack.ts'
import { applyRecord, emptyImage, type ImageChange, type MetadataImage, topicOfResource } from './image.ts'
import type { MetadataRecord } from './records.ts'
import { type Release, readRecord, THIS_RELEASE, writeRecord } from './release.ts'

const CHUNK_BYTES = 512 * 1024
const CHUNK = 1
const VERSION = 1

/** Returns records that rebuild the image when they are applied to an empty one. Offset and epoch are not included. */
export function* recordsOf(image: MetadataImage): Generator<MetadataRecord> {
  if (image.clusterId !== '') yield { type: 'clusterFormed', clusterId: image.clusterId }
  for (const [name, level] of image.features) yield { type: 'featureFinalized', name, level }
  for (const { demotion, ...broker } of image.brokers.values()) {
    const { brokerId, brokerEpoch } = broker
    yield { type: 'brokerRegistered', ...broker }
    if (demotion !== undefined) yield { type: 'brokerDemotionChanged', brokerId, brokerEpoch, demotion }
  }
  for (const topic of image.topics.values()) {
    yield { type: 'topicCreated', name: topic.name, topicId: topic.topicId }
    for (const state of topic.partitions) yield { type: 'partitionCreated', topicId: topic.topicId, state }
  }
  for (const [resource, values] of image.configs) {
    for (const [key, value] of values) yield { type: 'configChanged', resource, key, value }
  }
  for (const acl of image.acls.values()) yield { type: 'aclCreated', acl }
  for (const { entity, values } of image.clientQuotas.values())
    for (const [key, value] of values) yield { type: 'clientQuotaChanged', entity, key, value }
  for (const credential of image.scramCredentials.values()) yield { type: 'userScramCredential', ...credential }
  if (image.nextProducerId > 0) yield { type: 'producerIdsAllocated', brokerId: -1, brokerEpoch: -1, nextProducerId: image.nextProducerId }
}

export function encodeSnapshot(image: MetadataImage, release = THIS_RELEASE): Buffer[] {
  return [...snapshotChunks(image, release, CHUNK_BYTES)]
}

/** Encodes each chunk only when it is read. The image must not change meanwhile. */
export function* snapshotChunks(image: MetadataImage, release: Release, chunkBytes: number): Generator<Buffer> {
  let records: Buffer[] = []
  let size = 0
  for (const record of recordsOf(image)) {
    const bytes = writeRecord(release, image, record)
    records.push(bytes)
    size += bytes.length
    if (size < chunkBytes) continue
    yield pack(CHUNK, VERSION, [records])
    records = []
    size = 0
  }
  if (records.length > 0) yield pack(CHUNK, VERSION, [records])
}

/** @throws PackError or EnvError, as `readRecord` */
export function decodeSnapshot(snapshot: QuorumSnapshot, release = THIS_RELEASE): MetadataImage {
  const image = emptyImage()
  for (const chunk of snapshot.chunks) {
    const { type, version, fields } = unpack(chunk, 'metadata snapshot')
    if (type !== CHUNK || version !== VERSION) throw newerError('metadata snapshot', { type, version })
    for (const record of fields[0] as readonly Packable[]) applyRecord(image, readRecord(release, record as Buffer))
  }
  image.offset = snapshot.endOffset
  image.epoch = snapshot.epoch
  return image
}

/** Returns the changes that turn one image into the other; empty if they are equal. */
export function differences(before: MetadataImage, after: MetadataImage): ImageChange[] {
  const changes: ImageChange[] = []
  if (before.clusterId !== after.clusterId) changes.push({ type: 'clusterFormed', clusterId: after.clusterId })
  for (const name of keysOf(before.features, after.features)) {
    const level = after.features.get(name) ?? 0
    if (before.features.get(name) !== after.features.get(name)) changes.push({ type: 'featureChanged', name, level })
  }
  for (const brokerId of keysOf(before.brokers, after.brokers)) {
    const [previous, broker] = [before.brokers.get(brokerId), after.brokers.get(brokerId)]
    if (!same(previous, broker)) changes.push({ type: 'brokerChanged', brokerId, broker, previous })
  }
  for (const topic of before.topicsById.values()) {
    if (!after.topicsById.has(topic.topicId)) changes.push({ type: 'topicDeleted', topic })
  }
  for (const topic of after.topics.values()) {
    const previous = before.topicsById.get(topic.topicId)
    if (previous === undefined) changes.push({ type: 'topicCreated', topic })
    for (const partition of topic.partitions) {
      const old = previous?.partitions[partition.partition]
      if (!same(old, partition)) changes.push({ type: 'partitionChanged', topic, partition, previous: old })
    }
  }
  for (const resource of keysOf(before.configs, after.configs)) {
    // The configuration of a deleted topic was deleted with it. A new topic may have the same name.
    const old = outlived(resource, before, after) ? before.configs.get(resource) : undefined
    const now = after.configs.get(resource)
    for (const key of keysOf(old ?? NOTHING, now ?? NOTHING)) {
      if (old?.get(key) !== now?.get(key)) changes.push({ type: 'configChanged', resource, key, value: now?.get(key) })
    }
  }
  if (before.nextProducerId !== after.nextProducerId)
    changes.push({ type: 'producerIdsAllocated', brokerId: -1, brokerEpoch: -1, nextProducerId: after.nextProducerId })
  for (const id of keysOf(before.clientQuotas, after.clientQuotas)) {
    const [old, now] = [before.clientQuotas.get(id), after.clientQuotas.get(id)]
    const { entity } = (now ?? old)!
    for (const key of keysOf(old?.values ?? new Map<string, number>(), now?.values ?? new Map<string, number>())) {
      const value = now?.values.get(key) ?? null
      if ((old?.values.get(key) ?? null) !== value) changes.push({ type: 'clientQuotaChanged', entity, key, value })
    }
  }
  for (const [key, acl] of before.acls) if (!after.acls.has(key)) changes.push({ type: 'aclDeleted', acl })
  for (const [key, acl] of after.acls) if (!before.acls.has(key)) changes.push({ type: 'aclCreated', acl })
  return changes
}

const NOTHING: ReadonlyMap<string, string> = new Map()

function outlived(resource: string, before: MetadataImage, after: MetadataImage): boolean {
  const topic = topicOfResource(resource)
  return topic === undefined || before.topics.get(topic)?.topicId === after.topics.get(topic)?.topicId
}

function keysOf<K, V>(a: ReadonlyMap<K, V>, b: ReadonlyMap<K, V>): Set<K> {
  return new Set([...a.keys(), ...b.keys()])
}

/** Compares brokers or partitions as text. They contain only plain data, with the fields always in the same order. */
function same(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b)
}
