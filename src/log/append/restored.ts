// Appends batches on a leader and keeps their original offsets. Either all batches are appended or none. They come from:
// - a backup that is being restored (src/protocol/stored/restored-batches.ts), or
// - a replica that accepted them while its metadata log had diverged from the cluster's (src/node/recovery/split-logs.ts).
import * as batch from '../../protocol/batch.ts'
import { INVALID_RECORD, KAFKA_STORAGE_ERROR, KafkaError, OFFSET_OUT_OF_RANGE } from '../../protocol/errors.ts'
import { FIRST_RESTORED_PRODUCER_ID, MAX_OFFSET_STEP } from '../../protocol/stored/restored-batches.ts'
import { checkFetchedBatch } from '../batches/verify.ts'
import type { LogState } from '../state/state.ts'
import { appendFromLeader } from './append.ts'
import { type AppendResult, rejected } from './append-result.ts'

/** Disables the leader epoch check, because restored batches are stamped with the current leader epoch. */
const ANY_EPOCH = { latestEpoch: -1 }

export interface RestoredAppend {
  readonly leaderEpoch: number
  /** The source of the batches. Batches from an archive must use producer ids from the range that is reserved for restores. */
  readonly origin: 'archive' | 'replica'
}

/** @param sent  one or more whole batches. The log copies them, so the caller may reuse the buffer */
export function appendRestored(log: LogState, sent: Buffer, { leaderEpoch, origin }: RestoredAppend): AppendResult {
  if (log.refusal !== undefined) return rejected(KAFKA_STORAGE_ERROR, `Cannot append to the log: ${log.refusal.message}`)
  const records = Buffer.from(sent)
  const baseOffset = log.logEndOffset
  try {
    let logEndOffset = baseOffset
    for (let p = 0; p < records.length; p += batch.batchSize(records, p)) {
      checkBatch(records, p, { logEndOffset, origin })
      batch.setLeaderEpoch(records, p, leaderEpoch)
      logEndOffset = batch.lastOffset(records, p) + 1
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return rejected(error.code === OFFSET_OUT_OF_RANGE ? error.code : INVALID_RECORD, error.message.replace('The leader', 'The restore'))
  }
  appendFromLeader(log, records, {})
  return { ok: true, baseOffset, lastOffset: log.logEndOffset - 1, logAppendTimeMs: -1, duplicate: false, sizeBytes: records.length }
}

/** Checks a restored batch's checksum, offsets and producer id. @throws KafkaError */
function checkBatch(
  records: Buffer,
  p: number,
  { logEndOffset, origin }: Pick<RestoredAppend, 'origin'> & { readonly logEndOffset: number },
): void {
  checkFetchedBatch(records, p, { logEndOffset, epochs: ANY_EPOCH }, false)
  const [lastOffset, producerId] = [batch.lastOffset(records, p), batch.producerId(records, p)]
  if (lastOffset - logEndOffset >= MAX_OFFSET_STEP)
    throw new KafkaError(INVALID_RECORD, `Offset ${lastOffset} is too far beyond the log end offset ${logEndOffset}`)
  if (origin === 'archive' && producerId !== -1 && !(producerId >= FIRST_RESTORED_PRODUCER_ID && Number.isSafeInteger(producerId)))
    throw new KafkaError(INVALID_RECORD, `Producer id ${producerId} is outside the range that is reserved for restored batches`)
}
