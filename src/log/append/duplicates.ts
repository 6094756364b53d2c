// Produce results for batches that are not appended: duplicates, and batches that the producer state rejects.
import * as batch from '../../protocol/batch.ts'
import { type ProducerBatch, readProducerBatch } from '../batches/producer-batch.ts'
import type { LogConfig } from '../config.ts'
import type { ProducerState, RememberedBatch } from '../producers/producer-state.ts'
import { type AppendResult, rejected } from './append-result.ts'

export interface JudgingLog {
  readonly config: LogConfig
  readonly producers: ProducerState
  readonly logEndOffset: number
}

/** Returns the result for a duplicate or rejected batch; undefined if the batch may be appended. */
export function judgeSequence(
  { config, producers }: JudgingLog,
  it: ProducerBatch,
  o: { readonly origin: 'client' | 'coordinator'; readonly transactionVersion?: number | undefined },
): AppendResult | undefined {
  const judgement = producers.judge(it, o)
  if (judgement.type === 'reject') return rejected(judgement.errorCode, judgement.errorMessage)
  return judgement.type === 'append' ? undefined : duplicateOf(judgement.of, config)
}

/**
 * Lets the retry of an already stored batch succeed even when an append would be refused.
 * @returns the original offsets; undefined if the batch is not a known duplicate
 */
export function findStored({ config, producers, logEndOffset }: JudgingLog, b: Buffer): AppendResult | undefined {
  if (b.length < batch.BATCH_HEADER_BYTES || batch.isControl(b, 0)) return undefined
  const it = readProducerBatch(b, 0)
  const found = it?.type === 'data' ? producers.findDuplicate(it) : undefined
  // Just after the disk fills up, the producer state may still list discarded batches. They are past the log end offset.
  if (found === undefined || found.lastOffset >= logEndOffset || !batch.crcIsValid(b, 0)) return undefined
  return duplicateOf(found, config)
}

function duplicateOf({ baseOffset, lastOffset, timestamp }: RememberedBatch, config: LogConfig): AppendResult {
  const logAppendTimeMs = config.messageTimestampType === 'LogAppendTime' ? timestamp : -1
  return { ok: true, baseOffset, lastOffset, logAppendTimeMs, duplicate: true, sizeBytes: 0 }
}
