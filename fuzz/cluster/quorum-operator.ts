// An operator who changes the metadata quorum of a simulated cluster by the usual commands: removes and adds voters, also the leader;
// or replaces disks by empty ones, one at a time.

import type { Admin } from '../../src/client/admin/admin.ts'
import type { RaftVoter } from '../../src/client/admin/cluster.ts'
import { type Env, sleep, within } from '../../src/env/env.ts'
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import { type ClusterNode, hostOf, INTERNAL_PORT } from '../../src/products/simulation/cluster/node.ts'
import type { TopicPlan } from '../plan.ts'
import { type Calm, kafkaOf, type Stage } from '../workloads.ts'

const OPERATION_MS = 2000
const RETRY_MS = 50

export interface QuorumWork {
  readonly nodes: readonly ClusterNode[]
  readonly random: SeededRandom
  /** Returns what is not in order yet; '' if everything is. */
  readonly whatIsMissing: () => string
  /** True after the last fault. The operator then stops, so that the cluster can come to rest. */
  readonly isHealed: () => boolean
  /** Tells the clients what to leave alone; undefined: nothing. */
  readonly keepCalm: (calm: Calm | undefined) => void
  /** Called after each change. */
  readonly done: () => void
}

/** The ways in which the operator reaches the cluster. */
interface Access extends Pick<QuorumWork, 'nodes'> {
  readonly admin: Admin
}

/** Removes or adds a random voter, again and again. */
export async function changeVoters(env: Env, stage: Stage, { random, done }: QuorumWork): Promise<void> {
  const kafka = kafkaOf(env, 'quorum', stage)
  const admin = kafka.admin({ timeoutMs: OPERATION_MS })
  while (stage.running()) {
    await sleep(env.clock, random.integerBetween(20, random.chance(0.5) ? 200 : 1500))
    try {
      const { voters, observers } = await admin.describeMetadataQuorum()
      const [type, candidates] = random.chance(0.5) ? (['remove', voters] as const) : (['add', observers] as const)
      if (candidates.length === 0) continue
      const { nodeId, directoryId } = random.pick(candidates)
      if (directoryId === null) continue
      if (type === 'remove') await admin.removeRaftVoter({ nodeId, directoryId })
      else await admin.addRaftVoter({ nodeId, directoryId })
      done()
    } catch {
      // The change was refused, or no node answered. It may have been made all the same.
    }
  }
  await kafka.close()
}

/**
 * Replaces disks by empty ones. Only while all replicas are complete, and only if no acknowledged record can be on a single disk,
 * because that record would be lost. The next disk is replaced when the node with the new one is a voter again.
 */
export async function replaceDisks(env: Env, stage: Stage, { nodes, random, whatIsMissing, isHealed, done }: QuorumWork): Promise<void> {
  const kafka = kafkaOf(env, 'quorum', stage)
  const admin = kafka.admin({ timeoutMs: OPERATION_MS })
  while (stage.running() && !isHealed() && stage.topics.every(isHeldByTwo)) {
    await sleep(env.clock, random.integerBetween(20, 300))
    const victim = random.pick(nodes)
    if (whatIsMissing() !== '' || !canSpare(victim)) continue
    victim.replaceDisk(random.pick([1, 100, 1000]) * random.fraction())
    await giveVoice(env, { admin, nodes }, { nodeId: victim.id, directoryId: victim.lostDirectoryId! })
    done()
  }
  await kafka.close()
}

/** True if every acknowledged record is on at least two disks. */
export function isHeldByTwo({ flushesFirst, configs }: TopicPlan): boolean {
  return flushesFirst && configs['min.insync.replicas'] !== '1'
}

/** True if the cluster has enough other voters and replicas to lose this node's disk. */
export function canSpare({ node }: ClusterNode): boolean {
  if (node!.quorum.voters.length < 3) return false
  for (const { partitions } of node!.image.topics.values()) for (const { replicas } of partitions) if (replicas.length < 2) return false
  return true
}

/**
 * Makes a node with a new disk a voter, as `ottla quorum remove` and `ottla quorum add` do.
 * @param lost  the voter entry with the directory that is gone
 */
async function giveVoice(env: Env, access: Access, lost: RaftVoter): Promise<void> {
  const { admin } = access
  for (;;) {
    try {
      const { voters, observers } = await admin.describeMetadataQuorum()
      const voter = voters.find(({ nodeId }) => nodeId === lost.nodeId)
      const observer = observers.find(({ nodeId }) => nodeId === lost.nodeId)
      if (voter?.directoryId === lost.directoryId) await admin.removeRaftVoter(lost)
      else if (voter !== undefined) return
      else if (observer?.directoryId != null && observer.directoryId !== lost.directoryId)
        await addVoter(env, access, { nodeId: lost.nodeId, directoryId: observer.directoryId })
    } catch {
      // No node answered, or the node is not ready yet. The next attempt follows.
    }
    await sleep(env.clock, RETRY_MS)
  }
}

/**
 * These nodes have no gossip, so the leader may never have heard the address of a node that is only a controller. The operator then names
 * that address in the request, as Kafka's tool does.
 */
async function addVoter(env: Env, { admin, nodes }: Access, voter: RaftVoter): Promise<void> {
  try {
    await admin.addRaftVoter(voter)
  } catch (error) {
    const broker = nodes.find(node => node.broker !== undefined)?.broker
    if (broker === undefined || !(error as Error).message.includes('the request has no listener')) throw error
    const { nodeId: voterId, directoryId: voterDirectoryId } = voter
    const listeners = [{ name: 'CONTROLLER', host: hostOf(voterId), port: INTERNAL_PORT }]
    const request = { clusterId: null, timeoutMs: OPERATION_MS, voterId, voterDirectoryId, listeners, ackWhenCommitted: true }
    await within(env.clock, OPERATION_MS, broker.controller.addVoter(request))
  }
}
