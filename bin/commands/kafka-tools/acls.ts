// `ottla kafka-acls`: lists, adds and removes ACLs.
import { createInterface } from 'node:readline/promises'
import type { Acl, AclFilter, Admin } from '../../../src/index.ts'
import { visible } from '../../../src/util/quote.ts'
import { OPERATIONS_OF, operationNamed } from '../access/acl-words.ts'
import { withAdmin } from '../connection/connection.ts'
import { clientProperties } from '../connection/properties.ts'
import { ToolError } from '../terminal/failure.ts'
import { print } from '../terminal/output.ts'
import { Arguments } from './arguments.ts'

const OPTIONS = {
  'bootstrap-server': 'value',
  'command-config': 'value',
  add: 'flag',
  remove: 'flag',
  list: 'flag',
  topic: 'values',
  group: 'values',
  cluster: 'flag',
  'transactional-id': 'values',
  'delegation-token': 'values',
  'user-principal': 'values',
  'resource-pattern-type': 'value',
  operation: 'values',
  'allow-principal': 'values',
  'deny-principal': 'values',
  principal: 'values',
  'allow-host': 'values',
  'deny-host': 'values',
  producer: 'flag',
  consumer: 'flag',
  idempotent: 'flag',
  force: 'flag',
} as const

type Given = Arguments<typeof OPTIONS>
type Resource = Pick<Acl, 'resourceType' | 'resourceName'>
type Entry = Pick<Acl, 'principal' | 'host' | 'operation' | 'permission'>
interface Rule {
  readonly resource: Resource
  readonly entries: readonly Entry[]
}

const CLUSTER: Resource = { resourceType: 'CLUSTER', resourceName: 'kafka-cluster' }
const PATTERN_TYPES = ['ANY', 'MATCH', 'LITERAL', 'PREFIXED'] as const

export async function acls(args: readonly string[]): Promise<void> {
  const given = new Arguments(args, OPTIONS)
  const bootstrapServer = given.need('bootstrap-server')
  const action = given.one('list', 'add', 'remove')
  const { security } = await clientProperties(given.get('command-config'), {}, [])
  const pattern = PATTERN_TYPES.find(type => type === (given.get('resource-pattern-type') ?? 'literal').toUpperCase())
  if (pattern === undefined) throw new ToolError(`Unknown resource-pattern-type: ${given.get('resource-pattern-type')}`)
  const run = { list, add, remove }[action]
  await withAdmin({ bootstrapServer, security }, admin => run(admin, given, pattern))
}

type Pattern = (typeof PATTERN_TYPES)[number]

async function list(admin: Admin, given: Given, pattern: Pattern): Promise<void> {
  const resources = resourcesOf(given, pattern)
  const filters = resources.length === 0 ? [{}] : resources.map(resource => filterOf(resource, pattern))
  const found = (await Promise.all(filters.map(filter => admin.describeAcls(filter)))).flat()
  if (!given.has('principal')) return show(found)
  for (const principal of given.all('principal')) {
    await print(`ACLs for principal \`${visible(principal)}\`\n`)
    await show(found.filter(acl => acl.principal === principal))
  }
}

async function show(found: readonly Acl[]): Promise<void> {
  const byResource = new Map<string, Set<string>>()
  for (const acl of found) {
    const resource = patternText(acl, acl.patternType)
    byResource.set(resource, (byResource.get(resource) ?? new Set()).add(entryText(acl)))
  }
  for (const [resource, entries] of byResource)
    await print(`Current ACLs for resource \`${resource}\`:\n${[...entries].map(entry => `\t${visible(entry)}`).join('\n')}\n\n`)
}

async function add(admin: Admin, given: Given, pattern: Pattern): Promise<void> {
  if (pattern !== 'LITERAL' && pattern !== 'PREFIXED')
    throw new ToolError(`A '--resource-pattern-type' value of '${pattern}' is not valid when adding acls.`)
  for (const { resource, entries } of rulesOf(given, pattern)) {
    if (entries.length === 0) throw new ToolError('You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.')
    const patternType = resource === CLUSTER ? 'LITERAL' : pattern
    const shown = patternText(resource, patternType)
    const existing = new Set((await admin.describeAcls({ ...resource, patternType })).map(entryText))
    const isNew = (entry: Entry) => !existing.has(entryText(entry))
    for (const entry of entries.filter(each => !isNew(each)))
      await print(`Acl (pattern=${shown}, entry=${visible(entryText(entry))}) already exists.\n`)
    const created = entries.filter(isNew)
    if (created.length === 0) continue
    await print(`Adding ACLs for resource \`${shown}\`: \n ${created.map(entry => `\t${visible(entryText(entry))}`).join('\n')}\n\n`)
    await admin.createAcls(created.map(entry => ({ ...resource, patternType, ...entry })))
  }
}

