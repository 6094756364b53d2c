// Knows a client library by what it says of itself.

import { CLIENT_SOFTWARE } from '../../../net/kafka/api-versions.ts'
import type { Client } from './events.ts'
import type { EventIndex } from './life.ts'

export type ClientName =
  'librdkafka' | 'Java' | 'Spring Kafka' | 'Kafka Streams' | 'kafkajs' | 'aiokafka' | 'kafka-python' | 'franz-go' | 'sarama' | 'kafka-go'

/** The name in ApiVersions, and the default client id. Wrappers of librdkafka send a name of their own; Confluent's client for Rust is none. */
const SIGNS: readonly (readonly [ClientName, software: RegExp | undefined, clientId: RegExp | undefined])[] = [
  ['librdkafka', /rdkafka|^confluent-kafka-(python|go|dotnet|javascript)$/, /^rdkafka$/],
  ['Java', /^apache-kafka-java$/, undefined],
  ['kafka-python', /^kafka-python$/, /^kafka-python-/],
  ['aiokafka', /^aiokafka/, /^(aiokafka|faststream)-/],
  ['franz-go', /^kgo$/, /^kgo$/],
  ['sarama', /^sarama$/, /^sarama$/],
  ['kafka-go', undefined, /segmentio\/kafka-go/],
  ['kafkajs', undefined, /^kafkajs$|^nestjs-consumer/],
]

/** Undefined if the library is not known. */
export function clientNameOf({ software, clientId }: Client, facts: EventIndex): ClientName | undefined {
  const joins = facts.of('member').flatMap(({ as }) => as ?? [])
  // `ottla/kafkajs` has the settings of kafkajs, and the name of Ottla's client.
  if (software === undefined || software === CLIENT_SOFTWARE.clientSoftwareName) {
    const byId = (id: string) => SIGNS.find(([, , sign]) => sign?.test(id))?.[0]
    // The Writer of kafka-go sends no client id, but the Reader beside it does.
    if (clientId === '' && facts.of('requests').some(({ client }) => byId(client.clientId) === 'kafka-go')) return 'kafka-go'
    // kafkajs sends no name, but nobody else calls its assignor so.
    const isOfKafkajs = joins.some(({ protocol, client }) => protocol === 'RoundRobinAssigner' && client.software === software)
    return byId(clientId) ?? (isOfKafkajs ? 'kafkajs' : undefined)
  }
  const name = SIGNS.find(([, sign]) => sign?.test(software))?.[0]
  if (name !== 'Java') return name
  if (isOfStreams({ clientId }) || joins.some(({ protocol }) => protocol === 'stream')) return 'Kafka Streams'
  // Spring's requests are those of the Java client. Only its log lines show it.
  return facts.of('output').some(({ text }) => /org\.springframework|\bo\.s\.k|:: Spring Boot ::/.test(text)) ? 'Spring Kafka' : 'Java'
}

/** Kafka Streams names each of its clients after a thread. */
export function isOfStreams({ clientId }: Pick<Client, 'clientId'>): boolean {
  return clientId.includes('-StreamThread-')
}
