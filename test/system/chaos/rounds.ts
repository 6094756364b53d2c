// Rounds of faults under load: the cluster is healthy, a fault occurs, clients continue to write, and the cluster recovers.
import { type ChaosReport, pause, type Trial, underLoad } from './trial.ts'
import { preferLeaders, type View } from './view.ts'
import type { WriterName } from './writers/start-writer.ts'

export const KINDS = ['kill-leader', 'kill-leader-controller', 'kill-controller', 'pause', 'cut', 'cut-internal', 'roll'] as const
export type Kind = (typeof KINDS)[number]

export interface ChaosOptions {
  /** Kinds of faults, in this order. */
  readonly rounds: readonly Kind[]
  readonly nodes: number
  /** Number of further nodes that are only controllers. 0: the brokers vote. */
  readonly controllers: number
  readonly writers: readonly WriterName[]
  /** Additional settings for all nodes. */
  readonly settings: readonly string[]
  /** Directory with Apache Kafka's jars, to run the test against it. */
  readonly kafka: string | undefined
  readonly packages: string
  readonly jars: string
  readonly onRound: (report: RoundReport) => void
}

export interface RoundReport {
  readonly round: number
  readonly kind: Kind
  readonly victim: number
  /**
   * Duration of the fault. After a kill: until the kernel has freed the process's memory, because only then does it close the connections.
   */
  readonly troubleMs: number
  /** For each writer, the longest time in which one of its partitions had no acknowledgement. */
  readonly gaps: ReadonlyMap<WriterName, number>
  /** Time from the end of the fault (the node was restarted or resumed, or the network works again) until all replicas are in sync. */
  readonly healMs: number
}

const PARTITIONS = 3
const PACE_MS = 5
const SILENCE_MS = 5000
/** A killed node stays down this long after the first acknowledgements without it. */
const AWAY_MS = 300
const SETTLED_MS = 500

export function runChaos({ rounds, writers, onRound, ...o }: ChaosOptions): Promise<ChaosReport> {
  const load = writers.map(writer => ({ writer, partitions: PARTITIONS, paceMs: PACE_MS }))
  return underLoad({ ...o, spareNodes: 0, load }, async trial => {
    for (const [i, kind] of rounds.entries()) {
      if ((kind === 'cut' || kind === 'cut-internal') && !trial.network.cuts) continue
      onRound(await playRound(trial, i + 1, kind))
    }
  })
}

async function playRound(trial: Trial, round: number, kind: Kind): Promise<RoundReport> {
  const view = await settled(trial)
  const victim = pickVictim(kind, view, round)
  const startedAt = Date.now()
  let troubleOverAt = await strike(trial, kind, victim)
  const troubleMs = troubleOverAt - startedAt
  await trial.acksSince(troubleOverAt, `in round ${round} (${kind} of ${victim})`)
  if (kind.startsWith('kill')) {
    await pause(AWAY_MS)
    trial.nodes.start(victim)
    troubleOverAt = Date.now()
  }
  await trial.whole()
  const healedAt = Date.now()
  await trial.acksSince(healedAt, `after round ${round}`)
  return { round, kind, victim, troubleMs, gaps: trial.gapsSince(startedAt), healMs: healedAt - troubleOverAt }
}

/** @returns the time of the fault: for a kill the start, for a pause or a cut the end */
async function strike(trial: Trial, kind: Kind, victim: number): Promise<number> {
  const { nodes, network } = trial
  switch (kind) {
    case 'pause':
      nodes.signal(victim, 'SIGSTOP')
      await pause(SILENCE_MS)
      nodes.signal(victim, 'SIGCONT')
      break
    case 'cut':
    case 'cut-internal':
      network.cut(victim, kind === 'cut' ? 'all' : 'internal')
      await pause(SILENCE_MS)
      network.heal(victim)
      break
    case 'roll':
      for (const id of nodes.ids) {
        await nodes.end(id, 'SIGTERM')
        nodes.start(id)
        await trial.whole()
      }
      break
    default:
      await nodes.end(victim, 'SIGKILL')
  }
  return Date.now()
}

/** Waits until the cluster is healthy, every partition has its preferred leader, and all writers write. */
async function settled(trial: Trial): Promise<View> {
  await trial.whole()
  await preferLeaders(trial.nodes.address(trial.nodes.ids[0]!))
  const view = await trial.whole()
  await pause(SETTLED_MS)
  await trial.acksSince(Date.now(), 'between two rounds')
  return view
}

/** Chooses a leader that is, or is not, the active controller. Several candidates take turns. */
function pickVictim(kind: Kind, { controller, partitions }: View, round: number): number {
  const leaders = [...new Set(partitions.map(({ leader }) => leader))].sort((a, b) => a - b)
  const others = leaders.filter(leader => leader !== controller)
  if (kind === 'kill-controller' || kind === 'kill-leader-controller') return controller
  return others.length > 0 ? others[round % others.length]! : leaders[0]!
}
