// "Break it": one topic of a cluster of this machine in the drawing, with buttons that kill and pause its nodes.
import type { VNode } from 'preact'
import type { ClusterFrame, Condition, DrawnGroup } from '../../../operations/drawing/cluster-frame.ts'
import type { ClusterStatus } from '../../http/contract.ts'
import { NodeButton, type NodeChange } from '../changes/repairs.tsx'
import { navigate, useParameter, withParameters } from '../data/address.ts'
import { OFTEN_MS, SELDOM_MS, useRead } from '../data/live.ts'
import { Drawing } from '../drawing/drawing.tsx'
import { SelectField } from '../parts/fields.tsx'
import { Page, Part } from '../parts/page.tsx'
import { Empty, Time } from '../parts/status.tsx'

const MAX_PARTITIONS = 9
const SHOWN_EVENTS = 8

/** By the state of a node's process. All other states are drawn as down. */
const CONDITIONS: Readonly<Record<string, Condition>> = { running: 'running', starting: 'starting', paused: 'paused', killed: 'killed' }
const CHANGES: Partial<Record<Condition, readonly NodeChange[]>> = {
  running: ['kill', 'pause', 'stop'],
  impaired: ['kill', 'pause', 'stop'],
  starting: ['kill'],
  paused: ['kill', 'resume'],
}

export function BreakPage(): VNode {
  const read = useRead('/api/cluster/status', {}, OFTEN_MS)
  const names = useRead('/api/topic/list', {}, SELDOM_MS).answer?.rows.map(({ name }) => name) ?? []
  const topic = useParameter('topic') || names[0]
  const choose = (name: string): void => navigate(withParameters({ topic: name }), 'replace')
  const choice = topic !== undefined && (
    <SelectField label="Topic" value={topic} onChange={choose} choices={[...new Set([topic, ...names])].sort().map(name => [name, name])} />
  )
  return (
    <Page title="Break it" about="Kill or pause a broker of this machine, and see what the cluster and your programs do." actions={choice}>
      <Part read={read}>
        {status =>
          status.localNodes.length === 0 ? (
            <Empty title="This cluster cannot be broken from here.">
              That takes a cluster that <code>ottla start -n 3</code> runs on this machine, or <code>ottla learn</code>.
            </Empty>
          ) : (
            <>
              {topic === undefined ? <Broken status={status} /> : <WithTopic key={topic} status={status} topic={topic} />}
              <ol class="stack tight small" aria-label="Events">
                {status.events.slice(0, SHOWN_EVENTS).map(({ id, happenedAt, sentence }) => (
                  <li key={id}>
                    <span class="quiet">
                      <Time at={happenedAt} />
                    </span>{' '}
                    {sentence}
                  </li>
                ))}
              </ol>
            </>
          )
        }
      </Part>
    </Page>
  )
}

interface Props extends Partial<Pick<ClusterFrame, 'topics' | 'groups' | 'omittedPartitions'>> {
  readonly status: ClusterStatus
}

function WithTopic({ status, topic }: { readonly status: ClusterStatus; readonly topic: string }): VNode {
  const { answer } = useRead('/api/topic/describe', { topic, limit: MAX_PARTITIONS }, OFTEN_MS)
  if (answer === undefined) return <Broken status={status} />
  const { rows, total } = answer.partitions
  const props = { status, topics: [{ name: topic, partitions: rows }], omittedPartitions: total - rows.length }
  // The group that is furthest behind may change from one answer to the next, so the name decides.
  const [groupId] = answer.groups.map(group => group.groupId).sort()
  return groupId === undefined ? <Broken {...props} /> : <WithGroup {...props} topic={topic} groupId={groupId} />
}

function WithGroup({ topic, groupId, ...props }: Props & { readonly topic: string; readonly groupId: string }): VNode {
  const { answer } = useRead('/api/group/describe', { group: groupId, search: topic, limit: 1000 }, OFTEN_MS)
  const drawn = new Set(props.topics?.[0]?.partitions.map(({ partition }) => partition))
  const partitions = (answer?.partitions.rows ?? []).filter(row => row.topic === topic && drawn.has(row.partition))
  partitions.sort((a, b) => a.partition - b.partition)
  const groups: DrawnGroup[] = answer === undefined ? [] : [{ ...answer.group, members: answer.members, partitions }]
  return <Broken {...props} groups={groups} />
}

function Broken({ status: { nodes, localNodes, quorum }, topics = [], groups = [], omittedPartitions = 0 }: Props): VNode {
  const drawn = localNodes.map(({ nodeId, state }) => {
    const condition = CONDITIONS[state] ?? 'down'
    const isUp = condition === 'paused' || (condition === 'running' && nodes.some(node => node.nodeId === nodeId && node.status === 'up'))
    const isDemoted = condition === 'running' && nodes.some(node => node.nodeId === nodeId && node.demotion !== null)
    const shown = isDemoted ? ({ condition: 'impaired', fault: 'demoted' } as const) : { condition }
    return { nodeId, ...shown, status: isUp ? 'up' : 'down' } as const
  })
  const node = (nodeId: number, condition: Condition) =>
    (CHANGES[condition] ?? ['start' as const]).map(change => <NodeButton key={change} change={change} nodeId={nodeId} noun="broker" />)
  return <Drawing frame={{ nodes: drawn, quorum, topics, groups, omittedPartitions }} controls={{ node }} />
}
