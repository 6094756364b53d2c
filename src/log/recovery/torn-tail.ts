// Tells the end of a log that a crash left unfinished from one that may hold acknowledged records.
// A crash leaves a batch that the file ends in, zeros, or bytes that are no batch. A flipped bit leaves a batch of full length, and intact
// ones behind it. A power cut can leave that too, because unflushed pages reach the disk in any order, so nothing proves which it was.

import type { DiskFile } from '../../env/env.ts'
import * as batch from '../../protocol/batch.ts'
import { BATCH_HEADER_BYTES, BATCH_MAGIC } from '../../protocol/batch.ts'
import { findHeader } from '../batches/walk.ts'

/** The offsets of one segment differ by less. */
const MAX_OFFSET_DELTA = 2 ** 31
/** The checksum of a batch whose length is damaged is tried up to this size. */
const MAX_GUESSED_BYTES = 128 * 1024 * 1024

/**
 * Whether a batch of full length may stand in the file at or after the damage. When in doubt, the answer is yes.
 * @param damage  its position, and the offset that was expected there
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
  // The length itself may be damaged. Then the checksum fits the rest of the file.
  const rest = await file.read(position, left)
  batch.setLength(rest, 0, left - batch.LOG_OVERHEAD)
  return batch.crcIsValid(rest, 0)
}
