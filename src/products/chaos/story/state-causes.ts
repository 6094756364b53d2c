// The causes that only the final state shows, one row each.
import type { Remedy } from './advice.ts'

/** test/products/chaos/program-run/states.exam.ts has a program that follows each remedy. */
export const STATE_CAUSES = {
  'write-missing': {
    text: 'So after a fault it skips a write, and continues.',
    remedy: { any: 'do all writes of an input in one transaction, await it, and try again after an error. Commit the offset only then' },
  },
  'sum-repeated': {
    text: 'So it has added the same input twice.',
    remedy: { any: 'store the id of each input under a unique key, in one transaction with the sum, and add only if the id is new' },
  },
  'stale-overwrite': {
    text: 'So an older event overwrites a newer one.',
    remedy: {
      any: 'store the version or the offset of the newest event in the row, and update the row only for an event with a higher version or offset',
    },
  },
} satisfies Record<string, { readonly text: string; readonly remedy: Remedy }>

export type StateCauseName = keyof typeof STATE_CAUSES
