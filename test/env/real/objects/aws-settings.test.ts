// No test here sends a request.
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readCredentials } from '../../../../src/env/real/objects/aws-credentials.ts'
import { bucketUrl, readSettings } from '../../../../src/env/real/objects/aws-settings.ts'

/** @returns the variables of a user who has these files in ~/.aws */
async function userWith(files: Record<string, string | Buffer>): Promise<{ HOME: string }> {
  const HOME = await mkdtemp(join(tmpdir(), 'ottla-aws-'))
  onTestFinished(() => rm(HOME, { recursive: true, force: true }))
  await mkdir(join(HOME, '.aws'))
  for (const [name, content] of Object.entries(files)) await writeFile(join(HOME, '.aws', name), content)
  return { HOME }
}

const CREDENTIALS = `[default]
aws_access_key_id = first
aws_secret_access_key = a#b;c=
; a comment
[ shop ]  # another one
  AWS_ACCESS_KEY_ID=second
  aws_secret_access_key=secret
  aws_session_token=token
`

test.each([
  ['UTF-8', Buffer.from(CREDENTIALS)],
  ['UTF-8 with a mark and CRLF', Buffer.from(`\ufeff${CREDENTIALS.replaceAll('\n', '\r\n')}`)],
  ['UTF-16', Buffer.from(`\ufeff${CREDENTIALS}`, 'utf16le')],
])('profiles are read from a file in %s', async (_encoding, credentials) => {
  const user = await userWith({ credentials })
  expect(await readCredentials(user)).toMatchObject({ accessKeyId: 'first', secretAccessKey: 'a#b;c=' })
  expect(await readCredentials({ ...user, AWS_PROFILE: 'shop' })).toMatchObject({ accessKeyId: 'second', sessionToken: 'token' })
})

test('variables count before files', async () => {
  const user = await userWith({ credentials: CREDENTIALS, config: '[default]\nregion = eu-west-1\nendpoint_url = http://file.test' })
  const variables = {
    ...user,
    AWS_ACCESS_KEY_ID: 'id\r',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_REGION: 'auto',
    AWS_ENDPOINT_URL: 'http://all.test',
  }
  expect(await readCredentials(variables)).toMatchObject({ accessKeyId: 'id' })
  expect(await readSettings(user)).toMatchObject({ region: 'eu-west-1', endpoint: { host: 'file.test' } })
  expect(await readSettings(variables)).toMatchObject({ region: 'auto', endpoint: { host: 'all.test' } })
  expect(await readSettings({ ...variables, AWS_ENDPOINT_URL_S3: 'http://s3.test' })).toMatchObject({ endpoint: { host: 's3.test' } })
})

test('nested keys and the section of services are read', async () => {
  const config =
    '[profile shop]\ns3 =\n  addressing_style = virtual\nservices = own\n[services own]\ns3 =\n  endpoint_url = https://s3.test/\n'
  expect(bucketUrl(await readSettings({ ...(await userWith({ config })), AWS_PROFILE: 'shop' }), 'b')).toBe('https://b.s3.test')
})

