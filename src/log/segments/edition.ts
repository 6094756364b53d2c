// The edition of a log's files tells whether a value in the `index` database still describes them. `index` is a cache: its writes may be
// lost, from the end or from the middle, or it may be a copy from an earlier time.
//
// Invariant: within one edition segment files are only appended to, or deleted from the front of the log. So a value about flushed bytes
// that was written in this edition is still true, however old it is. Before files change in any other way, a new edition is durable in
// `meta`:
// - Before the log's end is cut, the log begins anew or damage is removed: a new history, because offsets may be given to other records.
// - Before compaction replaces files: one more rewrite, because the same records move to other positions.
// Each value in `index` carries the edition in which it was written.

import type { Random } from '../../env/env.ts'

export interface Edition {
  /** A random number, different for each history of a log. */
  readonly history: number
  /** How often compaction replaced files in this history. */
  readonly rewrites: number
  /** Earlier histories, newest first. Up to `keptEndOffset` (exclusive) the log still has the records of that history. */
  readonly earlier: readonly { readonly history: number; readonly keptEndOffset: number }[]
}

/** Edition of a log that the first release made: it kept no edition in `meta`. */
export const FIRST_RELEASE_EDITION: Edition = { history: 0, rewrites: 0, earlier: [] }
/** Edition of values that the first release wrote: which files they describe is unknown. */
export const UNKNOWN: Edition = { history: -1, rewrites: 0, earlier: [] }

const RANDOM_BYTES = 6
/** Older histories are forgotten. Producer states from their time are then rebuilt from the log. */
const MAX_EARLIER = 8

/** @param after  the previous edition, and the offset at which the log is cut; undefined: no record stays */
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

/** Whether the log has the same records before `offset` as it had in that history. */
export function hasRecordsOf(edition: Edition, history: number, offset: number): boolean {
  return history === edition.history || edition.earlier.some(it => it.history === history && offset <= it.keptEndOffset)
}
