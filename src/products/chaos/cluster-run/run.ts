// One run of `ottla chaos run` without a command: puts a load on a cluster, causes faults one after another,
// and checks everything that the clients did and read.
import { type Env, sleep, within } from '../../../env/env.ts'
import type { Fault } from '../../testing/faults/table.ts'
import { checkHistory } from '../judge/check-history.ts'
import { type LoggedLead, leaderFrom, leadsOf, longestGap, longestStallOf, type RunRecord, type Struck } from './record.ts'
import { aimsAtLeader, type ScheduledFault } from './schedule.ts'
import type { Traces } from './traces.ts'
import { TransactionWorkload } from './transactions.ts'
import { untestedOf } from './untested.ts'
import { type Clients, PARTITIONS, Workload } from './workload.ts'

const EXTRA_MS = 20_000
const POLL_MS = 200

type Caused = Omit<Struck, 'stalledMs' | 'longestStall'>

export interface RunPlan extends Pick<RunRecord, 'command' | 'nodes' | 'controller' | 'durationMs'> {
  readonly schedule: readonly ScheduledFault[]
  readonly hasTransactions: boolean
  /** Undefined for a cluster that the run cannot break. The schedule is empty then. */
  readonly cluster: BreakableCluster | undefined
  /** The load ends early when this promise settles. */
  readonly interrupted: Promise<unknown>
  readonly onProgress: (words: string) => void
}

export interface BreakableCluster {
  do(action: Fault | 'start' | 'resume' | 'heal', node: number): Promise<void>
  readonly leads: readonly LoggedLead[]
}

export class ClusterRun {
  readonly #env: Pick<Env, 'clock' | 'random'>
  readonly #plan: RunPlan
  readonly #workload: Workload | TransactionWorkload

  constructor(env: Pick<Env, 'clock' | 'random'>, kafka: Clients, plan: RunPlan) {
    this.#env = env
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
    const startedAt = clock.wallTime()
    const struck: Caused[] = []
    for (const fault of schedule) struck.push(await this.#strike(fault, startedAt))
    await within(clock, Math.max(0, startedAt + durationMs - clock.wallTime()), interrupted)
    await this.#waitForWrites(struck, startedAt)
    const endMs = clock.wallTime() - startedAt
    onProgress('reading all records')
    await this.#workload.finish()
    return this.#recordOf(struck, { startedAt, endMs })
  }

  /** A short run, or one whose last fault is at its end, may have no acknowledged write yet. The load goes on for a while then. */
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

  async #strike(planned: ScheduledFault, startedAt: number): Promise<Caused> {
    const { clock } = this.#env
    const { cluster, onProgress } = this.#plan
    const { fault, atMs, lastsMs } = planned
    await sleep(clock, Math.max(0, startedAt + atMs - clock.wallTime()))
    const node = aimsAtLeader(fault) ? leaderFrom(planned.node, leadsOf(cluster!.leads, { topic: this.topic, startedAt })) : planned.node
    onProgress(`${fault} node ${node}`)
    const fromMs = clock.wallTime() - startedAt
    await cluster!.do(fault, node)
    await sleep(clock, lastsMs)
    await cluster!.do(fault === 'kill' ? 'start' : fault === 'pause' ? 'resume' : 'heal', node)
    return { ...planned, node, fromMs, overMs: clock.wallTime() - startedAt }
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
    const { command, nodes, controller, durationMs, hasTransactions, cluster } = this.#plan
    const { events } = this.#workload.recorder
    const acks = events.flatMap(({ type, timeMs }) => (type === 'acked' ? [timeMs! - startedAt] : []))
    const byPartition = this.#acksByPartition(startedAt)
    const anomalies = checkHistory(events, { readersFinish: true, groupsGoForward: !hasTransactions, hasGaps: () => hasTransactions })
    return {
      undecided: anomalies.length > 0 ? undefined : this.#untested(struck, startedAt, cluster !== undefined),
      command,
      nodes,
      controller,
      durationMs,
      sent: events.filter(({ type }) => type === 'sent').length,
      acks,
      faults: struck.map((fault, i) => ({
        ...fault,
        stalledMs: longestGap(acks, fault.fromMs, struck[i + 1]?.fromMs ?? Math.max(durationMs, fault.overMs)),
        longestStall: longestStallOf(byPartition, { fromMs: fault.fromMs, toMs: struck[i + 1]?.fromMs ?? endMs, endMs }),
      })),
      leads: leadsOf(cluster?.leads ?? [], { topic: this.topic, startedAt }),
      anomalies: anomalies.map(anomaly => (anomaly.timeMs === undefined ? anomaly : { ...anomaly, timeMs: anomaly.timeMs - startedAt })),
    }
  }
}
