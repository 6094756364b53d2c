// Replaces the files of neighbouring segments by one, so that a crash at any moment leaves either the old files or the new one. Steps:
//
//   1. <base>.cleaned       the new file while it is written. After a crash it is deleted
//   2. <base>-<end>.swap    the new file is flushed and gets this name. Once the name is durable, this file holds the log between these
//                           offsets, and old files there no longer count
//   3. the old files        are deleted durably, except for the first
//   4. <base>.log           the new file replaces the first old file
//
// So two files never hold the same offset without a .swap file beside them. (Kafka renames the old files to .deleted instead.)

import type { Disk } from '../../env/env.ts'
import { baseOffsetOf, segmentFileName } from '../segments/segment.ts'

const DIGITS = 20

export function cleanedFileName(baseOffset: number): string {
  return `${digits(baseOffset)}.cleaned`
}

export function swapFileName(baseOffset: number, endOffset: number): string {
  return `${digits(baseOffset)}-${digits(endOffset)}.swap`
}

/** Commits a compacted file by renaming it from `.cleaned` to `.swap` (step 2 above). After a crash, recovery then finishes the swap. */
export async function commitSwap(disk: Disk, directory: string, range: { baseOffset: number; endOffset: number }): Promise<void> {
  const { baseOffset, endOffset } = range
  await disk.rename(`${directory}/${cleanedFileName(baseOffset)}`, `${directory}/${swapFileName(baseOffset, endOffset)}`)
  await disk.syncDirectory(directory)
}

/**
 * Deletes the old segment files, and renames the compacted file from `.swap` to `.log` (steps 3 and 4 above).
 * @param others  names of the old files except for the first, which the rename overwrites
 */
export async function completeSwap(
  disk: Disk,
  directory: string,
  { baseOffset, endOffset, others }: { baseOffset: number; endOffset: number; others: readonly string[] },
): Promise<void> {
  for (const name of others) await disk.remove(`${directory}/${name}`)
  if (others.length > 0) await disk.syncDirectory(directory)
  await disk.rename(`${directory}/${swapFileName(baseOffset, endOffset)}`, `${directory}/${segmentFileName(baseOffset)}`)
  await disk.syncDirectory(directory)
}

/**
 * Finishes a replacement that a crash interrupted.
 * @param names  the files in the log's folder
 * @returns the file names after the swaps
 */
export async function finishSwaps(disk: Disk, directory: string, names: readonly string[]): Promise<readonly string[]> {
  let left = names.filter(name => !/^\d{20}\.cleaned$/.test(name))
  for (const name of names) if (!left.includes(name)) await disk.remove(`${directory}/${name}`)
  for (const name of names) {
    const match = /^(\d{20})-(\d{20})\.swap$/.exec(name)
    if (match === null) continue
    const [baseOffset, endOffset] = [Number(match[1]), Number(match[2])]
    const others = left.filter(other => {
      const base = baseOffsetOf(other)
      return base !== undefined && base > baseOffset && base < endOffset
    })
    await completeSwap(disk, directory, { baseOffset, endOffset, others })
    const replaced = segmentFileName(baseOffset)
    left = [...left.filter(other => other !== name && other !== replaced && !others.includes(other)), replaced].sort()
  }
  return left
}

function digits(offset: number): string {
  return String(offset).padStart(DIGITS, '0')
}
