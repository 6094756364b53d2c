// `ottla kafka-configs`: shows and changes settings of topics, brokers, loggers and groups. client-configs.ts has users and clients.
import type { Admin, ConfigEntry } from '../../../src/index.ts'
import { visible } from '../../../src/util/quote.ts'
import { withAdmin } from '../connection/connection.ts'
import { clientProperties, propertiesIn } from '../connection/properties.ts'
import { ToolError } from '../terminal/failure.ts'
import { print } from '../terminal/output.ts'
import { Arguments } from './arguments.ts'
import { alterClients, type Changes, CLIENT_TYPES, type ClientEntity, describeClients } from './client-configs.ts'

const OPTIONS = {
  'bootstrap-server': 'value',
  'command-config': 'value',
  describe: 'flag',
  alter: 'flag',
  all: 'flag',
  'entity-type': 'values',
  'entity-name': 'values',
  'entity-default': 'flag',
  topic: 'value',
  broker: 'value',
  'broker-defaults': 'flag',
  'broker-logger': 'value',
  group: 'value',
  user: 'value',
  'user-defaults': 'flag',
  client: 'value',
  'client-defaults': 'flag',
  ip: 'value',
  'ip-defaults': 'flag',
  'add-config': 'value',
  'add-config-file': 'value',
  'delete-config': 'value',
} as const

/** Options that stand for an entity type with a name, and those that also have a form with -defaults. */
const NAMED = ['topic', 'broker', 'broker-logger', 'group', 'user', 'client', 'ip'] as const
const WITH_DEFAULTS = ['broker', 'user', 'client', 'ip'] as const
const TYPES = { topics: 'topic', brokers: 'broker', 'broker-loggers': 'brokerLogger', groups: 'group' } as const
const SOURCES: Readonly<Record<string, string>> = {
  topic: 'DYNAMIC_TOPIC_CONFIG',
  dynamicBroker: 'DYNAMIC_BROKER_CONFIG',
  dynamicDefaultBroker: 'DYNAMIC_DEFAULT_BROKER_CONFIG',
  staticBroker: 'STATIC_BROKER_CONFIG',
  default: 'DEFAULT_CONFIG',
  group: 'DYNAMIC_GROUP_CONFIG',
}

type EntityType = keyof typeof TYPES

interface Entity {
  readonly type: EntityType
  /** '' for the defaults of all brokers; undefined for all entities of the type. */
  readonly name: string | undefined
}

type ConfigArguments = Arguments<typeof OPTIONS>

export async function configs(args: readonly string[]): Promise<void> {
  const given = new Arguments(args, OPTIONS)
  const bootstrapServer = given.need('bootstrap-server')
  const action = given.one('describe', 'alter')
  const entities = entitiesOf(given)
  if (action === 'alter' && entities.some(({ name }) => name === undefined))
    throw new ToolError(`An entity-name or default entity must be specified with --alter of ${entities.map(({ type }) => type).join(', ')}`)
  const changes = action === 'alter' ? await changesOf(given) : undefined
  const { security } = await clientProperties(given.get('command-config'), {}, [])
  const first = entities[0]!
  await withAdmin({ bootstrapServer, security }, async admin => {
    const clients = entities.filter(isOfClients)
    if (changes === undefined) return isOfClients(first) ? describeClients(admin, clients) : describe(admin, first, given.has('all'))
    await (isOfClients(first) ? alterClients(admin, clients, changes) : alter(admin, first, changes))
    await print(
      first.name === ''
        ? `Completed updating default config for ${first.type} in the cluster.\n`
        : `Completed updating config for ${first.type.slice(0, -1)} ${visible(first.name!)}.\n`,
    )
  })
}

function isOfClients(entity: Entity | ClientEntity): entity is ClientEntity {
  return !Object.hasOwn(TYPES, entity.type)
}

