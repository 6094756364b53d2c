// An edition is a version number for a log's segment files. It detects stale entries in the `index` database, which is only a cache: any of
// its writes may be lost, or it may be restored from an old backup. Each entry is tagged with the edition at the time of writing.
//
// Invariant: within one edition, segment files are only appended to, or deleted from the start of the log. So an entry about flushed bytes
// stays true for the whole edition. Before files change in any other way, a new edition is synced to the `meta` database:
// - Truncation starts a new `history`, because offsets may be reused for other records. So does emptying the log, or removing damage.
// - Compaction increments `rewrites`, because the same records move to other file positions.
//
// Example: in history A, `index` has producer snapshots at offsets 50 and 100, and a checkpoint at 100. The follower truncates to 80, which
// starts history B, and fetches other records up to 120. Then a power cut loses all writes to `index` since the truncation. Recovery
// ignores the checkpoint and the snapshot at 100, because they are from A. It may use the snapshot at 50, because B kept A's records below
// 80.

import type { Random } from '../../env/env.ts'

export interface Edition {
  /** A random id that changes whenever the log is truncated or emptied. */
  readonly history: number
  /** Number of times that compaction has replaced segment files since the log was last truncated or emptied. */
  readonly rewrites: number
  /** The log's `history` ids before its latest truncations, newest first. Each id's records below `keptEndOffset` were never truncated. */
  readonly earlier: readonly { readonly history: number; readonly keptEndOffset: number }[]
}

/** The edition (version of the files) that is assumed for a log from Ottla's first release, which stored none. */
export const FIRST_RELEASE_EDITION: Edition = { history: 0, rewrites: 0, earlier: [] }
/** The edition of index entries from Ottla's first release. They do not say which version of the files they describe, so may be stale. */
export const UNKNOWN: Edition = { history: -1, rewrites: 0, earlier: [] }

const RANDOM_BYTES = 6
/** Maximum length of `Edition.earlier`. Producer snapshots from before that many truncations are ignored, and rebuilt from the log. */
const MAX_EARLIER = 8

/**
 * Creates a new edition (version id) for a log's files after a truncation, so that cached data about the removed records is not used.
 * @param after  the old edition and the new log end offset; undefined if no record stays
 */
export function newHistory(random: Random, after?: { readonly edition: Edition; readonly keptEndOffset: number }): Edition {
  const history = 1 + random.bytes(RANDOM_BYTES).readUIntBE(0, RANDOM_BYTES)
  if (after === undefined) return { history, rewrites: 0, earlier: [] }
  const { edition, keptEndOffset } = after
  const earlier = [
    { history: edition.history, keptEndOffset },
    ...edition.earlier.map(it => ({ ...it, keptEndOffset: Math.min(it.keptEndOffset, keptEndOffset) })),
  ]
  return { history, rewrites: 0, earlier: earlier.slice(0, MAX_EARLIER) }
}

export function isSame(a: Edition, b: Edition): boolean {
  return a.history === b.history && a.rewrites === b.rewrites
}

/** Whether the records below `offset` have survived all truncations since the log had this `history` id. */
export function hasRecordsOf(edition: Edition, history: number, offset: number): boolean {
  return history === edition.history || edition.earlier.some(it => it.history === history && offset <= it.keptEndOffset)
}
