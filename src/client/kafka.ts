// Entry point of the client library: one `Kafka` object per cluster creates its producers, consumers and admin clients.
// Works with Ottla and with Apache Kafka from 2.1 on. Settings have Kafka's names and defaults unless their comment says otherwise.
import type { ClientTls, NetworkEnv } from '../env/env.ts'
import type { BodyRewriter, RequestObserver } from '../net/kafka/connection.ts'
import { CODEC_NAMES, type Codec } from '../protocol/compression.ts'
import { type Address, parseAddress } from '../util/address.ts'
import { shown } from '../util/quote.ts'
import { checkCalls, readInput, refuseUnknown, type TellUnknown, name as topicName } from '../util/shape.ts'
import { tellUnknownTo } from '../util/tell-unknown.ts'
import { Admin } from './admin/admin.ts'
import type { AssignorName, AutoOffsetReset, Connectivity, IsolationLevel, Partitioner } from './api.ts'
import { Consumer } from './consumer/consumer.ts'
import {
  ASSIGNORS,
  Cluster,
  type ClusterOptions,
  type GroupOptions,
  type Hold,
  REMEMBERED_BATCHES,
  Reachability,
  stepTimeoutMs,
} from './engine.ts'
import {
  ADMIN_SETTINGS,
  CONSUMER_CALLS,
  CONSUMER_SETTINGS,
  KAFKA_SETTINGS,
  PRODUCER_CALLS,
  PRODUCER_SETTINGS,
  SHARE_CONSUMER_CALLS,
  SHARE_CONSUMER_SETTINGS,
  TOPIC_FORMATS,
} from './input.ts'
import { Producer } from './producer/producer.ts'
import type { SaslOptions } from './sasl.ts'
import { ShareConsumer } from './share-consumer/share-consumer.ts'
import { clientTls, type TlsOptions } from './tls.ts'
import { type TopicFormats, type TypedTopic, typedTopic } from './topic/topic.ts'

/** Settings that all clients of one `Kafka` object share. */
export interface KafkaSettings {
  /**
   * Addresses of one or more brokers, as `'host:port,host:port'` or as a list of `'host:port'`.
   * The client learns the other brokers from them. IPv6 addresses need brackets: `'[::1]:9092'`.
   */
  readonly bootstrapServers: string | readonly string[]
  /**
   * Whether to connect with TLS, and with which certificates. With `true`, the brokers' certificates must come from an authority that Node
   * trusts. For the certificates that `--tls` makes, use `{ ca: readFileSync('ca.pem') }`. Default: true if the addresses begin
   * with `SSL://` or `SASL_SSL://`, else false.
   */
  readonly tls?: boolean | TlsOptions
  /** Name of the program, shown in the brokers' logs and quotas. Default: 'ottla'. */
  readonly clientId?: string
  /**
   * How to log in, if the brokers have logins: `{ mechanism: 'scram-sha-256', username: 'alice', password: 'secret' }`, or
   * `{ mechanism: 'oauthbearer', token: async () => '…' }`. Default: no login.
   */
  readonly sasl?: SaslOptions
  /** Time limit for a broker's answer to one request, in milliseconds. Default: 30 s. */
  readonly requestTimeoutMs?: number
  /** Time limit for connecting to one broker, in milliseconds. Default: 10 s. */
  readonly connectTimeoutMs?: number
  /** Wait before the first retry, in milliseconds. It doubles with each further retry. Default: 100 ms. */
  readonly retryBackoffMs?: number
  /** Longest wait between two retries, in milliseconds. Default: 1 s. */
  readonly retryBackoffMaxMs?: number
  /**
   * Called when no broker has answered for two seconds, with the reason, and again when a broker answers.
   * The clients keep trying in the meantime. Default: both events are logged as warnings.
   */
  readonly onConnectivity?: (connectivity: Connectivity) => void
}

