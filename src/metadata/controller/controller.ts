// The active controller runs on the node that leads the metadata log. It decides requests one after another against its own image, which
// also holds its decisions that are not committed yet. So a decision never waits for a flush; its answer waits until everything the
// decision saw is committed and applied here. A controller that stops leading drops that image and fails the waiting answers, because their
// outcome is unknown.
// A new leader decides nothing until the first entry of its own epoch is applied.

import { type Config, isQuick } from '../../config/config.ts'
import type { Env } from '../../env/env.ts'
import { stretched } from '../../env/lateness.ts'
import { type DiskSpace, SPACE_TO_CHANGE_BYTES, SPACE_TO_DELETE_BYTES } from '../../limits/disk-space.ts'
import { MAKES_WAY_EVERY_MS, PRESENT_MS } from '../../limits/leadership.ts'
import { KafkaError, NOT_CONTROLLER, POLICY_VIOLATION } from '../../protocol/errors.ts'
import { LARGE_CHANGE_ENTRIES } from '../../raft/core/large-changes.ts'
import type { ChangeRefusal, VoterChange } from '../../raft/core/membership.ts'
import { type Leadership, MAX_PROPOSAL_BYTES, type Quorum, type QuorumDescription } from '../../raft/core/quorum.ts'
import { assert } from '../../util/assert.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type ApiError, type Decision, SUCCESS } from '../decide/decision.ts'
import { demotesBrokers } from '../decide/demotions.ts'
import { decideBalance } from '../decide/elections.ts'
import { refusalOfChange } from '../decide/voter-changes.ts'
import { applyRecord, copyImage, type MetadataImage } from '../image/image.ts'
import type { ImageListener, MetadataPublisher } from '../image/publisher.ts'
import type { MetadataRecord } from '../image/records.ts'
import { type FormatRange, type Release, rangeOf, THIS_RELEASE, writeRecord } from '../image/release.ts'
import { ClockComparison } from './clocks.ts'
import type { ControllerContext } from './context.ts'
import type { HeartbeatAnswer, HeartbeatRequest } from './heartbeats.ts'
import { LeaderBalance } from './leader-balance.ts'
import { noteFailures } from './leadership/costs.ts'
import type { Failures } from './leadership/evidence.ts'
import { LeadershipWatch } from './leadership/leadership-watch.ts'
import { type CountReached, ReachComparison } from './leadership/reach.ts'
import {
  type ControllerOperations,
  type NeededSpace,
  OPERATIONS,
  type Operation,
  type OperationName,
  type OperationResult,
  operationsBy,
} from './operations.ts'
import { type Prober, SessionKeeper } from './session-keeper.ts'
import { longestLeaseMs } from './sessions.ts'

export type { ControllerOperations, OperationResult } from './operations.ts'

export interface ControllerOptions {
  readonly quorum: Quorum & {
    describe(): QuorumDescription
    testVoters(change: VoterChange): Promise<ChangeRefusal | undefined>
    changeVoters(change: VoterChange): number | ChangeRefusal
    resign(): void
    announceLargeChange?(): Promise<void>
    /** Missing: false. */
    readonly hasLargeChange?: boolean
    /** Missing: it always succeeds. */
    confirm?(): Promise<boolean>
    /** Missing: 0. */
    readonly unconfirmedMs?: number
    /** Missing: 0. */
    readonly delayMs?: number
    /** Missing: false. */
    readonly isMajoritySilent?: boolean
    /** Missing: false. */
    readonly isOftenCutOff?: boolean
  }
  readonly publisher: MetadataPublisher
  /** The configuration that this node was started with. */
  readonly config: Config
  /** Id of the cluster that this node's data directory belongs to. */
  readonly clusterId: Uuid
  /** Release of this node. Default: the release of this code. */
  readonly release?: Release
  /** The formats that another node can read, as it said when it was last connected. */
  readonly formatsOf?: (nodeId: number) => FormatRange | undefined
  readonly addressOf?: ControllerContext['addressOf']
  /** Returns the defaults of the cluster. They are committed together with its id. */
  readonly bootstrap?: () => readonly MetadataRecord[]
  /** Returns corrections of those defaults, by what is known of the other nodes now. */
  readonly corrections?: (image: MetadataImage) => readonly MetadataRecord[]
  /** Checks whether the process of a broker still runs, when this controller becomes active and when a connection ends. */
  readonly prober?: Prober
  /** Missing on a single node. */
  readonly countReached?: CountReached
  /** Incarnation id of this process, as its broker registers with it. Missing on a single node. */
  readonly incarnationId?: Uuid
  /** The disk of this node, which must have space for a change. Missing: no operation is refused for a full disk. */
  readonly diskSpace?: Pick<DiskSpace, 'require'>
  /** Called with an internal error. The node must stop then. */
  readonly fail: (error: Error) => void
}

