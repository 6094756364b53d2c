// The settings of `new Kafka()`, of the share consumer and of the admin client. Producer and consumer have theirs in their folders.
// Settings have Kafka's names and defaults unless their comment says otherwise.
import { type Given, option, optionsOf, required } from '../util/input/options.ts'
import { callback, either, listOf, milliseconds, name, type ObjectFacts, text } from '../util/input/shape.ts'
import type { Connectivity } from './api.ts'
import { SASL_OPTIONS } from './sasl.ts'
import { TLS_OPTION } from './tls.ts'

export const KAFKA_SETTINGS = {
  /**
   * Addresses of one or more brokers, as `'host:port,host:port'` or as a list of `'host:port'`.
   * The client learns the other brokers from them. IPv6 addresses need brackets: `'[::1]:9092'`.
   */
  bootstrapServers: required(either<string | readonly string[]>("'host:port,host:port' or a list of 'host:port'", text, listOf(text))),
  /**
   * Whether to connect with TLS, and with which certificates. With `true`, the brokers' certificates must come from an authority that Node
   * trusts. For the certificates that `--tls` makes, use `{ ca: readFileSync('ca.pem') }`. Default: true if the addresses begin
   * with `SSL://` or `SASL_SSL://`, else false.
   */
  tls: option(TLS_OPTION),
  /** Name of the program, shown in the brokers' logs and quotas. Default: 'ottla'. */
  clientId: option(text, 'ottla'),
  /**
   * How to log in, if the brokers have logins: `{ mechanism: 'scram-sha-256', username: 'alice', password: 'secret' }`, or
   * `{ mechanism: 'oauthbearer', token: async () => '…' }`. Default: no login.
   */
  sasl: option(SASL_OPTIONS),
  /** Time limit for a broker's answer to one request, in milliseconds. Default: 30 s. */
  requestTimeoutMs: option(milliseconds, 30_000),
  /** Time limit for connecting to one broker, in milliseconds. Default: 10 s. */
  connectTimeoutMs: option(milliseconds, 10_000),
  /** Wait before the first retry, in milliseconds. It doubles with each further retry. Default: 100 ms. */
  retryBackoffMs: option(milliseconds, 100),
  /** Longest wait between two retries, in milliseconds. Default: 1 s. */
  retryBackoffMaxMs: option(milliseconds, 1000),
  /**
   * Called when no broker has answered for two seconds, with the reason, and again when a broker answers.
   * The clients keep trying in the meantime. Default: both events are logged as warnings.
   */
  onConnectivity: option(callback<(connectivity: Connectivity) => void>),
}

/** Settings that all clients of one `Kafka` object share. */
export interface KafkaSettings extends Given<typeof KAFKA_SETTINGS> {}

export const KAFKA_FACTS: ObjectFacts = {
  expected: "settings such as { bootstrapServers: 'localhost:9092' }",
  instead: {
    brokers: 'Use bootstrapServers.',
    bootstrapBrokers: 'Use bootstrapServers.',
    connectionTimeout: 'Use connectTimeoutMs.',
    requestTimeout: 'Use requestTimeoutMs.',
    timeout: 'Use requestTimeoutMs.',
    retry: 'Use retryBackoffMs and retryBackoffMaxMs.',
    retries: 'Requests are retried until a time limit: deliveryTimeoutMs of a producer, timeoutMs of an admin.',
    logLevel: 'Use logger.',
    logCreator: 'Use logger.',
    ssl: 'Use tls.',
  },
}

export const kafkaSettings = optionsOf(KAFKA_SETTINGS, KAFKA_FACTS)

const SHARE_CONSUMER_SETTINGS = {
  /** Id of the share group. It must not be the id of a consumer group. */
  groupId: required(name),
}

/** Settings of `kafka.shareConsumer()`. */
export interface ShareConsumerSettings extends Given<typeof SHARE_CONSUMER_SETTINGS> {}

export const shareConsumerSettings = optionsOf(SHARE_CONSUMER_SETTINGS)

const ADMIN_SETTINGS = {
  /** Time limit for one operation in milliseconds, retries included. Default: 60 s. */
  timeoutMs: option(milliseconds, 60_000),
}

/** Settings of `kafka.admin()`. */
export interface AdminSettings extends Given<typeof ADMIN_SETTINGS> {}

export const adminSettings = optionsOf(ADMIN_SETTINGS)
