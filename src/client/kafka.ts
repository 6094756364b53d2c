// Entry point of the client library: one `Kafka` object per cluster creates its producers, consumers and admin clients.
// Works with Ottla and with Apache Kafka from 2.1 on.

import type { ClientTls, NetworkEnv } from '../env/env.ts'
import type { BodyRewriter, RequestObserver } from '../net/kafka/connection.ts'
import { type Address, parseAddress } from '../util/address.ts'
import type { Settled } from '../util/input/options.ts'
import { readInput, refuseUnknown, type TellUnknown, name as topicName } from '../util/input/shape.ts'
import { tellUnknownTo } from '../util/input/tell-unknown.ts'
import { shown } from '../util/quote.ts'
import { Admin } from './admin/admin.ts'
import type { Connectivity } from './api.ts'
import { Consumer } from './consumer/consumer.ts'
import { type ConsumerSettings, consumerSettings, METADATA_MAX_AGE_MS, readerOptions } from './consumer/settings.ts'
import { Cluster, type Hold, Reachability } from './engine.ts'
import { Producer } from './producer/producer.ts'
import { type ProducerSettings, producerSettings, senderSettings } from './producer/settings.ts'
import {
  type AdminSettings,
  adminSettings,
  type KAFKA_SETTINGS,
  type KafkaSettings,
  kafkaSettings,
  type ShareConsumerSettings,
  shareConsumerSettings,
} from './settings.ts'
import { ShareConsumer } from './share-consumer/share-consumer.ts'
import { clientTls } from './tls.ts'
import { type TopicFormats, type TypedTopic, topicFormats, typedTopic } from './topic/topic.ts'

export type { ConsumerSettings, GroupSettings } from './consumer/settings.ts'
export type { Compression, ProducerSettings } from './producer/settings.ts'
export type { AdminSettings, KafkaSettings, ShareConsumerSettings } from './settings.ts'

interface Closable {
  close(): Promise<void>
}

/** Functions for all clients of a `Kafka` object. */
export interface Hooks {
  /** Called when no broker answers: returns the bootstrap servers as they are now. */
  readonly findServers?: () => Promise<readonly string[]>
  readonly observe?: RequestObserver | undefined
  readonly rewriter?: BodyRewriter | undefined
}

/** The client library without its I/O: the class `Kafka` of src/index/kafka.ts adds real sockets and timers. */
export class Kafka {
  readonly #env: NetworkEnv
  readonly #bootstrap: readonly Address[]
  readonly #tls: ClientTls | undefined
  readonly #settings: Settled<typeof KAFKA_SETTINGS>
  readonly #hold: Hold
  readonly #tellUnknown: TellUnknown
  readonly #open = new Set<Closable>()
  readonly #reachability: Reachability
  readonly #hooks: Hooks

  /**
   * Opens no connection: each client connects when it first needs a broker.
   * @param hold  keeps the process alive until the returned function is called. Called while an operation is waiting.
   * Needed if the timers of `env` do not keep the process alive
   * @param tellUnknown  called for each setting or option that has no effect. Default: logs a warning
   */
  constructor(
    env: NetworkEnv,
    settings: KafkaSettings,
    hold: Hold = () => () => undefined,
    tellUnknown: TellUnknown = tellUnknownTo(env.logger),
    hooks: Hooks = {},
  ) {
    this.#env = env
    env.warnOfMissingBinaries?.(env.logger, 'client')
    this.#hooks = hooks
    this.#hold = hold
    this.#tellUnknown = tellUnknown
    this.#settings = readInput({ call: 'new Kafka' }, kafkaSettings, settings, tellUnknown)
    const tell = this.#settings.onConnectivity ?? (connectivity => logConnectivity(env, connectivity))
    // Called in a turn of its own, so that an error thrown by the user's function cannot disturb the clients.
    this.#reachability = new Reachability(connectivity => env.clock.turn(() => tell(connectivity)))
    this.#bootstrap = parseServers(this.#settings.bootstrapServers)
    this.#tls = clientTls(this.#settings.tls ?? namesTls(this.#settings.bootstrapServers))
  }

