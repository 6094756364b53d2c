// Says how many records a change of settings gives up for deletion. For the console and the command line.
import type { Admin, ConfigEntry } from '../../../client/api.ts'
import { EnvError } from '../../../env/env.ts'
import { KafkaError } from '../../../protocol/errors.ts'
import { counted, verb } from '../../../util/words.ts'
import { listed } from '../state/words.ts'
import { defaultOf } from './defaults.ts'
import { inWords } from './words.ts'

export interface SettingsChange {
  /** A broker with the name '' stands for all brokers. */
  readonly target: { readonly type: 'topic' | 'broker'; readonly name: string }
  /** Without a value, the setting gets its default. */
  readonly operations: readonly { readonly name: string; readonly value?: string | undefined }[]
  readonly nowMs: number
}

/** A topic whose retention gets shorter. A limit is Infinity if it does not shrink. */
interface Shortened {
  readonly topic: string
  readonly ms: number
  readonly bytes: number
  /** Its brokers report only the size of the part on their disks. */
  readonly isTiered: boolean
}

const KEYS = ['retention.ms', 'retention.bytes', 'cleanup.policy']
const NO_LIMIT = Number.POSITIVE_INFINITY
const FOR_GOOD = 'deleted soon. This cannot be undone.'
export const UNCOUNTED_LOSS = `Records that the new settings do not keep are ${FOR_GOOD}`

/**
 * To be called before the change.
 * @returns a sentence; undefined if no retention gets shorter. A cluster that does not tell the numbers gets a sentence without them
 */
export async function retentionWarning(admin: Admin, change: SettingsChange): Promise<string | undefined> {
  if (!change.operations.some(({ name }) => KEYS.includes(name.replace(/^log\./, '')))) return undefined
  try {
    const shortened = await shortenedTopics(admin, change)
    if (shortened.length === 0) return undefined
    if (shortened.some(({ isTiered, bytes }) => isTiered && bytes < NO_LIMIT)) return UNCOUNTED_LOSS
    const counts = await countBeyond(admin, shortened, change.nowMs)
    return counts === undefined ? UNCOUNTED_LOSS : lossText(shortened, counts)
  } catch (error) {
    if (error instanceof KafkaError || error instanceof EnvError) return UNCOUNTED_LOSS
    throw error
  }
}

async function shortenedTopics(admin: Admin, change: SettingsChange): Promise<Shortened[]> {
  const { type, name } = change.target
  const names = type === 'topic' ? [name] : (await admin.listTopics()).map(topic => topic.name)
  const described = await admin.describeConfigs(names.map(topic => ({ type: 'topic', name: topic })))
  const found = await Promise.all(
    described.map(async ({ entries }, index) => {
      const own = KEYS.map(key => entries.find(entry => entry.name === key))
      const before = limitsOf(own.map(entry => entry?.value))
      const after = limitsOf(await Promise.all(own.map(entry => entry && valueAfter(admin, entry, change))))
      const [ms, bytes] = (['ms', 'bytes'] as const).map(unit => (after[unit] < before[unit] ? after[unit] : NO_LIMIT))
      const isTiered = entries.some(entry => entry.name === 'remote.storage.enable' && entry.value === 'true')
      return { topic: names[index]!, ms: ms!, bytes: bytes!, isTiered }
    }),
  )
  return found.filter(({ ms, bytes }) => Math.min(ms, bytes) < NO_LIMIT)
}

/** @param entry  a setting of a topic */
async function valueAfter(admin: Admin, entry: ConfigEntry, { target, operations }: SettingsChange): Promise<string | null> {
  const source = target.type === 'topic' ? 'topic' : target.name === '' ? 'dynamicDefaultBroker' : 'dynamicBroker'
  const operation = operations.find(({ name }) => name === (source === 'topic' ? entry.name : `log.${entry.name}`))
  if (operation === undefined || (source !== 'topic' && entry.source === 'topic')) return entry.value
  return operation.value ?? (entry.source === source ? await defaultOf(admin, entry) : entry.value)
}

/** @param values  in the order of `KEYS` */
function limitsOf([ms, bytes, policy]: readonly (string | null | undefined)[]): { readonly ms: number; readonly bytes: number } {
  const limit = (value: string | null | undefined) =>
    (policy ?? 'delete').includes('delete') && /^\d+$/.test(value ?? '') ? Number(value) : NO_LIMIT
  return { ms: limit(ms), bytes: limit(bytes) }
}

/** @returns the number of records beyond the new limits, by topic; undefined if a partition has no leader */
async function countBeyond(admin: Admin, shortened: readonly Shortened[], nowMs: number): Promise<Map<string, number> | undefined> {
  const described = await admin.describeTopics(shortened.map(({ topic }) => topic))
  const all = described.flatMap(({ partitions }, i) =>
    partitions.map(({ partition, leaderId }) => ({ ...shortened[i]!, partition, leaderId })),
  )
  if (all.some(({ leaderId }) => leaderId < 0)) return undefined
  const ranges = await admin.progress.rangesOf(all.map(({ topic, partition }) => ({ topic, partition })))
  const kept = await admin.listOffsets(
    all.map(({ topic, partition, ms }) => ({ topic, partition, spec: ms < nowMs ? { timestamp: nowMs - ms } : 'earliest' })),
  )
  const sizes = await sizesOf(admin, new Set(all.filter(({ bytes }) => bytes < NO_LIMIT).map(({ leaderId }) => leaderId)))
  const counts = new Map<string, number>()
  all.forEach(({ topic, partition, leaderId, bytes }, i) => {
    const { start, end } = ranges[i]!
    const tooOld = (kept[i]!.offset < 0 ? end : kept[i]!.offset) - start
    const sizeBytes = sizes.get(`${leaderId}/${topic}/${partition}`) ?? 0
    const tooMany = sizeBytes > bytes ? Math.floor((end - start) * (1 - bytes / sizeBytes)) : 0
    counts.set(topic, (counts.get(topic) ?? 0) + Math.max(tooOld, tooMany, 0))
  })
  return counts
}

/** Sizes of logs in bytes, by `broker/topic/partition`. */
async function sizesOf(admin: Admin, brokerIds: ReadonlySet<number>): Promise<Map<string, number>> {
  const sizes = new Map<string, number>()
  for (const id of brokerIds) {
    const logs = (await admin.describeLogDirs(id)).flatMap(({ partitions }) => partitions)
    for (const { topic, partition, sizeBytes } of logs) sizes.set(`${id}/${topic}/${partition}`, sizeBytes)
  }
  return sizes
}

/** Brokers delete whole segments, and the number for a size assumes records of one size. So the sentence says "up to" or "about". */
function lossText(shortened: readonly Shortened[], counts: ReadonlyMap<string, number>): string {
  const losing = shortened.filter(({ topic }) => counts.get(topic)! > 0)
  const count = losing.reduce((sum, { topic }) => sum + counts.get(topic)!, 0)
  const named = count === 0 ? shortened : losing
  const topics = listed(named.map(({ topic }) => topic))
  const { ms } = named[0]!
  const isOneAge = named.every(each => each.ms === ms && each.bytes === NO_LIMIT)
  const beyond = isOneAge ? `older than ${inWords('retention.ms', String(ms))}` : 'beyond the new retention'
  if (count === 0) return `No record of ${topics} is ${beyond} yet. Records that reach this limit are ${FOR_GOOD}`
  return `${isOneAge ? 'Up to' : 'About'} ${counted(count, 'record')} of ${topics}, ${beyond}, ${verb(count, 'is', 'are')} ${FOR_GOOD}`
}
