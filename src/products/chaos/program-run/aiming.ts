// The moves that experiments are made of: wait for a step of the program, hold its writes back, take a broker away.
import { NOT_ENOUGH_REPLICAS, NOT_LEADER_OR_FOLLOWER } from '../../../protocol/errors.ts'
import { sentenceOf } from '../../testing/faults/table.ts'
import type { Step } from '../aims/steps.ts'
import { isWhole } from './cluster.ts'
import { isHandled, type Sent } from './ledger.ts'
import type { Profile } from './profile.ts'
import type { Stage } from './stage.ts'
import type { Supervised } from './supervisor.ts'
import type { Caught, Refusal } from './traps.ts'

/** Time that brokers have for an election, a stop or a start. */
export const BROKERS_MS = 60_000
/** A client with auto commit, which a careful program may have left on, commits each 5 s. */
const LEAST_COMMIT_WAIT_MS = 6000
/** Time for which a trap waits for a step that suits it best, before it takes any. */
const CHOOSY_MS = 1500
const ALL_REPLICAS = -1

/** Time after which a step that the program took without faults counts as missed. */
export function patienceMs({ startMs, latencyMs, commitMs = 0 }: Profile): number {
  return 60_000 + startMs + 2 * (latencyMs + commitMs)
}

/** Time within which the program commits, if nothing keeps it from that. */
export function commitWaitMs({ commitMs = 0, latencyMs }: Profile): number {
  return Math.max(LEAST_COMMIT_WAIT_MS, 1.25 * Math.max(commitMs, latencyMs) + 1000)
}

export interface Aim {
  /** Such as 'its next write'. */
  readonly what: string
  readonly step: Step
  readonly only?: (caught: Caught) => boolean
  readonly best?: (caught: Caught) => boolean
  /** Acts while the request is at the broker. @returns true if the connection breaks */
  strike(caught: Caught): boolean
}

/** Sets a trap that springs once. @returns a function that tells whether it has */
export function setTrap({ traps, nowMs }: Stage, { step, only, best, strike }: Omit<Aim, 'what'>): () => Caught | undefined {
  const choosyUntilMs = nowMs() + CHOOSY_MS
  let sprung: Caught | undefined
  traps.trap = caught => {
    if (caught.step !== step || caught.sender.state !== 'running' || only?.(caught) === false) return false
    if (nowMs() < choosyUntilMs && best?.(caught) === false) return false
    traps.trap = undefined
    sprung = caught
    return strike(caught)
  }
  return () => sprung
}

/** @throws Undecided if the program does not take the step */
export function strikeAt(stage: Stage, profile: Profile, aim: Aim): Promise<Caught> {
  return stage.must(aim.what, patienceMs(profile), setTrap(stage, aim))
}

/** A step at which the program has work in its hands: a write, or else the delivery of records. */
export function atWork(stage: Stage, { writes }: Profile): Pick<Aim, 'what' | 'step' | 'best'> {
  if (writes.length === 0) return { what: 'its next fetch', step: 'after fetch' }
  return { what: 'its next write', step: 'before write', best: () => hasMoreInHand(stage) }
}

/** True if the write that has just arrived is not the last one for the records of a fetch. */
function hasMoreInHand(stage: Stage): boolean {
  const id = stage.since(0, 'write').at(-1)?.records.at(-1)?.ids[0]
  const input = stage.flow.ledger.inputs.findLast(each => each.id === id)
  return input?.place === undefined || stage.deliveriesOf(input).some(({ lastOffset }) => lastOffset > input.place!.offset)
}

/** Keeps the program's hands full until the fault is over. A program that is slow commits few inputs at once, and gets few more. */
export function rush({ flow }: Stage, { commitSpan }: Profile): void {
  flow.rush = { beyond: 2 * commitSpan }
}

/** Writes that are refused, until `lift`. */
export interface Refused {
  /** The processes whose writes were refused, one entry for each request. */
  readonly senders: readonly Supervised[]
  /** The inputs since the refusal began that lack their output. */
  waiting(): Sent[]
  lift(): void
}

/** Writes get an error after which clients try again. Kafka has NOT_ENOUGH_REPLICAS only for acks=all. */
export function holdWrites(stage: Stage, profile: Profile, part: Pick<Refusal, 'topic' | 'isOfOnePartition'> = {}): Refused {
  const errorFor = (acks: number) => (acks === ALL_REPLICAS ? NOT_ENOUGH_REPLICAS : NOT_LEADER_OR_FOLLOWER)
  const who = part.isOfOnePartition ? `one partition of ${part.topic} refuses` : 'the brokers refuse'
  return refuseWrites(stage, profile, { ...part, errorFor, text: `${who} its writes for a moment` })
}

export function refuseWrites(
  { traps, flow, log, nowMs }: Stage,
  { expectations, commitSpan }: Profile,
  { text, errorFor, ...part }: Omit<Refusal, 'errorFor'> & { readonly text: string; errorFor(acks: number): number },
): Refused {
  const sinceMs = nowMs()
  const senders: Supervised[] = []
  const { window = 0 } = flow
  // A program that commits after a number of records must get that many, though none comes out.
  flow.window = window + commitSpan
  log.note({ type: 'fault', text })
  traps.refusal = {
    ...part,
    errorFor(acks, sender) {
      senders.push(sender)
      return errorFor(acks)
    },
  }
  return {
    senders,
    waiting: () => flow.ledger.inputs.filter(input => input.sentMs >= sinceMs && !isHandled(input, flow.ledger, expectations)),
    lift() {
      traps.refusal = undefined
      flow.window = window
      log.note({ type: 'healed', text: 'the brokers take its writes again' })
    },
  }
}

export function killLeader({ cluster, log }: Stage, { node, subject }: Caught, kind: 'leader' | 'outage'): Promise<void> {
  log.note({ type: 'fault', kind, text: sentenceOf('kill', `node-${node}, a leader of ${subject},`) })
  return cluster.kill(node)
}

/** Waits for the new leaders as long as Kafka takes, and starts the killed broker again. */
export async function replaceLeader(stage: Stage, node: number, killed: Promise<void>): Promise<void> {
  const { cluster, view, log } = stage
  await stage.finish(`the end of node-${node}`, BROKERS_MS, killed)
  const isReplaced = () => view.newestImage?.brokers.get(node)?.fenced === true && view.knowsAllCoordinated()
  await stage.must('the new leaders', BROKERS_MS, isReplaced)
  log.note({ type: 'healed', text: 'other brokers lead its partitions' })
  // Only now: records that a cut has held back would still reach the followers.
  await stage.finish('the network', BROKERS_MS, cluster.heal())
  await restartBrokers(stage, [node])
}

export async function restartBrokers(stage: Stage, nodes: readonly number[]): Promise<void> {
  await stage.finish('the start of the brokers', BROKERS_MS, Promise.all(nodes.map(node => stage.cluster.restart(node))))
  await stage.must('leaders for all partitions', BROKERS_MS, () => isWhole(stage.view))
  stage.log.note({ type: 'healed', text: 'all brokers run again' })
}

/** True if the newest process of the copy is a member of a group that has settled. */
export function hasJoined({ view, sessions, supervisor }: Stage, copy: number): boolean {
  return view.groups().some(group => group.state === 'Stable' && sessions.isIn(group, supervisor.newestOf(copy)!))
}
