// The I/O around the Raft state machine (core/raft.ts). The driver feeds it events, and performs its effects on the disk (writer.ts), the
// network, the timers and the QuorumListener. A single voter runs the same code: it elects itself, and needs no messages or timers.
import { type Env, type Kv, nextTurn, sleep, type Timer, type WhenFull } from '../env/env.ts'
import { KafkaError, NOT_CONTROLLER } from '../protocol/errors.ts'
import { assert, unreachable } from '../util/assert.ts'
import { AcknowledgedStore, type StoredOffsets } from './acknowledged-store.ts'
import { committedOf, epochsBefore, epochsOfSnapshot, isLeadersHistory } from './core/history.ts'
import { wasLargeChange } from './core/large-changes.ts'
import { isMajoritySilent, isOftenCutOff, majorityFollowedAt } from './core/leading.ts'
import { epochAt } from './core/log-index.ts'
import { type ChangeRefusal, laggingIdsOf, refusalOf, type VoterChange } from './core/membership.ts'
import {
  type CommittedEntry,
  type Leadership,
  MAX_PROPOSAL_BYTES,
  type Quorum,
  type QuorumDescription,
  type QuorumListener,
  type QuorumSnapshot,
} from './core/quorum.ts'
import { createRaft, nextDeadline, type RaftState, step } from './core/raft.ts'
import { delayOf } from './core/state.ts'
import { describeQuorum } from './description.ts'
import { endOf, LogTail, sizeOf } from './log-tail.ts'
import { MessageCache } from './message-cache.ts'
import type { FetchResponse, RaftMessage, SnapshotChunk } from './messages.ts'
import { type EntryBatch, type LoadedLog, QuorumStore } from './store.ts'
import type { OtherHistory, RaftEffect, RaftEvent, Role, Voter } from './types.ts'
import { encodeVoters, isControlEntry, readVoters } from './voter-entry.ts'
import { isOnlyVoter, isVoter, votersAt } from './voters.ts'
import { LogWriter, type Written } from './writer.ts'

/** The method number of raft messages on the internal listener (src/net/rpc/rpc-methods.ts). */
export const RAFT_NOTICE = 1
/** Approximate size of one fetch response. */
const RESPONSE_BYTES = 1024 * 1024
const DELIVERED_AT_ONCE = 10_000
/** A timer that fires more than this late shows that the process was busy. */
const LATE_TIMER_MS = 3
/** The time that nodes get to flush the entry of `testVoters`. It allows for two flushes of 2 s in a row. */
const VOTER_TEST = { fetchTimeouts: 5, pollMs: 10 }
const NOTHING = Buffer.alloc(0)
const SNAPSHOT_EVERY_ENTRIES = 20_000
const SNAPSHOT_EVERY_BYTES = 16 * 1024 * 1024

/** The sender of a message, as identified by its connection, and the means to respond on that connection. */
export interface RaftSender {
  readonly nodeId: number
  readonly directoryId: string
  notice(method: number, payload: readonly Uint8Array[]): void
  onClose(listener: () => void): () => void
}

/** Sends messages to voters. Messages may be lost, because the core repeats them. */
export interface RaftTransport {
  send(to: number, bytes: readonly Uint8Array[]): void
}

export interface RaftDriverOptions {
  /** The node's data directory, which contains the vote file. */
  readonly directory: string
  readonly meta: Kv
  /** Called if a write of the vote file finds the disk full; true retries the write. Must be the callback that the `meta` database uses. */
  readonly whenFull?: WhenFull
  readonly nodeId: number
  readonly directoryId: string
  /** The quorum's initial voters, or its voters at the time when this node joined. The snapshot and the log may contain newer sets. */
  readonly voters: readonly Voter[]
  /** Called when the voter set changes. It runs inside a Raft step, so it must not call the driver. */
  readonly votersChanged?: (voters: readonly Voter[]) => void
  readonly transport: RaftTransport
  readonly fetchTimeoutMs: number
  readonly electionTimeoutMs: number
  /** Allows this node to vote although it has lost committed entries, for example after a restore from a backup. */
  readonly acceptsOldCopy?: boolean
  /** A random positive id of this process. A leader stores it in the log, so that two leaders of the same epoch can be told apart. */
  readonly mark?: number
  /** True if a broker on this node acts on the committed entries. */
  readonly isBroker?: boolean
  /** Called repeatedly, inside a Raft step, while another node has a conflicting history of the log (core/history.ts). */
  readonly metOtherHistory?: (other: OtherHistory) => void
  /** Number of log entries between two snapshots. Each snapshot replaces the entries before it. */
  readonly snapshotEveryEntries?: number | undefined
  /** Called once after a failed write or a bug. The node must then stop, because the contents of its disk are unknown. */
  readonly fail: (error: Error) => void
}

