// Conversations with the transactional ids of one partition, with a log in memory. A line is a request or an event; the lines beginning
// with `>` are its effects. PRODUCER is a producer id and epoch (`1000/0`), PLACE a topic and partition (`orders/0`).
//   begin [disk=slow]                        nothing is known; records on a slow disk become durable with `flushed`
//   state STATUS PRODUCER [PLACE …] [v2] [last=PRODUCER] [next=ID]   the id `t` from its record, of a client of transaction version 2
//   init ID [PRODUCER] [timeout=MS]          InitProducerId; with the producer that goes on after an error
//   add ID PRODUCER PLACE … [v2]             AddPartitionsToTxn; v2: sent by the leader of the partition
//   verify ID PRODUCER PLACE …
//   commit|abort ID PRODUCER [v5]            EndTxn up to version 4, or from 5 on
//   marked ID PLACE[=ERROR] …                results of the last try to write the markers
//   flushed [COUNT]                          all records are durable now, or so many more
//   clock MS                                 the offset of the wall clock from now on
//   pass MS · expire · refuse ERROR|NONE · crash · unload · dismiss · show
// New producer ids are 1000, 1001 …
import { decide, type TransactionRequest } from '../../../src/coordinators/transaction/decide.ts'
import { encodeTransactionRecords, type TransactionRecord } from '../../../src/coordinators/transaction/records.ts'
import {
  type MarkerTask,
  NEED_PRODUCER_ID,
  type ShardEffect,
  type TransactionResponse,
  TransactionShard,
} from '../../../src/coordinators/transaction/shard.ts'
import {
  listOf,
  NO_PARTITIONS,
  type Partitions,
  type TopicPartitions,
  type Transaction,
  withPartitions,
} from '../../../src/coordinators/transaction/transaction.ts'
import { ERROR_CODES, errorName, NONE, NOT_COORDINATOR } from '../../../src/protocol/errors.ts'

const SETTINGS = { writeTimeoutMs: 5000, expirationMs: 100_000 }

export class TransactionConversation {
  #shard: TransactionShard
  /** Each entry is a batch. */
  #log: TransactionRecord[] = []
  #highWatermark = 0
  #isSlow = false
  #now = 0
  #clockOffsetMs = 0
  #refusal = NONE
  #lastToken = 0
  #lastProducerId = 999
  #coordinatorEpoch = 0
  readonly #tasks = new Map<string, MarkerTask>()
  readonly #names = new Map<number, string>()
  readonly #lines: string[] = []

  constructor() {
    this.#shard = this.#load()
  }

