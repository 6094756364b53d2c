// The routes that read the cluster as a whole, its topics, groups and transactions. They cut the state of the cluster to a screen.
import { sleep } from '../../../../env/env.ts'
import { plainText } from '../../../../util/quote.ts'
import { OperationError, unless } from '../../../operations/failure.ts'
import type { ClusterState, Focus, GroupState, Health, TopicState, TransactionState } from '../../../operations/state/cluster-state.ts'
import type { Context } from '../context.ts'
import type * as contract from '../contract.ts'
import { cut, drawn, matching, pageOf } from './page.ts'

const MOST_EVENTS = 50
const MOST_GROUPS_OF_TOPIC = 100
const MOST_CAUSES_OF_TOPIC = 10
const MOST_TOPICS_OF_GROUP = 5
/** A topic or group that was just created is in the state after a moment. */
const APPEARING = { attempts: 50, pauseMs: 100 }
const HEALTHS: readonly Health[] = ['healthy', 'under-replicated', 'under-min-isr', 'offline']

const sum = (counts: readonly number[]): number => counts.reduce((a, b) => a + b, 0)

export async function clusterStatus(
  { client, setup }: Context,
  { brief = false }: contract.RequestOf<'clusterStatus'>,
): Promise<contract.ClusterStatus> {
  const [state, localNodes = []] = await Promise.all([client.states.latest(), setup.localCluster?.nodes()])
  const { clusterId, summary, concerns, nodes, quorum } = state
  if (!brief) client.states.show({ groups: concerns.flatMap(({ subject }) => (subject.type === 'group' ? [subject.groupId] : [])) })
  return {
    ...drawn(state),
    clusterId,
    summary,
    concerns,
    nodes,
    localNodes,
    quorum,
    events: brief ? [] : state.events.slice(0, MOST_EVENTS),
    rates: brief ? { ...state.rates, recordsPerSecond: [] } : client.earlierRates.complete(state),
    counts: {
      ...state.counts,
      groups: state.groups.length,
      transactions: state.transactions.length,
      deadLetters: sum(state.deadLetterTopics.map(({ waiting }) => waiting ?? 0)),
    },
  }
}

type Rank = (topic: TopicState) => number | null

/** The state has the topics by name. */
const ORDERS: Readonly<Record<NonNullable<contract.RequestOf<'listTopics'>['sort']>, Rank | undefined>> = {
  name: undefined,
  rate: topic => topic.recordsPerSecond,
  size: topic => topic.sizeBytes,
  records: topic => topic.recordCount,
  lag: greatestLag,
  health: topic => (topic.isStuck ? HEALTHS.length : HEALTHS.indexOf(topic.health)),
}

export async function listTopics({ client }: Context, request: contract.RequestOf<'listTopics'>): Promise<contract.TopicList> {
  const state = await client.states.latest()
  const found = matching(state.topics, request, ({ name }) => name)
  const own = found.filter(({ isInternal }) => !isInternal)
  const { rows, total } = cut(ordered(request.internal === true ? found : own, ORDERS[request.sort ?? 'name']), request)
  // A row also shows the lag of its groups.
  client.states.show({ topics: rows.map(({ name }) => name), groups: rows.flatMap(({ groups }) => groups.map(({ groupId }) => groupId)) })
  return { ...drawn(state), rows: rows.map(topicRow), total, internalCount: found.length - own.length }
}

/** The greatest rank first. */
function ordered(topics: readonly TopicState[], rank: Rank | undefined): readonly TopicState[] {
  if (rank === undefined) return topics
  const ranked = topics.map(topic => ({ topic, value: rank(topic) ?? -1 }))
  return ranked.sort((a, b) => b.value - a.value).map(({ topic }) => topic)
}

export async function describeTopic(
  context: Context,
  request: contract.PageRequest & { readonly topic: string },
): Promise<contract.TopicDetails> {
  const { topic: name } = request
  const { state, found: topic } = await find(context, {
    focus: { topics: [name] },
    pick: ({ topics }) => topics.find(each => each.name === name),
    refuseMissing: () => context.client.partitionsOf(name),
  })
  const groups = topic.groups.toSorted((a, b) => (b.lag ?? -1) - (a.lag ?? -1)).slice(0, MOST_GROUPS_OF_TOPIC)
  context.client.states.show({ groups: groups.map(({ groupId }) => groupId) })
  const holdsRecords = ({ partitions }: TransactionState) => partitions.some(each => each.topic === name && (each.heldRecords ?? 0) > 0)
  return {
    ...drawn(state),
    topic: topicRow(topic),
    groups,
    causes: causesIn(state, name).slice(0, MOST_CAUSES_OF_TOPIC),
    transactions: state.transactions.filter(holdsRecords).slice(0, MOST_CAUSES_OF_TOPIC),
    partitions: pageOf(topic.partitions, request, ({ partition }) => String(partition)),
    brokers: state.nodes.filter(({ isBroker }) => isBroker).map(({ nodeId }) => nodeId),
    demotedBrokers: demotedIn(state),
  }
}

export function demotedIn({ nodes }: ClusterState): number[] {
  return nodes.filter(({ demotion }) => demotion !== null).map(({ nodeId }) => nodeId)
}

