// Faults that follow each other without waiting for the cluster to recover, drawn from a seed: five nodes on the loopback interface, and
// idempotent producers of librdkafka with small batches, so that several are in flight. These are the moments in which librdkafka raises
// its epoch or takes batches for acknowledged. The seed decides on the faults and their times; the processes run as the machine lets them.
import { SeededRandom } from '../../../src/env/virtual/random.ts'
import { type ChaosReport, pause, type Trial, underLoad } from './trial.ts'
import { poll, preferLeaders, producerEpochs, type View } from './view.ts'

export interface StormOptions {
  readonly seed: number
  readonly seconds: number
  /** Number of further nodes that are only controllers. 0: the brokers vote. */
  readonly controllers: number
  /** The nodes listen on the 20 ports after this one. */
  readonly port: number
  /** Additional settings for all nodes. */
  readonly settings: readonly string[]
  readonly packages: string
}

export interface StormReport extends ChaosReport {
  /** Number of faults by kind. */
  readonly faults: ReadonlyMap<string, number>
}

interface StormStep {
  readonly trial: Trial
  readonly random: SeededRandom
  /** The latest state that a node has reported. */
  readonly view: View
}

const NODES = 5
const PARTITIONS = 6
const PACE_MS = 30
const EPOCH_TRIES = 20

const FAULTS = {
  kill: async ({ trial, random }: StormStep) => killAndStart(trial, random.pick(trial.nodes.ids), random.integerBetween(500, 2500)),
  pause: async ({ trial, random }: StormStep) => pauseAll(trial, [random.pick(trial.nodes.ids)], random),
  /** The leases of all other nodes end for a moment. */
  'controller paused': async ({ trial, random, view }: StormStep) => pauseAll(trial, [view.controller], random),
  'two followers paused': async ({ trial, random, view }: StormStep) => {
    const { leader, replicas } = random.pick(view.partitions)
    await pauseAll(trial, replicas.filter(id => id !== leader).slice(0, 2), random)
  },
  /** The second replica stands still before the first is in sync again. */
  'kill, then pause': async ({ trial, random, view }: StormStep) => {
    const { replicas } = random.pick(view.partitions)
    const first = random.integer(replicas.length)
    await killAndStart(trial, replicas[first]!, random.integerBetween(500, 2500))
    await pause(random.integerBetween(300, 1500))
    await pauseAll(trial, [replicas[(first + 1) % replicas.length]!], random)
  },
} as const

export async function runStorm({ seed, seconds, port, ...o }: StormOptions): Promise<StormReport> {
  const load = (['librdkafka-500', 'librdkafka-single'] as const).map(writer => ({
    writer,
    partitions: PARTITIONS,
    paceMs: PACE_MS,
  }))
  const random = new SeededRandom(seed, 'storm')
  const faults = new Map<string, number>()
  const raised: string[] = []
  const options = { ...o, nodes: NODES, spareNodes: 0, load, kafka: undefined, jars: '', loopbackPort: port }
  const report = await underLoad(options, async trial => {
    let view = await trial.whole()
    await trial.acksSince(Date.now(), 'before the first fault')
    for (const until = performance.now() + seconds * 1000; performance.now() < until; ) {
      const [kind, strike] = random.pick(Object.entries(FAULTS))
      faults.set(kind, (faults.get(kind) ?? 0) + 1)
      await strike({ trial, random, view })
      await pause(random.integerBetween(1000, 4000))
      const address = trial.nodes.address(random.pick(trial.nodes.brokerIds))
      // Partitions come back to a node with which the producers are still connected.
      if (random.chance(0.5)) await preferLeaders(address)
      view = await newerView(trial, address, view)
    }
    await trial.acksSince(Date.now(), 'after the last fault')
    for (const topic of trial.topics) {
      const epoch = await epochOf(trial, topic)
      if (epoch > 0) raised.push(`the writer of ${topic} has raised its epoch to ${epoch}: a broker has reported a gap to it`)
    }
  })
  return { ...report, failures: [...report.failures, ...raised], faults }
}

/** Records are doubled only with a new epoch, but not with each. So a new epoch shows the fault much sooner. */
async function epochOf(trial: Trial, topic: string): Promise<number> {
  for (let tries = 0; tries < EPOCH_TRIES; tries++) {
    const partition = (await trial.whole()).partitions.find(each => each.topic === topic)!
    const epochs = await producerEpochs(trial.nodes.address(partition.leader), partition).catch(() => [])
    if (epochs.length > 0) return Math.max(...epochs)
    await pause(500)
  }
  throw new Error(`no leader of ${topic} names its producers; ${trial.lastWords()}`)
}

async function killAndStart({ nodes }: Trial, id: number, downMs: number): Promise<void> {
  await nodes.end(id, 'SIGKILL')
  await pause(downMs)
  nodes.start(id)
}

/** The nodes stop together, and go on one after the other. */
async function pauseAll({ nodes }: Trial, ids: readonly number[], random: SeededRandom): Promise<void> {
  for (const id of ids) nodes.signal(id, 'SIGSTOP')
  await pause(random.integerBetween(1000, 4000))
  for (const id of ids) {
    await pause(random.integer(1000))
    nodes.signal(id, 'SIGCONT')
  }
}

/** Keeps the old view if the node does not answer, or knows no controller. */
async function newerView(trial: Trial, address: string, old: View): Promise<View> {
  const view = await poll(address, trial.topics).catch(() => old)
  return view.controller > 0 && view.partitions.length > 0 ? view : old
}
