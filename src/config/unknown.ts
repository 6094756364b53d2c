// Explains why a key is not in the table: it is misspelt, it is a Kafka key without effect here,
// or it is refused because ignoring it would be dangerous.
import { nearestName } from '../util/nearest.ts'
import { CONFIG_KEYS, TOPIC_KEYS } from './keys.ts'

/** Patterns of Kafka keys, and the reason why they have no effect. */
const WITHOUT_EFFECT: readonly (readonly [RegExp, string])[] = [
  [/^(num\.(network|io|recovery|replica)\.|background\.threads)/, 'Ottla has no such thread pools'],
  [/^socket\.(send|receive)\.buffer\.bytes$/, 'the operating system sizes its socket buffers'],
  [/^(transaction|transactional)\./, 'Ottla does not use it'],
  [/^share\./, 'Ottla does not use it'],
  [/^(group\.(consumer|share|streams|coordinator)|offsets)\./, 'Ottla does not use it'],
  [/^log\.cleaner\./, 'one log is compacted at a time, with buffers of a fixed size'],
  [/^(replica|controlled\.shutdown|leader\.imbalance|controller\.quorum)\./, 'Ottla does not use it'],
  [/^initial\.broker\.registration\./, 'a starting broker waits for its controllers as long as it takes'],
  [/^(sasl\.mechanism|security)\.(inter\.broker|controller)\.protocol$/, 'nodes talk to each other on a listener of their own'],
  [/^sasl\.kerberos\./, 'the mechanism GSSAPI is not supported'],
  [/^sasl\./, 'nodes do not use SASL to connect to each other'],
  [/^(ssl|security|principal)\./, 'Ottla does not use it'],
  [/^(remote\.log|log\.remote|rsm\.config|rlmm\.config)\./, 'tiered storage uses the archive here (--archive), and needs no plugin'],
  [/^(metric|metrics|auto\.include\.jmx|telemetry)\./, 'metrics are served for Prometheus (http.listener)'],
]

/** Keys that must not be ignored, because users rely on their effect. */
export const REFUSED: ReadonlyMap<string, string> = new Map([
  ['zookeeper.connect', 'there is no ZooKeeper mode; the nodes form their own quorum (controller.quorum.voters)'],
])

/** The reason why a broker key of Kafka has no effect here. Undefined for any other key. */
export function whyWithoutEffect(key: string): string | undefined {
  return WITHOUT_EFFECT.find(([pattern]) => pattern.test(key))?.[1]
}

/** The known key that was probably meant by a misspelt one. */
export function nearestKey(key: string): string | undefined {
  return nearestName(key, CONFIG_KEYS)
}

/** The reason why the key has no effect, and the known key that was probably meant. */
export function explainUnknown(key: string): string {
  const reason = whyWithoutEffect(key)
  if (reason !== undefined) return `${key} has no effect: ${reason}`
  const near = nearestKey(key)
  return `${key} is not a known key${near === undefined ? '' : `; did you mean ${near}?`}`
}

export function explainUnknownTopicKey(key: string): string {
  const near = nearestName(key, TOPIC_KEYS)
  return `Unknown topic config name: ${key}${near === undefined ? '' : ` (did you mean ${near}?)`}`
}
