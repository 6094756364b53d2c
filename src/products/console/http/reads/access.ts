// Users, ACLs and quotas, and the answer to "may bob read orders?". The decision is that of the broker's own authorizer.
import type { AclFilter, Admin, Acl as ClientAcl, ClientQuota } from '../../../../client/api.ts'
import * as codes from '../../../../security/acl/acl.ts'
import { type AuthorizerOptions, StandardAuthorizer } from '../../../../security/acl/standard-authorizer.ts'
import { type AclOperation, CLUSTER_NAME, RESOURCE_TYPES, type ResourceType } from '../../../../security/authorizer.ts'
import { plainText } from '../../../../util/quote.ts'
import { OperationError, unless } from '../../../operations/failure.ts'
import { brokerSettings } from '../../../operations/settings/defaults.ts'
import { sizeInWords } from '../../../operations/settings/words.ts'
import type { Context } from '../context.ts'
import type { AccessAnswer, Acl, AclRow, Page, PageRequest, QuotaRow, RequestOf, UserRow } from '../contract.ts'
import { wordOf } from '../users/rights.ts'
import { pageOf } from './page.ts'

type Question = RequestOf<'checkAccess'> & { readonly name: string }

const USER = 'User:'

/** The reverse of `wordOf`. */
export const nameOfWord = (word: string): string => word.toUpperCase().replaceAll('-', '_')
/** As `ottla acl` reads a user. */
export const principalOf = (user: string): string => (/^User:./s.test(user) ? user : `${USER}${user}`)
const userOf = (principal: string): string => principal.replace(/^User:(?!User:.)/s, '')

export async function listUsers(context: Context, request: PageRequest): Promise<Page<UserRow>> {
  return pageOf(await usersOf(context), request, ({ name }) => name)
}

export async function usersOf({ client }: Context): Promise<readonly UserRow[]> {
  const { admin, user } = client
  const [stored = [], acls = []] = await Promise.all([
    admin.listUsers().catch(unless('unsupported')),
    admin.describeAcls().catch(unless('unsupported')),
  ])
  const aclCounts = new Map<string, number>()
  for (const { principal } of acls) aclCounts.set(userOf(principal), (aclCounts.get(userOf(principal)) ?? 0) + 1)
  const mechanismsOf = new Map(stored.map(({ name, mechanisms }) => [name, mechanisms.map(({ mechanism }) => mechanism)]))
  const names = new Set([...mechanismsOf.keys(), ...aclCounts.keys(), ...(user === null ? [] : [user])])
  names.delete('*')
  return [...names].sort().map(name => ({ name, mechanisms: mechanismsOf.get(name) ?? [], aclCount: aclCounts.get(name) ?? 0 }))
}

export async function listAcls({ client }: Context, request: PageRequest): Promise<Page<AclRow>> {
  const rows = (await aclsOf(client.admin)).map(aclRow).sort((a, b) => (a.sentence < b.sentence ? -1 : 1))
  return pageOf(rows, request, ({ sentence }) => sentence)
}

/** @throws OperationError if the brokers have no authorizer */
export async function aclsOf(admin: Admin, filter: AclFilter = {}): Promise<readonly ClientAcl[]> {
  const acls = await admin.describeAcls(filter).catch(unless('unsupported'))
  if (acls !== undefined) return acls
  const advice = 'To use ACLs, start the brokers with the settings authorizer.class.name and super.users.'
  throw new OperationError('unsupported', `The brokers have no authorizer, so every client may do everything. ${advice}`)
}

export function aclRow({ principal, permission, operation, resourceType, resourceName: name, patternType, host }: ClientAcl): AclRow {
  const acl: Acl = {
    user: userOf(principal),
    permission: permission === 'ALLOW' ? 'allow' : 'deny',
    operation: wordOf(operation),
    resourceType: wordOf(resourceType),
    name,
    isPrefix: patternType === 'PREFIXED',
    host,
  }
  return { acl, sentence: `${clauseOf(acl)}${host === '*' ? '' : ` from ${plainText(host)}`}.` }
}

const VERBS: ReadonlyMap<string, string> = new Map([
  ['write', 'write to'],
  ['describe-configs', 'see the settings of'],
  ['alter-configs', 'change the settings of'],
  ['cluster-action', 'act as a broker of'],
  ['idempotent-write', 'write idempotently to'],
])

/** "User bob may read topic orders" */
function clauseOf({ user, permission, operation, resourceType, name, isPrefix }: Acl): string {
  const allows = permission === 'allow'
  const who = user === '*' ? `${allows ? 'Everybody' : 'Nobody'} may` : `User ${plainText(user)} ${allows ? 'may' : 'may not'}`
  const action = operation === 'all' ? `do ${allows ? 'everything' : 'anything'} with` : (VERBS.get(operation) ?? operation)
  if (resourceType === 'cluster') return `${who} ${action} the cluster`
  const type = resourceType.replaceAll('-', ' ')
  if (isPrefix === true) return `${who} ${action} every ${type} that begins with ${plainText(name)}`
  return `${who} ${action} ${name === '*' ? `every ${type}` : `${type} ${plainText(name)}`}`
}

