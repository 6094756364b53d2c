// A node as a broker. The stages, each of which takes the result of the one before:
//   openStorage: the logs on disk → openReplicas: the parts that follow the metadata log → openBroker: the parts that handlers use →
//   recover: opens the log of each partition → listen: binds the sockets → register: a new broker epoch → serve: answers requests.
// The sockets are bound before the registration, because it contains their ports. Requests that arrive in between wait
// (src/broker/startup-gate.ts). The parts are closed in the reverse order.

import type { Broker } from '../../broker/broker.ts'
import { DiskBudget } from '../../broker/disk-budget/disk-budget.ts'
import { Grants } from '../../broker/disk-budget/grants.ts'
import type { BudgetSettings } from '../../broker/disk-budget/settings.ts'
import { Dispatcher, givesWay, isHeavy, mayOverlap } from '../../broker/dispatch.ts'
import type { Interceptor } from '../../broker/handler.ts'
import { clientLimits } from '../../broker/limits/client-limits.ts'
import type { SignedTokens } from '../../broker/logins.ts'
import type { BrokerArchive, OpenArchive } from '../../broker/maintenance/archive.ts'
import { CompactionTask } from '../../broker/maintenance/compaction.ts'
import { expireProducers } from '../../broker/maintenance/producer-expiry.ts'
import { RetentionTask } from '../../broker/maintenance/retention.ts'
import { StartupGate } from '../../broker/startup-gate.ts'
import { YieldLeadershipTask } from '../../broker/tiering/unreadable.ts'
import {
  type Config,
  certificateUsers,
  isQuick,
  type ListenerConfig,
  ownReplicationSettings,
  topicConfig,
  topicValue,
} from '../../config/config.ts'
import { GroupCoordinator } from '../../coordinators/group/coordinator.ts'
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { ShareCoordinator } from '../../coordinators/share-state/coordinator.ts'
import { TransactionCoordinator } from '../../coordinators/transaction/coordinator.ts'
import type { Env, Kv } from '../../env/env.ts'
import { MEMORY, memoryFor, TIME } from '../../limits/budgets.ts'
import { ClientQuotas } from '../../limits/client-quotas.ts'
import type { DiskSpace } from '../../limits/disk-space.ts'
import { LogStore } from '../../log/log-store.ts'
import type { ClosedLeader, RuinedReplica } from '../../metadata/decide/brokers.ts'
import { configLayers } from '../../metadata/decide/decision.ts'
import { tieredTopicsOf } from '../../metadata/image/image.ts'
import type { MetadataPublisher } from '../../metadata/image/publisher.ts'
import type { BrokerListener } from '../../metadata/image/records.ts'
import { type ListenerAddress, Server, type UnsentBytes } from '../../net/kafka/server.ts'
import { RPC_ACK, RPC_FETCH } from '../../net/rpc/rpc-methods.ts'
import { KafkaError, NONE } from '../../protocol/errors.ts'
import { Replicas } from '../../replication/replicas.ts'
import { fullHost } from '../../util/address.ts'
import { DirectoryMemory } from '../directory/directory-memory.ts'
import { markClean } from '../directory/identity.ts'
import type { FlushTimes } from '../health/flush-times.ts'
import { RELEASE_FEATURE, releasesOf } from '../health/releases.ts'
import type { Lifetime } from '../lifetime.ts'
import type { Member } from '../membership/member.ts'
import { endOrphans } from '../recovery/split-transactions.ts'
import { archiveReports, featuresOf, openArchive, serveArchive } from './archive.ts'
import { openAuthorizer } from './authorizer.ts'
import { NodeCertificates } from './certificates.ts'
import { openLogins } from './client-logins.ts'
import { DynamicConfig } from './dynamic-config.ts'
import type { ListenerKeys } from './listener-keys.ts'
import type { ClientTraffic } from './load-meter.ts'
import { type JudgedLogs, judgeLogs } from './log-verdicts.ts'
import { NodeBroker } from './node-broker.ts'
import { BrokerProgress } from './progress.ts'
import { Registration, untilAnswered } from './registration.ts'
import { followerSettings, replicationWorld } from './replication-links.ts'

/** API key, version and correlation id. No request is shorter. */
export const LEAST_HEADER_BYTES = 8

export interface BrokerRole {
  readonly broker: Broker
  /** Epoch of this process's registration. */
  readonly brokerEpoch: number
  /** The bound addresses, in the order of the configuration. */
  readonly listeners: readonly ListenerAddress[]
  readonly keys: ListenerKeys
  readonly traffic: () => ClientTraffic
}

