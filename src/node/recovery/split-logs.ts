// Brings the logs of a broker into the history of its cluster, after the node has given up another one (other-history.ts). Both histories
// gave out the same leader epochs, so replication could not tell their records apart. Before the broker registers, each log therefore
// ends where the histories split. Its later records, which may be acknowledged, are never dropped:
// - The leader takes them at their offsets, unless it has other records there.
// - If the cluster has waited for this replica, they stay in the log, and the controller raises the leader epoch above theirs.
// - All others go to `logs/set-aside`.
import { NO_EXPIRED_MARKERS } from '../../broker/between-brokers/expired-markers.ts'
import { requestFromPeer } from '../../broker/between-brokers/messenger.ts'
import type { Offer, OfferResponse } from '../../broker/between-brokers/offered-records.ts'
import type { Orphan } from '../../broker/transactions/orphans.ts'
import { type Env, type Kv, sleep } from '../../env/env.ts'
import { NO_REACHED_EPOCH } from '../../log/directory/durable-state.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { RegisteredPartition } from '../../metadata/decide/brokers.ts'
import type { PartitionImage } from '../../metadata/image/image.ts'
import { KafkaError, NONE } from '../../protocol/errors.ts'
import { COMPARISON_MS } from '../../replication/leader/comparison.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Replicas } from '../../replication/replicas.ts'
import type { Lifetime } from '../lifetime.ts'
import type { Member } from '../membership/member.ts'
import { type Cut, forgetSplit, type SplitNote, writeSplit } from './other-history.ts'
import { RestartNeeded } from './restarts.ts'
import { expiredMarkersOf, orphansOf, storeOrphans } from './split-transactions.ts'

/** The longest wait for leaders that can take records. Their brokers may be starting too, and then wait for a replica that is down. */
const LEADERS_MS = COMPARISON_MS + 5000
const MAX_EPOCH = 0x7fffffff
const POLL_MS = 100
const OFFER_BYTES = 1024 * 1024

/** A broker whose logs are open, and that has not registered yet. */
export interface OpenedLogs {
  readonly member: Member
  readonly lifetime: Lifetime
  readonly replicas: Replicas
  readonly meta: Kv
}

/** The end of one log, which the cluster may lack. */
interface Tail {
  readonly replica: LocalReplica
  /** The last leader epoch that both histories share; -1 if none is known. */
  readonly commonEpoch: number
  /** True if the log may have lost records. Its offer then does not count as the report of a holder. */
  readonly isDamaged: boolean
}

/** The result of an offer to another replica. */
interface Outcome extends Pick<OfferResponse, 'sameOffset' | 'isTaken' | 'logEndOffset' | 'needsReplica'> {
  /** The latest leader epoch in the other log. A leader that lags behind the metadata still writes in it. */
  readonly epoch: number
  /** Before it, both logs have the same records under the same leader epochs. */
  readonly startOffset: number
}

export interface ReconciledLogs {
  /** The logs, as the broker must register them. */
  readonly verdicts: readonly RegisteredPartition[]
  /**
   * Call it as soon as the registration is applied. Until it settles, the next start gets the same verdicts.
   * @throws RestartNeeded if the logs must be compared again
   */
  readonly registered?: (() => Promise<void>) | undefined
}

/**
 * Without a note it changes no log. The note must stay until the result is registered: after an interrupted start, this runs again.
 */