export class RaftDriver implements Quorum {
  readonly nodeId: number
  readonly #env: Env
  readonly #options: RaftDriverOptions
  readonly #store: QuorumStore
  readonly #state: RaftState
  readonly #tail: LogTail
  readonly #writer: LogWriter
  readonly #offsetStore: AcknowledgedStore
  #hasLoggedOldCopy = false
  #loadedSnapshot: QuorumSnapshot | undefined
  #listener: QuorumListener | undefined
  #watcher: ((effect: RaftEffect) => void) | undefined
  #phase: 'new' | 'running' | 'stopped' = 'new'
  #isBroken = false
  /** The voters that `votersChanged` announced last. */
  #knownVoters: readonly Voter[]
  /** The last value that was passed to the listener's `leaderChanged`. */
  #leadership: Leadership
  #committedOffset = 0
  #committedEpoch = 0
  /** The log end offset at the start. Only this node replays the entries below it, so that is no large change for the others. */
  #replayEndOffset = 0
  /** The proposals of the current turn of the event loop. They are appended together. */
  #proposals: (readonly Uint8Array[])[] = []
  #proposedCount = 0
  #events: RaftEvent[] = []
  #isStepping = false
  #timer: Timer | undefined
  #timerAt = Number.POSITIVE_INFINITY
  /** Each node's last message that arrived before `start`, which handles it. If it were dropped, the retry would take about 250 ms. */
  readonly #early = new Map<number, () => void>()
  readonly #codec = new MessageCache()
  /** The newest connection of each node that has sent us a message. */
  readonly #senders = new Map<number, RaftSender>()
  /** The last snapshot on disk. */
  #snapshot: { readonly endOffset: number; readonly epoch: number; readonly chunkCount: number } | undefined
  #entriesSinceSnapshot = 0
  #bytesSinceSnapshot = 0
  #savingSnapshot: Promise<void> | undefined
  /** The pending calls of `confirm`, the oldest first. */
  readonly #confirming: { readonly requestedAt: number; readonly settle: (isConfirmed: boolean) => void }[] = []
  /** With a single voter, `start` waits on this promise until the node has elected itself. */
  #elected: { readonly resolve: () => void; readonly reject: (error: Error) => void } | undefined

  /** @throws EnvError ECORRUPT if the data on disk is inconsistent */
  static async open(env: Env, options: RaftDriverOptions): Promise<RaftDriver> {
    const stored = await AcknowledgedStore.open(options.meta, env.clock)
    const { store, log } = await QuorumStore.open(env.disk, { ...options, meta: stored.offsetStore.meta })
    return new RaftDriver(env, store, { ...log, ...stored }, options)
  }

