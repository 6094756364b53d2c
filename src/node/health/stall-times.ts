// Tells from samples for how long each of several things has had work, and has not moved.

export class StallTimes<Key> {
  #stalls = new Map<Key, { readonly position: number; readonly sinceMs: number }>()
  #sampledMs = 0

  /** @param positionOf  returns a number that changes with each progress; undefined while there is no work */
  sample(keys: Iterable<Key>, positionOf: (key: Key) => number | undefined, now: number): void {
    const before = this.#stalls
    if (before.size > 0) this.#stalls = new Map()
    this.#sampledMs = now
    for (const key of keys) {
      const position = positionOf(key)
      if (position === undefined) continue
      const stall = before.get(key)
      this.#stalls.set(key, stall?.position === position ? stall : { position, sinceMs: now })
    }
  }

  /** In whole milliseconds, as of the last sample. */
  of(key: Key): number {
    return Math.round(this.#sampledMs - (this.#stalls.get(key)?.sinceMs ?? this.#sampledMs))
  }

  /** True if the last sample has another position. */
  hasMoved(key: Key, position: number): boolean {
    return (this.#stalls.get(key)?.position ?? position) !== position
  }

  get longestMs(): number {
    let longestMs = 0
    for (const key of this.#stalls.keys()) longestMs = Math.max(longestMs, this.of(key))
    return longestMs
  }
}
