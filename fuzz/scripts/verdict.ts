// Judges what the clients wrote against what they read from each replica at the end. A finding with a limit is allowed (limits.ts).
import type { Limit } from './limits.ts'

export interface Finding {
  /** The same words for all findings of a kind. A script shrinks while this stays. */
  readonly what: string
  readonly detail: string
  /** The sentence of the manual that allows it. Undefined: a guarantee is violated. */
  readonly limit?: Limit | undefined
}

export interface SentTransaction {
  /** `unknown`: the producer was to commit, and got no confirmation. */
  result: 'open' | 'committed' | 'aborted' | 'unknown'
}

export interface SentRecord {
  readonly partition: number
  /** No other record has the same. */
  readonly timestamp: number
  readonly key: string
  readonly isTombstone: boolean
  readonly transaction: SentTransaction | undefined
  /** Set when the record is acknowledged. */
  offset: number | undefined
}

export interface ReadRecord extends Pick<SentRecord, 'timestamp' | 'key' | 'isTombstone'> {
  readonly offset: number
}

/** All that a consumer with read_committed gets from one replica. */
export interface ReplicaRead {
  readonly nodeId: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly records: readonly ReadRecord[]
}

/** The state of an acknowledged record on the disks. */
export interface Whereabouts {
  readonly isInLeaderLog: boolean
  readonly isSetAside: boolean
  /** True if a replica with an unharmed disk had stored that the record was acknowledged. */
  readonly wasKnown: boolean
  /** True if compaction had removed the record from a replica. */
  readonly isCompacted: boolean
  /** True if compaction had removed the record from the log that the leader took over from another history. */
  readonly isSkipped: boolean
  readonly limit: Limit | undefined
}

export interface ScriptEvidence {
  readonly isCompacted: boolean
  readonly sent: readonly SentRecord[]
  /** For each partition, the reads of all in-sync replicas. The leader comes first. */
  readonly reads: readonly (readonly ReplicaRead[])[]
  readonly whereaboutsOf: (record: SentRecord) => Whereabouts
  /** The limit under which a batch of a transaction, a marker, or an entry of the transaction log was lost; undefined if none was. */
  readonly transactionLimit: Limit | undefined
  /** The partitions that have lost a transaction's marker under a limit. */
  readonly lostMarkerIn: readonly number[]
}

export function judge(evidence: ScriptEvidence): Finding[] {
  return [...losses(evidence), ...differences(evidence), ...strangers(evidence), ...brokenTransactions(evidence)]
}

function losses(evidence: ScriptEvidence): Finding[] {
  const promised = evidence.sent.filter(
    ({ offset, transaction }) => offset !== undefined && (transaction?.result ?? 'committed') === 'committed',
  )
  return promised.flatMap((record): Finding[] => {
    if (isDelivered(evidence, record) || isSuperseded(evidence, record)) return []
    const { isInLeaderLog, isSetAside, wasKnown, isCompacted, isSkipped, limit } = evidence.whereaboutsOf(record)
    const detail = describe(record)
    const displaced = displacedLimit(evidence, record)
    if (displaced !== undefined) return [{ what: 'an older value is missing', detail, limit: displaced }]
    if (isSkipped) return [{ what: 'a deleted key is back', detail, limit: 'expiredTombstone' }]
    if (isInLeaderLog) {
      // A transaction that hangs has its own finding.
      if (record.offset! >= evidence.reads[record.partition]![0]!.lastStableOffset) return []
      const excuse =
        (record.transaction && evidence.transactionLimit) ?? (isCompacted ? markerLimit(evidence, record.partition) : undefined)
      return [{ what: 'a stored record is not delivered', detail, limit: excuse }]
    }
    const lost = {
      what: 'an acknowledged record has left the topic',
      detail: `${detail}, ${isSetAside ? 'set aside' : 'on no disk'}`,
      limit,
    }
    if (limit === undefined || limit === 'lastCopy' || isSetAside || (isCompacted && !wasKnown)) return [lost]
    return [lost, { what: 'a lost record was not set aside', detail, limit: wasKnown ? undefined : 'notSetAside' }]
  })
}

function isDelivered({ reads }: ScriptEvidence, { partition, offset, timestamp }: SentRecord): boolean {
  return reads[partition]![0]!.records.some(read => read.timestamp === timestamp && (offset === undefined || read.offset === offset))
}

/** True if compaction may have removed the record: its key has a later record, or is deleted. */
function isSuperseded({ isCompacted, reads, sent }: ScriptEvidence, record: SentRecord): boolean {
  if (!isCompacted) return false
  const last = reads[record.partition]![0]!.records.findLast(({ key }) => key === record.key)
  if (last !== undefined) return last.offset > record.offset!
  const tombstones = sent.filter(({ partition, key, isTombstone }) => isTombstone && partition === record.partition && key === record.key)
  return tombstones.some(({ offset }) => offset === undefined || offset >= record.offset!)
}

