// Finds credentials for S3 where the tools of AWS keep them: in variables, in the profile, and last the role that variables name.
//
// Where we differ from those tools:
// - Roles need the package of AWS's credential providers, which the user installs.
// - Only the provider that a variable or the profile names is used. So the metadata service of an instance is never asked by default.
// - The profile counts before AWS_WEB_IDENTITY_TOKEN_FILE.

import { exec } from 'node:child_process'
import { createRequire } from 'node:module'
import { promisify } from 'node:util'
import { plainMessage, shown } from '../../../util/quote.ts'
import { decodeText } from '../../../util/saved-text.ts'
import { EnvError } from '../../env.ts'
import { codeOf, messageOf } from '../errors.ts'
import { type Profile, readProfile, readSettings, type Variables, variable } from './aws-settings.ts'

export interface AwsCredentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  /** Where they were found, for messages. */
  readonly source: string
  /** Milliseconds since 1970. Only fetched credentials have it. */
  readonly expiresAt?: number | undefined
  /** They come from a program or a service, so reading them again is costly. */
  readonly isFetched?: true
}

/** The part of the package that is used. */
export type Providers = Record<
  'fromIni' | 'fromTokenFile' | 'fromHttp' | 'fromInstanceMetadata',
  (options: object) => () => Promise<Identity>
>
type Identity = Pick<AwsCredentials, 'accessKeyId' | 'secretAccessKey' | 'sessionToken'> & { readonly expiration?: Date }

interface Role {
  readonly provider: keyof Providers
  readonly source: string
  readonly options?: object
}

export interface CredentialOptions {
  /** Ends a credential_process. */
  readonly signal?: AbortSignal
  readonly loadProviders?: () => Providers
}

const PROVIDERS = '@aws-sdk/credential-providers'
const FETCH_TIMEOUT_MS = 60_000
const QUIET = { debug() {}, info() {}, warn() {}, error() {} }

/** @throws EnvError EACCES if there are none; EINVAL if a file cannot be read */
export async function readCredentials(variables: Variables, o: CredentialOptions = {}): Promise<AwsCredentials> {
  const fromVariables = credentialsOf('the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY', {
    id: variable(variables, 'AWS_ACCESS_KEY_ID'),
    secret: variable(variables, 'AWS_SECRET_ACCESS_KEY'),
    token: variable(variables, 'AWS_SESSION_TOKEN'),
  })
  if (fromVariables !== undefined) return fromVariables
  const profile = await readProfile(variables)
  const { name, keys, exists } = profile
  const source = `the profile ${shown(name)} in ${profile.credentialsFile} and ${profile.configFile}`
  const fromFile = credentialsOf(source, {
    id: keys.get('aws_access_key_id'),
    secret: keys.get('aws_secret_access_key'),
    token: keys.get('aws_session_token'),
  })
  const isRole = ['role_arn', 'sso_session', 'sso_start_url'].some(key => keys.has(key))
  if (!isRole && fromFile !== undefined) return fromFile
  const command = keys.get('credential_process')
  if (!isRole && command !== undefined) return runProcess(command, `the credential_process of the profile ${shown(name)}`, o.signal)
  const role = isRole ? roleOfProfile(profile) : roleOfMachine(variables, profile)
  if (role === undefined)
    throw new EnvError(
      'EACCES',
      `no credentials for S3: AWS_ACCESS_KEY_ID is not set, and ${source} ${exists ? 'has no keys' : 'does not exist'}. ` +
        'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE. ' +
        'To use the instance role, give the profile credential_source = Ec2InstanceMetadata',
    )
  const asksInstance = role.provider === 'fromInstanceMetadata' || (isRole && namesInstance(profile))
  if (asksInstance && variable(variables, 'AWS_EC2_METADATA_DISABLED')?.toLowerCase() === 'true')
    throw new EnvError('EACCES', `${source} asks for the instance role, but AWS_EC2_METADATA_DISABLED forbids that`)
  return fetchRole(role, { region: (await readSettings(variables)).region, load: o.loadProviders ?? loadProviders })
}

function roleOfProfile({ name, credentialsFile, configFile }: Profile): Role {
  const options = { profile: name, filepath: credentialsFile, configFilepath: configFile, ignoreCache: true }
  return { provider: 'fromIni', source: `the role of the profile ${shown(name)}`, options }
}

