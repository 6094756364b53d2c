// A bucket of S3, or a prefix in it, as a store of objects. It needs the permissions GetObject, PutObject, DeleteObject, ListBucket and
// AbortMultipartUpload.
//
// Facts about servers:
// - Some ignore `If-None-Match`, and some refuse it with 501, or with 400 and NotImplemented (Alibaba OSS). So `onlyIfAbsent` looks
//   first, and sends the header while it is accepted.
// - SeaweedFS lists the folder `a/` before the name `a-1`, unlike S3. No names of an archive differ in that way.
// - The parts of an upload whose process has died stay until a lifecycle rule of the bucket removes them.

import { shown } from '../../../util/quote.ts'
import { EnvError } from '../../env.ts'
import {
  type ByteRange,
  checkName,
  checkRange,
  chunksOf,
  isObjectName,
  type ListedObject,
  type ListOptions,
  MAX_PAGE_OBJECTS,
  noSuchObject,
  type ObjectBody,
  type ObjectPage,
  type ObjectStore,
  type PutOptions,
} from '../../objects.ts'
import { readSettings, type Variables } from './aws-settings.ts'
import { S3_LIMITS, S3Bucket, type S3Limits, type S3Request } from './s3-bucket.ts'
import { elementsOf, errorOf, escapeXml, isNotImplemented, textOf } from './s3-responses.ts'

/** Larger objects are sent in parts of this size, one at a time. S3 takes up to 10,000 parts of at least 5 MiB. */
export const PART_BYTES = 8 * 1024 * 1024
/** The same limit as Node has for reading a file. */
const MAX_READ_BYTES = 2 ** 31 - 1
const MAX_PREFIX_BYTES = 300

/** @throws EnvError EINVAL if the address or a setting is not valid */
export async function openS3(
  address: string,
  { variables, limits = S3_LIMITS }: { readonly variables: Variables; readonly limits?: S3Limits },
): Promise<ObjectStore> {
  const { bucket, prefix } = parseAddress(address)
  const plain = `s3://${bucket}/${prefix}`.slice(0, -1)
  return new S3Store(plain, prefix, new S3Bucket({ address: plain, bucket, settings: await readSettings(variables), variables, limits }))
}

/** @returns a prefix that is empty or ends with '/' */
function parseAddress(address: string): { readonly bucket: string; readonly prefix: string } {
  if (/^[^@]*:[^@]*:[^@]*@|\?/.test(address))
    throw new EnvError('EINVAL', 'an S3 address cannot contain credentials or options. Use AWS_ACCESS_KEY_ID and the other AWS_ variables')
  const [scheme, empty, bucket = '', ...rest] = address.split('/')
  const parts = rest.filter(part => part !== '')
  const prefix = parts.map(part => `${part}/`).join('')
  const invalid = (why: string): EnvError => new EnvError('EINVAL', `${shown(address)} is not like s3://bucket/prefix: ${why}`)
  if (scheme?.toLowerCase() !== 's3:' || empty !== '') throw invalid('it must begin with s3://')
  if (bucket.includes(':')) throw invalid('the server belongs in AWS_ENDPOINT_URL')
  if (!/^[a-z\d][\w.-]{0,254}$/i.test(bucket)) throw invalid('a bucket name may contain only letters, digits, dots and hyphens')
  // AWS reserves this suffix. Such buckets have other hosts, and do not list their objects in order.
  if (bucket.endsWith('--x-s3'))
    throw new EnvError('EINVAL', `${bucket} is a directory bucket, which Ottla does not support. Use a general purpose bucket`)
  if (parts.some(part => /^\.\.?$|[\p{Cc}\p{Cs}]/u.test(part))) throw invalid('the prefix has ".", ".." or a control character')
  if (Buffer.byteLength(prefix) > MAX_PREFIX_BYTES) throw invalid(`the prefix has more than ${MAX_PREFIX_BYTES} bytes`)
  return { bucket, prefix }
}

class S3Store implements ObjectStore {
  readonly address: string
  readonly #prefix: string
  readonly #bucket: S3Bucket
  #acceptsConditions = true

  constructor(address: string, prefix: string, bucket: S3Bucket) {
    this.address = address
    this.#prefix = prefix
    this.#bucket = bucket
  }