  /**
   * Creates a producer.
   * @throws TypeError or RangeError if a setting is not valid, or if `idempotent` is combined with `acks` other than -1
   */
  producer(given: ProducerSettings = {}): Producer {
    const tellUnknown = this.#tellUnknown
    const settings = senderSettings(readInput({ call: 'kafka.producer' }, producerSettings, given, tellUnknown))
    const cluster = this.openCluster({ allowAutoTopicCreation: settings.allowAutoTopicCreation, leavesSilentBrokers: settings.idempotent })
    const { backoff, requestTimeoutMs } = cluster.options
    const options = { ...settings, backoff, requestTimeoutMs, tellUnknown }
    const producer: Producer = new Producer(cluster, options, () => this.#open.delete(producer))
    return this.#opened(producer)
  }

  /**
   * Creates a consumer, alone or as a member of a consumer group.
   * @throws TypeError or RangeError if a setting is not valid
   */
  consumer(given: ConsumerSettings = {}): Consumer {
    const tellUnknown = this.#tellUnknown
    const settings = readInput({ call: 'kafka.consumer' }, consumerSettings, given, tellUnknown)
    const cluster = this.openCluster({ metadataMaxAgeMs: settings.metadataMaxAgeMs })
    const options = { ...readerOptions(settings, cluster.options), openProducer: () => this.#producerOfRun(), tellUnknown }
    const consumer: Consumer = new Consumer(cluster, options, () => this.#open.delete(consumer))
    return this.#opened(consumer)
  }

  /**
   * Creates a member of a share group, which takes records like jobs from a queue.
   * @throws TypeError or RangeError if a setting is not valid
   */
  shareConsumer(given: ShareConsumerSettings): ShareConsumer {
    const { groupId } = readInput({ call: 'kafka.shareConsumer' }, shareConsumerSettings, given, refuseUnknown)
    const options = { groupId, openProducer: () => this.#producerOfRun(), tellUnknown: this.#tellUnknown }
    const consumer: ShareConsumer = new ShareConsumer(this.openCluster({}), options, () => this.#open.delete(consumer))
    return this.#opened(consumer)
  }

  /**
   * Creates an admin client.
   * @throws TypeError or RangeError if a setting is not valid
   */
  admin(given: AdminSettings = {}): Admin {
    const tellUnknown = this.#tellUnknown
    const settings = readInput({ call: 'kafka.admin' }, adminSettings, given, tellUnknown)
    const admin: Admin = new Admin({ ...settings, cluster: this.openCluster({}), tellUnknown }, () => this.#open.delete(admin))
    return this.#opened(admin)
  }

  /**
   * Describes a topic whose keys and values have types. Asks no broker, and creates no topic.
   * @param formats  formats of the values and keys: `json`, `text`, `bytes`, one of your own, or a schema of Zod, Valibot, ArkType …
   * @throws TypeError if a format is not valid
   * @example
   * ```ts
   * const orders = kafka.topic<Order>('orders', { value: json })
   * await producer.send(orders.encode({ key: 'alice', value: { item: 'apples', count: 3 } }))
   * for await (const record of consumer) bill(orders.decode(record).value)
   * ```
   */
  topic<Value, Key = string, Written = Value>(
    name: string,
    formats: TopicFormats<Value, Key, Written> & { readonly tombstones: true },
  ): TypedTopic<Value | null, Key, Written | null>
  topic<Value, Key = string, Written = Value>(name: string, formats: TopicFormats<Value, Key, Written>): TypedTopic<Value, Key, Written>
  topic<Value, Key, Written>(name: string, formats: TopicFormats<Value, Key, Written>): TypedTopic<Value, Key, Written> {
    const call = 'kafka.topic'
    return typedTopic(
      readInput({ call, name: 'name' }, topicName, name, refuseUnknown),
      readInput({ call, name: 'formats' }, topicFormats, formats, refuseUnknown) as typeof formats,
    )
  }

  /** Closes all clients that this object created. Producers first send the records they hold. */
  async close(): Promise<void> {
    await Promise.all([...this.#open].map(client => client.close()))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #opened<T extends Closable>(client: T): T {
    this.#open.add(client)
    return client
  }

  /** For a dead-letter topic. The run closes it after its last record, which may fail while `close` waits for the run. */
  #producerOfRun(): Producer {
    const producer = this.producer()
    this.#open.delete(producer)
    return producer
  }

  /** Returns connections of their own, for clients with another interface than ours. The caller closes them. */
  openCluster(o: {
    readonly allowAutoTopicCreation?: boolean
    readonly metadataMaxAgeMs?: number | undefined
    readonly leavesSilentBrokers?: boolean
  }): Cluster {
    const settings = this.#settings
    const { findServers } = this.#hooks
    return new Cluster(this.#env, {
      bootstrap: this.#bootstrap,
      tls: this.#tls,
      clientId: settings.clientId,
      connectTimeoutMs: settings.connectTimeoutMs,
      requestTimeoutMs: settings.requestTimeoutMs,
      backoff: { initialMs: settings.retryBackoffMs, maxMs: settings.retryBackoffMaxMs },
      allowAutoTopicCreation: o.allowAutoTopicCreation ?? false,
      metadataMaxAgeMs: o.metadataMaxAgeMs ?? METADATA_MAX_AGE_MS,
      hold: this.#hold,
      leavesSilentBrokers: o.leavesSilentBrokers ?? true,
      reachability: this.#reachability,
      sasl: settings.sasl,
      ...this.#hooks,
      findServers: findServers && (async () => parseServers(await findServers())),
    })
  }
}

function logConnectivity({ logger }: NetworkEnv, connectivity: Connectivity): void {
  if (connectivity.connected) logger.log('warn', 'client is connected again')
  else logger.log('warn', 'client reaches no broker and goes on trying', { reason: connectivity.reason })
}

/** Addresses may begin with their protocol, as in `SSL://kafka.example:9093`. */
function namesTls(servers: string | readonly string[]): boolean {
  return [servers].flat().some(text => /(^|,)\s*(SASL_)?SSL:\/\//i.test(text))
}

function parseServers(servers: string | readonly string[]): Address[] {
  const list = [servers]
    .flat()
    .flatMap(text => text.split(','))
    .map(server => server.trim())
    .filter(server => server !== '')
  if (list.length === 0) throw new RangeError('bootstrapServers is empty: give at least one host:port')
  return list.map(server => {
    // Kafka's own clients also accept the protocol in front of the address.
    const address = parseAddress(server.replace(/^(SASL_)?(PLAINTEXT|SSL):\/\//i, ''))
    if (address === undefined) throw new RangeError(`${shown(server)} in bootstrapServers is not host:port (IPv6: [host]:port)`)
    return address
  })
}
