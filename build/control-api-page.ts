// Writes docs/reference/control-api.md from the table of routes. test/products/testing/control/page.test.ts compares the two; with UPDATE=1
// it writes the page.
import { FAILURES } from '../src/products/testing/control/failures.ts'
import type { Route } from '../src/products/testing/control/route.ts'
import { ROUTE_GROUPS } from '../src/products/testing/control/routes.ts'
import type { Value } from '../src/util/input/schema.ts'

const INTRODUCTION = `# The control API

A test kit over HTTP, for [tests in any language](../develop/other-languages.md). These commands serve it, for a cluster
whose nodes share one process and keep their data in memory:

| command | for |
|---|---|
| \`ottla run -n 3 -- COMMAND\` | one command, which finds the API in \`OTTLA_CONTROL\` |
| \`ottla start -n 3 --control 9000\` | a terminal, or a service in CI |
| \`ottla start -n 3 --for-tests\` | a test runner that [starts it itself](#starting-it-from-a-test-runner) |

\`\`\`sh
curl -X POST localhost:9000/nodes/1/kill
curl localhost:9000/faults -H 'Content-Type: application/json' \\
  -d '{"api": "Produce", "topic": "orders", "error": "NOT_ENOUGH_REPLICAS", "times": 2}'
curl 'localhost:9000/requests?api=Produce'
\`\`\`

[examples/faults.py](../../examples/faults.py) is a whole test. \`GET /openapi.json\` describes every field and response.

- Bodies are JSON, of at most 8 MiB. Below, \`?\` marks a field that may be left out or be \`null\`.
- A wait ends after its \`timeoutMs\`, or when its caller hangs up. Any other call ends after 60 s at the latest.
- The API is for programs on this machine. \`--control 0.0.0.0:9000\` opens it to others, for example from a container.
  Whoever reaches it can stop the cluster. Web pages cannot use it.
`

const SCOPES = `## The end of a scope
It undoes all faults, and removes what is younger than the scope: topics, groups, members, open transactions, settings,
ACLs, quotas, users and schemas. Consumers that were left open get no more records. The response comes when all replicas are
in sync and no leader will move any more.

- Scopes nest by \`parent\`. The topics and consumers of a class outlast its tests. Wait for \`settled\` before the first test,
  because a member that joins during a test counts as part of it.
- An older consumer that a fault has disconnected or expelled is recognized by its \`client.id\`, and stays.
- Scopes that overlap without being nested share the cluster, and the last one cleans up. If a crashed test has left its
  scope open, call \`POST /reset\`: no clean-up waits for that scope afterwards.
- A scope that begins while all nodes are down, or a coordinator is missing, cannot see what is older. It only undoes faults.
- Older topics and groups keep new records, partitions and offsets. Changed passwords stay too, and so does an open
  transaction of an older producer, because an abort would end that producer.
- After \`POST /reset\`, unlike after a scope, consumers that still poll join their groups again.
- A client that was left open can still write and create topics, and after a fault also read. The response has
  \`"strays": true\` if one may do so. Close your clients, or give topics fresh names.
- A client that serves the consumers of several tests over one connection, as Sarama's can, always needs fresh names.

## Keys, values and headers
Each is \`null\`, or an object with one field. All forms keep every byte.

| form | in responses |
|---|---|
| \`{"text": "apples"}\`, in requests also \`"apples"\` | for UTF-8 |
| \`{"json": "{\\"id\\": 9007199254740993}"}\` | for a value that is a JSON object or array |
| \`{"base64": "AP8="}\` | for all else |

Headers are a list: \`[{"name": "trace", "value": {"text": "7"}}]\`. Matchers compare JSON by its content, and whole numbers
of any size exactly. \`next\` and the matchers also see the records of open and aborted transactions. But \`expect/each-once\`
holds only when all records are committed, and \`expect/records\` when at least one is.
`

const END = `## Starting it from a test runner
\`ottla start --for-tests\` takes free ports, and prints one line of JSON with \`bootstrapServers\`, \`control\`, \`nodes\`, and
the \`variables\` that \`ottla run\` would set. \`clientProperties\` has the settings of clients, for \`java\` and \`librdkafka\`.

- It ends when its standard input closes, so give it a pipe and keep that open. It ignores Ctrl-C, which its owner gets too.
- No environment variable is a setting, and an unknown key of \`-X\` is only a remark.
- \`--node-id 0\` counts the nodes from 0, \`--port 9092,9095\` has a port for each, and \`--host localhost\` puts that name
  into the addresses.

## An external Kafka
\`OTTLA_TEST_KAFKA=host:port\` points \`ottla run\`, \`--for-tests\` and the fixtures for Node, Python and Java at a Kafka that
runs already, without a login. Options for the brokers have no effect then.

- Faults, \`/reset\`, \`/requests\`, \`/snapshot\` and \`/check\` return \`unsupported\`, and the fixtures skip the test. So they do
  for tests that ask for users, TLS or a schema registry. Jest cannot skip a test that has begun: there, \`kafka.cluster\`
  must stand in the test's own body.
- The end of a scope deletes only the topics that it created by \`topics\`. Give groups the name of the test's topic.
- \`settled\` cannot see fetch requests, and waits until the members have had their partitions for 1 s.
- Each wait asks for all topics and groups, so use a Kafka that is meant for tests.
`

export function controlApiPage(): string {
  const groups = Object.entries(ROUTE_GROUPS).map(([title, routes]) =>
    table(`## ${title}`, ['request', 'fields', 'effect'], routes.map(rowOf)),
  )
  const failures = table(
    '## Failures\nThe body is `{"error": "…", "kind": "…"}`. `error` is written for the author of the test.\n',
    ['kind', 'status', 'meaning'],
    FAILURES.map(({ kind, status, meaning }) => [`\`${kind}\``, String(status), meaning]),
  )
  return [INTRODUCTION, ...groups, SCOPES, failures, END].join('\n')
}

function rowOf({ method, path, summary, body, query = {} }: Route): string[] {
  const { properties = query, required = [] }: Value = body ?? {}
  const names = Object.keys(properties).map(name => `\`${name}${required.includes(name) ? '' : '?'}\``)
  return [`\`${method} ${path}\``, names.join(' '), summary]
}

function table(head: string, columns: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |\n`
  return `${head}\n${line(columns)}|${'---|'.repeat(columns.length)}\n${rows.map(line).join('')}`
}
