// The state of a disk budget in words. Errors for producers, the log, the command line and the fixtures say the same.
import type { DiskBudgetReport, LostRecords } from '../metrics/node-report.ts'
import { sizeText } from './sizes.ts'

/** By `DiskBudgetReport.full`. */
export const FULL_CAUSES: Readonly<Record<string, { readonly cause: string; readonly advice: string }>> = {
  unread: {
    cause: 'all records that are left are unread',
    advice: 'Let the groups read and commit, delete groups or records that nobody needs, or raise --max-disk.',
  },
  unknown: {
    cause: 'a coordinator or leader does not answer, so no records can be deleted as read',
    advice: 'Start the brokers that are down, and upgrade those that run 0.2.0.',
  },
  kept: {
    cause: "it holds only compacted topics, internal topics and the node's own files",
    advice: 'Delete topics, empty logs/set-aside, or raise --max-disk.',
  },
}

export function nextText({ next: [next], arePositionsKnown }: DiskBudgetReport): string {
  if (next === undefined) return arePositionsKnown ? 'nothing' : 'nothing: a coordinator does not answer'
  return `${next.topic}-${next.partition} before ${grouped(next.endOffset)} (${next.isRead ? 'read' : 'unread'})`
}

export function holderText({ groupId, topic, bytes }: DiskBudgetReport['holders'][number]): string {
  return `${sizeText(bytes)} of ${topic} ${groupId === null ? 'without any committed offset' : `for group ${groupId}`}`
}

export function lostText({ topic, partition, offset, logStartOffset }: LostRecords): string {
  return `${topic}-${partition} stands at ${grouped(offset)}, but records before ${grouped(logStartOffset)} were deleted`
}

function grouped(offset: number): string {
  return offset.toLocaleString('en-US')
}
