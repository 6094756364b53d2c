// Compares the topology of an application with the topics of the cluster: which topics are missing, how many partitions the internal ones
// need, and how many tasks each subtopology has. Facts: KIP-1071; Kafka's InternalTopicManager, RepartitionTopics,
// CopartitionedTopicsEnforcer, ChangelogTopics. We differ from Kafka: repartition topics that are read together need one number of
// partitions, but not the same as all others of the application.
import { STREAMS_INVALID_TOPOLOGY } from '../../../protocol/errors.ts'
import type { Refusal, Topics } from '../assigned/types.ts'
import { inputsOf, internalTopicsOf, type Subtopology, type Topology } from './group.ts'

/** Says why the members get no tasks, or what they should know. The codes are Kafka's. */
export interface Status {
  readonly statusCode: number
  readonly statusDetail: string
}

export const STATUS = {
  staleTopology: 0,
  missingSourceTopics: 1,
  incorrectlyPartitionedTopics: 2,
  missingInternalTopics: 3,
  shutdownApplication: 4,
  assignmentDelayed: 5,
  missingClientTags: 6,
} as const

export interface InternalTopic {
  readonly name: string
  readonly numPartitions: number
  /** -1: the default of the cluster. */
  readonly replicationFactor: number
  readonly configs: readonly { readonly name: string; readonly value: string }[]
}

export interface ResolvedTopology {
  /** Number of tasks by subtopology id, in the order of the ids. Empty while a source topic is missing, or topics do not fit together. */
  readonly taskCounts: ReadonlyMap<string, number>
  /** Number of partitions that each internal topic has or shall have. */
  readonly partitionCounts: ReadonlyMap<string, number>
  readonly missing: readonly InternalTopic[]
  /** Undefined: all topics are as they should be, and members can get tasks. */
  readonly trouble: Status | undefined
}

/** At most this many names stand in a message. */
const SHOWN_NAMES = 3
/** The topology of a large application has some hundred. */
const MAX_SUBTOPOLOGIES = 1000
const MAX_TASKS = 50_000

/** Thrown within this file alone. */
class Unfit extends Error {
  readonly reason: Status | Refusal

  constructor(reason: Status | Refusal) {
    super('the topology and the topics do not fit')
    this.reason = reason
  }
}

/** @returns a refusal if no topics could make the topology work */
export function resolveTopology(topology: Topology, { byName }: Topics): ResolvedTopology | Refusal {
  const subtopologies = [...topology.subtopologies].sort((a, b) => (a.subtopologyId < b.subtopologyId ? -1 : 1))
  const existing = (name: string) => byName.get(name)?.partitions.length
  try {
    return resolve(subtopologies, existing)
  } catch (error) {
    if (!(error instanceof Unfit)) throw error
    const { reason } = error
    return 'errorCode' in reason ? reason : { taskCounts: new Map(), partitionCounts: new Map(), missing: [], trouble: reason }
  }
}

type CountOf = (topic: string) => number | undefined

function resolve(subtopologies: readonly Subtopology[], existing: CountOf): ResolvedTopology {
  if (subtopologies.length > MAX_SUBTOPOLOGIES) refuse(`The topology has more than ${MAX_SUBTOPOLOGIES} subtopologies.`)
  const absent = [...new Set(subtopologies.flatMap(({ sourceTopics }) => sourceTopics))].filter(name => existing(name) === undefined)
  if (absent.length > 0) fail(STATUS.missingSourceTopics, `Source topics ${listed(absent.sort())} are missing.`)
  const decided = repartitionCounts(subtopologies, existing)
  const countOf = (name: string) => existing(name) ?? decided.get(name)
  const repartitionTopics = subtopologies.flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics)
  const fixed = new Set(repartitionTopics.filter(({ partitions }) => partitions !== 0).map(({ name }) => name))
  for (const subtopology of subtopologies) for (const group of copartitionedIn(subtopology)) align(group, { fixed, decided, countOf })
  const taskCounts = new Map<string, number>()
  const partitionCounts = new Map<string, number>()
  for (const subtopology of subtopologies) {
    const taskCount = Math.max(...inputsOf(subtopology).map(name => countOf(name)!))
    if (taskCount < 1) refuse(`Subtopology ${subtopology.subtopologyId} reads no topic.`)
    taskCounts.set(subtopology.subtopologyId, taskCount)
    for (const { name, partitions } of subtopology.repartitionSourceTopics) partitionCounts.set(name, partitions || decided.get(name)!)
    for (const { name } of subtopology.stateChangelogTopics) partitionCounts.set(name, taskCount)
  }
  const taskCount = [...taskCounts.values()].reduce((sum, count) => sum + count, 0)
  if (taskCount > MAX_TASKS) refuse(`The topology has ${taskCount} tasks, but the limit is ${MAX_TASKS}.`)
  const missing = missingOf(subtopologies, partitionCounts, existing)
  const names = missing.map(({ name }) => name)
  const statusDetail = `Internal topics are missing: ${listed(names)}`
  const trouble = missing.length === 0 ? undefined : { statusCode: STATUS.missingInternalTopics, statusDetail }
  return { taskCounts, partitionCounts, missing, trouble }
}