/** Settings of `kafka.producer()`. */
export interface ProducerSettings {
  /** When a record counts as written. -1 (default): all in-sync replicas have it. 1: the leader has it. 0: it was sent. */
  readonly acks?: -1 | 0 | 1
  /** Whether each record is written exactly once and in order, even after retries. Needs `acks` -1. Default: true if `acks` is -1. */
  readonly idempotent?: boolean
  /**
   * Time for which a batch that is not full waits for more records, in milliseconds.
   * Default: 0; records given in the same turn of the event loop still share a batch.
   */
  readonly lingerMs?: number
  /** Maximum size of a batch in bytes, uncompressed. Default: 256 KiB; in transactions and with acks 0, 64 KiB (Kafka: 16 KiB). */
  readonly batchBytes?: number
  /** Maximum size of a request in bytes. Default: 1 MiB. */
  readonly maxRequestBytes?: number
  /** Compression of batches: 'none', 'gzip', 'snappy', 'lz4' or 'zstd'. Default: 'none'. */
  readonly compression?: Compression
  /** Chooses the partition of each record that names none. Default: by the hash of the key, as in Kafka's Java client. */
  readonly partitioner?: Partitioner
  /**
   * Time limit from `send` to the acknowledgement, in milliseconds, with retries and the wait for the topic.
   * Default: 2 min; in transactions no more than `transactionTimeoutMs`.
   */
  readonly deliveryTimeoutMs?: number
  /** Time for which a record waits for an unknown topic or partition to appear, in milliseconds. Default: 10 s (Kafka: 60 s). */
  readonly metadataTimeoutMs?: number
  /** Maximum number of unanswered requests per broker, 1 to 5. Default: 5. */
  readonly maxInFlightRequests?: number
  /** Number of buffered bytes from which on `ready()` waits. Default: 32 MiB. */
  readonly bufferBytes?: number
  /** Whether brokers may create unknown topics, if their `auto.create.topics.enable` is true. Default: true. */
  readonly allowAutoTopicCreation?: boolean
  /**
   * Name under which the producer writes transactions. It has to stay the same after a restart of the program, and only one producer may
   * use it at a time: a new one fences the one before.
   */
  readonly transactionalId?: string
  /** Time after which the brokers abort a transaction that is still open, in milliseconds. Default: 60 s. */
  readonly transactionTimeoutMs?: number
}

/** Compression of record batches. */
export type Compression = (typeof CODEC_NAMES)[number]

/** Settings of `kafka.consumer()`. */
export interface ConsumerSettings extends GroupSettings {
  /**
   * Where to start if the group has no committed offset for a partition, or if the offset is no longer in the log.
   * With 'none', `poll` throws instead. Default: 'latest' with a `groupId`, 'none' without one (Kafka: 'latest').
   */
  readonly autoOffsetReset?: AutoOffsetReset
  /** 'read_committed' skips records of aborted transactions and stops before open ones. Default: 'read_uncommitted'. */
  readonly isolationLevel?: IsolationLevel
  /** Time for which a broker may delay its answer until `fetchMinBytes` are available, in milliseconds. Default: 500 ms. */
  readonly fetchMaxWaitMs?: number
  /** Number of bytes that a broker waits for before it answers a fetch. Default: 1. */
  readonly fetchMinBytes?: number
  /** Maximum size of a fetch response in bytes. Default: 50 MiB. */
  readonly fetchMaxBytes?: number
  /** Maximum number of bytes from one partition in a fetch response. A larger batch is still returned whole. Default: 1 MiB. */
  readonly partitionMaxBytes?: number
  /** Number of fetched bytes, not yet returned by `poll`, above which the consumer fetches no more. Default: 64 MiB. */
  readonly maxBufferedBytes?: number
  /** Largest size to which a compressed batch may be unpacked, in bytes. Default: 128 MiB. */
  readonly maxBatchBytes?: number
  /** Time limit for operations such as commits and looking up offsets, in milliseconds. Default: 60 s. */
  readonly operationTimeoutMs?: number
}

