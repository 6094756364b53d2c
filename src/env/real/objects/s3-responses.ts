// Reads the responses of S3: the few elements of XML that we need, and what a refusal means for the user.

import { plainText } from '../../../util/quote.ts'

export interface S3Response {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: Buffer
}

export interface Refusal {
  /** The code for `EnvError`. */
  readonly code: string
  readonly reason: string
  /** True if the same request may succeed soon. */
  readonly isTransient: boolean
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

/** The contents of all elements with this name, as XML. S3 nests no element in one of the same name. */
export function elementsOf(xml: string, name: string): string[] {
  return xml
    .split(`<${name}>`)
    .slice(1)
    .map(rest => rest.split(`</${name}>`, 1)[0]!)
}

/** The text of the first element with this name. */
export function textOf(xml: string, name: string): string | undefined {
  return elementsOf(xml, name)[0]?.replace(/&(?:([a-z]+)|#(\d{1,6})|#x([\da-fA-F]{1,5}));/g, (entity, word, decimal, hex) =>
    word === undefined ? String.fromCodePoint(Number(decimal ?? `0x${hex}`)) : Object.hasOwn(ENTITIES, word) ? ENTITIES[word]! : entity,
  )
}

export function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
}

/** The name of the error, such as NoSuchKey. Undefined if the body is no error of S3. */
export function errorOf({ body }: S3Response): string | undefined {
  return textOf(body.toString(), 'Code')
}

export function isNotImplemented(response: S3Response): boolean {
  return response.status === 501 || (response.status >= 400 && errorOf(response) === 'NotImplemented')
}

const TRANSIENT: ReadonlySet<string | undefined> = new Set([
  'BadDigest',
  'ConditionalRequestConflict',
  'IncompleteBody',
  'InternalError',
  'KMS.ThrottlingException',
  'OperationAborted',
  'RequestTimeout',
  'SlowDown',
])

/** Refusals that other credentials would not end, by the error's name and message. */
const OTHER_CAUSES: readonly (readonly [pattern: RegExp, cause: string])[] = [
  [/^KMS|\bkms:|\bKMS key/, 'the KMS key of the bucket cannot be used. It must be enabled, and allow kms:GenerateDataKey and kms:Decrypt'],
  [/object lock|ObjectLocked|WORM/i, "Object Lock protects the object. Turn off the bucket's default retention"],
  [/^(AllAccessDisabled|AccountProblem|NotSignedUp):|cap exceeded/, 'the provider has blocked the account or the bucket'],
]

/** @param credentials  where the credentials were found */
export function refusalOf(
  response: S3Response,
  { bucket, credentials, isListing }: { readonly bucket: string; readonly credentials: string; readonly isListing: boolean },
): Refusal {
  const { status, body, headers } = response
  const error = errorOf(response)
  const lasting = (code: string, reason: string): Refusal => ({ code, reason, isTransient: false })
  switch (error) {
    case 'NoSuchBucket':
      return lasting('ENXIO', `the bucket ${bucket} does not exist. Create it first`)
    case 'InvalidObjectState':
      return lasting(
        'EACCES',
        'the object is in cold storage, such as Glacier. Restore it there, and remove the lifecycle rule that moves objects to that class',
      )
    case 'InvalidAccessKeyId':
      return lasting('EACCES', `the server does not know the access key id from ${credentials}`)
    case 'SignatureDoesNotMatch':
      return lasting('EACCES', `the signature was refused. Check the secret access key from ${credentials}`)
    case 'ExpiredToken':
    case 'InvalidToken':
    case 'TokenRefreshRequired':
      return lasting('EACCES', `the session token from ${credentials} has expired or is not valid`)
    case 'RequestTimeTooSkewed':
      return lasting('EACCES', `the clock of this machine is too far from the server's, which says ${plainText(String(headers['date']))}`)
  }
  const message = textOf(body.toString(), 'Message')
  const said = plainText(`HTTP ${status}${error === undefined ? '' : ` ${error}`}${message === undefined ? '' : `: ${message}`}`)
  if (isListing && error === 'NoSuchKey')
    return lasting('ENXIO', `the server treats ${bucket} as an object name. AWS_ENDPOINT_URL must name the server without the bucket`)
  if (status === 507 || /Quota|StorageFull/.test(error ?? '') || /storage cap exceeded/i.test(message ?? ''))
    return lasting('ENOSPC', `the store is full (${said})`)
  if (TRANSIENT.has(error) || status === 408 || status === 429 || (status >= 500 && status !== 501))
    return { code: 'EIO', reason: `the server responded with ${said}`, isTransient: true }
  const [, cause] = OTHER_CAUSES.find(([pattern]) => pattern.test(`${error}: ${message}`)) ?? []
  if (cause !== undefined) return lasting('EACCES', `${cause} (${said})`)
  if (status === 401 || status === 403) {
    const who = error === undefined ? 'a proxy refuses the request, or the credentials' : 'the credentials'
    return lasting('EACCES', `${who} from ${credentials} do not allow it (${said})`)
  }
  if (error === 'AuthorizationHeaderMalformed' || error === 'PermanentRedirect')
    return lasting('EIO', `the server responded with ${said}. Check AWS_REGION and AWS_ENDPOINT_URL`)
  if (error === undefined) return lasting('ENXIO', `the server responded with ${said}, and not as S3 does. Check AWS_ENDPOINT_URL`)
  return lasting('EIO', `the server responded with ${said}`)
}
