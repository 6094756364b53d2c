// For the command line: reads a node's settings from properties files, explains unknown keys, and knows what ACLs can name.
import { isConfigKey, parseConfig } from '../config/config.ts'

export {
  explainUnknown,
  fixedValue,
  isSetting,
  nearestKey,
  overriding,
  type Property,
  readProperties,
  refusesEmpty,
  whyWithoutEffect,
} from '../config/config.ts'
export { kafkaVariables } from '../config/image/variables.ts'
export { RESOURCE_TYPES } from '../security/authorizer.ts'
export { nearestName } from '../util/nearest.ts'

/**
 * Returns the settings without the keys that Ottla does not know.
 * @param settings  Kafka's configuration keys, as in server.properties
 * @param onUnknown  called for each key that has no effect, with a sentence that explains it to the user
 * @throws ConfigError if a value is not valid
 */
export function knownSettings(
  settings: Readonly<Record<string, string>>,
  onUnknown: (key: string, sentence: string) => void,
): Record<string, string> {
  const unknown = new Set<string>()
  parseConfig(settings, {
    onUnknown(key, sentence) {
      unknown.add(key)
      onUnknown(key, sentence)
    },
  })
  return Object.fromEntries(Object.entries(settings).filter(([key]) => isConfigKey(key) || !unknown.has(key)))
}
