// Sends requests to one bucket: signed, with a time limit, and again after a failure that may pass. It follows no redirect, so it
// reaches no other server. But it takes over the region that the server names for the bucket.

import { createHash } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import * as http from 'node:http'
import * as https from 'node:https'
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises'
import aws4 from 'aws4'
import { EnvError } from '../../env.ts'
import { GrowingPause } from '../../growing-pause.ts'
import { storeIsClosed } from '../../objects.ts'
import { codeOf, messageOf } from '../errors.ts'
import { type AwsCredentials, readCredentials } from './aws-credentials.ts'
import { type AwsSettings, bucketUrl, REGION, type Variables } from './aws-settings.ts'
import { CredentialCache } from './credential-cache.ts'
import { errorOf, type Refusal, refusalOf, type S3Response, textOf } from './s3-responses.ts'

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** For messages: "read notes/1". */
  readonly doing: string
  /** Undefined: the bucket itself. */
  readonly key?: string
  readonly query?: Readonly<Record<string, string | undefined>>
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** The most bytes of an object that the response may have. */
  readonly objectBytes?: number
  /** Says which refusals the caller handles itself. */
  readonly expects?: (response: S3Response) => boolean
}

export interface S3Limits {
  /** An attempt fails when no byte has moved for so long. */
  readonly silenceMs: number
  readonly attempts: number
  /** The pause before the second attempt. Each further pause is three times as long. */
  readonly firstPauseMs: number
}

export const S3_LIMITS: S3Limits = { silenceMs: 20_000, attempts: 4, firstPauseMs: 100 }

export interface BucketOptions {
  readonly address: string
  readonly bucket: string
  readonly settings: AwsSettings
  readonly variables: Variables
  readonly limits: S3Limits
}

/** A body is sent in slices of this size. Over TLS, Node sees no progress within one write. */
const SENT_BYTES = 64 * 1024
/** A body is hashed in slices of this size, so that other work goes on between them. */
const SLICE_BYTES = 256 * 1024
/** Limit for responses that are no object. A full page of a listing has about 1 MB. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024
/** Node's names for a certificate that is not trusted. */
const UNTRUSTED = /CERT|UNABLE_TO_VERIFY/

export class S3Bucket {
  readonly #options: BucketOptions
  readonly #transport: typeof http | typeof https
  readonly #agent: http.Agent
  readonly #closing = new AbortController()
  readonly #credentials = new CredentialCache(() => readCredentials(this.#options.variables, { signal: this.#closing.signal }))
  #region: string

