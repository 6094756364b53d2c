// The client library on real sockets and the real clock.

import type { Admin, Consumer, Producer, ShareConsumer, TopicFormats, TypedTopic } from '../client/api.ts'
import { KAFKA_FACTS, KAFKA_SETTINGS } from '../client/internal.ts'
import {
  type AdminSettings,
  type ConsumerSettings,
  Kafka as KafkaClient,
  type KafkaSettings,
  type ProducerSettings,
  type ShareConsumerSettings,
} from '../client/kafka.ts'
import type { Env, Logger } from '../env/env.ts'
import { holdProcess } from '../env/real/hold.ts'
import { clientLogger, realNetworkEnv } from '../env/real/network-env.ts'
import { type Given, option, optionsOf } from '../util/input/options.ts'
import { logger, matching, readInput, type TellUnknown } from '../util/input/shape.ts'
import { tellUnknownTo } from '../util/input/tell-unknown.ts'

const KAFKA_OPTIONS = {
  /** Receives the client's log lines. Default: warnings and errors go to stderr. */
  logger: option(logger<Logger>),
  /** I/O interfaces to use instead of the real ones, for simulations. Log lines then go to `env.logger`. */
  env: option(matching<Env>('an Env', value => typeof value === 'object')),
}

/** Options of `new Kafka()`. */
export interface KafkaOptions extends KafkaSettings, Given<typeof KAFKA_OPTIONS> {}

const OPTIONS = optionsOf({ ...KAFKA_SETTINGS, ...KAFKA_OPTIONS }, KAFKA_FACTS)

/**
 * Connects to a Kafka cluster, Ottla or Apache Kafka, and creates producers, consumers and admin clients for it.
 * @example
 * ```ts
 * await using kafka = new Kafka({ bootstrapServers: 'localhost:9092' })
 * const producer = kafka.producer()
 * await producer.send({ topic: 'orders', key: 'alice', value: '3 apples' })
 * ```
 */
export class Kafka implements AsyncDisposable {
  readonly #client: KafkaClient

  /**
   * Opens no connection: each client connects when it first needs a broker.
   * @throws TypeError or RangeError if a setting is not valid; the message names it
   */
  constructor(options: KafkaOptions) {
    const tell: TellUnknown = (call, field) => tellUnknownTo(options.logger ?? options.env?.logger)(call, field)
    const { env, logger, ...settings } = readInput({ call: 'new Kafka' }, OPTIONS, options, tell)
    if (env !== undefined) this.#client = new KafkaClient(env, settings, undefined, tell)
    else this.#client = new KafkaClient(realNetworkEnv({ logger: logger ?? clientLogger() }), settings, holdProcess, tell)
  }

  /**
   * Creates a producer, which writes records.
   * @throws TypeError or RangeError if a setting is not valid, or if `idempotent` is combined with `acks` other than -1
   */
  producer(settings?: ProducerSettings): Producer {
    return this.#client.producer(settings)
  }

  /**
   * Creates a consumer, which reads records, alone or as a member of a consumer group.
   * @throws TypeError or RangeError if a setting is not valid
   */
  consumer(settings?: ConsumerSettings): Consumer {
    return this.#client.consumer(settings)
  }

  /**
   * Creates a member of a share group, which takes records like jobs from a queue. Several members may read the same partition.
   * @throws TypeError or RangeError if a setting is not valid
   */
  shareConsumer(settings: ShareConsumerSettings): ShareConsumer {
    return this.#client.shareConsumer(settings)
  }

  /**
   * Creates an admin client, which manages topics, configurations, consumer groups and the cluster.
   * @throws TypeError or RangeError if a setting is not valid
   */
  admin(settings?: AdminSettings): Admin {
    return this.#client.admin(settings)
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
    return this.#client.topic(name, formats)
  }

  /** Closes all clients that this object created. Producers first send the records they hold, for at most 30 s. */
  close(): Promise<void> {
    return this.#client.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
