// Keeps this node's data directory within disk.budget. Each round has four steps:
// 1. Measure the directory.
// 2. If space is short, fetch the committed offsets of all groups.
// 3. Plan which segments to delete, and how many bytes each leader may still append: its "grant" (plan.ts).
// 4. Send each broker its grant and its deletions (budget-requests.ts).
// The next round starts after the plan's pause, or when half of a grant may be used up. Rounds do not wait for the responses of step 4, so
// an unresponsive broker does not delay the others.
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import type { Timer } from '../../env/env.ts'
import { LastKnown } from '../../env/last-known.ts'
import { causeText, FULL_CAUSES, type FullCause } from '../../limits/disk-budget-text.ts'
import { sizeText } from '../../limits/sizes.ts'
import type { LogStore } from '../../log/log-store.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { DiskBudgetReport } from '../../metrics/node-report.ts'
import * as batch from '../../protocol/batch.ts'
import { KAFKA_STORAGE_ERROR, KafkaError } from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { keyOf } from '../../replication/replication-world.ts'
import type { Broker } from '../broker.ts'
import type { CompactionTask } from '../maintenance/compaction.ts'
import { type BudgetRequest, isDeletable } from './budget-requests.ts'
import { measureOtherFiles, type OtherFiles } from './other-files.ts'
import { type BudgetLog, type BudgetState, type Deletion, decide, isLowOnSpace, oversizedOf, type Plan, type Usage } from './plan.ts'
import { abortedEndOffset, fetchPositions, type Positions, readLogOf } from './positions.ts'
import { fullOf, reportOf } from './report.ts'
import type { BudgetSettings } from './settings.ts'

interface LocalLog extends BudgetLog {
  readonly replica: LocalReplica
  readonly topic: string
  readonly partition: number
  /** The broker id of the partition's leader; -1 if it has none. */
  readonly leaderId: number
}

/** The shortest pause between two rounds. A round measures the disk usage, and plans deletions and how much leaders may append. */
const SOON_MS = 5
/** The next disk usage check starts this soon after a leader reports that it has used over half of the bytes that it may append. */
const RENEW_MS = 25

export class DiskBudget {
  readonly #broker: Broker
  readonly #store: LogStore
  readonly #fail: (error: Error) => void
  readonly #state: BudgetState
  /** The last measured size of the files other than segments. Reports fall back on it while the disk hangs. */
  readonly #files: LastKnown<OtherFiles>
  /** Brokers that have not yet responded to the last budget request. */
  readonly #awaited = new Set<number>()
  /** Replicas whose leaders did not carry out the last deletion. */
  readonly #stuck = new WeakSet<LocalReplica>()
  /** For each log, the log start offset below which its segments were already deleted. It lets `#dropBelowStart` skip unchanged logs. */
  readonly #droppedTo = new WeakMap<PartitionLog, number>()
  /** The log cleaner. Undefined until the broker has finished starting. */
  #cleaner: CompactionTask | undefined
  /** The latest decision on which segments to delete to stay within the budget. Undefined before the first one. */
  #plan: Plan<LocalLog> | undefined
  /** Bytes that this node has appended to its logs since `#plan` was computed. */
  #appendedBytes = 0
  /** The cause in the last "disk budget is used up" warning, so that it is not logged again. Reset when there is enough space. */
  #warnedOf: FullCause | undefined
  #timer: Timer | undefined
  /** When the next round starts, on the monotonic clock. Infinity if none is scheduled. */
  #dueMs = Number.POSITIVE_INFINITY
  #round: Promise<void> | undefined
  #isClosed = false