export async function reconcileLogs(
  env: Env,
  o: OpenedLogs,
  { split, found }: { readonly split: SplitNote | undefined; readonly found: readonly RegisteredPartition[] },
): Promise<ReconciledLogs> {
  const { member, replicas } = o
  const opened = replicas.all()
  const restartIfRemoved = (error: Error): never => {
    const isRemoved = opened.some(({ topicId, partition }) => replicas.replicaOf(topicId, partition) === undefined)
    throw isRemoved && error instanceof KafkaError ? new RestartNeeded('a replica was removed while its logs were compared') : error
  }
  const { cuts, registered } = split === undefined ? {} : await reconcile(env, o, { split, found }).catch(restartIfRemoved)
  const verdicts = found.map(each => {
    const replica = replicas.replicaOf(each.topicId, each.partition)
    if (replica === undefined) return each
    const { usedEpoch, isShortened } = cutOf(replica, cuts)
    const isAhead = usedEpoch > (stateOf(member, replica)?.leaderEpoch ?? usedEpoch)
    // The controller must not count on a log that may have lost records which the cluster has acknowledged since.
    return { ...each, ...(isAhead && { usedEpoch }), ...(isShortened && { verdict: 'corrupt' as const }) }
  })
  return { verdicts, registered }
}

/** @returns the cuts of this start and of earlier ones */
async function reconcile(
  env: Env,
  o: OpenedLogs,
  { split, found }: { readonly split: SplitNote; readonly found: readonly RegisteredPartition[] },
): Promise<Pick<SplitNote, 'cuts'> & Pick<ReconciledLogs, 'registered'>> {
  const { member, replicas, lifetime, meta } = o
  // The other history has deleted these logs, and this one may still count on their records.
  const deleted = new Set(found.filter(each => each.verdict === 'new' && split.removed.has(keyOf(each))).map(keyOf))
  const damaged = new Set([...deleted, ...found.filter(({ verdict, loose }) => loose || verdict === 'corrupt').map(keyOf)])
  const tails = replicas.all().map(replica => {
    return { replica, commonEpoch: split.leaderEpochs.get(keyOf(replica)) ?? -1, isDamaged: damaged.has(keyOf(replica)) }
  })
  // A stored epoch of the other history says nothing about the records that this one has committed.
  await Promise.all(tails.map(({ replica }) => replica.log.reachEpoch(NO_REACHED_EPOCH)))
  const taken = await offerToLeaders(env, o, tails)
  const planned = new Map<LocalReplica, Pick<Outcome, 'startOffset' | 'sameOffset'>>()
  const cuts = new Map(split.cuts)
  for (const key of deleted) cuts.set(key, { usedEpoch: -1, isShortened: true })
  const staying: LocalReplica[] = []
  const orphans: Orphan[] = []
  const endWatch = watchElections(o)
  for (const tail of tails) {
    const { replica, commonEpoch } = tail
    const outcome = taken.get(tail)
    if (outcome === undefined && (await mayStay(member, split, tail))) {
      staying.push(replica)
      orphans.push(...(await orphansOf(replica, replica.log.logEndOffset)))
      continue
    }
    const startOffset = outcome?.startOffset ?? endOfEpoch(replica.log, commonEpoch)
    orphans.push(...(await orphansOf(replica, outcome?.sameOffset ?? startOffset)))
    const { usedEpoch, isShortened } = cutOf(replica, cuts)
    cuts.set(keyOf(replica), { usedEpoch, isShortened: isShortened || startOffset < replica.log.logEndOffset })
    planned.set(replica, outcome ?? { startOffset, sameOffset: startOffset })
  }
  if (!lifetime.closing) await storeOrphans(meta, orphans)
  if (!lifetime.closing) await writeSplit(meta, { ...split, cuts })
  for (const [replica, offsets] of planned) {
    if (lifetime.closing) throw new Error('the node is closing')
    await cut(env, replica, offsets)
  }
  const registered = async (): Promise<void> => {
    const reused = endWatch()
    if (staying.some(replica => reused.has(replica))) throw new RestartNeeded('a partition got a new leader while its logs were compared')
    await forgetSplit(meta)
  }
  return { cuts, registered }
}

function cutOf(replica: LocalReplica, cuts: SplitNote['cuts'] | undefined): Cut {
  const { usedEpoch = -1, isShortened = false } = cuts?.get(keyOf(replica)) ?? {}
  return { usedEpoch: Math.max(usedEpoch, replica.log.epochs.latestEpoch), isShortened }
}

