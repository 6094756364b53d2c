// The setting initial.feature.levels: the levels of Kafka's features with which a new cluster begins. It does what `--release-version` and
// `--feature` do for `kafka-storage format`. Facts: KIP-1022; Kafka's MetadataVersion, GroupVersion and the like.
// We differ from Kafka:
// - transaction.version 0 is taken as 1, because level 0 allows no transactions here. Clients behave the same at both.
// - eligible.leader.replicas.version has no effect: Ottla always keeps eligible leader replicas.

const METADATA_VERSION = 'metadata.version'

interface Feature {
  readonly min: number
  readonly max: number
  /** For each level above `min`, the metadata.version from which it is the default. */
  readonly since: readonly number[]
}

const FEATURES: ReadonlyMap<string, Feature> = new Map([
  [METADATA_VERSION, { min: 7, max: 33, since: [] }],
  ['transaction.version', { min: 1, max: 2, since: [24] }],
  ['group.version', { min: 0, max: 1, since: [22] }],
  ['share.version', { min: 0, max: 2, since: [28, 31] }],
  ['streams.version', { min: 0, max: 1, since: [29] }],
  ['eligible.leader.replicas.version', { min: 0, max: 1, since: [] }],
])

/** Returns the level that the setting asks for; undefined if it leaves the feature at its highest level. */
export function initialLevel(entries: readonly string[], name: string): number | undefined {
  const levels = new Map(entries.map(parse))
  const [feature, metadataVersion] = [FEATURES.get(name), levels.get(METADATA_VERSION)]
  if (levels.has(name) || feature === undefined || metadataVersion === undefined) return levels.get(name)
  return feature.min + feature.since.filter(since => since <= metadataVersion).length
}

export function whyNoFeatureLevels(entries: readonly string[]): string | undefined {
  for (const [name, level] of entries.map(parse)) {
    const feature = FEATURES.get(name)
    if (feature === undefined) return `Expected NAME=LEVEL, with a number and one of these names: ${[...FEATURES.keys()].join(', ')}`
    if (level < feature.min || level > feature.max) return `The level of ${name} must be from ${feature.min} to ${feature.max}`
  }
  return undefined
}

/** The name is '' if the entry has another form. */
function parse(entry: string): [name: string, level: number] {
  const [, name = '', level] = /^(\S+)\s*=\s*(\d+)$/.exec(entry) ?? []
  return [name, name === 'transaction.version' ? Math.max(1, Number(level)) : Number(level)]
}
