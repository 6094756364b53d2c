// Asks another HTTP server, such as a schema registry.
import { EnvError } from '../../env.ts'
import type { HttpAnswer, HttpRequest } from '../../http.ts'

const TIMEOUT_MS = 5000
const MOST_BODY_BYTES = 16 * 1024 * 1024

/**
 * Returns a function that sends requests to paths below a URL. It follows no redirect, so it reaches no other server.
 * @param base  a user and a password in it are sent as `Authorization: Basic`
 */
export function httpClient(base: URL): (request: HttpRequest) => Promise<HttpAnswer> {
  const prefix = `${base.origin}${base.pathname.replace(/\/$/, '')}`
  // Unlike decodeURIComponent, it takes a percent sign that begins no escape as it is.
  const login = Buffer.from(percentDecoded(`${base.username}:${base.password}`)).toString('base64')
  const authorization = base.username === '' ? {} : { authorization: `Basic ${login}` }
  return async ({ method, url, headers, body }) => {
    try {
      const response = await fetch(`${prefix}${url}`, {
        method,
        headers: { ...(headers as Record<string, string>), ...authorization },
        body: body === '' ? null : body,
        redirect: 'manual',
        signal: AbortSignal.timeout(TIMEOUT_MS),
      })
      return { status: response.status, headers: Object.fromEntries(response.headers), body: await textOf(response) }
    } catch (error) {
      const { message, cause } = error as Error
      throw new EnvError('ECONNREFUSED', `${prefix} does not respond: ${cause instanceof Error ? cause.message : message}`, {
        cause: error,
      })
    }
  }
}

async function textOf({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = []
  let sizeBytes = 0
  for await (const chunk of body ?? []) {
    sizeBytes += chunk.length
    if (sizeBytes > MOST_BODY_BYTES) throw new Error('its response is larger than 16 MiB')
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}

/** A `%` that begins no escape stays as it is, as in a password such as `50%off`. */
export function percentDecoded(text: string): string {
  return text.replace(/(?:%[\da-f]{2})+/gi, escapes => Buffer.from(escapes.replaceAll('%', ''), 'hex').toString())
}
