// A node as a member of its cluster, whatever its roles. The stages, each of which takes the result of the one before:
//   entering.ts: identity, connections to other nodes, cluster → openQuorum: the metadata log, as voter or observer →
//   openController: this node's own controller, and the way to the active one → connect: requests of other nodes are answered →
//   catchUp: everything agreed on so far is applied here.
// A node alone goes through the same stages without a listener.

import { type Config, hasRole, isQuick } from '../../config/config.ts'
import { type Env, EnvError, sleep } from '../../env/env.ts'
import { Controller, type ControllerOperations } from '../../metadata/controller/controller.ts'
import { answerOperation, ControllerRouter } from '../../metadata/controller/router.ts'
import type { BrokerRegistration } from '../../metadata/decide/brokers.ts'
import { bootstrapRecords, correctedDefaults } from '../../metadata/image/bootstrap.ts'
import { MAJORITY_RUNS } from '../../metrics/node-report.ts'
import type { Peers } from '../../net/rpc/peers.ts'
import type { RpcIdentity } from '../../net/rpc/rpc.ts'
import { RPC_CLUSTER_INFO, RPC_CONTROLLER, RPC_RAFT } from '../../net/rpc/rpc-methods.ts'
import { KafkaError, NOT_CONTROLLER } from '../../protocol/errors.ts'
import { RaftDriver } from '../../raft/driver.ts'
import type { Voter as VoterWithAddress } from '../../raft/types.ts'
import { crc32c } from '../../util/crc32c.ts'
import { untilAnswered } from '../broker/registration.ts'
import { type Identity, isVoter, type Voter } from '../directory/identity.ts'
import { writeMetaProperties } from '../directory/meta-properties.ts'
import { VoterHealth } from '../health/voter-health.ts'
import { VoterWatch } from '../health/voter-watch.ts'
import { loggingWait } from '../logging-wait.ts'
import { HistoryKeeper } from '../recovery/other-history.ts'
import { enterCluster, type MemberOptions, type Others, openOthers, openSelf, type Self, watchForOthers } from './entering.ts'
import { encodeFacts } from './formation.ts'
import { configuredVoters } from './joining.ts'

/** Timeout of a broker's request to the controller if no client waits for the answer. */
const CONTROLLER_TIMEOUT_MS = 30_000

/** Milliseconds between two polls of a starting node whose log is not yet known to have the history of its leader. */
const HISTORY_POLL_MS = 10

export interface Member extends Readonly<Self> {
  /** Undefined on a node alone. */
  readonly others: Others | undefined
  /** The address that this node registers for other nodes; null on a node alone. */
  readonly internalListener: BrokerRegistration['internalListener']
  readonly quorum: RaftDriver
  readonly history: HistoryKeeper
  /** End offset of the metadata log on disk when this process started. */
  readonly metadataEndOffset: number
  /** The active controller, on any node. */
  readonly controller: ControllerOperations
  /** The other nodes as they said who they are when they were last connected, by id. */
  readonly met: ReadonlyMap<number, RpcIdentity>
  /** Undefined on a node alone. */
  readonly voterWatch: VoterWatch | undefined
  /** Undefined on a node alone. */
  readonly voterHealth: VoterHealth | undefined
  /** True if half of the voters or more are known to have ended, so that nothing can be agreed on. */
  isHopeless(): boolean
}

/** The controller of this node, and the way to the active one. */
interface Controllers {
  readonly local: Controller
  readonly router: ControllerRouter
  readonly voterHealth: VoterHealth | undefined
  /** As in Member. `connect` fills it. */
  readonly met: Map<number, RpcIdentity>
}

