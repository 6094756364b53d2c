// The control API of `ottla start --control`: one table with the path, the description and the action of each request.
// The words are those of the embedded cluster (../cluster.ts), which also checks the values.

import { fields, flag, list, text, type Value, whole } from '../../../util/input/schema.ts'
import { REQUEST_FILTER_FIELDS } from '../faults/table.ts'
import type { RequestFilter } from '../requests/request-faults.ts'
import { CLUSTER_ROUTES } from './cluster-routes.ts'
import { FAULT_ROUTES, STATUS, statusOf } from './fault-routes.ts'
import type { Call, Route } from './route.ts'
import { SCOPE_ROUTES } from './scope-routes.ts'

const REQUEST = fields({
  api: text("Name of Kafka's API"),
  version: whole('Version of the API'),
  clientId: text('`client.id` of the client'),
  topics: list(text('Name of a topic')),
  groups: list(text('Name of a consumer group')),
  node: whole('Node that received the request'),
  timestamp: whole('Time of arrival in milliseconds since 1970'),
  answered: flag('False until the broker has responded to the request'),
  error: text('The first error in the response; missing if there is none'),
})
/** An answer that is plain text in place of JSON. */
export const TEXT: Value = { type: 'string', description: 'Contents of the file' }

async function status(call: Call): Promise<object> {
  const { cluster, clusterId, bootstrapServers } = call.bed
  if (cluster !== undefined) return { ...statusOf(call), embedded: true }
  return {
    clusterId,
    bootstrapServers,
    controller: await call.bed.controller().catch(() => undefined),
    nodes: [],
    faults: [],
    embedded: false,
  }
}

const WHOLE_STATUS = fields({
  ...STATUS.properties,
  embedded: flag('False if the tests use an external Kafka, whose nodes are not listed'),
})

const WHOLE_CLUSTER: readonly Route[] = [
  { method: 'GET', path: '/status', summary: 'The cluster, its nodes and the faults of requests', answer: WHOLE_STATUS, act: status },
  {
    method: 'POST',
    path: '/reset',
    summary:
      'Resets the cluster to its initial state. Works like the end of a scope, but also removes everything created outside scopes, and empties GET /requests',
    answer: WHOLE_STATUS,
    async act(call) {
      await call.bed.renew({ mayRejoin: true })
      await call.createTopics()
      call.faults.clear()
      return status(call)
    },
  },
  {
    method: 'GET',
    path: '/snapshot',
    summary: 'The state of the cluster as a file, for `ottla start --control PORT --from FILE` or `Snapshot.load`',
    answer: TEXT,
    act: async ({ cluster }) => (await cluster.snapshot()).toText(),
  },
  {
    method: 'GET',
    path: '/requests',
    summary: 'The last requests that clients have sent, the oldest first',
    query: { api: text('Only requests of this Kafka API'), ...REQUEST_FILTER_FIELDS },
    answer: list(REQUEST),
    act({ cluster, query }) {
      const { api, ...others } = query
      return cluster.requests(api, others as RequestFilter)
    },
  },
  {
    method: 'POST',
    path: '/check',
    summary: "Checks the cluster's invariants, such as equal logs of all in-sync replicas; status 500 lists the violations",
    answer: fields({}),
    async act({ cluster }) {
      await cluster.check()
      return {}
    },
  },
]

/** By the headings of docs/reference/control-api.md. */
export const ROUTE_GROUPS = {
  Tests: SCOPE_ROUTES,
  'Leaders and groups': CLUSTER_ROUTES,
  Faults: FAULT_ROUTES,
  'The whole cluster': WHOLE_CLUSTER,
}

export const ROUTES: readonly Route[] = Object.values(ROUTE_GROUPS).flat()
