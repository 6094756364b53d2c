// The client for S3 against scripted responses. s3-servers.test.ts runs it against real servers.
import { once } from 'node:events'
import { ClientRequest, createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { S3Limits } from '../../../../src/env/real/objects/s3-bucket.ts'
import { openS3, PART_BYTES } from '../../../../src/env/real/objects/s3-store.ts'
import { codeOf } from '../../contract/subject.ts'
import { variablesFor } from './s3-servers.ts'

type Reply = (response: ServerResponse) => void

const BYTES = Buffer.from('0123456789')
const ok =
  (body: string | Buffer = ''): Reply =>
  response =>
    response.writeHead(200, { etag: '"tag"' }).end(body)
const refusal =
  (status: number, code: string, headers = {}): Reply =>
  response =>
    response.writeHead(status, headers).end(`<Error><Code>${code}</Code><Message>No&#10;way</Message></Error>`)
const absent = refusal(404, 'NoSuchKey')
const uploadBegins = ok('<InitiateMultipartUploadResult><UploadId>u+1</UploadId></InitiateMultipartUploadResult>')

/** A server gives the replies in order, and repeats the last one. */
async function scripted(replies: Reply[], limits: Partial<S3Limits> = {}) {
  const requests: IncomingMessage[] = []
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const reply = replies[requests.push(request) - 1] ?? replies.at(-1)!
    buffer(request).then(
      () => reply(response),
      () => {},
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const variables = variablesFor((server.address() as AddressInfo).port)
  const store = await openS3('s3://bucket/shop/', { variables, limits: { silenceMs: 60_000, attempts: 3, firstPauseMs: 1, ...limits } })
  onTestFinished(async () => {
    await store.close()
    server.close().closeAllConnections()
  })
  return { store, requests, variables, lines: () => requests.map(({ method, url }) => `${method} ${url}`) }
}

test.each([
  [404, 'NoSuchBucket', 'ENXIO', 'the bucket bucket does not exist'],
  [403, 'InvalidAccessKeyId', 'EACCES', 'does not know the access key id from the variables AWS_ACCESS_KEY_ID'],
  [403, 'SignatureDoesNotMatch', 'EACCES', 'Check the secret access key'],
  [400, 'ExpiredToken', 'EACCES', 'has expired'],
  [403, 'RequestTimeTooSkewed', 'EACCES', 'the clock of this machine'],
  [403, 'AccessDenied', 'EACCES', 'do not allow it (HTTP 403 AccessDenied: No\\nway)'],
  [403, 'QuotaExceeded', 'ENOSPC', 'the store is full'],
  [507, 'XMinioStorageFull', 'ENOSPC', 'the store is full'],
])('%i %s is not tried again, and its message names the cause and no secret', async (status, error, code, cause) => {
  const { store, requests } = await scripted([refusal(status, error)])
  const failure = await store.put('a', BYTES).catch(thrown => thrown)
  expect(failure).toMatchObject({ code, message: expect.stringContaining(cause) })
  expect(failure.message).toMatch(/^cannot write a in s3:\/\/bucket\/shop at http:\/\/127\.0\.0\.1:\d+: (?!.*test-secret)/)
  expect(requests.length).toBe(1)
})

test.each<[string, Reply]>([
  ['SlowDown', refusal(503, 'SlowDown')],
  ['a closed connection', response => response.destroy()],
  ['half a response', response => response.writeHead(200, { 'content-length': 10 }).write('01234', () => response.destroy())],
])('a request is sent again after %s', async (_what, failure) => {
  const { store } = await scripted([failure, failure, ok(BYTES)])
  expect(await store.get('a')).toEqual(BYTES)
})

test.each([
  [403, 'InvalidObjectState', 'Not valid for the storage class', 'cold storage'],
  [403, 'AccessDenied', 'User: x is not authorized to perform: kms:Decrypt on resource: y', 'the KMS key'],
  [400, 'KMS.DisabledException', 'The key is disabled', 'the KMS key'],
  [403, 'AccessDenied', 'Access Denied because object protected by object lock.', 'Object Lock'],
  [403, 'AccessDenied', 'Cannot upload files, storage cap exceeded.', 'the store is full'],
  [403, 'AllAccessDisabled', 'All access has been disabled', 'blocked the account'],
  [400, 'AuthorizationHeaderMalformed', 'The region is wrong', 'AWS_REGION'],
])('%i %s "%s" is not blamed on the credentials', async (status, error, text, cause) => {
  const { store } = await scripted([
    response => response.writeHead(status).end(`<Error><Code>${error}</Code><Message>${text}</Message></Error>`),
  ])
  await expect(store.get('a')).rejects.toThrow(new RegExp(`^(?!.*credentials).*${cause}`))
})

test('an endpoint that ends with the bucket is shown, and named as the cause', async () => {
  const { variables } = await scripted([absent])
  const store = await openS3('s3://bucket', {
    variables: { ...variables, AWS_ENDPOINT_URL_S3: `${variables['AWS_ENDPOINT_URL_S3']}/bucket` },
  })
  await expect(store.list({ prefix: '' })).rejects.toThrow(/:\d+\/bucket: .*AWS_ENDPOINT_URL must name the server without the bucket/)
  await store.close()
})

// A slow line cannot be played without real time. Each slice that the system takes restarts the limit of silence.
test('a large body is written in slices, each when the one before has left', async () => {
  const { store } = await scripted([ok()])
  const { write } = ClientRequest.prototype
  const waitingBytes: number[] = []
  const spy = vi.spyOn(ClientRequest.prototype, 'write').mockImplementation(function (this: ClientRequest, ...args) {
    waitingBytes.push(this.writableLength + args[0].length)
    return write.apply(this, args)
  })
  await store.put('a', Buffer.alloc(PART_BYTES)).finally(() => spy.mockRestore())
  expect([waitingBytes.length, Math.max(...waitingBytes)]).toEqual([128, 64 * 1024])
})

test('an upload that the server stops reading fails', async () => {
  const server = createServer(() => {})
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const variables = variablesFor((server.address() as AddressInfo).port)
  const store = await openS3('s3://bucket', { variables, limits: { silenceMs: 20, attempts: 1, firstPauseMs: 1 } })
  expect(await codeOf(store.put('a', Buffer.alloc(PART_BYTES)))).toBe('ETIMEDOUT')
  server.close().closeAllConnections()
})

test('the attempts have an end', async () => {
  const { store, requests } = await scripted([refusal(500, 'InternalError')])
  expect([await codeOf(store.get('a')), requests.length]).toEqual(['EIO', 3])
})

test('a silent server fails the request', async () => {
  const { store } = await scripted([() => {}], { silenceMs: 20, attempts: 1 })
  expect(await codeOf(store.get('a'))).toBe('ETIMEDOUT')
})

test('closing ends a request that is under way', async () => {
  const { store } = await scripted([() => void store.close()])
  expect(await codeOf(store.get('a'))).toBe('ECANCELED')
})

test('the region that the server names is used from then on', async () => {
  const { store, requests } = await scripted([refusal(301, 'PermanentRedirect', { 'x-amz-bucket-region': 'eu-west-1' }), ok()])
  await store.get('a')
  await store.get('a')
  expect(requests.map(({ headers }) => headers.authorization!.split('/')[2])).toEqual(['us-east-1', 'eu-west-1', 'eu-west-1'])
})

test('refused credentials are read again', async () => {
  const { store, requests, variables } = await scripted([refusal(400, 'ExpiredToken'), ok()])
  await codeOf(store.get('a'))
  variables['AWS_SESSION_TOKEN'] = 'renewed'
  await store.get('a')
  expect(requests.map(({ headers }) => headers['x-amz-security-token'])).toEqual([undefined, 'renewed'])
})

test('a web server is not taken for a store', async () => {
  const { store } = await scripted([
    response => response.end('<html>'),
    response => response.end('<html>'),
    response => response.writeHead(404).end(),
  ])
  expect([await codeOf(store.put('a', BYTES)), await codeOf(store.list({ prefix: '' })), await codeOf(store.get('a'))]).toEqual(
    Array(3).fill('ENXIO'),
  )
})

test('a range is cut from the whole object if the server ignores it', async () => {
  const { store } = await scripted([ok(BYTES)])
  expect(String(await store.get('a', { position: 3, length: 2 }))).toBe('34')
})

test('a response is not read far beyond the range', async () => {
  const { store, requests } = await scripted([ok(Buffer.alloc(17 * 1024 * 1024))])
  expect([await codeOf(store.get('a', { position: 3, length: 2 })), requests.length]).toEqual(['ENXIO', 1])
})

test('a name that was taken after the look is not overwritten', async () => {
  const { store, requests } = await scripted([absent, refusal(412, 'PreconditionFailed')])
  expect([await store.put('a', BYTES, { onlyIfAbsent: true }), requests[1]!.headers['if-none-match']]).toEqual([false, '*'])
})

test.each([501, 400])('a server that refuses If-None-Match with %i gets it only once', async status => {
  const { store, requests } = await scripted([absent, refusal(status, 'NotImplemented'), ok(), absent, ok()])
  for (const name of ['a', 'b']) expect(await store.put(name, BYTES, { onlyIfAbsent: true })).toBe(true)
  expect(requests.filter(({ method }) => method === 'PUT').map(({ headers }) => headers['if-none-match'])).toEqual([
    '*',
    undefined,
    undefined,
  ])
})

test('an upload whose end fails behind the status 200 is an error, and is aborted', async () => {
  const { store, lines } = await scripted([uploadBegins, ok(), ok(), refusal(200, 'InvalidPart'), ok()])
  await expect(store.put('a', Buffer.alloc(PART_BYTES + 1))).rejects.toThrow('InvalidPart')
  expect(lines()).toEqual([
    'POST /bucket/shop/a?uploads=',
    'PUT /bucket/shop/a?partNumber=1&uploadId=u%2B1',
    'PUT /bucket/shop/a?partNumber=2&uploadId=u%2B1',
    'POST /bucket/shop/a?uploadId=u%2B1',
    'DELETE /bucket/shop/a?uploadId=u%2B1',
  ])
})

test('a page with only the files of others does not end a listing', async () => {
  const page = (key: string, rest: string) =>
    ok(`<ListBucketResult><Contents><Key>${key}</Key><Size>3</Size></Contents>${rest}</ListBucketResult>`)
  const more = '<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>'
  const { store, lines } = await scripted([page('shop/', more), page('shop/a', '')])
  expect(await store.list({ prefix: '' })).toEqual({ objects: [{ name: 'a', sizeBytes: 3 }], hasMore: false })
  expect(lines()[1]).toContain('continuation-token=t')
})

test.each([
  ['s3://', 'a bucket name may contain only'],
  ['s3://localhost:9000/bucket', 'AWS_ENDPOINT_URL'],
  ['s3://shop--usw2-az1--x-s3/backup', 'Use a general purpose bucket'],
  ['s3://bucket/a/../b', '".."'],
  ['s3://id:hid/den@bucket', /^(?!.*hid).*cannot contain credentials/],
])('the address %s is refused', async (address, cause) => {
  await expect(openS3(address, { variables: {} })).rejects.toThrow(cause)
})
