// The drawing of one frame of a cluster. Records go from left to right: producer, brokers, groups. It takes plain values, and asks nobody.
import type { ComponentChildren, VNode } from 'preact'
import { useMemo, useRef } from 'preact/hooks'
import { counted } from '../../../../util/words.ts'
import type { ClusterFrame, Condition, DrawnGroup, DrawnMember, DrawnNode } from '../../../operations/drawing/cluster-frame.ts'
import { Copy } from './copy.tsx'
import { useFlights } from './flights.ts'
import { Group } from './group.tsx'
import { Producer } from './producer.tsx'

const CONDITIONS: Readonly<Record<Condition, readonly [tone: string, words: string]>> = {
  running: ['ok', 'running'],
  starting: ['warning', 'starting'],
  killed: ['critical', 'dead'],
  down: ['critical', 'down'],
  paused: ['warning', 'paused'],
  cut: ['warning', 'cut off'],
  slow: ['warning', 'slow disk'],
  impaired: ['warning', 'faulty'],
}

/** Each page adds its own buttons. */
export interface Controls {
  readonly node?: (nodeId: number, condition: Condition) => ComponentChildren
  readonly producer?: ComponentChildren
  /** In the heading of the cluster. */
  readonly cluster?: ComponentChildren
  readonly group?: (group: DrawnGroup) => ComponentChildren
  readonly member?: (member: DrawnMember) => ComponentChildren
}

export function Drawing({ frame, controls = {} }: { readonly frame: ClusterFrame; readonly controls?: Controls }): VNode {
  const { nodes, topics, groups, producer, omittedPartitions = 0 } = frame
  const root = useRef<HTMLDivElement>(null)
  useFlights(root, frame)
  return (
    <div class="drawing" ref={root}>
      <div class="stage">
        {producer !== undefined && (
          <Producer producer={producer} frame={frame}>
            {controls.producer}
          </Producer>
        )}
        <section class="brokers" aria-label="Brokers">
          <header>
            <h3>Cluster</h3>
            <p class="quiet small">
              {topics.length === 0 ? 'has no topic' : `keeps ${topics.length === 1 ? 'the topic' : 'the topics'} `}
              <strong>{topics.map(({ name }) => name).join(', ')}</strong>
              {omittedPartitions > 0 && `, and ${counted(omittedPartitions, 'partition')} more`}
            </p>
            {controls.cluster}
            <Quorum frame={frame} />
          </header>
          <ul style={{ '--columns': nodes.length === 4 ? 2 : Math.min(3, nodes.length) }}>
            {nodes.map(node => (
              <Broker key={node.nodeId} node={node} frame={frame} controls={controls} />
            ))}
          </ul>
        </section>
        {groups.length > 0 && (
          <div class="groups">
            {groups.map(group => (
              <Group key={group.groupId} group={group} frame={frame} memberControls={controls.member}>
                {controls.group?.(group)}
              </Group>
            ))}
          </div>
        )}
      </div>
    </div>
  )
}

/** Each frame is a new value, though most of it is as before. This keeps its child as it is while `of` has the same contents. */
export function Unchanged({ of, children }: { readonly of: unknown; readonly children: VNode }): VNode {
  return useMemo(() => children, [JSON.stringify(of)])
}

function Quorum({ frame: { quorum, nodes } }: { readonly frame: ClusterFrame }): VNode | null {
  if (quorum === null) return null
  const { leaderId, epoch } = quorum
  const kind = nodes.some(({ nodeId }) => nodeId === leaderId) ? 'broker' : 'node'
  return (
    <p class={`quorum small ${leaderId === null ? 'warning' : ''}`} data-controller={leaderId ?? 'none'} data-epoch={epoch}>
      {leaderId === null ? 'No controller: it takes a majority of votes' : `Controller: ${kind} ${leaderId}`}
      {leaderId !== null && epoch !== null && `, elected in epoch ${epoch}`}
    </p>
  )
}

function Broker({ node, frame, controls }: { readonly node: DrawnNode; readonly frame: ClusterFrame; readonly controls: Controls }): VNode {
  const { nodeId, status, condition = status === 'up' ? 'running' : 'down', fault, epoch } = node
  const { topics, groups, quorum } = frame
  const [tone, words] = CONDITIONS[condition]
  return (
    <li class={`card broker ${tone}`} data-node={nodeId} data-state={condition} aria-label={`Broker ${nodeId}, ${fault ?? words}`}>
      <header>
        <h4>Broker {nodeId}</h4>
        <span class="condition">{fault ?? words}</span>
        <p class="vote small">
          {quorum?.leaderId === nodeId && <span class="controller">★ controller</span>}
          {epoch !== undefined && (
            <span class="quiet" title="The latest controller election that this broker knows of. Elections are numbered.">
              epoch {epoch}
            </span>
          )}
        </p>
      </header>
      <ul class="held">
        {topics.flatMap(({ name: topic, partitions }) =>
          partitions.map(partition => {
            const key = `${topic} ${partition.partition}`
            const replica = partition.replicas.find(each => each.nodeId === nodeId)
            if (replica === undefined) return <li key={key} class="copy absent" aria-hidden="true" />
            const positions = groups.flatMap(group => group.partitions)
            const committed = positions.find(each => each.topic === topic && each.partition === partition.partition)?.offset ?? null
            const name = topics.length > 1 ? `${topic}-${partition.partition}` : `Partition ${partition.partition}`
            const props = { topic, name, partition, replica, committed, isDown: status === 'down' }
            return (
              <Unchanged key={key} of={props}>
                <Copy {...props} />
              </Unchanged>
            )
          }),
        )}
      </ul>
      {controls.node !== undefined && <div class="faults">{controls.node(nodeId, condition)}</div>}
    </li>
  )
}
