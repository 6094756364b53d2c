// Turns the output of writers and group members into histories for `checkHistory`, which has all the rules. Does no I/O.
import type { Anomaly } from '../../src/products/chaos/judge/anomalies.ts'
import { checkHistory } from '../../src/products/chaos/judge/check-history.ts'
import type { HistoryEvent, SeenRecord } from '../../src/products/chaos/judge/history.ts'
import type { MemberEvent } from './member.ts'
import type { PartitionLog, StoredRecord } from './topics.ts'
import type { Ack } from './writer.ts'

export interface TopicEvidence {
  readonly writers: readonly { readonly name: string; readonly acks: readonly Ack[] }[]
  /** All partitions of the topic at the end of the run. */
  readonly logs: readonly PartitionLog[]
  /** By partition, the records that a consumer got during the run, from the first to the last. */
  readonly consumed?: readonly (readonly StoredRecord[])[] | undefined
  /** True if retention or DeleteRecords may move the log start offset. Otherwise each log must start at 0. */
  readonly deletesRecords?: boolean | undefined
}

/** A value is a sequence number. The writer's name and padding may follow; without them, the record is the first writer's. */
const VALUE = /^(\d+)(?: (\S+) x*)?$/
const IDEMPOTENT = { acks: -1, idempotent: true } as const

/** Checks that each acknowledged record is stored once, in order and at its offset, and that the consumer got the same records. */
export function checkTopic({ writers, logs, consumed, deletesRecords }: TopicEvidence): Anomaly[] {
  const { topic } = logs[0]!
  // Clients report acknowledgements, and not sends. So a record counts as sent if it was acknowledged or seen.
  const sends = new Map<string, { id: string; producer: string; sequence: number; partition: number | undefined }>()
  const send = (producer: string, sequence: number, partition: number | undefined): string => {
    const id = `record ${sequence} of ${producer}`
    if (sends.get(id)?.partition === undefined) sends.set(id, { id, producer, sequence, partition })
    return sends.get(id)!.id
  }
  const see = (partition: number, records: readonly StoredRecord[]): SeenRecord[] =>
    records.map(({ offset, value }) => {
      const [, sequence, producer = writers[0]!.name] = VALUE.exec(value) ?? []
      return { offset, id: sequence && send(producer, Number(sequence), partition), intact: true }
    })

  const acks = writers.flatMap(({ name, acks }) =>
    acks.map(({ sequence, partition, offset = -1, at }): HistoryEvent => {
      return { type: 'acked', id: send(name, sequence, partition), offset: Math.max(-1, offset), timeMs: at }
    }),
  )
  const reads = (consumed ?? []).flatMap((stored, partition): HistoryEvent[] => {
    const records = see(partition, stored)
    // A record that a consumer got is committed, even if its writer never learned that. It is enough to say so of the last one.
    const committed = records.slice(-1).map(({ id = '', offset }) => ({ type: 'acked', id, offset }) as const)
    return [...committed, { type: 'read', topic, partition, reader: 'the consumer', records }]
  })
  const finals = logs.map((log): HistoryEvent => {
    return { ...log, type: 'final', logStartOffset: deletesRecords ? log.logStartOffset : 0, records: see(log.partition, log.records) }
  })
  const sent = [...sends.values()]
    .sort((a, b) => a.sequence - b.sequence)
    .map(({ id, producer, partition = 0 }): HistoryEvent => ({ type: 'sent', id, topic, partition, producer, ...IDEMPOTENT }))
  return checkHistory([...sent, ...reads, ...acks, ...finals], { readersFinish: consumed !== undefined })
}

export interface GroupEvidence {
  readonly topic: string
  readonly members: readonly { readonly name: string; readonly events: readonly MemberEvent[] }[]
  /** By partition. */
  readonly endOffsets: ReadonlyMap<number, number>
  /** A member that gets the same partition again in a rebalance must go on where it was, even beyond its last commit. */
  readonly keepsPosition?: boolean | undefined
}