/** Set if compaction may have removed the record in favour of a later one, whose loss the manual allows. */
function displacedLimit(
  evidence: ScriptEvidence,
  { partition, key, offset }: Pick<SentRecord, 'partition' | 'key' | 'offset'>,
): Limit | undefined {
  const later = evidence.sent.filter(each => each.partition === partition && each.key === key && (each.offset ?? -1) > offset!)
  const isLost = (record: SentRecord) => !isDelivered(evidence, record) && evidence.whereaboutsOf(record).limit !== undefined
  return evidence.isCompacted && later.some(isLost) ? 'displaced' : undefined
}

/** A marker lets compaction remove aborted records, and older values in favour of those behind its transaction. Its loss cannot undo that. */
function markerLimit({ isCompacted, lostMarkerIn }: ScriptEvidence, partition: number): Limit | undefined {
  return isCompacted && lostMarkerIn.includes(partition) ? 'lostMarker' : undefined
}

function differences(evidence: ScriptEvidence): Finding[] {
  const shown = ({ records }: ReplicaRead) =>
    evidence.isCompacted ? [...new Map(records.map(record => [record.key, record])).values()].filter(each => !each.isTombstone) : records
  return evidence.reads.flatMap(([leader, ...followers], partition) => {
    const [what, limit] = ['in-sync replicas deliver different records', markerLimit(evidence, partition)]
    const onlyIn = (one: ReplicaRead, other: ReplicaRead): Finding[] =>
      shown(one)
        .filter(record => !shown(other).some(({ offset, timestamp }) => offset === record.offset && timestamp === record.timestamp))
        .map(record => {
          const detail = `node ${one.nodeId} delivers ${describe({ ...record, partition })}, and node ${other.nodeId} does not`
          const sent = evidence.sent.find(each => each.partition === partition && each.timestamp === record.timestamp)
          const wasCompacted = limit !== undefined && sent !== undefined && evidence.whereaboutsOf({ ...sent, ...record }).isCompacted
          return { what, detail, limit: displacedLimit(evidence, { ...record, partition }) ?? (wasCompacted ? limit : undefined) }
        })
    return followers.flatMap(follower => {
      const detail = `partition ${partition} is stable up to ${follower.lastStableOffset} on node ${follower.nodeId}, unlike on its leader`
      return follower.lastStableOffset === leader!.lastStableOffset
        ? [...onlyIn(leader!, follower), ...onlyIn(follower, leader!)]
        : [{ what, detail, limit }]
    })
  })
}

/** Finds records that no consumer may get. */
function strangers({ reads, sent, transactionLimit }: ScriptEvidence): Finding[] {
  return reads.flatMap(([leader], partition) =>
    leader!.records.flatMap(({ offset, timestamp }, index, all): Finding[] => {
      const record = sent.find(each => each.timestamp === timestamp && each.partition === partition)
      const detail = `offset ${offset} of partition ${partition}`
      if (record === undefined) return [{ what: 'a record is delivered that nobody wrote', detail }]
      const limit = record.transaction && transactionLimit
      if (all.findIndex(other => other.timestamp === timestamp) < index) return [{ what: 'a record is delivered twice', detail, limit }]
      return record.transaction?.result === 'aborted' ? [{ what: 'an aborted record is delivered', detail, limit }] : []
    }),
  )
}

function brokenTransactions(evidence: ScriptEvidence): Finding[] {
  const { reads, sent, transactionLimit: limit } = evidence
  const hanging = reads.flatMap(([leader], partition) =>
    leader!.lastStableOffset < leader!.highWatermark
      ? [{ what: 'a transaction hangs', detail: `from offset ${leader!.lastStableOffset} of partition ${partition}`, limit }]
      : [],
  )
  if (hanging.length > 0) return hanging
  const undecided = sent.filter(({ transaction }) => transaction?.result === 'unknown')
  const delivered = new Set(undecided.filter(record => isDelivered(evidence, record)).map(({ transaction }) => transaction))
  const missing = undecided.filter(record => delivered.has(record.transaction) && !isDelivered(evidence, record))
  return missing.map(record => ({ what: 'only a part of a transaction is delivered', detail: `without ${describe(record)}`, limit }))
}

function describe({ partition, offset, key }: Pick<SentRecord, 'partition' | 'key' | 'offset'>): string {
  return `key ${key} at offset ${offset} of partition ${partition}`
}