/** Returns one entity, or a user and a client id. The first --entity-name or --entity-default belongs to the first --entity-type. */
function entitiesOf(given: ConfigArguments): (Entity | ClientEntity)[] {
  const names = given.inOrder('entity-name', 'entity-default')
  const short = [
    ...NAMED.flatMap(kind => (given.has(kind) ? [{ type: `${kind}s`, name: given.get(kind) }] : [])),
    ...WITH_DEFAULTS.flatMap(kind => (given.has(`${kind}-defaults`) ? [{ type: `${kind}s`, name: '' }] : [])),
  ]
  const long = given.all('entity-type').map((type, i) => ({ type, name: names[i] }))
  const entities = [...long.filter(({ type, name }) => name !== undefined || !short.some(each => each.type === type)), ...short]
  if (entities.length === 0) throw new ToolError('--entity-type must be specified')
  // A script whose variable is not set must not change the default of all users.
  if (
    [...given.all('entity-name'), ...NAMED.flatMap(kind => given.all(kind))].includes('') &&
    entities.some(({ type }) => type !== 'brokers')
  )
    throw new ToolError('--entity-name cannot be empty. For the default, give --entity-default')
  if (names.length > long.length) throw new ToolError('Each --entity-name or --entity-default needs an --entity-type')
  const known = [...Object.keys(TYPES), ...CLIENT_TYPES]
  const odd = entities.find(({ type }) => !known.includes(type))
  if (odd !== undefined) throw new ToolError(`--entity-type ${odd.type} is not supported here. Supported: ${known.join(', ')}`)
  if (entities.some(({ type, name }) => type === 'broker-loggers' && !/^\d+$/.test(name ?? '')))
    throw new ToolError('--entity-type broker-loggers needs the id of a broker: --entity-name ID')
  const types = entities.map(({ type }) => type).sort()
  if (types.length > 1 && types.join() !== 'clients,users')
    throw new ToolError("Only 'users' and 'clients' entity types may be specified together")
  return entities as (Entity | ClientEntity)[]
}

async function changesOf(given: ConfigArguments): Promise<Changes> {
  const file = given.get('add-config-file')
  const added = new Map(file === undefined ? [] : Object.entries(await propertiesIn(file)))
  for (const [i, text] of splitConfigs(given.get('add-config') ?? '').entries()) {
    const at = text.indexOf('=')
    // The text may be a part of a password.
    if (at < 1) throw new ToolError(`--add-config: entry ${i + 1} is not key=value. A value with commas needs brackets: key=[a,b]`)
    added.set(text.slice(0, at).trim(), text.slice(at + 1).replace(/^\s*\[(.*)\]\s*$/s, '$1'))
  }
  const deleted = splitConfigs(given.get('delete-config') ?? '').map(key => key.trim())
  if (added.size + deleted.length === 0)
    throw new ToolError('At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter')
  return { added, deleted }
}

async function alter(admin: Admin, { type, name = '' }: Entity, { added, deleted }: Changes): Promise<void> {
  if (deleted.length > 0) {
    const [described] = await admin.describeConfigs([{ type: TYPES[type], name }])
    const absent = deleted.filter(key => !described!.entries.some(entry => entry.name === key && isOwn(entry, { type, name })))
    if (absent.length > 0) throw new Error(`Invalid config(s): ${absent.join(',')}`)
  }
  const operations = [
    ...[...added].map(([key, value]) => ({ operation: 'set', name: key, value }) as const),
    ...deleted.map(key => ({ operation: 'delete', name: key }) as const),
  ]
  await admin.incrementalAlterConfigs([{ type: TYPES[type], name, operations }])
}

/** Splits `a=1,b=[2,3]` at the commas outside of brackets. */
function splitConfigs(text: string): string[] {
  return text.match(/(?:\[[^\]]*\]|[^,[])+/g) ?? []
}

async function describe(admin: Admin, { type, name }: Entity, all: boolean): Promise<void> {
  for (const each of name === undefined ? await namesOf(admin, type) : [name]) {
    const [described] = await admin.describeConfigs([{ type: TYPES[type], name: each }])
    const entries = described!.entries
      .filter(entry => all || isOwn(entry, { type, name: each }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .map(lineOf)
    const head =
      each === ''
        ? `Default configs for ${type} in the cluster are:`
        : `${all ? 'All' : 'Dynamic'} configs for ${type.slice(0, -1)} ${each} are:`
    await print(`${visible(head)}\n${entries.join('')}`)
  }
}

async function namesOf(admin: Admin, type: EntityType): Promise<string[]> {
  if (type === 'topics') return (await admin.listTopics({ includeInternal: true })).map(({ name }) => name)
  if (type === 'groups') return (await admin.listGroups()).map(({ groupId }) => groupId)
  return [...(await admin.describeCluster()).brokers.map(({ nodeId }) => String(nodeId)), '']
}

/** True if the value was set for this entity while the cluster was running. */
function isOwn({ source }: ConfigEntry, { type, name }: Entity): boolean {
  if (type === 'brokers') return source === 'dynamicBroker' || (name === '' && source === 'dynamicDefaultBroker')
  return source === TYPES[type]
}

function lineOf({ name, value, isSensitive, synonyms }: ConfigEntry): string {
  const others = synonyms.map(synonym => `${SOURCES[synonym.source] ?? 'UNKNOWN'}:${synonym.name}=${synonym.value}`)
  return `  ${visible(`${name}=${value} sensitive=${isSensitive} synonyms={${others.join(', ')}}`)}\n`
}
