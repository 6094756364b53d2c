// UpdateFeatures (57): an operator changes the level at which the cluster runs a feature.
// The function returns the response body of that API.
// Facts: KIP-584, KIP-778, KIP-1022, org.apache.kafka.controller.FeatureControlManager. Either all updates of a request are made or none.
// Every broker must support the new level. metadata.version can be lowered only across levels that did not change the metadata.
// ottla.version is the feature for Ottla's own formats (../image/release.ts). Every voter must support its level too, and it can never be
// lowered.
import type { UpdateFeatures } from '../../protocol/api/57-update-features.ts'
import { errorName, INVALID_UPDATE_VERSION, NONE } from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import type { MetadataImage } from '../image/image.ts'
import type { MetadataRecord, SupportedFeature } from '../image/records.ts'
import { type FormatRange, formatLevel, OTTLA_VERSION } from '../image/release.ts'
import { type ApiError, apiError, type Decision, type DecisionContext } from './decision.ts'

const METADATA_VERSION = 'metadata.version'

/**
 * Levels of metadata.version with records that the previous level cannot read (org.apache.kafka.server.common.MetadataVersion,
 * up to 4.4-IV2).
 */
const CHANGED_METADATA: readonly number[] = [7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33]

/** Other features that Kafka 4.4 knows. Setting them to level 0 is allowed even if no broker has them. */
const OTHER_FEATURES: readonly string[] = [
  'kraft.version',
  'transaction.version',
  'group.version',
  'eligible.leader.replicas.version',
  'share.version',
  'streams.version',
]

/** Ottla always does what level 1 of these turns on. `kafka-features upgrade --release-version` asks for it, and nothing is stored. */
const ALWAYS_ON: readonly string[] = ['kraft.version', 'eligible.leader.replicas.version']

const UPGRADE = 1
const SAFE_DOWNGRADE = 2
const UNSAFE_DOWNGRADE = 3

type FeatureUpdate = RequestOf<typeof UpdateFeatures>['featureUpdates'][number]

/** Range of ottla.version that each voter supports, by node id; undefined if not known. */
export type VoterFormats = ReadonlyMap<number, FormatRange | undefined>

export function decideUpdateFeatures(
  image: MetadataImage,
  { featureUpdates, validateOnly }: RequestOf<typeof UpdateFeatures>,
  context: DecisionContext,
  voters: VoterFormats,
): Decision<ResponseOf<typeof UpdateFeatures>> {
  // If a feature is named more than once, the last update counts.
  const updates = [...new Map(featureUpdates.map(update => [update.feature, update])).values()]
  for (const update of updates) {
    const reason = refusal(image, update, context) ?? whyNotOfVoters(image, update, voters)
    if (reason !== undefined) return { records: [], response: refused(update, reason) }
  }
  const records: MetadataRecord[] = updates
    .filter(({ feature, maxVersionLevel }) => image.features.get(feature) !== maxVersionLevel && isSupported(image, feature))
    .map(({ feature, maxVersionLevel }) => ({ type: 'featureFinalized', name: feature, level: maxVersionLevel }))
  return {
    records: validateOnly ? [] : records,
    response: {
      errorCode: NONE,
      errorMessage: null,
      results: featureUpdates.map(({ feature }) => ({ feature, errorCode: NONE, errorMessage: errorName(NONE) })),
    },
  }
}

function refused({ feature, maxVersionLevel }: FeatureUpdate, reason: string): ResponseOf<typeof UpdateFeatures> {
  const { errorCode, errorMessage }: ApiError = apiError(
    INVALID_UPDATE_VERSION,
    'The update failed for all features since the following feature had an error: ' +
      (feature === METADATA_VERSION && reason.startsWith('Unsupported')
        ? reason
        : `Invalid update version ${maxVersionLevel} for feature ${feature}. ${reason}`),
  )
  return { errorCode, errorMessage, results: [] }
}

/** Returns the error message for an update; undefined if it is allowed. */
function refusal(image: MetadataImage, update: FeatureUpdate, context: DecisionContext): string | undefined {
  const { feature, maxVersionLevel: level, upgradeType } = update
  const current = image.features.get(feature) ?? 0
  if (![UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE].includes(upgradeType)) return 'The controller does not support the given upgrade type.'
  if (level < 0) return 'A feature version cannot be less than 0.'
  const unsupported = ALWAYS_ON.includes(feature) && level === 1 ? undefined : whyUnsupported(image, update, context)
  if (unsupported !== undefined) return unsupported
  if (level < current && upgradeType === UPGRADE)
    return "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade."
  if (level > current && upgradeType !== UPGRADE) return "Can't downgrade to a newer version."
  if (feature === METADATA_VERSION) return whyNotDown(current, level, upgradeType)
  if (feature === OTTLA_VERSION && level < formatLevel(image)) return 'A downgrade would make existing data unreadable.'
  return isSupported(image, feature) || OTHER_FEATURES.includes(feature) ? undefined : `Feature ${feature} not found.`
}

function whyNotDown(current: number, level: number, upgradeType: number): string | undefined {
  if (level >= current || !CHANGED_METADATA.some(changed => level < changed && changed <= current)) return undefined
  const text = `Unsupported metadata.version downgrade from ${current} to ${level}.`
  return upgradeType === UNSAFE_DOWNGRADE
    ? `${text} Unsafe metadata downgrade is not supported in this version.`
    : `${text} Refusing to perform the requested downgrade because it might delete metadata information.`
}

/** The controller's own broker is checked first. Kafka checks its controller first. */
function whyUnsupported(image: MetadataImage, { feature, maxVersionLevel: level }: FeatureUpdate, context: DecisionContext) {
  const brokers = [...image.brokers.values()].sort((a, b) => Number(b.brokerId === context.nodeId) - Number(a.brokerId === context.nodeId))
  for (const { brokerId, features } of brokers) {
    const { minVersion, maxVersion } = supported(features, feature) ?? { minVersion: 0, maxVersion: 0 }
    if (minVersion <= level && level <= maxVersion) continue
    const who = brokerId === context.nodeId ? `Local controller ${brokerId}` : `Broker ${brokerId}`
    if (maxVersion === 0) return `${who} does not support this feature.`
    return `${who} only supports versions ${textOf({ min: minVersion, max: maxVersion })}`
  }
  return undefined
}

function textOf({ min, max }: FormatRange): string {
  return min === max ? `${min}` : `${min}-${max}`
}

/** Checks the voters. A voter that is not a broker is not registered, but it reported its supported levels when it connected. */
function whyNotOfVoters(
  image: MetadataImage,
  { feature, maxVersionLevel: level }: FeatureUpdate,
  voters: VoterFormats,
): string | undefined {
  if (feature !== OTTLA_VERSION) return undefined
  for (const [nodeId, formats] of voters) {
    if (image.brokers.has(nodeId)) continue
    if (formats === undefined) return `Controller ${nodeId} has not responded, so it may not support this version: start it first.`
    if (level < formats.min || formats.max < level) return `Controller ${nodeId} only supports versions ${textOf(formats)}`
  }
  return undefined
}

function supported(features: readonly SupportedFeature[], name: string): SupportedFeature | undefined {
  return features.find(feature => feature.name === name)
}

/** True if a broker supports the feature. For level 0, no broker needs to support it. */
function isSupported(image: MetadataImage, name: string): boolean {
  return [...image.brokers.values()].some(({ features }) => supported(features, name) !== undefined)
}