test.each([
  [{}, 'shop', 'https://shop.s3.us-east-1.amazonaws.com'],
  [{}, 'my.shop', 'https://s3.us-east-1.amazonaws.com/my.shop'],
  [{ AWS_REGION: 'cn-north-1', AWS_S3_FORCE_PATH_STYLE: 'True' }, 'shop', 'https://s3.cn-north-1.amazonaws.com.cn/shop'],
  [{ AWS_REGION: 'eusc-de-east-1' }, 'shop', 'https://shop.s3.eusc-de-east-1.amazonaws.eu'],
  [{ AWS_REGION: 'us-isob-east-1' }, 'shop', 'https://shop.s3.us-isob-east-1.sc2s.sgov.gov'],
  [{ AWS_REGION: 'us-gov-west-1', AWS_USE_FIPS_ENDPOINT: 'true' }, 'shop', 'https://shop.s3-fips.us-gov-west-1.amazonaws.com'],
  [{ AWS_REGION: 'aws-global', AWS_USE_FIPS_ENDPOINT: 'false' }, 'shop', 'https://shop.s3.us-east-1.amazonaws.com'],
  [{ AWS_USE_DUALSTACK_ENDPOINT: 'True' }, 'shop', 'https://shop.s3.dualstack.us-east-1.amazonaws.com'],
  [{ AWS_ENDPOINT_URL: 'http://s3.test', AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' }, 'shop', 'https://shop.s3.us-east-1.amazonaws.com'],
  [{ AWS_ENDPOINT_URL: 'http://s3.test', AWS_USE_FIPS_ENDPOINT: 'true' }, 'shop', 'http://s3.test/shop'],
  [{ AWS_ENDPOINT_URL: 'http://s3.test:9000/base/' }, 'shop', 'http://s3.test:9000/base/shop'],
  [{ AWS_ENDPOINT_URL: 'http://s3.test:9000', AWS_S3_FORCE_PATH_STYLE: 'false' }, 'shop', 'http://shop.s3.test:9000'],
  [{ AWS_ENDPOINT_URL: 'http://[::1]:9000', AWS_S3_FORCE_PATH_STYLE: 'false' }, 'shop', 'http://[::1]:9000/shop'],
])('with %j, the bucket %s is at %s', async (variables, bucket, url) => {
  expect(bucketUrl(await readSettings({ ...(await userWith({})), ...variables }), bucket)).toBe(url)
})

test.each([
  [{ AWS_ENDPOINT_URL: 'localhost:9000' }, 'must be a URL'],
  [{ AWS_ENDPOINT_URL: 'http://id:hidden@localhost' }, /^(?!.*hidden).*without a user/],
  [{ AWS_REGION: 'other.test/' }, 'is not a region'],
  [{ AWS_REGION: 'cn-north-1', AWS_USE_FIPS_ENDPOINT: 'true' }, 'has no FIPS endpoint'],
  [{ AWS_CA_BUNDLE: 'no-such.pem' }, 'no-such.pem does not exist'],
])('the settings %j are refused', async (variables, cause) => {
  await expect(readSettings({ ...(await userWith({})), ...variables })).rejects.toThrow(cause)
})

test.each([
  [{}, '', /no credentials for S3: .* the profile 'default' in .* does not exist/],
  [{ AWS_ACCESS_KEY_ID: 'id' }, '', 'the secret access key is missing in the variables'],
  [{}, '[default]\nregion = auto', 'has no keys'],
  [{}, '[default]\ncredential_process = echo hidden', /^(?!.*hidden).*did not print JSON/],
  [{}, '[default]\ncredential_process = exit 3', 'exited with 3'],
])('missing credentials are explained: %j, %j', async (variables, config, cause) => {
  await expect(readCredentials({ ...(await userWith({ config })), ...variables })).rejects.toThrow(cause)
})

test('a credential_process gives credentials that expire', async () => {
  const printed = JSON.stringify({ Version: 1, AccessKeyId: 'id', SecretAccessKey: 'secret', Expiration: '2030-01-01T00:00:00Z' })
  const user = await userWith({ config: `[default]\ncredential_process = echo '${printed}'` })
  expect(await readCredentials(user)).toMatchObject({ accessKeyId: 'id', expiresAt: Date.UTC(2030, 0) })
})

test('the profile chooses the variant of the host name', async () => {
  const user = await userWith({ config: '[default]\nuse_fips_endpoint = true\ns3 =\n  use_dualstack_endpoint = true\n' })
  expect(bucketUrl(await readSettings(user), 'b')).toBe('https://b.s3-fips.dualstack.us-east-1.amazonaws.com')
})

const notInstalled = (): never => {
  throw Object.assign(new Error('no such module'), { code: 'MODULE_NOT_FOUND' })
}

test.each([
  [{}, '[default]\nrole_arn = arn', /the role of the profile 'default' needs the package @aws-sdk\/credential-providers, which is not/],
  [{ AWS_WEB_IDENTITY_TOKEN_FILE: 'token' }, '', 'the role of AWS_WEB_IDENTITY_TOKEN_FILE needs the package'],
  [{ AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: '/role' }, '', 'the container role needs the package'],
  [{}, '[default]\ncredential_source = Ec2InstanceMetadata', 'the instance role needs the package'],
  [{ AWS_EC2_METADATA_DISABLED: 'true' }, '[default]\ncredential_source = Ec2InstanceMetadata', 'AWS_EC2_METADATA_DISABLED forbids'],
  [{}, '[default]\nregion = auto', 'no credentials for S3'],
])('the package of AWS is loaded only for a role that is named: %j, %j', async (variables, config, cause) => {
  const user = await userWith({ config })
  await expect(readCredentials({ ...user, ...variables }, { loadProviders: notInstalled })).rejects.toThrow(cause)
})

test('keys count before the role of a pod', async () => {
  const variables = { ...(await userWith({ credentials: CREDENTIALS })), AWS_WEB_IDENTITY_TOKEN_FILE: 'token' }
  expect(await readCredentials(variables, { loadProviders: notInstalled })).toMatchObject({ accessKeyId: 'first' })
})
