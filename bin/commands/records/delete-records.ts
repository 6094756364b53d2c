// `ottla topic delete-records`: deletes the oldest records of partitions.

import type { Admin } from '../../../src/index.ts'
import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'
import { type ChosenPartitions, findPartitions, parseTopicPartitions } from '../typed/topic-partitions.ts'
import { parsePosition, type WrittenOffset } from './position.ts'

export interface DeleteRecordsOptions extends ClientOptions {
  /** First record to keep. */
  readonly before: string
  readonly execute?: true
}

interface Cut {
  readonly topic: string
  readonly partition: number
  /** First offset now. */
  readonly from: number
  /** First offset to keep. */
  readonly to: number
}

export async function deleteRecords(texts: readonly string[], options: DeleteRecordsOptions): Promise<void> {
  const chosen = parseTopicPartitions(texts)
  const position = parsePosition(options.before, '--before')
  await withAdmin(options, async admin => {
    const cuts = await plan(admin, chosen, position)
    if (options.execute) {
      const needed = cuts.filter(({ from, to }) => to > from)
      await admin.deleteRecords(needed.map(({ topic, partition, to }) => ({ topic, partition, beforeOffset: to }))).catch(error => {
        if (error.codeName !== 'POLICY_VIOLATION') throw error
        throw new Error('Records of a compacted topic cannot be deleted. Compaction removes them when a newer record has their key.', {
          cause: error,
        })
      })
    }
    await show(cuts, options)
  })
}

async function plan(admin: Admin, chosen: readonly ChosenPartitions[], position: WrittenOffset): Promise<Cut[]> {
  const targets = await findPartitions(admin, chosen)
  const ranges = await admin.progress.ranges(targets)
  const found =
    position.type === 'time' ? await admin.listOffsets(targets.map(target => ({ ...target, spec: { timestamp: position.timestamp } }))) : []
  return targets.map(({ topic, partition }, i) => {
    const range = ranges.get(`${topic}-${partition}`)
    if (range === undefined) throw new Error(`${topic}-${partition} has no leader at the moment. To see why: ottla topic describe ${topic}`)
    const to = firstKept(position, range, found[i]?.offset ?? -1)
    return { topic, partition, from: range.start, to: Math.min(Math.max(to, range.start), range.end) }
  })
}

/** @param atTime  offset of the first record at or after the requested time; -1 if there is none */
function firstKept(position: WrittenOffset, { start, end }: { readonly start: number; readonly end: number }, atTime: number): number {
  switch (position.type) {
    case 'earliest':
      return start
    case 'latest':
      return end
    case 'offset':
      return position.offset
    case 'beforeEnd':
      return end - position.count
    case 'time':
      return atTime === -1 ? end : atTime
  }
}

async function show(cuts: readonly Cut[], { execute = false, json = false }: { readonly execute?: boolean; readonly json?: boolean }) {
  if (json) {
    for (const { topic, partition, from, to } of cuts)
      await printJson({ topic, partition, fromOffset: from, toOffset: to, executed: execute })
    return
  }
  const rows = cuts.map(({ topic, partition, from, to }) => [topic, String(partition), String(from), String(to), String(to - from)])
  await print(table(['TOPIC', 'PARTITION', 'START', 'NEW START', 'DELETED'], rows))
  await print(execute ? '' : '\nNothing was deleted. To do it, add --execute.\n')
}
