// Feature levels for the admin client. Facts: KIP-584, KIP-778.
// Each broker reports the levels it supports and the level the cluster uses (ApiVersions, from version 3 on).
// The controller raises levels (UpdateFeatures); from version 1 on it can also check a change without making it.

import { CLIENT_SOFTWARE, FIRST_ASKED } from '../../net/kafka/api-versions.ts'
import type { Connection } from '../../net/kafka/connection.ts'
import { ApiVersions } from '../../protocol/api/18-api-versions.ts'
import { UpdateFeatures } from '../../protocol/api/57-update-features.ts'
import { KafkaError, NONE, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { refusal } from '../engine.ts'
import type { Arguments } from './arguments.ts'
import { type AdminCall, askAny, askBroker } from './call.ts'

/** Level of a feature, for example `metadata.version`. */
export interface FeatureDescription {
  readonly name: string
  /** Level that the cluster uses; 0 if it does not use the feature. */
  readonly level: number
  /** Lowest level that the queried broker supports. */
  readonly minLevel: number
  /** Highest level that the queried broker supports. */
  readonly maxLevel: number
}

const UPGRADE = 1
const FIRST_VERSION_WITH_VALIDATION = 1

export function describeFeatures(call: AdminCall, { brokerId }: Arguments<'describeFeatures'>): Promise<FeatureDescription[]> {
  return askBroker(call, brokerId, askForFeatures)
}

export function upgradeFeatures(call: AdminCall, { levels, options: { validateOnly } }: Arguments<'upgradeFeatures'>): Promise<void> {
  return askAny(call, (connection, ask) => askToUpgradeFeatures(connection, levels, { ...ask, validateOnly }))
}

/** Reads the feature levels from the broker at the other end of the connection. */
export async function askForFeatures(connection: Connection, { timeoutMs }: { readonly timeoutMs: number }): Promise<FeatureDescription[]> {
  const request = { ...CLIENT_SOFTWARE, clusterId: null }
  const answer = await connection.request(ApiVersions, request, { version: FIRST_ASKED, timeoutMs })
  if (answer.errorCode !== NONE) throw refusal(answer.errorCode, 'the features', null)
  const levels = new Map(answer.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]))
  return answer.supportedFeatures.map(({ name, minVersion: minLevel, maxVersion: maxLevel }) => ({
    name,
    level: levels.get(name) ?? 0,
    minLevel,
    maxLevel,
  }))
}

/** Raises the given features to the given levels. Either all are raised or none. */
async function askToUpgradeFeatures(
  connection: Connection,
  levels: Readonly<Record<string, number>>,
  { validateOnly, timeoutMs }: { readonly validateOnly: boolean; readonly timeoutMs: number },
): Promise<void> {
  if ((connection.versionOf(UpdateFeatures) ?? 0) < FIRST_VERSION_WITH_VALIDATION)
    throw new KafkaError(UNSUPPORTED_VERSION, 'the broker does not support feature updates')
  const featureUpdates = Object.entries(levels).map(([feature, maxVersionLevel]) => ({
    feature,
    maxVersionLevel,
    allowDowngrade: false,
    upgradeType: UPGRADE,
  }))
  const answer = await connection.request(UpdateFeatures, { timeoutMs, featureUpdates, validateOnly }, { timeoutMs })
  const refused = [answer, ...answer.results].find(({ errorCode }) => errorCode !== NONE)
  if (refused !== undefined) throw refusal(refused.errorCode, 'upgrade', refused.errorMessage)
}
