// The timers of `Clock` never keep a process alive, so that a program with an embedded node can end.
// This function is for programs that must stay alive until they have an answer.

import { clearInterval, clearTimeout, setInterval, setTimeout } from './time.ts'

const NEVER_MS = 2 ** 31 - 1

/** Keeps the process alive until the returned function is called. Several calls are independent of each other. */
export function holdProcess(): () => void {
  const timer = setInterval(() => undefined, NEVER_MS)
  return () => clearInterval(timer)
}

/** As `holdProcess`, but at most for this time. */
export function holdProcessFor(limitMs: number): () => void {
  const timer = setTimeout(() => undefined, Math.min(limitMs, NEVER_MS))
  return () => clearTimeout(timer)
}

/** Keeps the process alive until the result of `work` is there. */
export async function holdWhile<T>(work: () => Promise<T>): Promise<T> {
  const release = holdProcess()
  try {
    return await work()
  } finally {
    release()
  }
}