  async put(name: string, body: ObjectBody, { onlyIfAbsent = false }: PutOptions = {}): Promise<boolean> {
    checkName(name)
    if (onlyIfAbsent && (await this.#read(name, { position: 0, length: 0 })) !== undefined) return false
    const target = { doing: `write ${name}`, key: this.#prefix + name }
    const parts: string[] = []
    let uploadId: string | undefined
    let isStored = false
    try {
      for await (const { bytes, isLast } of partsOf(body)) {
        if (isLast && uploadId === undefined) return await this.#finish({ ...target, method: 'PUT', body: bytes }, onlyIfAbsent)
        uploadId ??= await this.#beginUpload(target)
        const partNumber = String(parts.length + 1)
        const { headers } = await this.#bucket.send({ ...target, method: 'PUT', query: { partNumber, uploadId }, body: bytes })
        parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${escapeXml(String(headers['etag']))}</ETag></Part>`)
      }
      const list = Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`)
      isStored = await this.#finish({ ...target, method: 'POST', query: { uploadId }, body: list }, onlyIfAbsent)
      return isStored
    } finally {
      // The caller needs the first error, not that of the abort.
      if (uploadId !== undefined && !isStored) await this.#bucket.send({ ...target, method: 'DELETE', query: { uploadId } }).catch(() => {})
    }
  }

  async get(name: string, range?: ByteRange): Promise<Buffer> {
    checkName(name)
    checkRange(range)
    const bytes = await this.#read(name, range)
    if (bytes === undefined) throw noSuchObject(this.address, name)
    return bytes
  }

  async list({ prefix, after, limit = MAX_PAGE_OBJECTS }: ListOptions): Promise<ObjectPage> {
    const doing = 'list objects'
    const query = { 'list-type': '2', 'max-keys': String(limit), prefix: this.#prefix + prefix }
    let from: S3Request['query'] = { 'start-after': after === undefined || after === '' ? undefined : this.#prefix + after }
    for (;;) {
      const xml = (await this.#bucket.send({ method: 'GET', doing, query: { ...query, ...from } })).body.toString()
      if (!xml.includes('<ListBucketResult')) throw this.#notS3(doing)
      const objects = elementsOf(xml, 'Contents')
        .map(
          (entry): ListedObject => ({
            name: textOf(entry, 'Key')?.slice(this.#prefix.length) ?? '',
            sizeBytes: Number(textOf(entry, 'Size')),
          }),
        )
        .filter(({ name }) => isObjectName(name) && name > (after ?? ''))
      const hasMore = textOf(xml, 'IsTruncated') === 'true'
      if (objects.length > 0 || !hasMore) return { objects, hasMore }
      // The page was empty, or had only the files of others.
      const token = textOf(xml, 'NextContinuationToken')
      if (token === undefined || token === from['continuation-token']) throw this.#notS3(doing)
      from = { 'continuation-token': token }
    }
  }

  async delete(name: string): Promise<void> {
    checkName(name)
    const key = this.#prefix + name
    await this.#bucket.send({ method: 'DELETE', doing: `delete ${name}`, key, expects: response => errorOf(response) === 'NoSuchKey' })
  }

  async close(): Promise<void> {
    this.#bucket.close()
  }

  /** Undefined if the object does not exist. */
  async #read(name: string, range: ByteRange | undefined): Promise<Buffer | undefined> {
    // HTTP has no empty range.
    const headers = range === undefined ? {} : { range: `bytes=${range.position}-${range.position + Math.max(1, range.length) - 1}` }
    const { status, body } = await this.#bucket.send({
      method: 'GET',
      doing: `read ${name}`,
      key: this.#prefix + name,
      headers,
      objectBytes: Math.min(range?.length ?? MAX_READ_BYTES, MAX_READ_BYTES),
      expects: response => response.status === 416 || (response.status === 404 && errorOf(response) === 'NoSuchKey'),
    })
    if (status === 404) return undefined
    if (status === 416) return Buffer.alloc(0)
    if (range === undefined) return body
    // With 200, the server has sent the whole object.
    const start = status === 206 ? 0 : range.position
    return body.subarray(start, start + range.length)
  }

  async #beginUpload(target: Pick<S3Request, 'doing' | 'key'>): Promise<string> {
    const { body } = await this.#bucket.send({ ...target, method: 'POST', query: { uploads: '' }, body: Buffer.alloc(0) })
    const uploadId = textOf(body.toString(), 'UploadId')
    if (uploadId === undefined) throw this.#notS3(target.doing)
    return uploadId
  }

  /** Sends the request that makes the object visible. @returns false if the name was taken */
  async #finish(request: S3Request, onlyIfAbsent: boolean): Promise<boolean> {
    const condition: Partial<S3Request> = {
      headers: { 'if-none-match': '*' },
      expects: response => response.status === 412 || isNotImplemented(response),
    }
    const response = await this.#bucket.send(onlyIfAbsent && this.#acceptsConditions ? { ...request, ...condition } : request)
    const { status, headers, body } = response
    if (status === 412) return false
    if (isNotImplemented(response)) {
      this.#acceptsConditions = false
      return this.#finish(request, onlyIfAbsent)
    }
    // Some web servers answer every request with 200. A backup must not seem to be stored there.
    if (headers['etag'] === undefined && !body.includes('<ETag>')) throw this.#notS3(request.doing)
    return true
  }

  #notS3(doing: string): EnvError {
    return this.#bucket.error({ doing }, { code: 'ENXIO', reason: 'the server does not respond as S3 does. Check AWS_ENDPOINT_URL' })
  }
}

/** Cuts a body into parts of `PART_BYTES`. Only the last is shorter. A part is valid until the next one is requested. */
async function* partsOf(body: ObjectBody): AsyncGenerator<{ readonly bytes: Uint8Array; readonly isLast: boolean }> {
  if (ArrayBuffer.isView(body) && body.length <= PART_BYTES) return yield { bytes: body, isLast: true }
  // The system gives a page of memory only when it is first written, so a short body costs little.
  const part = Buffer.allocUnsafeSlow(PART_BYTES)
  let filled = 0
  for await (const chunk of chunksOf(body)) {
    for (let at = 0; at < chunk.length;) {
      if (filled === PART_BYTES) {
        yield { bytes: part, isLast: false }
        filled = 0
      }
      const piece = chunk.subarray(at, at + PART_BYTES - filled)
      part.set(piece, filled)
      filled += piece.length
      at += piece.length
    }
  }
  yield { bytes: part.subarray(0, filled), isLast: true }
}
