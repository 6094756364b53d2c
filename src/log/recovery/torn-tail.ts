// Decides whether the damaged tail of a log is only an unfinished write, or may hold acknowledged records.
// - An unfinished write leaves a partial batch, zeros or garbage. Such a tail can be deleted.
// - A flipped bit leaves a batch of full length, perhaps followed by intact batches. A power cut can leave the same, because unflushed
//   pages reach the disk in any order. The two cannot be told apart, so such a tail is kept for the operator.

import type { DiskFile } from '../../env/env.ts'
import * as batch from '../../protocol/batch.ts'
import { BATCH_HEADER_BYTES, BATCH_MAGIC } from '../../protocol/batch.ts'
import { findHeader } from '../batches/walk.ts'

/** Two offsets in the same segment differ by less than this. */
const MAX_OFFSET_DELTA = 2 ** 31
/**
 * To detect a damaged length field, the rest of the file is checksummed as one batch, if it has at most this size. If it is larger, a
 * plausible header is enough to assume a whole batch.
 */
const MAX_GUESSED_BYTES = 128 * 1024 * 1024

/**
 * Whether the file may hold a full-length batch at or after the damage. Returns true when in doubt.
 * @param damage  the byte position of the damage, and the offset that was expected there
 */
export async function mayHoldBatch(file: DiskFile, damage: { readonly position: number; readonly offset: number }): Promise<boolean> {
  if (await isDamagedBatch(file, damage)) return true
  const follows = (baseOffset: number) => baseOffset > damage.offset && baseOffset - damage.offset < MAX_OFFSET_DELTA
  return (await findHeader(file, damage.position + 1, follows)) !== undefined
}

async function isDamagedBatch(file: DiskFile, { position, offset }: { position: number; offset: number }): Promise<boolean> {
  const left = file.size - position
  if (left < BATCH_HEADER_BYTES) return false
  const header = await file.read(position, BATCH_HEADER_BYTES)
  const size = batch.batchSize(header, 0)
  const isBatch = batch.magic(header, 0) === BATCH_MAGIC || batch.baseOffset(header, 0) === offset
  if (!isBatch || left > MAX_GUESSED_BYTES) return isBatch
  if (size >= BATCH_HEADER_BYTES && size <= left) return true
  // Perhaps only the length field is damaged. Treat the rest of the file as one batch, and see whether its checksum matches.
  const rest = await file.read(position, left)
  batch.setLength(rest, 0, left - batch.LOG_OVERHEAD)
  return batch.crcIsValid(rest, 0)
}
