// Asks for the offsets of partitions, and for the size and the end of each copy.
// Facts: a follower answers ListOffsets with its own log end offset if the request has the replica id -2, which is meant for debugging.
// A copy that is in sync has all records below the high watermark, so only the others are asked.
import { askForNodeReport } from '../../../../client/internal.ts'
import { ListOffsets } from '../../../../protocol/api/02-list-offsets.ts'
import { DescribeLogDirs } from '../../../../protocol/api/35-describe-log-dirs.ts'
import { byTopic, groupByTopic } from '../../../../protocol/assignment/topic-partition.ts'
import { errorName, NONE } from '../../../../protocol/errors.ts'
import { liveBrokerIds, type PartitionFacts, partitionOf, sumOfAll, type TopicFacts, withSample } from '../facts.ts'
import type { Request } from './brokers.ts'
import { answered, ask, check, isOver, mayAsk, type Poll, perBroker } from './poll.ts'

interface Question {
  readonly replicaId: number
  readonly isolationLevel: number
  readonly timestamp: number
}

const START: Question = { replicaId: -1, isolationLevel: 0, timestamp: -2 }
const STABLE_END: Question = { replicaId: -1, isolationLevel: 1, timestamp: -1 }
const END: Question = { replicaId: -1, isolationLevel: 0, timestamp: -1 }
const END_OF_COPY: Question = { ...END, replicaId: -2 }

const END_SAMPLES = { stepMs: 1000, spanMs: 60_000 }
const MOST_END_SAMPLES = 5
const REPORT_MS = { every: 5000, stale: 30_000 }
const DISK_SAMPLES = { stepMs: 15_000, spanMs: 300_000 }

export async function askOffsets(poll: Poll, topics: readonly TopicFacts[]): Promise<void> {
  const partitions = topics.flatMap(topic => topic.partitions)
  const fresh = new Set<PartitionFacts>()
  const ofLeader = async (nodeId: number, led: readonly PartitionFacts[]) => {
    const answers = await ask(poll, 'offsets', nodeId, async (connection, options) => {
      const list = (some: readonly PartitionFacts[], question: Question) => listOffsets(some, question)(connection, options)
      const ends = await list(led, END)
      // Neither of the other two offsets goes back or passes the end. So one that is at the end need not be asked for.
      const apart = (offset: 'logStartOffset' | 'lastStableOffset') => led.filter(each => each[offset] !== ends.get(each))
      const [starts, stableEnds] = await Promise.all([list(apart('logStartOffset'), START), list(apart('lastStableOffset'), STABLE_END)])
      return { starts, stableEnds, ends }
    })
    if (answers === undefined) return
    for (const [partition, end] of answers.ends) {
      // The end is the oldest of the three answers.
      const start = answers.starts.get(partition) ?? partition.logStartOffset
      partition.logStartOffset = start === null ? null : Math.min(start, end)
      partition.lastStableOffset = Math.min(answers.stableEnds.get(partition) ?? end, end)
      partition.highWatermark = end
      for (const inSync of partition.isr) copyOf(partition, inSync).endOffset = end
      fresh.add(partition)
    }
  }
  const ofFollower = async (nodeId: number, followed: readonly PartitionFacts[]) => {
    for (const [partition, end] of (await ask(poll, 'offsets', nodeId, listOffsets(followed, END_OF_COPY))) ?? [])
      copyOf(partition, nodeId).endOffset = end
  }
  const live = liveBrokerIds(poll.facts)
  if (partitions.length === 0) answered(poll, 'offsets')
  await Promise.all([
    perBroker(partitions, ({ leaderId }) => [leaderId], ofLeader),
    perBroker(partitions, ({ replicas, isr }) => replicas.filter(id => !isr.includes(id) && live.includes(id)), ofFollower),
  ])
  for (const topic of topics) {
    const value = sumOfAll(topic.partitions.map(({ highWatermark }) => highWatermark))
    if (value !== null) topic.ends = withSample(topic.ends, { at: poll.at, value }, END_SAMPLES).slice(-MOST_END_SAMPLES)
    if (topic.partitions.every(partition => partition.leaderId < 0 || fresh.has(partition))) topic.updatedAt = poll.at
  }
}