export interface BrokerRoleOptions {
  readonly config: Config
  readonly directory: string
  readonly meta: Kv
  readonly lifetime: Lifetime
  readonly member: Member
  readonly listeners: readonly ListenerConfig[]
  readonly listenerKeys: ListenerKeys
  readonly diskSpace: DiskSpace
  /** Undefined: the node has no disk budget. */
  readonly budget: BudgetSettings | undefined
  readonly flushes: FlushTimes
  readonly intercept: Interceptor | undefined
  readonly hasSharedThread: boolean
  /** Undefined: signed tokens are refused. */
  readonly signedTokens: SignedTokens | undefined
  readonly archive: OpenArchive | undefined
}

interface Storage {
  readonly registration: Registration
  readonly store: LogStore
  readonly archive: BrokerArchive | undefined
}

/** The parts that follow the metadata log. */
interface Replication extends Storage {
  readonly config: DynamicConfig
  readonly groups: GroupCoordinator
  readonly transactions: TransactionCoordinator
  readonly shareStates: ShareCoordinator
  readonly grants: Grants
  readonly replicas: Replicas
  readonly progress: BrokerProgress
}

interface Serving extends Replication {
  readonly broker: NodeBroker
  /** The server counts here; `broker` reads it. */
  readonly unsent: UnsentBytes
}

interface Recovered extends JudgedLogs {
  /** Undefined on a node alone. */
  readonly memory: DirectoryMemory | undefined
}

interface Listening {
  readonly gate: StartupGate
  readonly server: Server
}

/** Settles when the broker answers requests. */
export async function openBrokerRole(env: Env, o: BrokerRoleOptions): Promise<BrokerRole> {
  const storage = await openStorage(env, o, await openArchive(env, o))
  const { meta, member, listenerKeys: keys } = o
  const { identity, publisher } = member
  const certificates = await NodeCertificates.open(env, { nodeId: identity.nodeId, meta, publisher, keys })
  const serving = openBroker(env, o, openReplicas(env, o, storage), certificates)
  const recovered = await recover(env, o, serving)
  const listening = await listen(env, o, serving)
  if (o.budget !== undefined) await keepBudget(o.budget, serving, o.lifetime)
  const brokerEpoch = await register(o, serving, recovered, listening)
  serve(env, o, serving, listening)
  endOrphans(serving.broker, o, recovered.orphans ?? [])
  serveArchive(o, serving)
  watchRemoteRecords(env, o, serving)
  const { server } = listening
  return { broker: serving.broker, brokerEpoch, listeners: server.listeners, keys, traffic: () => server.traffic }
}

async function openStorage(
  env: Env,
  { config, directory, meta, lifetime, member, diskSpace }: BrokerRoleOptions,
  archive: BrokerArchive | undefined,
): Promise<Storage> {
  const { identity, publisher, controller, quorum, alone } = member
  const { fail } = lifetime
  const registration = new Registration(env, {
    nodeId: identity.nodeId,
    controller,
    publisher,
    heartbeatIntervalMs: config['broker.heartbeat.interval.ms'],
    sessionTimeoutMs: config['broker.session.timeout.ms'],
    alone,
    isOnController: quorum.isLeader,
    slept: () => quorum.resign(),
    fail,
  })
  lifetime.owns('clean mark', () =>
    lifetime.failure === undefined && registration.brokerEpoch !== -1 ? markClean(meta, registration.brokerEpoch) : undefined,
  )
  const whenFull = diskSpace.indexRefused
  const limits = { maxFiles: env.net.maxFiles, maxSetAsideBytes: config['log.set.aside.max.bytes'] }
  // With each new leader epoch and high watermark, the node then also stores that the metadata behind them are committed.
  const store = await LogStore.open(env, {
    directory,
    meta: quorum.meta,
    whenFull,
    clean: identity.clean,
    remote: archive?.remote,
    ...limits,
    fail,
  })
  lifetime.owns('log store', () => store.close())
  return { registration, store, archive }
}

