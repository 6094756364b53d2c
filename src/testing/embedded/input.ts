// The options of `startCluster`, and tables of the arguments that tests may pass to `startCluster` and to the methods of its cluster.

import { NODE_TLS, type NodeTls } from '../../config/given-tls.ts'
import type { Logger } from '../../env/env.ts'
import {
  type Calls,
  callback,
  either,
  flag,
  having,
  listOf,
  logger,
  mapOf,
  milliseconds,
  name,
  nullable,
  objectOf,
  oneOf,
  optional,
  properties,
  readInput,
  rejecting,
  secret,
  text,
  throwing,
  whole,
} from '../../util/shape.ts'
import { tellUnknownTo } from '../../util/tell-unknown.ts'
import type { Cluster } from '../cluster.ts'
import type { OneWay } from '../faults.ts'
import type { RequestFault, RequestFilter } from '../requests/request-faults.ts'
import type { Snapshot } from '../snapshot/snapshot.ts'
import type { NodeProperties } from './properties.ts'

/** Options of `startCluster`. */
export interface StartClusterOptions {
  /** Number of nodes, with ids from 1 on. Default: 3. */
  readonly nodes?: number
  /**
   * Directory for the nodes' data, in `node-1`, `node-2` and so on. The data is kept, and a later cluster can continue with it.
   * Default: data is in memory.
   */
  readonly directory?: string
  /** Whether to keep the data on disk, in a temporary directory that is deleted when the cluster closes. Default: false. */
  readonly onDisk?: boolean
  /**
   * Whether clients connect with TLS. With `true`, the cluster makes a certificate and an authority of its own, and `cluster.tls` is the
   * option with which clients trust it. Or give the certificate and key that all nodes show, as PEM text.
   * Default: as `listeners` of `config` says.
   */
  readonly tls?: boolean | NodeTls
  /**
   * Users with their secrets, such as `{ alice: 'secret' }`. Clients then have to log in, by PLAIN or SCRAM.
   * Default: everybody may connect.
   */
  readonly users?: Readonly<Record<string, string>>
  /** Kafka's configuration keys for all nodes, as in server.properties. */
  readonly config?: Readonly<Record<string, string | number | boolean | undefined>>
  /** Configuration keys for single nodes, by node id. They override `config`. */
  readonly nodeConfig?: Readonly<Record<number, Readonly<Record<string, string | number | boolean | undefined>>>>
  /**
   * A snapshot of another cluster, whose topics, records, groups and settings this one begins with. Both go on independently.
   * `nodes` is then the number of nodes of that cluster, and `config` overrides its configuration.
   */
  readonly from?: Snapshot
  /** Receives the log lines of all nodes. Default: errors go to stderr. Each failure also contains the last log lines of the nodes. */
  readonly logger?: Logger
}

/** Options of methods that wait. */
export interface WaitOptions {
  /** Time limit in milliseconds. Default: 30 s. */
  readonly timeoutMs?: number
}

const MAX_NODES = 100

const OPTIONS = objectOf<StartClusterOptions>(
  {
    nodes: optional(whole(1, MAX_NODES)),
    directory: optional(text),
    onDisk: optional(flag),
    tls: nullable(either('true, false, or { cert, key }', flag, NODE_TLS)),
    users: nullable(mapOf(secret)),
    config: optional(properties),
    nodeConfig: optional(mapOf(properties)),
    logger: nullable(logger),
    from: optional(having('save', 'a snapshot, as cluster.snapshot() returns it')),
  },
  {
    expected: 'options such as { nodes: 3 }',
    instead: {
      brokers: 'Use nodes.',
      size: 'Use nodes.',
      dataDirectory: 'Use directory.',
      memory: 'Data is in memory unless directory or onDisk is set.',
      snapshot: 'Use from.',
      seed: 'Use from.',
      port: 'Each node takes free ports; cluster.bootstrapServers names them.',
      topics: 'kafka.admin().createTopics([...]) makes topics.',
    },
  },
)

export interface ReadOptions extends StartClusterOptions {
  readonly config?: NodeProperties
  readonly nodeConfig?: Readonly<Record<number, NodeProperties>>
}

/** @throws TypeError or RangeError if an option is not valid */
export function readOptions(given: StartClusterOptions): ReadOptions {
  const tell: ReturnType<typeof tellUnknownTo> = (call, field) => tellUnknownTo(given.logger)(call, field)
  return readInput({ call: 'startCluster' }, OPTIONS, given, tell) as ReadOptions
}

const id = whole(0)
const partition = optional(whole(0))
const place = either("the id of a node or 'clients'", oneOf('clients'), id)
const places = listOf(place)
const wait = { timeoutMs: nullable(milliseconds) }
const options = optional(objectOf<WaitOptions>(wait))
const other = optional(objectOf<WaitOptions & { not?: number }>({ ...wait, not: optional(id) }))

const filter = { topic: optional(name), group: optional(name), clientId: optional(text), node: optional(id) }
const fault = objectOf<RequestFault>(
  {
    ...filter,
    error: optional(name),
    loseAnswer: optional(flag),
    close: optional(flag),
    delayMs: optional(milliseconds),
    times: optional(whole(1)),
  },
  {
    expected: "a fault such as { error: 'NOT_ENOUGH_REPLICAS' }",
    instead: {
      ...Object.fromEntries(['groupId', 'consumerGroup'].map(key => [key, 'Use group.'])),
      ...Object.fromEntries(['errorCode', 'code'].map(key => [key, "Use error with Kafka's name, such as 'NOT_ENOUGH_REPLICAS'."])),
      ...Object.fromEntries(['delay', 'timeoutMs'].map(key => [key, 'Use delayMs.'])),
      count: 'Use times.',
    },
  },
)

export const CLUSTER_CALLS: Calls<Cluster> = {
  kill: rejecting({ id, options: optional(objectOf<{ power?: boolean }>({ power: optional(flag) })) }),
  stop: rejecting({ id }),
  restart: rejecting({ id }),
  pause: rejecting({ id }),
  resume: rejecting({ id }),
  partition: rejecting({
    sides: either('two lists of nodes, or { from, to }', places, objectOf<OneWay>({ from: places, to: places })),
    other: optional(places),
  }),
  slowDisk: rejecting({ id, options: optional(objectOf<{ delayMs?: number }>({ delayMs: optional(milliseconds) })) }),
  fullDisk: rejecting({ id }),
  clockJump: rejecting({
    id,
    options: objectOf<{ offsetMs: number }>({ offsetMs: milliseconds }, { expected: 'options such as { offsetMs: 3600000 }' }),
  }),
  heal: rejecting(),
  fail: throwing({ api: name, fault }),
  requests: throwing({ api: optional(name), filter: optional(objectOf<RequestFilter>(filter)) }),
  forgetRequests: throwing(),
  leaderOf: throwing({ topic: name, partition }),
  isrOf: throwing({ topic: name, partition }),
  controller: throwing(),
  waitFor: rejecting({ what: text, condition: callback, options }),
  waitForLeader: rejecting({ topic: name, partition, options: other }),
  waitForController: rejecting({ options: other }),
  waitForAllInSync: rejecting({ options: optional(objectOf<WaitOptions & { topic?: string }>({ ...wait, topic: optional(name) })) }),
  snapshot: rejecting(),
  check: rejecting(),
  close: rejecting(),
}