  private constructor(
    env: Env,
    store: QuorumStore,
    log: LoadedLog & StoredOffsets & { offsetStore: AcknowledgedStore },
    options: RaftDriverOptions,
  ) {
    this.nodeId = options.nodeId
    this.#env = env
    this.#options = options
    this.#store = store
    const { vote, snapshot, batches, endOffset } = log
    const startOffset = snapshot?.endOffset ?? 0
    const startEpoch = snapshot?.epoch ?? 0
    const { nodeId, directoryId, fetchTimeoutMs, electionTimeoutMs } = options
    const voters = readVoters(snapshot?.chunks[0]) ?? options.voters
    const known = { acknowledged: log.acknowledged, committed: log.committed, epochs: epochsOfSnapshot(snapshot, snapshot?.chunks[0]) }
    const durable = { epoch: vote.epoch, votedFor: vote.votedFor, snapshot, startOffset, startEpoch, batches, ...known }
    const { acceptsOldCopy = false, mark = 0, isBroker = false } = options
    this.#state = createRaft({ nodeId, directoryId, voters, fetchTimeoutMs, electionTimeoutMs, durable, acceptsOldCopy, mark, isBroker })
    this.#offsetStore = log.offsetStore
    this.#tail = new LogTail(batches, endOffset)
    this.#knownVoters = this.#state.voters
    if (this.voters.length > 1) this.#tail.keepSome()
    this.#writer = new LogWriter(store, {
      endOffset,
      written: written => this.#written(written),
      failed: error => this.#fail(error),
    })
    this.#loadedSnapshot = snapshot
    this.#leadership = { epoch: vote.epoch, leaderId: -1, isLeader: false }
  }

  /** The current voters: the newest set in this node's log, committed or not. */
  get voters(): readonly Voter[] {
    return this.#state.voters
  }
  get epoch(): number {
    return this.#leadership.epoch
  }
  get isLeader(): boolean {
    return this.#leadership.isLeader
  }
  get leaderId(): number {
    return this.#leadership.leaderId
  }
  get role(): Role {
    return this.#state.role
  }
  /** The node that got this node's vote in the current epoch; -1 if none did. */
  get votedFor(): number {
    return this.#state.votedFor
  }
  /** Milliseconds since a majority last confirmed this node as its leader; Infinity if this node is not the leader. */
  get unconfirmedMs(): number {
    return Math.max(0, this.#env.clock.now() - majorityFollowedAt(this.#state))
  }
  get isMajoritySilent(): boolean {
    return isMajoritySilent(this.#state, this.#env.clock.now())
  }
  get hasLargeChange(): boolean {
    return this.#env.clock.now() < this.#state.largeChangeUntil
  }
  get isOftenCutOff(): boolean {
    return isOftenCutOff(this.#state, this.#env.clock.now())
  }
  /** How late this node's timers and the leader's responses have repeatedly been, in milliseconds (src/env/lateness.ts). */
  get delayMs(): number {
    return delayOf(this.#state)
  }
  get committedOffset(): number {
    return this.#committedOffset
  }
  /**
   * 0 unless this data directory is an old copy, such as a restored backup. Then it is the offset up to which this node had acknowledged
   * entries before it lost them.
   */
  get lostOffset(): number {
    return this.#state.lostOffset
  }
  /** True if this node is the leader, or the leader has confirmed that their logs do not conflict (core/history.ts). */
  get hasLeadersHistory(): boolean {
    return this.isLeader || isLeadersHistory(this.#state) === true
  }
  /** A wrapper around the `meta` database. Every synced write through it also stores the committed offset of the metadata log. */
  get meta(): Kv {
    return this.#offsetStore.meta
  }
  get logEndOffset(): number {
    return this.#state.log.endOffset + this.#proposedCount
  }

  /**
   * Loads the snapshot and joins the quorum. A single voter is the leader when the promise resolves. With several voters, there may be no
   * leader yet, and the entries after the snapshot are delivered later.
   */
  async start(listener: QuorumListener): Promise<void> {
    assert(this.#phase === 'new', `cannot start the Raft driver: it is already ${this.#phase}`)
    this.#phase = 'running'
    this.#listener = listener
    this.#replayEndOffset = this.#state.log.endOffset
    const snapshot = this.#loadedSnapshot
    this.#loadedSnapshot = undefined
    if (snapshot !== undefined) this.#loadSnapshot(snapshot)
    const elected = isOnlyVoter(this.#state)
      ? new Promise<void>((resolve, reject) => (this.#elected = { resolve, reject }))
      : Promise.resolve()
    this.#step({ type: 'start' })
    for (const handle of this.#early.values()) handle()
    this.#early.clear()
    await elected
  }

  propose(payloads: readonly Uint8Array[]): number {
    const { role, epoch } = this.#state
    if (!this.isLeader || role !== 'leader' || epoch !== this.epoch || this.#phase !== 'running') throw new KafkaError(NOT_CONTROLLER)
    let bytes = 0
    for (const { length } of payloads) {
      assert(length > 0, 'a metadata proposal must not contain an empty entry')
      bytes += length
    }
    assert(payloads.length > 0, 'a metadata proposal must contain at least one entry')
    assert(bytes <= MAX_PROPOSAL_BYTES, `a metadata proposal has ${bytes} bytes, but at most ${MAX_PROPOSAL_BYTES} are allowed`)
    if (this.#proposals.length === 0) this.#env.clock.turn(() => this.#appendProposals(epoch))
    this.#proposals.push(payloads)
    this.#proposedCount += payloads.length
    return this.logEndOffset
  }

  /** Receives a raft message of another node. @throws ProtocolError if it cannot be decoded */
  receive(bytes: Buffer, from: RaftSender): void {
    const { nodeId, directoryId } = from
    const message = this.#codec.decode(bytes, { from: nodeId, directoryId, to: this.nodeId })
    if (this.#phase === 'new') this.#early.set(nodeId, () => this.#receive(message, from))
    else this.#receive(message, from)
  }

  #receive(message: RaftMessage, from: RaftSender): void {
    const { nodeId } = from
    if (this.#phase !== 'running') return
    if (this.#senders.get(nodeId) !== from) {
      this.#senders.set(nodeId, from)
      this.#tail.keepSome()
      from.onClose(() => {
        if (this.#senders.get(nodeId) === from) this.#senders.delete(nodeId)
      })
    }
    this.#step({ type: 'received', message })
  }

  /** Called when the process of peer `nodeId` has exited: its address refuses connections, or a new process listens there. */
  peerLost(nodeId: number, why: 'refused' | 'restarted'): void {
    this.#step({ type: 'peerLost', nodeId, why })
  }

  /** Called when a new connection to peer `nodeId` is open. Messages on the previous connection may have been lost. */
  peerConnected(nodeId: number): void {
    this.#step({ type: 'peerConnected', nodeId })
  }

  /** Passes on a gossip hint about the leader and its committed offset. The hint is verified with a fetch request before it is used. */
  hinted(hint: { readonly epoch: number; readonly leaderId: number; readonly committedOffset: number }): void {
    this.#step({ type: 'hinted', epoch: hint.epoch, leaderId: hint.leaderId, committedOffset: hint.committedOffset })
  }

  /** Checks that this node still leads. Resolves to true once a majority confirms that after this call, or to false if it does not lead. */
  confirm(): Promise<boolean> {
    if (!this.isLeader) return Promise.resolve(false)
    return new Promise(settle => {
      this.#confirming.push({ requestedAt: this.#env.clock.now(), settle })
      this.#step({ type: 'probe' })
    })
  }

  /**
   * Tells the other nodes to extend their timeouts, before a large metadata change blocks the event loop. Resolves when a majority has been
   * told, or when this node is not the leader.
   */
  async announceLargeChange(): Promise<void> {
    this.#step({ type: 'largeChange' })
    await this.confirm()
  }

  #settleConfirming(): void {
    const waiting = this.#confirming
    while (waiting.length > 0 && (!this.isLeader || waiting[0]!.requestedAt <= majorityFollowedAt(this.#state)))
      waiting.shift()!.settle(this.isLeader)
  }

  /** Passes the leadership to another voter. Does nothing if this node does not lead or is the only voter. */
  resign(): void {
    this.#step({ type: 'resign' })
  }

  /**
   * Checks that the quorum could commit after this change: appends an empty entry, and waits until the nodes that the change relies on
   * have flushed it. An idle log would not show a hung disk. Leader only, and not from inside a callback of the quorum.
   * @returns the reason for a refusal; undefined if `changeVoters` may follow
   */
  async testVoters(change: VoterChange): Promise<ChangeRefusal | undefined> {
    const { epoch } = this
    const refusal = this.#prepareChange(change)
    if (refusal !== undefined && refusal.why !== 'leads') return refusal
    this.#step({ type: 'proposed', proposals: [[NOTHING]] })
    const endOffset = this.#state.log.endOffset
    // The polls are counted, so that a pause of this process does not use up the time.
    for (let leftMs = VOTER_TEST.fetchTimeouts * this.#state.fetchTimeoutMs; ; leftMs -= VOTER_TEST.pollMs) {
      await sleep(this.#env.clock, VOTER_TEST.pollMs)
      if (this.#phase !== 'running' || this.#state.role !== 'leader' || this.#state.epoch !== epoch) return { why: 'notLeading' }
      const nodeIds = laggingIdsOf(this.#state, change, endOffset)
      if (nodeIds.length === 0) return undefined
      if (leftMs <= 0) return { why: 'stalled', nodeIds }
    }
  }

  /**
   * Adds or removes a voter. Leader only, and not from inside a callback of the quorum.
   * @returns the log end offset after the change, which is committed like any proposal; or the reason for a refusal
   */
  changeVoters(change: VoterChange): number | ChangeRefusal {
    const refusal = this.#prepareChange(change)
    if (refusal !== undefined) return refusal
    this.#step({ type: 'votersChanged', change })
    return this.logEndOffset
  }

  #prepareChange(change: VoterChange): ChangeRefusal | undefined {
    assert(!this.#isStepping, 'the voters must not be changed from a callback of the quorum')
    if (this.#phase !== 'running') return { why: 'notLeading' }
    // Append the queued proposals first, because `propose` has already returned their offsets.
    this.#appendProposals(this.epoch)
    return refusalOf(this.#state, change, this.#env.clock.now())
  }

  /**
   * Discards this node's log because it conflicts with the leader's. The listener gets an empty snapshot. Does nothing unless the
   * present leader demands it.
   * @param prepare  called with the stored log before it is discarded
   */
  async giveUpHistory(prepare: (log: Pick<LoadedLog, 'snapshot' | 'batches'>) => Promise<void>): Promise<void> {
    while (this.#savingSnapshot !== undefined) await this.#savingSnapshot
    await prepare(await this.#store.read())
    if (this.#savingSnapshot !== undefined) return
    // The log is about to shrink on purpose. So do not log the error that this data directory has lost entries.
    this.#hasLoggedOldCopy = true
    this.#step({ type: 'historyGivenUp', voters: this.#options.voters })
  }

  /** For metrics: shows each effect of the core to `watcher` before it is performed. The watcher may only read. */
  watch(watcher: (effect: RaftEffect) => void): void {
    this.#watcher = watcher
  }

  describe(): QuorumDescription {
    return describeQuorum(this.#state, this.#env.clock)
  }

  async close(): Promise<void> {
    const hasStarted = this.#phase !== 'new'
    this.#stop()
    await this.#writer.stop()
    await this.#savingSnapshot
    if (hasStarted && !this.#isBroken) await this.#store.noteEnd(this.#writer.endOffset)
    await this.#offsetStore.close()
    await this.#store.close()
    this.#elected?.resolve()
  }

  #appendProposals(epoch: number): void {
    const proposals = this.#proposals
    this.#proposals = []
    this.#proposedCount = 0
    if (proposals.length === 0) return
    // If this node has lost the leadership since `propose`, the proposals are dropped. No log contains them.
    if (this.#state.role === 'leader' && this.#state.epoch === epoch) this.#step({ type: 'proposed', proposals })
  }

  /** Passes an event to the Raft core, and performs the effects. An event that such an effect raises is queued, and handled afterwards. */
  #step(event: RaftEvent): void {
    if (this.#phase !== 'running') return
    this.#events.push(event)
    if (this.#isStepping) return
    this.#isStepping = true
    try {
      for (let next = this.#events.shift(); next !== undefined && this.#phase === 'running'; next = this.#events.shift()) {
        const effects = step(this.#state, next, this.#env.clock.now(), this.#env.random)
        for (const effect of effects) if (this.#isRunning()) this.#perform(effect)
        if (this.#isRunning()) this.#notifyVoterChange()
      }
      this.#storeOffsets()
      this.#settleConfirming()
      if (this.#isRunning()) this.#maybeSnapshot()
    } catch (error) {
      this.#fail(error as Error)
    }
    this.#isStepping = false
    if (!this.#isRunning()) return
    this.#writer.start(() => this.#savingSnapshot)
    this.#setTimer()
  }

  #perform(effect: RaftEffect): void {
    this.#watcher?.(effect)
    switch (effect.type) {
      case 'saveVote':
        this.#writer.vote(effect)
        break
      case 'append':
        this.#tail.append(effect.batches)
        this.#writer.append(effect.batches)
        break
      case 'truncate': {
        const removed = this.#tail.truncate(effect.endOffset)
        this.#writer.truncate({ ...effect, removed: removed.map(({ baseOffset }) => baseOffset) })
        break
      }
      case 'installSnapshot':
        this.#install(effect)
        break
      case 'send':
        this.#send(effect.message)
        break
      case 'sendBatches':
        this.#sendBatches(effect.response)
        break
      case 'sendChunk':
        void this.#sendChunk(effect.response)
        break
      case 'committed':
        this.#deliverCommitted(effect.endOffset)
        break
      case 'metOtherHistory':
        this.#options.metOtherHistory?.(effect)
        break
      case 'leaderChanged':
        this.#changeLeader({ epoch: effect.epoch, leaderId: effect.leaderId, isLeader: effect.isLeader })
        break
      default:
        unreachable(effect)
    }
  }

  #storeOffsets(): void {
    const state = this.#state
    if (isOnlyVoter(state) && state.acknowledged.size === 0) return
    this.#offsetStore.save({ acknowledged: [...state.acknowledged.values()], committed: committedOf(state) }, error => this.#fail(error))
    if (this.#state.lostOffset === 0 || this.#hasLoggedOldCopy) return
    this.#hasLoggedOldCopy = true
    this.#env.logger.log('error', 'found an old copy of the metadata log', {
      directory: this.#options.directory,
      hadOffset: this.#state.lostOffset,
      effect:
        'this node has lost entries that it had acknowledged, as after a restore from a backup. It does not vote until it has caught up',
      advice:
        'start the other voters. If most voters have old data, no controller can be elected. Then keep the voter with the newest data running, ' +
        'and start just enough of the others for a majority (one, if there are three voters) with -X controller.quorum.accept.old.copy=true. ' +
        'That loses nothing. Without the newest voter, metadata changes since the copy was made are lost',
    })
  }

  #notifyVoterChange(): void {
    const { voters } = this.#state
    if (voters === this.#knownVoters) return
    this.#knownVoters = voters
    this.#env.logger.log('info', 'changed metadata voters', { nodeId: this.nodeId, voters: voters.map(({ nodeId }) => nodeId) })
    this.#options.votersChanged?.(voters)
  }

  #written({ vote, endOffset, generation }: Written): void {
    if (vote !== undefined) this.#step({ type: 'voteSaved', ...vote })
    this.#step({ type: 'flushed', endOffset, generation })
  }

  #install({ snapshot, chunks, generation }: RaftEffect & { readonly type: 'installSnapshot' }): void {
    const { endOffset, epoch } = snapshot
    const known =
      this.#tail.endOffset > endOffset ? this.#tail.between(Math.max(endOffset, this.#tail.startOffset), this.#tail.endOffset) : []
    this.#tail.restartAt(endOffset)
    this.#writer.install({ snapshot: { endOffset, epoch, chunks }, generation, removed: known.map(({ baseOffset }) => baseOffset) })
    this.#loadSnapshot({ endOffset, epoch, chunks: chunks.map(chunk => Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)) })
  }

  #loadSnapshot(snapshot: QuorumSnapshot): void {
    const { endOffset, epoch, chunks } = snapshot
    this.#snapshot = { endOffset, epoch, chunkCount: chunks.length }
    this.#committedOffset = endOffset
    this.#committedEpoch = epoch
    this.#entriesSinceSnapshot = this.#bytesSinceSnapshot = 0
    const isWithVoters = isControlEntry(chunks[0])
    this.#listener!.snapshotLoaded(isWithVoters ? { endOffset, epoch, chunks: chunks.slice(1) } : snapshot)
  }

  /** Sends to a voter over this node's outgoing connection, and to an observer over the connection that the observer opened. */
  #send(message: RaftMessage): void {
    const { to } = message
    const bytes = [this.#codec.encode(message)]
    const sender = this.#senders.get(to)
    if (sender !== undefined && !isVoter(this.voters, sender)) sender.notice(RAFT_NOTICE, bytes)
    else this.#options.transport.send(to, bytes)
  }

  #sendBatches(response: FetchResponse): void {
    const batches = this.#tail.from(response.fetchOffset, RESPONSE_BYTES)
    if (batches !== undefined) this.#send({ ...response, batches })
    else this.#readAndSend(response).catch(error => this.#fail(error as Error))
  }

  async #readAndSend(response: FetchResponse): Promise<void> {
    const { epoch, log } = this.#state
    const { generation } = log
    const batches = await this.#store.readBatches(response.fetchOffset, { endOffset: this.#tail.startOffset, maxBytes: RESPONSE_BYTES })
    // A snapshot may have replaced these entries during the read. Then nothing is sent, and the follower retries.
    const isStale = this.#state.epoch !== epoch || log.generation !== generation || batches[0]?.baseOffset !== response.fetchOffset
    if (!isStale && this.#isRunning()) this.#send({ ...response, batches })
  }

  async #sendChunk(response: SnapshotChunk): Promise<void> {
    const { endOffset, epoch } = response.snapshot
    const isOurs = this.#snapshot?.endOffset === endOffset && this.#snapshot.epoch === epoch
    const chunkCount = isOurs ? this.#snapshot!.chunkCount : 0
    try {
      const chunk = isOurs ? await this.#store.readChunk(endOffset, response.index) : undefined
      if (!this.#isRunning()) return
      this.#send(chunk === undefined ? response : { ...response, chunk, chunkCount })
    } catch (error) {
      this.#fail(error as Error)
    }
  }

  #deliverCommitted(endOffset: number): void {
    if (endOffset <= this.#committedOffset) return
    const beganMs = this.#env.clock.now()
    const isReplay = this.#committedOffset < this.#replayEndOffset
    let entries: CommittedEntry[] = []
    const batches = this.#tail.between(this.#committedOffset, endOffset)
    for (const [index, batch] of batches.entries()) {
      assert(batch.baseOffset === this.#committedOffset, `committed batch starts at ${batch.baseOffset}, expected ${this.#committedOffset}`)
      for (const [nth, payload] of batch.payloads.entries()) {
        entries.push({
          offset: batch.baseOffset + nth,
          epoch: batch.epoch,
          payload: isControlEntry(payload) ? NOTHING : Buffer.from(payload.buffer, payload.byteOffset, payload.length),
        })
      }
      this.#committedOffset = endOf(batch)
      this.#committedEpoch = batch.epoch
      this.#bytesSinceSnapshot += sizeOf(batch)
      if (entries.length < DELIVERED_AT_ONCE && index < batches.length - 1) continue
      this.#entriesSinceSnapshot += entries.length
      this.#listener!.committed(entries)
      if (!this.#isRunning()) return
      entries = []
    }
    assert(this.#committedOffset === endOffset, `high watermark ${endOffset} is inside a batch that ends at ${this.#committedOffset}`)
    this.#tail.trim(batch => this.#canEvict(batch))
    if (!isReplay && wasLargeChange(this.#state, this.#env.clock.now() - beganMs)) this.#step({ type: 'largeChange' })
  }

  /** True if the batch can be dropped from memory: it is committed and flushed, and either readable from disk or before the log start. */
  #canEvict(batch: EntryBatch): boolean {
    if (endOf(batch) > Math.min(this.#committedOffset, this.#writer.endOffset)) return false
    return batch.baseOffset >= this.#store.startOffset || batch.baseOffset < this.#state.log.startOffset
  }

  #changeLeader(leadership: Leadership): void {
    const { epoch, leaderId, isLeader } = leadership
    this.#leadership = leadership
    const offset = this.#state.log.endOffset
    if (isLeader) this.#env.logger.log('info', 'became metadata leader', { nodeId: this.nodeId, epoch, offset })
    else if (leaderId !== -1) this.#env.logger.log('info', 'followed metadata leader', { nodeId: this.nodeId, leaderId, epoch, offset })
    this.#listener!.leaderChanged(leadership)
    if (!isLeader || this.#elected === undefined) return
    this.#elected.resolve()
    this.#elected = undefined
  }

  #setTimer(): void {
    const at = nextDeadline(this.#state)
    // Keep a timer that is already set for an earlier time. An early tick does no harm, and sets the timer again.
    if (at >= this.#timerAt) return
    this.#timer?.cancel()
    this.#timerAt = at
    this.#timer = this.#env.clock.setTimer(Math.max(0, at - this.#env.clock.now()), () => {
      this.#timerAt = Number.POSITIVE_INFINITY
      const tick = () => this.#step({ type: 'tick' })
      // Node.js runs timers before it reads sockets. After a busy period, read the waiting messages first, so that no peer times out
      // wrongly.
      if (this.#env.clock.now() - at > LATE_TIMER_MS) this.#env.clock.turn(tick)
      else tick()
    })
  }

  #maybeSnapshot(): void {
    const every = this.#options.snapshotEveryEntries ?? SNAPSHOT_EVERY_ENTRIES
    if (this.#entriesSinceSnapshot < every && this.#bytesSinceSnapshot < SNAPSHOT_EVERY_BYTES) return
    if (this.#savingSnapshot !== undefined || !this.#writer.mayBeOvertaken) return
    this.#entriesSinceSnapshot = this.#bytesSinceSnapshot = 0
    const state = this.#listener!.takeSnapshot()
    const endOffset = this.#committedOffset
    const voters = encodeVoters(votersAt(this.#state, endOffset), epochsBefore(this.#state, endOffset))
    this.#savingSnapshot = this.#saveSnapshot({ endOffset, epoch: this.#committedEpoch, voters, state })
      .catch(error => this.#fail(error as Error))
      .then(() => void (this.#savingSnapshot = undefined))
  }

  async #saveSnapshot(o: { endOffset: number; epoch: number; voters: Uint8Array; state: Iterable<Uint8Array> }): Promise<void> {
    const { endOffset, epoch } = o
    const chunks = [o.voters]
    for (const chunk of o.state) {
      chunks.push(chunk)
      await nextTurn(this.#env.clock)
    }
    if (chunks.length === 1 || this.#isBroken) return
    await this.#store.saveSnapshot({ endOffset, epoch, chunks })
    if (endOffset > (this.#snapshot?.endOffset ?? 0)) {
      this.#snapshot = { endOffset, epoch, chunkCount: chunks.length }
      // Entries that are still in memory stay in the log, so that followers that are slightly behind do not need the whole snapshot.
      const startOffset = Math.min(endOffset, Math.max(this.#tail.boundedStartOffset, this.#state.log.startOffset))
      const startEpoch = startOffset === endOffset ? epoch : epochAt(this.#state.log, startOffset - 1)
      this.#step({ type: 'snapshotSaved', snapshot: { endOffset, epoch }, startOffset, startEpoch })
    }
    await this.#store.forgetBefore(endOffset)
  }

  #fail(error: Error): void {
    this.#isBroken = true
    if (this.#phase === 'stopped') return
    const wasLeader = this.isLeader
    this.#stop()
    if (this.#elected !== undefined) {
      this.#elected.reject(error)
      this.#elected = undefined
      return
    }
    if (wasLeader) this.#listener?.leaderChanged(this.#leadership)
    this.#options.fail(error)
  }

  #stop(): void {
    this.#phase = 'stopped'
    this.#leadership = { epoch: this.epoch, leaderId: -1, isLeader: false }
    this.#settleConfirming()
    this.#timer?.cancel()
    this.#proposals = []
    this.#proposedCount = 0
    this.#events = []
  }

  /** Not written inline, because TypeScript would narrow `#phase` after the first check, although any call may change it. */
  #isRunning(): boolean {
    return this.#phase === 'running'
  }
}
