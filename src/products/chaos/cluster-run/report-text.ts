// A finished `ottla chaos run` in words, for the terminal, the page and the picture. Does no I/O.
import { counted, verb } from '../../../util/words.ts'
import type { ToldFault } from '../../operations/drawing/cluster-frame.ts'
import { listed } from '../../operations/state/words.ts'
import { sentenceOf } from '../../testing/faults/table.ts'
import type { Anomaly } from '../judge/anomalies.ts'
import type { Role, RunRecord, Struck } from './record.ts'
import { failoverCount } from './roles.ts'
import { blowOf, takesDown } from './victims.ts'

/** Number of anomalies of each kind that the report describes. */
const MOST_SHOWN = 3
/** The wait of a fault counts from its start, and that of the run from the last acknowledgement before it. */
const SAME_WAIT_MS = 100

export function reportLines(record: RunRecord): string[] {
  const stories = record.faults.map(fault => storyOf(fault, record))
  const width = Math.max(0, ...stories.map(({ name }) => name.length))
  const faults = stories.flatMap(({ atMs, name, victims, takeovers, wait }) =>
    [...victims, ...takeovers, `writes waited ${wait}`].map(
      (clause, i) => `${(i === 0 ? `${seconds(atMs).padStart(8)}  ${name}` : '').padEnd(width + 12)}${clause}`,
    ),
  )
  return [...faults, ...anomalyLines(record.anomalies), headline(record), ...objections(record), `Again: ${record.command}`]
}

export function headline({ faults, longestWait, sent, acks, anomalies }: RunRecord): string {
  const failovers = faults.length === 0 ? '' : `${counted(failoverCount(faults), 'failover')}. `
  // A wait that no fault explains, or that began before its fault, is in none of their lines.
  const isTold = faults.some(({ longestStall }) => longestWait.lastsMs - longestStall.lastsMs < SAME_WAIT_MS)
  const wait = `${seconds(longestWait.lastsMs)}${isTold ? '' : `, from ${seconds(longestWait.fromMs)} on`}`
  const records = counted(sent, 'record was', 'records were')
  const acked = acks.length === sent ? records : `${acks.length.toLocaleString('en-US')} of ${records}`
  const found = anomalies.length === 0 ? 'none lost, duplicated or reordered' : counted(anomalies.length, 'anomaly', 'anomalies')
  return `${failovers}The longest wait was ${wait}. ${acked} acknowledged${acks.length + anomalies.length === 0 ? '' : `: ${found}`}.`
}

/** The reasons other than anomalies for which the run has not passed, as sentences. */
export function objections({ undecided, waitedTooLong: wait }: RunRecord): string[] {
  if (wait === undefined) return undecided === undefined ? [] : [`Undecided: ${undecided}.`]
  const waited = `from ${seconds(wait.fromMs)} on, writes to partition ${wait.partition} waited ${wait.lastsMs / 1000} s while a majority ran`
  return [`Failed: ${waited}. --max-wait allows ${wait.limitMs / 1000} s.`]
}

export function storyOf(struck: Struck, { controller }: Pick<RunRecord, 'controller'>): ToldFault {
  const { fault, nodes, roles, fromMs, overMs, longestStall } = struck
  const victimOf = (node: number) => {
    const own = roles.filter(role => role.node === node)
    const partitions = own.filter(({ role }) => role === 'leader')
    const titles = [
      ...(own.length > partitions.length ? [node === controller ? 'the only controller' : 'the controller'] : []),
      ...(partitions.length > 0 ? [`the leader of ${partitionsOf(partitions)}`] : []),
    ]
    const victim = `${node === controller ? 'node' : 'broker'} ${node}, ${titles.join(' and ') || 'a follower'},`
    return sentenceOf(blowOf(fault), victim).replace(/,$/, '')
  }
  const alike = Map.groupBy(roles, ({ node, role, successor }) => `${role} ${successor?.node} ${successor?.node === node}`)
  return {
    atMs: fromMs,
    name: `${fault} for ${seconds(overMs - fromMs)}`,
    victims: nodes.map(victimOf),
    takeovers: [...alike.values()].map(same => takeoverOf(same, takesDown(fault))),
    wait: seconds(longestStall.lastsMs),
  }
}

/** @param same  roles of one kind with one successor */
function takeoverOf(same: readonly Role[], isDown: boolean): string {
  const { node, role, successor } = same[0]!
  const duty = role === 'controller' ? 'is the controller' : `leads ${partitionsOf(same)}`
  const kind = role === 'controller' ? 'node' : 'broker'
  if (successor === null)
    return isDown ? `no ${kind} ${duty}` : `${kind} ${node} ${duty.replace(/^is/, 'stays').replace(/^leads/, 'still leads')}`
  const afterMs = Math.max(...same.map(each => each.successor!.afterMs))
  return `${kind} ${successor.node} ${duty}${successor.node === node ? ' again' : ''} after ${seconds(afterMs)}`
}

function partitionsOf(roles: readonly Role[]): string {
  return `${verb(roles.length, 'partition', 'partitions')} ${listed(roles.map(({ partition }) => partition!))}`
}

export function anomalyLines(anomalies: readonly Anomaly[]): string[] {
  return [...Map.groupBy(anomalies, ({ kind }) => kind)].flatMap(([kind, same]) => {
    const shown = same.slice(0, MOST_SHOWN).map(({ what }) => `${kind}: ${what}`)
    return same.length > MOST_SHOWN ? [...shown, `${kind}: and ${same.length - MOST_SHOWN} more`] : shown
  })
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(ms < 100 ? 2 : 1)} s`
}
