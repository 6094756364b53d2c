// A broker of a cluster registers its logs with the verdicts of their recovery, unless the data directory as a whole is an old copy
// (../directory/directory-memory.ts) or comes from another history of the metadata (../recovery/split-logs.ts).

import type { Orphan } from '../../broker/transactions/orphans.ts'
import type { Env } from '../../env/env.ts'
import type { RegisteredPartition } from '../../metadata/decide/brokers.ts'
import { type DirectoryMemory, whyOld } from '../directory/directory-memory.ts'
import { readSplit, type SplitNote } from '../recovery/other-history.ts'
import { type OpenedLogs, type ReconciledLogs, reconcileLogs } from '../recovery/split-logs.ts'
import { readOrphans } from '../recovery/split-transactions.ts'

interface Directory extends OpenedLogs {
  readonly directory: string
  readonly memory: DirectoryMemory
}

export interface JudgedLogs extends ReconciledLogs {
  /** The transactions that another history of the metadata may have left open. */
  readonly orphans?: readonly Orphan[]
}

/** @param opened  the result of opening each log */
export async function judgeLogs(env: Env, o: Directory, opened: readonly RegisteredPartition[]): Promise<JudgedLogs> {
  const split = await readSplit(o.meta)
  const isOld = isOldDirectory(env, o, split)
  const { verdicts: found, registered } = await reconcileLogs(env, o, { split, found: opened })
  // The controller then relies on none of the copies until they have caught up.
  const verdicts = isOld ? found.map(log => ({ ...log, verdict: 'corrupt' as const })) : found
  return { verdicts, registered, orphans: await readOrphans(o.meta) }
}

function isOldDirectory(env: Env, { directory, member, memory: { seen } }: Directory, split: SplitNote | undefined): boolean {
  const { identity, publisher, quorum } = member
  const registered = publisher.image.brokers.get(identity.nodeId)
  // A node that has given up its history has emptied its metadata log itself.
  const metadataEndOffset = split?.endOffset ?? member.metadataEndOffset
  const lostMetadataOffset = split !== undefined && quorum.lostOffset <= split.endOffset ? 0 : quorum.lostOffset
  const cause = whyOld({ seen, registered, identity, metadataEndOffset, lostMetadataOffset })
  if (cause === undefined) return false
  env.logger.log('error', 'found an old copy of the data directory', {
    directory,
    cause,
    effect: "this broker's replicas cannot lead or join the ISR until they have caught up with other replicas",
    advice:
      'start the other nodes. If no other node has a complete replica of a partition, it stays offline until you run an unclean election',
  })
  return true
}