async function remove(admin: Admin, given: Given, pattern: Pattern): Promise<void> {
  for (const { resource, entries } of rulesOf(given, pattern)) {
    const filter = filterOf(resource, pattern)
    const shown = patternText(resource, pattern)
    const question =
      entries.length === 0
        ? `Are you sure you want to delete all ACLs for resource filter \`${shown}\`? (y/n)`
        : `Are you sure you want to remove ACLs: \n ${entries.map(entry => `\t${visible(entryText(entry))}`).join('\n')}\n from resource filter \`${shown}\`? (y/n)`
    if (!given.has('force') && !(await confirmed(question))) continue
    for (const entry of entries.length === 0 ? [{}] : entries) await admin.deleteAcls({ ...filter, ...entry })
  }
}

async function confirmed(question: string): Promise<boolean> {
  await print(`${question}\n`)
  const lines = createInterface({ input: process.stdin })
  try {
    const { value = '' } = await lines[Symbol.asyncIterator]().next()
    return String(value).toLowerCase() === 'y'
  } finally {
    lines.close()
  }
}

function filterOf(resource: Resource, pattern: Pattern): AclFilter {
  return { ...resource, patternType: pattern === 'ANY' ? undefined : pattern }
}

function patternText({ resourceType, resourceName }: Resource, patternType: string): string {
  return `ResourcePattern(resourceType=${resourceType}, name=${visible(resourceName)}, patternType=${patternType})`
}

function entryText({ principal, host, operation, permission }: Entry): string {
  return `(principal=${principal}, host=${host}, operation=${operation}, permissionType=${permission})`
}

function resourcesOf(given: Given, pattern: Pattern): Resource[] {
  const named = (
    option: 'topic' | 'group' | 'transactional-id' | 'delegation-token' | 'user-principal',
    resourceType: Acl['resourceType'],
  ) => given.all(option).map(name => ({ resourceType, resourceName: name.trim() }))
  return [
    ...named('topic', 'TOPIC'),
    ...(pattern === 'LITERAL' && (given.has('cluster') || given.has('idempotent')) ? [CLUSTER] : []),
    ...named('group', 'GROUP'),
    ...named('transactional-id', 'TRANSACTIONAL_ID'),
    ...named('delegation-token', 'DELEGATION_TOKEN'),
    ...named('user-principal', 'USER'),
  ]
}

/** The resources with the entries that are added or removed for each. */
function rulesOf(given: Given, pattern: Pattern): Rule[] {
  const [produces, consumes] = [given.has('producer'), given.has('consumer')]
  if (produces && !given.has('topic')) throw new ToolError('With --producer you must specify a --topic')
  if (given.has('idempotent') && !produces) throw new ToolError('The --idempotent option is only available if --producer is set')
  if (consumes && !(given.has('topic') && given.has('group')))
    throw new ToolError(
      'With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified.',
    )
  for (const option of ['operation', 'deny-principal', 'deny-host'] as const)
    if ((produces || consumes) && given.has(option)) throw new ToolError(`Option "${option}" can't be used with --producer or --consumer`)
  const resources = resourcesOf(given, pattern)
  if (resources.length === 0)
    throw new ToolError(
      'You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token <Delegation Token ID>',
    )
  return resources
    .map(resource => ({ resource, entries: entriesOf(given, operationsFor(given, resource)) }))
    .filter(({ resource }) => !(produces || consumes) || operationsFor(given, resource).length > 0)
}

/** The operations of --producer and --consumer on a resource, or those of --operation. */
function operationsFor(given: Given, { resourceType }: Resource): Acl['operation'][] {
  const roles: Partial<Record<Acl['resourceType'], readonly Acl['operation'][]>>[] = []
  if (given.has('producer'))
    roles.push({
      TOPIC: ['WRITE', 'DESCRIBE', 'CREATE'],
      TRANSACTIONAL_ID: ['WRITE', 'DESCRIBE'],
      ...(given.has('idempotent') ? { CLUSTER: ['IDEMPOTENT_WRITE'] } : {}),
    })
  if (given.has('consumer')) roles.push({ TOPIC: ['READ', 'DESCRIBE'], GROUP: ['READ'] })
  if (roles.length > 0) return [...new Set(roles.flatMap(role => role[resourceType] ?? []))]
  const wanted = given.has('operation') ? given.all('operation') : ['All']
  return wanted.map(text => {
    const operation = operationNamed(text.trim())
    const known = ['ALL', ...OPERATIONS_OF[resourceType]]
    if (operation === undefined || !known.includes(operation))
      throw new ToolError(`ResourceType ${resourceType} only supports operations [${known.join(', ')}]`)
    return operation
  })
}

function entriesOf(given: Given, operations: readonly Acl['operation'][]): Entry[] {
  return (['allow', 'deny'] as const).flatMap(kind => {
    const hosts = given.has(`${kind}-host`) ? given.all(`${kind}-host`).map(host => host.trim()) : ['*']
    return given.all(`${kind}-principal`).flatMap(text => {
      const principal = text.trim()
      if (!/^[^:]+:./.test(principal)) throw new ToolError(`expected a string in format principalType:principalName but got ${principal}`)
      const permission = kind === 'allow' ? 'ALLOW' : 'DENY'
      return operations.flatMap(operation => hosts.map(host => ({ principal, host, operation, permission }) as const))
    })
  })
}
