// A route, and what follows from its row in ../contract.ts: the check of a request, and its permissions.

import { whyUnfit, whyUnknown } from '../../../../util/input/check-json.ts'
import type { Value } from '../../../../util/input/schema.ts'
import type { DescribedRoute } from '../../../http/openapi.ts'
import { failureOf, OperationError, unless } from '../../../operations/failure.ts'
import { SCHEMAS_TOPIC } from '../../../operations/records/schema-sources.ts'
import { redriveGroupOf } from '../../../operations/redrive/bookmark.ts'
import type { Plan } from '../changes/change.ts'
import type { Context, Streamed } from '../context.ts'
import type { Permissions, RequestOf } from '../contract.ts'
import { canBeAsked, type Need, wordOf } from '../users/rights.ts'
import { type Needed, RESOURCES, type RouteSpec } from './row.ts'

/**
 * Brokers log the question about these if they refuse it, and one about a group makes a new cluster create its topic for groups.
 * So the list of all permissions leaves them out, and only a page with such a button asks.
 */
const ASKED_BY_ROUTE: ReadonlySet<Needed[1]> = new Set(['any topic', 'schemas', 'group of redrive', 'id of redrive'])

export type Run<Request, Result> = (context: Context, request: Request) => Promise<Result>
type Request = Readonly<Record<string, unknown>>

export type Route = DescribedRoute &
  Pick<RouteSpec, 'needs' | 'budget'> &
  (
    | { readonly kind: 'read'; readonly run: Run<Request, unknown> }
    | { readonly kind: 'change'; readonly run: Run<Request, Plan> }
    | { readonly kind: 'stream'; readonly run: Run<Request, Streamed> }
    | { readonly kind: 'session' }
  )

export const READ_ONLY = 'This console is read-only: it was started with --read-only.'

/** @throws OperationError that names the first field that does not fit */
export function checkRequest({ query, body }: Route, request: Request): Request {
  const schema: Value = (query ?? body)!
  const reason = (query && whyUnknown(request, schema.properties!, 'parameter')) ?? whyUnfit(request, schema)
  if (reason !== undefined) throw new OperationError('invalid', reason)
  return request
}

/** Returns the permissions that a route needs for the things that a request names. */
export function needsOf({ setup, client }: Context, { needs = [], kind }: Route, request: Request): Need[] {
  const { topic, toTopic: target = topic, group, transactionalId } = request
  // Another registry has rules of its own. But a change must not be open to everybody who can log in.
  const schemas = setup.registry === undefined || (kind === 'change' && client.user !== null) ? SCHEMAS_TOPIC : undefined
  const ofRedrive = typeof topic === 'string' ? redriveGroupOf(topic) : undefined
  const names = {
    cluster: '',
    'any topic': topic === undefined ? '' : undefined,
    'cluster of topic': topic === undefined ? undefined : '',
    topic,
    target,
    schemas,
    group,
    'group of redrive': ofRedrive,
    'transactional id': transactionalId,
    'id of redrive': ofRedrive,
  }
  return needs.flatMap(([operation, on]) => {
    const [name, resource] = [names[on], RESOURCES[on]]
    return typeof name === 'string' ? [{ operation, resource, name }] : []
  })
}

/** Throws the error again. Brokers say that a permission is missing, but not which, so this names it if it can. */
export async function refuseWithPermission(error: unknown, context: Context, route: Route, request: Request): Promise<never> {
  const { kind, code } = failureOf(error)
  if (kind !== 'denied' || code === undefined) throw error
  const { rights } = context.client
  const needs = needsOf(context, route, request)
  const unasked = needs.find(need => !canBeAsked(need) && wordOf(code) === `${need.resource}-authorization-failed`)
  const [lacking = unasked] = (await rights.lacking(needs).catch(unless('unreachable'))) ?? []
  throw lacking === undefined ? error : new OperationError('denied', rights.sentenceOn(lacking), { cause: error })
}

/** While the cluster cannot be asked, nothing counts as denied: a change then fails with the real cause. */
export async function permissionsAmong(
  all: readonly Route[],
  context: Context,
  request: RequestOf<'listPermissions'>,
): Promise<Permissions> {
  const { rights } = context.client
  const routes = all.filter(({ path }) => path === (request.route ?? path))
  if (routes.length === 0) throw new OperationError('invalid', 'route must be the path of a route, such as /api/topic/create.')
  const isOff = ({ kind }: Route): boolean => kind === 'change' && context.setup.isReadOnly
  const isAsked = ([, on]: Needed): boolean => request.route !== undefined || !ASKED_BY_ROUTE.has(on)
  const needs = routes.map(route =>
    isOff(route) ? [] : needsOf(context, { ...route, needs: route.needs?.filter(isAsked) ?? [] }, { ...request }),
  )
  const lacking = await rights.lacking(needs.flat()).catch(unless('unreachable'))
  const reasons = routes.flatMap((route, i) => {
    const need = needs[i]!.find(each => lacking?.has(each))
    if (isOff(route)) return [[route.path, READ_ONLY]]
    return need === undefined ? [] : [[route.path, rights.sentenceOn(need)]]
  })
  return { denied: Object.fromEntries(reasons) }
}
