// The buttons beside a cause, and those of a node.
import type { VNode } from 'preact'
import type { AbortTransaction, ClusterStatus } from '../../http/contract.ts'
import type { Repair, RepairAction } from '../../state/cluster-state.ts'
import { Command } from '../parts/button.tsx'
import { shellLine } from '../text/typed.ts'
import { Change, ChangeButton, Permitted } from './change.tsx'
import { SendBack } from './records.tsx'

/** A button if the console can make the repair, else its command. */
export function RepairControl({ repair, bootstrapServers }: { readonly repair: Repair; readonly bootstrapServers: string }): VNode | null {
  const { action, command } = repair
  if (action === null) return command === null ? null : <Command command={shellLine(['ottla', ...command, '-b', bootstrapServers])} />
  return (
    <Permitted topic={'topic' in action ? action.topic : undefined} group={'groupId' in action ? action.groupId : undefined}>
      {buttonOf(action, repair.sentence)}
    </Permitted>
  )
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

const NODE_VERBS = { start: 'Start', stop: 'Stop', drain: 'Drain' } as const

export function NodeControls({ nodeId, status }: { readonly nodeId: number; readonly status: ClusterStatus }): VNode {
  const process = status.localNodes.find(each => each.nodeId === nodeId)?.state
  const node = status.nodes.find(each => each.nodeId === nodeId)
  const isRunning = process === 'running' || process === 'paused'
  const button = (change: keyof typeof NODE_VERBS): VNode => {
    const [route, verb] = [`/api/node/${change}` as const, NODE_VERBS[change]]
    const title = `${verb} ${node?.isBroker ? 'broker' : 'node'} ${nodeId}`
    const dialog = <Change title={title} verb={verb} isDestructive={change === 'stop'} route={route} request={{ node: nodeId }} />
    return (
      <ChangeButton route={route} label={title} dialog={dialog} {...(change === 'start' ? {} : { look: 'plain' })}>
        {verb}…
      </ChangeButton>
    )
  }
  return (
    <>
      {process !== undefined && button(isRunning ? 'stop' : 'start')}
      {node?.isBroker && node.status === 'up' && status.nodes.length > 1 && button('drain')}
    </>
  )
}
