import type { VNode } from 'preact'
import { useContext } from 'preact/hooks'
import { counted } from '../../../../util/words.ts'
import type { DiskState, NodeState } from '../../../operations/state/cluster-state.ts'
import { Badge, Time } from '../parts/status.tsx'
import { count, duration, size } from '../text/amounts.ts'
import { SurroundingsContext } from './surroundings.tsx'

export function Nodes({ nodes }: { readonly nodes: readonly NodeState[] }): VNode {
  return (
    <ul class="nodes">
      {nodes.map(node => (
        <NodeCard key={node.nodeId} node={node} />
      ))}
    </ul>
  )
}

function NodeCard({ node }: { readonly node: NodeState }): VNode {
  const { nodeId, status, changedAt, isBroker, demotion, quorumRole, address, rack, disks } = node
  const { nodeControls } = useContext(SurroundingsContext)
  return (
    <li class="card node" data-node={nodeId} data-state={status}>
      <div class="row">
        <h3>
          {isBroker ? 'Broker' : 'Node'} {nodeId}
        </h3>
        {quorumRole === 'leader' && (
          <span class="tag" title="The controller chooses the leaders of partitions. The nodes elect it.">
            controller
          </span>
        )}
        <span class="push">
          <NodeBadge node={node} />
        </span>
      </div>
      <p class="quiet small">{[address ?? 'No address for clients', ...(rack === null ? [] : [`rack ${rack}`])].join(' · ')}</p>
      <p>{workOf(node)}</p>
      {status === 'up' && disks.map(disk => <Disk key={disk.path} disk={disk} />)}
      {status === 'down' && changedAt !== null && (
        <p class="small">
          Down since <Time at={changedAt} />
        </p>
      )}
      {demotion !== null && (
        <p class="small">
          Demoted since <Time at={demotion.demotedAt} />: {demotion.reason === 'disk' ? 'slow disk' : 'slow responses'}
        </p>
      )}
      <div class="row controls">{nodeControls?.(nodeId)}</div>
    </li>
  )
}

function NodeBadge({ node: { status, stall, demotion } }: { readonly node: NodeState }): VNode {
  if (status === 'down') return <Badge severity="critical">down</Badge>
  if (stall === 'disk') return <Badge severity="critical">disk hangs</Badge>
  if (stall !== null) return <Badge severity="warning">{stall === 'link' ? 'link stalls' : 'old metadata'}</Badge>
  return demotion === null ? <Badge severity="ok">up</Badge> : <Badge severity="warning">demoted</Badge>
}

function workOf({ isBroker, leaderCount, replicaCount }: NodeState): string {
  if (!isBroker) return 'Keeps only metadata'
  if (replicaCount === 0) return 'Keeps no partition'
  return `Keeps ${counted(replicaCount, 'partition')}, leads ${leaderCount === 0 ? 'none' : count(leaderCount)}`
}

function Disk({ disk: { path, logBytes, totalBytes, freeBytes, fullInSeconds, error } }: { readonly disk: DiskState }): VNode {
  if (error !== null) return <Badge severity="critical">{`${path}: ${error}`}</Badge>
  const isFillingToday = fullInSeconds !== null && fullInSeconds < 24 * 3600
  return (
    <div class="disk" title={path}>
      <p class="quiet small">
        {size(logBytes)} of records{freeBytes !== null && ` · ${size(freeBytes)} free`}
        {isFillingToday && ` · full in ${duration(fullInSeconds)}`}
      </p>
      {totalBytes !== null && totalBytes > 0 && freeBytes !== null && <Bar share={1 - freeBytes / totalBytes} />}
    </div>
  )
}

/** Repeats a figure beside it, so screen readers skip it. @param props.share  from 0 to 1 */
export function Bar({ share }: { readonly share: number }): VNode {
  return (
    <span class="bar" aria-hidden="true">
      <span style={{ width: `${Math.max(0, Math.min(1, share)) * 100}%` }} />
    </span>
  )
}