/** Settles when the node belongs to a cluster. Call `catchUp` next. */
export async function openMember(env: Env, o: MemberOptions): Promise<Member> {
  const self = await openSelf(env, o)
  const others = self.alone ? undefined : await openOthers(env, o, self)
  const wasMember = self.identity.clusterId !== ''
  const history = new HistoryKeeper(env, { ...o, nodeId: self.identity.nodeId })
  const opening = openQuorum(env, o, { self, others, history })
  others?.network.onRequest(RPC_CLUSTER_INFO, () => describeSelf(o.config, self, others, opening))
  const quorum = await opening
  if (others !== undefined && wasMember && o.addresses === undefined)
    watchForOthers(env, o, self, others, quorum).catch((error: Error) => o.lifetime.giveUp(error))
  const metadataEndOffset = quorum.logEndOffset
  const controllers = openController(env, o, self, others, quorum)
  const { identity } = self
  checkVoters(env, o.config, { ...self, voters: quorum.voters }, o.directory)
  const ended = others === undefined ? new Set<number>() : connect(self, others, quorum, { ...controllers, config: o.config })
  if (others !== undefined) o.waits(() => whyNoController(identity, quorum, { met: controllers.met, peers: others.network.peers, history }))
  return {
    ...self,
    met: controllers.met,
    voterWatch: others && watchVoters(env, o, { ...self, others, quorum, met: controllers.met }),
    voterHealth: controllers.voterHealth,
    others,
    internalListener: others === undefined ? null : { host: others.own.host, port: others.own.port },
    quorum,
    history,
    metadataEndOffset,
    controller: controllers.router.operations,
    isHopeless: () => {
      const voters = idsOf(quorum.voters)
      return voters.filter(id => !ended.has(id)).length <= voters.length / 2
    },
  }
}

/** Settles when everything that was agreed on before this call is applied here. */
export async function catchUp(env: Env, { publisher, quorum, controller, others, history }: Member): Promise<void> {
  await publisher.start(quorum)
  if (others === undefined) return
  // With an older image, the broker would take new partitions in its logs folder for foreign ones.
  const log = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] }
  let wake = () => {}
  publisher.subscribe({ applied: () => {}, leaderChanged: () => wake() })
  const appliesAll = async () => {
    for (;;) {
      const { offset, response } = await untilAnswered(env, () => controller.describeQuorum(log))
      // A later leader may have another history, which ends before that offset. So each leader is asked.
      if (quorum.epoch <= response.topics[0]!.partitions[0]!.leaderEpoch)
        await Promise.race([publisher.whenApplied(offset), new Promise<void>(resolve => (wake = resolve))])
      // A snapshot of another history may reach that offset too.
      if (publisher.image.offset >= offset && quorum.hasLeadersHistory && !history.isYielding) return history.caughtUp()
      await sleep(env.clock, HISTORY_POLL_MS)
    }
  }
  await loggingWait(env, appliesAll(), 'waited for the metadata log')
  others.book.caughtUp()
}

function watchVoters(
  env: Env,
  { lifetime }: MemberOptions,
  { identity, publisher, quorum, met, others }: Self & Pick<Member, 'quorum' | 'met'> & { readonly others: Others },
): VoterWatch {
  const connected = (id: number) => (others.network.peers.isConnected(id) ? met.get(id) : undefined)
  const watch = new VoterWatch(env, { self: identity, quorum, publisher, connected })
  lifetime.owns('watch of voters', () => void watch.close())
  return watch
}

function whyNoController(
  { nodeId }: Identity,
  quorum: RaftDriver,
  { met, peers, history }: Pick<Member, 'met' | 'history'> & { peers: Peers },
): string {
  const others = quorum.voters.filter(voter => voter.nodeId !== nodeId)
  const silent = others.filter(voter => !peers.isConnected(voter.nodeId))
  const replaced = others.filter(voter => !silent.includes(voter) && met.get(voter.nodeId)?.directoryId !== voter.directoryId)
  return [
    `node ${nodeId} waits for a controller`,
    `the voters are ${idsOf(quorum.voters).join(', ')}`,
    ...(quorum.leaderId === -1 && 2 * (silent.length + replaced.length) < quorum.voters.length ? [MAJORITY_RUNS] : []),
    ...(silent.length > 0 ? [`no response from ${idsOf(silent).join(', ')}`] : []),
    ...(replaced.length > 0 ? [`the data directory was replaced on ${idsOf(replaced).join(', ')}, which therefore cannot vote`] : []),
    ...(quorum.lostOffset > quorum.logEndOffset ? ['its own data directory is an old copy (see its log for what to do)'] : []),
    ...(history.rivalId === -1 ? [] : [`the metadata log of node ${history.rivalId} has diverged (see this node's log for what to do)`]),
  ].join('; ')
}

