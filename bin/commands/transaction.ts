// `ottla transaction …`

import type { Admin } from '../../src/index.ts'
import { visible } from '../../src/util/quote.ts'
import { type ClientOptions, withAdmin } from './connection/connection.ts'
import { UsageError, whole } from './terminal/failure.ts'
import { print, printJson } from './terminal/output.ts'
import { table } from './terminal/table.ts'
import { parseTopicPartitions } from './typed/topic-partitions.ts'

type Transactions = Admin['transactions']
type OpenTransaction = Awaited<ReturnType<Transactions['listOpen']>>[number]
type TransactionState = Awaited<ReturnType<Transactions['list']>>[number]['state']

const STATES: readonly TransactionState[] = ['Empty', 'Ongoing', 'PrepareCommit', 'PrepareAbort', 'CompleteCommit', 'CompleteAbort']
const OPEN: ReadonlySet<TransactionState> = new Set(['Ongoing', 'PrepareCommit', 'PrepareAbort'])

export async function list(options: ClientOptions & { readonly state: readonly string[]; readonly hanging?: true }): Promise<void> {
  const states = options.state.length === 0 ? undefined : options.state.map(stateNamed)
  if (options.hanging === true) return listHanging(options)
  await withAdmin(options, async admin => {
    const transactions = await admin.listTransactions({ states })
    if (options.json) for (const transaction of transactions) await printJson(transaction)
    else if (transactions.length > 0) {
      const rows = transactions.map(it => [it.transactionalId, it.state, producerOf(it), String(it.coordinatorId)])
      await print(table(['TRANSACTIONAL ID', 'STATE', 'PRODUCER', 'COORDINATOR'], rows))
    } else if (states === undefined) await print('There are no transactional ids.\n')
    else await print('There is no such transactional id. To list all: ottla transaction list\n')
  })
}

function producerOf({ producerId, exactProducerId }: Pick<OpenTransaction, 'producerId' | 'exactProducerId'>): string {
  return exactProducerId ?? String(producerId)
}

function stateNamed(text: string): TransactionState {
  const found = STATES.find(state => state.toLowerCase() === text.toLowerCase())
  if (found === undefined) throw new UsageError(`--state is '${text}': expected one of ${STATES.join(', ')}`)
  return found
}

/** Lists transactions that are open in a partition although no coordinator is going to end them. */
async function listHanging(options: ClientOptions): Promise<void> {
  await withAdmin(options, async admin => {
    const hanging = await findHanging(admin)
    if (options.json) for (const transaction of hanging) await printJson(transaction)
    else if (hanging.length === 0) await print('No transaction hangs.\n')
    else {
      const rows = hanging.map(it => [
        it.topic,
        String(it.partition),
        String(it.startOffset),
        producerOf(it),
        new Date(it.lastTimestamp).toJSON() ?? String(it.lastTimestamp),
      ])
      await print(table(['TOPIC', 'PARTITION', 'START OFFSET', 'PRODUCER', 'LAST RECORD'], rows))
      const [{ topic, partition, startOffset }] = hanging as [OpenTransaction]
      await print(`\nTo abort one: ottla transaction abort --topic ${topic}:${partition} --start-offset ${startOffset}\n`)
    }
  })
}

async function findHanging(admin: Admin): Promise<OpenTransaction[]> {
  const topics = await admin.describeTopics(null)
  const partitions = topics.flatMap(({ name, partitions }) =>
    partitions.filter(({ leaderId }) => leaderId >= 0).map(({ partition }) => ({ topic: name, partition })),
  )
  const open = await admin.listOpenTransactions(partitions)
  // The coordinators are asked last: a transaction that began meanwhile is known to them.
  const known = new Set((await admin.listTransactions()).filter(({ state }) => OPEN.has(state)).map(producerOf))
  const suspects = open.filter(it => !known.has(producerOf(it)))
  // One that ended meanwhile is not open any more.
  const still = await admin.listOpenTransactions(suspects.map(({ topic, partition }) => ({ topic, partition })))
  const keyOf = (it: OpenTransaction): string => `${it.topic}:${it.partition}:${it.startOffset}`
  const suspected = new Set(suspects.map(keyOf))
  return [...new Map(still.filter(it => suspected.has(keyOf(it))).map(it => [keyOf(it), it])).values()]
}

export async function describe(transactionalId: string, options: ClientOptions): Promise<void> {
  await withAdmin(options, async admin => {
    const [transaction] = await admin.describeTransactions([transactionalId])
    if (options.json) return printJson(transaction)
    const { state, producerEpoch, coordinatorId, timeoutMs, startedAt, partitions } = transaction!
    await print(
      `${visible(transactionalId)}  ${state}, producer ${producerOf(transaction!)} epoch ${producerEpoch}, coordinated by broker ${coordinatorId}\n`,
    )
    if (startedAt !== null)
      await print(`The last transaction began at ${new Date(startedAt).toISOString()}. Its timeout is ${timeoutMs / 1000} s.\n`)
    if (partitions.length === 0) return
    await print(
      `\n${table(
        ['TOPIC', 'PARTITION'],
        partitions.map(({ topic, partition }) => [topic, String(partition)]),
      )}`,
    )
  })
}

export async function abort(
  transactionalId: string | undefined,
  options: ClientOptions & { readonly topic?: string; readonly startOffset?: string },
): Promise<void> {
  const { topic, startOffset } = options
  if ((transactionalId === undefined) === (topic === undefined))
    throw new UsageError(
      'specify the transaction: give a transactional id, or --topic NAME:PARTITION and --start-offset N for one that hangs',
    )
  if (transactionalId === undefined) return abortHanging(topic!, startOffset, options)
  await withAdmin(options, async admin => {
    await admin.abortTransactions([transactionalId])
    if (options.json) await printJson({ transactionalId, aborted: true })
    else await print(`Aborted the transaction of ${visible(transactionalId)}, if one was open. Its producer has to start again.\n`)
  })
}

async function abortHanging(text: string, startOffset: string | undefined, options: ClientOptions): Promise<void> {
  const [{ topic, partitions = [] }] = parseTopicPartitions([text]) as [ReturnType<typeof parseTopicPartitions>[number]]
  const [partition, ...others] = partitions
  if (partition === undefined || others.length > 0) throw new UsageError(`--topic is '${text}': expected one partition, such as ${topic}:0`)
  if (startOffset === undefined) throw new UsageError('--start-offset is missing. To find it: ottla transaction list --hanging')
  const offset = whole('--start-offset', startOffset, 0)
  await withAdmin(options, async admin => {
    await admin.abortHangingTransaction({ topic, partition, startOffset: offset })
    if (options.json) await printJson({ topic, partition, startOffset: offset, aborted: true })
    else await print(`Aborted the transaction at offset ${offset} of ${topic}-${partition}.\n`)
  })
}
