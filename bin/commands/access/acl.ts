// `ottla acl …`

import type { Acl, AclFilter, NewAcl } from '../../../src/index.ts'
import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { UsageError } from '../terminal/failure.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'
import { OPERATIONS_OF, operationNamed } from './acl-words.ts'

export interface AclOptions extends ClientOptions {
  readonly topic: readonly string[]
  readonly group: readonly string[]
  readonly transactionalId: readonly string[]
  readonly cluster?: true
  readonly allow?: string
  readonly deny?: string
  readonly host?: string
  readonly all?: true
}

type Resource = Pick<Acl, 'resourceType' | 'resourceName' | 'patternType'>

/** Lists what applies to the given resources, also by prefix or for all names. */
export async function list(user: string | undefined, options: AclOptions): Promise<void> {
  const resources = resourcesOf(options)
  const filters: AclFilter[] =
    resources.length === 0 ? [{}] : resources.map(each => ({ ...each, patternType: hasPattern(each) ? each.patternType : 'MATCH' }))
  await withAdmin(options, async admin => {
    const found = (await Promise.all(filters.map(filter => admin.describeAcls({ ...filter, ...ofUser(user) })))).flat()
    if (options.json) for (const acl of found) await printJson(acl)
    else if (found.length > 0) await show(found)
    else await print(user === undefined && resources.length === 0 ? 'There are no ACLs.\n' : 'There are no such ACLs.\n')
  })
}

export async function add(user: string, options: AclOptions): Promise<void> {
  const acls = aclsOf(principalOf(user), options)
  await withAdmin(options, async admin => {
    await admin.createAcls(acls)
    await report(acls as readonly Acl[], options)
  })
}

export async function remove(user: string | undefined, options: AclOptions): Promise<void> {
  const resources = resourcesOf(options)
  const isNarrow = user !== undefined || resources.length > 0
  if (!isNarrow && options.all !== true) throw new UsageError('specify a user or a resource, or give --all to remove every ACL')
  const operations = options.allow ?? options.deny
  const permission = operations === undefined ? {} : { permission: options.allow === undefined ? ('DENY' as const) : ('ALLOW' as const) }
  const filters = (resources.length === 0 ? [{}] : resources).flatMap((resource: AclFilter) =>
    (operations === undefined ? [{}] : operationsIn(operations).map(operation => ({ operation }))).map(operation => ({
      ...resource,
      ...operation,
      ...permission,
      ...ofUser(user),
      ...(options.host === undefined ? {} : { host: options.host }),
    })),
  )
  await withAdmin(options, async admin => {
    const removed: Acl[] = []
    for (const filter of filters) removed.push(...(await admin.deleteAcls(filter)))
    if (removed.length === 0 && !options.json) await print('There are no such ACLs, so none was removed.\n')
    else await report(removed, options, 'removed:\n')
  })
}

async function report(acls: readonly Acl[], { json }: ClientOptions, heading = ''): Promise<void> {
  if (json) for (const acl of acls) await printJson(acl)
  else {
    await print(heading)
    await show(acls)
  }
}

function show(acls: readonly Acl[]): Promise<void> {
  const rows = acls
    .map(({ principal, permission, operation, resourceType, resourceName, patternType, host }) => [
      principal.replace(/^User:/, ''),
      permission === 'ALLOW' ? 'may' : 'may not',
      operation.toLowerCase().replaceAll('_', ' '),
      resourceType === 'CLUSTER'
        ? 'cluster'
        : `${resourceType.toLowerCase().replaceAll('_', ' ')} ${resourceName}${patternType === 'PREFIXED' ? '*' : ''}`,
      host === '*' ? 'anywhere' : host,
    ])
    .sort((a, b) => (a.join() < b.join() ? -1 : 1))
  return print(table(['USER', '', 'OPERATION', 'ON', 'FROM'], rows))
}

function aclsOf(principal: string, options: AclOptions): NewAcl[] {
  const { allow, deny, host = '*' } = options
  if ((allow === undefined) === (deny === undefined))
    throw new UsageError('give one of --allow and --deny, with operations such as read,write')
  const resources = resourcesOf(options)
  if (resources.length === 0) throw new UsageError('specify a resource: --topic, --group, --transactional-id or --cluster')
  const permission = allow === undefined ? 'DENY' : 'ALLOW'
  return operationsIn((allow ?? deny)!).flatMap(operation =>
    resources.map(resource => {
      const known = OPERATIONS_OF[resource.resourceType]
      if (operation === 'ALL' || known.includes(operation)) return { principal, permission, operation, ...resource, host }
      const names = known.map(name => name.toLowerCase().replaceAll('_', '-')).join(', ')
      throw new UsageError(
        `${operation.toLowerCase()} is not an operation on a ${resource.resourceType.toLowerCase()}. Valid operations: all, ${names}`,
      )
    }),
  )
}

function operationsIn(text: string): Acl['operation'][] {
  return text.split(',').map(name => {
    const operation = operationNamed(name)
    if (operation === undefined) throw new UsageError(`there is no operation ${name}. Examples: read, write, describe, create, delete, all`)
    return operation
  })
}

function resourcesOf({ topic, group, transactionalId, cluster }: AclOptions): Resource[] {
  return [
    ...topic.map(name => resourceNamed('TOPIC', name)),
    ...group.map(name => resourceNamed('GROUP', name)),
    ...transactionalId.map(name => resourceNamed('TRANSACTIONAL_ID', name)),
    ...(cluster ? [resourceNamed('CLUSTER', 'kafka-cluster')] : []),
  ]
}

/** `orders-*` stands for all names that begin with `orders-`, and `*` for all names. */
function resourceNamed(resourceType: Acl['resourceType'], name: string): Resource {
  if (name === '') throw new UsageError(`the name of a ${resourceType.toLowerCase()} is empty`)
  if (name === '*' || !name.endsWith('*')) return { resourceType, resourceName: name, patternType: 'LITERAL' }
  return { resourceType, resourceName: name.slice(0, -1), patternType: 'PREFIXED' }
}

const hasPattern = ({ resourceName, patternType }: Resource) => resourceName === '*' || patternType === 'PREFIXED'

const ofUser = (user: string | undefined) => (user === undefined ? {} : { principal: principalOf(user) })

/** All clients here have the type User. A name may contain colons itself, such as that of a service account of Kubernetes. */
function principalOf(user: string): string {
  return /^User:./.test(user) ? user : `User:${user}`
}
