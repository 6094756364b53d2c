// One run of `ottla chaos run` without a command: puts a load on a cluster, causes faults one after another,
// and checks everything that the clients did and read.
import { type Env, sleep, within } from '../../../env/env.ts'
import { listed } from '../../operations/state/words.ts'
import { undoOf } from '../../testing/faults/table.ts'
import { checkHistory } from '../judge/check-history.ts'
import { type LoggedLead, leadsOf, longestGap, longestStallOf, longestStallWithMajority, type RunRecord, type Struck } from './record.ts'
import { rolesOf } from './roles.ts'
import { roundMs, type ScheduledFault } from './schedule.ts'
import type { Traces } from './traces.ts'
import { TransactionWorkload } from './transactions.ts'
import { untestedOf } from './untested.ts'
import { type Blow, blowOf, type RunFault, victimsOf } from './victims.ts'
import { type Clients, PARTITIONS, Workload } from './workload.ts'

const EXTRA_MS = 20_000
const POLL_MS = 200
/** A fault that ends late, as on a busy machine, delays the next one, so that at least this time is between them. */
const LEAST_REST_MS = 1500
/** The longest wait of a rolling restart for a broker to be in sync. A demoted broker stays out for longer. */
const IN_SYNC_MS = 20_000

type Caused = Omit<Struck, 'stalledMs' | 'longestStall' | 'roles'>

export interface RunPlan extends Pick<RunRecord, 'command' | 'nodes' | 'controller' | 'durationMs'> {
  readonly schedule: readonly ScheduledFault[]
  /** The faults that the user has named. The run is undecided if one of them does not happen. */
  readonly named: readonly RunFault[]
  /** `--max-wait` */
  readonly maxWaitMs: number | undefined
  readonly hasTransactions: boolean
  /** Undefined for a cluster that the run cannot break. The schedule is empty then. */
  readonly cluster: BreakableCluster | undefined
  /** The load ends early when this promise settles. */
  readonly interrupted: Promise<unknown>
  readonly onProgress: (words: string) => void
}

export interface BreakableCluster {
  do(action: Blow | 'start' | 'resume' | 'heal', node: number): Promise<void>
  readonly leads: readonly LoggedLead[]
}

export class ClusterRun {
  readonly #env: Pick<Env, 'clock' | 'random'>
  readonly #kafka: Clients
  readonly #plan: RunPlan
  readonly #workload: Workload | TransactionWorkload

  constructor(env: Pick<Env, 'clock' | 'random'>, kafka: Clients, plan: RunPlan) {
    this.#env = env
    this.#kafka = kafka
    this.#plan = plan
    this.#workload = plan.hasTransactions ? new TransactionWorkload(env, kafka) : new Workload(env.clock, kafka)
  }

  /** The topic of the load. */
  get topic(): string {
    return this.#workload.topic
  }

  get traces(): Traces {
    return this.#workload.traces
  }

  async play(): Promise<RunRecord> {
    const { clock } = this.#env
    const { durationMs, schedule, interrupted, onProgress } = this.#plan
    await this.#workload.start()
    // The first writes wait for connections and producer ids. That is no wait of a failover.
    await this.#waitForWrites([], clock.wallTime())
    const startedAt = clock.wallTime()
    const struck: Caused[] = []
    for (const fault of schedule) {
      // On a slow machine, restarts take longer than planned. Then only the kinds that are missing lengthen the run.
      if (clock.wallTime() > startedAt + durationMs && struck.some(each => each.fault === fault.fault)) continue
      const atMs = Math.max(fault.atMs, (struck.at(-1)?.overMs ?? -LEAST_REST_MS) + LEAST_REST_MS)
      await sleep(clock, Math.max(0, startedAt + atMs - clock.wallTime()))
      struck.push(...(await this.#strike(fault, startedAt)))
    }
    await within(clock, Math.max(0, startedAt + durationMs - clock.wallTime()), interrupted)
    await this.#waitForWrites(struck, startedAt)
    const endMs = clock.wallTime() - startedAt
    onProgress('reading all records')
    await this.#workload.finish()
    return this.#recordOf(struck, { startedAt, endMs })
  }

  /** Lets the load go on for a while, until each partition has acknowledged a write since the last fault. */
  async #waitForWrites(struck: readonly Pick<Struck, 'overMs'>[], startedAt: number): Promise<void> {
    const { clock } = this.#env
    let isInterrupted = false
    void this.#plan.interrupted.then(() => (isInterrupted = true))
    const untilMs = clock.now() + EXTRA_MS
    while (!isInterrupted && clock.now() < untilMs && this.#untested(struck, startedAt, false) !== undefined) await sleep(clock, POLL_MS)
  }

  #untested(struck: readonly Pick<Struck, 'overMs'>[], startedAt: number, needsFault: boolean): string | undefined {
    const lastFaultAtMs = struck.length === 0 ? undefined : startedAt + struck.at(-1)!.overMs
    return untestedOf(this.#workload.recorder.events, { lastFaultAtMs, needsFault, isSteady: !this.#plan.hasTransactions })
  }

  /** Says which of the named faults have not happened, as a clause. */
  #missed(struck: readonly Caused[]): string | undefined {
    const { named, nodes } = this.#plan
    const missed = [...new Set(named)].filter(fault => !struck.some(each => each.fault === fault))
    const advice = `a --duration of ${Math.ceil(roundMs(named, nodes) / 1000)} s has room for all named faults`
    return missed.length === 0 ? undefined : `the run was too short for ${missed.join(', ')}; ${advice}`
  }

  async #strike(planned: ScheduledFault, startedAt: number): Promise<Caused[]> {
    const { clock } = this.#env
    const { cluster, nodes: brokerCount, onProgress } = this.#plan
    const { fault, lastsMs } = planned
    const blow = blowOf(fault)
    const leads = leadsOf(cluster!.leads, { topic: this.topic, startedAt })
    const caused: Caused[] = []
    for (const nodes of victimsOf(fault, { node: planned.node, brokerCount, leads })) {
      onProgress(`${fault} node ${listed(nodes)}`)
      const fromMs = clock.wallTime() - startedAt
      await Promise.all(nodes.map(node => cluster!.do(blow, node)))
      if (fault !== 'rolling-restart') await sleep(clock, lastsMs)
      await Promise.all(nodes.map(node => cluster!.do(undoOf(blow), node)))
      caused.push({ ...planned, node: nodes[0]!, nodes, fromMs, overMs: clock.wallTime() - startedAt })
      if (fault === 'rolling-restart') await this.#waitUntilInSync(nodes[0]!)
    }
    return caused
  }

