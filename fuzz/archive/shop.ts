// The load of a cluster that is restored again and again. Its clients die with each cluster, and new ones go on with the restored one.
// - A bank (src/products/chaos/bank/bank.ts): transactions, and a group that commits its offsets in them.
// - Orders, and a group that writes a copy of each before it commits. So a position that is ahead of its output leaves a copy missing.
// - Clicks, whose retention moves the start of the log.
// - Prices, which are compacted.
import type { TopicPartition } from '../../src/client/api.ts'
import { asFailure } from '../../src/client/engine.ts'
import { Kafka } from '../../src/client/kafka.ts'
import { type Env, sleep } from '../../src/env/env.ts'
import { Bank, type Role } from '../../src/products/chaos/bank/bank.ts'
import { Participant } from '../../src/products/chaos/bank/participant.ts'
import { checkHistory } from '../../src/products/chaos/judge/check-history.ts'
import type { HistoryEvent } from '../../src/products/chaos/judge/history.ts'
import { HistoryRecorder, type RecordedConsumer, type RecordedProducer } from '../../src/products/chaos/recorder.ts'
import { AFTER_THE_MANIFEST, afterRestore, type ChosenRestorePoint, endsOf, nameOf } from './judge.ts'

export interface ShopOptions {
  /** The mean pause between two writes of a client. */
  readonly pauseMs: number
  /** The most records that the buyer sends to one partition at a time. */
  readonly maxBurst: number
  readonly maxValueBytes: number
  readonly segmentBytes: number
  /** True: old segments of the orders and of the entries leave the disk. */
  readonly isTiered: boolean
}

/** The clients of one cluster. */
export interface Shift {
  /** Is rejected if a client fails. Resolves only after `Shop.finish`. */
  readonly done: Promise<unknown>
  readonly bank: Bank
  readonly kafka: Kafka
  /** Resolves when the clients that write on their own have stopped. */
  readonly written: Promise<unknown>
  phase: 'running' | 'stopping' | 'over'
}

export const COPIERS = 'copiers'
const PARTITIONS = { transfers: 2, entries: 2, orders: 3, copies: 1, clicks: 1, prices: 1 } as const
export const TOPICS = Object.keys(PARTITIONS) as (keyof typeof PARTITIONS)[]
const ROLES: readonly Role[] = ['teller', 'teller', 'bookkeeper', 'auditor']
const MEMBER = { sessionTimeoutMs: 6000, heartbeatIntervalMs: 1000 }
const PRICE_KEYS = 5
const POLL_MS = 200

export class Shop {
  readonly #office: Env
  readonly #options: ShopOptions
  /** The auditors of the bank read everything, so it has a history of its own. */
  readonly #ofBank: HistoryRecorder
  readonly #ofOrders: HistoryRecorder
  /** The times at which the prices were acknowledged. The value of a price is its index here, and so is its offset. */
  #priceTimes: number[] = []
  #shiftCount = 0

  /** @param office  outlives all clusters */
  constructor(office: Env, options: ShopOptions) {
    const wallTime = (): number => office.clock.wallTime()
    this.#office = office
    this.#options = options
    this.#ofBank = new HistoryRecorder({ wallTime })
    this.#ofOrders = new HistoryRecorder({ wallTime })
  }

