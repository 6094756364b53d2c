// The feature levels that a release supports, and the formats that follow from the level of a cluster.
// During an upgrade, nodes of two releases work together. So a node writes data for other nodes at the level of the cluster,
// and not at the highest level that it supports (docs/internals/ARCHITECTURE.md, "Changing a format").
// Facts: KIP-584, KIP-778, KIP-1022. metadata.version is Kafka's feature for its formats, and its levels are Kafka's.
// Ottla's formats change at other times, so they have a feature of their own.
import { EnvError } from '../../env/env.ts'
import type { MetadataImage } from './image.ts'
import { decodeRecord, encodeRecord, type MetadataRecord, RECORD_CODECS, type RecordCodecs, type SupportedFeature } from './records.ts'

/** Feature for all of Ottla's own formats: metadata records and messages between nodes. */
export const OTTLA_VERSION = 'ottla.version'

/** From 0.3.0 on, a broker's registration has a feature whose name is this, followed by its release. */
export const RELEASE_PREFIX = 'ottla.release:'

/** A broker that can read remote records has it in its registration. It has no levels, so older releases store it as it is. */
export const TIERING_FEATURE: SupportedFeature = { name: 'ottla.tiered.storage', minVersion: 0, maxVersion: 0 }

/** Features and record formats of a node's release. Tests use other values to simulate other releases. */
export interface Release {
  readonly features: readonly SupportedFeature[]
  readonly records: RecordCodecs
}

/**
 * Features of this release. Clients use every feature that is *finalized*, so the list names only those that work here.
 * While transaction.version is 0, the cluster allows no transactions; while group.version is 0, no groups with the consumer protocol; while
 * share.version is 0, no share groups; while it is 1, none of them has a dead letter topic; while streams.version is 0, no streams groups.
 * metadata.version 7 is 3.3-IV3, the lowest level from which Kafka 4 starts; 33 is 4.4-IV2. User interfaces show the cluster's version
 * based on it.
 */
export const THIS_RELEASE: Release = {
  features: [
    { name: 'metadata.version', minVersion: 7, maxVersion: 33 },
    { name: OTTLA_VERSION, minVersion: 1, maxVersion: 5 },
    { name: 'transaction.version', minVersion: 0, maxVersion: 2 },
    { name: 'group.version', minVersion: 0, maxVersion: 1 },
    { name: 'share.version', minVersion: 0, maxVersion: 2 },
    { name: 'streams.version', minVersion: 0, maxVersion: 1 },
  ],
  records: RECORD_CODECS,
}

/** Returns the level of the cluster's formats. A cluster without a finalized level uses level 1. */
export function formatLevel(image: MetadataImage): number {
  return image.features.get(OTTLA_VERSION) ?? 1
}

/** Says what to do about something that nodes of an earlier release cannot read. @param what  with its verb: `ACLs need` */
export function tooEarly(what: string, level: number): string {
  return `${what} ottla.version ${level}. Upgrade all nodes to this release, then run: ottla cluster upgrade --execute`
}

/** Range of levels of ottla.version. */
export interface FormatRange {
  readonly min: number
  readonly max: number
}

export function rangeOf({ features }: Pick<Release, 'features'>): FormatRange {
  const { minVersion: min, maxVersion: max } = features.find(({ name }) => name === OTTLA_VERSION)!
  return { min, max }
}

/**
 * Returns the levels that a node reports when it connects to another one. `level` is 0 while the node does not know its cluster's level.
 */
export function formatsOf(release: Release, image: MetadataImage): FormatRange & { readonly level: number } {
  return { level: image.clusterId === '' ? 0 : formatLevel(image), ...rangeOf(release) }
}

/** Encodes a record for the metadata log, or for a snapshot, of the cluster with this image. */
export function writeRecord({ records }: Release, image: MetadataImage, record: MetadataRecord): Buffer {
  return encodeRecord(record, { level: formatLevel(image), codecs: records })
}

/**
 * Decodes a record.
 * @throws EnvError EEXIST if the record raises the cluster to formats that only a newer release can read
 * @throws PackError if the bytes are damaged or the record is of a newer format
 */
export function readRecord(release: Release, bytes: Uint8Array): MetadataRecord {
  const record = decodeRecord(bytes, release.records)
  const { max } = rangeOf(release)
  // Other records may be older than the current levels. A node that does not support the current levels is refused when it registers.
  if (record.type !== 'featureFinalized' || record.name !== OTTLA_VERSION || record.level <= max) return record
  throw new EnvError(
    'EEXIST',
    `The cluster is at ottla.version ${record.level}, but this release of Ottla supports only versions up to ${max}. Start this node with a newer release.`,
  )
}

/** Returns whether a level is supported. Level 0 means that the feature is not used. */
export function supports(
  features: readonly SupportedFeature[],
  { name, level }: { readonly name: string; readonly level: number },
): boolean {
  const { minVersion, maxVersion } = features.find(feature => feature.name === name) ?? { minVersion: 0, maxVersion: 0 }
  return level === 0 || (minVersion <= level && level <= maxVersion)
}