  say(line: string): string[] {
    this.#lines.length = 0
    const [verb = '', ...words] = line.split(/\s+/)
    this.#do(verb, words, line)
    return [...this.#lines]
  }

  #do(verb: string, words: readonly string[], line: string): void {
    const [id = '', ...rest] = words
    const topics = topicsOf(rest)
    const version = Number(rest.find(word => /^v\d$/.test(word))?.slice(1) ?? 0)
    const producer = producerOf(rest.find(word => /^\d+\/\d+$/.test(word)))
    switch (verb) {
      case 'begin':
        this.#isSlow = id === 'disk=slow'
        return
      case 'state':
        this.#given(id as Transaction['status'], rest)
        return
      case 'init':
        this.#ask(line, id, { type: 'initialize', ...producer, timeoutMs: Number(option(rest, 'timeout') ?? 60_000) })
        return
      case 'add':
        this.#ask(line, id, { type: 'add', ...producer, topics, clientVersion: version })
        return
      case 'verify':
        this.#ask(line, id, { type: 'verify', ...producer, topics })
        return
      case 'commit':
      case 'abort':
        this.#ask(line, id, { type: 'end', ...producer, committed: verb === 'commit', raisesEpoch: version >= 5 })
        return
      case 'marked': {
        const results = rest.map(word => {
          const [, topic = '', partition, error = 'NONE'] = /^(\w+)\/(\d+)(?:=(\w+))?$/.exec(word)!
          return { topic, partition: Number(partition), errorCode: codeOf(error) }
        })
        this.#perform(this.#shard.marked(this.#tasks.get(id)!, results, this.#at))
        return
      }
      case 'flushed':
        this.#flush(id === '' ? undefined : Number(id))
        return
      case 'pass':
        this.#pass(Number(id))
        return
      case 'clock':
        this.#clockOffsetMs = Number(id)
        return
      case 'expire':
        this.#perform(this.#shard.expire(this.#at))
        return
      case 'refuse':
        this.#refusal = codeOf(id)
        return
      case 'crash':
        this.#log.length = this.#highWatermark
        this.#shard = this.#load()
        this.#perform(this.#shard.resume(this.#at))
        return
      case 'unload':
        this.#perform(this.#shard.unload(NOT_COORDINATOR, this.#at))
        return
      case 'dismiss':
        this.#perform(this.#shard.dismiss(NOT_COORDINATOR))
        return
      case 'show':
        for (const it of this.#shard.list()) this.#lines.push(written(it.transactionalId, it))
        if (this.#lines.length === 0) this.#lines.push('nothing')
        return
      case 'event':
        // The shard gives such events only to a transaction in the right state. The table has an answer for the others too.
        this.#lines.push(outcome(this.#shard.describe('t'), { type: id as 'timeOut' | 'markersWritten' | 'expire' }))
        return
      default:
        throw new Error(`no such event: ${line}`)
    }
  }

  #given(status: Transaction['status'], words: readonly string[]): void {
    const last = producerOf(option(words, 'last'))
    const isOpen = status !== 'Empty' && !status.startsWith('Complete')
    const transaction: Transaction = {
      status,
      ...producerOf(words.find(word => /^\d+\/\d+$/.test(word))),
      lastProducerEpoch: last.producerEpoch,
      previousProducerId: last.producerId,
      nextProducerId: Number(option(words, 'next') ?? -1),
      timeoutMs: 60_000,
      partitions: withPartitions(NO_PARTITIONS, topicsOf(words)),
      startedMs: isOpen ? this.#now : -1,
      updatedMs: this.#now,
      clientVersion: words.includes('v2') ? 2 : 0,
    }
    this.#log = [{ transactionalId: 't', value: transaction }]
    this.#highWatermark = 1
    this.#shard = this.#load()
    this.#perform(this.#shard.resume(this.#at))
  }

  #load(): TransactionShard {
    this.#coordinatorEpoch++
    const shard = new TransactionShard(() => SETTINGS, { coordinatorEpoch: this.#coordinatorEpoch })
    for (const record of this.#log) shard.load(encodeTransactionRecords([record], 0))
    shard.loaded(this.#at)
    return shard
  }

  #ask(line: string, transactionalId: string, what: TransactionRequest, newProducerId?: number): void {
    const request = ++this.#lastToken
    this.#names.set(request, line.split(' ').slice(0, 3).join(' '))
    const effects = this.#shard.request({ request, transactionalId, what, newProducerId }, this.#at)
    const needsId = effects.some(effect => effect.type === 'answer' && effect.body === NEED_PRODUCER_ID)
    if (needsId) this.#ask(line, transactionalId, what, ++this.#lastProducerId)
    else this.#perform(effects)
  }

  #perform(effects: readonly ShardEffect[]): void {
    for (const effect of effects) {
      if (effect.type === 'answer') this.#lines.push(`${this.#names.get(effect.request)}: ${answered(effect.body as TransactionResponse)}`)
      else if (effect.type === 'log') this.#lines.push(`log: ${effect.event}`)
      else if (effect.type === 'append') this.#append(effect)
      else {
        const task = effect.task as MarkerTask
        this.#tasks.set(task.transactionalId, task)
        const places = task.topics.flatMap(({ topic, partitions }) => partitions.map(partition => `${topic}/${partition}`))
        const kind = task.committed ? 'commit' : 'abort'
        const version = task.transactionVersion < 2 ? '' : ` v${task.transactionVersion}`
        this.#lines.push(
          `${kind} marker ${task.producerId}/${task.producerEpoch}${version} by coordinator ${task.coordinatorEpoch} to ${places.join(' ')}`,
        )
      }
    }
  }

  #append({ id, records }: Extract<ShardEffect, { type: 'append' }>): void {
    const [record] = records as [TransactionRecord]
    if (this.#refusal !== NONE) {
      this.#lines.push(`refused by the log: ${written(record.transactionalId, record.value)}`)
      this.#perform(this.#shard.failed([id], this.#refusal, this.#at))
      return
    }
    this.#log.push(record)
    this.#lines.push(`append ${written(record.transactionalId, record.value)}`)
    const effects = this.#shard.appended(id, this.#log.length, this.#at)
    this.#perform(effects)
    if (!this.#isSlow) this.#flush()
  }

  #flush(count = this.#log.length - this.#highWatermark): void {
    if (count === 0) return
    this.#highWatermark += count
    this.#perform(this.#shard.durable(this.#highWatermark, this.#at))
  }

  #pass(ms: number): void {
    const end = this.#now + ms
    for (let due = this.#shard.deadline; due !== undefined && due <= end; due = this.#shard.deadline) {
      this.#now = Math.max(this.#now, due)
      const first = this.#lines.length
      this.#perform(this.#shard.tick(this.#at))
      for (let i = first; i < this.#lines.length; i++) this.#lines[i] = `${this.#now}: ${this.#lines[i]}`
    }
    this.#now = end
  }

  get #at() {
    return { now: this.#now, wallTime: this.#now + this.#clockOffsetMs }
  }
}

function outcome(it: Transaction | undefined, event: TransactionRequest): string {
  const decision = decide(it, event, { wallTime: 0 })
  if (decision.type !== 'change') return 'nothing happens'
  return decision.to === null ? 'deleted' : decision.to.status
}

function option(words: readonly string[], name: string): string | undefined {
  return words.find(word => word.startsWith(`${name}=`))?.slice(name.length + 1)
}

function producerOf(word: string | undefined) {
  const [producerId = -1, producerEpoch = -1] = word?.split('/').map(Number) ?? []
  return { producerId, producerEpoch }
}

function topicsOf(words: readonly string[]): TopicPartitions[] {
  const places = words.filter(word => /^[a-z]+\/\d+$/.test(word)).map(word => word.split('/') as [string, string])
  return places.map(([topic, partition]) => ({ topic, partitions: [Number(partition)] }))
}

function codeOf(name: string): number {
  const code = name === 'NONE' ? NONE : ERROR_CODES.find(each => errorName(each) === name)
  if (code === undefined) throw new Error(`no such error: ${name}`)
  return code
}

function placesOf(partitions: Partitions): string[] {
  return listOf(partitions).flatMap(({ topic, partitions }) => partitions.map(partition => `${topic}/${partition}`))
}

function written(transactionalId: string, it: Transaction | null): string {
  if (it === null) return `${transactionalId} deleted`
  const next = it.nextProducerId === -1 ? [] : [`next=${it.nextProducerId}`]
  return [transactionalId, it.status, `${it.producerId}/${it.producerEpoch}`, ...next, ...placesOf(it.partitions)].join(' ')
}

function answered({ errorCode, producerId, producerEpoch, absent }: TransactionResponse): string {
  if (errorCode === NONE) return `${producerId}/${producerEpoch}`
  return [errorName(errorCode), ...(absent === undefined ? [] : placesOf(absent))].join(' ')
}