  constructor(options: BucketOptions) {
    const { endpoint, region, ca } = options.settings
    this.#options = options
    this.#region = region
    this.#transport = endpoint?.protocol === 'http:' ? http : https
    this.#agent = new this.#transport.Agent({ keepAlive: true, maxSockets: 32, timeout: options.limits.silenceMs, ca })
    setMaxListeners(0, this.#closing.signal)
  }

  /** @returns a response of success, or one that the request expects */
  async send(request: S3Request): Promise<S3Response> {
    const { address, limits } = this.#options
    const { signal } = this.#closing
    const pauses = new GrowingPause({ firstMs: limits.firstPauseMs, longestMs: 5000, factor: 3 })
    const headers = { ...request.headers, ...(await checksumsOf(request.body, { isEncrypted: this.#transport === https })) }
    for (let attempt = 1; !signal.aborted; attempt++) {
      const outcome = await this.#attempt({ ...request, headers })
      if ('status' in outcome) return outcome
      if (signal.aborted) break
      if (!outcome.isTransient || attempt >= limits.attempts) throw this.error(request, outcome)
      await pause(pauses.next() * (0.5 + Math.random()), undefined, { signal }).catch(() => {})
    }
    throw storeIsClosed(address)
  }

  error({ doing }: Pick<S3Request, 'doing'>, { code, reason }: Pick<Refusal, 'code' | 'reason'>): EnvError {
    const path = this.#options.settings.endpoint?.pathname.replace(/\/+$/, '') ?? ''
    return new EnvError(code, `cannot ${doing} in ${this.#options.address} at ${new URL(this.#url()).origin}${path}: ${reason}`)
  }

  close(): void {
    this.#closing.abort()
    this.#agent.destroy()
  }

  #url(): string {
    return bucketUrl({ ...this.#options.settings, region: this.#region }, this.#options.bucket)
  }

  async #attempt(request: S3Request): Promise<S3Response | Refusal> {
    const credentials = await this.#credentials.current()
    const region = this.#region
    let response: S3Response
    try {
      response = await this.#exchange(request, credentials)
    } catch (error) {
      return failureOf(error)
    }
    // The end of a multipart upload may fail after its status 200 was sent.
    const isSuccess = response.status < 300 && (request.method !== 'POST' || errorOf(response) === undefined)
    if (isSuccess || request.expects?.(response)) return response
    const named = response.headers['x-amz-bucket-region'] ?? textOf(response.body.toString(), 'Region')
    if ([301, 307, 400].includes(response.status) && typeof named === 'string' && named !== region && REGION.test(named)) {
      this.#region = named
      return { code: 'EIO', reason: `the bucket is in the region ${named}. Set AWS_REGION`, isTransient: true }
    }
    const refusal = refusalOf(response, {
      bucket: this.#options.bucket,
      credentials: credentials.source,
      isListing: request.key === undefined,
    })
    if (refusal.code === 'EACCES') this.#credentials.refused(credentials)
    return refusal
  }

  #exchange({ method, key, query = {}, headers, body, objectBytes = 0 }: S3Request, credentials: AwsCredentials): Promise<S3Response> {
    const { silenceMs } = this.#options.limits
    const url = new URL(key === undefined ? this.#url() : `${this.#url()}/${key.split('/').map(encode).join('/')}`)
    const search = Object.entries(query).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${encode(value)}`]))
    const path = search.length === 0 ? url.pathname : `${url.pathname}?${search.join('&')}`
    const signed = aws4.sign({ service: 's3', region: this.#region, method, host: url.host, path, headers: { ...headers } }, credentials)
    return new Promise((resolve, reject) => {
      const options = { method, path, headers: signed.headers, agent: this.#agent, signal: this.#closing.signal, timeout: silenceMs }
      const outgoing = this.#transport.request(url, options, incoming => {
        outgoing.setTimeout(silenceMs)
        const chunks: Buffer[] = []
        let leftBytes = Math.max(objectBytes, MAX_RESPONSE_BYTES)
        incoming.on('data', (chunk: Buffer) => {
          leftBytes -= chunk.length
          if (leftBytes >= 0) chunks.push(chunk)
          else incoming.destroy(new EnvError('EFBIG', 'the server sends far more than was asked for'))
        })
        incoming.on('error', reject)
        incoming.on('end', () => {
          resolve({ status: incoming.statusCode!, headers: incoming.headers, body: Buffer.concat(chunks) })
          // A server may refuse before it has read the body. The caller must get its memory back.
          if (!outgoing.writableFinished) outgoing.destroy()
        })
      })
      outgoing.on('error', reject)
      outgoing.on('timeout', () => outgoing.destroy(new EnvError('ETIMEDOUT', `the server sent nothing for ${silenceMs / 1000} s`)))
      sendBody(outgoing, body, silenceMs)
    })
  }
}

function sendBody(outgoing: http.ClientRequest, body: Uint8Array | undefined, silenceMs: number): void {
  if (body === undefined || body.length <= SENT_BYTES) return void outgoing.end(body)
  const beganMs = performance.now()
  const sendFrom = (at: number): void => {
    if (outgoing.destroyed) return
    if (at < body.length) return void outgoing.write(body.subarray(at, at + SENT_BYTES), () => sendFrom(at + SENT_BYTES))
    // The end of the body is still in the buffers of the system, where its progress cannot be seen.
    outgoing.setTimeout(silenceMs + Math.round(performance.now() - beganMs)).end()
  }
  sendFrom(0)
}

/** Buckets with Object Lock demand the MD5. Without TLS, the signature covers the body too. */
async function checksumsOf(body: Uint8Array | undefined, { isEncrypted }: { isEncrypted: boolean }): Promise<Record<string, string>> {
  if (body === undefined) return {}
  const md5 = createHash('md5')
  const sha256 = isEncrypted ? undefined : createHash('sha256')
  for (let at = 0; at < body.length; at += SLICE_BYTES) {
    if (at > 0) await nextTurn()
    const slice = body.subarray(at, at + SLICE_BYTES)
    md5.update(slice)
    sha256?.update(slice)
  }
  return {
    'content-length': String(body.length),
    'content-type': 'application/octet-stream',
    'content-md5': md5.digest('base64'),
    'x-amz-content-sha256': sha256?.digest('hex') ?? 'UNSIGNED-PAYLOAD',
  }
}

/** Explains why no whole response came. */
function failureOf(error: unknown): Refusal {
  const code = codeOf(error) ?? 'EIO'
  const message = messageOf(error)
  if (code === 'EFBIG') return { code: 'ENXIO', reason: message, isTransient: false }
  if (UNTRUSTED.test(code))
    return {
      code: 'EACCES',
      reason: `its certificate is not trusted (${message}). Set AWS_CA_BUNDLE to trust another CA`,
      isTransient: false,
    }
  if (/wrong version number|packet length too long/.test(message))
    return { code: 'ENXIO', reason: 'the server does not speak TLS. Begin AWS_ENDPOINT_URL with http://', isTransient: false }
  if (code.startsWith('HPE_'))
    return { code: 'ENXIO', reason: 'the server does not speak HTTP. Check AWS_ENDPOINT_URL', isTransient: false }
  return { code, reason: `no response from the server: ${message}`, isTransient: true }
}

/** Percent-encodes as the signature does. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, character => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
}
