// Asks for brokers, topics, leaders and the metadata quorum.
// Facts: Metadata lists only the brokers in service, and names any of them as the controller. DescribeCluster has the fenced and the
// demoted brokers, and DescribeQuorum the true controller.
import { asFailure, askMetadata, type MetadataAnswer, type TopicMetadata } from '../../../../client/engine.ts'
import { askForQuorum, askForUnhealthyBrokers, RESOURCE_NUMBERS, type UnhealthyBrokers } from '../../../../client/internal.ts'
import { DescribeConfigs } from '../../../../protocol/api/32-describe-configs.ts'
import { INVALID_TOPIC_EXCEPTION, NONE, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION } from '../../../../protocol/errors.ts'
import { liveBrokerIds, type TopicFacts } from '../facts.ts'
import { answered, ask, denied, failed, isOver, mayAsk, type Poll, problemOf } from './poll.ts'

const GONE: ReadonlySet<number> = new Set([UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION, TOPIC_AUTHORIZATION_FAILED])
const MIN_ISR_MS = 60_000
/** Brokers log each refusal, so a user without the permission asks rarely. */
const DEFAULT_FACTOR_MS = { answered: 10_000, refused: 900_000 }

/**
 * Returns false if no broker answers. When a broker or a leader has changed, the list of all topics counts as stale.
 * @param names  null: all topics
 */
export async function askTopics(poll: Poll, names: readonly string[] | null): Promise<boolean> {
  const { facts } = poll
  try {
    const [answer, troubled] = await poll.brokers.askAny((connection, options) =>
      Promise.all([
        askMetadata(connection, names, { ...options, allowAutoTopicCreation: false }),
        askForUnhealthyBrokers(connection, options),
      ]),
    )
    poll.source = troubled?.progress
    const before = String(liveBrokerIds(facts).sort())
    takeBrokers(poll, answer, troubled)
    if (String(liveBrokerIds(facts).sort()) !== before) facts.isListStale = true
    takeTopics(poll, answer, { isAll: names === null })
    answered(poll, 'nodes')
    answered(poll, 'topics')
    return true
  } catch (error) {
    poll.failure = asFailure(error)
    const problem = problemOf(poll.failure, 'The cluster')
    for (const part of Object.keys(facts.parts)) failed(poll, part as keyof typeof facts.parts, problem)
    facts.isListStale = true
    return false
  }
}

/** @param troubled  undefined if the brokers are too old to list them. A broker that was seen before counts as fenced then */
function takeBrokers({ facts }: Poll, { brokers, clusterId }: MetadataAnswer, troubled: UnhealthyBrokers | undefined): void {
  const absent = troubled?.fenced ?? [...facts.brokers.values()].map(broker => ({ ...broker, isFenced: true }))
  const known = new Map([...absent, ...brokers.map(broker => ({ ...broker, isFenced: false }))].map(broker => [broker.nodeId, broker]))
  for (const nodeId of facts.brokers.keys()) if (!known.has(nodeId)) facts.brokers.delete(nodeId)
  const unknown = { isSilent: false, disks: [], report: null, reportAskedAt: 0 }
  for (const [nodeId, broker] of known) {
    const demotion = troubled?.demotions.find(each => each.nodeId === nodeId)
    facts.brokers.set(nodeId, {
      ...unknown,
      ...facts.brokers.get(nodeId),
      ...broker,
      demotion,
      ...(broker.isFenced && { progress: undefined }),
    })
  }
  facts.clusterId = clusterId
}

function takeTopics(poll: Poll, { topics }: MetadataAnswer, { isAll }: { readonly isAll: boolean }): void {
  const remove = (name: string) => {
    for (const names of [poll.facts.heldTopics, poll.facts.deadLetterTopics]) names.delete(name)
    if (poll.facts.topics.delete(name)) poll.changed.topics.add(name)
  }
  let knownCount = 0
  for (const { errorCode, topic } of topics) {
    if (!GONE.has(errorCode) && topic.partitions.length > 0) knownCount++
    if (errorCode === TOPIC_AUTHORIZATION_FAILED)
      failed(poll, 'topics', denied({ operation: 'describe', resourceType: 'topic', name: topic.name }))
    if (GONE.has(errorCode)) remove(topic.name)
    else if (topic.partitions.length > 0 && takeTopic(poll, topic)) {
      poll.changed.topics.add(topic.name)
      if (!isAll) poll.facts.isListStale = true
    }
  }
  if (!isAll || poll.facts.topics.size === knownCount) return
  const listed = new Set(topics.map(({ topic }) => topic.name))
  for (const name of poll.facts.topics.keys()) if (!listed.has(name)) remove(name)
}

