// Ottla reacts to failures sooner than Kafka, so a program can pass a test here and fail there. With timing=kafka it is as slow as Kafka.
// The keys below get Kafka's defaults then, and these mechanisms, which Kafka does not have, are off (search for `isQuick`):
// - A closed connection to a node counts as its death at once, for its leaderships and for the quorum.
// - A new process of a broker replaces the old one at once. In Kafka it waits until the session of the old one is over.
// - A new controller counts the time that its predecessor has been silent before.
// - Leaderships return to a preferred replica 1.5 s after it is in sync, and not only every leader.imbalance.check.interval.seconds.
// - Answers about leaders wait for a ping of those leaders, and for an election that is under way.
// - Metadata lists a fenced broker until Kafka would have fenced it.
// - A transaction is aborted as soon as it times out, and not at the next check, which Kafka makes every 10 s.
// - Members of consumer, share and streams groups are told to send heartbeats sooner than configured.
// - A member gets the topics of a new regular expression with the same heartbeat, and not with the next one.
// - The first response to a member of a streams group already counts the internal topics that the request has created.
// Facts: KRaftConfigs, QuorumConfig, ReplicationConfigs and GroupCoordinatorConfig of Kafka 4.
import type { ConfigKey } from './keys.ts'

export const TIMINGS = ['quick', 'kafka'] as const
export type Timing = (typeof TIMINGS)[number]

/** Kafka's default of each key whose default is quicker here. */
export const KAFKA_TIMING: { readonly [Key in ConfigKey]?: string } = {
  'broker.heartbeat.interval.ms': '2000',
  'broker.session.timeout.ms': '9000',
  'controller.quorum.fetch.timeout.ms': '2000',
  'controller.quorum.election.timeout.ms': '1000',
  'replica.lag.time.max.ms': '30000',
  'group.initial.rebalance.delay.ms': '3000',
  'group.streams.initial.rebalance.delay.ms': '3000',
  'group.consumer.assignment.interval.ms': '1000',
  'group.share.assignment.interval.ms': '1000',
  'group.streams.assignment.interval.ms': '1000',
  'broker.demotion.enable': 'false',
  'gossip.enable': 'false',
}

export function isQuick({ timing }: { readonly timing: Timing }): boolean {
  return timing === 'quick'
}