function roleOfMachine(variables: Variables, profile: Profile): Role | undefined {
  if (variable(variables, 'AWS_WEB_IDENTITY_TOKEN_FILE') !== undefined)
    return { provider: 'fromTokenFile', source: 'the role of AWS_WEB_IDENTITY_TOKEN_FILE' }
  if (variable(variables, 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI', 'AWS_CONTAINER_CREDENTIALS_FULL_URI') !== undefined)
    return { provider: 'fromHttp', source: 'the container role' }
  return namesInstance(profile) ? { provider: 'fromInstanceMetadata', source: 'the instance role' } : undefined
}

function namesInstance({ keys }: Profile): boolean {
  return keys.get('credential_source') === 'Ec2InstanceMetadata'
}

async function fetchRole(
  role: Role,
  { region, load }: { readonly region: string; readonly load: () => Providers },
): Promise<AwsCredentials> {
  const { source } = role
  const providers = providersFor(source, load)
  const requestHandler = { connectionTimeout: FETCH_TIMEOUT_MS, socketTimeout: FETCH_TIMEOUT_MS }
  let identity: Identity
  try {
    identity = await providers[role.provider]({ ...role.options, logger: QUIET, clientConfig: { region, requestHandler } })()
  } catch (error) {
    throw new EnvError('EACCES', `${source} gave no credentials: ${plainMessage(messageOf(error))}`)
  }
  const found = credentialsOf(source, { id: identity.accessKeyId ?? null, secret: identity.secretAccessKey, token: identity.sessionToken })!
  return { ...found, expiresAt: identity.expiration?.getTime(), isFetched: true }
}

function providersFor(source: string, load: () => Providers): Providers {
  try {
    return load()
  } catch (error) {
    const cause = codeOf(error) === 'MODULE_NOT_FOUND' ? 'is not installed' : `cannot be loaded (${plainMessage(messageOf(error))})`
    throw new EnvError(
      'EACCES',
      `${source} needs the package ${PROVIDERS}, which ${cause}. Install it beside ottla, or use a profile with a credential_process`,
    )
  }
}

function loadProviders(): Providers {
  return createRequire(import.meta.url)(PROVIDERS)
}

function credentialsOf(source: string, { id, secret, token }: Record<'id' | 'secret' | 'token', unknown>): AwsCredentials | undefined {
  if (id === undefined && secret === undefined) return undefined
  if (typeof id !== 'string' || typeof secret !== 'string')
    throw new EnvError('EACCES', `the ${typeof id === 'string' ? 'secret access key' : 'access key id'} is missing in ${source}`)
  const sessionToken = typeof token === 'string' && token !== '' ? token : undefined
  // Both are sent in headers.
  if (/[^ -~]/.test(id + (sessionToken ?? '')))
    throw new EnvError('EACCES', `the access key id or the session token in ${source} has a character that is not printable ASCII`)
  return { accessKeyId: id, secretAccessKey: secret, ...(sessionToken === undefined ? {} : { sessionToken }), source }
}

async function runProcess(command: string, source: string, signal: AbortSignal | undefined): Promise<AwsCredentials> {
  // The errors of `exec` and `JSON.parse` quote the command and its output, which may hold secrets. So neither is kept as a cause.
  const { stdout } = await promisify(exec)(command, { timeout: FETCH_TIMEOUT_MS, encoding: 'buffer', signal }).catch(({ code, killed }) => {
    const outcome = killed ? `did not finish within ${FETCH_TIMEOUT_MS / 1000} s` : `exited with ${code}`
    throw new EnvError('EACCES', `${source} ${outcome}. Run it in a terminal to see why`)
  })
  let printed: Record<string, unknown>
  try {
    printed = { ...JSON.parse(decodeText(stdout)) }
  } catch {
    throw new EnvError('EACCES', `${source} did not print JSON`)
  }
  const found = credentialsOf(source, { id: printed['AccessKeyId'], secret: printed['SecretAccessKey'], token: printed['SessionToken'] })
  if (found === undefined) throw new EnvError('EACCES', `${source} printed no AccessKeyId`)
  return { ...found, expiresAt: Date.parse(String(printed['Expiration'])) || undefined, isFetched: true }
}
