// The last phase of a seed with stalls, in which proposals go on. Either all nodes have the same fault, and the leader must stay.
// Or a minority stalls, and the other voters must soon commit under a leader that every node knows.
import { stretched } from '../../src/env/lateness.ts'
import { epochAt, lastEpochOf } from '../../src/raft/core/log-index.ts'
import { backOffOf } from '../../src/raft/core/stalls.ts'
import { delayOf, type RaftState } from '../../src/raft/core/state.ts'
import type { RaftMessage } from '../../src/raft/messages.ts'
import { isVoter, majorityOf } from '../../src/raft/voters.ts'
import { Broken } from './checks.ts'
import { type LivenessWorld, leaderOf, runFor } from './liveness.ts'
import type { SimulatedNode } from './node.ts'

/** Longest time for which a busy node does not run, in fetch timeouts: a broker's heartbeat interval, with default settings. */
const BUSY_TIMEOUTS = 0.4
/** Time for the replacement of one stalled leader, in fetch timeouts. */
const HAND_OVER_TIMEOUTS = 2.25

/** True if the message is large, and a link of its sender or receiver drops it. The empty first entry of an epoch is small. */
export function isStalled(message: RaftMessage, nodes: ReadonlyMap<number, SimulatedNode>, now: number): boolean {
  const hasEntries = message.type === 'fetchAnswer' && message.batches.some(({ payloads }) => payloads[0]!.length > 0)
  return (hasEntries || message.type === 'snapshotChunk') && [message.from, message.to].some(id => (nodes.get(id)?.stalledUntil ?? 0) > now)
}

export function outlastStalls(world: LivenessWorld): void {
  if (world.random.chance(0.5)) stayCalm(world)
  else replaceStalled(world)
}

function stayCalm(world: LivenessWorld): void {
  const { plan, random, nodes } = world
  const { epoch } = leaderOf(nodes)!.state
  const fault = random.pick(['hung disks', 'slow disks', 'little CPU time', 'little CPU time'] as const)
  const writeDelayMs = random.between(0.5, 4) * plan.fetchTimeoutMs
  world.tell(`all nodes have ${fault}`)
  // In an idle quorum, the leader holds each fetch request.
  if (fault === 'little CPU time' && random.chance(0.5)) world.delay(0)
  for (const node of nodes) {
    if (fault === 'hung disks') node.hungUntil = Number.POSITIVE_INFINITY
    else if (fault === 'slow disks') node.writeDelayMs = writeDelayMs
    else keepBusy(world, node)
  }
  runFor(world, 10 * plan.fetchTimeoutMs)
  if (leaderOf(nodes)?.state.epoch !== epoch) throw new Broken(`calm: the leader of epoch ${epoch} did not stay when all had ${fault}`)
}

function keepBusy(world: LivenessWorld, node: SimulatedNode): void {
  const forMs = BUSY_TIMEOUTS * world.plan.fetchTimeoutMs * Math.min(1, world.random.between(0.2, 1.5))
  node.pausedUntil = world.now() + forMs
  world.later(forMs + 0.1, () => keepBusy(world, node))
}

function replaceStalled(world: LivenessWorld): void {
  const { plan, random, nodes } = world
  const first = leaderOf(nodes)!
  const { voters } = first.state
  const others = nodes.filter(node => node !== first && isVoter(voters, node))
  const spare = others.length + 1 - majorityOf(voters)
  const stalled = [...(random.chance(0.7) ? [first] : []), random.pick(others)].slice(0, spare)
  for (const node of stalled) {
    const hangs = random.chance(0.5)
    world.tell(`${node.nodeId} has ${hangs ? 'a hung disk' : 'stalled links'}`)
    node[hangs ? 'hungUntil' : 'stalledUntil'] = Number.POSITIVE_INFINITY
  }
  if (!stalled.includes(first)) {
    runFor(world, random.pick([0, 2]) * plan.fetchTimeoutMs)
    first.run({ type: 'resign' })
  }

  // Limits between nodes are still stretched by the pauses and stalls of the first phase.
  const delayMs = Math.max(...nodes.map(({ state }) => delayOf(state)))
  const backOff = Math.max(1, ...stalled.map(({ state }) => backOffOf(state, world.now())))
  const workMs = 4 * plan.proposeEveryMs + 20 * (plan.delayMs + plan.flushMs) + 2 * plan.electionTimeoutMs
  const limitMs = Math.max(1, stalled.length) * (backOff * stretched(HAND_OVER_TIMEOUTS * plan.fetchTimeoutMs, { delayMs }) + workMs)
  let dueAt = world.now() + limitMs
  const successors = stalled.filter(node => node !== first)
  /** The epoch in which each successor first led, and how far the first entry of that epoch has come. */
  const firstEpochs = new Map<number, { readonly epoch: number; readonly steps: number }>()
  const healthy = nodes.filter(node => !stalled.includes(node))
  const endOffsets = new Map<SimulatedNode, number>()
  world.runUntil(() => {
    if (world.now() > dueAt) throw new Broken(`no healthy leader commits, or some node does not know it, after ${limitMs} ms`)
    // The empty first entry of an epoch passes a stalled link, sooner or later. A successor has stalled only after such progress.
    for (const { state, nodeId } of successors) {
      if (state.role !== 'leader') continue
      const { epoch, steps: before } = firstEpochs.get(nodeId) ?? { epoch: state.epoch, steps: 0 }
      const steps = healthy.filter(node => lastEpochOf(node.state.log) === epoch).length + Number(hasCommitted(state))
      if (state.epoch === epoch && steps > before) dueAt = Math.max(dueAt, world.now() + limitMs / stalled.length)
      firstEpochs.set(nodeId, { epoch, steps: Math.max(steps, before) })
    }
    const leader = leaderOf(healthy)
    if (leader === undefined || nodes.some(node => node.announcedLeaderId !== leader.nodeId)) return false
    // A voter that lagged before the stall may be needed now. It gets time for as long as it copies entries of earlier epochs.
    for (const node of healthy.filter(({ state }) => state.isVoter && lastEpochOf(state.log) < leader.state.epoch)) {
      const { endOffset } = node.state.log
      if (endOffset > (endOffsets.get(node) ?? endOffset)) dueAt = Math.max(dueAt, world.now() + workMs)
      endOffsets.set(node, endOffset)
    }
    return hasCommitted(leader.state)
  })
  const { epoch } = leaderOf(healthy)!.state
  runFor(world, 4 * plan.fetchTimeoutMs)
  world.tell('the stalls end')
  for (const node of stalled) node.hungUntil = node.stalledUntil = 0
  runFor(world, 2 * plan.fetchTimeoutMs)
  if (leaderOf(healthy)?.state.epoch !== epoch) throw new Broken(`a stalled node has deposed the leader of epoch ${epoch}`)
}

/** True if the node knows of a committed entry of its current epoch. */
function hasCommitted(state: RaftState): boolean {
  return epochAt(state.log, state.highWatermark - 1) === state.epoch
}
