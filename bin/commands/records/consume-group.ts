// `ottla consume -g`: prints the records of topics as a member of a consumer group.
import type { Admin, Consumer, IsolationLevel } from '../../../src/index.ts'
import { withKafka } from '../connection/connection.ts'
import { UsageError, whole } from '../terminal/failure.ts'
import { outliveReader, readerHasGone, remark } from '../terminal/output.ts'
import type { ConsumeOptions } from './consume.ts'
import { type Format, printAll } from './record-lines.ts'
import { findTopics } from './topic-choice.ts'

/** Time for the last commit and for leaving the group. It is short, because a user waits at the terminal. */
const CLOSE_TIMEOUT_MS = 5000
const MOST_AT_ONCE = 500

export interface GroupOptions extends ConsumeOptions {
  readonly print: Format
  readonly isolationLevel: IsolationLevel
  /** Stop after this time without a record, counted from the assignment of partitions on. */
  readonly idleMs: number
}

export async function consumeInGroup(topics: readonly string[] | RegExp, groupId: string, options: GroupOptions): Promise<void> {
  if (options.offset !== undefined) {
    throw new UsageError(
      `a group continues from its committed offsets. To change them: ottla group reset-offsets ${groupId} --topic ${topics instanceof RegExp ? 'NAME' : topics[0]} --to-offset N --execute`,
    )
  }
  if (options.partition.length > 0)
    throw new UsageError('in a group the partitions are shared among the members: -p and -g cannot be combined')
  const count = options.count === undefined ? Number.POSITIVE_INFINITY : whole('-n', options.count, 1)

  await withKafka(
    options,
    async (kafka, admin) => {
      // Fails at once if the topic does not exist. A consumer would wait for the topic, which does not help if its name is mistyped.
      const ends = await endsOf(admin, topics)
      const instance = options.instance === undefined ? {} : { groupInstanceId: options.instance }
      const autoOffsetReset = options.fromBeginning ? 'earliest' : 'latest'
      const consumer = kafka.consumer({
        groupId,
        autoOffsetReset,
        autoCommit: options.commit,
        isolationLevel: options.isolationLevel,
        ...instance,
      })
      // Makes sure that this member leaves the group. Otherwise its partitions would not be read until its session ends.
      outliveReader()
      const run: Run = { printing: false, stopped: false, assigned: false }
      const stop = () => {
        run.stopped = true
        // Waits for the current output, because records count as read only when they are printed.
        if (!run.printing) void consumer.close({ timeoutMs: CLOSE_TIMEOUT_MS })
      }
      process.once('SIGINT', stop)
      process.once('SIGTERM', stop)
      try {
        consumer.subscribe(topics, {
          onPartitionsAssigned: () => {
            run.assigned = true
            const own = assignedText(consumer.assignment)
            remark(own === '' ? `no partition is left for this member of ${groupId}\n` : `reading ${own} for ${groupId}\n`)
          },
          // Until the next assignment this member has no partitions, which must not count as having read them to the end.
          onPartitionsRevoked: () => {
            run.assigned = false
          },
        })
        await printRecords(consumer, run, { count, ends: options.exit ? ends : undefined, options })
      } catch (error) {
        // After Ctrl-C, requests that were under way fail. Their errors are not shown.
        if (!run.stopped) throw error
      } finally {
        await consumer.close({ timeoutMs: CLOSE_TIMEOUT_MS })
      }
    },
    { tellsConnectivity: true },
  )
}

interface Run {
  printing: boolean
  stopped: boolean
  assigned: boolean
}

/** Formats partitions as `orders 0, 1; payments 0`. */
function assignedText(assignment: Consumer['assignment']): string {
  const partitionsOf = (topic: string) => assignment.filter(each => each.topic === topic).map(({ partition }) => partition)
  return [...new Set(assignment.map(({ topic }) => topic))]
    .sort()
    .map(
      topic =>
        `${topic} ${partitionsOf(topic)
          .sort((a, b) => a - b)
          .join(', ')}`,
    )
    .join('; ')
}

/** Returns the end offsets by `topic-partition`. */
async function endsOf(admin: Admin, topics: readonly string[] | RegExp): Promise<Map<string, number>> {
  const partitions = (await findTopics(admin, topics)).flatMap(topic =>
    topic.partitions.map(({ partition }) => ({ topic: topic.name, partition, spec: 'latest' as const })),
  )
  return new Map((await admin.listOffsets(partitions)).map(({ topic, partition, offset }) => [`${topic}-${partition}`, offset]))
}

interface Printing {
  readonly count: number
  /** Stop when all partitions of this member are read up to these offsets; undefined: do not stop. */
  readonly ends: ReadonlyMap<string, number> | undefined
  readonly options: GroupOptions
}

async function printRecords(consumer: Consumer, run: Run, { count, ends, options }: Printing): Promise<void> {
  let printed = 0
  let quietSince = performance.now()
  while (printed < count && !run.stopped) {
    // Polls no more records than will be printed, because all polled records are committed.
    const records = await consumer.poll({
      maxWaitMs: Math.min(500, Math.max(1, options.idleMs)),
      maxRecords: Math.min(MOST_AT_ONCE, count - printed),
    })
    if (records.length > 0 || !run.assigned) quietSince = performance.now()
    else if (performance.now() - quietSince >= options.idleMs) return
    printed += records.length
    run.printing = true
    await printAll(records, options.print)
    run.printing = false
    if (records.length > 0 && (await readerHasGone())) {
      // Nobody has read these records, so the group will start with them again.
      for (const { topic, partition, offset } of records.toReversed()) consumer.seek({ topic, partition, position: { offset } })
      return
    }
    if (run.stopped || (ends !== undefined && run.assigned && (await isAtEnd(consumer, ends)))) return
  }
}

async function isAtEnd(consumer: Consumer, ends: ReadonlyMap<string, number>): Promise<boolean> {
  for (const target of consumer.assignment) {
    const position = await consumer.position(target)
    if (position < (ends.get(`${target.topic}-${target.partition}`) ?? 0)) return false
  }
  return true
}
