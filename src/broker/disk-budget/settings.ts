// The sizes that follow from disk.budget. From the top of the budget down:
//   margin     new records never use it. It is for commits, markers, metadata, compaction, and records that are under way
//   headroom   read records are deleted to keep it free, so that writes need not wait for a deletion
//   the rest   records, databases and the reserve
import { type Config, ConfigError } from '../../config/config.ts'
import type { Env } from '../../env/env.ts'
import { DISK_BUDGET, MEMORY } from '../../limits/budgets.ts'
import { parsePartOfDisk, sizeText } from '../../limits/sizes.ts'

export interface BudgetSettings {
  /** The most bytes in the data directory. */
  readonly budgetBytes: number
  readonly marginBytes: number
  readonly headroomBytes: number
  /** The part of the margin that a produce request may use once it is admitted, and the part for its last batch. */
  readonly overdraftBytes: number
  readonly maxBatchBytes: number
  /** Set aside for the reserve and the databases, even while they are smaller: they grow without any new record. */
  readonly baseBytes: number
  /** The choice when nothing read is left: new records wait, or the oldest ones are deleted. */
  readonly policy: Config['disk.budget.policy']
}

/** Neither margin nor headroom is larger, however large the budget is. */
const MOST_SPARE_BYTES = 1024 ** 3
/** The smallest budget is this many times message.max.bytes, so that `maxBatchBytes` admits such a batch. */
const LEAST_BATCH_COUNT = 16
const MB = 1_000_000

export function budgetSettings(o: Pick<BudgetSettings, 'budgetBytes' | 'baseBytes' | 'policy'>): BudgetSettings {
  const part = ({ size }: { readonly size: number }) => Math.min(MOST_SPARE_BYTES, Math.floor(o.budgetBytes * size))
  const marginBytes = part(DISK_BUDGET.margin)
  const [overdraftBytes, maxBatchBytes] = [Math.floor(marginBytes / 4), Math.floor(marginBytes / 2)]
  return { ...o, marginBytes, headroomBytes: part(DISK_BUDGET.headroom), overdraftBytes, maxBatchBytes }
}

/**
 * @param o.reserveBytes  size of the file `reserve`. A node without one has no databases on a real disk either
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
  const leastBytes = baseBytes + LEAST_BATCH_COUNT * config['message.max.bytes']
  if (budgetBytes < leastBytes) {
    const ofDisk = budgetBytes < wantedBytes ? `, and only ${sizeText(usableBytes)} of this disk can be used` : ''
    throw new ConfigError(
      'disk.budget',
      `A disk budget (--max-disk, disk.budget) of ${text} is too small: it is ${sizeText(wantedBytes)}${ofDisk}. ` +
        `The smallest one that works is ${Math.ceil(leastBytes / MB)}MB: the node's own files and ${LEAST_BATCH_COUNT} times message.max.bytes`,
    )
  }
  if (budgetBytes < wantedBytes)
    logger.log('warn', 'lowered the disk budget to what the disk can hold', { asked: text, budgetBytes, diskBytes: totalBytes })
  return budgetSettings({ budgetBytes, baseBytes, policy: config['disk.budget.policy'] })
}