/** Partitions with an error are left out. Their leader has changed, which the next poll finds out. */
function listOffsets(partitions: readonly PartitionFacts[], question: Question): Request<Map<PartitionFacts, number>> {
  const { replicaId, isolationLevel, timestamp } = question
  return async (connection, options) => {
    if (partitions.length === 0) return new Map()
    const asked = groupByTopic(partitions)
    const topics = [...asked].map(([name, own]) => ({
      name,
      partitions: own.map(({ partition }) => ({ partitionIndex: partition, currentLeaderEpoch: -1, timestamp })),
    }))
    const answer = await connection.request(
      ListOffsets,
      { replicaId, isolationLevel, acceptsOldEnd: true, topics, timeoutMs: options.timeoutMs },
      options,
    )
    const offsets = new Map<PartitionFacts, number>()
    for (const { name, partitions: answers } of answer.topics) {
      const own = asked.get(name) ?? []
      for (const [i, { partitionIndex, errorCode, offset }] of answers.entries()) {
        // Brokers mostly answer in the order of the request.
        const partition = own[i]?.partition === partitionIndex ? own[i] : own.find(each => each.partition === partitionIndex)
        if (partition !== undefined && errorCode === NONE && offset >= 0) offsets.set(partition, offset)
      }
    }
    return offsets
  }
}

/** @param topics  null: all, also those that the user may not describe */
export async function askDisks(poll: Poll, topics: readonly TopicFacts[] | null): Promise<void> {
  const { facts } = poll
  if (!mayAsk(poll, facts.parts.disks.problem, facts.parts.disks.triedAt)) return
  const partitions = topics?.flatMap(topic => topic.partitions)
  await Promise.all(
    liveBrokerIds(facts).map(async nodeId => {
      const request = { topics: partitions === undefined ? null : byTopic(partitions.filter(({ replicas }) => replicas.includes(nodeId))) }
      const directories = await ask(poll, 'disks', nodeId, async (connection, options) => {
        const { errorCode, results } = await connection.request(DescribeLogDirs, request, options)
        check(errorCode)
        return results
      })
      const broker = facts.brokers.get(nodeId)
      if (directories === undefined || broker === undefined) return
      broker.disks = directories.map(({ logDir: path, errorCode, totalBytes, usableBytes: value, topics: logs }) => ({
        path,
        ...(topics === null && { logBytes: logs.flatMap(log => log.partitions).reduce((sum, each) => sum + each.partitionSize, 0) }),
        totalBytes: totalBytes < 0 ? null : totalBytes,
        free: value < 0 ? [] : withSample(broker.disks.find(disk => disk.path === path)?.free ?? [], { at: poll.at, value }, DISK_SAMPLES),
        error: errorCode === NONE ? null : errorName(errorCode),
      }))
      for (const { logDir: path, topics: logs } of directories) {
        for (const { name: topic, partitions: sizes } of logs) {
          for (const { partitionIndex, partitionSize: sizeBytes, isFutureKey } of sizes) {
            const partition = partitionOf(facts, { topic, partition: partitionIndex })
            if (partition !== undefined && !isFutureKey) Object.assign(copyOf(partition, nodeId), { sizeBytes, path })
          }
        }
      }
    }),
  )
}

/**
 * A node with a disk budget asks all coordinators before it reports, which may take seconds. So a poll waits only if the last report is
 * stale, and other reports count from the next poll on.
 */
export async function askReports(poll: Poll): Promise<void> {
  const { facts, brokers } = poll
  if (facts.parts.disks.problem?.kind === 'denied') return
  const awaited = [...facts.brokers.values()].flatMap(broker => {
    const { nodeId, isFenced, reportAskedAt } = broker
    if (isFenced || brokers.isSilent(nodeId) || !isOver(poll, reportAskedAt, REPORT_MS.every)) return []
    broker.reportAskedAt = poll.at
    // A broker that fails here fails in `askDisks` too, which reports it.
    const asked = brokers
      .ask(nodeId, (connection, options) => askForNodeReport(connection, nodeId, options), 'group')
      .then(
        report => Object.assign(facts.brokers.get(nodeId) ?? {}, { report: report ?? null }),
        () => undefined,
      )
    return isOver(poll, reportAskedAt, REPORT_MS.stale) ? [asked] : []
  })
  await Promise.all(awaited)
}

function copyOf({ copies }: PartitionFacts, nodeId: number) {
  if (!copies.has(nodeId)) copies.set(nodeId, {})
  return copies.get(nodeId)!
}
