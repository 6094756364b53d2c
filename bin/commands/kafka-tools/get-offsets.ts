// `ottla kafka-get-offsets`: prints TOPIC:PARTITION:OFFSET for each partition.
import { withAdmin } from '../connection/connection.ts'
import { clientProperties } from '../connection/properties.ts'
import { ToolError } from '../terminal/failure.ts'
import { print } from '../terminal/output.ts'
import { Arguments } from './arguments.ts'

const OPTIONS = {
  'bootstrap-server': 'value',
  'broker-list': 'value',
  topic: 'value',
  partitions: 'value',
  'topic-partitions': 'value',
  time: 'value',
  'exclude-internal-topics': 'flag',
  'command-config': 'value',
} as const

/** The times that have a name, from -1 down. */
const NAMED_TIMES = [
  ['latest', 'latest'],
  ['earliest', 'earliest'],
  ['max-timestamp', 'maxTimestamp'],
  ['earliest-local', 'earliestLocal'],
  ['latest-tiered', 'latestTiered'],
  ['earliest-pending-upload', 'earliestPendingUpload'],
] as const

type Spec = (typeof NAMED_TIMES)[number][1] | { readonly timestamp: number }

export async function getOffsets(args: readonly string[]): Promise<void> {
  const given = new Arguments(args, OPTIONS)
  const bootstrapServer = given.get('broker-list') ?? given.need('bootstrap-server')
  const spec = specOf(given.get('time') ?? 'latest')
  const { security } = await clientProperties(given.get('command-config'), {}, [])
  if (given.has('topic-partitions') && (given.has('topic') || given.has('partitions')))
    throw new ToolError('--topic-partitions cannot be used with --topic or --partitions')
  const wanted = given.has('topic-partitions')
    ? given.need('topic-partitions').split(',').map(partsOf)
    : [{ pattern: topicPattern(given.get('topic') ?? '.*'), includes: rangeOf(given.get('partitions')) }]
  await withAdmin({ bootstrapServer, security }, async admin => {
    const topics = (await admin.describeTopics(null))
      .filter(({ isInternal }) => !isInternal || !given.has('exclude-internal-topics'))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
    const targets = topics.flatMap(({ name: topic, partitions }) =>
      partitions
        .filter(({ partition }) => wanted.some(({ pattern, includes }) => pattern.test(topic) && includes(partition)))
        .map(({ partition }) => ({ topic, partition })),
    )
    if (targets.length === 0) throw new ToolError('Could not match any topic-partitions with the specified filters')
    const found = await admin.listOffsets(targets.map(target => ({ ...target, spec })))
    const lines = targets.map(({ topic, partition }, i) => `${topic}:${partition}:${found[i]!.offset < 0 ? '' : found[i]!.offset}\n`)
    await print(lines.join(''))
  })
}

function specOf(time: string): Spec {
  const named = NAMED_TIMES.find(([name], i) => time === name || time === `-${i + 1}`)
  if (named !== undefined) return named[1]
  if (/^\d+$/.test(time)) return { timestamp: Number(time) }
  const names = NAMED_TIMES.map(([name], i) => `-${i + 1} or ${name}`).join(' / ')
  throw new ToolError(`Malformed time argument ${time}. Please use ${names}, or a specified long format timestamp`)
}

/** Parses `TOPIC:PARTITION` or `TOPIC:FROM-TO`, both parts optional. */
function partsOf(text: string) {
  const [topic = '', partitions] = text.split(':')
  return { pattern: topicPattern(topic === '' ? '.*' : topic), includes: rangeOf(partitions) }
}

function topicPattern(text: string): RegExp {
  return new RegExp(`^(?:${text.split(',').join('|')})$`)
}

/** Parses `0,2` or `0-3`; the end of a range is exclusive, and each end may be missing. */
function rangeOf(text: string | undefined): (partition: number) => boolean {
  if (text === undefined || text === '') return () => true
  const ranges = text.split(',').map(part => {
    const match = /^(\d*)(-)?(\d*)$/.exec(part)
    if (match === null || part === '') throw new ToolError(`Invalid partition range ${part}`)
    const [, from, dash, to] = match
    if (dash === undefined) return [Number(from), Number(from) + 1] as const
    return [from === '' ? 0 : Number(from), to === '' ? Number.POSITIVE_INFINITY : Number(to)] as const
  })
  return partition => ranges.some(([from, to]) => partition >= from && partition < to)
}
