// The end of every script: the cluster must serve as the script left it, if it can. Then all faults heal, all nodes start, and the
// operator does what the manual advises. At last the clients write once more, and read every replica.
import { TRANSACTION_MS } from './clients.ts'
import type { PartitionState } from './cluster.ts'
import { hasSetAside, intactBatches } from './disks.ts'
import type { BatchId, TrackedPartition } from './ledger.ts'
import { regainQuorum } from './lost-quorum.ts'
import { TOPIC } from './setup.ts'
import { electUncleanly, type Playing } from './steps.ts'
import { type Finding, judge, type ReplicaRead, type ScriptEvidence, type SentRecord, type Whereabouts } from './verdict.ts'

/** The longest outage of a partition that could serve. A leader may wait 10 s for a replica that stays away. */
const OUTAGE_MS = 15_000
/** The time for which the operator looks at an outage that the manual explains. */
const PATIENCE_MS = 3000
const WHOLE_MS = 60_000
/** The manual lets a broker stay demoted for up to 9.5 minutes of good health. */
const DEMOTED_MS = 660_000
const POLL_MS = 500
/** Enough for five restored voters, a recovery of the quorum, and an unclean election. */
const MOST_REMEDIES = 7
/** Coordinators look for expired transactions every 10 s. */
const ABORTED_MS = TRANSACTION_MS + 15_000

export async function finish(playing: Playing): Promise<Finding[]> {
  const { cluster, clients } = playing
  const findings = await outages(playing)
  cluster.heal()
  if (clients.transaction === 'open') clients.end({ commits: false })
  findings.push(...(await makeWhole(playing)))
  if (cluster.stops.length > 0 || cluster.whatIsMissing() !== '') return findings
  await cluster.until(() => clients.transaction === 'none', WHOLE_MS)
  const written = new Set<number>()
  const isWritten = async () => {
    for (const partition of await clients.write('last')) written.add(partition)
    return written.size === cluster.setup.partitions
  }
  if (!(await cluster.until(isWritten, OUTAGE_MS)))
    return [...findings, { what: 'a whole cluster takes no writes', detail: statesOf(playing) }]
  let reads = await readAll(playing)
  // A demotion may be committed only when the disk has healed, just after the cluster looked whole.
  if (reads === undefined && cluster.hasDemotion && (await nextObstacle(playing)) === 'none') reads = await readAll(playing)
  if (reads === undefined) return [...findings, { what: 'an in-sync replica does not serve its log', detail: statesOf(playing) }]
  return [...findings, ...judge(evidenceOf(playing, reads))]
}

export function statesOf({ cluster }: Playing): string {
  return cluster.partitions.map(stateText).join('; ')
}

function stateText({ name, leader, leaderEpoch, isr, elr }: PartitionState): string {
  return `${name}: leader ${leader} in epoch ${leaderEpoch}, ISR [${isr}], ELR [${elr}]`
}

/** Finds the partitions that do not serve while a controller and two undamaged holders run. */
async function outages({ cluster, clients, ledger }: Playing): Promise<Finding[]> {
  const couldServe = ({ holders, damaged }: TrackedPartition) =>
    cluster.hasController && holders.filter(id => !damaged.has(id) && cluster.isAvailable(cluster.machine(id))).length >= 2
  const waiting = new Set(ledger.partitions.values())
  await cluster.until(async () => {
    for (const partition of waiting) if (!couldServe(partition) || (await clients.isServed(partition.state))) waiting.delete(partition)
    return waiting.size === 0
  }, OUTAGE_MS)
  const what = 'a partition does not serve while a controller and two undamaged holders run'
  const lacksVoter = cluster.machines.some(machine => !machine.node.isBroker && !cluster.isAvailable(machine))
  const running = cluster.brokers.filter(machine => cluster.isAvailable(machine))
  const limit = lacksVoter && running.every(({ id }) => ledger.dissenterIds.has(id)) ? 'olderHistory' : undefined
  return [...waiting].map(partition => ({ what, detail: partitionText(partition), limit }))
}

/** Starts all nodes, and does what the manual advises while there is no controller, or a partition has no leader. */
async function makeWhole(playing: Playing): Promise<Finding[]> {
  const { cluster } = playing
  const findings: Finding[] = []
  for (let remedies = 0; remedies <= MOST_REMEDIES; remedies++) {
    const obstacle = await nextObstacle(playing)
    if (obstacle === 'none') return findings
    if (obstacle === 'unknown') break
    if (obstacle === 'no controller') {
      findings.push({ what: 'no controller is elected', detail: cluster.whatIsMissing(), limit: 'noController' })
      if (!(await regainQuorum(playing))) return findings
      continue
    }
    for (const partition of leaderless(playing)) {
      const limit = needsOperator(partition) ? 'noLeader' : undefined
      findings.push({ what: 'all nodes run, and a partition has no leader', detail: partitionText(partition), limit })
    }
    await electUncleanly(playing)
  }
  return [...findings, { what: 'the cluster does not become whole', detail: cluster.whatIsMissing() }]
}

