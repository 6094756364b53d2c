import { context, propagation, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { W3CTraceContextPropagator } from '@opentelemetry/core'
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished, test } from 'vitest'
import { RealClock } from '../../../src/env/real/clock.ts'
import { ADMIN_EVENTS, CONSUMER_EVENTS, Instrumentation, PRODUCER_EVENTS, requestEvents } from '../../../src/products/kafkajs/events.ts'
import type { InstrumentationEvent, Logger } from '../../../src/products/kafkajs/types.ts'
import { Metadata } from '../../../src/protocol/api/03-metadata.ts'
import { KafkaError, REQUEST_TIMED_OUT } from '../../../src/protocol/errors.ts'
import { settle } from '../../net/fake-world.ts'
import { LIBRARIES, play, readUntil } from './stage.ts'

test('the events have the names of kafkajs', () => {
  const kafka = new Kafka({ brokers: ['none:1'], logLevel: logLevel.NOTHING })
  const theirs = [kafka.admin(), kafka.producer(), kafka.consumer({ groupId: 'g' })].map(({ events }) => events)
  expect([ADMIN_EVENTS, PRODUCER_EVENTS, CONSUMER_EVENTS]).toEqual(theirs)
})

test('a listener that fails is logged, and the others get the event', async () => {
  const lines: string[] = []
  const logger = { error: (message: string) => void lines.push(message) } as Logger
  const instrumentation = new Instrumentation(PRODUCER_EVENTS, new RealClock(), logger)
  const heard: InstrumentationEvent<unknown>[] = []
  instrumentation.on('producer.connect', () => {
    throw new Error('at once')
  })
  instrumentation.on('producer.connect', () => Promise.reject(new Error('later')))
  const remove = instrumentation.on('producer.connect', event => void heard.push(event))
  instrumentation.emit('CONNECT', { a: 1 })
  remove()
  instrumentation.emit('CONNECT', { a: 2 })
  await settle()
  expect(heard).toMatchObject([{ type: 'producer.connect', timestamp: expect.any(Number), payload: { a: 1 } }])
  expect(new Set(lines)).toEqual(new Set(['Failed to execute listener: at once', 'Failed to execute listener: later']))
})

test('a request without an answer in time is reported', () => {
  const clock = new RealClock()
  const instrumentation = new Instrumentation(PRODUCER_EVENTS, clock, {} as Logger)
  const heard: unknown[] = []
  instrumentation.on('producer.network.request_timeout', ({ payload }) => void heard.push(payload))
  const broker = { host: 'kafka', port: 9092 }
  const end = requestEvents(instrumentation, { clientId: 'me', clock })({ api: Metadata, version: 12, correlationId: 7, broker, body: {} })
  end({ error: new KafkaError(REQUEST_TIMED_OUT) })
  const times = { createdAt: expect.any(Number), sentAt: expect.any(Number), pendingDuration: 0 }
  expect(heard).toEqual([
    { broker: 'kafka:9092', clientId: 'me', correlationId: 7, apiName: 'Metadata', apiKey: 3, apiVersion: 12, ...times },
  ])
})

test('records keep the one trace that the program gave them, since the instrumentation of kafkajs traces them', async () => {
  const spans = new InMemorySpanExporter()
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  propagation.setGlobalPropagator(new W3CTraceContextPropagator())
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: spans })] }))
  onTestFinished(() => {
    for (const api of [context, propagation, trace]) api.disable()
  })
  const traceparent = '00-11111111111111111111111111111111-2222222222222222-01'
  const notes = await play(LIBRARIES.adapter, async ({ producer, consumer, note }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: [{ value: 'a', headers: { traceparent } }] })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    await readUntil(reader, 1, { eachMessage: async ({ message }) => note(message.headers) })
  })
  expect(notes).toEqual([{ traceparent: `bytes ${traceparent}` }])
  expect(spans.getFinishedSpans()).toEqual([])
})
