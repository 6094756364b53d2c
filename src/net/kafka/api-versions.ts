// The first exchange on every connection: the client learns which versions of each API the broker supports. Facts:
// KIP-35, KIP-511. If a broker does not know the requested version, it answers in version 0 with UNSUPPORTED_VERSION;
// since 2.4 this answer also contains its own version range for ApiVersions. The response header always has version 0.
import { RELEASE } from '../../env/version.ts'
import { ApiVersions } from '../../protocol/api/18-api-versions.ts'
import { errorName, KafkaError, NONE, ProtocolError, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { decodeResponse } from '../../protocol/message.ts'
import type { Api } from '../../protocol/schema.ts'

/** The version of the first request, the newest one we support. Version 5 only adds a check of the node's identity. */
export const FIRST_ASKED = 4

/** Without the build, because brokers refuse a version with a plus sign. */
export const CLIENT_SOFTWARE = { clientSoftwareName: 'ottla', clientSoftwareVersion: RELEASE } as const

export interface VersionRange {
  readonly minVersion: number
  readonly maxVersion: number
}

/** Version ranges by API key. Both bounds are inclusive. */
export type ApiVersionTable = ReadonlyMap<number, VersionRange>

/**
 * Reads a response to ApiVersions of the version `asked`.
 * @returns the broker's table, or the version for the next request
 * @throws ProtocolError if the response is malformed, KafkaError if the broker refuses
 */
export function readApiVersions(frame: Buffer, asked: number): { table: ApiVersionTable } | { askAgain: number } {
  if (frame.length < 6) throw new ProtocolError(`the ApiVersions response has only ${frame.length} bytes`)
  const errorCode = frame.readInt16BE(4)
  const { body } = decodeResponse(ApiVersions, errorCode === UNSUPPORTED_VERSION ? 0 : asked, frame)
  const table = new Map(body.apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, { minVersion, maxVersion }]))
  if (errorCode === NONE) return { table }
  if (errorCode !== UNSUPPORTED_VERSION || asked === 0) {
    throw new KafkaError(errorCode, `the broker refused ApiVersions version ${asked}: ${errorName(errorCode)}`)
  }
  return { askAgain: Math.max(0, Math.min(table.get(ApiVersions.key)?.maxVersion ?? 0, asked - 1)) }
}

/** The highest version that both sides support; undefined if there is none. */
export function highestCommon(table: ApiVersionTable, api: Api, maxVersion: number = api.maxVersion): number | undefined {
  const theirs = table.get(api.key)
  if (theirs === undefined) return undefined
  const version = Math.min(maxVersion, theirs.maxVersion)
  return version >= Math.max(api.minVersion, theirs.minVersion) ? version : undefined
}
