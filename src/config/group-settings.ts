// Settings of single groups, which are changed like those of topics (resource type GROUP). Most have the type and the default of a broker
// key. The broker's bounds apply: a value beyond them is refused, and an old one is cut. Facts: KIP-848, KIP-932, KIP-1071, KIP-1191;
// Kafka's GroupConfig.
import type { Config } from './config.ts'
import { type ConfigKey, definitionOf } from './keys.ts'
import { ConfigError, type ConfigValue, type KeyDefinition, parseValue } from './values.ts'

/** A setting that has its default from a broker key. */
interface InheritedKey {
  readonly broker: ConfigKey
  /** Undefined: any value that the broker key may have. */
  readonly min?: ConfigKey
  readonly max?: ConfigKey
}

const limited = <const N extends string, const G extends string>(group: G, name: N) =>
  ({
    broker: `group.${group}.${name}`,
    min: `group.${group}.min.${name}`,
    max: `group.${group}.max.${name}`,
  }) as const

/** Settings with numbers. */
const INHERITED = {
  'consumer.session.timeout.ms': limited('consumer', 'session.timeout.ms'),
  'consumer.heartbeat.interval.ms': limited('consumer', 'heartbeat.interval.ms'),
  'consumer.assignment.interval.ms': limited('consumer', 'assignment.interval.ms'),
  'share.session.timeout.ms': limited('share', 'session.timeout.ms'),
  'share.heartbeat.interval.ms': limited('share', 'heartbeat.interval.ms'),
  'share.assignment.interval.ms': limited('share', 'assignment.interval.ms'),
  'share.record.lock.duration.ms': limited('share', 'record.lock.duration.ms'),
  'share.delivery.count.limit': limited('share', 'delivery.count.limit'),
  'share.partition.max.record.locks': limited('share', 'partition.max.record.locks'),
  'streams.session.timeout.ms': limited('streams', 'session.timeout.ms'),
  'streams.heartbeat.interval.ms': limited('streams', 'heartbeat.interval.ms'),
  'streams.assignment.interval.ms': limited('streams', 'assignment.interval.ms'),
  'streams.initial.rebalance.delay.ms': { broker: 'group.streams.initial.rebalance.delay.ms' },
  'streams.num.standby.replicas': { broker: 'group.streams.num.standby.replicas', max: 'group.streams.max.standby.replicas' },
} as const satisfies Readonly<Record<string, InheritedKey>>

const own = (type: 'string' | 'boolean', initial: ConfigValue, doc: string, rules: Partial<KeyDefinition> = {}) =>
  ({
    type,
    scope: 'topic',
    default: initial,
    doc,
    dynamic: 'readOnly',
    fixed: false,
    hidden: false,
    synonyms: [],
    ...rules,
  }) as KeyDefinition

