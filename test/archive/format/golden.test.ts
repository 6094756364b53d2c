// Archives are kept for years, so later releases must read these bytes.
import { expect, test } from 'vitest'
import { BatchSummary } from '../../../src/archive/format/batches.ts'
import type { Extent } from '../../../src/archive/format/catalogue.ts'
import { type Description, encodeDescription, readDescription } from '../../../src/archive/format/description.ts'
import { encodeManifest, type Manifest, readManifest } from '../../../src/archive/format/manifests.ts'
import { encodeMetadata, readMetadata } from '../../../src/archive/format/metadata.ts'
import * as names from '../../../src/archive/format/names.ts'
import { encodeWriterEpoch, readWriterEpoch, type WriterEpoch } from '../../../src/archive/format/writer-epochs.ts'
import { MemoryObjectStore } from '../../../src/env/memory/objects.ts'
import { realEnv } from '../../../src/env/real/env.ts'
import { applyRecord, emptyImage } from '../../../src/metadata/image/image.ts'
import { CODEC_NONE } from '../../../src/protocol/compression.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { expectForEver } from '../../golden-lines.ts'
import { grown } from '../small-archive.ts'

const [clusterId, topicId] = ['Y2x1c3Rlci1jbHVzdGVyLQ', 'AQIDBAUGBwgJCgsMDQ4PEA']
const id = { topicId, partition: 1 }
const origin = { epoch: 2, sequence: 7, nonce: '0123abcd' }
const writer = { epoch: 2, writerId: 'feed0001', timeMs: 1_797_944_700_000 }
const secret = 'the secret of the cluster'

const summary = new BatchSummary()
for (const baseOffset of [5, 6])
  summary.add(encodeBatch({ records: [{ key: null, value: Buffer.from('v'), timestamp: 9 }], codec: CODEC_NONE, baseOffset }), 0)
const segment: Extent = {
  kind: 'segment',
  name: names.segmentName(id, 5, origin),
  position: 0,
  ...summary.facts,
  baseOffset: 5,
  endOffset: 7,
  copiedAtMs: 3,
}
const extents: Extent[] = [
  segment,
  { ...segment, kind: 'part', name: names.segmentName(id, 7, origin), baseOffset: 7, endOffset: 9 },
  { ...segment, kind: 'tail', name: names.tailName(3, origin), position: 70, baseOffset: 9, endOffset: 11 },
]
const writerEpoch: WriterEpoch = {
  ...writer,
  clusterId,
  keyId: '0011223344556677',
  broker: { nodeId: 3, brokerEpoch: 40, incarnationId: topicId },
}
const manifest: Manifest = {
  ...writer,
  sequence: 7,
  clusterId,
  metadata: names.metadataName(origin),
  isConsistent: false,
  lastConsistent: { ...writer, sequence: 6 },
  chain: [1, 2],
  acceptsFrom: 4,
  dropped: [clusterId],
  changed: [grown(id, extents, { logStartOffset: 6, behindSinceMs: 8 })],
}
const description: Description = {
  index: [{ offset: 5, position: 0, maxTimestampBefore: -1 }],
  aborted: [{ producerId: 1, firstOffset: 2, lastOffset: 5, lastStableOffset: 6 }],
  openAtStart: [{ producerId: 1, firstOffset: 2 }],
  openAtEnd: [{ producerId: 4, firstOffset: 6 }],
  endOffset: 7,
  stableOffset: 6,
}
const image = { ...emptyImage(), clusterId, offset: 50, epoch: 1, features: new Map([['ottla.version', 3]]) }
const keys = { salt: Buffer.alloc(16, 1), storedKey: Buffer.alloc(32, 2), serverKey: Buffer.alloc(32, 3), iterations: 4096 }
applyRecord(image, { type: 'topicCreated', name: 't', topicId })
applyRecord(image, { type: 'userScramCredential', name: 'ann', mechanism: 'SCRAM-SHA-256', ...keys })

const alone: Manifest = { ...manifest, sequence: manifest.sequence + 1, alone: { nodeId: 3, witnessed: { epoch: 2, sequence: -1 } } }

const { clock, random } = realEnv()
const zeros = { ...random, bytes: (length: number) => Buffer.alloc(length) }
const OBJECTS: ReadonlyMap<string, Buffer> = new Map([
  [names.writerEpochName(2), encodeWriterEpoch(writerEpoch)],
  [names.manifestName(manifest), encodeManifest(manifest)],
  [names.descriptionName(segment.name), encodeDescription(description)],
  [manifest.metadata, encodeMetadata(image, { by: 'cluster secret', secret, random: zeros })],
  [names.removalName(topicId), Buffer.alloc(1)],
  [names.manifestName(alone), encodeManifest(alone)],
])

test('objects keep their names and bytes', () => {
  expectForEver('archive', OBJECTS)
})

test('these bytes are read as they were meant', async () => {
  const store = new MemoryObjectStore(clock)
  for (const [name, bytes] of OBJECTS) await store.put(name, bytes)
  expect(await readWriterEpoch(store, 2)).toEqual(writerEpoch)
  expect(await readManifest(store, manifest)).toEqual(manifest)
  expect(await readManifest(store, alone)).toEqual(alone)
  expect(await readDescription(store, segment)).toEqual(description)
  expect(await readMetadata(store, manifest.metadata, { clusterSecret: secret })).toEqual({ image, missingUsers: undefined })
})
