// Makes the rows of nodes and of the metadata quorum from the facts. Pure.

import type { DiskBudgetReport } from '../../../../metrics/node-report.ts'
import { formatAddress } from '../../../../util/address.ts'
import type { DemotionState, DiskState, NodeState, QuorumState } from '../cluster-state.ts'
import { type BrokerFacts, type ClusterFacts, changePerSecond, type DiskFacts } from '../facts.ts'
import type { Load } from './row-index.ts'
import { stallOfNode, stallsOf } from './stalls.ts'

/** A node that is only a controller fetches the metadata log twice a second. */
const CONTROLLER_SILENCE_MS = 5000
/** Free space must have been watched for so long before its end is foretold. */
const DISK_TREND_MS = 60_000

export function nodeRows(facts: ClusterFacts, loads: ReadonlyMap<number, Load>, before: readonly NodeState[], now: number): NodeState[] {
  const { brokers, quorum, parts } = facts
  const voters = new Map(quorum?.voters.map(voter => [voter.nodeId, voter]))
  const leaderId = quorumRow(facts)?.leaderId
  const leaderTime = voters.get(quorum?.leaderId ?? -1)?.lastFetchTimestamp ?? 0
  const isFetching = (nodeId: number) =>
    leaderId != null && leaderTime - (voters.get(nodeId)?.lastFetchTimestamp ?? 0) < CONTROLLER_SILENCE_MS
  const stalls = stallsOf(facts)
  const ids = new Set([...brokers.keys(), ...loads.keys(), ...voters.keys()])
  return [...ids]
    .sort((a, b) => a - b)
    .map(nodeId => {
      const broker = brokers.get(nodeId)
      const known = before.find(node => node.nodeId === nodeId)
      const { leaderCount = 0, replicaCount = 0, logBytes } = loads.get(nodeId) ?? {}
      const isBroker = broker !== undefined || replicaCount > 0
      const serves = broker !== undefined && !broker.isFenced && !broker.isSilent && parts.nodes.problem?.kind !== 'unreachable'
      const stall = stallOfNode(stalls, nodeId)
      // A controller whose disk hangs may not fetch. Without a leader of the quorum nothing new is known about its voters.
      const isUp = isBroker ? serves : stall === 'disk' || (leaderId == null ? known?.status !== 'down' : isFetching(nodeId))
      const status = isUp ? 'up' : 'down'
      const isObserver = quorum?.observers.some(observer => observer.nodeId === nodeId) === true
      return {
        nodeId,
        status,
        isSilent: broker?.isSilent === true,
        changedAt: known === undefined ? null : known.status === status ? known.changedAt : now,
        isBroker,
        demotion: demotionRow(broker),
        stall: isUp ? stall : null,
        quorumRole: nodeId === leaderId ? 'leader' : voters.has(nodeId) ? 'voter' : isObserver ? 'observer' : null,
        address: broker === undefined ? null : formatAddress(broker),
        rack: broker?.rack ?? null,
        leaderCount,
        replicaCount,
        disks:
          broker?.disks.map(disk =>
            withBudget(diskRow(disk, disk.logBytes ?? logBytes?.get(disk.path) ?? 0), broker.report?.diskBudgets[0]),
          ) ?? [],
      }
    })
}

/** While no broker can describe the quorum, it is shown as it was, without a leader. */
export function quorumRow({ quorum, parts }: ClusterFacts): QuorumState | null {
  if (quorum === null) return null
  const { leaderId, leaderEpoch: epoch, highWatermark, voters, observers } = quorum
  const members = [...voters, ...observers].map(({ nodeId, logEndOffset }, i) => ({
    nodeId,
    isVoter: i < voters.length,
    logEndOffset: logEndOffset < 0 ? null : logEndOffset,
  }))
  const hasLeader = leaderId >= 0 && parts.quorum.problem === null
  return { leaderId: hasLeader ? leaderId : null, epoch, highWatermark, members: members.sort((a, b) => a.nodeId - b.nodeId) }
}

function demotionRow(broker: BrokerFacts | undefined): DemotionState | null {
  if (broker?.demotion === undefined || broker.isFenced) return null
  const { nodeId: _, ...demotion } = broker.demotion
  return demotion
}

function diskRow({ path, totalBytes, free, error }: DiskFacts, logBytes: number): DiskState {
  const last = free.at(-1)
  const isWatched = last !== undefined && last.at - free[0]!.at >= DISK_TREND_MS
  // One large file of another program is no trend, so the slower of the long and the short pace counts.
  const pace = isWatched ? Math.max(changePerSecond(free, Number.POSITIVE_INFINITY)!, changePerSecond(free, DISK_TREND_MS / 4)!) : 0
  return {
    path,
    logBytes,
    totalBytes,
    freeBytes: last?.value ?? null,
    fullInSeconds: pace < 0 ? Math.round(last!.value / -pace) : null,
    error,
  }
}

/** A node deletes records that all groups have read when it needs their space, so they count as free. */
function withBudget(disk: DiskState, budget: DiskBudgetReport | undefined): DiskState {
  if (budget === undefined) return disk
  const deletableBytes = budget.readBytes + (budget.policy === 'delete' ? budget.unreadBytes : 0)
  const freeBytes = budget.full !== null ? 0 : Math.max(0, budget.budgetBytes - budget.usedBytes + deletableBytes)
  return budget.full !== null || freeBytes < (disk.freeBytes ?? 0)
    ? { ...disk, totalBytes: budget.budgetBytes, freeBytes, fullInSeconds: null }
    : disk
}
