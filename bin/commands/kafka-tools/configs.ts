// `ottla kafka-configs`: shows and changes settings of topics, brokers and groups.
import type { Admin, ConfigEntry } from '../../../src/index.ts'
import { withAdmin } from '../connection.ts'
import { print, visible } from '../output.ts'
import { Arguments, ToolError } from './arguments.ts'
import { clientProperties } from './properties.ts'

const OPTIONS = {
  'bootstrap-server': 'value',
  'command-config': 'value',
  describe: 'flag',
  alter: 'flag',
  all: 'flag',
  'entity-type': 'value',
  'entity-name': 'value',
  'entity-default': 'flag',
  topic: 'value',
  broker: 'value',
  'broker-defaults': 'flag',
  group: 'value',
  'add-config': 'value',
  'delete-config': 'value',
} as const

const TYPES = { topics: 'topic', brokers: 'broker', groups: 'group' } as const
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

export async function configs(args: readonly string[]): Promise<void> {
  const given = new Arguments(args, OPTIONS)
  const bootstrapServer = given.need('bootstrap-server')
  const action = given.one('describe', 'alter')
  const entity = entityOf(given)
  const { security } = await clientProperties(given.get('command-config'), {}, [])
  await withAdmin({ bootstrapServer, security }, admin =>
    action === 'alter' ? alter(admin, entity, given) : describe(admin, entity, given.has('all')),
  )
}

function entityOf(given: Arguments<typeof OPTIONS>): Entity {
  for (const type of ['topic', 'broker', 'group'] as const) if (given.has(type)) return { type: `${type}s`, name: given.get(type) }
  if (given.has('broker-defaults')) return { type: 'brokers', name: '' }
  const type = given.need('entity-type')
  if (!Object.hasOwn(TYPES, type))
    throw new ToolError(`--entity-type ${type} is not supported here. These are: ${Object.keys(TYPES).join(', ')}`)
  return { type: type as EntityType, name: given.has('entity-default') ? '' : given.get('entity-name') }
}

async function alter(admin: Admin, { type, name }: Entity, given: Arguments<typeof OPTIONS>): Promise<void> {
  if (name === undefined) throw new ToolError('an entity name must be specified with --alter of topics')
  const added = splitConfigs(given.get('add-config') ?? '').map(text => {
    const at = text.indexOf('=')
    if (at < 1) throw new ToolError(`--add-config is '${text}': expected key=value`)
    return { operation: 'set', name: text.slice(0, at).trim(), value: text.slice(at + 1).replace(/^\[(.*)\]$/s, '$1') } as const
  })
  const deleted = splitConfigs(given.get('delete-config') ?? '').map(key => ({ operation: 'delete', name: key.trim() }) as const)
  if (added.length + deleted.length === 0)
    throw new ToolError('At least one of --add-config, --delete-config must be specified with --alter')
  if (deleted.length > 0) {
    const [described] = await admin.describeConfigs([{ type: TYPES[type], name }])
    const absent = deleted.filter(each => !described!.entries.some(entry => entry.name === each.name && isOwn(entry, { type, name })))
    if (absent.length > 0) throw new Error(`Invalid config(s): ${absent.map(each => each.name).join(',')}`)
  }
  await admin.incrementalAlterConfigs([{ type: TYPES[type], name, operations: [...added, ...deleted] }])
  await print(
    name === ''
      ? `Completed updating default config for ${type} in the cluster.\n`
      : `Completed updating config for ${TYPES[type]} ${name}.\n`,
  )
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
      each === '' ? `Default configs for ${type} in the cluster are:` : `${all ? 'All' : 'Dynamic'} configs for ${TYPES[type]} ${each} are:`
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