/** @throws OperationError if the operation does not exist for this type of resource */
export function refuseUnfitOperation(
  { operation, resourceType }: Pick<Acl, 'operation' | 'resourceType'>,
  o: { readonly orAll: boolean },
): void {
  const type = Object.entries(RESOURCE_TYPES).find(([name]) => wordOf(name) === resourceType)?.[1]
  if (type === undefined)
    throw new OperationError('invalid', `resourceType must be one of ${Object.keys(RESOURCE_TYPES).map(wordOf).join(', ')}.`)
  const known = [...(o.orAll ? ['all'] : []), ...type.operations.map(wordOf)]
  if (!known.includes(operation))
    throw new OperationError(
      'invalid',
      `${plainText(operation)} is not an operation on a ${resourceType}. Valid operations: ${known.join(', ')}.`,
    )
}

export async function checkAccess({ client: { admin } }: Context, question: RequestOf<'checkAccess'>): Promise<AccessAnswer> {
  refuseUnfitOperation(question, { orAll: false })
  const name = question.resourceType === 'cluster' ? CLUSTER_NAME : question.name
  if (name === undefined || name === '') throw new OperationError('invalid', `Name the ${question.resourceType}.`)
  const resourceType = nameOfWord(question.resourceType) as ResourceType
  const [acls, [users, allows]] = await Promise.all([
    admin.describeAcls({ resourceType, resourceName: name, patternType: 'MATCH' }).catch(unless('unsupported')),
    brokerSettings(admin, ['super.users', 'allow.everyone.if.no.acl.found']),
  ])
  const options =
    users == null || allows == null
      ? undefined
      : { superUsers: users.split(';').map(user => user.trim()), allowsWithoutAcl: allows === 'true' }
  return decideAccess({ ...question, name }, acls, options)
}

/**
 * @param acls  those that apply to the resource; undefined if the brokers have no authorizer
 * @param options  undefined if the broker does not show them, as Apache Kafka
 */
export function decideAccess(
  question: Question,
  acls: readonly ClientAcl[] | undefined,
  options: AuthorizerOptions | undefined,
): AccessAnswer {
  const answer = (isAllowed: boolean, reason: string, rule?: ClientAcl): AccessAnswer => ({
    isAllowed,
    sentence: `${clauseOf({ ...question, permission: isAllowed ? 'allow' : 'deny' })}${reason}`,
    rule: rule === undefined ? null : aclRow(rule),
  })
  if (acls === undefined) return answer(true, ', because the brokers have no authorizer.')
  const strict = { superUsers: [], allowsWithoutAcl: false }
  const allows = (some: readonly ClientAcl[], given: AuthorizerOptions = strict) => isAllowedBy(question, some, given)
  if (allows([], { ...strict, superUsers: options?.superUsers ?? [] })) return answer(true, ', as a super user.')
  if (allows(acls, options)) {
    const rule = acls.find(acl => allows([acl]))
    if (rule === undefined) return answer(true, ', because it has no ACL, and allow.everyone.if.no.acl.found is set.')
    return answer(true, `, by this ACL: ${aclRow(rule).sentence}`, rule)
  }
  // The ACL that forbids it is one that wins against an ACL that allows everything.
  const rule = acls.find(acl => !allows([acl, { ...acl, principal: codes.EVERYBODY, permission: 'ALLOW', operation: 'ALL', host: '*' }]))
  const doubt =
    options === undefined ? ' The broker does not show super.users and allow.everyone.if.no.acl.found, which may allow the operation.' : ''
  return answer(false, `${rule === undefined ? ', because no ACL allows it.' : `, by this ACL: ${aclRow(rule).sentence}`}${doubt}`, rule)
}

function isAllowedBy({ user, host = '127.0.0.1', ...asked }: Question, acls: readonly ClientAcl[], options: AuthorizerOptions): boolean {
  const authorizer = new StandardAuthorizer(options)
  for (const { resourceType, patternType, operation, permission, ...names } of acls) {
    authorizer.acls.add({
      ...names,
      resourceType: codes.RESOURCE_TYPE_CODES[resourceType],
      patternType: codes.PATTERN_TYPE_CODES[patternType],
      operation: codes.ACL_OPERATION_CODES[operation],
      permissionType: codes.PERMISSION_CODES[permission],
    })
  }
  const client = { principal: { type: 'User', name: principalOf(user).slice(USER.length) }, clientHost: host, listenerName: '' }
  return authorizer.allows(client, nameOfWord(asked.operation) as AclOperation, nameOfWord(asked.resourceType) as ResourceType, asked.name)
}

const QUOTAS: Readonly<Record<string, (value: number) => string>> = {
  producer_byte_rate: value => `writes ${sizeInWords(value)} a second`,
  consumer_byte_rate: value => `reads ${sizeInWords(value)} a second`,
  request_percentage: value => `uses ${value} % of a processor core`,
  controller_mutation_rate: value => `creates or deletes ${value} partitions a second`,
  connection_creation_rate: value => `opens ${value} connections a second`,
}

export async function listQuotas({ client }: Context, request: PageRequest): Promise<Page<QuotaRow>> {
  const rows = (await client.admin.describeClientQuotas()).map(quotaRow).sort((a, b) => (a.target < b.target ? -1 : 1))
  return pageOf(rows, request, ({ target }) => target)
}

function quotaRow({ user, clientId, ip, quotas }: ClientQuota): QuotaRow {
  const parts = Object.entries({ user, 'client id': clientId, address: ip }).filter(([, name]) => name !== undefined)
  return {
    target: parts.map(([kind, name]) => (name === null ? `each other ${kind}` : `${kind} ${name}`)).join(', '),
    quotas: Object.entries(quotas).map(([name, value]) => ({ name, value, words: QUOTAS[name]?.(value) ?? `${name} ${value}` })),
  }
}
