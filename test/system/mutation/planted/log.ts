// Bugs in the logs, their recovery, and the disk budgets that shorten them.
import type { Mutant } from '../mutants.ts'

export const LOG_MUTANTS: readonly Mutant[] = [
  {
    name: 'recovery uses an outdated index',
    file: 'src/log/segments/catalog.ts',
    text: 'const isCurrent = (entry: WithEdition) => isSame(entry.edition, edition)',
    replacement: 'const isCurrent = (entry: WithEdition) => isSame(entry.edition, entry.edition)',
    caughtBy: 'test/log/recovery/stale-index.test.ts',
  },
  {
    name: 'an index that is older than the last segments hides them after an orderly close',
    file: 'src/log/recovery/recovery.ts',
    text: ' || (await this.#continuesPast(checkpoint, closed.length > 0))',
    replacement: '',
    caughtBy: 'test/log/recovery/stale-index.test.ts',
  },
  {
    name: 'the lost end of a segment counts as a gap from compaction',
    file: 'src/log/recovery/recovery.ts',
    text: 'if (base !== expected) {',
    replacement: "if (base < expected || (base > expected && !this.#state.marks.has('gaps'))) {",
    caughtBy: 'test/log/recovery/compacted.test.ts',
  },
  {
    name: 'a full disk prevents the index from being stored, so that the shutdown is not clean',
    file: 'src/log/log-store.ts',
    text: 'if (!isIgnorableIndexError(error)) throw error',
    replacement: 'throw error',
    caughtBy: 'test/log/recovery/stale-index.test.ts',
  },
  {
    name: 'a log cannot be deleted while the disk is full',
    file: 'src/log/segments/catalog.ts',
    text: 'if (!isFullDisk(error)) ignoreIfUnreadable(error)',
    replacement: 'ignoreIfUnreadable(error)',
    caughtBy: 'test/log/recovery/stale-index.test.ts',
  },
  {
    name: 'a disk budget takes the fastest group for the slowest',
    file: 'src/broker/disk-budget/unread.ts',
    text: 'position.offset < slowest.offset',
    replacement: 'position.offset > slowest.offset',
    caughtBy: 'test/fuzz/budget.exam.ts',
  },
  {
    name: 'a disk budget goes by the coordinators that have answered',
    file: 'src/broker/disk-budget/positions.ts',
    text: 'responses.length === leaderIds.size && ',
    replacement: '',
    also: [{ file: 'src/broker/disk-budget/positions.ts', text: 'if (leaderIds.has(-1)) return undefined', replacement: '' }],
    caughtBy: 'test/broker/disk-budget/replicas.test.ts',
  },
  {
    name: 'a leader carries out the order of a disk budget unchecked',
    file: 'src/broker/disk-budget/budget-requests.ts',
    text: 'endOffset > deletableEndOffset(read, { takesUnread, wallTime: clock.wallTime() })',
    replacement: 'endOffset > read.lastStableOffset',
    caughtBy: 'test/broker/disk-budget/replicas.test.ts',
  },
  {
    name: 'a leader ignores the disk budget of its followers',
    file: 'src/broker/disk-budget/grants.ts',
    text: ' || leader?.followers.has(nodeId) === true',
    replacement: '',
    caughtBy: 'test/broker/disk-budget/replicas.test.ts',
  },
  {
    name: 'with tiered storage, a segment leaves the disk without a copy',
    file: 'src/log/tiers.ts',
    text: 'Math.min(archivedOffset ?? localStartOffset, lastStableOffset)',
    replacement: 'Math.max(archivedOffset ?? localStartOffset, lastStableOffset)',
    caughtBy: 'test/log/remote/tiers.test.ts',
  },
  {
    name: 'with tiered storage, the marker of an aborted transaction is looked for in one segment only',
    file: 'src/log/remote/remote-log.ts',
    text: 'if (description.endOffset === offset) stableOffset = description.stableOffset',
    replacement: 'stableOffset = offset',
    caughtBy: 'test/log/remote/model.test.ts',
  },
]
