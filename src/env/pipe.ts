// The bytes that a socket was given and has not passed on yet, for the sockets that Ottla makes itself: within one process, in a
// simulation, and behind a cut in a test. A pipe is plain data, because a test runner may load the code of its two ends separately.

export interface Pipe {
  /** The writer is asked to wait while more bytes than these are in the pipe. */
  readonly highWaterBytes: number
  /** Chunks of the writer, not copied. */
  chunks: Uint8Array[]
  waitingBytes: number
  /** Total bytes that have left. */
  takenBytes: number
  /** The callbacks of writes, oldest first. Each is due when the stream's first `atBytes` are no longer read from the writer's memory. */
  readonly undone: { atBytes: number; readonly done: () => void }[]
  /** True if the writer was asked to wait, and has had no `drain` since. */
  owesDrain: boolean
}

export function newPipe(highWaterBytes: number): Pipe {
  return { highWaterBytes, chunks: [], waitingBytes: 0, takenBytes: 0, undone: [], owesDrain: false }
}

export function put(pipe: Pipe, chunks: readonly Uint8Array[], done: (() => void) | undefined): void {
  for (const chunk of chunks) {
    if (chunk.length === 0) continue
    pipe.chunks.push(chunk)
    pipe.waitingBytes += chunk.length
  }
  if (done !== undefined) pipe.undone.push({ atBytes: pipe.takenBytes + pipe.waitingBytes, done })
}

/** The result of `Socket.write`. After false, the pipe owes a `drain`. */
export function acceptsMore(pipe: Pipe): boolean {
  const accepts = pipe.waitingBytes <= pipe.highWaterBytes
  pipe.owesDrain ||= !accepts
  return accepts
}

/** Removes up to `maxBytes` from the beginning, without a copy. */
export function take(pipe: Pipe, maxBytes: number): Uint8Array[] {
  const sizeBytes = Math.min(maxBytes, pipe.waitingBytes)
  pipe.waitingBytes -= sizeBytes
  pipe.takenBytes += sizeBytes
  let leftBytes = sizeBytes
  let wholeCount = 0
  while (leftBytes > 0 && pipe.chunks[wholeCount]!.length <= leftBytes) leftBytes -= pipe.chunks[wholeCount++]!.length
  const taken = pipe.chunks.splice(0, wholeCount)
  if (leftBytes > 0) {
    const split = pipe.chunks[0]!
    taken.push(split.subarray(0, leftBytes))
    pipe.chunks[0] = split.subarray(leftBytes)
  }
  return taken
}

/** Drops the waiting bytes. Their callbacks become due with the last byte that has left. */
export function dropWaiting(pipe: Pipe): void {
  pipe.chunks = []
  pipe.waitingBytes = 0
  for (const write of pipe.undone) write.atBytes = Math.min(write.atBytes, pipe.takenBytes)
}

/** Removes the oldest callback if it is due. @param copiedBytes  default: all bytes that have left are copied */
export function nextDone(pipe: Pipe, copiedBytes: number = pipe.takenBytes): (() => void) | undefined {
  return pipe.undone.length > 0 && pipe.undone[0]!.atBytes <= copiedBytes ? pipe.undone.shift()!.done : undefined
}
