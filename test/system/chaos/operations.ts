// Operations on a cluster under load, with the usual commands: all partitions are moved, a node is removed,
// a new one is added, a disk is replaced, and every node is restarted. After each operation the cluster must report that all is well.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterStatus } from '../../../src/products/operations/state/status.ts'
import { CLI } from '../../harness/broker.ts'
import { run } from '../../harness/process.ts'
import { type ChaosReport, type Part, pause, type Trial, type TrialOptions, underLoad } from './trial.ts'
import type { WriterName } from './writers/start-writer.ts'

export interface OperationsOptions extends Pick<TrialOptions, 'settings' | 'packages' | 'jars'> {
  readonly writers: readonly WriterName[]
  readonly onStep: (report: StepReport) => void
}

export interface StepReport {
  readonly step: string
  /** Time until everything was in sync and no move was running. */
  readonly tookMs: number
  /** For each writer, the longest time in which one of its partitions had no acknowledgement. */
  readonly gaps: ReadonlyMap<WriterName, number>
}

const NODES = 5
const LEAVES = 5
const COMES = 6
const GETS_A_DISK = 2
const PARTITIONS = 100
const FEW = 10
const COMMAND_MS = 300_000
const IN_ORDER_MS = 180_000
const POLL_MS = 250

const STEPS: readonly (readonly [step: string, take: (operator: Operator) => Promise<void>])[] = [
  ['every partition moves', moveEverything],
  ['a node is drained, stopped and removed', retireNode],
  ['a new node gets its share of the partitions', addNode],
  ['a node gets an empty disk', replaceDisk],
  ['every node is restarted', restartAll],
]

export function runOperations({ writers, onStep, ...o }: OperationsOptions): Promise<ChaosReport> {
  return underLoad({ ...o, kafka: undefined, nodes: NODES, controllers: 0, spareNodes: 1, load: share(writers) }, async trial => {
    const operator = new Operator(trial)
    await operator.seesOrder()
    for (const [step, take] of STEPS) {
      await trial.acksSince(Date.now(), `before: ${step}`)
      const startedAt = Date.now()
      await take(operator)
      const { quorum } = await operator.seesOrder()
      const tookMs = Date.now() - startedAt
      if (quorum?.voters.join() !== trial.nodes.ids.join())
        throw new Error(`after: ${step}: ${quorum?.voters} vote, and not ${trial.nodes.ids}`)
      await trial.acksSince(Date.now(), `after: ${step}`)
      onStep({ step, tookMs, gaps: trial.gapsSince(startedAt) })
    }
  })
}

/** The first writer gets most partitions. The others get a few with as many records in total. */
function share(writers: readonly WriterName[]): Part[] {
  const most = PARTITIONS - FEW * (writers.length - 1)
  return writers.map((writer, i) => (i === 0 ? { writer, partitions: most, paceMs: 100 } : { writer, partitions: FEW, paceMs: 20 }))
}

/** Moves each replica two brokers further, so that no partition stays where it was and each broker has as many replicas as before. */
async function moveEverything(operator: Operator): Promise<void> {
  const { ids } = operator.trial.nodes
  const { partitions } = await operator.trial.whole()
  const plan = partitions.map(({ topic, partition, replicas }) => ({
    topic,
    partition,
    replicas: replicas.map(id => ids[(ids.indexOf(id) + 2) % ids.length]!),
  }))
  const file = join(operator.trial.folder, 'plan.json')
  writeFileSync(file, JSON.stringify({ version: 1, partitions: plan }))
  await operator.ottla('partition', 'reassign', '--file', file, '--execute')
}

async function retireNode(operator: Operator): Promise<void> {
  await operator.ottla('node', 'drain', String(LEAVES), '--execute')
  await operator.ottla('quorum', 'remove', String(LEAVES), '--execute')
  await operator.trial.nodes.end(LEAVES, 'SIGTERM')
  await operator.ottla('node', 'remove', String(LEAVES))
  operator.trial.nodes.forget(LEAVES)
}

async function addNode(operator: Operator): Promise<void> {
  operator.trial.nodes.join(COMES)
  await operator.seesOrder()
  await operator.ottla('quorum', 'add', String(COMES), '--execute')
  const topics = operator.trial.topics.flatMap(topic => ['--topic', topic])
  await operator.ottla('partition', 'reassign', ...topics, '--brokers', operator.trial.nodes.ids.join(), '--execute')
}

/** The vote belongs to the old disk. It is removed there and given to the new disk. */
async function replaceDisk(operator: Operator): Promise<void> {
  await operator.trial.nodes.end(GETS_A_DISK, 'SIGTERM')
  operator.trial.nodes.emptyDisk(GETS_A_DISK)
  operator.trial.nodes.start(GETS_A_DISK)
  await operator.seesOrder()
  await operator.ottla('quorum', 'remove', String(GETS_A_DISK), '--execute')
  await operator.ottla('quorum', 'add', String(GETS_A_DISK), '--execute')
}

async function restartAll(operator: Operator): Promise<void> {
  for (const id of operator.trial.nodes.ids) {
    await operator.trial.nodes.end(id, 'SIGTERM')
    operator.trial.nodes.start(id)
    await operator.seesOrder()
  }
}

/** Runs the commands and checks the state of the cluster. */
class Operator {
  readonly trial: Trial

  constructor(trial: Trial) {
    this.trial = trial
  }

  /** @throws Error if the command is refused or fails */
  async ottla(...words: string[]): Promise<string> {
    const args = [CLI, ...words, '--bootstrap-server', this.trial.addresses().join()]
    const { stdout } = await run(process.execPath, args, { timeoutMs: COMMAND_MS }).catch((cause: Error) => {
      throw new Error(`ottla ${words.join(' ')}: ${cause.message}; ${this.trial.lastWords()}`, { cause })
    })
    return stdout.toString()
  }

  /** Resolves when all nodes are up, all replicas are in sync, and no partition is being moved. */
  async seesOrder(): Promise<ClusterStatus> {
    const deadline = performance.now() + IN_ORDER_MS
    for (;;) {
      // A status request may fail for a moment; the next one follows.
      const seen = await this.#poll().catch((error: Error) => error.message)
      if (typeof seen !== 'string') return seen
      if (performance.now() > deadline) throw new Error(`not in order within ${IN_ORDER_MS} ms: ${seen}; ${this.trial.lastWords()}`)
      await pause(POLL_MS)
    }
  }

  /** @returns the status, or a description of what is wrong */
  async #poll(): Promise<ClusterStatus | string> {
    const status: ClusterStatus = JSON.parse(await this.ottla('cluster', 'status', '--json'))
    const moving = await this.ottla('partition', 'reassign', '--verify', '--json')
    return whatIsWrong(status, this.trial.nodes.ids) ?? (moving === '' ? status : `on the move are ${moving}`)
  }
}

function whatIsWrong({ nodes, underReplicated, leaderless }: ClusterStatus, ids: readonly number[]): string | undefined {
  const up = nodes.filter(({ state }) => state === 'up').map(({ id }) => id)
  if (up.join() !== ids.join()) return `up are ${up}`
  if (underReplicated.length + leaderless.length > 0) return `not in sync are ${underReplicated}, without a leader ${leaderless}`
  return undefined
}