  /** An operator waits for this before the next broker stops. */
  async #waitUntilInSync(node: number): Promise<void> {
    const { clock } = this.#env
    const admin = this.#kafka.admin()
    for (const untilMs = clock.now() + IN_SYNC_MS; clock.now() < untilMs;) {
      await sleep(clock, POLL_MS)
      const partitions = (await admin.describeTopics(null)).flatMap(topic => topic.partitions)
      if (partitions.every(({ replicas, isr }) => isr.includes(node) || !replicas.includes(node))) return
    }
  }

  #acksByPartition(startedAt: number): number[][] {
    const acks = Array.from({ length: PARTITIONS }, (): number[] => [])
    const acksById = new Map<string, number[]>()
    for (const event of this.#workload.recorder.events) {
      if (event.type === 'sent' && event.topic === this.topic) acksById.set(event.id, acks[event.partition]!)
      else if (event.type === 'acked') acksById.get(event.id)?.push(event.timeMs! - startedAt)
    }
    return acks
  }

  #recordOf(struck: readonly Caused[], { startedAt, endMs }: { readonly startedAt: number; readonly endMs: number }): RunRecord {
    const { command, nodes, controller, durationMs, hasTransactions, cluster, maxWaitMs } = this.#plan
    const { events } = this.#workload.recorder
    const acks = events.flatMap(({ type, timeMs }) => (type === 'acked' ? [timeMs! - startedAt] : []))
    const byPartition = this.#acksByPartition(startedAt)
    const anomalies = checkHistory(events, { readersFinish: true, groupsGoForward: !hasTransactions, hasGaps: () => hasTransactions })
    const leads = leadsOf(cluster?.leads ?? [], { topic: this.topic, startedAt })
    // A separate controller is the only voter.
    const breaks = struck.filter(({ fault, node }) => fault === 'kill-majority' || node === controller)
    const wait = longestStallWithMajority(byPartition, breaks, endMs)
    const waitedTooLong = maxWaitMs !== undefined && wait.lastsMs > maxWaitMs ? { ...wait, limitMs: maxWaitMs } : undefined
    const hasFailed = anomalies.length > 0 || waitedTooLong !== undefined
    return {
      undecided: hasFailed ? undefined : (this.#missed(struck) ?? this.#untested(struck, startedAt, cluster !== undefined)),
      waitedTooLong,
      longestWait: longestStallOf(byPartition, { fromMs: 0, toMs: endMs, endMs }),
      command,
      nodes,
      controller,
      durationMs,
      sent: events.filter(({ type }) => type === 'sent').length,
      acks,
      faults: struck.map((fault, i) => ({
        ...fault,
        roles: rolesOf(fault, leads, struck[i + 1]?.fromMs ?? endMs),
        stalledMs: longestGap(acks, fault.fromMs, struck[i + 1]?.fromMs ?? Math.max(durationMs, fault.overMs)),
        longestStall: longestStallOf(byPartition, { ...fault, toMs: struck[i + 1]?.fromMs ?? endMs, endMs }),
      })),
      leads,
      anomalies: anomalies.map(anomaly => (anomaly.timeMs === undefined ? anomaly : { ...anomaly, timeMs: anomaly.timeMs - startedAt })),
    }
  }
}