const DURATION = /^by_duration:P(?=.)(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i

/** Settings without numbers. */
const OWN = {
  'share.auto.offset.reset': own('string', 'latest', 'Where a share group begins in a partition: earliest, latest or by_duration:P1D.', {
    check: value =>
      typeof value !== 'string' || /^(earliest|latest)$/i.test(value) || DURATION.test(value)
        ? undefined
        : 'It must be earliest, latest or a duration such as by_duration:PT1H',
  }),
  'share.isolation.level': own('string', 'read_uncommitted', 'Whether a share group reads records of open transactions.', {
    oneOf: ['read_committed', 'read_uncommitted'],
  }),
  'share.renew.acknowledge.enable': own(
    'boolean',
    true,
    'Whether members of a share group may hold a record for longer by renewing its lock.',
  ),
  'streams.assignor.name': own('string', 'sticky', 'The assignor of the streams group. There is only sticky.', { oneOf: ['sticky'] }),
  'streams.rack.aware.assignment.tags': definitionOf('group.streams.rack.aware.assignment.tags') as KeyDefinition,
  'errors.deadletterqueue.topic.name': own('string', '', 'The topic for records of a share group that failed. Empty: there is none.', {
    check: value => (String(value).startsWith('__') ? 'The name of a dead letter topic must not begin with __' : undefined),
  }),
  'errors.deadletterqueue.copy.record.enable': own('boolean', false, 'Whether dead letters have the key and the value of the record.'),
} as const satisfies Readonly<Record<string, KeyDefinition>>

/** Broker keys from which settings without numbers have their defaults. */
const DEFAULTS: Partial<Record<string, ConfigKey>> = {
  'streams.assignor.name': 'group.streams.assignors',
  'streams.rack.aware.assignment.tags': 'group.streams.rack.aware.assignment.tags',
}

export type NumericGroupKey = keyof typeof INHERITED
export type GroupKey = NumericGroupKey | keyof typeof OWN

export const GROUP_KEYS = [...Object.keys(INHERITED), ...Object.keys(OWN)] as readonly GroupKey[]

export function isGroupKey(name: string): name is GroupKey {
  return Object.hasOwn(INHERITED, name) || Object.hasOwn(OWN, name)
}

function isInherited(name: GroupKey): name is NumericGroupKey {
  return Object.hasOwn(INHERITED, name)
}

/** The broker key from which the setting has its default; undefined: there is none. */
export function brokerKeyOf(name: GroupKey): ConfigKey | undefined {
  return isInherited(name) ? INHERITED[name].broker : DEFAULTS[name]
}

export function definitionOfGroupKey(name: GroupKey): KeyDefinition {
  return isInherited(name) ? definitionOf(INHERITED[name].broker) : OWN[name]
}

/**
 * Checks new settings of a group.
 * @param all  the complete settings after the change
 * @throws ConfigError
 */
export function checkGroupSettings(config: Config, changed: ReadonlyMap<string, string>, all: ReadonlyMap<string, string>): void {
  for (const [name, text] of changed) {
    if (!isGroupKey(name)) throw new ConfigError(name, `Unknown group config name: ${name}`)
    const value = parseValue(name, definitionOfGroupKey(name), text)
    if (!isInherited(name)) continue
    const { min, max }: InheritedKey = INHERITED[name]
    const { least, most } = boundsOf(config, name)
    if ((value as number) < least) throw new ConfigError(name, `${name} must be greater than or equal to ${min}`)
    if ((value as number) > most) throw new ConfigError(name, `${name} must be less than or equal to ${max}`)
  }
  if (changed.size === 0) return
  for (const group of ['consumer', 'share', 'streams'] as const) {
    const [session, heartbeat] = [`${group}.session.timeout.ms`, `${group}.heartbeat.interval.ms`] as const
    if (groupSetting(config, all, session) <= groupSetting(config, all, heartbeat))
      throw new ConfigError(session, `${session} must be greater than ${heartbeat}`)
  }
}

/** The value that applies to a group. */
export function groupSetting(config: Config, settings: ReadonlyMap<string, string> | undefined, name: NumericGroupKey): number {
  const text = settings?.get(name)
  if (text === undefined) return config[INHERITED[name].broker]
  const { least, most } = boundsOf(config, name)
  return Math.max(least, Math.min(most, Number(text)))
}

/** Whether somebody has set the value, if only to the default: for the group, or for the broker at its start. */
export function isSetForGroup(config: Config, settings: ReadonlyMap<string, string> | undefined, name: NumericGroupKey): boolean {
  return settings?.has(name) === true || config.properties.has(INHERITED[name].broker)
}

function boundsOf(config: Config, name: NumericGroupKey): { readonly least: number; readonly most: number } {
  const { min, max }: InheritedKey = INHERITED[name]
  return {
    least: min === undefined ? Number.NEGATIVE_INFINITY : (config[min] as number),
    most: max === undefined ? Number.POSITIVE_INFINITY : (config[max] as number),
  }
}

/** The client tags by which a streams group spreads the copies of a task. */
export function rackTagsOf(config: Config, settings: ReadonlyMap<string, string> | undefined): readonly string[] {
  const name = 'streams.rack.aware.assignment.tags'
  const text = settings?.get(name)
  return text === undefined ? config['group.streams.rack.aware.assignment.tags'] : (parseValue(name, OWN[name], text) as readonly string[])
}

/** Where a share group begins in a partition: at one of the ends, or at the first record that is at most this many milliseconds old. */
export type ShareStart = 'earliest' | 'latest' | { readonly ageMs: number }

export interface ShareReading {
  readonly start: ShareStart
  readonly isCommitted: boolean
  readonly mayRenew: boolean
  /** Undefined: records that fail are dropped. */
  readonly deadLetters: DeadLetterSettings | undefined
}

export interface DeadLetterSettings {
  readonly topic: string
  /** Whether dead letters have the key and the value of the record. */
  readonly copiesRecords: boolean
}

/** The settings of a share group that no broker key has. */
export function shareReading(settings: ReadonlyMap<string, string> | undefined): ShareReading {
  const textOf = (name: keyof typeof OWN) => (settings?.get(name) ?? String(OWN[name].default)).trim().toLowerCase()
  const reset = textOf('share.auto.offset.reset')
  const topic = settings?.get('errors.deadletterqueue.topic.name')?.trim() ?? ''
  const [, days = 0, hours = 0, minutes = 0, seconds = 0] = DURATION.exec(reset) ?? []
  const ageMs = (((Number(days) * 24 + Number(hours)) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000
  return {
    start: reset === 'earliest' || reset === 'latest' ? reset : { ageMs },
    isCommitted: textOf('share.isolation.level') === 'read_committed',
    mayRenew: textOf('share.renew.acknowledge.enable') === 'true',
    deadLetters: topic === '' ? undefined : { topic, copiesRecords: textOf('errors.deadletterqueue.copy.record.enable') === 'true' },
  }
}
