// Counts the lag of groups in the logs of partitions that this broker leads. The rule: src/metrics/lag.ts.
import { releaseAll } from '../../limits/read-memory.ts'
import { countLags, type LagLimits } from '../../metrics/lag.ts'
import { KafkaError } from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'

/** The next offset that a group will read, in a partition on this broker. */
export interface LocalPosition {
  readonly replica: LocalReplica
  readonly offset: number
}

/**
 * Counts the records after each position.
 * @param mayRead  called before each log read. Once it returns false, each remaining offset is assumed to be one record
 */
export function localLags(
  positions: readonly LocalPosition[],
  limits: LagLimits,
  mayRead: () => Promise<boolean> = async () => true,
): Promise<number[]> {
  const backlogs = positions.map(({ replica: { log, highWatermark }, offset }) => ({
    log,
    startOffset: Math.max(offset, log.logStartOffset),
    endOffset: highWatermark,
  }))
  return countLags(
    backlogs,
    async ({ log, endOffset }, { offset, maxBytes }, take) => {
      // Do not download remote segments just to count lag.
      if (!(await mayRead()) || offset < log.localStartOffset) return
      try {
        const { chunks, bufferRefs = [] } = await log.read({ offset, endOffset, maxBytes, minOneBatch: true, withEmpty: true })
        try {
          for (const chunk of chunks) take(chunk)
        } finally {
          releaseAll(bufferRefs)
        }
      } catch (error) {
        // The log was closed meanwhile, or retention has deleted the records.
        if (!(error instanceof KafkaError)) throw error
      }
    },
    limits,
  )
}
