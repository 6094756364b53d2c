// The buttons beside a cause, and those of a node.
import type { VNode } from 'preact'
import type { AbortTransaction, ClusterStatus } from '../../http/contract.ts'
import type { Repair, RepairAction } from '../../state/cluster-state.ts'
import { recordHref } from '../data/places.ts'
import { Command } from '../parts/button.tsx'
import { shellLine } from '../text/typed.ts'
import { Change, ChangeButton, Permitted } from './change.tsx'
import { DeleteGroup } from './groups.tsx'
import { SendBack } from './records.tsx'

interface RepairProps {
  readonly repair: Repair
  readonly bootstrapServers: string
  /** With it, a node of this machine gets a button. */
  readonly status?: ClusterStatus
}

/** A button if the console can make the repair, else its command. */
export function RepairControl({ repair, ...context }: RepairProps): VNode | null {
  const { action, command } = repair
  if (action === null) return command === null ? null : controlOf(command, context)
  return (
    <Permitted topic={'topic' in action ? action.topic : undefined} group={'groupId' in action ? action.groupId : undefined}>
      {buttonOf(action, repair.sentence)}
    </Permitted>
  )
}

/** Some commands have a page or a dialog that does the same. */
function controlOf(command: readonly string[], { bootstrapServers, status }: Omit<RepairProps, 'repair'>): VNode {
  const [noun, second = '', third = ''] = command
  const option = (name: string): number => Number(command[command.lastIndexOf(name) + 1])
  if (noun === 'consume' && command.includes('--partition') && command.includes('--offset'))
    return (
      <a class="button" href={recordHref(second, { partition: option('--partition'), offset: option('--offset') })}>
        Open the record
      </a>
    )
  if (noun === 'group' && second === 'delete')
    return (
      <Permitted group={third}>
        <ChangeButton route="/api/group/delete" dialog={<DeleteGroup group={third} />}>
          Delete group…
        </ChangeButton>
      </Permitted>
    )
  if (noun === 'node' && status?.localNodes.some(({ nodeId }) => nodeId === Number(third)))
    return <NodeControls nodeId={Number(third)} status={status} />
  // `ottla node` finds its cluster by the data directory.
  return <Command command={shellLine(['ottla', ...command, ...(noun === 'node' ? [] : ['-b', bootstrapServers])])} />
}

function buttonOf(action: RepairAction, sentence: string): VNode {
  switch (action.type) {
    case 'move-offset': {
      const request = { group: action.groupId, topic: action.topic, partitions: [action.partition], to: String(action.offset) }
      const dialog = <Change title={sentence.replace(/\.$/, '')} verb="Move offset" route="/api/group/reset-offsets" request={request} />
      return (
        <ChangeButton route="/api/group/reset-offsets" dialog={dialog}>
          Repair…
        </ChangeButton>
      )
    }
    case 'abort-transaction':
      return <AbortButton request={{ transactionalId: action.transactionalId }} />
    case 'abort-hanging-transaction':
      return <AbortButton request={{ topic: action.topic, partition: action.partition, startOffset: action.startOffset }} />
    case 'redrive':
      return (
        <ChangeButton route="/api/redrive" dialog={<SendBack selection={{ topic: action.topic }} />}>
          Send back…
        </ChangeButton>
      )
  }
}

function AbortButton({ request }: { readonly request: AbortTransaction }): VNode {
  const dialog = (
    <Change title="Abort the transaction" verb="Abort transaction" isDestructive route="/api/transaction/abort" request={request} />
  )
  return (
    <ChangeButton route="/api/transaction/abort" dialog={dialog}>
      Abort…
    </ChangeButton>
  )
}

const NODE_VERBS = { start: 'Start', stop: 'Stop', drain: 'Drain', kill: 'Kill', pause: 'Pause', resume: 'Resume' } as const

export type NodeChange = keyof typeof NODE_VERBS

export function NodeButton({
  change,
  nodeId,
  noun,
  isPlain,
}: {
  change: NodeChange
  nodeId: number
  noun: string
  isPlain?: boolean
}): VNode {
  const [route, verb] = [`/api/node/${change}` as const, NODE_VERBS[change]]
  const title = `${verb} ${noun} ${nodeId}`
  const isDestructive = change === 'stop' || change === 'kill' || change === 'pause'
  const dialog = <Change title={title} verb={verb} isDestructive={isDestructive} route={route} request={{ node: nodeId }} />
  return (
    <ChangeButton route={route} label={title} dialog={dialog} {...(isPlain && { look: 'plain' })}>
      {verb}…
    </ChangeButton>
  )
}

export function NodeControls({ nodeId, status }: { readonly nodeId: number; readonly status: ClusterStatus }): VNode {
  const process = status.localNodes.find(each => each.nodeId === nodeId)?.state
  const node = status.nodes.find(each => each.nodeId === nodeId)
  const isRunning = process === 'running' || process === 'paused'
  const button = (change: NodeChange): VNode => (
    <NodeButton change={change} nodeId={nodeId} noun={node?.isBroker ? 'broker' : 'node'} isPlain={change !== 'start'} />
  )
  return (
    <>
      {process !== undefined && button(isRunning ? 'stop' : 'start')}
      {node?.isBroker && node.status === 'up' && status.nodes.length > 1 && button('drain')}
    </>
  )
}
