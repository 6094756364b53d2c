// Finds the server and the region for S3 where the tools of AWS keep them: in variables, then in the profile of ~/.aws/credentials and
// ~/.aws/config. The host names are those of botocore's partitions.
//
// Where we differ from those tools:
// - A server other than AWS gets the bucket in the path, unless the settings ask for the host.
// - With such a server, the settings for FIPS and dual stack have no effect. The tools refuse them.

import { promises as fs } from 'node:fs'
import { isIP } from 'node:net'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { shown } from '../../../util/quote.ts'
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
  /** Variants of the host names of AWS. */
  readonly usesFips?: boolean
  readonly usesDualStack?: boolean
  /** Trusted authorities as PEM text. Undefined: those of Node. */
  readonly ca: string | undefined
}

/** The keys of one section. A key that is nested below `s3 =` is named `s3.key`. */
type Section = Map<string, string>

export interface Profile {
  readonly name: string
  readonly keys: Section
  /** The section that the key `services` names. */
  readonly services: Section | undefined
  readonly credentialsFile: string
  readonly configFile: string
  readonly exists: boolean
}

export const REGION = /^[\w-]{1,63}$/
/** The domains of AWS, by the beginning of a region's name. All other regions have amazonaws.com. */
const DOMAINS = Object.entries({
  'cn-': 'amazonaws.com.cn',
  'eusc-': 'amazonaws.eu',
  'eu-isoe-': 'cloud.adc-e.uk',
  'us-iso-': 'c2s.ic.gov',
  'us-isob-': 'sc2s.sgov.gov',
  'us-isof-': 'csp.hci.ic.gov',
})

/** @throws EnvError EINVAL */
export async function readSettings(variables: Variables): Promise<AwsSettings> {
  const { keys, services } = await readProfile(variables)
  const isOn = (key: string) =>
    (variable(variables, `AWS_${key.toUpperCase()}`) ?? keys.get(`s3.${key}`) ?? keys.get(key))?.toLowerCase() === 'true'
  const endpoint = isOn('ignore_configured_endpoint_urls')
    ? undefined
    : (variable(variables, 'AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL') ?? services?.get('s3.endpoint_url') ?? keys.get('endpoint_url'))
  const named = variable(variables, 'AWS_REGION', 'AWS_DEFAULT_REGION') ?? keys.get('region')
  const region = named === undefined || named === 'aws-global' ? 'us-east-1' : named
  const usesFips = isOn('use_fips_endpoint')
  if (usesFips && endpoint === undefined && region.startsWith('cn-'))
    throw new EnvError('EINVAL', `the region ${region} has no FIPS endpoint. Leave out AWS_USE_FIPS_ENDPOINT or use_fips_endpoint`)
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
    usesFips,
    usesDualStack: isOn('use_dualstack_endpoint'),
    ca,
  }
}

/** The URL of a bucket, without a '/' at its end. */
export function bucketUrl({ endpoint, region, style, usesFips, usesDualStack }: Omit<AwsSettings, 'ca'>, bucket: string): string {
  const domain = DOMAINS.find(([beginning]) => region.startsWith(beginning))?.[1] ?? 'amazonaws.com'
  const server = endpoint ?? new URL(`https://s3${usesFips ? '-fips' : ''}${usesDualStack ? '.dualstack' : ''}.${region}.${domain}`)
  const path = server.pathname.replace(/\/+$/, '')
  // The certificate of AWS covers only one more label in the host name.
  const fitsHost = endpoint === undefined && /^[a-z\d-]+$/.test(bucket)
  const hasAddress = isIP(server.hostname.replace(/^\[|\]$/g, '')) !== 0
  const isInHost = !hasAddress && (style === undefined ? fitsHost : style === 'virtual')
  return isInHost ? `${server.protocol}//${bucket}.${server.host}${path}` : `${server.origin}${path}/${bucket}`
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

export async function readProfile(variables: Variables): Promise<Profile> {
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
  return { name, keys, services: config.get(`services ${keys.get('services')}`), credentialsFile, configFile, exists }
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
export function variable(variables: Variables, ...names: string[]): string | undefined {
  return names.map(name => variables[name]?.trim()).find(value => value !== undefined && value !== '')
}