const NEEDED_BYTES: { readonly [Space in Exclude<NeededSpace, 'none'>]: number } = {
  toDelete: SPACE_TO_DELETE_BYTES,
  toChange: SPACE_TO_CHANGE_BYTES,
}

/** The same limit as in org.apache.kafka.controller.QuorumController. */
const MAX_ELECTIONS_AT_ONCE = 1000

/** A decide function with its request. */
type Decide<T> = (image: MetadataImage, context: ControllerContext) => Decision<T>

/** An answer that waits until `offset` is committed and applied here. */
interface Waiting {
  readonly offset: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

export class Controller {
  readonly operations: ControllerOperations = operationsBy((name, request) => this.#carryOut(name, request))
  readonly #env: Env
  readonly #options: ControllerOptions
  readonly #context: ControllerContext
  readonly #failures: Failures = new Map()
  /** The image with all decisions, committed or not. Undefined while this node may not decide. */
  #pending: MetadataImage | undefined
  /** Epoch of the metadata log in which this controller became active; -1 before the first time. */
  #epoch = -1
  /** Set while this controller is active, and `auto.leader.rebalance.enable` is on. */
  #balance: LeaderBalance | undefined
  /** The node that led the metadata log before this one; -1 when unknown. */
  #otherLeaderId = -1
  /** Requests that arrived before the first entry of this epoch was applied. */
  #parked: { readonly run: () => void; readonly reject: (error: Error) => void }[] = []
  /** Ordered by offset. */
  #waiting: Waiting[] = []
  /** The time at which this node last resigned for a better controller. */
  #madeWayMs = Number.NEGATIVE_INFINITY
  #closed = false

  /** Call it before the publisher starts. */
  constructor(env: Env, options: ControllerOptions) {
    this.#env = env
    this.#options = options
    const { quorum, config, formatsOf, release = THIS_RELEASE } = options
    const formats = (id: number) => (id === quorum.nodeId ? rangeOf(release) : formatsOf?.(id))
    this.#context = {
      config,
      nodeId: quorum.nodeId,
      random: env.random,
      wallTimeMs: () => env.clock.wallTime(),
      quorum: () => quorum.describe(),
      addressOf: id => options.addressOf?.(id),
      formatsOfVoters: () => new Map(quorum.describe().voters.map(({ nodeId }) => [nodeId, formats(nodeId)])),
      sessions: undefined,
      clocks: undefined,
      leaders: undefined,
      isStalled: id => this.#context.leaders?.isStalled(id) === true,
      steadiness: image => (demotesBrokers(image, this.#context) ? this.#context.leaders?.steadiness() : undefined),
    }
    options.publisher.subscribe(this.#fromPublisher)
  }

  /** Whether this node leads the metadata log and may decide. */
  get isActive(): boolean {
    return this.#pending !== undefined
  }

  #carryOut(name: OperationName, request: unknown): Promise<OperationResult<unknown>> {
    const { needsDiskSpace, recordCountOf, carriedOutBy } = OPERATIONS[name] as Operation<never, unknown>
    const carryOut = (): Promise<OperationResult<unknown>> =>
      'decide' in carriedOutBy
        ? this.#decide((image, context) => carriedOutBy.decide(image, request as never, context))
        : this.#changeVoters(image => carriedOutBy.changeVoters(image, request as never, this.#context))
    if (name === 'heartbeat')
      return carryOut().then(answer => this.#limitLease(answer as OperationResult<HeartbeatAnswer>, request as HeartbeatRequest))
    // The state of the quorum matters most when a majority is missing.
    if (name === 'describeQuorum') return carryOut()
    const { diskSpace, quorum } = this.#options
    const confirmed = () => this.#confirmed(carryOut)
    const withSpace = () =>
      needsDiskSpace === 'none' || diskSpace === undefined ? confirmed() : diskSpace.require(NEEDED_BYTES[needsDiskSpace]).then(confirmed)
    const isLarge = (recordCountOf?.(request as never) ?? 0) > LARGE_CHANGE_ENTRIES
    return isLarge && quorum.announceLargeChange !== undefined ? quorum.announceLargeChange().then(withSpace) : withSpace()
  }

  /** The answer to a heartbeat is a lease. While a majority is silent there may be another controller, which would know nothing of it. */
  #limitLease({ response, offset }: OperationResult<HeartbeatAnswer>, { brokerId }: HeartbeatRequest): OperationResult<HeartbeatAnswer> {
    const { quorum, config } = this.#options
    const longestMs = longestLeaseMs({
      timeoutMs: config['broker.session.timeout.ms'],
      fetchTimeoutMs: config['controller.quorum.fetch.timeout.ms'],
      unconfirmedMs: quorum.unconfirmedMs ?? 0,
      isOwnBroker: brokerId === quorum.nodeId,
    })
    if (longestMs === undefined) throw new KafkaError(NOT_CONTROLLER)
    return { response: { ...response, leaseMs: Math.min(response.leaseMs, longestMs) }, offset }
  }

  /**
   * Passes the answer on when it is certain that no other controller had decided anything before the request came. The commit of a newer
   * entry proves that. Without one, as for "no such topic" or a setting that has that value already, a majority must confirm it.
   */
  async #confirmed<T>(carryOut: () => Promise<OperationResult<T>>): Promise<OperationResult<T>> {
    const { quorum } = this.#options
    const { logEndOffset } = quorum
    const answer = await carryOut()
    if (answer.offset <= logEndOffset && (await quorum.confirm?.()) === false) throw new KafkaError(NOT_CONTROLLER)
    return answer
  }

  /** Call it when the connection to that node ended and its port refuses new ones. */
  peerLost(nodeId: number): void {
    this.#context.sessions?.lost(nodeId)
  }

  /** Call it when a connection to that node is open. `incarnationId` names the process there, as in its registration. */
  peerConnected(nodeId: number, incarnationId: Uuid): void {
    this.#context.sessions?.found(nodeId, incarnationId)
  }

  /** Call it when the roles of another node have become known. */
  correctDefaults(): void {
    const { corrections } = this.#options
    if (corrections === undefined || !this.isActive) return
    // If this controller is deposed, its successor does it.
    this.#decide(image => ({ records: corrections(image), response: undefined })).catch(() => {})
  }

  /** Fails the waiting requests and all later ones. */
  close(): void {
    this.#closed = true
    this.#resign()
  }

  #decide<T>(decide: Decide<T>): Promise<OperationResult<T>> {
    return new Promise((resolve, reject) => {
      const run = () => {
        const performed = this.#perform(decide)
        if (performed instanceof KafkaError) {
          reject(performed)
          return
        }
        const { response, offset, holdsFromOffset = offset } = performed
        const appliedOffset = this.#options.publisher.image.offset
        if (holdsFromOffset <= appliedOffset) resolve({ response, offset: appliedOffset })
        else this.#waiting.push({ offset, resolve: () => resolve({ response, offset }), reject })
      }
      if (this.#closed || !this.#options.quorum.isLeader) reject(new KafkaError(NOT_CONTROLLER))
      else if (this.#pending === undefined) this.#parked.push({ run, reject })
      else this.#guard(run, reject)
    })
  }

  /** The quorum decides on its voters itself: they stand in its own log entries, not in metadata records. */
  async #changeVoters(changeOf: (image: MetadataImage) => VoterChange | ApiError): Promise<OperationResult<ApiError>> {
    const { quorum, publisher } = this.#options
    const { response: change, offset: decidedAt } = await this.#decide(image => ({ records: [], response: changeOf(image) }))
    if ('errorCode' in change) return { response: change, offset: decidedAt }
    const objection = await quorum.testVoters(change)
    if (this.#pending === undefined) throw new KafkaError(NOT_CONTROLLER)
    const made = objection ?? quorum.changeVoters(change)
    if (typeof made === 'number') {
      await new Promise<void>((resolve, reject) => {
        this.#waiting.push({ offset: made, resolve, reject })
        this.#answer(publisher.image)
      })
      return { response: SUCCESS, offset: made }
    }
    const refusal = refusalOfChange(change, made)
    if (refusal !== undefined) return { response: refusal, offset: decidedAt }
    // A leader is removed by its successor. The router retries there.
    if (made.why === 'leads') quorum.resign()
    throw new KafkaError(NOT_CONTROLLER)
  }

  /**
   * Decides, applies the records to the pending image and proposes them.
   * @returns an error when the records are too large for one proposal
   */
  #perform<T>(decide: Decide<T>): (Omit<Decision<T>, 'records'> & { readonly offset: number }) | KafkaError {
    const image = this.#pending
    assert(image !== undefined, 'the controller made a decision without a metadata image')
    // The quorum may have appended entries of its own.
    image.offset = this.#options.quorum.logEndOffset
    const { records, ...answer } = decide(image, this.#context)
    if (records.length === 0) return { ...answer, offset: image.offset }
    const { release = THIS_RELEASE } = this.#options
    const payloads = records.map(record => writeRecord(release, image, record))
    const bytes = payloads.reduce((sum, payload) => sum + payload.length, 0)
    if (bytes > MAX_PROPOSAL_BYTES)
      return new KafkaError(
        POLICY_VIOLATION,
        `The change needs ${bytes} bytes of metadata, but the limit for one request is ${MAX_PROPOSAL_BYTES}.`,
      )
    for (const record of records) applyRecord(image, record)
    const offset = this.#options.quorum.propose(payloads)
    assert(
      offset === image.offset + records.length,
      `${records.length} records were decided at offset ${image.offset}, but the log ends at ${offset}`,
    )
    image.offset = offset
    return { ...answer, offset }
  }

  readonly #fromPublisher: ImageListener = {
    applied: (changes, image) => {
      const { quorum } = this.#options
      // Until this controller is active, it applies the decisions of its predecessor.
      const controllerId = this.isActive ? quorum.nodeId : this.#otherLeaderId
      noteFailures(this.#failures, changes, { controllerId, now: this.#env.clock.now() })
      // Entries of another leader stand at offsets that answers wait for. Our own entries there are lost, or the answers are already given.
      if (this.#pending !== undefined && image.epoch !== this.#epoch) this.#resign()
      if (quorum.isLeader && this.#pending === undefined && image.epoch === quorum.epoch && !this.#closed) this.#activate(image)
      if (changes.some(({ type }) => type === 'brokerChanged')) this.#context.sessions?.follow()
      this.#balance?.applied(changes, image)
      this.#answer(image)
    },
    leaderChanged: (leadership: Leadership) => {
      const { leaderId, isLeader } = leadership
      if (!isLeader && leaderId !== -1) this.#otherLeaderId = leaderId
      this.#resign(leadership)
    },
  }

  #activate(image: MetadataImage): void {
    const { clusterId, bootstrap = () => [], quorum } = this.#options
    assert(
      image.clusterId === '' || image.clusterId === clusterId,
      `the metadata log belongs to cluster ${image.clusterId}, but the data directory belongs to ${clusterId}`,
    )
    this.#pending = copyImage(image)
    this.#epoch = quorum.epoch
    this.#env.logger.log('info', 'became active controller', { nodeId: quorum.nodeId, epoch: quorum.epoch, offset: image.offset })
    if (image.clusterId === '')
      this.#perform(() => ({ records: [{ type: 'clusterFormed', clusterId }, ...bootstrap()], response: undefined }))
    this.#watchOver(this.#pending)
    this.correctDefaults()
    for (const { run, reject } of this.#parked.splice(0)) this.#guard(run, reject)
  }

  #watchOver(image: MetadataImage): void {
    const { config, quorum, prober, incarnationId, fail } = this.#options
    const deposedId = this.#otherLeaderId
    this.#otherLeaderId = -1
    this.#context.clocks = new ClockComparison(this.#env, quorum.nodeId)
    const reach = this.#compareReach(image)
    this.#context.leaders = new LeadershipWatch(this.#env, this.#failures, {
      config,
      isOftenCutOff: () => quorum.isOftenCutOff === true,
      hasLargeChange: () => quorum.hasLargeChange === true,
      mayResign: unfitIds => this.#mayMakeWay(unfitIds),
      stalledWith: brokerIds => void reach.stalledWith(brokerIds).catch(fail),
      resign: () => this.#makeWay(),
    })
    this.#context.sessions = new SessionKeeper(this.#env, {
      nodeId: quorum.nodeId,
      timeoutMs: config['broker.session.timeout.ms'],
      heartbeatIntervalMs: config['broker.heartbeat.interval.ms'],
      quorum,
      prober: isQuick(config) ? prober : undefined,
      incarnationId,
      image,
      fence: request => this.operations.fenceBroker(request),
      fencedForSilence: brokerId => void reach.fencedForSilence(brokerId).catch(fail),
      deposed:
        deposedId === -1 || !isQuick(config) ? undefined : { nodeId: deposedId, silentMs: config['controller.quorum.fetch.timeout.ms'] },
      fail,
    })
    if (!config['auto.leader.rebalance.enable']) return
    const balance = () =>
      this.#decide((pending, context) => this.#decideBalance(pending, context)).then(
        ({ response }) => response,
        () => false,
      )
    const intervalMs = config['leader.imbalance.check.interval.seconds'] * 1000
    this.#balance = new LeaderBalance(this.#env, { intervalMs, isOnlyPeriodic: !isQuick(config), balance }, image)
  }

  #compareReach(image: MetadataImage): ReachComparison {
    const { config, quorum, countReached = async () => 0 } = this.#options
    return new ReachComparison(this.#env, {
      nodeId: quorum.nodeId,
      image,
      voterIds: () => quorum.describe().voters.map(({ nodeId }) => nodeId),
      timeoutMs: () => stretched(config['broker.session.timeout.ms'], { delayMs: quorum.delayMs ?? 0 }),
      countReached,
      mayResign: () => this.#pending === image && demotesBrokers(image, this.#context) && !this.#hasJustMadeWay,
      resign: () => this.#makeWay(),
    })
  }

  /** @returns true if it is to be repeated soon, which it is as long as a broker is avoided or late */
  #decideBalance(image: MetadataImage, context: ControllerContext): Decision<boolean> {
    const avoided = demotesBrokers(image, context) ? (context.leaders?.avoidedIds(image) ?? []) : []
    const doubtful = [...avoided, ...(context.sessions?.overdueIds() ?? [])]
    const { records, response } = decideBalance(image, MAX_ELECTIONS_AT_ONCE, id => doubtful.includes(id))
    return { records, response: response || doubtful.length > 0 }
  }

  /** False if every majority needs this node anyway, or if it has just resigned and was elected again. */
  #mayMakeWay(unfitIds: readonly number[]): boolean {
    const { quorum } = this.#options
    const { clock } = this.#env
    const { voters } = quorum.describe()
    const present = voters.filter(({ lastFetchMs }) => lastFetchMs > clock.wallTime() - PRESENT_MS)
    const others = present.filter(({ nodeId }) => nodeId !== quorum.nodeId && !unfitIds.includes(nodeId))
    return others.length > voters.length / 2 && !this.#hasJustMadeWay
  }

  get #hasJustMadeWay(): boolean {
    return this.#env.clock.now() < this.#madeWayMs + MAKES_WAY_EVERY_MS
  }

  #makeWay(): void {
    const { clock } = this.#env
    this.#madeWayMs = clock.now()
    // Not from within a decision.
    clock.turn(() => this.#options.quorum.resign())
  }

  #answer(image: MetadataImage): void {
    const first = this.#waiting.findIndex(({ offset }) => offset > image.offset)
    for (const { resolve } of this.#waiting.splice(0, first === -1 ? this.#waiting.length : first)) resolve()
  }

  #resign(leadership?: Leadership): void {
    if (this.#pending !== undefined) this.#env.logger.log('info', 'stopped being active controller', { ...leadership })
    this.#pending = undefined
    this.#context.sessions?.close()
    this.#context.sessions = undefined
    this.#context.clocks = undefined
    this.#context.leaders = undefined
    this.#balance?.close()
    this.#balance = undefined
    const cutOff = [...this.#waiting.splice(0), ...(leadership?.isLeader === true ? [] : this.#parked.splice(0))]
    if (cutOff.length === 0) return
    const error = new KafkaError(NOT_CONTROLLER)
    for (const { reject } of cutOff) reject(error)
  }

  /**
   * A decision that throws is an internal error, unless the quorum no longer takes proposals. In both cases the pending image may be wrong.
   */
  #guard(run: () => void, reject: (error: Error) => void): void {
    if (this.#pending === undefined) {
      reject(new KafkaError(NOT_CONTROLLER))
      return
    }
    try {
      run()
    } catch (error) {
      reject(error as Error)
      if (error instanceof KafkaError && error.code === NOT_CONTROLLER) {
        // The quorum is stepping down and has not called `leaderChanged` yet.
        this.#resign()
        return
      }
      this.close()
      this.#options.fail(error as Error)
    }
  }
}
