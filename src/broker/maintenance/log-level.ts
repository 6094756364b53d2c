// The log level of a running broker, as the config resource BROKER_LOGGER. A change is not stored, so it ends with the process.
// Sources: KIP-412; Kafka's RuntimeLoggerManager. We differ from Kafka: there is only the root logger, and it has four levels.
import { type DescribedConfig, SOURCE_LOGGER } from '../../config/config.ts'
import type { LogLevel } from '../../env/env.ts'
import { DUPLICATE_KEYS, SET } from '../../metadata/decide/configs.ts'
import { type ApiError, apiError, duplicatesOf, SUCCESS } from '../../metadata/decide/decision.ts'
import type { IncrementalAlterConfigs } from '../../protocol/api/44-incremental-alter-configs.ts'
import { INVALID_CONFIG, INVALID_REQUEST } from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import type { AdminNode } from '../broker.ts'

type Resource = RequestOf<typeof IncrementalAlterConfigs>['resources'][number]

const ROOT = 'root'
const LEVELS: ReadonlyMap<string | null, LogLevel> = new Map([
  ['TRACE', 'debug'],
  ['DEBUG', 'debug'],
  ['INFO', 'info'],
  ['WARN', 'warn'],
  ['ERROR', 'error'],
  ['FATAL', 'error'],
])

/** Describes the root logger's level. A logger without a threshold receives every line, so it is reported as DEBUG. */
export function describeRootLogger({ env }: AdminNode): DescribedConfig {
  const value = (env.logger.threshold?.level ?? 'debug').toUpperCase()
  return {
    name: ROOT,
    value,
    configSource: SOURCE_LOGGER,
    readOnly: false,
    isSensitive: false,
    synonyms: [],
    configType: 0,
    documentation: null,
  }
}

export function changeLogLevel(broker: AdminNode, { resourceName, configs }: Resource, o: { readonly validateOnly: boolean }): ApiError {
  const { logger } = broker.env
  const wrong = whyOtherBroker(broker, resourceName)
  if (wrong !== undefined) return apiError(INVALID_REQUEST, wrong)
  if (duplicatesOf(configs.map(({ name }) => name)).size > 0) return DUPLICATE_KEYS
  if (configs.some(({ configOperation }) => configOperation !== SET))
    return apiError(INVALID_REQUEST, `The level of the logger ${ROOT} can only be set. To undo a change, set the earlier level.`)
  const unknown = configs.find(({ name }) => name !== ROOT)
  if (unknown !== undefined) return apiError(INVALID_CONFIG, `Logger ${unknown.name} does not exist! The only logger is ${ROOT}.`)
  if (configs[0] === undefined) return SUCCESS
  const { value } = configs[0]
  const level = LEVELS.get(value)
  if (level === undefined) return apiError(INVALID_CONFIG, `${value} is not a log level. Use one of: ${[...LEVELS.keys()].join(', ')}`)
  if (logger.threshold === undefined)
    return apiError(INVALID_REQUEST, 'This broker runs in a program whose logger has no `threshold`. Change the level in that program.')
  if (o.validateOnly) return SUCCESS
  logger.log('warn', 'changed the log level', { from: logger.threshold.level, to: level })
  logger.threshold.level = level
  return SUCCESS
}

/** Returns the error message if the name of a resource is not the id of this broker. */
export function whyOtherBroker({ nodeId }: AdminNode, name: string): string | undefined {
  if (!/^\d+$/.test(name)) return `Broker id must be a number, but it is: ${name}`
  return Number(name) === nodeId ? undefined : `Unexpected broker id, expected ${nodeId} but received ${name}`
}
