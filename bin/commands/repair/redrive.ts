// `ottla redrive`: shows the dead letters of a topic by error and origin, and sends them back.

import {
  type DeadLetterKind,
  planRedrive,
  type RedrivePlan,
  redrive,
  type Selection,
  withClient,
} from '../../../src/index/command-line/consumers.ts'
import { counted, duration, verb } from '../../../src/util/words.ts'
import { type ClientOptions, withKafka } from '../connection/connection.ts'
import { UsageError, whole } from '../terminal/failure.ts'
import { outliveReader, print, printJson, remark, remarkInPlace } from '../terminal/output.ts'
import { signalled } from '../terminal/signals.ts'
import { table } from '../terminal/table.ts'

export interface RedriveOptions extends ClientOptions {
  readonly error?: string
  readonly origin?: string
  readonly record: readonly string[]
  readonly max?: string
  readonly overwrite?: true
  readonly rate?: string
  readonly execute?: true
}

const MOST_OF_MESSAGE = 60

export async function sendBack(topic: string, options: RedriveOptions): Promise<void> {
  const select = selectionOf(options)
  const perSecond = options.rate === undefined ? undefined : whole('--rate', options.rate, 1)
  await withKafka(options, (_kafka, _admin, connection) =>
    withClient(connection, async (env, kafka) => {
      const plan = await planRedrive(env, kafka, { topic, select })
      if (!options.json) await print(planText(plan, options))
      if (!options.execute) return options.json ? printJson({ ...plan, sent: 0, executed: false }) : undefined
      outliveReader()
      const stop = new AbortController()
      let sent = 0
      const onProgress = (count: number) => {
        sent = count
        remarkInPlace(`${count} of ${plan.selected}`)
      }
      // A signal lets the open transaction end, so that no reader has to wait for it.
      void signalled().then(() => stop.abort())
      try {
        if (plan.selected > 0 || plan.unsendable.length > 0)
          await redrive(env, kafka, { topic, select, perSecond, onProgress, signal: stop.signal })
      } catch (error) {
        throw stop.signal.aborted ? new Error(`stopped after ${counted(sent, 'record')}. The same command continues`) : error
      } finally {
        if (sent > 0) remark('\n')
      }
      await (options.json ? printJson({ ...plan, sent, executed: true }) : print(`Sent ${counted(sent, 'record')} back.\n`))
    }),
  )
}

function selectionOf({ error, origin, record, max, overwrite }: RedriveOptions): Selection {
  const records = record.map(text => {
    const [, partition, offset] = /^(\d{1,9}):(\d{1,15})$/.exec(text) ?? []
    if (offset === undefined) throw new UsageError(`--record is '${text}': expected PARTITION:OFFSET, such as 0:41`)
    return { partition: Number(partition), offset: Number(offset) }
  })
  return {
    error,
    origin,
    overwrite,
    records: records.length === 0 ? undefined : records,
    max: max === undefined ? undefined : whole('--max', max, 1),
  }
}

function planText(plan: RedrivePlan, { execute, overwrite }: RedriveOptions): string {
  const { topic, waiting, selected, alreadySent, kinds, unsendable, outdated, warnings } = plan
  const chosen = selected === waiting ? '' : `; ${selected === 0 ? 'none' : selected} of them would be sent back`
  const lines = [
    waiting === 0
      ? `No dead letter waits in ${topic}.`
      : `${counted(waiting, 'record')} ${verb(waiting, 'waits', 'wait')} in ${topic}${chosen}.`,
  ]
  if (kinds.length > 0) lines.push('', table(['RECORDS', 'ERROR', 'ORIGIN', 'GROUP', 'LAST', 'EXAMPLE', 'MESSAGE'], kinds.map(rowOf)))
  for (const { count, reason } of unsendable) lines.push(`${counted(count, 'record')} cannot be sent: ${reason}.`)
  lines.push(...warnings)
  if (outdated.length > 0 && !overwrite) lines.push('The skipped records stay pending. To send them too, add --overwrite.')
  if (alreadySent > 0) lines.push(`${counted(alreadySent, 'record')} ${verb(alreadySent, 'was', 'were')} sent back before.`)
  if (selected > 0 && !execute)
    lines.push('Nothing was sent. To send them, add --execute. All groups that read the original topics get them again.')
  return `${lines.join('\n')}\n`
}

function rowOf({ count, error, origin, group, lastAt, example, message }: DeadLetterKind): string[] {
  const text = message === null || message === error ? '' : message.split('\n')[0]!
  const cut = text.length > MOST_OF_MESSAGE ? `${text.slice(0, MOST_OF_MESSAGE)}…` : text
  return [
    String(count),
    error,
    origin,
    group ?? '',
    `${duration(Math.max(1000, Date.now() - lastAt))} ago`,
    `${example.partition}:${example.offset}`,
    cut,
  ]
}
