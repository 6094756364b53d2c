// Finds the server, the region and the credentials for S3 where the tools of AWS keep them: in variables, then in the profile of
// ~/.aws/credentials and ~/.aws/config.
//
// Where we differ from those tools:
// - No metadata service of an instance or a container is asked, and no role is assumed. A profile's `credential_process` gives all those.
// - A server other than AWS gets the bucket in the path, unless the settings ask for the host.

import { exec } from 'node:child_process'
import { promises as fs } from 'node:fs'
import { isIP } from 'node:net'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { plainText, shown } from '../../../util/quote.ts'
import { decodeText } from '../../../util/saved-text.ts'
import { EnvError } from '../../env.ts'
import { codeOf, messageOf } from '../errors.ts'

export type Variables = Readonly<Record<string, string | undefined>>

export interface AwsSettings {
  /** Undefined: AWS itself. */
  readonly endpoint: URL | undefined
  readonly region: string
  /** Whether the bucket stands in the path or in the host name. Undefined: as fits the server and the bucket. */
  readonly style: 'path' | 'virtual' | undefined
  /** Trusted authorities as PEM text. Undefined: those of Node. */
  readonly ca: string | undefined
}

export interface AwsCredentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  /** Where they were found, for messages. */
  readonly source: string
  /** Milliseconds since 1970. Only a `credential_process` names it. */
  readonly expiresAt?: number | undefined
}

/** The keys of one section. A key that is nested below `s3 =` is named `s3.key`. */
type Section = Map<string, string>

interface Profile {
  readonly name: string
  readonly keys: Section
  /** The section that the key `services` names. */
  readonly services: Section | undefined
  readonly files: string
  readonly exists: boolean
}

const PROCESS_TIMEOUT_MS = 60_000
export const REGION = /^[\w-]{1,63}$/

/** @throws EnvError EINVAL */
export async function readSettings(variables: Variables): Promise<AwsSettings> {
  const { keys, services } = await readProfile(variables)
  const endpoint =
    variable(variables, 'AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL') ?? services?.get('s3.endpoint_url') ?? keys.get('endpoint_url')
  const region = variable(variables, 'AWS_REGION', 'AWS_DEFAULT_REGION') ?? keys.get('region') ?? 'us-east-1'
  if (!REGION.test(region)) throw new EnvError('EINVAL', `${shown(region)} is not a region. Set AWS_REGION to one such as eu-central-1`)
  const forcesPath = variable(variables, 'AWS_S3_FORCE_PATH_STYLE')?.toLowerCase()
  const style = forcesPath === undefined ? keys.get('s3.addressing_style') : ['true', '1'].includes(forcesPath) ? 'path' : 'virtual'
  const caFile = variable(variables, 'AWS_CA_BUNDLE') ?? keys.get('ca_bundle')
  const ca = caFile === undefined ? undefined : await readText(caFile)
  if (caFile !== undefined && ca === undefined) throw new EnvError('EINVAL', `AWS_CA_BUNDLE or ca_bundle: ${caFile} does not exist`)
  return {
    endpoint: endpoint === undefined ? undefined : parseEndpoint(endpoint),
    region,
    style: style === 'path' || style === 'virtual' ? style : undefined,
    ca,
  }
}

/** The URL of a bucket, without a '/' at its end. */
export function bucketUrl({ endpoint, region, style }: Omit<AwsSettings, 'ca'>, bucket: string): string {
  const server = endpoint ?? new URL(`https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`)
  const path = server.pathname.replace(/\/+$/, '')
  // The certificate of AWS covers only one more label in the host name.
  const fitsHost = endpoint === undefined && /^[a-z\d-]+$/.test(bucket)
  const hasAddress = isIP(server.hostname.replace(/^\[|\]$/g, '')) !== 0
  const isInHost = !hasAddress && (style === undefined ? fitsHost : style === 'virtual')
  return isInHost ? `${server.protocol}//${bucket}.${server.host}${path}` : `${server.origin}${path}/${bucket}`
}

