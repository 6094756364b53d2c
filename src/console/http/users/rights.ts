// Asks the brokers what a user may do, to say so before a button is pressed. Source: the `authorizedOperations` of KIP-430.
// The brokers still decide each request themselves. A broker that does not tell counts as allowing everything.
import { type Cluster, Deadline, GroupCoordinator, refusal } from '../../../client/engine.ts'
import type { Connection } from '../../../net/kafka/connection.ts'
import { Metadata } from '../../../protocol/api/03-metadata.ts'
import { DescribeGroups } from '../../../protocol/api/15-describe-groups.ts'
import { DescribeCluster } from '../../../protocol/api/60-describe-cluster.ts'
import { NONE, TOPIC_AUTHORIZATION_FAILED } from '../../../protocol/errors.ts'
import { type AclOperation, OPERATION_CODES } from '../../../security/authorizer.ts'
import { plainText } from '../../../util/quote.ts'
import { failureOf } from '../failure.ts'
import { ANSWER_TIMEOUT_MS as TIMEOUT_MS } from '../records/range-reader.ts'

export interface Need {
  readonly operation: AclOperation
  readonly resource: 'topic' | 'group' | 'cluster' | 'transactional-id'
  /** '' for the cluster. */
  readonly name: string
  /** False: only a refusal shows that the user lacks it. */
  readonly canBeAsked: boolean
}

/** The time for an answer on the cluster, if the last one can stand in for it. */
const SHORT_TIMEOUT_MS = 1000
const ALL = -1
/** Later versions answer for classic groups alone. */
const GROUPS_VERSION = 5

/** `DESCRIBE_CONFIGS` is `describe-configs` in `ottla acl`. */
export const wordOf = (name: string): string => name.toLowerCase().replaceAll('_', '-')

export class Rights {
  readonly #cluster: Cluster
  readonly #user: string | null
  /** The last answer for the cluster as a whole. With it, a node can be started while no broker serves. */
  #onCluster: number | undefined

  /** @param cluster  is closed with this object */
  constructor(cluster: Cluster, user: string | null) {
    this.#cluster = cluster
    this.#user = user
    this.#onCluster = user === null ? ALL : undefined
  }

  /** Returns those of the needs that the user certainly lacks. */
  async lacking(needs: readonly Need[]): Promise<ReadonlySet<Need>> {
    const asked = new Map<string, Promise<number>>()
    const lacks = async (need: Need) => {
      if (!need.canBeAsked) return []
      const key = `${need.resource} ${need.name}`
      if (!asked.has(key)) asked.set(key, this.#operationsOn(need))
      return ((await asked.get(key)!) & (1 << OPERATION_CODES[need.operation])) === 0 ? [need] : []
    }
    return new Set((await Promise.all(needs.map(lacks))).flat())
  }

  sentenceOn({ operation, resource, name }: Need): string {
    const who = this.#user === null ? 'The user of this console' : `User ${plainText(this.#user)}`
    return `${who} lacks the permission ${wordOf(operation)} on ${resource === 'cluster' ? 'the cluster' : `${resource} ${plainText(name)}`}.`
  }

  close(): void {
    this.#cluster.close()
  }

  /** Returns a bit for each allowed operation. */
  async #operationsOn({ resource, name }: Need): Promise<number> {
    const cluster = this.#cluster
    const last = resource === 'cluster' ? this.#onCluster : undefined
    const deadline = new Deadline(cluster.env.clock, last === undefined ? TIMEOUT_MS : SHORT_TIMEOUT_MS)
    const ask = async () => {
      if (resource === 'group') return onGroup(await new GroupCoordinator(cluster, name).connection(), name)
      const connection = await cluster.connectedInTime(deadline, cluster.anyConnection())
      return resource === 'topic' ? onTopic(connection, name) : onCluster(connection)
    }
    try {
      const bits = await cluster.retrying(deadline, ask)
      // The value for "not told" is the only negative one.
      const known = bits < 0 ? ALL : bits
      if (resource === 'cluster') this.#onCluster = known
      return known
    } catch (error) {
      const { kind } = failureOf(error)
      if (kind === 'denied') return 0
      if (kind === 'unreachable' && last !== undefined) return last
      throw error
    }
  }
}

async function onTopic(connection: Connection, name: string): Promise<number> {
  const request = { topics: [{ name }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true }
  const [topic] = (await connection.request(Metadata, request, { timeoutMs: TIMEOUT_MS })).topics
  return topic?.errorCode === TOPIC_AUTHORIZATION_FAILED ? 0 : (topic?.topicAuthorizedOperations ?? ALL)
}

async function onGroup(connection: Connection, groupId: string): Promise<number> {
  const version = Math.min(GROUPS_VERSION, connection.versionOf(DescribeGroups) ?? 0)
  const request = { groups: [groupId], includeAuthorizedOperations: true }
  const { errorCode, authorizedOperations } = (await connection.request(DescribeGroups, request, { version, timeoutMs: TIMEOUT_MS }))
    .groups[0]!
  if (errorCode !== NONE) throw refusal(errorCode, `group '${groupId}'`, null)
  return authorizedOperations
}

async function onCluster(connection: Connection): Promise<number> {
  if (connection.versionOf(DescribeCluster) === undefined) return ALL
  const answer = await connection.request(DescribeCluster, { includeClusterAuthorizedOperations: true }, { timeoutMs: TIMEOUT_MS })
  if (answer.errorCode !== NONE) throw refusal(answer.errorCode, 'the cluster', answer.errorMessage)
  return answer.clusterAuthorizedOperations
}
