// Joins the stalls that the brokers report, and keeps the causes: a disk that hangs also stalls the links and the metadata of its
// broker, and a broker that is down stalls its links. Pure.
import type { StallReport } from '../../../../metrics/node-report.ts'
import type { NodeState } from '../cluster-state.ts'
import { type ClusterFacts, partitionOf } from '../facts.ts'

export interface Stalls {
  readonly disks: readonly NodeStall[]
  /** The hung disks of nodes that are only controllers. */
  readonly controllerDisks: readonly NodeStall[]
  /** Each link stands once, under the broker that has most stalled links. */
  readonly links: readonly LinkStall[]
  readonly metadata: readonly NodeStall[]
  /** One entry for each leader. */
  readonly writes: readonly WriteStall[]
}

interface NodeStall {
  readonly nodeId: number
  readonly stalledMs: number
}

export interface LinkStall extends NodeStall {
  readonly peerIds: readonly number[]
}

export interface WriteStall extends NodeStall, Pick<StallReport, 'partitions'> {
  /** With those that did not fit into the report. */
  readonly partitionCount: number
}

/** A disk counts as hung after this time. A shorter stall could be put down to the wrong cause, or be only a busy moment. */
const LEAST_MS = 5000

const lasts = ({ stalledMs }: { readonly stalledMs: number }) => stalledMs >= LEAST_MS
const longestMs = (all: readonly { readonly stalledMs: number }[]) => Math.max(...all.map(({ stalledMs }) => stalledMs))

export function stallsOf(facts: ClusterFacts): Stalls {
  const up = [...facts.brokers.values()].filter(({ isFenced, isSilent }) => !isFenced && !isSilent).sort((a, b) => a.nodeId - b.nodeId)
  const reports = up.flatMap(({ nodeId, progress }) => progress?.stalls.map(report => ({ ...report, nodeId })) ?? [])
  const disks = reports.filter(({ diskMs }) => diskMs > 0).map(({ nodeId, diskMs }) => ({ nodeId, stalledMs: diskMs }))
  const works = (id: number) => up.some(({ nodeId }) => nodeId === id) && !disks.some(({ nodeId }) => nodeId === id)
  // The time in which the other broker did not run is no evidence against the link.
  const runningMs = (id: number) => facts.brokers.get(id)?.progress?.runningMs ?? Number.POSITIVE_INFINITY
  const links = reports.flatMap(report =>
    report.links.map(({ nodeId, stalledMs }) => ({ ends: [report.nodeId, nodeId], stalledMs: Math.min(stalledMs, runningMs(nodeId)) })),
  )
  const controllerDisks = up.flatMap(({ progress }) => progress?.controllerDisks ?? [])
  return {
    disks,
    controllerDisks: [...new Map(controllerDisks.map(disk => [disk.nodeId, disk])).values()],
    links: byCommonEnd(links.filter(link => lasts(link) && link.ends.every(works))),
    metadata: reports
      .map(({ nodeId, metadataMs }) => ({ nodeId, stalledMs: metadataMs }))
      .filter(each => lasts(each) && works(each.nodeId)),
    writes: reports.flatMap(({ nodeId, partitions: all, partitionCount }) => {
      // The broker may not know that another one leads by now.
      const partitions = all.filter(each => lasts(each) && partitionOf(facts, each)?.leaderId === nodeId)
      const count = partitions.length === all.length ? partitionCount : partitions.length
      return partitions.length === 0 ? [] : [{ nodeId, stalledMs: longestMs(partitions), partitions, partitionCount: count }]
    }),
  }
}

export function stallOfNode({ disks, controllerDisks, links, metadata }: Stalls, id: number): NodeState['stall'] {
  if ([...disks, ...controllerDisks].some(({ nodeId }) => nodeId === id)) return 'disk'
  // A single link does not tell which of its ends is at fault.
  if (links.some(({ nodeId, peerIds }) => nodeId === id || (peerIds.length === 1 && peerIds[0] === id))) return 'link'
  return metadata.some(({ nodeId }) => nodeId === id) ? 'metadata' : null
}

function byCommonEnd(links: readonly { readonly ends: readonly number[]; readonly stalledMs: number }[]): LinkStall[] {
  const endsOf = (some: typeof links) => [...new Set(some.flatMap(({ ends }) => ends))].sort((a, b) => a - b)
  const [worst] = endsOf(links)
    .map(nodeId => {
      const own = links.filter(({ ends }) => ends.includes(nodeId))
      return { nodeId, stalledMs: longestMs(own), peerIds: endsOf(own).filter(id => id !== nodeId) }
    })
    .sort((a, b) => b.peerIds.length - a.peerIds.length)
  return worst === undefined ? [] : [worst, ...byCommonEnd(links.filter(({ ends }) => !ends.includes(worst.nodeId)))]
}