function causesIn({ groups }: ClusterState, topic: string): contract.TopicDetails['causes'] {
  // The groups that need somebody come first.
  const firstOk = groups.findIndex(({ severity }) => severity === 'ok')
  return (firstOk === -1 ? groups : groups.slice(0, firstOk)).flatMap(({ groupId, causes, partitions }) => {
    const own = partitions.filter(each => each.topic === topic)
    const isOfGroup = (index: number) => own.length > 0 && !partitions.some(({ causeIndex }) => causeIndex === index)
    const isHere = (index: number) => own.some(({ causeIndex }) => causeIndex === index) || isOfGroup(index)
    return causes.flatMap((cause, index) => (cause.severity !== 'ok' && isHere(index) ? [{ groupId, cause }] : []))
  })
}

/** Rows name each field: with a rest pattern they take several times as long. */
function topicRow(topic: TopicState): contract.TopicRow {
  const { name, isInternal, health, isStuck, recordCount, recordsPerSecond, sizeBytes, updatedAt, partitions, groups } = topic
  return {
    name,
    isInternal,
    health,
    isStuck,
    recordCount,
    recordsPerSecond,
    sizeBytes,
    updatedAt,
    partitionCount: partitions.length,
    replicationFactor: partitions[0]?.replicas.length ?? 0,
    groupCount: groups.length,
    groupsBehind: groups.filter(({ lag }) => lag !== null && lag > 0).length,
    lag: greatestLag(topic),
  }
}

function greatestLag({ groups }: TopicState): number | null {
  return groups.reduce<number | null>((most, { lag }) => (lag === null ? most : Math.max(most ?? 0, lag)), null)
}

export async function listGroups({ client }: Context, request: contract.RequestOf<'listGroups'>): Promise<contract.AnswerOf<'listGroups'>> {
  const state = await client.states.latest()
  const reads = ({ partitions }: GroupState) => partitions.some(({ topic }) => topic === request.topic)
  const { rows, total } = pageOf(request.topic === undefined ? state.groups : state.groups.filter(reads), request, ({ groupId }) => groupId)
  client.states.show({ groups: rows.map(({ groupId }) => groupId) })
  return { ...drawn(state), rows: rows.map(groupRow), total }
}

export async function describeGroup(
  context: Context,
  request: contract.PageRequest & { readonly group: string },
): Promise<contract.GroupDetails> {
  const { group: groupId } = request
  const { state, found: group } = await find(context, {
    focus: { groups: [groupId] },
    pick: ({ groups }) => groups.find(each => each.groupId === groupId),
    refuseMissing: () => requireGroup(context, groupId),
  })
  const standingFirst = group.partitions.toSorted((a, b) => Number(a.causeIndex === null) - Number(b.causeIndex === null))
  const { causes, lags, members } = group
  return {
    ...drawn(state),
    group: groupRow(group),
    causes,
    lags,
    members,
    partitions: pageOf(standingFirst, request, ({ topic }) => topic),
  }
}

/** @returns the number of its members */
export async function requireGroup({ client }: Context, groupId: string): Promise<number> {
  const [group] = (await client.admin.describeGroups([groupId]).catch(unless('not-found'))) ?? []
  if (group === undefined) throw new OperationError('not-found', `There is no group ${plainText(groupId)}.`)
  return group.members.length
}

function groupRow(group: GroupState): contract.GroupRow {
  const { groupId, kind, state, coordinatorId, severity, sentence, lag, lagSeconds, trend, recordsPerSecond, members, partitions } = group
  const topics = [...new Set([...partitions.map(({ topic }) => topic), ...members.flatMap(member => member.topics)])]
  return {
    groupId,
    kind,
    state,
    coordinatorId,
    severity,
    sentence,
    lag,
    lagSeconds,
    trend,
    recordsPerSecond,
    updatedAt: group.updatedAt,
    problem: group.problem,
    memberCount: members.length,
    topicCount: topics.length,
    topics: topics.slice(0, MOST_TOPICS_OF_GROUP),
  }
}

interface Wanted<T> {
  readonly focus: Partial<Focus>
  readonly pick: (state: ClusterState) => T | undefined
  /** Asks the cluster, and throws if the thing does not exist or may not be seen. */
  readonly refuseMissing: () => Promise<unknown>
}

async function find<T>({ client, env }: Context, wanted: Wanted<T>): Promise<{ readonly state: ClusterState; readonly found: T }> {
  for (let attempt = 0; attempt < APPEARING.attempts; attempt++) {
    const state = await client.states.describing(wanted.focus)
    const found = wanted.pick(state)
    if (found !== undefined) return { state, found }
    if (attempt === 0) await wanted.refuseMissing()
    await sleep(env.clock, APPEARING.pauseMs)
  }
  throw new OperationError('unreachable', 'It exists, but the cluster has not described it yet. Try again.')
}

export async function listTransactions({ client }: Context, request: contract.PageRequest): Promise<contract.AnswerOf<'listTransactions'>> {
  const state = await client.states.latest()
  const page = pageOf(state.transactions, request, each => [each.transactionalId, ...each.partitions.map(({ topic }) => topic)].join(' '))
  client.states.show({ topics: page.rows.flatMap(({ partitions }) => partitions.map(({ topic }) => topic)) })
  return { ...drawn(state), ...page }
}

export async function listDeadLetterTopics(
  { client }: Context,
  request: contract.PageRequest,
): Promise<contract.AnswerOf<'listDeadLetterTopics'>> {
  const state = await client.states.latest()
  const page = pageOf(state.deadLetterTopics, request, ({ topic }) => topic)
  client.states.show({ topics: page.rows.map(({ topic }) => topic) })
  return { ...drawn(state), ...page }
}