/** @returns the tails on which a leader has decided */
async function offerToLeaders(env: Env, { member, lifetime }: OpenedLogs, tails: readonly Tail[]): Promise<ReadonlyMap<Tail, Outcome>> {
  const taken = new Map<Tail, Outcome>()
  const decided = new Set<Tail>()
  const isOpen = (tail: Tail) => !decided.has(tail) && tail.replica.log.logEndOffset > 0 && mayGetLeader(member, tail.replica)
  for (const endMs = env.clock.now() + LEADERS_MS; ; await sleep(env.clock, POLL_MS)) {
    for (const tail of tails.filter(isOpen)) {
      const outcome = await offer(member, tail, stateOf(member, tail.replica)?.leader ?? -1)
      if (outcome?.isTaken === true) taken.set(tail, outcome)
      if (outcome?.isTaken === true || outcome?.needsReplica === true) decided.add(tail)
    }
    if (!tails.some(isOpen) || env.clock.now() > endMs || lifetime.closing) return taken
  }
}

/** False if this is the only replica, or if the partition has no leader although all other replicas run. */
function mayGetLeader(member: Member, replica: LocalReplica): boolean {
  const state = stateOf(member, replica)
  const others = state?.replicas.filter(id => id !== member.identity.nodeId) ?? []
  return others.some(id => state?.leader !== -1 || member.publisher.image.brokers.get(id)?.fenced !== false)
}

/** @returns undefined if that broker gives no answer */
async function offer(member: Member, { replica, commonEpoch, isDamaged }: Tail, brokerId: number): Promise<Outcome | undefined> {
  const { topicId, partition, log } = replica
  if (brokerId === -1 || brokerId === member.identity.nodeId) return undefined
  const replicaId = isDamaged ? -1 : member.identity.nodeId
  const ask = async (part: Partial<Offer>) => {
    const request = { topicId, partition, replicaId, epoch: -1, offset: 0, records: Buffer.alloc(0), ...part }
    const answer = await requestFromPeer(member.others?.network.peers, brokerId, 'offeredRecords', { ...NO_EXPIRED_MARKERS, ...request })
    return answer?.errorCode === NONE ? answer : undefined
  }
  // As in replication: the logs are equal up to the end of the last epoch that both have.
  let startOffset = log.logEndOffset
  for (let epoch = epochUpTo(log, commonEpoch), isCommon = false; !isCommon;) {
    const answer = await ask({ epoch })
    if (answer === undefined) return undefined
    startOffset = Math.max(log.localStartOffset, Math.min(startOffset, answer.epochEndOffset, endOfEpoch(log, answer.epoch)))
    isCommon = answer.epoch >= epoch
    epoch = epochUpTo(log, answer.epoch)
  }
  const expired = await expiredMarkersOf(log, startOffset)
  for (let offset = startOffset; ;) {
    const slice = await log.read({ offset, endOffset: log.logEndOffset, maxBytes: OFFER_BYTES, minOneBatch: true, withEmpty: true })
    const answer = await ask({ epoch: MAX_EPOCH, offset, records: Buffer.concat(slice.chunks), ...expired })
    if (answer === undefined) return undefined
    if (slice.sizeBytes === 0 || answer.sameOffset < slice.nextOffset) return { ...answer, startOffset }
    offset = slice.nextOffset
  }
}

/**
 * True if the cluster counts on this replica, and no other one has got different records since the histories split, or can get them
 * unnoticed.
 */