/** Keeps all nodes running until the cluster is whole, a node stops by itself, or the operator is needed. */
async function nextObstacle(playing: Playing): Promise<'none' | 'no controller' | 'no leader' | 'unknown'> {
  const { cluster, voters } = playing
  const beganMs = cluster.world.now
  let [noControllerSinceMs, noLeaderSinceMs, noDemotionSinceMs] = [beganMs, beganMs, beganMs]
  for (let now = beganMs; now < Math.min(noDemotionSinceMs + WHOLE_MS, beganMs + DEMOTED_MS); now = cluster.world.now) {
    if (cluster.hasDemotion) noDemotionSinceMs = now
    if (cluster.stops.length > 0) return 'none'
    for (const { node } of cluster.machines) if (!node.host.running) node.start()
    if (await cluster.until(() => cluster.whatIsMissing() === '', POLL_MS)) return 'none'
    voters.review()
    const waiting = leaderless(playing)
    if (cluster.hasController) noControllerSinceMs = now
    if (waiting.length === 0 || !cluster.hasController || !cluster.machines.every(({ node }) => node.serves)) noLeaderSinceMs = now
    if (now - noControllerSinceMs > OUTAGE_MS && voters.hasLostMajority) return 'no controller'
    if (now - noLeaderSinceMs > (waiting.every(needsOperator) ? PATIENCE_MS : OUTAGE_MS)) return 'no leader'
  }
  return 'unknown'
}

function leaderless({ ledger }: Playing): TrackedPartition[] {
  return [...ledger.partitions.values()].filter(({ state }) => state.leader === -1)
}

/** True if the disk of every holder was harmed. A node cannot tell a torn write from a lost end, but those alone need no operator. */
function needsOperator({ holders, damaged }: TrackedPartition): boolean {
  return holders.every(id => damaged.has(id)) && holders.some(id => damaged.get(id) !== 'torn')
}

function partitionText({ state, holders }: TrackedPartition): string {
  return `${stateText(state)}, holders [${holders}]`
}

/** Reads all replicas when they have committed their whole logs, and their transactions have ended or hang. */
async function readAll({ cluster, clients }: Playing): Promise<ReplicaRead[][] | undefined> {
  let all: ReplicaRead[][] | undefined
  const readPartition = async (state: PartitionState) => {
    const ids = [state.leader, ...state.replicas.filter(id => id !== state.leader)]
    const reads = await Promise.all(ids.map(id => clients.read(cluster.machine(id), state)))
    const endOffsets = ids.map(id => intactBatches(cluster.machine(id).node, state).at(-1)?.endOffset)
    return reads.every(read => endOffsets.every(endOffset => endOffset === read?.highWatermark)) ? (reads as ReplicaRead[]) : undefined
  }
  await cluster.until(async () => {
    if (cluster.whatIsMissing() !== '') return false
    const reads = await Promise.all(cluster.topicPartitions.map(readPartition))
    if (reads.includes(undefined)) return false
    all = reads as ReplicaRead[][]
    return all.flat().every(({ lastStableOffset, highWatermark }) => lastStableOffset === highWatermark)
  }, ABORTED_MS)
  return all
}

function evidenceOf({ cluster, clients, ledger }: Playing, reads: ScriptEvidence['reads']): ScriptEvidence {
  ledger.review()
  const whereaboutsOf = ({ partition, offset, timestamp }: SentRecord): Whereabouts => {
    const { keepers, informed, isCompacted, isSkipped, limit } = ledger.find(`${TOPIC}-${partition}`, { offset: offset!, timestamp })!
    const isSetAside = cluster.brokers.some(({ node }) => hasSetAside(node, timestamp))
    return {
      isInLeaderLog: keepers.includes(reads[partition]![0]!.nodeId),
      isSetAside,
      wasKnown: informed.size > 0 || (limit === 'recovered' && !isCompacted),
      isCompacted,
      isSkipped,
      limit,
    }
  }
  // A marker has the broker's time, which may be that of a record.
  const sentIn = ({ offset, timestamp }: BatchId) =>
    clients.sent.filter(sent => sent.timestamp === timestamp && (sent.offset ?? offset) === offset)
  const lostIn = ({ batches }: TrackedPartition) =>
    [...batches.values()].filter(({ keepers, limit }) => keepers.length === 0 && limit !== undefined)
  const isPlain = (batch: BatchId) => sentIn(batch).some(({ transaction }) => transaction === undefined)
  const transactionLimit = [...ledger.partitions.values()].flatMap(lostIn).find(batch => !isPlain(batch))?.limit
  const lostMarkerIn = [...reads.keys()].filter(partition =>
    lostIn(ledger.partitions.get(`${TOPIC}-${partition}`)!).some(batch => sentIn(batch).length === 0),
  )
  return { isCompacted: cluster.setup.compact === 1, sent: clients.sent, reads, whereaboutsOf, transactionLimit, lostMarkerIn }
}
