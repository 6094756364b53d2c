// Says in sentences what has happened between two states of a cluster. Changes that belong together are one event. Pure.
import { plainText } from '../../../../util/quote.ts'
import { counted, verb } from '../../../../util/words.ts'
import type { ClusterChange, ClusterEvent, GroupState, Severity, TopicState } from '../cluster-state.ts'
import { listed, nodeName, sentence, slownessText } from '../words.ts'
import type { Members } from './changes.ts'
import type { Rows } from './cluster.ts'
import type { Change } from './row-index.ts'

export type Happening = Omit<ClusterEvent, 'id' | 'happenedAt' | 'count' | 'firstAt'>

const CLUSTER = { type: 'cluster' } as const
/** The most events of one kind that a poll reports. A deployment may restart a thousand groups at once. */
const MOST_AT_ONCE = 5
const MOST_EVENTS = 200
/** "3 members", "1 record waits", "2.5 h" */
const AMOUNT = / [\d,.]+ \w+( waits?)?/g

export interface ChangedRows {
  /** The nodes and the quorum when the cluster last answered. */
  readonly answered: Members
  readonly changes: readonly ClusterChange[]
  readonly topics: readonly Change<TopicState>[]
  readonly groups: readonly Change<GroupState>[]
}

export function eventsBetween(before: Rows, after: Rows, { answered, changes, topics, groups }: ChangedRows): Happening[] {
  const [was, is] = [before.parts.nodes.problem, after.parts.nodes.problem]
  if (is !== null) return was === null ? [{ kind: 'cluster', severity: 'critical', subject: CLUSTER, sentence: is.sentence }] : []
  return [
    ...(was === null ? [] : [{ kind: 'cluster', severity: 'ok', subject: CLUSTER, sentence: 'The cluster responds again.' } as const]),
    ...changes.flatMap(change => eventOf(change, answered, after, changes)),
    ...topicEvents(topics, changes),
    ...groupEvents(groups),
    ...deadLetterEvents(before, after),
  ]
}

/** Puts new events on top of a list, and folds repeats, so that they do not push the other events out of sight. */
export function withEvents(before: readonly ClusterEvent[], happened: readonly Happening[], now: number): readonly ClusterEvent[] {
  let events = before
  for (const each of happened) {
    const earlier = events.find(event => isRepeat(event, each))
    const times = { happenedAt: now, count: (earlier?.count ?? 0) + 1, firstAt: earlier?.firstAt ?? now }
    events = [{ id: (events[0]?.id ?? 0) + 1, ...times, ...each }, ...events.filter(event => event !== earlier)].slice(0, MOST_EVENTS)
  }
  return events
}

/** The sentences about one group or node have amounts that differ each time. In others a number may be part of a name. */
function isRepeat(earlier: Happening, later: Happening): boolean {
  if (earlier.kind !== later.kind || JSON.stringify(earlier.subject) !== JSON.stringify(later.subject)) return false
  const gist = ({ kind, sentence }: Happening) => (kind === 'group' || kind === 'copies' ? sentence.replace(AMOUNT, '') : sentence)
  return gist(earlier) === gist(later)
}

function eventOf(change: ClusterChange, before: Members, after: Members, all: readonly ClusterChange[]): Happening[] {
  const nodeIn = ({ nodes }: Members, id: number) => nodes.find(({ nodeId }) => nodeId === id)
  const aboutNode = (kind: Happening['kind'], severity: Severity, nodeId: number, clause: string): Happening[] => {
    const name = nodeName({ nodeId, isBroker: [before, after].some(members => nodeIn(members, nodeId)?.isBroker) })
    return [{ kind, severity, subject: { type: 'node', nodeId }, sentence: sentence(`${name} ${clause}`) }]
  }
  const hasFailed = (id: number) => nodeIn(before, id)?.status === 'up' && nodeIn(after, id)?.status === 'down'
  const isDemoted = (id: number) => nodeIn(after, id)?.demotion != null
  const moves = all.filter(each => each.event === 'leader')
  switch (change.event) {
    case 'brokerUp':
    case 'controllerUp':
      return aboutNode('node', 'ok', change.node, nodeIn(before, change.node) ? 'is up again' : 'has joined')
    case 'brokerDown':
    case 'brokerSilent':
    case 'controllerDown': {
      const led = moves.filter(({ from }) => from === change.node)
      const text = ['is down', ...leaderClauses(led, 'of its partitions')].join('; ')
      return hasFailed(change.node) ? aboutNode('node', 'warning', change.node, text) : []
    }
    case 'brokerDemoted':
      return aboutNode('node', 'warning', change.node, `is demoted because ${slownessText(change.reason)}`)
    case 'demotionEnded':
      return hasFailed(change.node) ? [] : aboutNode('node', 'ok', change.node, 'is no longer demoted')
    case 'brokerGone':
      return aboutNode('node', 'ok', change.node, 'is no longer part of the cluster')
    case 'quorumLeader':
      if (change.to < 0) return [{ kind: 'controller', severity: 'warning', subject: CLUSTER, sentence: 'No active controller responds.' }]
      return aboutNode('controller', 'ok', change.to, `is the active controller, in epoch ${change.epoch}`)
    case 'leader': {
      // All moves that the failure of a node does not explain are one event.
      const others = moves.filter(({ from }) => !hasFailed(from))
      if (change !== others[0]) return []
      const severity = others.some(({ to }) => to < 0) ? 'critical' : 'ok'
      return [{ kind: 'leaders', severity, subject: CLUSTER, sentence: `Leaders have changed: ${leaderClauses(others).join('; ')}.` }]
    }
    case 'outOfSync':
    case 'inSync': {
      // A copy leaves the in-sync set as a matter of course if its node is down or demoted, or if it was moved away.
      const [was, is] = [nodeIn(before, change.node), nodeIn(after, change.node)]
      if (is?.status !== 'up' || (change.event === 'outOfSync' && is.replicaCount < (was?.replicaCount ?? 0))) return []
      const count = counted(change.partitions.length, 'partition')
      if (change.event === 'inSync') return aboutNode('copies', 'ok', change.node, `has caught up in ${count}`)
      return isDemoted(change.node) ? [] : aboutNode('copies', 'warning', change.node, `has fallen behind in ${count}`)
    }
    default:
      return []
  }
}

