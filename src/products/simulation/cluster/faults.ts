// Faults of a simulated cluster, as plain values. A fault names its host and says how long it lasts, so it can be stored, shown and
// applied again. A fault whose time is Infinity lasts until `SimulatedCluster.heal`.

import type { Hang } from '../../../env/virtual/hangs.ts'
import type { FaultyOperation } from '../../../env/virtual/storage.ts'
import type { SimWorld } from '../../../env/virtual/world.ts'

export type Fault = HostFault | NodeFault

/** Faults that can hit any host: that of a node, or that of a client. */
export type HostFault = { readonly host: string } & (
  | /** The process stands still, and its clocks go on. */ { readonly type: 'pause'; readonly ms: number }
  /** The machine is suspended: only its wall clock goes on. */
  | { readonly type: 'sleep'; readonly ms: number }
  | Cut
  /** The connections with the peers are reset, or a firewall forgets them. @see SimNetwork.forget */
  | { readonly type: 'disconnect'; readonly peers: readonly string[]; readonly way: 'reset' | 'forget' | 'half-open' }
  | SlowLink
  | LossyLink
  /** The links drop large packets. @see SimNetwork.dropLargePackets */
  | ({ readonly type: 'blackHole' } & Pick<Cut, 'peers' | 'inward' | 'outward' | 'ms'>)
  | { readonly type: 'hungDisk'; readonly operations: Omit<Hang, 'ms'>; readonly ms: number }
  | { readonly type: 'slowDisk'; readonly factor: number; readonly ms: number }
  /** The wall clock is off by `offsetMs` from now on. */
  | { readonly type: 'clockJump'; readonly offsetMs: number }
)

/** Nothing passes between the host and its peers. Connections stay open, and their data arrives after the cut. */
interface Cut {
  readonly type: 'cut'
  readonly peers: readonly string[]
  readonly inward: boolean
  readonly outward: boolean
  /** True if new connections are refused. Otherwise they get no answer. */
  readonly refusing: boolean
  readonly ms: number
  /** After the cut, each connection resends its data at a random time within this period. */
  readonly resendMs: number
}

interface SlowLink {
  readonly type: 'slowLink'
  readonly peers: readonly string[]
  readonly delayMs: number
  readonly jitterMs: number
  readonly ms: number
}

/** The links between the host and its peers lose segments. @see SimNetwork.lose */
interface LossyLink {
  readonly type: 'lossyLink'
  readonly peers: readonly string[]
  readonly inward: boolean
  readonly outward: boolean
  /** Share of the segments that are lost, below 1. */
  readonly share: number
  readonly ms: number
}

/** Faults that only hit a node. After `downMs` it starts again. */
export type NodeFault = { readonly host: string } & (
  | /** @see SimHost.crash */ { readonly type: 'kill'; readonly power: boolean; readonly silent: boolean; readonly downMs: number }
  /** The node closes in order. */
  | { readonly type: 'restart'; readonly downMs: number }
  | ({ readonly type: 'brokenDisk'; readonly downMs: number } & DiskFault)
  /** The disk is full for this time. Databases can still use their reserve. */
  | { readonly type: 'crowdedDisk'; readonly ms: number }
  /** This many writes to segment files find the disk full. The node must continue. */
  | { readonly type: 'fullDisk'; readonly writes: number }
  | RefusedBatches
)

/** A failing disk operation on a file whose path contains this text. */
export interface DiskFault {
  readonly operation: FaultyOperation
  readonly path: string
}

/** This many writes to a database find the disk full. The node must continue. */
export interface RefusedBatches {
  readonly type: 'refusedBatches'
  readonly store: 'meta' | 'index'
  readonly code: 'ENOSPC' | 'EDQUOT'
  readonly writes: number
}

/** Begins the fault and schedules its end. Must be called between two events, or in an event of the world itself. */
export function applyHostFault(world: SimWorld, fault: HostFault): void {
  const { network } = world
  const host = world.host(fault.host)
  switch (fault.type) {
    case 'pause':
      host.pausedUntil = world.now + fault.ms
      break
    case 'sleep':
      host.suspend(fault.ms)
      break
    case 'cut': {
      const links = linksOf(fault, fault)
      for (const [from, to] of links) network.cut(from, to, fault.refusing ? 'refusing' : 'silent')
      network.endAfter(fault, links, (from, to) => network.heal(from, to, { resendMs: fault.resendMs }))
      break
    }
    case 'disconnect':
      for (const peer of fault.peers) {
        if (fault.way === 'reset') network.reset(fault.host, peer)
        else network.forget(fault.host, peer, { resets: fault.way === 'forget' })
      }
      break
    case 'slowLink': {
      const links = linksOf(fault, { inward: true, outward: true })
      for (const [from, to] of links) network.slow(from, to, fault)
      network.endAfter(fault, links, (from, to) => network.slow(from, to, undefined))
      break
    }
    case 'lossyLink': {
      const links = linksOf(fault, fault)
      for (const [from, to] of links) network.lose(from, to, fault.share)
      network.endAfter(fault, links, (from, to) => network.lose(from, to, 0))
      break
    }
    case 'blackHole': {
      const links = linksOf(fault, fault)
      for (const [from, to] of links) network.dropLargePackets(from, to)
      network.endAfter(fault, links, (from, to) => network.passLargePackets(from, to))
      break
    }
    case 'hungDisk':
      host.hangs.start({ ...fault.operations, ms: fault.ms })
      break
    case 'slowDisk':
      host.diskSlowness = fault.factor
      healAfter(world, fault.ms, () => {
        host.diskSlowness = 1
      })
      break
    case 'clockJump':
      host.wallOffsetMs = fault.offsetMs
  }
}

function linksOf(
  { host, peers }: { readonly host: string; readonly peers: readonly string[] },
  { inward, outward }: Pick<Cut, 'inward' | 'outward'>,
): (readonly [from: string, to: string])[] {
  return peers.flatMap(peer => [...(inward ? [[peer, host] as const] : []), ...(outward ? [[host, peer] as const] : [])])
}

function healAfter(world: SimWorld, ms: number, heal: () => void): void {
  if (Number.isFinite(ms)) world.schedule(ms, 'heal', heal)
}