/** @throws EnvError EACCES if there are none; EINVAL if a file cannot be read */
export async function readCredentials(variables: Variables): Promise<AwsCredentials> {
  const fromVariables = credentialsOf('the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY', {
    id: variable(variables, 'AWS_ACCESS_KEY_ID'),
    secret: variable(variables, 'AWS_SECRET_ACCESS_KEY'),
    token: variable(variables, 'AWS_SESSION_TOKEN'),
  })
  if (fromVariables !== undefined) return fromVariables
  const { name, keys, files, exists } = await readProfile(variables)
  const source = `the profile ${shown(name)} in ${files}`
  const fromFile = credentialsOf(source, {
    id: keys.get('aws_access_key_id'),
    secret: keys.get('aws_secret_access_key'),
    token: keys.get('aws_session_token'),
  })
  const other = ['role_arn', 'sso_session', 'sso_start_url'].find(key => keys.has(key))
  if (other !== undefined)
    throw new EnvError(
      'EACCES',
      `${source} has ${other}, which Ottla does not follow. ` +
        `Use a second profile with: credential_process = aws configure export-credentials --profile ${plainText(name)}`,
    )
  if (fromFile !== undefined) return fromFile
  const command = keys.get('credential_process')
  if (command !== undefined) return runProcess(command, `the credential_process of the profile ${shown(name)}`)
  throw new EnvError(
    'EACCES',
    `no credentials for S3: AWS_ACCESS_KEY_ID is not set, and ${source} ${exists ? 'has no keys' : 'does not exist'}. ` +
      'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE. For the role of a machine, give the profile a credential_process',
  )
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

async function runProcess(command: string, source: string): Promise<AwsCredentials> {
  // The errors of `exec` and `JSON.parse` quote the command and its output, which may hold secrets. So neither is kept as a cause.
  const { stdout } = await promisify(exec)(command, { timeout: PROCESS_TIMEOUT_MS, encoding: 'buffer' }).catch(({ code, killed }) => {
    const outcome = killed ? `did not end within ${PROCESS_TIMEOUT_MS / 1000} s` : `ended with ${code}`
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
  return { ...found, expiresAt: Date.parse(String(printed['Expiration'])) || undefined }
}

function parseEndpoint(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url !== undefined && /^https?:$/.test(url.protocol) && url.username + url.password + url.search === '') return url
  // The text is not quoted, because it may hold a password.
  throw new EnvError(
    'EINVAL',
    'the S3 endpoint (AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or endpoint_url) must be a URL without a user, such as https://s3.example.com:9000',
  )
}

async function readProfile(variables: Variables): Promise<Profile> {
  const home = variable(variables, 'HOME', 'USERPROFILE') ?? homedir()
  const pathOf = (key: string, name: string): string =>
    variable(variables, key)?.replace(/^~(?=[/\\])/, () => home) ?? join(home, '.aws', name)
  const credentialsFile = pathOf('AWS_SHARED_CREDENTIALS_FILE', 'credentials')
  const configFile = pathOf('AWS_CONFIG_FILE', 'config')
  const name = variable(variables, 'AWS_PROFILE', 'AWS_DEFAULT_PROFILE') ?? 'default'
  const config = parseSections((await readText(configFile)) ?? '')
  const credentials = parseSections((await readText(credentialsFile)) ?? '')
  const sections = [name === 'default' ? config.get(name) : undefined, config.get(`profile ${name}`), credentials.get(name)]
  const keys: Section = new Map(sections.flatMap(section => [...(section ?? [])]))
  const exists = sections.some(section => section !== undefined)
  return { name, keys, services: config.get(`services ${keys.get('services')}`), files: `${credentialsFile} and ${configFile}`, exists }
}

function parseSections(text: string): Map<string, Section> {
  const sections = new Map<string, Section>()
  let section: Section = new Map()
  let parent: { readonly key: string; readonly indent: number } | undefined
  for (const line of text.split(/\r\n?|\n/)) {
    const indent = line.search(/\S/)
    const content = line.replace(/(^|\s)[#;].*/, '').trim()
    const equals = content.indexOf('=')
    if (content.startsWith('[') && content.endsWith(']')) {
      const name = content.slice(1, -1).trim().replace(/\s+/, ' ').replaceAll('"', '')
      sections.set(name, (section = sections.get(name) ?? new Map()))
      parent = undefined
    } else if (equals > 0) {
      const key = content.slice(0, equals).trim().toLowerCase()
      const value = content.slice(equals + 1).trim()
      if (parent !== undefined && indent <= parent.indent) parent = undefined
      if (value !== '') section.set(parent === undefined ? key : `${parent.key}.${key}`, value)
      else parent ??= { key, indent }
    }
  }
  return sections
}

/** Undefined if the file does not exist. */
async function readText(path: string): Promise<string | undefined> {
  try {
    return decodeText(await fs.readFile(path))
  } catch (cause) {
    if (codeOf(cause) === 'ENOENT' || codeOf(cause) === 'ENOTDIR') return undefined
    throw new EnvError('EINVAL', `${path} cannot be read: ${messageOf(cause)}`, { cause })
  }
}

/** The first of these variables that is not empty. Files of variables from Windows leave a line end in each value. */
function variable(variables: Variables, ...names: string[]): string | undefined {
  return names.map(name => variables[name]?.trim()).find(value => value !== undefined && value !== '')
}