/** Settings of a consumer that is a member of a consumer group. */
export interface GroupSettings {
  /** Id of the consumer group. Needed for `subscribe` and for commits. */
  readonly groupId?: string
  /**
   * Makes the consumer a static member (`group.instance.id`). It keeps its partitions while it restarts within the session timeout,
   * and does not leave the group when it closes. Must be different for each process.
   */
  readonly groupInstanceId?: string
  /**
   * Time without a heartbeat after which the member counts as dead, in milliseconds.
   * Brokers have a lower bound of 6 s (`group.min.session.timeout.ms`). Default: 45 s.
   */
  readonly sessionTimeoutMs?: number
  /** Time between two heartbeats, in milliseconds. Default: 3 s, but at most a third of the session timeout. */
  readonly heartbeatIntervalMs?: number
  /**
   * Longest time between two calls of `poll`, in milliseconds. A member that takes longer loses its partitions.
   * A rebalance waits this long for each member. Default: 5 min.
   */
  readonly maxPollIntervalMs?: number
  /**
   * Assignors that this member supports, preferred ones first. All members of a group need one in common. Default: range,
   * cooperative-sticky. With cooperative-sticky alone, a consumer keeps its partitions during a rebalance and loses only those that move.
   */
  readonly partitionAssignors?: readonly AssignorName[]
  /**
   * Whether offsets are committed automatically: at intervals, before partitions are given up, and on `close`.
   * Commits cover the records of earlier polls, and on `close` also those of the last one. Default: true if there is a `groupId`.
   */
  readonly autoCommit?: boolean
  /** Time between two automatic commits, in milliseconds. Default: 5 s. */
  readonly autoCommitIntervalMs?: number
  /** Time between two checks for new partitions, and for new topics that match a pattern, in milliseconds. Default: 5 min. */
  readonly metadataMaxAgeMs?: number
}

/** Settings of `kafka.shareConsumer()`. */
export interface ShareConsumerSettings {
  /** Id of the share group. It must not be the id of a consumer group. */
  readonly groupId: string
}

/** Settings of `kafka.admin()`. */
export interface AdminSettings {
  /** Time limit for one operation in milliseconds, retries included. Default: 60 s. */
  readonly timeoutMs?: number
}

interface Closable {
  close(): Promise<void>
}

