// Backups in a simulated cluster: the disk of one node is copied while the node runs. The node may be started again meanwhile.
// Then all nodes are killed, and the copy replaces the disk.
// The test respects the documented limits:
// all other replicas are complete, and had time to store how much was acknowledged after the backup.

import { type Env, sleep } from '../../src/env/env.ts'
import type { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import type { Stage } from '../workloads.ts'
import { canSpare, isHeldByTwo, type QuorumWork } from './quorum-operator.ts'

/** Time until a new high watermark is on every disk of normal speed (src/replication/high-watermarks.ts). */
export const REMEMBERED_MS = 1500
/** Time until every voter knows which metadata entries the others have (src/raft/core/acknowledged.ts). */
const SPREAD_MS = 150
const MAX_TRIES = 6
/** Time between two polls of the high watermarks, and the most polls. */
const POLL_MS = 100
const MAX_POLLS = 20

/** Offsets by topic id and partition. */
type Offsets = ReadonlyMap<string, number>

/** Restores one backup, unless the partitions or the quorum never come to rest. Must be called while there are no other faults. */
export async function restoreBackup(env: Env, stage: Stage, work: QuorumWork): Promise<void> {
  if (!stage.topics.every(isHeldByTwo)) return
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    work.keepCalm({})
    const isRestored = await tryBackup(env, work)
    work.keepCalm(undefined)
    if (isRestored) return
  }
}

/** @returns false if the limits did not hold, so that no backup was restored */
async function tryBackup(env: Env, { nodes, random, whatIsMissing, keepCalm, done }: QuorumWork): Promise<boolean> {
  // A copy is recognised most easily if metadata changed after it. So it is often made only when leaders have moved back and all is quiet.
  await sleep(env.clock, random.chance(0.75) ? random.integerBetween(800, 1200) : random.integerBetween(20, 300))
  const victim = random.pick(nodes)
  if (whatIsMissing() !== '' || !canSpare(victim)) return false
  const backup = victim.copyDisk()
  const copied = logEndOffsets(victim)
  if (random.chance(0.2)) await victim.restart(100 * random.fraction())
  await sleep(env.clock, 500 * random.fraction())

  // The cluster must know of each partition whether the copy lacks records. If the copy lacked none until now, it may lack none later.
  keepCalm({ writable: new Set() })
  await writesOver(env, nodes)
  const before = highWatermarks(nodes)
  await sleep(env.clock, REMEMBERED_MS)
  const metadataOffset = offsetOf(nodes)
  await sleep(env.clock, SPREAD_MS)
  keepCalm({ writable: grownPartitions(nodes, copied) })
  await sleep(env.clock, random.pick([0, 20, 100]) * random.fraction())
  const hasSpread = metadataOffset === offsetOf(nodes) && nodes.every(({ host }) => host.diskSlowness === 1)
  if (whatIsMissing() !== '' || !hasSpread || !isRemembered(copied, before, highWatermarks(nodes))) return false

  const power = random.chance(0.3)
  // The first node that returns may lead all partitions, so this is often the one with the backup.
  const isFirst = random.chance(0.6)
  const mostMs = random.pick([10, 300, 2000])
  for (const node of nodes) node.kill({ power, silent: false, downMs: node === victim && isFirst ? 0 : mostMs * random.fraction() })
  victim.restoreDisk(backup)
  done()
  return true
}

/** Waits until no high watermark has moved for a while, but not for ever. */
async function writesOver({ clock }: Env, nodes: readonly ClusterNode[]): Promise<void> {
  for (let polls = 0, last = ''; polls < MAX_POLLS; polls++) {
    const now = [...highWatermarks(nodes)].join()
    if (now === last) return
    last = now
    await sleep(clock, POLL_MS)
  }
}

/** Names of the partitions that have acknowledged records after the backup. There are none while an internal topic is the same as in it. */
function grownPartitions(nodes: readonly ClusterNode[], copied: Offsets): ReadonlySet<string> {
  const grown = new Set<string>()
  for (const { topic, topicId, partition, leader } of nodes.flatMap(({ broker }) => [...(broker?.replicas.all() ?? [])])) {
    if (leader === undefined) continue
    if (leader.highWatermark > (copied.get(`${topicId} ${partition}`) ?? 0)) grown.add(`${topic}-${partition}`)
    else if (topic.startsWith('__')) return new Set()
  }
  return grown
}

/** True if, for each partition, the backup has all acknowledged records or the other replicas know that it does not. */
function isRemembered(copied: Offsets, before: Offsets, now: Offsets): boolean {
  return [...now].every(([key, offset]) => offset <= (copied.get(key) ?? 0) || (before.get(key) ?? 0) > (copied.get(key) ?? 0))
}

function logEndOffsets({ broker }: ClusterNode): Offsets {
  return new Map([...(broker?.replicas.all() ?? [])].map(({ topicId, partition, log }) => [`${topicId} ${partition}`, log.logEndOffset]))
}

function highWatermarks(nodes: readonly ClusterNode[]): Offsets {
  const offsets = new Map<string, number>()
  for (const { broker } of nodes)
    for (const { topicId, partition, leader } of broker?.replicas.all() ?? [])
      if (leader !== undefined) offsets.set(`${topicId} ${partition}`, leader.highWatermark)
  return offsets
}

function offsetOf(nodes: readonly ClusterNode[]): number {
  return Math.max(...nodes.map(({ node }) => node?.quorum.logEndOffset ?? -1))
}