  constructor(broker: Broker, o: { settings: BudgetSettings; store: LogStore; fail: (error: Error) => void }) {
    this.#broker = broker
    this.#store = o.store
    this.#fail = o.fail
    this.#state = { settings: o.settings, waitingSinceMs: undefined }
    this.#files = new LastKnown(broker.env.clock, { ownBytes: 0, strayBytes: 0, deletedBytes: 0 }, () =>
      this.#measure(broker.replicas.all()),
    )
  }

  /** Resolves after the first check of the disk usage. Call it when the logs are open, and before anything is appended. */
  async start(): Promise<void> {
    this.#begin()
    await this.#round
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#broker.grants.wake()
    await this.#round
  }

  useCleaner(cleaner: CompactionTask): void {
    this.#cleaner = cleaner
  }

  decideSoon(): void {
    this.#decideIn(SOON_MS)
  }

  appended(bytes: number): void {
    this.#appendedBytes += bytes
    const grantBytes = this.#plan?.grantBytes ?? 0
    if (grantBytes > 0 && this.#appendedBytes > grantBytes / 2) this.decideSoon()
  }

  /**
   * Returns the leading batches of `records` that this follower can append within its disk budget. Leaders normally respect the budget, so
   * this matters only if a leader does not know it, or if this node is catching up after downtime. Internal topics and transaction markers
   * are always accepted.
   * @throws KafkaError KAFKA_STORAGE_ERROR if not even the first batch fits
   */
  fitting({ topic }: LocalReplica, records: Buffer): Buffer {
    const leftBytes = (this.#plan?.copyBytes ?? 0) - this.#appendedBytes
    if (records.length <= leftBytes || isInternalTopic(topic)) return records
    let end = 0
    while (end + batch.BATCH_HEADER_BYTES <= records.length) {
      const next = end + Math.max(batch.BATCH_HEADER_BYTES, batch.batchSize(records, end))
      if (next > leftBytes && !batch.isControl(records, end)) break
      end = next
    }
    if (end > 0) return records.subarray(0, end)
    throw new KafkaError(
      KAFKA_STORAGE_ERROR,
      `The disk budget of ${sizeText(this.#state.settings.budgetBytes)} has no space for more records`,
    )
  }

  async report(): Promise<DiskBudgetReport> {
    const { replicas, env } = this.#broker
    const open = replicas.all()
    const [files, positions] = await Promise.all([this.#files.read(), this.#fetchPositions(open)])
    return reportOf(this.#state.settings, this.#usage(open, files, positions), { full: this.#plan?.full, wallTime: env.clock.wallTime() })
  }

  // ------------------------------------------------------------------------------------------------------------------------------ rounds

  #decideIn(delayMs: number): void {
    const { clock } = this.#broker.env
    const dueMs = clock.now() + delayMs
    if (this.#isClosed || this.#dueMs <= dueMs) return
    this.#dueMs = dueMs
    if (this.#round === undefined) this.#arm()
  }

  #arm(): void {
    const { clock } = this.#broker.env
    this.#timer?.cancel()
    if (!this.#isClosed) this.#timer = clock.setTimer(Math.max(SOON_MS, this.#dueMs - clock.now()), () => this.#begin())
  }

  #begin(): void {
    this.#dueMs = Number.POSITIVE_INFINITY
    this.#round = this.#runRound().then(() => {
      this.#round = undefined
      this.#arm()
    }, this.#fail)
  }

  async #runRound(): Promise<void> {
    const { replicas, env, image, nodeId } = this.#broker
    const { settings } = this.#state
    const open = replicas.all()
    await Promise.all(open.map(replica => this.#dropBelowStart(replica)))
    let files = await this.#measure(open)
    if (files.deletedBytes > 0 && isLowOnSpace(settings, this.#usage(open, files, undefined))) {
      // Before deleting any live record, remove the files of deleted topics without waiting for file.delete.delay.ms.
      await this.#store.removeDeletedNow()
      files = await this.#measure(open)
    }
    this.#files.value = files
    const measured = this.#usage(open, files, undefined)
    const needsSpace = isLowOnSpace(settings, measured)
    // Roll oversized active segments, so that they can be archived or compacted. A roll fails only if the disk has failed, which stops the
    // node, or if the log is being deleted, so errors are ignored.
    for (const { replica } of needsSpace ? oversizedOf(settings, measured) : [])
      await replica.log.closeSegmentBelow(replica.log.logEndOffset).catch(() => {})
    const positions = needsSpace ? await this.#fetchPositions(open) : undefined
    const abortedEnds = new Map<LocalReplica, number | undefined>()
    for (const replica of positions === undefined ? [] : open.filter(isDeletable))
      abortedEnds.set(replica, await abortedEndOffset(replica, positions))
    if (this.#isClosed) return

    const others = [...image.brokers.values()].filter(({ brokerId, fenced }) => !fenced && brokerId !== nodeId)
    const brokerIds = [nodeId, ...others.map(({ brokerId }) => brokerId)]
    // Bytes that were just removed from a log may still be on the disk. Count them as used, but soon to be free.
    const pendingDeleteBytes = open.reduce((sum, { log }) => sum + log.pendingDeleteBytes, 0)
    const usage = this.#usage(open, { ...files, strayBytes: files.strayBytes + pendingDeleteBytes }, positions, abortedEnds)
    // During startup the cleaner does not exist yet. Assume that it will free space if any log is compacted.
    const isCompacting = needsSpace && (this.#cleaner?.runNow() ?? usage.logs.some(({ isCompacted }) => isCompacted))
    const isCleaning = isCompacting || pendingDeleteBytes > 0
    const time = { now: env.clock.now(), wallTime: env.clock.wallTime() }
    const plan = decide(this.#state, usage, { brokerCount: brokerIds.length, isCleaning, ...time })
    this.#plan = plan
    this.#appendedBytes = 0
    this.#store.limitSegments(plan.segmentBytes)
    this.#logChange(plan, needsSpace)
    this.#decideIn(plan.pauseMs)
    for (const brokerId of brokerIds) if (!this.#awaited.has(brokerId)) this.#request(brokerId, plan).catch(this.#fail)
    // Errors can be ignored: either the disk failed, which stops the node, or the log is being deleted.
    await Promise.all(plan.localDeletions.map(({ log, endOffset }) => log.replica.log.tiers.deleteLocal(endOffset).catch(() => {})))
  }

  /** Deletes the segments below the log start offset now. A follower would otherwise keep them until the next retention check. */
  async #dropBelowStart({ log, highWatermark }: LocalReplica): Promise<void> {
    if (log.logStartOffset === (this.#droppedTo.get(log) ?? 0) || highWatermark < log.logStartOffset) return
    this.#droppedTo.set(log, log.logStartOffset)
    // Errors can be ignored: either the disk failed, which stops the node, or the log is being deleted.
    await log.deleteSegmentsBelowStart(highWatermark).catch(() => {})
  }

  #measure(open: readonly LocalReplica[]): Promise<OtherFiles> {
    const { env, directory } = this.#broker
    return measureOtherFiles(env.disk, directory, new Set(open.map(({ log }) => log.folderName)))
  }

  #fetchPositions(open: readonly LocalReplica[]): Promise<Positions | undefined> {
    return fetchPositions(this.#broker, open.filter(isDeletable))
  }

  #usage(
    open: readonly LocalReplica[],
    files: OtherFiles,
    positions: Positions | undefined,
    abortedEnds?: ReadonlyMap<LocalReplica, number | undefined>,
  ): Usage<LocalLog> {
    const logs = open.map((replica): LocalLog => {
      const { topic, topicId, partition } = replica
      const leaderId = this.#broker.image.topicsById.get(topicId)?.partitions[partition]?.leader ?? -1
      const { config, tiers } = replica.log
      const archivedOffset = config.tiering && tiers.archivedOffset(replica.lastStableOffset)
      const isStuck = archivedOffset === undefined && (leaderId === -1 || this.#stuck.has(replica))
      const [transaction] = replica.log.producers.openTransactions.values()
      const transactions = { transaction, abortedEndOffset: abortedEnds?.get(replica) }
      return {
        ...readLogOf(replica, positions),
        ...transactions,
        replica,
        topic,
        partition,
        leaderId,
        isStuck,
        archivedOffset,
        isDeletable: isDeletable(replica),
        isCompacted: config.cleanupPolicy.includes('compact'),
      }
    })
    return { ...files, logs }
  }

  async #request(brokerId: number, plan: Plan<LocalLog>): Promise<void> {
    const { deletions, grantBytes, full } = plan
    const { nodeId } = this.#broker
    const { budgetBytes, overdraftBytes, maxBatchBytes } = this.#state.settings
    const own = deletions.filter(({ log }) => log.leaderId === brokerId)
    const refusal =
      full === undefined ? null : `The disk budget of node ${nodeId} (${sizeText(budgetBytes)}) is used up: ${causeText(fullOf(full))}`
    const closings = plan.closings
      .filter(({ log }) => log.leaderId === brokerId)
      .map(({ log: { replica }, endOffset }) => ({ topicId: replica.topicId, partition: replica.partition, endOffset }))
    const request: BudgetRequest = {
      nodeId,
      grantBytes,
      overdraftBytes,
      maxBatchBytes,
      refusal,
      deletions: own.map(requestedDeletion),
      closings,
    }
    this.#awaited.add(brokerId)
    const response = await this.#broker.request(brokerId, 'budgetOrder', request)
    this.#awaited.delete(brokerId)
    const done = new Set(response?.done.map(keyOf))
    for (const { log } of own) {
      if (done.has(keyOf(log.replica))) this.#stuck.delete(log.replica)
      else this.#stuck.add(log.replica)
    }
    const hasMissedPlan = this.#plan !== plan
    if (response !== undefined && (hasMissedPlan || (grantBytes > 0 && response.leftBytes < grantBytes / 2))) this.#decideIn(RENEW_MS)
  }

  /**
   * Logs when the budget starts or stops refusing writes. With slow consumers, writes stop and resume for every deleted segment, so the
   * warning is not repeated until space has fully recovered or the cause changes.
   */
  #logChange({ full }: Plan<LocalLog>, needsSpace: boolean): void {
    const { logger } = this.#broker.env
    const { budgetBytes } = this.#state.settings
    if (full !== undefined && full.cause !== this.#warnedOf) {
      this.#warnedOf = full.cause
      const why = { ...FULL_CAUSES[full.cause], cause: causeText(fullOf(full)) }
      logger.log('warn', 'refused produce: the disk budget is used up', { budgetBytes, ...why, see: 'ottla cluster status' })
    } else if (!needsSpace && this.#warnedOf !== undefined) {
      this.#warnedOf = undefined
      logger.log('info', 'accepted produce again: the disk budget has space', { budgetBytes })
    }
  }
}

function requestedDeletion({ log: { replica }, endOffset, takesUnread }: Deletion<LocalLog>): BudgetRequest['deletions'][number] {
  return { topicId: replica.topicId, partition: replica.partition, endOffset, takesUnread }
}
