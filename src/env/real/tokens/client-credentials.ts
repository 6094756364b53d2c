// Fetches tokens for a program from an OpenID Connect provider, by the client credentials grant (RFC 6749, section 4.4).
import { withoutSecrets } from '../../../util/input/secrets.ts'

/** Where a program gets its tokens. */
export interface ClientCredentialsOptions {
  /** The provider's token endpoint. */
  readonly url: string
  readonly clientId: string
  readonly clientSecret: string
  /** Scopes to ask for, separated by spaces. */
  readonly scope?: string | undefined
}

const TIMEOUT_MS = 10_000
/** A token is used for this part of its time, so that it is still valid when it arrives. */
const USED_SHARE = 0.8

/**
 * Returns the function `token` of the option `sasl`. It fetches a token when it needs one, and keeps it for most of its time.
 * @example
 * ```ts
 * const token = clientCredentials({ url: 'https://login.example/token', clientId: 'shop', clientSecret })
 * const kafka = new Kafka({ bootstrapServers, tls: true, sasl: { mechanism: 'oauthbearer', token } })
 * ```
 */
export function clientCredentials({ url, clientId, clientSecret, scope }: ClientCredentialsOptions): () => Promise<string> {
  let kept: { readonly token: Promise<string>; untilMs: number } | undefined
  const fetchToken = async (): Promise<string> => {
    // The error of `fetch` about such a URL would quote it.
    if (/^\w+:\/\/[^/]*@/.test(url)) throw new Error(`${withoutSecrets(url)} contains a password: pass it as the client secret instead`)
    const response = await fetch(url, {
      method: 'POST',
      headers: {
        authorization: `Basic ${Buffer.from(`${encodeURIComponent(clientId)}:${encodeURIComponent(clientSecret)}`).toString('base64')}`,
        accept: 'application/json',
      },
      body: new URLSearchParams({ grant_type: 'client_credentials', ...(scope === undefined ? {} : { scope }) }),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    })
    const answer = (await response.json().catch(() => ({}))) as { access_token?: unknown; expires_in?: unknown; error?: unknown }
    if (!response.ok || typeof answer.access_token !== 'string')
      throw new Error(
        `${withoutSecrets(url)} returned no token: status ${response.status}${typeof answer.error === 'string' ? `, ${answer.error}` : ''}`,
      )
    if (kept !== undefined) kept.untilMs = Date.now() + Number(answer.expires_in ?? 0) * 1000 * USED_SHARE
    return answer.access_token
  }
  return () => {
    if (kept === undefined || Date.now() >= kept.untilMs) {
      // Connections that open at the same time share one request.
      kept = { token: fetchToken(), untilMs: Number.POSITIVE_INFINITY }
      kept.token.catch(() => (kept = undefined))
    }
    return kept.token
  }
}
