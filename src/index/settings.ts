// For the command line: reads a node's settings from properties files, explains unknown keys, and knows what ACLs can name.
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
export { RESOURCE_TYPES } from '../security/authorizer.ts'
export { nearestName } from '../util/nearest.ts'
