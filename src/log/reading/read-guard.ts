// Error handling for reads of segment files. An error fails only that read, and does not stop the node. If compaction replaced the file
// during the read, the read is retried with the new file.

import { EnvError } from '../../env/env.ts'
import { isMissing } from '../../env/files.ts'
import { CORRUPT_MESSAGE, KAFKA_STORAGE_ERROR, KafkaError, ProtocolError } from '../../protocol/errors.ts'
import { DamagedLogError } from '../batches/walk.ts'
import { foundDamage } from '../state/failure.ts'
import type { LogState } from '../state/state.ts'

/**
 * Call this before compaction replaces segment files. A read that finds its file missing then waits and retries.
 * @returns the function to call once `log.segments` holds the new segments
 */
export function beginReplacing({ reads }: LogState): () => void {
  let replaced = () => {}
  reads.replacing = new Promise(resolve => (replaced = resolve))
  return () => {
    reads.replacing = undefined
    reads.replacedCount++
    replaced()
  }
}

/**
 * Runs `read`, retries it if compaction replaced its file, and converts storage errors to Kafka errors.
 * @throws KafkaError KAFKA_STORAGE_ERROR | CORRUPT_MESSAGE
 */
export async function guardedRead<T>(log: LogState, read: () => Promise<T>): Promise<T> {
  const { reads } = log
  for (;;) {
    const before = reads.replacedCount
    try {
      return await read()
    } catch (error) {
      const isGone = isMissing(error)
      if (!isGone || (reads.replacing === undefined && reads.replacedCount === before)) throw toKafkaError(log, error)
      await reads.replacing
    }
  }
}

function toKafkaError(log: LogState, error: unknown): unknown {
  if (!(error instanceof EnvError || error instanceof DamagedLogError || error instanceof ProtocolError)) return error
  const { name } = log.directory
  log.shared.env.logger.log('error', 'failed to read a log', { ...name, error })
  if (error instanceof DamagedLogError) foundDamage(log, error)
  const code = error instanceof ProtocolError ? CORRUPT_MESSAGE : KAFKA_STORAGE_ERROR
  return new KafkaError(code, `The log of ${name.topic}-${name.partition} cannot be read: ${error.message}`, { cause: error })
}