/** The answer to a node that looks for its cluster. While this node opens its metadata log, the answer waits. */
async function describeSelf(config: Config, self: Self, { book }: Others, opening: Promise<RaftDriver>): Promise<readonly Uint8Array[]> {
  const ofQuorum = () =>
    opening.then(
      quorum => quorum.voters,
      () => {
        throw new KafkaError(NOT_CONTROLLER, 'The node could not start.')
      },
    )
  // The voters in force, because the other node looks for the leader among them.
  const voters = self.identity.clusterId === '' ? [] : await ofQuorum()
  const { nodeId, directoryId, clusterId } = self.identity
  return [encodeFacts({ nodeId, directoryId, clusterId, voters, configured: configuredVoters(config), addresses: book.all() })]
}

/** The metadata log. It is opened when the node belongs to a cluster, because only then its voters are known. */
async function openQuorum(
  env: Env,
  o: MemberOptions,
  { self, others, history }: Pick<Member, 'others' | 'history'> & { readonly self: Self },
): Promise<RaftDriver> {
  const { config, directory, meta, diskSpace, lifetime } = o
  if (others !== undefined) await enterCluster(env, o, self, others)
  const { identity } = self
  await writeMetaProperties(env, directory, identity)
  const incarnation = Buffer.from(self.incarnationId)
  const quorum: RaftDriver = await RaftDriver.open(env, {
    directory,
    meta,
    whenFull: diskSpace.metadataRefused,
    nodeId: identity.nodeId,
    directoryId: identity.directoryId,
    voters: identity.voters,
    votersChanged: voters => {
      if (others !== undefined) followVoters(self, others, voters)
    },
    transport: { send: (to, bytes) => others?.network.peers.notice(to, 'control', RPC_RAFT, bytes) },
    fetchTimeoutMs: config['controller.quorum.fetch.timeout.ms'],
    electionTimeoutMs: config['controller.quorum.election.timeout.ms'],
    acceptsOldCopy: config['controller.quorum.accept.old.copy'],
    mark: 1 + crc32c(incarnation, 0, incarnation.length),
    isBroker: hasRole(config, 'broker'),
    metOtherHistory: other => history.met(other, quorum),
    snapshotEveryEntries: config['internal.snapshot.entries'] ?? undefined,
    fail: lifetime.fail,
  })
  return quorum
}

/** Every node has a controller, because every node may become a voter and lead. */
function openController(env: Env, o: MemberOptions, self: Self, others: Others | undefined, quorum: RaftDriver): Controllers {
  const { config, diskSpace, lifetime } = o
  const { identity, incarnationId, publisher, release } = self
  const met = new Map<number, RpcIdentity>()
  const isBroker = (id: number) => (id === identity.nodeId ? hasRole(config, 'broker') : met.get(id)?.isBroker)
  const voterHealth = others && new VoterHealth(identity.nodeId, others.network, o.flushes)
  const local = new Controller(env, {
    quorum,
    publisher,
    config,
    clusterId: identity.clusterId,
    bootstrap: () => bootstrapRecords(config, { areBrokers: idsOf(identity.voters).map(isBroker), features: release.features }),
    corrections: image => correctedDefaults(image, config, idsOf(identity.voters).map(isBroker)),
    release,
    formatsOf: id => met.get(id)?.formats,
    addressOf: id => others?.book.all().find(({ nodeId }) => nodeId === id),
    ...(others === undefined ? {} : { prober: others.network.peers, incarnationId }),
    ...(voterHealth && { countReached: voterHealth.countReached }),
    diskSpace,
    fail: lifetime.fail,
  })
  const router = new ControllerRouter(env, {
    nodeId: identity.nodeId,
    incarnationId,
    quorum,
    publisher,
    local: local.operations,
    transport: {
      request: (to, payload, timeoutMs) =>
        others === undefined
          ? Promise.reject(new Error('a single node has no other node to send a request to'))
          : others.network.peers.request(to, 'control', RPC_CONTROLLER, payload, { timeoutMs }),
    },
    timeoutMs: CONTROLLER_TIMEOUT_MS,
    heartbeatTimeoutMs: Math.min(2 * config['broker.heartbeat.interval.ms'], config['broker.session.timeout.ms']),
  })
  lifetime.owns('quorum', async () => {
    router.close()
    local.close()
    publisher.close()
    await quorum.close()
  })
  return { local, router, voterHealth, met }
}