function openReplicas(env: Env, o: BrokerRoleOptions, storage: Storage): Replication {
  const { registration, store } = storage
  const { lifetime, member, diskSpace } = o
  const { identity, incarnationId, publisher } = member
  const { nodeId } = identity
  const { fail } = lifetime
  const config = new DynamicConfig(o.config, { nodeId, publisher })
  const coordinating = { config: () => config.current, image: () => publisher.image, fail }
  const groups = new GroupCoordinator(env, coordinating)
  const transactions = new TransactionCoordinator(env, { nodeId, hasLostMajority: member.isHopeless, ...coordinating })
  const shareStates = new ShareCoordinator(env, coordinating)
  const runtimes = [groups.runtime, transactions.runtime, shareStates.runtime]
  const grants = new Grants(env.clock, nodeId)
  const replicas = new Replicas(env, {
    nodeId,
    incarnationId,
    store,
    settingsOf: topic => {
      const layers = configLayers(publisher.image, nodeId, topic)
      const settings = topicConfig(o.config, layers)
      const throttled = {
        leader: topicValue(o.config, layers, 'leader.replication.throttled.replicas'),
        follower: topicValue(o.config, layers, 'follower.replication.throttled.replicas'),
      }
      // Coordinators read their whole logs, and must not depend on the archive.
      const log = isInternalTopic(topic) ? { ...settings, tiering: undefined } : settings
      return { log, minInsyncReplicas: settings.minInsyncReplicas, electsUncleanly: settings.uncleanLeaderElectionEnable, throttled }
    },
    diskSpace,
    budget: grants,
    reportLoss: copy => reportRuined(env, o, copy),
    yieldLeadership: leader => yieldLeadership(env, o, leader),
    roleChanged: replica => runtimes.forEach(runtime => void runtime.roleChanged(replica)),
    leaseEnded: replica => runtimes.forEach(runtime => void runtime.leaseEnded(replica)),
    leaseRenewed: replica => runtimes.forEach(runtime => void runtime.leaseRenewed(replica)),
    world: replicationWorld(o, registration, config),
    follower: followerSettings(o.config),
    throttledRates: {
      leader: () => config.current['leader.replication.throttled.rate'],
      follower: () => config.current['follower.replication.throttled.rate'],
    },
    fail,
  })
  registration.onLeaseRenewed(lease => replicas.leaseRenewed(lease))
  lifetime.owns('replicas', () => replicas.close())
  const progress = new BrokerProgress(env, { ...o, replicas })
  registration.onHeartbeat(progress)
  lifetime.owns('progress', () => void progress.close())
  return { ...storage, config, groups, transactions, shareStates, grants, replicas, progress }
}

/**
 * Reports to the controller that this broker's copy of a partition has lost records.
 * @returns false if the controller does not accept the report, or the node is closing. The next registration repeats it
 */
async function reportRuined(env: Env, { lifetime, member }: BrokerRoleOptions, copy: Omit<RuinedReplica, 'brokerId'>): Promise<boolean> {
  const { identity, controller, publisher } = member
  if (lifetime.closing) return false
  try {
    const { response, offset } = await untilAnswered(env, () => controller.ruinReplica({ brokerId: identity.nodeId, ...copy }))
    await publisher.whenApplied(offset)
    return response.errorCode === NONE
  } catch (error) {
    if (!lifetime.closing && !(error instanceof KafkaError)) lifetime.fail(error as Error)
    return false
  }
}

/** Asks the controller to let another replica lead. @returns false if none can, so that this broker stays the leader */
async function yieldLeadership(
  env: Env,
  { lifetime, member }: BrokerRoleOptions,
  leader: Omit<ClosedLeader, 'brokerId'>,
): Promise<boolean> {
  const { identity, controller } = member
  try {
    const { response } = await untilAnswered(env, () => controller.yieldLeadership({ brokerId: identity.nodeId, ...leader }))
    return response.errorCode === NONE
  } catch (error) {
    if (!lifetime.closing && !(error instanceof KafkaError)) lifetime.fail(error as Error)
    return false
  }
}

