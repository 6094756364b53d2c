// Warns before the offsets of a group are changed under a consumer that is no member of it.
import type { KafkaOptions } from '../../../src/index.ts'
import { warn } from '../terminal/output.ts'

/** @param partitions  those that are changed. Default: all */
export async function warnOfCommitter(
  connection: KafkaOptions,
  groupId: string,
  partitions?: readonly { readonly topic: string; readonly partition: number }[],
): Promise<void> {
  const { committerWarning, withClient } = await import('../../../src/index/command-line/consumers.ts')
  const warning = await withClient(connection, (env, kafka) => committerWarning(env, kafka, { groupId, partitions }))
  if (warning !== undefined) warn(`Warning: ${warning}`)
}
