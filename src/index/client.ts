/**
 * The package `ottla/client`: connects to any Kafka cluster. It is the client of `ottla` without the broker, so it loads faster.
 * @module ottla/client
 */

export type * from '../client/api.ts'
// The build needs the names of values (build/client-library.ts).
export { bytes, confluent, DecodeError, json, text } from '../client/api.ts'
export type { Env, Logger, LogLevel } from '../env/env.ts'
export { EnvError } from '../env/env.ts'
export { type ClientCredentialsOptions, clientCredentials } from '../env/real/tokens/client-credentials.ts'
export { KafkaError } from '../protocol/errors.ts'
export type { RecordHeader } from '../protocol/records.ts'
export { Kafka, type KafkaOptions } from './kafka.ts'