function openBroker(
  env: Env,
  { directory, lifetime, member, diskSpace, flushes, listenerKeys, hasSharedThread }: BrokerRoleOptions,
  replication: Replication,
  certificates: NodeCertificates,
): Serving {
  const { identity, publisher, controller, release, others } = member
  const { registration, config, groups, transactions, shareStates, replicas } = replication
  const unsent: UnsentBytes = { bytes: 0, answeredBytes: 0 }
  const watched = isQuick(config.atStart) ? others?.network.peers : undefined
  const broker = new NodeBroker(env, {
    config,
    identity,
    publisher,
    controller,
    supportedFeatures: release.features,
    replicas,
    groups,
    transactions,
    shareStates,
    archive: replication.archive,
    network: others?.network,
    // In a test's own thread, all connections of a killed node end together.
    prober: hasSharedThread ? undefined : watched,
    diskSpace,
    grants: replication.grants,
    certificates,
    directory,
    lifetime,
    epoch: () => registration.brokerEpoch,
    report: async () => ({
      releases: releasesOf({ nodeId: identity.nodeId, image: publisher.image, met: member.met }),
      slowFlushMs: flushes.slowMs,
      diskFailures: replication.progress.diskFailures,
      setAsideBytes: await replication.store.setAsideBytes(),
      certificates: listenerKeys.ends.all,
      diskBudgets: replication.grants.own === undefined ? [] : [await replication.grants.own.report()],
      archives: archiveReports(replication.archive, replicas),
      voters: member.voterWatch?.report() ?? [],
      comparisons: replicas
        .all()
        .flatMap(({ topic, partition, takeover: { comparison } }) =>
          comparison ? { topic, partition, awaitedIds: comparison.awaitedIds } : [],
        ),
    }),
    progress: () => replication.progress.describe(),
    unsentBytes: () => unsent.bytes,
  })
  transactions.serve(broker)
  shareStates.serve(broker)
  publisher.subscribe({ applied: changes => broker.applied(changes) })
  publisher.subscribe(replication.progress)
  watched?.onHungUp(id => broker.departures.hungUp(id))
  watched?.onLost((id, why) => why === 'refused' && broker.departures.ended(id))
  watched?.onLost(() => registration.peerLost())
  watched?.onConnected(id => broker.departures.back(id))
  diskSpace.serve({ floorBytes: () => broker.config['log.dir.free.bytes.min'], spaceFreed: () => replicas.resume() })
  return { ...replication, broker, unsent }
}

async function recover(env: Env, o: BrokerRoleOptions, { replicas }: Serving): Promise<Recovered> {
  const { incarnationId, publisher, others } = o.member
  const memory = others === undefined ? undefined : await DirectoryMemory.open(o.meta, incarnationId)
  // The logs may have records of another history of the metadata, which no other broker has yet.
  const judged = await replicas.keepingMovedLogs(async () => {
    const found = await replicas.openAll(publisher.image)
    return memory === undefined ? { verdicts: found } : judgeLogs(env, { ...o, replicas, memory }, found)
  })
  others?.network.onRequest(RPC_FETCH, (payload, from) => replicas.handleFollowerFetch(payload, from))
  others?.network.onNotice(RPC_ACK, (payload, from) => replicas.handleAcks(payload, from))
  return { memory, ...judged }
}

async function listen(env: Env, o: BrokerRoleOptions, serving: Serving): Promise<Listening> {
  const { config, lifetime, member, listeners, listenerKeys: keys, intercept, hasSharedThread } = o
  const { broker, replicas, groups, transactions, shareStates, unsent } = serving
  const authorizer = openAuthorizer(env, { config, publisher: member.publisher })
  const logins = await openLogins(env, o)
  const quotas = openQuotas(member.publisher)
  const allowsUnstable = config['unstable.api.versions.enable']
  const dispatcher = new Dispatcher(broker, { fail: lifetime.fail, intercept, authorizer, quotas, logins, allowsUnstable })
  const gate = new StartupGate(env, request => dispatcher.receive(request))
  const idleTimeoutMs = config['connections.max.idle.ms']
  const server = await Server.open(env, {
    listeners: listeners.map(each => ({ ...each, tls: keys.of(each), userOf: certificateUsers(config, each) })),
    maxRequestBytes: config['socket.request.max.bytes'],
    minRequestBytes: LEAST_HEADER_BYTES,
    maxBytesBeforeLogin: name => (logins.has(name) ? config['sasl.server.max.receive.size'] : undefined),
    limits: clientLimits({ config: () => broker.config, listeners, maxFiles: env.net.maxFiles }),
    mayConnect: address => quotas.isEmpty || quotas.mayConnect(fullHost(address), env.clock.now()),
    ...(config['queued.max.request.bytes'] === -1 ? {} : { maxQueuedBytes: queuedBytes(env, config['queued.max.request.bytes']) }),
    ...(idleTimeoutMs === -1 ? {} : { idleTimeoutMs }),
    hasSharedThread,
    unsent,
    mayOverlap,
    givesWay,
    isHeavy,
    onRequest: request => gate.receive(request),
  })
  serving.progress.onDeposed(reason => server.dropWaiting(reason))
  keys.watch((name, changed) => server.changeKeys(name, changed))
  lifetime.owns('server', () => {
    keys.close()
    replicas.releaseFetches()
    groups.runtime.close()
    transactions.runtime.close()
    broker.shares?.close()
    shareStates.runtime.close()
    broker.departures.close()
    return server.close({ graceMs: lifetime.failure === undefined ? TIME.requestsAtEnd.size : 0 })
  })
  return { gate, server }
}

