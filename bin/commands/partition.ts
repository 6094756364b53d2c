// `ottla partition …`
import type { Admin, Election } from '../../src/index.ts'
import { type ClientOptions, withKafka } from './connection/connection.ts'
import { logEndsOf, logEndsTable } from './log-ends.ts'
import { UsageError, whole } from './terminal/failure.ts'
import { print, printJson, warn } from './terminal/output.ts'

export interface ElectOptions extends ClientOptions {
  readonly topic?: string
  readonly all?: true
  readonly partition?: string
  readonly unclean?: true
}

export async function elect({ topic, all, partition, unclean, ...options }: ElectOptions): Promise<void> {
  if ((topic === undefined) === (all === undefined))
    throw new UsageError('specify the partitions: give --topic NAME, with --partition N for one of them, or --all')
  if (topic === undefined && partition !== undefined) throw new UsageError('--partition needs a topic: give --topic NAME too')
  const type = unclean === true ? 'unclean' : 'preferred'
  const one = partition === undefined ? undefined : whole('--partition', partition, 0)
  await withKafka(options, async (_, admin, connection) => {
    const wanted = topic === undefined ? null : one === undefined ? await partitionsOf(admin, topic) : [{ topic, partition: one }]
    const names = topic === undefined ? null : [topic]
    if (unclean && !options.json) {
      const ends = (await logEndsOf(connection, await admin.describeTopics(names))).filter(
        end => one === undefined || end.partition === one,
      )
      if (ends.length > 0) await print(`${logEndsTable(ends)}\n`)
    }
    const results = (await admin.electLeaders(type, wanted)).sort((a, b) =>
      a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1,
    )
    if (unclean)
      await untilServed(
        admin,
        results.filter(({ elected }) => elected),
      )
    const leaders = await leadersOf(admin, names)
    for (const result of results) {
      const leader = leaders.get(nameOf(result)) ?? -1
      const { topic: name, partition: number, elected, error } = result
      if (options.json) await printJson({ topic: name, partition: number, elected, leader, error: error?.codeName ?? null })
      else if (unclean && elected && leader < 0)
        await print(`${nameOf(result)}: the elected broker is not serving the partition. Run the command again.\n`)
      else if (error === undefined)
        await print(`${nameOf(result)}: broker ${leader} ${elected ? 'was elected' : 'is already the leader'}.\n`)
    }
    if (results.length === 0 && !options.json) await print(`Every partition already has ${unclean ? 'a' : 'its preferred'} leader.\n`)
    const failed = results.filter(({ error }) => error !== undefined)
    if (failed.length > 0) throw new Error(`${failed.map(({ error }) => error!.message).join('\n')}\n${advice(type, failed, leaders)}`)
  })
}

/** The elected replica may hand over to one with a better log. Only the final leader responds to clients. */
async function untilServed(admin: Admin, elected: readonly Election[]): Promise<void> {
  if (elected.length === 0) return
  await admin
    .listOffsets(elected.map(({ topic, partition }) => ({ topic, partition, spec: 'earliest' })))
    .catch((error: Error) => warn(`a new leader is not ready yet, and may still change: ${error.message}`))
}

function advice(type: 'preferred' | 'unclean', failed: readonly Election[], leaders: ReadonlyMap<string, number>): string {
  if (failed.every(result => !leaders.has(nameOf(result)))) return 'To list the partitions: ottla topic describe NAME'
  if (type === 'unclean') return 'No broker with a replica of the partition is running: start one.'
  if (failed.every(result => (leaders.get(nameOf(result)) ?? -1) >= 0))
    return 'These partitions keep their current leaders, because the preferred replica is down, demoted or not in sync yet. To see the state: ottla cluster status'
  return 'No broker with an in-sync replica is running: start the brokers that have one. If none is left, --unclean elects the running replica with the best log; records that it does not have are lost.'
}

function nameOf({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}`
}

async function partitionsOf(admin: Admin, topic: string) {
  const [described] = await admin.describeTopics([topic])
  return described!.partitions.map(({ partition }) => ({ topic, partition }))
}

/**
 * Returns the node id of each partition's leader, by `topic-partition`.
 * @param topics  null: all topics
 */
async function leadersOf(admin: Admin, topics: readonly string[] | null): Promise<Map<string, number>> {
  const described = await admin.describeTopics(topics)
  return new Map(
    described.flatMap(({ name, partitions }) =>
      partitions.map(({ partition, leaderId }) => [nameOf({ topic: name, partition }), leaderId] as const),
    ),
  )
}
