// The release of each node. A broker names it in its registration, so the metadata keep it while the broker is down. Every node also names
// it when it connects to another one, which covers nodes that are no brokers.
// In the registration it is the name of a feature without levels, because older releases pass features on and store them as they are.
import { VERSION } from '../../env/version.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import type { SupportedFeature } from '../../metadata/image/records.ts'
import { RELEASE_PREFIX, rangeOf } from '../../metadata/image/release.ts'
import { type NodeRelease, olderRelease } from '../../metrics/node-report.ts'
import type { RpcIdentity } from '../../net/rpc/rpc.ts'

export const RELEASE_FEATURE: SupportedFeature = { name: `${RELEASE_PREFIX}${VERSION}`, minVersion: 0, maxVersion: 0 }

/** @param met  the other nodes as they said who they are when they were last connected, by id */
export function releasesOf(o: {
  readonly nodeId: number
  readonly image: MetadataImage
  readonly met: ReadonlyMap<number, RpcIdentity>
}): NodeRelease[] {
  const releases = new Map<number, string>()
  for (const [nodeId, { release, formats }] of o.met) releases.set(nodeId, release ?? olderRelease(formats.max))
  for (const [nodeId, { features }] of o.image.brokers) {
    const named = features.find(({ name }) => name.startsWith(RELEASE_PREFIX))
    releases.set(nodeId, named?.name.slice(RELEASE_PREFIX.length) ?? olderRelease(rangeOf({ features }).max))
  }
  releases.set(o.nodeId, VERSION)
  return [...releases].map(([nodeId, release]) => ({ nodeId, release }))
}