const KIB = 1024
const MIB = 1024 * 1024
const METADATA_MAX_AGE_MS = 300_000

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
  readonly #settings: KafkaSettings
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
    this.#hooks = hooks
    this.#hold = hold
    this.#tellUnknown = tellUnknown
    this.#settings = readInput({ call: 'new Kafka' }, KAFKA_SETTINGS, settings, tellUnknown)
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
    const settings = readInput({ call: 'kafka.producer' }, PRODUCER_SETTINGS, given, this.#tellUnknown)
    const acks = settings.acks ?? -1
    const idempotent = settings.idempotent ?? acks === -1
    if (idempotent && acks !== -1) throw new RangeError(`an idempotent producer needs acks -1, not ${acks}`)
    const transactionalId = settings.transactionalId ?? undefined
    if (transactionalId !== undefined && !idempotent) throw new RangeError('a producer with a transactionalId must be idempotent')
    const maxInFlightRequests = settings.maxInFlightRequests ?? REMEMBERED_BATCHES
    const cluster = this.openCluster({ allowAutoTopicCreation: settings.allowAutoTopicCreation ?? true, leavesSilentBrokers: idempotent })
    const codec = CODEC_NAMES.indexOf(settings.compression ?? 'none') as Codec
    const transactionTimeoutMs = settings.transactionTimeoutMs ?? 60_000
    const transactions = transactionalId === undefined ? undefined : { transactionalId, transactionTimeoutMs }
    // The brokers abort a transaction after its time, so its records need not wait for longer.
    const deliveryTimeoutMs =
      settings.deliveryTimeoutMs ?? Math.min(120_000, transactions ? stepTimeoutMs(transactions) : Number.POSITIVE_INFINITY)
    const options = {
      acks,
      idempotent,
      maxInFlightRequests,
      // A topic may allow less than a large batch. Batches are divided then, but not in transactions, nor if nothing is acknowledged.
      batchBytes: settings.batchBytes ?? (transactionalId === undefined && acks !== 0 ? 256 : 64) * KIB,
      lingerMs: settings.lingerMs ?? 0,
      maxRequestBytes: settings.maxRequestBytes ?? MIB,
      deliveryTimeoutMs,
      metadataTimeoutMs: Math.min(settings.metadataTimeoutMs ?? 10_000, deliveryTimeoutMs),
      backoff: cluster.options.backoff,
      partitioner: settings.partitioner ?? undefined,
      codecOf: () => codec,
      requestTimeoutMs: cluster.options.requestTimeoutMs,
      bufferBytes: settings.bufferBytes ?? 32 * MIB,
      tellUnknown: this.#tellUnknown,
      transactions,
    }
    const producer: Producer = new Producer(cluster, options, () => this.#open.delete(producer))
    return this.#opened(producer)
  }

  /**
   * Creates a consumer, alone or as a member of a consumer group.
   * @throws TypeError or RangeError if a setting is not valid
   */
  consumer(given: ConsumerSettings = {}): Consumer {
    const settings = readInput({ call: 'kafka.consumer' }, CONSUMER_SETTINGS, given, this.#tellUnknown)
    const groupId = settings.groupId ?? undefined
    const cluster = this.openCluster({ metadataMaxAgeMs: settings.metadataMaxAgeMs ?? undefined })
    const operationTimeoutMs = settings.operationTimeoutMs ?? 60_000
    const options = {
      autoOffsetReset: settings.autoOffsetReset ?? (groupId === undefined ? 'none' : 'latest'),
      isolationLevel: settings.isolationLevel ?? 'read_uncommitted',
      fetchMaxWaitMs: settings.fetchMaxWaitMs ?? 500,
      fetchMinBytes: settings.fetchMinBytes ?? 1,
      fetchMaxBytes: settings.fetchMaxBytes ?? 50 * MIB,
      partitionMaxBytes: settings.partitionMaxBytes ?? MIB,
      maxBufferedBytes: settings.maxBufferedBytes ?? 64 * MIB,
      maxBatchBytes: settings.maxBatchBytes ?? 128 * MIB,
      operationTimeoutMs,
      backoff: cluster.options.backoff,
      requestTimeoutMs: cluster.options.requestTimeoutMs,
      group: groupId === undefined ? undefined : groupOptions(groupId, settings, operationTimeoutMs, cluster.options),
      openProducer: () => this.#producerOfRun(),
    } as const
    const consumer: Consumer = new Consumer(cluster, options, () => this.#open.delete(consumer))
    return this.#opened(consumer)
  }

  /**
   * Creates a member of a share group, which takes records like jobs from a queue.
   * @throws TypeError or RangeError if a setting is not valid
   */
  shareConsumer(given: ShareConsumerSettings): ShareConsumer {
    const { groupId } = readInput({ call: 'kafka.shareConsumer' }, SHARE_CONSUMER_SETTINGS, given, refuseUnknown)
    const options = { groupId, openProducer: () => this.#producerOfRun() }
    const consumer: ShareConsumer = new ShareConsumer(this.openCluster({}), options, () => this.#open.delete(consumer))
    return this.#opened(consumer)
  }

  /**
   * Creates an admin client.
   * @throws TypeError or RangeError if a setting is not valid
   */
  admin(given: AdminSettings = {}): Admin {
    const settings = readInput({ call: 'kafka.admin' }, ADMIN_SETTINGS, given, this.#tellUnknown)
    const admin: Admin = new Admin(
      { cluster: this.openCluster({}), timeoutMs: settings.timeoutMs ?? 60_000, tellUnknown: this.#tellUnknown },
      () => this.#open.delete(admin),
    )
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
      readInput({ call, name: 'formats' }, TOPIC_FORMATS, formats, refuseUnknown) as typeof formats,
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
    tellers.set(client, this.#tellUnknown)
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
      clientId: settings.clientId ?? 'ottla',
      connectTimeoutMs: settings.connectTimeoutMs ?? 10_000,
      requestTimeoutMs: settings.requestTimeoutMs ?? 30_000,
      backoff: { initialMs: settings.retryBackoffMs ?? 100, maxMs: settings.retryBackoffMaxMs ?? 1000 },
      allowAutoTopicCreation: o.allowAutoTopicCreation ?? false,
      metadataMaxAgeMs: o.metadataMaxAgeMs ?? METADATA_MAX_AGE_MS,
      hold: this.#hold,
      leavesSilentBrokers: o.leavesSilentBrokers ?? true,
      reachability: this.#reachability,
      sasl: settings.sasl ?? undefined,
      ...this.#hooks,
      findServers: findServers && (async () => parseServers(await findServers())),
    })
  }
}

function logConnectivity({ logger }: NetworkEnv, connectivity: Connectivity): void {
  if (connectivity.connected) logger.log('warn', 'client is connected again')
  else logger.log('warn', 'client reaches no broker and goes on trying', { reason: connectivity.reason })
}

function groupOptions(groupId: string, settings: GroupSettings, operationTimeoutMs: number, cluster: ClusterOptions): GroupOptions {
  const sessionTimeoutMs = settings.sessionTimeoutMs ?? 45_000
  const heartbeatIntervalMs = settings.heartbeatIntervalMs ?? Math.min(3000, Math.floor(sessionTimeoutMs / 3))
  if (heartbeatIntervalMs >= sessionTimeoutMs) {
    throw new RangeError(`heartbeatIntervalMs ${heartbeatIntervalMs} must be less than sessionTimeoutMs ${sessionTimeoutMs}`)
  }
  const assignors = settings.partitionAssignors ?? DEFAULT_ASSIGNORS
  if (assignors.length === 0)
    throw new RangeError(`kafka.consumer: partitionAssignors must name one of ${Object.keys(ASSIGNORS).join(', ')}`)
  return {
    groupId,
    groupInstanceId: settings.groupInstanceId ?? null,
    sessionTimeoutMs,
    heartbeatIntervalMs,
    maxPollIntervalMs: settings.maxPollIntervalMs ?? 300_000,
    assignors,
    autoCommit: settings.autoCommit ?? true,
    autoCommitIntervalMs: settings.autoCommitIntervalMs ?? 5000,
    metadataMaxAgeMs: settings.metadataMaxAgeMs ?? METADATA_MAX_AGE_MS,
    requestTimeoutMs: cluster.requestTimeoutMs,
    operationTimeoutMs,
    backoff: cluster.backoff,
  }
}

const DEFAULT_ASSIGNORS: readonly AssignorName[] = ['range', 'cooperative-sticky']

/** Addresses may begin with their protocol, as in `SSL://kafka.example:9093`. */
function namesTls(servers: string | readonly string[] | undefined): boolean {
  return [servers ?? []].flat().some(text => /(^|,)\s*(SASL_)?SSL:\/\//i.test(text))
}

function parseServers(servers: string | readonly string[] | undefined): Address[] {
  const list = [servers ?? []]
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

/** For each producer, consumer or admin client: the function that reports options without effect. */
const tellers = new WeakMap<object, TellUnknown>()
const tellUnknown = (client: object): TellUnknown => tellers.get(client) ?? (() => undefined)

checkCalls(Producer.prototype, PRODUCER_CALLS, { instance: 'producer', tellUnknown })
checkCalls(Consumer.prototype, CONSUMER_CALLS, { instance: 'consumer', tellUnknown })
checkCalls(ShareConsumer.prototype, SHARE_CONSUMER_CALLS, { instance: 'consumer', tellUnknown })
