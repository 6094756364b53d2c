// Programs observe their clients by channels of Node and by OpenTelemetry.
import { channel, subscribe, unsubscribe } from 'node:diagnostics_channel'
import { context, metrics, propagation, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { W3CTraceContextPropagator } from '@opentelemetry/core'
import { AggregationTemporality, InMemoryMetricExporter, MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics'
import { InMemorySpanExporter, type ReadableSpan, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import type { ClientEvents, EventName } from '../../../src/client/observing/events.ts'
import { realObservers } from '../../../src/env/real/network-env.ts'
import { withNode } from '../../node/test-node.ts'

const failure = new TypeError('no apples')

/** Writes three records to `t`, processes them in a group, and fails at the third. A fourth record is too large to be written. */
async function produceAndConsume(form: 'each' | 'batch' = 'each'): Promise<void> {
  await withNode(async scene => {
    const env = { ...scene.world.env('client'), observers: realObservers }
    const kafka = new Kafka(env, { bootstrapServers: 'broker:9092', clientId: 'billing' })
    const producer = kafka.producer()
    await producer.send({ topic: 't', key: 'alice', value: '0', headers: { own: 'x' } })
    await producer.sendBatch(['1', '2'].map(value => ({ topic: 't', value })))
    await expect(producer.send({ topic: 't', value: Buffer.alloc(2_000_000) })).rejects.toThrow()
    const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest' })
    consumer.subscribe(['t'])
    const check = (value: unknown) => {
      if (String(value) === '2') throw failure
    }
    const options =
      form === 'each'
        ? { each: (record: { value: unknown }) => check(record.value) }
        : { batch: (records: readonly { value: unknown }[]) => void records.map(record => check(record.value)) }
    await expect(consumer.run(options)).rejects.toBe(failure)
    await kafka.close()
  })
}

test('each event has its channel, with what happened', async () => {
  const seen: [string, object][] = []
  const names: EventName[] = [
    'ottla.producer.sent',
    'ottla.consumer.received',
    'ottla.consumer.processed',
    'ottla.consumer.committed',
    'ottla.consumer.assigned',
    'ottla.consumer.revoked',
  ]
  const note = (event: unknown, name: string | symbol) => {
    const { clientId, ...fields } = event as ClientEvents[EventName]
    expect(clientId).toBe('billing')
    if ('durationMs' in fields) expect(fields.durationMs).toBeGreaterThanOrEqual(0)
    seen.push([String(name).replace('ottla.', ''), { ...fields, durationMs: undefined }])
  }
  for (const name of names) subscribe(name, note)
  try {
    await produceAndConsume()
  } finally {
    for (const name of names) unsubscribe(name, note)
  }
  const at = { topic: 't', partition: 0 }
  const processed = (offset: number, error?: Error) => ['consumer.processed', { groupId: 'g', ...at, offset, recordCount: 1, error }]
  const tooLarge = expect.objectContaining({ codeName: 'MESSAGE_TOO_LARGE', ...at })
  expect(seen).toEqual([
    ['producer.sent', { ...at, recordCount: 1 }],
    ['producer.sent', { ...at, recordCount: 2 }],
    ['producer.sent', { ...at, recordCount: 1, error: tooLarge }],
    ['consumer.assigned', { groupId: 'g', partitions: [at] }],
    ['consumer.received', { groupId: 'g', ...at, recordCount: 3 }],
    processed(0),
    processed(1),
    processed(2, failure),
    ['consumer.committed', { groupId: 'g', offsets: [expect.objectContaining({ ...at, offset: 2 })] }],
    ['consumer.revoked', { groupId: 'g', partitions: [at] }],
  ])
})

describe('with OpenTelemetry', () => {
  const spans = new InMemorySpanExporter()
  const numbers = new InMemoryMetricExporter(AggregationTemporality.DELTA)
  const meters = new MeterProvider({ readers: [new PeriodicExportingMetricReader({ exporter: numbers, exportIntervalMillis: 1e9 })] })

  beforeEach(() => {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
    propagation.setGlobalPropagator(new W3CTraceContextPropagator())
    trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: spans })] }))
    metrics.setGlobalMeterProvider(meters)
  })
  afterEach(async () => {
    await meters.forceFlush()
    numbers.reset()
    spans.reset()
    for (const api of [context, propagation, trace, metrics]) api.disable()
  })

  const idOf = (span: ReadableSpan) => span.spanContext().spanId
  const named = (name: string) => spans.getFinishedSpans().filter(span => span.name === name)

  test('a trace goes on from the producer to the consumer', async () => {
    await produceAndConsume()
    const sent = named('send t')
    const processed = named('process t')
    expect(processed.map(span => span.parentSpanContext?.spanId)).toEqual([sent[0]!, sent[1]!, sent[1]!].map(idOf))
    const common = { 'messaging.system': 'kafka', 'messaging.client.id': 'billing', 'messaging.destination.name': 't' }
    const place = (offset: number) => ({ 'messaging.destination.partition.id': '0', 'messaging.kafka.offset': offset })
    const sending = { ...common, 'messaging.operation.name': 'send', 'messaging.operation.type': 'send' }
    expect(sent.map(({ attributes }) => attributes)).toEqual([
      { ...sending, ...place(0) },
      { ...sending, 'messaging.batch.message_count': 2 },
      { ...sending, 'error.type': 'MESSAGE_TOO_LARGE' },
    ])
    const processing = { ...common, 'messaging.operation.name': 'process', 'messaging.operation.type': 'process' }
    expect(processed[2]).toMatchObject({
      attributes: { ...processing, ...place(2), 'messaging.consumer.group.name': 'g', 'error.type': 'TypeError' },
      status: { message: 'no apples' },
    })
  })

  test('a record that is forwarded with its headers has one trace', async () => {
    await withNode(async scene => {
      const kafka = new Kafka({ ...scene.world.env('client'), observers: realObservers }, { bootstrapServers: 'broker:9092' })
      const producer = kafka.producer()
      const consumer = kafka.consumer()
      consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
      await producer.send({ topic: 't', value: '0', headers: { own: 'x' } })
      const [first] = await consumer.poll({ maxWaitMs: 1000 })
      await producer.send({ topic: 't', value: '1', headers: first!.headers })
      const [second] = await consumer.poll({ maxWaitMs: 1000 })
      expect(second!.headers.map(({ key }) => key)).toEqual(['own', 'traceparent'])
      expect(String(second!.headers[1]!.value)).toContain(idOf(named('send t')[1]!))
      await kafka.close()
    })
  })

  test('a batch has links to the traces of its records', async () => {
    await produceAndConsume('batch')
    const [batch] = named('process t')
    expect(batch!.parentSpanContext).toBeUndefined()
    const [first, second] = named('send t').map(idOf)
    expect(batch!.links.map(link => link.context.spanId)).toEqual([first, second, second])
  })

  test('records and durations are counted', async () => {
    await produceAndConsume()
    await meters.forceFlush()
    const found = numbers
      .getMetrics()
      .at(-1)!
      .scopeMetrics.flatMap(scope => scope.metrics)
    const shown = found.flatMap(({ descriptor, dataPoints }) =>
      dataPoints.map(({ attributes, value }) => {
        const { 'messaging.operation.name': operation, 'error.type': error = 'ok' } = attributes
        return `${descriptor.name} ${operation} ${error} ${typeof value === 'number' ? value : value.count}`
      }),
    )
    expect(shown.sort()).toEqual([
      'messaging.client.consumed.messages poll ok 3',
      'messaging.client.operation.duration commit ok 1',
      'messaging.client.operation.duration send MESSAGE_TOO_LARGE 1',
      'messaging.client.operation.duration send ok 2',
      'messaging.client.sent.messages send MESSAGE_TOO_LARGE 1',
      'messaging.client.sent.messages send ok 3',
      'messaging.process.duration process TypeError 1',
      'messaging.process.duration process ok 2',
    ])
  })
})

test('without listeners, records get no headers and channels no messages', async () => {
  expect(channel('ottla.producer.sent').hasSubscribers).toBe(false)
  await withNode(async scene => {
    const kafka = new Kafka({ ...scene.world.env('client'), observers: realObservers }, { bootstrapServers: 'broker:9092' })
    await kafka.producer().send({ topic: 't', value: 'x' })
    const consumer = kafka.consumer()
    consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
    expect((await consumer.poll({ maxWaitMs: 1000 }))[0]!.headers).toEqual([])
    await kafka.close()
  })
})
