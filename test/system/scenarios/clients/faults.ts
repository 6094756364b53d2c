// The faults of the matrix. Each resolves when it is healed.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from '../../../harness/cluster.ts'
import {
  cutFromNodes,
  cutLinkTo,
  type Fault,
  failReads,
  fullDisk,
  hangDisk,
  inject,
  kill,
  pause,
  shutDown,
} from '../../../harness/faults.ts'
import type { Roles } from './roles.ts'
import type { Workload } from './workload.ts'

export interface MatrixFault {
  /** For the manual. */
  readonly title: string
  /** Missing: the fault is one of requests (late-requests.ts). Throws if the fault has missed the clients. */
  inject?(cluster: Cluster, roles: Roles, workloads: readonly Workload[]): Promise<void>
  readonly hasSmallDisks?: true
  /** True if the first records must not be in the brokers' memory. */
  readonly needsOldRecords?: true
}

const victim = (_: Cluster, roles: Roles) => [roles.victim]
/** The victim goes on as a leader that cannot commit. */
const others = (cluster: Cluster, roles: Roles) => cluster.ids.filter(id => id !== roles.victim)

const TIMED = [
  ['kill', 'killed', kill, victim],
  ['pause', 'paused', pause, victim],
  ['cut', 'cut off', cutFromNodes, victim],
  ['disk', 'disk hangs', hangDisk, victim],
  ['kill-two', 'two killed', kill, others],
  ['pause-two', 'two paused', pause, others],
] as const

export type FaultName =
  | `${(typeof TIMED)[number][0]}-${3 | 40}`
  | `${'shut-down' | 'full-disk' | 'failed-reads' | 'cut-link'}-40`
  | 'rolling-restart'
  | 'late-requests'

export const FAULTS = Object.fromEntries<MatrixFault>([
  ...TIMED.flatMap(([name, title, fault, nodesOf]) =>
    [3, 40].map((seconds): [string, MatrixFault] => [
      `${name}-${seconds}`,
      {
        title: `${title} ${seconds} s`,
        inject: (cluster, roles) => hit(cluster, roles, { fault, nodes: nodesOf(cluster, roles), seconds }),
      },
    ]),
  ),
  ['shut-down-40', { title: 'shut down 40 s', inject: shutDownVictim }],
  ['full-disk-40', { title: 'disk full 40 s', inject: (cluster, roles) => hinder(cluster, roles, fullDisk), hasSmallDisks: true }],
  ['failed-reads-40', { title: 'reads fail 40 s', inject: failOldReads, needsOldRecords: true }],
  ['cut-link-40', { title: 'one link cut 40 s', inject: (cluster, roles) => hinder(cluster, roles, cutLinkTo(roles.bystander)) }],
  ['rolling-restart', { title: 'rolling restart', inject: restartInTurn }],
  ['late-requests', { title: 'late requests' }],
]) as Record<FaultName, MatrixFault>

async function hit(cluster: Cluster, { faulty }: Roles, o: { fault: Fault; nodes: readonly number[]; seconds: number }): Promise<void> {
  for (const id of o.nodes) faulty.add(id)
  const heals = await Promise.all(o.nodes.map(id => o.fault(cluster, id)))
  await sleep(o.seconds * 1000)
  await Promise.all(heals.map(heal => heal()))
  faulty.clear()
}

/** The victim keeps responding, and may stay in sync. So it does not count as faulty, and the clients' time runs from the start. */
function hinder(cluster: Cluster, { victim: node }: Roles, fault: Fault): Promise<void> {
  return inject(cluster, fault, { node, forMs: 40_000 })
}

/** Consumers that have caught up are served from memory, and would not meet the fault. */
function failOldReads(cluster: Cluster, roles: Roles, workloads: readonly Workload[]): Promise<void> {
  return hinder(cluster, roles, async (_, id) => {
    const heal = await failReads(cluster, id)
    for (const workload of workloads) workload.readAgain()
    return async () => {
      if (hasStoppedAtTruncation(cluster.log(id))) {
        await heal()
        await cluster.kill(id)
        return cluster.start(id)
      }
      // Apache Kafka keeps its leader. Ottla's would have moved at the first read from the disk.
      assert(cluster.options.kafka !== undefined || (await roles.misplaced()).length > 0, 'no leader has moved while reads failed')
      await heal()
    }
  })
}

/** A former leader may have records that were never committed. By the manual, it stops if it cannot read the log that it must truncate. */
export function hasStoppedAtTruncation(log: string): boolean {
  const folder = /"event":"stopped on failure","cause":"EnvError: read \S*\/logs\/([^/]+)\//.exec(log)?.[1]
  const truncations = log.matchAll(/"event":"cut a log to follow its leader".*"topic":"([^"]+)","partition":(\d+)/g)
  return truncations.some(([, topic, partition]) => `${topic}-${partition}` === folder)
}

function shutDownVictim(cluster: Cluster, roles: Roles): Promise<void> {
  return hit(cluster, roles, { fault: shutDown, nodes: [roles.victim], seconds: 40 })
}

async function restartInTurn(cluster: Cluster, roles: Roles): Promise<void> {
  for (const id of cluster.ids) {
    await hit(cluster, roles, { fault: shutDown, nodes: [id], seconds: 0 })
    await cluster.untilInSync()
  }
}
