// For `ottla kafka-broker-api-versions`: the versions of each API that a broker supports.
import { clientTls } from '../../client/internal.ts'
import { realEnv } from '../../env/real/env.ts'
import { realLogger } from '../../env/real/logger.ts'
import { CLIENT_SOFTWARE, FIRST_ASKED } from '../../net/kafka/api-versions.ts'
import { Connection } from '../../net/kafka/connection.ts'
import { ApiVersions } from '../../protocol/api/18-api-versions.ts'
import { apiByKey } from '../../protocol/api-table.ts'
import type { ClientSecurity } from './client-security.ts'

export interface SupportedApi {
  readonly key: number
  /** Kafka's name; undefined for an API that this client does not know. */
  readonly name: string | undefined
  readonly minVersion: number
  readonly maxVersion: number
  /** The highest version that this client supports too; undefined if there is none. */
  readonly usable: number | undefined
}

/** @throws EnvError if the broker cannot be reached */
export async function apiVersionsOf(
  broker: { readonly host: string; readonly port: number },
  { tls }: ClientSecurity = {},
  timeoutMs = 5000,
): Promise<SupportedApi[]> {
  const env = realEnv({ logger: realLogger({ level: 'error' }) })
  const connection = await Connection.open(env, { ...broker, tls: clientTls(tls), clientId: 'ottla-cli', timeoutMs })
  try {
    const answer = await connection.request(ApiVersions, { ...CLIENT_SOFTWARE, clusterId: null }, { version: FIRST_ASKED, timeoutMs })
    return answer.apiKeys.map(({ apiKey: key, minVersion, maxVersion }) => {
      const api = apiByKey(key)
      return { key, name: api?.name, minVersion, maxVersion, usable: api && connection.versionOf(api) }
    })
  } finally {
    connection.close()
  }
}
