// Answers to a producer without an append: its batch is in the log already, or its sequence is refused.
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

/** undefined: the batch may be appended. */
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
 * The answer to a retry of a stored batch, when nothing can be appended now. undefined: the batch is not in the log, or that is unknown.
 */
export function findStored({ config, producers, logEndOffset }: JudgingLog, b: Buffer): AppendResult | undefined {
  if (b.length < batch.BATCH_HEADER_BYTES || batch.isControl(b, 0)) return undefined
  const it = readProducerBatch(b, 0)
  const found = it?.type === 'data' ? producers.findDuplicate(it) : undefined
  // On a full disk the log's end is given up first, and the producer state is rebuilt a little later.
  if (found === undefined || found.lastOffset >= logEndOffset || !batch.crcIsValid(b, 0)) return undefined
  return duplicateOf(found, config)
}

function duplicateOf({ baseOffset, lastOffset, timestamp }: RememberedBatch, config: LogConfig): AppendResult {
  const logAppendTimeMs = config.messageTimestampType === 'LogAppendTime' ? timestamp : -1
  return { ok: true, baseOffset, lastOffset, logAppendTimeMs, duplicate: true, sizeBytes: 0 }
}
