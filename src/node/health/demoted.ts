// Remembers demotions beyond the end of a broker's process, where the image forgets them.
import type { MetadataPublisher } from '../../metadata/image/publisher.ts'

/**
 * Must be called before the publisher starts.
 * @returns the ids of the brokers whose present or last process was demoted. The set changes
 */
export function followDemotions(publisher: MetadataPublisher): ReadonlySet<number> {
  const demoted = new Set<number>()
  publisher.subscribe({
    applied(changes) {
      for (const change of changes) {
        if (change.type !== 'brokerChanged') continue
        const { brokerId, broker, previous } = change
        if (broker?.demotion !== undefined) demoted.add(brokerId)
        else if (broker?.brokerEpoch !== previous?.brokerEpoch && previous?.demotion === undefined) demoted.delete(brokerId)
      }
    },
  })
  return demoted
}
