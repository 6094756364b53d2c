// The sizes that are derived from disk.budget. The budget has three parts:
//   margin     closed to new produce requests; kept for offset commits, markers, metadata, compaction, and records in flight
//   headroom   kept free by deleting consumed records early, so that writes need not wait for a deletion
//   the rest   records, databases and the `reserve` file
import { type Config, ConfigError } from '../../config/config.ts'
import type { Env } from '../../env/env.ts'
import { DISK_BUDGET, MEMORY } from '../../limits/budgets.ts'
import { parsePartOfDisk, sizeText } from '../../limits/sizes.ts'

export interface BudgetSettings {
  /** Maximum size of the data directory. */
  readonly budgetBytes: number
  readonly marginBytes: number
  readonly headroomBytes: number
  /** Bytes of `marginBytes` that a produce request may use once it has started appending. Its last batch may go beyond this limit. */
  readonly overdraftBytes: number
  readonly maxBatchBytes: number
  /** Bytes always counted as used: for the databases, which grow even without new records, and the file that reserves emergency space. */
  readonly baseBytes: number
  /** The behaviour when only unread records are left: hold back new records, or delete the oldest unread ones. */
  readonly policy: Config['disk.budget.policy']
}

/** Upper limit for `marginBytes` and for `headroomBytes`, however large the budget is. */
const MAX_SPARE_BYTES = 1024 ** 3
/** The smallest budget, as a multiple of message.max.bytes. One batch may take 1/16 of the budget, and the largest batch must fit. */
const MIN_BATCH_COUNT = 16
const MB = 1_000_000

export function budgetSettings(o: Pick<BudgetSettings, 'budgetBytes' | 'baseBytes' | 'policy'>): BudgetSettings {
  const part = ({ size }: { readonly size: number }) => Math.min(MAX_SPARE_BYTES, Math.floor(o.budgetBytes * size))
  const marginBytes = part(DISK_BUDGET.margin)
  const [overdraftBytes, maxBatchBytes] = [Math.floor(marginBytes / 4), Math.floor(marginBytes / 2)]
  return { ...o, marginBytes, headroomBytes: part(DISK_BUDGET.headroom), overdraftBytes, maxBatchBytes }
}

/**
 * @param o.reserveBytes  size of the file that reserves emergency space. 0 means no real disk, so the databases take no space either
 * @returns undefined if the node has no budget
 * @throws ConfigError if the budget is too small to work
 */
export async function readBudget(
  { disk, logger }: Env,
  { config, directory, reserveBytes }: { readonly config: Config; readonly directory: string; readonly reserveBytes: number },
): Promise<BudgetSettings | undefined> {
  const text = config['disk.budget']
  if (text === null || text === '') return undefined
  await disk.makeDirectory(directory)
  const { totalBytes } = await disk.space(directory)
  const part = parsePartOfDisk(text)!
  const wantedBytes = 'bytes' in part ? part.bytes : Math.floor(totalBytes * part.share)
  const usableBytes = Math.max(0, totalBytes - config['log.dir.free.bytes.min'])
  const budgetBytes = Math.min(wantedBytes, usableBytes)
  const baseBytes = reserveBytes === 0 ? 0 : reserveBytes + 2 * MEMORY.databaseWrites.size
  const leastBytes = baseBytes + MIN_BATCH_COUNT * config['message.max.bytes']
  if (budgetBytes < leastBytes) {
    const ofDisk = budgetBytes < wantedBytes ? `, and only ${sizeText(usableBytes)} of this disk can be used` : ''
    throw new ConfigError(
      'disk.budget',
      `A disk budget (--max-disk, disk.budget) of ${text} is too small: it is ${sizeText(wantedBytes)}${ofDisk}. ` +
        `The smallest one that works is ${Math.ceil(leastBytes / MB)}MB: the node's own files and ${MIN_BATCH_COUNT} times message.max.bytes`,
    )
  }
  if (budgetBytes < wantedBytes)
    logger.log('warn', 'lowered the disk budget to what the disk can hold', { asked: text, budgetBytes, diskBytes: totalBytes })
  return budgetSettings({ budgetBytes, baseBytes, policy: config['disk.budget.policy'] })
}
