// Makes a failure smaller: finds the fewest faults with which a run still fails in the same way.

/**
 * Removes items while `fails` still returns true:
 * first all of them, then halves, then smaller and smaller parts, until each remaining item is needed.
 */
export async function shrink<T>(items: readonly T[], fails: (some: readonly T[]) => Promise<boolean>): Promise<readonly T[]> {
  let kept = items
  for (let size = kept.length; size > 0;) {
    const before = kept.length
    for (let at = 0; at < kept.length;) {
      const fewer = [...kept.slice(0, at), ...kept.slice(at + size)]
      if (await fails(fewer)) kept = fewer
      else at += size
    }
    // An item that was needed before may no longer be needed, because others were removed after it was tried.
    if (size > 1) size = Math.ceil(Math.min(size, kept.length) / 2)
    else if (kept.length === before) return kept
  }
  return kept
}

/** Returns the error without the numbers that differ from run to run. */
export function wayOf(reason: string): string {
  return reason.split('\n', 1)[0]!.replaceAll(/\d[\d, .]*/g, '#')
}