/** Settles when the directory is measured. That must be before the registration, with which followers begin to copy records. */
function keepBudget(settings: BudgetSettings, { broker, store, grants }: Serving, lifetime: Lifetime): Promise<void> {
  const budget = new DiskBudget(broker, { settings, store, fail: lifetime.fail })
  grants.own = budget
  lifetime.owns('disk budget', () => budget.close())
  return budget.start()
}

/** Settles with the broker epoch when the controller lets this broker serve, and its partitions are led or followed as the image says. */
async function register(
  { config, lifetime, member, listeners }: BrokerRoleOptions,
  { registration, broker, replicas, archive }: Serving,
  { memory, verdicts, registered }: Recovered,
  { server }: Listening,
): Promise<number> {
  const { identity, incarnationId, release, quorum } = member
  lifetime.owns('registration', async () => {
    const handsOver = lifetime.failure === undefined && config['controlled.shutdown.enable']
    try {
      if (handsOver) replicas.beginShutdown()
      // This write fails on a full disk. Then no leadership is handed over: the next start would take the directory for an old copy.
      if (handsOver && registration.brokerEpoch !== -1) await memory?.stopping()
      if (handsOver) await registration.shutDown(() => member.isHopeless())
    } finally {
      registration.close()
      quorum.resign()
      broker.stopParking()
    }
  })
  await memory?.registering()
  const brokerEpoch = await registration.register({
    clusterId: identity.clusterId,
    incarnationId,
    directoryId: identity.directoryId,
    previousBrokerEpoch: identity.previousBrokerEpoch,
    rack: config['broker.rack'],
    listeners: advertised(listeners, server),
    features: [...release.features, RELEASE_FEATURE, ...featuresOf(archive)],
    internalListener: member.internalListener,
    partitions: verdicts,
    settings: ownReplicationSettings(config),
  })
  if (registered !== undefined) await registered()
  await memory?.registered()
  await registration.serve()
  await replicas.allSettled()
  return brokerEpoch
}

/** Starts the background tasks, and answers the requests that have waited. */
function serve(env: Env, { config, lifetime, diskSpace }: BrokerRoleOptions, { broker, replicas }: Serving, { gate }: Listening): void {
  const intervalMs = config['log.retention.check.interval.ms']
  const retention = new RetentionTask(broker, intervalMs)
  const producerExpiry = expireProducers(broker)
  lifetime.owns('expiry of producers', async () => producerExpiry.close())
  lifetime.owns('retention', () => retention.close())
  const compaction = new CompactionTask(env, { config: () => broker.config, replicas: () => replicas.all(), fail: lifetime.fail })
  lifetime.owns('compaction', () => compaction.close())
  broker.grants.own?.useCleaner(compaction)
  lifetime.owns('disk space', () => diskSpace.close())
  diskSpace.start()
  gate.open()
}

function watchRemoteRecords(env: Env, o: BrokerRoleOptions, { broker, archive, registration }: Serving): void {
  if (o.member.others === undefined || (archive?.remote === undefined && tieredTopicsOf(broker.image).length === 0)) return
  const task = new YieldLeadershipTask(broker, {
    archive,
    yieldLeadership: leader => yieldLeadership(env, o, { ...leader, brokerEpoch: registration.brokerEpoch }),
  })
  o.lifetime.owns('watch of remote records', () => void task.close())
}

function advertised(listeners: readonly ListenerConfig[], server: Server): BrokerListener[] {
  return listeners.map(({ name, securityProtocol, advertisedHost, advertisedPort }, i) => ({
    name,
    host: advertisedHost,
    port: advertisedPort === 0 ? server.listeners[i]!.port : advertisedPort,
    securityProtocol,
  }))
}

/** A configured value is used as it is. The default shrinks with the memory limit of the process. */
function queuedBytes(env: Env, configured: number): number {
  return configured === MEMORY.requests.size ? memoryFor(env, 'requests') : configured
}

/** The quotas of a node follow the metadata log. */
function openQuotas(publisher: MetadataPublisher): ClientQuotas {
  const quotas = new ClientQuotas()
  for (const { entity, values } of publisher.image.clientQuotas.values()) for (const [key, value] of values) quotas.set(entity, key, value)
  publisher.subscribe({
    applied(changes) {
      for (const change of changes)
        if (change.type === 'clientQuotaChanged') quotas.set(change.entity, change.key, change.value ?? undefined)
    },
  })
  return quotas
}