async function mayStay(member: Member, { commonOffset, canRaiseEpochs }: SplitNote, tail: Tail): Promise<boolean> {
  const { nodeId } = member.identity
  const { log } = tail.replica
  const state = stateOf(member, tail.replica)
  if (state === undefined) return true
  if (log.epochs.latestEpoch > state.leaderEpoch && !canRaiseEpochs) return false
  if (![...state.isr, ...state.elr, ...state.lastKnownElr].includes(nodeId)) return false
  for (const id of state.replicas) {
    const broker = member.publisher.image.brokers.get(id)
    if (id === nodeId || broker === undefined || (broker.fenced && broker.brokerEpoch < commonOffset)) continue
    const outcome = await offer(member, tail, id)
    if (outcome === undefined) return false
    const { leader, leaderEpoch } = stateOf(member, tail.replica) ?? state
    // While the partition waits for this replica, other records of a common epoch are uncommitted, and replication truncates them.
    const isLeftOver = leader === -1 && outcome.epoch <= tail.commonEpoch
    if (outcome.logEndOffset > outcome.sameOffset && !isLeftOver) return false
    // A leader that refuses the offer still takes records with acks=1. Replication would take those for ours of the same epoch.
    const epoch = epochUpTo(log, leaderEpoch)
    if (id === leader && epoch >= Math.min(leaderEpoch, outcome.epoch) && endOfEpoch(log, epoch) > outcome.sameOffset) return false
  }
  return true
}

/**
 * Until the registration has raised the leader epochs, another replica may begin to lead in an epoch that a staying log has used.
 * @returns a function to call once, when the registration is applied. It returns the partitions in which that may have happened
 */
function watchElections({ member, replicas }: OpenedLogs): () => ReadonlySet<LocalReplica> {
  const reused = new Set<LocalReplica>()
  let isOver = false
  member.publisher.subscribe({
    applied(changes) {
      for (const change of isOver ? [] : changes) {
        if (change.type !== 'partitionChanged') continue
        const { partition, leader, leaderEpoch } = change.partition
        const replica = replicas.replicaOf(change.topic.topicId, partition)
        const isElection = leader !== -1 && leaderEpoch !== change.previous?.leaderEpoch
        if (replica !== undefined && isElection && leaderEpoch <= replica.log.epochs.latestEpoch) reused.add(replica)
      }
    },
  })
  return () => {
    isOver = true
    return reused
  }
}

/** @throws EnvError of a full disk */
async function cut(
  { logger }: Env,
  replica: LocalReplica,
  { startOffset, sameOffset }: Pick<Outcome, 'startOffset' | 'sameOffset'>,
): Promise<void> {
  const { topic, partition, log } = replica
  const { logEndOffset } = log
  const from = Math.max(sameOffset, log.localStartOffset)
  if (from < logEndOffset) {
    const to = await log.setAsideTail(from)
    if (typeof to !== 'string') throw to
    const advice = 'produce these records to the topic again; to find them, run: ottla set-aside list'
    logger.log('error', 'set aside records of another history', { topic, partition, from, logEndOffset, to, advice })
  }
  if (sameOffset > startOffset)
    logger.log('info', 'left records of another history to the leader', { topic, partition, startOffset, endOffset: sameOffset })
  if (sameOffset > startOffset && startOffset > 0 && log.removals.endOffset > startOffset) {
    const effect = 'keys that were deleted since the histories split may be back'
    logger.log('warn', 'left records without their expired tombstones', { topic, partition, startOffset, effect })
  }
  await log.truncateTo(startOffset)
  replica.truncated()
}

function keyOf({ topicId, partition }: Pick<LocalReplica, 'topicId' | 'partition'>): string {
  return `${topicId}/${partition}`
}

function stateOf({ publisher }: Member, { topicId, partition }: LocalReplica): PartitionImage | undefined {
  return publisher.image.topicsById.get(topicId)?.partitions[partition]
}

/** The log's largest epoch that is not above this one; -1 if it has none. */
function epochUpTo({ epochs }: PartitionLog, epoch: number): number {
  return epochs.entries.findLast(entry => entry.epoch <= epoch)?.epoch ?? -1
}

/** The offset at which the log's epochs above this one begin. */
function endOfEpoch({ epochs, logEndOffset }: PartitionLog, epoch: number): number {
  return epochs.entries.find(entry => entry.epoch > epoch)?.startOffset ?? logEndOffset
}