/** "broker 1 leads 4 of its partitions", "orders-0 has no leader" */
function leaderClauses(moves: readonly Extract<ClusterChange, { event: 'leader' }>[], whose?: string): string[] {
  const leaders = [...new Set(moves.map(({ to }) => to))].sort((a, b) => a - b)
  return leaders.map(leaderId => {
    const names = moves.filter(({ to }) => to === leaderId).flatMap(({ partitions }) => partitions)
    if (leaderId < 0) return `${listed(names)} ${verb(names.length, 'has', 'have')} no leader`
    return `broker ${leaderId} leads ${whose === undefined ? listed(names) : `${names.length} ${whose}`}`
  })
}

function topicEvents(topics: ChangedRows['topics'], changes: ChangedRows['changes']): Happening[] {
  const internal = new Set(topics.flatMap(({ was, is = was }) => (is?.isInternal ? [is.name] : [])))
  return (['topicCreated', 'topicDeleted'] as const).flatMap((event): Happening[] => {
    const names = changes.flatMap(change => (change.event === event && !internal.has(change.topic) ? [change.topic] : []))
    if (names.length === 0) return []
    const done = event === 'topicCreated' ? 'created' : 'deleted'
    const subject = done === 'created' && names.length === 1 ? ({ type: 'topic', topic: names[0]! } as const) : CLUSTER
    const sentence = `${verb(names.length, 'Topic', 'Topics')} ${listed(names)} ${verb(names.length, 'was', 'were')} ${done}.`
    return [{ kind: 'topic', severity: 'ok', subject, sentence }]
  })
}

function groupEvents(groups: ChangedRows['groups']): Happening[] {
  const events = groups.flatMap(({ was, is }) => {
    const sentence = is === undefined || was === undefined || was.updatedAt === 0 ? undefined : groupChange(was, is)
    if (is === undefined || sentence === undefined) return []
    return [{ kind: 'group', severity: is.severity, subject: { type: 'group', groupId: is.groupId }, sentence } as const]
  })
  return events.slice(0, MOST_AT_ONCE)
}

function groupChange(was: GroupState, is: GroupState): string | undefined {
  const name = `Group ${plainText(is.groupId)}`
  if (is.problem !== null || was.problem !== null) return undefined
  if (was.severity === 'ok' && is.severity !== 'ok') return is.sentence
  if (was.members.length > 0 && is.members.length === 0) return `${name} has lost its last member.`
  if (was.members.length === 0 && is.members.length > 0) return `${name} has ${counted(is.members.length, 'member')} now.`
  return undefined
}

/** Only the first ones are an event, because a topic may get some with each poll. */
function deadLetterEvents(before: Rows, after: Rows): Happening[] {
  const isNew = (topic: string, lastRecordAt: number | null) => {
    const known = before.deadLetterTopics.find(each => each.topic === topic)
    return known === undefined ? (lastRecordAt ?? 0) > before.builtAt - 60_000 : known.waiting === 0
  }
  return after.deadLetterTopics
    .filter(({ topic, waiting, lastRecordAt }) => (waiting ?? 0) > 0 && isNew(topic, lastRecordAt))
    .slice(0, MOST_AT_ONCE)
    .map(({ topic }) => ({
      kind: 'dead-letters',
      severity: 'warning',
      subject: { type: 'dead-letters', topic },
      sentence: `Dead letters arrived in ${topic}.`,
    }))
}
