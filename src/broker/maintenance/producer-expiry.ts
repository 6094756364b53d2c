// Forgets idle producers every producer.id.expiration.check.interval.ms.
import type { Broker } from '../broker.ts'

export function expireProducers({ env, config, replicas }: Broker): { close(): void } {
  const intervalMs = config['producer.id.expiration.check.interval.ms']
  // The retention check also expires producers, so this timer is needed only if its interval is shorter.
  let timer = intervalMs < config['log.retention.check.interval.ms'] ? env.clock.setTimer(intervalMs, check) : undefined
  return {
    close() {
      timer?.cancel()
      timer = undefined
    },
  }

  async function check(): Promise<void> {
    await Promise.all(replicas.all().map(({ log }) => log.forgetExpiredProducers(env.clock.wallTime())))
    if (timer !== undefined) timer = env.clock.setTimer(intervalMs, check)
  }
}