  get counts(): Record<string, number> {
    const events = [...this.#ofBank.events, ...this.#ofOrders.events]
    const count = (matches: (event: HistoryEvent) => boolean): number => events.filter(matches).length
    return {
      'records kept': count(({ type }) => type === 'acked'),
      'records after the manifest': count(event => event.type === 'refused' && event.reason === AFTER_THE_MANIFEST),
      transactions: count(({ type }) => type === 'committing'),
      'commits of groups': count(({ type }) => type === 'groupCommit'),
    }
  }

  /** The number of records that the final read has found in a topic. */
  finalCount(topic: string): number {
    const events = [...this.#ofBank.events, ...this.#ofOrders.events]
    return events.reduce((sum, event) => sum + (event.type === 'final' && event.topic === topic ? event.records.length : 0), 0)
  }

  async createTopics(kafka: Kafka, replicationFactor: number): Promise<void> {
    const { segmentBytes } = this.#options
    const own: Record<string, Readonly<Record<string, string>> | undefined> = {
      clicks: { 'retention.bytes': String(3 * segmentBytes) },
      prices: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.1' },
    }
    const configsOf = (name: string) => ({ 'internal.segment.bytes': String(segmentBytes), ...own[name] })
    await kafka
      .admin()
      .createTopics(TOPICS.map(name => ({ name, numPartitions: PARTITIONS[name], replicationFactor, configs: configsOf(name) })))
    await this.#configure(kafka)
  }

  /** Starts the clients in a process of their own. They run until it ends, or until `finish`. */
  open(env: Env, bootstrapServers: string): Shift {
    const number = ++this.#shiftCount
    const kafka = new Kafka(env, { bootstrapServers, requestTimeoutMs: 5000 })
    const state: Pick<Shift, 'phase'> = { phase: 'running' }
    const running = (): boolean => state.phase === 'running'
    const topics = { partitions: PARTITIONS.transfers, transfers: 'transfers', entries: 'entries' }
    const bank = new Bank({ ...topics, recorder: this.#ofBank, transactionTimeoutMs: 3000, pauseMs: () => this.#options.pauseMs, running })
    const tools = { clients: kafka, sleep: (ms: number) => sleep(env.clock, ms), fraction: () => env.random.fraction() }
    const employed = ROLES.map((role, i) => {
      const name = `${role}-${i}`
      return new Participant(name, process => bank.employ(role, { ...tools, name, processNumber: 1000 * number + process }, MEMBER)).run()
    })
    const producerOf = (name: string): RecordedProducer => this.#ofOrders.producer(kafka, `${name}.${number}`, PATIENT)
    const written = Promise.all([
      ...employed.filter((_, i) => ROLES[i] === 'teller'),
      this.#write(env, producerOf('buyer'), running),
      this.#changePrices(env, kafka, running),
    ])
    const consumer = this.#ofOrders.consumer(kafka, `copier.${number}`, { groupId: COPIERS, autoOffsetReset: 'earliest', ...MEMBER })
    const done = Promise.all([written, ...employed, copy(consumer, producerOf('copier'), () => state.phase === 'over')])
    return Object.assign(state, { done, bank, kafka, written })
  }

  /** Call it when the restored cluster serves, before `open`. @throws Error if the prices are not those of the restored time */
  async restored(kafka: Kafka, restorePoint: ChosenRestorePoint): Promise<void> {
    for (const { events } of [this.#ofBank, this.#ofOrders])
      for (const [i, event] of afterRestore(events, restorePoint).entries()) events[i] = event
    const { events } = this.#ofOrders
    const positions = await kafka.admin().listGroupOffsets(COPIERS)
    for (const place of placesOf('orders')) {
      const offset = positions.find(each => nameOf(each) === nameOf(place))?.offset ?? -1
      events.push({ type: 'groupSaw', group: COPIERS, since: events.length, partition: nameOf(place), offset })
    }
    const { wholeMs, endOffset } = endsOf(restorePoint).get('prices-0')!
    if ((this.#priceTimes[endOffset] ?? wholeMs) < wholeMs)
      throw new Error(`price ${endOffset} is lost, though it came before the manifest`)
    const prices = await readValues(kafka, placesOf('prices'))
    const newest = prices.slice(-PRICE_KEYS).map(value => Number.parseInt(value, 10))
    const expected = Array.from({ length: Math.min(PRICE_KEYS, endOffset) }, (_, i) => endOffset - 1 - i).reverse()
    if (newest.join() !== expected.join()) throw new Error(`the newest prices are ${newest.join()} instead of ${expected.join()}`)
    this.#priceTimes = Array.from({ length: endOffset }, () => 0)
    await this.#configure(kafka)
  }

  /** Stops the clients of a healthy cluster when their work is done. @returns the violated guarantees */
  async finish(shift: Shift): Promise<string[]> {
    const { kafka, bank } = shift
    const pause = (ms: number): Promise<void> => sleep(this.#office.clock, ms)
    shift.phase = 'stopping'
    await shift.written
    await bank.close(kafka, pause)
    while (!(await isCopied(kafka))) await pause(POLL_MS)
    shift.phase = 'over'
    await shift.done
    await this.#ofOrders.lookAtEnd(kafka, (['orders', 'copies', 'clicks'] as const).flatMap(placesOf))
    const copies = new Set(await readValues(kafka, placesOf('copies')))
    const skipped = (await readValues(kafka, placesOf('orders'))).map(labelOf).filter(label => !copies.has(label))
    await kafka.close()
    const anomalies = [
      ...checkHistory(this.#ofBank.events, { hasGaps: () => true, readersFinish: true }),
      ...checkHistory(withoutUnplacedClicks(this.#ofOrders.events)),
    ]
    return [...anomalies.map(({ kind, what }) => `${kind}: ${what}`), ...skipped.map(label => `the order ${label} has no copy`)]
  }

  /** A restore leaves out the settings of tiered storage, so each cluster needs them anew. */
  async #configure(kafka: Kafka): Promise<void> {
    if (!this.#options.isTiered) return
    const configs = { 'remote.storage.enable': 'true', 'local.retention.bytes': String(this.#options.segmentBytes) }
    const operations = Object.entries(configs).map(([name, value]) => ({ operation: 'set' as const, name, value }))
    await kafka.admin().incrementalAlterConfigs(['orders', 'entries'].map(name => ({ type: 'topic', name, operations })))
  }

  async #write(env: Env, producer: RecordedProducer, running: () => boolean): Promise<void> {
    const { random } = env
    while (running()) {
      const burstAt = (place: TopicPartition) => Array.from({ length: random.integer(this.#options.maxBurst + 1) }, () => place)
      const places = [...placesOf('orders'), ...placesOf('clicks')].flatMap(burstAt)
      await Promise.all(places.map(place => producer.send({ ...place, value: this.#value(env, random.bytes(8).toString('hex')) })))
      await sleep(env.clock, 2 * this.#options.pauseMs * random.fraction())
    }
  }

  async #changePrices(env: Env, kafka: Kafka, running: () => boolean): Promise<void> {
    const producer = kafka.producer(PATIENT)
    while (running()) {
      const index = this.#priceTimes.length
      await producer.send({ topic: 'prices', partition: 0, key: String(index % PRICE_KEYS), value: this.#value(env, String(index)) })
      this.#priceTimes.push(this.#office.clock.wallTime())
      await sleep(env.clock, 2 * this.#options.pauseMs * env.random.fraction())
    }
  }

  #value({ random }: Env, label: string): string {
    return `${label} ${'x'.repeat(random.integer(this.#options.maxValueBytes))}`
  }
}

/** A producer with these settings never gives a record up, and its batches fit into the smallest segments. */
const PATIENT = { deliveryTimeoutMs: 600_000, batchBytes: 1024 }

async function copy(consumer: RecordedConsumer, producer: RecordedProducer, isOver: () => boolean): Promise<void> {
  consumer.subscribe(['orders'])
  while (!isOver()) {
    const records = await consumer.poll({ maxWaitMs: POLL_MS })
    await Promise.all(records.map(({ value }) => producer.send({ topic: 'copies', partition: 0, value: labelOf(String(value)) })))
    try {
      if (records.length > 0) await consumer.commit()
    } catch (error) {
      asFailure(error)
      consumer.rewind()
    }
  }
  await consumer.close()
}

async function isCopied(kafka: Kafka): Promise<boolean> {
  const admin = kafka.admin()
  const places = placesOf('orders')
  const ends = await admin.listOffsets(places.map(place => ({ ...place, spec: 'latest' })))
  const positions = await admin.listGroupOffsets(COPIERS)
  return places.every((place, i) => (positions.find(each => nameOf(each) === nameOf(place))?.offset ?? 0) >= ends[i]!.offset)
}

export async function readValues(kafka: Kafka, places: readonly TopicPartition[]): Promise<string[]> {
  const consumer = kafka.consumer({})
  const values: string[] = []
  for (const { offset: endOffset, ...place } of await consumer.endOffsets(places)) {
    consumer.assign([{ ...place, position: 'earliest' }])
    while ((await consumer.position(place)) < endOffset)
      for (const { value } of await consumer.poll({ maxWaitMs: POLL_MS })) values.push(String(value))
  }
  await consumer.close()
  return values
}

/** Without its offset, nobody can tell whether retention has deleted a click. */
function withoutUnplacedClicks(events: readonly HistoryEvent[]): HistoryEvent[] {
  const clicks = new Set(events.flatMap(event => (event.type === 'sent' && event.topic === 'clicks' ? [event.id] : [])))
  return events.map(event =>
    event.type === 'acked' && event.offset < 0 && clicks.has(event.id)
      ? { type: 'refused', id: event.id, certain: false, reason: 'no offset' }
      : event,
  )
}

function placesOf(topic: keyof typeof PARTITIONS): TopicPartition[] {
  return Array.from({ length: PARTITIONS[topic] }, (_, partition) => ({ topic, partition }))
}

function labelOf(value: string): string {
  return value.slice(0, value.indexOf(' '))
}
