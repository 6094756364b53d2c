// Checks signed tokens (OAUTHBEARER) with the keys of their issuer: a JSON Web Key Set at a URL or in a file.
// Facts: org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator. As there, a token needs the times of its issue and its end.
import { readFile } from 'node:fs/promises'
import { createLocalJWKSet, createRemoteJWKSet, errors, type JWTVerifyGetKey, jwtVerify } from 'jose'

interface Rules {
  readonly keysUrl: string
  readonly refreshMs: number
  /** One of them must be in the token; empty: the token must have none. */
  readonly audiences: readonly string[]
  readonly issuer: string | null
  readonly clockSkewSeconds: number
  /** The claim with the name of the user. */
  readonly userClaim: string
}

interface CheckedToken {
  readonly user: string
  readonly expiresAtMs: number
}

const FETCH_TIMEOUT_MS = 5000
/** Tokens with unknown keys make the broker fetch the keys again, but not more often than this. */
const LEAST_BETWEEN_FETCHES_MS = 30_000

/**
 * @param o.onKeysMissing  called when the keys cannot be read, with the reason
 * @param o.onAudienceUnexpected  called with the audience of a valid token that is refused because no audience is expected
 * @returns a function that returns undefined for a token that is not valid
 */
export function signedTokenCheck(
  { keysUrl, refreshMs, audiences, issuer, clockSkewSeconds, userClaim }: Rules,
  o: { readonly onKeysMissing: (reason: string) => void; readonly onAudienceUnexpected?: (audience: string) => void },
): (token: string) => Promise<CheckedToken | undefined> {
  const keys = keysAt(new URL(keysUrl), refreshMs)
  return async token => {
    try {
      const { payload } = await jwtVerify(token, keys, {
        clockTolerance: clockSkewSeconds,
        requiredClaims: ['exp', 'iat'],
        ...(audiences.length === 0 ? {} : { audience: [...audiences] }),
        ...(issuer === null ? {} : { issuer }),
      })
      // The provider signs the tokens of all its services with the same keys. Only the audience says which service a token is for.
      if (audiences.length === 0 && payload.aud != null) {
        o.onAudienceUnexpected?.(String(payload.aud))
        return undefined
      }
      const user = payload[userClaim]
      return typeof user === 'string' && user.trim() !== '' ? { user, expiresAtMs: payload.exp! * 1000 } : undefined
    } catch (error) {
      // All other errors are about the token.
      if (!(error instanceof errors.JOSEError) || error instanceof errors.JWKSTimeout || error instanceof errors.JWKSInvalid)
        o.onKeysMissing((error as Error).message)
      return undefined
    }
  }
}

function keysAt(url: URL, refreshMs: number): JWTVerifyGetKey {
  if (url.protocol !== 'file:')
    return createRemoteJWKSet(url, {
      timeoutDuration: FETCH_TIMEOUT_MS,
      cooldownDuration: LEAST_BETWEEN_FETCHES_MS,
      cacheMaxAge: refreshMs,
    })
  // A file is read for each login, so that changed keys count at once.
  return async (header, token) => createLocalJWKSet(JSON.parse(await readFile(url, 'utf8')))(header, token)
}
