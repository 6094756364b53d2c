// The settings of a topic, in words and beside their defaults.
import type { Admin, ConfigEntry } from '../../../client/api.ts'
import { counted, size } from '../../state/words.ts'
import type { Context } from '../context.ts'
import type { Setting, Settings } from '../contract.ts'
import { unless } from '../failure.ts'

const TIMES = Object.entries({ day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1000, millisecond: 1 })
const SIZES = Object.entries({ TiB: 2 ** 40, GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 })
/** The largest 64-bit number, which Kafka uses for "never". */
const LARGEST = '9223372036854775807'
/** The broker's settings that give a topic its default, but that a broker does not list with the topic. The first that is set counts. */
const UNLISTED_DEFAULTS: ReadonlyMap<string, readonly string[]> = new Map([
  ['retention.ms', ['log.retention.minutes', 'log.retention.hours']],
  ['segment.ms', ['log.roll.hours']],
  ['segment.jitter.ms', ['log.roll.jitter.hours']],
  ['flush.ms', ['log.flush.scheduler.interval.ms']],
])

export async function describeSettings({ client }: Context, { topic }: { readonly topic: string }): Promise<Settings> {
  await client.partitionsOf(topic)
  const { entries } = (await client.admin.describeConfigs([{ type: 'topic', name: topic }]))[0]!
  const settings = await Promise.all(entries.map(entry => settingOf(client.admin, entry)))
  return { settings: settings.sort((a, b) => Number(b.isChanged) - Number(a.isChanged) || (a.name < b.name ? -1 : 1)) }
}

async function settingOf(admin: Admin, entry: ConfigEntry): Promise<Setting> {
  const { name, value, source, isSensitive, isReadOnly } = entry
  const isChanged = source === 'topic'
  const defaultValue = isChanged ? await defaultOf(admin, entry) : value
  const words = isSensitive ? '(hidden)' : inWords(name, value ?? '')
  return {
    name,
    value,
    words,
    defaultValue,
    defaultWords: defaultValue === null ? null : inWords(name, defaultValue),
    isChanged,
    isReadOnly,
  }
}

async function defaultOf(admin: Admin, { name, synonyms }: ConfigEntry): Promise<string | null> {
  const listed = synonyms.find(({ source }) => source !== 'topic')
  const keys = UNLISTED_DEFAULTS.get(name)
  if (listed !== undefined || keys === undefined) return listed?.value ?? null
  const values = await brokerSettings(admin, keys)
  const first = values.findIndex(value => value !== null)
  const unitMs = TIMES.find(([unit]) => keys[first]?.endsWith(`.${unit}s`))?.[1]
  return unitMs === undefined ? (values[first] ?? null) : String(Math.max(-1, Number(values[first]) * unitMs))
}

/** Returns the values that one broker has. Null: it has none, or does not show it to this user. */
export async function brokerSettings(admin: Admin, keys: readonly string[]): Promise<readonly (string | null)[]> {
  const { brokers } = await admin.describeCluster()
  const [config] = (await admin.describeConfigs([{ type: 'broker', name: String(brokers[0]?.nodeId), keys }]).catch(unless('denied'))) ?? []
  return keys.map(key => config?.entries.find(({ name }) => name === key)?.value ?? null)
}

/** Returns "7 days" for `retention.ms=604800000`. A size that is rounded says so. */
export function inWords(name: string, value: string): string {
  if (value === '') return 'none'
  if (value === LARGEST) return 'no limit'
  if (!/^-?\d+$/.test(value) || !/\.(ms|bytes)$/.test(name)) return value
  const amount = Number(value)
  if (amount < 0) return amount === -1 ? 'no limit' : name.startsWith('local.') ? `as ${name.slice('local.'.length)}` : value
  return name.endsWith('.ms') ? timeInWords(amount) : sizeInWords(amount)
}

function timeInWords(ms: number): string {
  const [unit, unitMs] = TIMES.find(([, each]) => ms >= each && ms % each === 0) ?? TIMES.at(-1)!
  return counted(ms / unitMs, unit)
}

export function sizeInWords(bytes: number): string {
  const exact = SIZES.find(([, each]) => bytes >= each && bytes % each === 0 && bytes / each < 1024)
  if (exact !== undefined) return `${bytes / exact[1]} ${exact[0]}`
  return bytes < 1000 ? counted(bytes, 'byte') : `${/^\d{1,2}0*$/.test(String(bytes)) ? '' : 'about '}${size(bytes)}`
}
