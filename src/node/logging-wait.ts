// A node that waits for other nodes writes so to its log every few seconds. Otherwise an operator could only guess why it does not start.
import type { Env, Timer } from '../env/env.ts'

const LOG_EVERY_MS = 5000

/** Settles as `promise` does. Until then, `event` is logged every five seconds. */
export async function loggingWait<T>(env: Env, promise: Promise<T>, event: string): Promise<T> {
  const since = env.clock.now()
  const wait = (): Timer =>
    env.clock.setTimer(LOG_EVERY_MS, () => {
      env.logger.log('warn', event, { seconds: Math.round((env.clock.now() - since) / 1000) })
      timer = wait()
    })
  let timer = wait()
  try {
    return await promise
  } finally {
    timer.cancel()
  }
}
