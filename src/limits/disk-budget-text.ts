// The state of a disk budget in words. Errors for producers, the log, the command line and the fixtures say the same.
import type { DiskBudgetReport, LostRecords } from '../metrics/node-report.ts'
import { sizeText } from './sizes.ts'

export type FullCause = 'unread' | 'unknown' | 'kept' | 'transaction' | 'aborted' | 'segment' | 'archive'

/** By `DiskBudgetReport.full`. */
export const FULL_CAUSES: Readonly<Record<string, { readonly cause: string; readonly advice: string }>> = {
  unread: {
    cause: 'all records that are left are unread',
    advice: 'Let the groups read and commit, delete groups or records that nobody needs, or raise --max-disk.',
  },
  unknown: {
    cause: 'a coordinator or leader does not respond, so the broker cannot tell which records are consumed and may be deleted',
    advice: 'Start the brokers that are down, and upgrade those that run 0.2.0.',
  },
  kept: {
    cause: "the data directory holds mostly compacted topics, internal topics and the node's own files",
    advice: 'Delete topics or the files in logs/set-aside, or raise --max-disk.',
  },
  transaction: {
    cause: 'an open transaction prevents the deletion of all records after its first offset',
    advice:
      'Let the producer end the transaction, or wait for its timeout; `ottla transaction list` shows it. ' +
      'Use smaller transactions, or raise --max-disk.',
  },
  aborted: {
    cause: 'a group has not committed an offset after the records of an aborted transaction',
    advice:
      'Some clients never commit such an offset. If the group has handled all records, stop it and run: ottla group reset-offsets GROUP --topic TOPIC:PARTITION --to-latest --execute',
  },
  archive: {
    cause: 'records of tiered topics cannot be deleted from local disk until they are archived',
    advice:
      'See `ottla archive status`. If the archive is healthy, turn remote.log.copy.disable off, write more slowly, or raise --max-disk.',
  },
  segment: {
    cause: 'records that were read share a large segment with unread ones, and only whole segments are deleted',
    advice: 'Let the groups read and commit up to that offset, or raise --max-disk until they have.',
  },
}

/** Why writes are refused. A later release may report a cause that is not known here. */
export function causeText({ full, fullAt: [at] }: Pick<DiskBudgetReport, 'full' | 'fullAt'>): string {
  const cause = FULL_CAUSES[full ?? '']?.cause ?? String(full)
  if (at === undefined) return cause
  const range = at.producerId === -1 ? `up to offset ${at.offset}` : `from offset ${at.offset}, producer id ${at.producerId}`
  return `${cause} (${at.topic}-${at.partition} ${range})`
}

export function nextText({ next: [next], arePositionsKnown }: DiskBudgetReport): string {
  if (next === undefined) return arePositionsKnown ? 'nothing' : 'nothing: a coordinator does not respond'
  return `${next.topic}-${next.partition} before ${grouped(next.endOffset)} (${next.isRead ? 'read' : 'unread'})`
}

export function holderText({ groupId, topic, bytes }: DiskBudgetReport['holders'][number]): string {
  return `${sizeText(bytes)} of ${topic} ${groupId === null ? 'without any committed offset' : `for group ${groupId}`}`
}

export function lostText({ topic, partition, offset, logStartOffset }: LostRecords): string {
  return `its offset in ${topic}-${partition} is ${grouped(offset)}, but records before ${grouped(logStartOffset)} were deleted`
}

function grouped(offset: number): string {
  return offset.toLocaleString('en-US')
}