/**
 * Checks that the group got every record, and that each member read only partitions that were assigned to it, without a gap or a repeat.
 * A member must start at or after the last commit that was acknowledged before its assignment.
 */
export function checkGroup({ topic, members, endOffsets, keepsPosition }: GroupEvidence): Anomaly[] {
  const history: HistoryEvent[] = []
  // Members report only offsets, so these serve as ids.
  const idOf = (partition: number, offset: number) => `record ${partition}@${offset}`
  for (const [partition, endOffset] of endOffsets) {
    const records = Array.from({ length: endOffset }, (_, offset) => ({ offset, id: idOf(partition, offset), intact: true }))
    for (const { id, offset } of records)
      history.push({ type: 'sent', id, topic, partition, producer: 'the writer', ...IDEMPOTENT }, { type: 'acked', id, offset })
    history.push({ type: 'final', topic, partition, logStartOffset: 0, endOffset, records })
  }

  // Members report no generations. So each assignment of a partition counts as a generation, named by its position in the history.
  // In generation -1 nothing is assigned.
  const ofGroup = { group: 'the group', since: 0, generation: -1 }
  const generations = new Map<string, number>()
  const readers = new Map<number, { readonly member: string; readonly generation: number }>()
  history.push({ ...ofGroup, type: 'groupPlanned', shares: new Map() })
  for (const event of inOrder(members)) {
    const { member, at: timeMs } = event
    if (event.kind === 'assigned') {
      for (const name of event.partitions.map(partition => `${topic}-${partition}`)) {
        generations.set(`${member} ${name}`, history.length)
        history.push({ ...ofGroup, type: 'groupPlanned', generation: history.length, shares: new Map([[member, [name]]]) })
      }
    } else if (event.kind === 'committed') {
      const partition = `${topic}-${event.partition}`
      history.push({ ...ofGroup, type: 'groupCommit', member, partition, offset: event.offset, outcome: 'done' })
    } else if (event.kind === 'record') {
      const { partition, offset } = event
      const name = `${topic}-${partition}`
      const generation = generations.get(`${member} ${name}`) ?? -1
      const records = [{ offset, id: idOf(partition, offset), intact: true }]
      if (!keepsPosition || readers.get(partition)?.member !== member) readers.set(partition, { member, generation })
      history.push(
        { ...ofGroup, type: 'groupAssigned', member, generation, partitions: [name], timeMs },
        { ...ofGroup, type: 'groupGiven', since: generation, partition: name, from: offset, to: offset + 1, timeMs },
        { type: 'read', topic, partition, reader: `${member} (assignment ${readers.get(partition)!.generation})`, records, timeMs },
      )
    }
  }
  return checkHistory(history, { readersFinish: true, groupsGoForward: true })
}

/** Commits come last within a millisecond, because another member's assignment may have been earlier. */
function inOrder(members: GroupEvidence['members']): (MemberEvent & { readonly member: string })[] {
  const events = members.flatMap(({ name, events }) => events.map(event => ({ ...event, member: name })))
  return events.sort((a, b) => a.at - b.at || Number(a.kind === 'committed') - Number(b.kind === 'committed'))
}

/** @throws Error with the number of anomalies of each kind, and the first ones */
export function assertNoAnomalies(anomalies: readonly Anomaly[]): void {
  const lines = [...new Set(anomalies.map(({ kind }) => kind))].flatMap(kind => {
    const found = anomalies.filter(anomaly => anomaly.kind === kind)
    const examples = found.slice(0, 5).map(({ what, timeMs }) => `  ${what}${timeMs ? ` (${new Date(timeMs).toISOString()})` : ''}`)
    return [`${kind}: ${found.length}`, ...examples]
  })
  if (lines.length > 0) throw new Error(['The history has anomalies.', ...lines].join('\n'))
}
