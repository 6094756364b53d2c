// Leaves the event loop to others between two TLS handshakes. A client's first message is answered with a key exchange and a signature,
// which take a millisecond or more of the one thread. If fifty clients sent theirs together, everybody else would wait for all of them.
// So one handshake begins at a time, and the next one waits: handshakes get about half of the time.

/** The later messages of a handshake, and its socket, cost as much again as the first message. That work falls into the pause. */
const PAUSE_FACTOR = 3
/** A handshake seems to take longer when the process stood still. */
const MAX_PAUSE_MS = 50

export interface TurnsClock {
  /** Monotonic, in milliseconds. */
  now(): number
  /** Calls `work` when the event loop has read all sockets. */
  nextRound(work: () => void): void
  /** Calls `work` after the work that the current call has queued for its end. */
  atEnd(work: () => void): void
  setTimer(ms: number, work: () => void): void
}

export class HandshakeTurns {
  readonly #clock: TurnsClock
  readonly #waiting: (() => void)[] = []
  #isBusy = false

  constructor(clock: TurnsClock) {
    this.#clock = clock
  }

  /** Calls `begin` when its turn has come, in the order of the calls. */
  take(begin: () => void): void {
    this.#waiting.push(begin)
    if (this.#isBusy) return
    this.#isBusy = true
    this.#clock.nextRound(this.#next)
  }

  readonly #next = (): void => {
    const begin = this.#waiting.shift()
    this.#isBusy = begin !== undefined
    if (begin === undefined) return
    const beganMs = this.#clock.now()
    begin()
    this.#clock.atEnd(() => this.#clock.setTimer(Math.min((this.#clock.now() - beganMs) * PAUSE_FACTOR, MAX_PAUSE_MS), this.#next))
  }
}