/**
 * A repartition topic has the number of partitions that the application wants, or as many as the largest topic from which its records come.
 * Subtopologies may write to each other in a chain, so this goes on until no number is missing.
 */
function repartitionCounts(subtopologies: readonly Subtopology[], existing: CountOf): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { repartitionSourceTopics } of subtopologies)
    for (const { name, partitions } of repartitionSourceTopics) if (partitions !== 0) counts.set(name, partitions)
  for (;;) {
    const open = subtopologies.filter(({ repartitionSinkTopics }) => repartitionSinkTopics.some(name => !counts.has(name)))
    if (open.length === 0) break
    const before = counts.size
    for (const { sourceTopics, repartitionSourceTopics, repartitionSinkTopics } of open) {
      const inputs = [...sourceTopics.map(existing), ...repartitionSourceTopics.map(({ name }) => counts.get(name))]
      const known = inputs.filter(count => count !== undefined)
      if (known.length === 0) continue
      for (const name of repartitionSinkTopics) if (!counts.has(name)) counts.set(name, Math.max(...known))
    }
    if (counts.size === before) refuse('The repartition topics only feed each other, so their partition count cannot be determined.')
  }
  for (const { repartitionSourceTopics } of subtopologies) {
    const unfed = repartitionSourceTopics.find(({ name }) => !counts.has(name))
    if (unfed !== undefined) refuse(`No subtopology writes to the repartition topic ${unfed.name}.`)
  }
  return counts
}

/** The groups of topics whose records the subtopology joins. The members of a group need the same number of partitions. */
function copartitionedIn({ subtopologyId, sourceTopics, repartitionSourceTopics, copartitionGroups }: Subtopology): string[][] {
  return copartitionGroups.map(group => {
    const names = [
      ...group.sourceTopics.map(i => sourceTopics[i]),
      ...group.repartitionSourceTopics.map(i => repartitionSourceTopics[i]?.name),
    ]
    return names.map(name => name ?? refuse(`A copartition group of subtopology ${subtopologyId} names a topic that does not exist.`))
  })
}

interface Counts {
  /** Repartition topics whose number of partitions the application has set. */
  readonly fixed: ReadonlySet<string>
  /** The number of partitions of each repartition topic. */
  readonly decided: Map<string, number>
  readonly countOf: CountOf
}

/** Gives the repartition topics of the group the number of partitions that its other topics have. */
function align(group: readonly string[], { fixed, decided, countOf }: Counts): void {
  if (group.length === 0) return
  const external = group.filter(name => !decided.has(name))
  const leading = external.length > 0 ? external : group.filter(name => fixed.has(name))
  const counts = new Map((leading.length > 0 ? leading : group).map(name => [name, countOf(name)!]))
  const count = Math.max(...counts.values())
  if (leading.length > 0 && [...counts.values()].some(each => each !== count)) unequal(counts)
  for (const name of group) {
    if (!decided.has(name)) continue
    if (fixed.has(name) && countOf(name) !== count) {
      const own = `Number of partitions [${countOf(name)}] of repartition topic [${name}]`
      fail(
        STATUS.incorrectlyPartitionedTopics,
        `${own} doesn't match number of partitions [${count}] of the source topic. It is co-partitioned with ${listed(leading)}.`,
      )
    }
    decided.set(name, count)
  }
}

function missingOf(subtopologies: readonly Subtopology[], counts: ReadonlyMap<string, number>, existing: CountOf): InternalTopic[] {
  const missing = new Map<string, InternalTopic>()
  for (const { name, replicationFactor, topicConfigs } of subtopologies.flatMap(internalTopicsOf)) {
    const [numPartitions, there] = [counts.get(name)!, existing(name)]
    if (there === undefined) {
      const configs = topicConfigs.map(({ key, value }) => ({ name: key, value }))
      missing.set(name, { name, numPartitions, replicationFactor: replicationFactor || -1, configs })
    } else if (there !== numPartitions)
      fail(STATUS.incorrectlyPartitionedTopics, `Topic ${name} has ${there} partitions, but the application needs ${numPartitions}.`)
  }
  return [...missing.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
}

function unequal(counts: ReadonlyMap<string, number>): never {
  const each = [...counts].sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, count]) => `${name} has ${count}`)
  return fail(STATUS.incorrectlyPartitionedTopics, `Co-partitioned topics need the same number of partitions: ${each.join(', ')}`)
}

function fail(statusCode: number, statusDetail: string): never {
  throw new Unfit({ statusCode, statusDetail })
}

function refuse(errorMessage: string): never {
  throw new Unfit({ errorCode: STREAMS_INVALID_TOPOLOGY, errorMessage })
}

function listed(names: readonly string[]): string {
  const rest = names.length - SHOWN_NAMES
  return names.slice(0, SHOWN_NAMES).join(', ') + (rest > 0 ? ` and ${rest} more` : '')
}
