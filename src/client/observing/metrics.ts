// Metrics of OpenTelemetry, by its semantic conventions for messaging. They follow from the client's events.
import type { Attributes, Telemetry } from '../../env/observers.ts'
import { KafkaError } from '../../protocol/errors.ts'
import type { EventFields, EventName } from './events.ts'

/** Name of the tracer and of the meter. */
export const SCOPE = 'ottla'
/** Seconds, as the conventions advise. */
const BOUNDARIES = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10]

export class Metrics {
  readonly #operation
  readonly #sent
  readonly #consumed
  readonly #process

  constructor(provider: NonNullable<Telemetry['metrics']>) {
    const meter = provider.getMeter(SCOPE)
    const seconds = { unit: 's', advice: { explicitBucketBoundaries: BOUNDARIES } }
    const messages = { unit: '{message}' }
    this.#operation = meter.createHistogram('messaging.client.operation.duration', {
      ...seconds,
      description: 'Duration of messaging operation initiated by a producer or consumer client.',
    })
    this.#process = meter.createHistogram('messaging.process.duration', { ...seconds, description: 'Duration of processing operation.' })
    this.#sent = meter.createCounter('messaging.client.sent.messages', {
      ...messages,
      description: 'Number of messages producer attempted to send to the broker.',
    })
    this.#consumed = meter.createCounter('messaging.client.consumed.messages', {
      ...messages,
      description: 'Number of messages that were delivered to the application.',
    })
  }

  record(name: EventName, event: EventFields<EventName>): void {
    const { topic, partition, groupId, recordCount = 0, durationMs = 0, error } = event as Partial<EventFields<'ottla.consumer.processed'>>
    const attributes = (operation: string): Attributes => ({
      'messaging.system': 'kafka',
      'messaging.operation.name': operation,
      ...(topic !== undefined && { 'messaging.destination.name': topic }),
      ...(partition !== undefined && { 'messaging.destination.partition.id': String(partition) }),
      ...(groupId !== undefined && { 'messaging.consumer.group.name': groupId }),
      ...(error !== undefined && { 'error.type': errorType(error) }),
    })
    switch (name) {
      case 'ottla.producer.sent':
        this.#sent.add(recordCount, attributes('send'))
        this.#operation.record(durationMs / 1000, attributes('send'))
        break
      case 'ottla.consumer.received':
        this.#consumed.add(recordCount, attributes('poll'))
        break
      case 'ottla.consumer.processed':
        this.#process.record(durationMs / 1000, attributes('process'))
        break
      case 'ottla.consumer.committed':
        this.#operation.record(durationMs / 1000, attributes('commit'))
        break
    }
  }
}

export function errorType(error: unknown): string {
  if (error instanceof KafkaError) return error.codeName
  return error instanceof Error ? error.name : typeof error
}
