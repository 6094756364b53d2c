// ApiVersions (18): the APIs, their versions and the features that a broker supports. The response always has header version 0.
// KIP-35, KIP-511, KIP-584, KIP-1242 (cluster and node are checked, 5).
import { api, arr, bool, FIRST_OWN_TAG, i16, i32, i64, str } from '../schema.ts'

export const ApiVersions = api('ApiVersions', 18, '0-5', {
  flex: 3,
  request: {
    clientSoftwareName: str.in('3+'),
    clientSoftwareVersion: str.in('3+'),
    clusterId: str.null().in('5+'),
    nodeId: i32.in('5+', -1),
  },
  response: {
    errorCode: i16.def(0),
    apiKeys: arr({ apiKey: i16, minVersion: i16, maxVersion: i16 }),
    throttleTimeMs: i32.in('1+'),
    supportedFeatures: arr({ name: str, minVersion: i16, maxVersion: i16 }).tag(0, '3+'),
    finalizedFeaturesEpoch: i64.tag(1, '3+', -1),
    finalizedFeatures: arr({ name: str, maxVersionLevel: i16, minVersionLevel: i16 }).tag(2, '3+'),
    zkMigrationReady: bool.tag(3, '3+'),
    /** Only in Ottla: why the node does not serve yet (src/metrics/node-report.ts). */
    waits: str.tag(FIRST_OWN_TAG, '3+', ''),
  },
})