/** Returns whether anything has changed. */
function takeTopic({ facts, isAfterPause }: Poll, { name, topicId, isInternal, partitions }: TopicMetadata): boolean {
  let topic = facts.topics.get(name)
  if (topic?.topicId !== topicId) {
    topic = {
      name,
      topicId,
      isInternal,
      partitions: [],
      minIsr: null,
      askedAt: 0,
      updatedAt: 0,
      ends: [],
      deniedAt: 0,
      lastRecord: null,
      unread: [],
    }
    facts.topics.set(name, topic)
  }
  let hasChanged = false
  for (const { partition, leaderId, leaderEpoch, replicas, isr } of partitions) {
    const known = topic.partitions[partition]
    if (known?.leaderId === leaderId && known.leaderEpoch === leaderEpoch && isSame(known.replicas, replicas) && isSame(known.isr, isr))
      continue
    // A broker's view may be older than that of the broker asked before. After a pause, the cluster may have been restored.
    if (!isAfterPause && leaderEpoch >= 0 && leaderEpoch < (known?.leaderEpoch ?? -1)) continue
    hasChanged = true
    if (known !== undefined) Object.assign(known, { leaderId, leaderEpoch, replicas, isr })
    else
      topic.partitions[partition] = {
        topic: name,
        partition,
        leaderId,
        leaderEpoch,
        replicas,
        isr,
        logStartOffset: null,
        highWatermark: null,
        lastStableOffset: null,
        copies: new Map(),
        openProducers: [],
      }
  }
  return hasChanged
}

function isSame(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((each, i) => each === b[i])
}

/** Without a majority no broker can answer. */
export async function askQuorum(poll: Poll): Promise<void> {
  const { facts, brokers } = poll
  if (!mayAsk(poll, facts.parts.quorum.problem, facts.parts.quorum.triedAt)) return
  facts.quorum = (await ask(poll, 'quorum', brokers.anyId, askForQuorum, 'join')) ?? facts.quorum
}

/** The setting matters only while a copy is not in sync. Without the permission to read it, no partition counts as below it. */
export async function askMinIsr(poll: Poll, topics: readonly TopicFacts[]): Promise<void> {
  const wanted = topics.filter(
    ({ minIsr, partitions }) =>
      isOver(poll, minIsr?.at ?? 0, MIN_ISR_MS) && partitions.some(({ isr, replicas }) => isr.length < replicas.length),
  )
  if (wanted.length === 0) return
  const resources = wanted.map(({ name }) => ({
    resourceType: RESOURCE_NUMBERS.topic,
    resourceName: name,
    configurationKeys: ['min.insync.replicas'],
  }))
  const answer = await ask(poll, 'topics', poll.brokers.anyId, (connection, options) =>
    connection.request(DescribeConfigs, { resources, includeDocumentation: false }, options),
  )
  for (const { errorCode, resourceName, configs } of answer?.results ?? []) {
    const topic = poll.facts.topics.get(resourceName)
    if (topic !== undefined) topic.minIsr = { at: poll.at, value: errorCode === NONE ? Number(configs[0]?.value ?? 1) : 1 }
  }
}

/** The setting matters only with several brokers. No part of the state fails with it. */
export async function askDefaultFactor({ facts, brokers, at }: Poll): Promise<void> {
  const nodeId = brokers.anyId
  if (facts.brokers.size < 2 || nodeId < 0 || at < facts.defaultFactorDueAt) return
  const resources = [
    { resourceType: RESOURCE_NUMBERS.broker, resourceName: String(nodeId), configurationKeys: ['default.replication.factor'] },
  ]
  const answer = await brokers
    .ask(nodeId, (connection, options) => connection.request(DescribeConfigs, { resources, includeDocumentation: false }, options))
    .catch(error => void asFailure(error))
  const [result] = answer?.results ?? []
  const entry = result?.configs[0]
  facts.defaultFactorDueAt = at + DEFAULT_FACTOR_MS[(result?.errorCode ?? NONE) === NONE ? 'answered' : 'refused']
  if (entry?.value != null) facts.defaultFactor = { value: Number(entry.value), isFixed: entry.readOnly }
}