/**
 * From now on, requests of other nodes are answered, and the quorum and the controller learn which nodes come and go.
 * @returns the nodes whose process is known to have ended. The set changes
 */
function connect(
  self: Self,
  others: Others,
  quorum: RaftDriver,
  { local, met, config }: Controllers & { readonly config: Config },
): ReadonlySet<number> {
  const { network, book } = others
  const ended = new Set<number>()
  self.publisher.subscribe({ applied: changes => book.applied(changes) })
  network.onNotice(RPC_RAFT, (payload, from) => quorum.receive(payload, from))
  network.onRequest(RPC_CONTROLLER, payload => answerOperation(local.operations, payload))
  network.peers.onLost((id, why) => {
    if (why === 'refused') ended.add(id)
    if (!isQuick(config)) return
    quorum.peerLost(id, why)
    if (why === 'refused') local.peerLost(id)
  })
  network.peers.onConnected((id, peer) => {
    ended.delete(id)
    met.set(id, peer)
    quorum.peerConnected(id)
    local.correctDefaults()
    if (isQuick(config)) local.peerConnected(id, peer.incarnationId)
  })
  followVoters(self, others, quorum.voters)
  return ended
}

/** Keeps connections to these voters from now on. */
function followVoters({ identity, publisher }: Self, { book }: Others, voters: readonly VoterWithAddress[]): void {
  const known = new Set(book.all().map(({ nodeId }) => nodeId))
  book.tell(voters.flatMap(({ nodeId, address }) => (address === undefined || known.has(nodeId) ? [] : [{ nodeId, ...address }])))
  const serving = [...publisher.image.brokers].flatMap(([id, { fenced }]) => (fenced ? [] : [id]))
  book.watch(idsOf(voters), { votes: isVoter({ ...identity, voters }), serving })
}

function idsOf(voters: readonly Voter[]): readonly number[] {
  return voters.map(({ nodeId }) => nodeId)
}

/**
 * The voters are those that the cluster agreed on, whatever the configuration says.
 * @throws EnvError EEXIST if this node belongs to the first voters of its cluster but is not configured as a controller,
 *   or if it is configured as a node alone and its cluster has other voters
 */
function checkVoters(
  env: Env,
  config: Config,
  { identity, voters, alone, recovery }: Self & { readonly voters: readonly Voter[] },
  directory: string,
): void {
  const [configured, agreed] = [configuredVoters(config), idsOf(voters)]
  if (alone && voters.length > 1)
    throw new EnvError(
      'EEXIST',
      `${directory} belongs to a cluster with voters ${agreed.join(', ')}, but this node is not configured to reach them. ` +
        'Set cluster.secret and internal.port to their previous values, or use another data directory.',
    )
  if (alone) return
  if (configured.length > 0 && configured.join() !== agreed.join())
    env.logger.log('warn', 'kept the voters that the cluster agreed on', { voters: agreed, configured })
  const votes = isVoter({ ...identity, voters })
  const isController = hasRole(config, 'controller')
  // A recovery makes any node the first voter, whatever its roles.
  if (votes && isVoter(identity) && !isController && recovery === undefined)
    throw new EnvError(
      'EEXIST',
      `${directory} belongs to a voter of cluster ${identity.clusterId}, but process.roles is ${config['process.roles']}. ` +
        'Set process.roles=broker,controller, or use another data directory.',
    )
  if (!votes && isController)
    env.logger.log('warn', 'joined without a voice: the voters are agreed on', { nodeId: identity.nodeId, voters: agreed })
}
