// `ottla config …`

import type { Admin } from '../../src/index.ts'
import { retentionWarning } from '../../src/products/operations/settings/retention.ts'
import { withWords } from '../../src/products/operations/settings/words.ts'
import { shownValue } from '../../src/util/input/secrets.ts'
import { type ClientOptions, withAdmin } from './connection/connection.ts'
import { settings, UsageError, whole } from './terminal/failure.ts'
import { print, printJson, warn } from './terminal/output.ts'
import { table } from './terminal/table.ts'
import { plainValue } from './typed/quantity.ts'

export interface TargetOptions extends ClientOptions {
  readonly topic?: string
  readonly broker?: string
  readonly brokers?: true
}

type ConfigEntry = Awaited<ReturnType<Admin['describeConfigs']>>[number]['entries'][number]

/** Where a value was set, as the command line prints it. */
const SOURCES: Partial<Record<ConfigEntry['source'], string>> = {
  topic: 'topic',
  dynamicBroker: 'broker',
  dynamicDefaultBroker: 'all brokers',
  staticBroker: 'start of the broker',
  default: 'default',
}

export async function describe(keys: readonly string[], options: TargetOptions & { readonly all?: true }): Promise<void> {
  const target = targetOf(options)
  await withAdmin(options, async admin => {
    await refuseAbsent(admin, target)
    const [described] = await admin.describeConfigs([target])
    const entries = chosen(described!.entries, keys, options.all === true, target)
    if (options.json) for (const entry of entries) await printJson(entry)
    else if (entries.length === 0) await print('No settings were changed; --all also shows the defaults.\n')
    else {
      const value = (entry: ConfigEntry) => (entry.isSensitive ? '(hidden)' : (entry.value ?? '(none)'))
      const rows = entries.map(entry => [entry.name, value(entry), SOURCES[entry.source] ?? entry.source])
      await print(table(['SETTING', 'VALUE', 'FROM'], rows))
    }
  })
}

export async function set(texts: readonly string[], options: TargetOptions): Promise<void> {
  const target = targetOf(options)
  const operations = Object.entries(settings('SETTING', texts)).map(([name, value]) =>
    value === '' ? ({ operation: 'delete', name } as const) : ({ operation: 'set', name, value: plainValue(name, value) } as const),
  )
  await withAdmin(options, async admin => {
    await refuseAbsent(admin, target)
    await refuseMistyped(admin, target, operations)
    const warning = await retentionWarning(admin, { target, operations, nowMs: Date.now() })
    await admin.incrementalAlterConfigs([{ ...target, operations }])
    for (const { name, ...rest } of operations) {
      const value = 'value' in rest ? shownValue(name, rest.value) : null
      if (options.json) await printJson({ ...target, name: target.name, key: name, value })
      else await print(value === null ? `${name} is no longer set here.\n` : `${name} is now ${withWords(name, value)}.\n`)
    }
    if (warning === undefined) return
    if (options.json) warn(warning)
    else await print(`${warning}\n`)
  })
}

function targetOf({ topic, broker, brokers }: TargetOptions) {
  const given = [topic, broker, brokers].filter(option => option !== undefined)
  if (given.length !== 1) throw new UsageError('specify whose settings: give one of --topic, --broker or --brokers')
  if (topic !== undefined) return { type: 'topic', name: topic } as const
  return { type: 'broker', name: broker === undefined ? '' : String(whole('--broker', broker, 0)) } as const
}

/** Only the broker itself knows its settings, and the client library would wait until it is back. */
async function refuseAbsent(admin: Admin, { type, name }: ReturnType<typeof targetOf>): Promise<void> {
  if (type !== 'broker' || name === '') return
  const ids = (await admin.describeCluster()).brokers.map(({ nodeId }) => nodeId)
  if (!ids.includes(Number(name))) throw new Error(`broker ${name} is not in service. Brokers in service: ${ids.join(', ')}`)
}

/** Refuses mistyped keys. Brokers store any key, since their plugins may have settings of their own. */
async function refuseMistyped(
  admin: Admin,
  { type, name }: ReturnType<typeof targetOf>,
  operations: readonly { readonly operation: string; readonly name: string }[],
): Promise<void> {
  if (type !== 'broker') return
  const id = name === '' ? String((await admin.describeCluster()).brokers[0]!.nodeId) : name
  const [described] = await admin.describeConfigs([{ type, name: id }])
  // Brokers before Kafka 2.6 do not report types, which are needed here to recognize unknown keys.
  if (described!.entries.every(entry => entry.type === 'unknown')) return
  const known = new Set(described!.entries.filter(entry => entry.type !== 'unknown').map(entry => entry.name))
  // Settings of a single listener are listed only after they were set.
  const unknown = operations.filter(each => each.operation === 'set' && !known.has(each.name) && !each.name.startsWith('listener.name.'))
  if (unknown.length === 0) return
  const { nearestName } = await import('../../src/index/settings.ts')
  for (const { name: key } of unknown) {
    const near = nearestName(key, known)
    if (near === undefined) warn(`${key} is not a setting of a broker. It is stored for plugins of the broker.`)
    else
      throw new UsageError(
        `${key} is not a setting of a broker. Did you mean ${near}? To list all: ottla config describe --broker ${id} --all`,
      )
  }
}

function chosen(entries: readonly ConfigEntry[], keys: readonly string[], all: boolean, target: { type: string }): ConfigEntry[] {
  const sorted = [...entries].sort((a, b) => (a.name < b.name ? -1 : 1))
  if (keys.length === 0)
    return all ? sorted : sorted.filter(({ source }) => (target.type === 'topic' ? source === 'topic' : source !== 'default'))
  return keys.map(key => {
    const entry = sorted.find(({ name }) => name === key)
    if (entry === undefined) throw new Error(`${key} is not a setting of a ${target.type}. To list them: ottla config describe … --all`)
    return entry
  })
}
