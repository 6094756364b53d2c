// Joins each row of the table of routes (../contract.ts) with the function of the same name. The compiler holds each to its row.
import { flag, optional, struct } from '../../../../util/input/schema.ts'
import { plainText } from '../../../../util/quote.ts'
import { routeOf, typedQuery } from '../../../http/json-call.ts'
import { OperationError } from '../../../operations/failure.ts'
import * as aclChanges from '../changes/access.ts'
import * as brokers from '../changes/brokers.ts'
import type { Plan } from '../changes/change.ts'
import * as groups from '../changes/groups.ts'
import * as writes from '../changes/records.ts'
import * as redrives from '../changes/redrives.ts'
import * as topics from '../changes/topics.ts'
import type { Context, Streamed } from '../context.ts'
import { type AnswerOf, CONTRACT, type RequestOf, type RouteName } from '../contract.ts'
import { eventStream, watch } from '../events.ts'
import * as access from '../reads/access.ts'
import * as cluster from '../reads/cluster.ts'
import * as search from '../reads/search.ts'
import * as settings from '../reads/settings.ts'
import * as follow from '../records/follow.ts'
import * as records from '../records/records.ts'
import * as subjects from '../schemas/subjects.ts'
import { checkRequest, permissionsAmong, type Route, type Run, refuseWithPermission } from './route.ts'

export const DESCRIPTION_PATH = '/api/openapi.json'

type KindOf<Name extends RouteName> = (typeof CONTRACT)[Name]['kind']
type ResultOf<Name extends RouteName> = KindOf<Name> extends 'change' ? Plan : KindOf<Name> extends 'stream' ? Streamed : AnswerOf<Name>

const HANDLERS: { readonly [Name in RouteName as KindOf<Name> extends 'session' ? never : Name]: Run<RequestOf<Name>, ResultOf<Name>> } = {
  ...{ ...aclChanges, ...brokers, ...groups, ...writes, ...redrives, ...topics },
  ...{ ...access, ...cluster, ...search, ...settings, ...follow, ...records, ...subjects },
  listPermissions: (context, request) => permissionsAmong(ROUTES, context, request),
  watchReads,
}

const EXECUTE = { execute: optional(flag('Make the change. Without it, the response only says what would happen')) }

export const ROUTES: readonly Route[] = Object.entries(CONTRACT).map(([name, { request, ...row }]) => {
  const schema = struct({ ...request, ...(row.kind === 'change' && EXECUTE) })
  return { ...row, [row.method === 'GET' ? 'query' : 'body']: schema, run: Reflect.get(HANDLERS, name) } as Route
})

/** Routes that read records cannot be watched: they would read the same ones again and again. */
async function watchReads(context: Context, request: RequestOf<'watchReads'>): Promise<Streamed> {
  const reads = request.watch.map(address => {
    const [path = '', query] = address.split(/\?(.*)/s)
    const { route } = routeOf(ROUTES, { method: 'GET', path, description: DESCRIPTION_PATH })
    if (route.kind !== 'read' || route.budget !== undefined) throw new OperationError('invalid', `${plainText(path)} cannot be watched.`)
    const asked = checkRequest(route, typedQuery(new URLSearchParams(query), route.query!))
    return () => route.run(context, asked).catch(error => refuseWithPermission(error, context, route, asked))
  })
  return eventStream(context, watch(context, reads))
}
