// Spans of OpenTelemetry, by its semantic conventions for messaging. The context travels in the headers of the records.
import type { Attributes, Span, Telemetry, TelemetryContext, Tracer } from '../../env/observers.ts'
import type { RecordHeader } from '../../protocol/records.ts'
import type { ConsumedRecord, DeliveredRecord } from '../api.ts'
import type { ProducerRecord } from '../record-input.ts'
import { errorType, SCOPE } from './metrics.ts'

// Numbers and names of @opentelemetry/api.
const PRODUCER = 3
const CONSUMER = 4
const ERROR = 2
const SPAN_KEY = Symbol.for('OpenTelemetry Context Key SPAN')

type Tracers = Required<Pick<Telemetry, 'trace' | 'context' | 'propagation'>>

export class Tracing {
  readonly #tracer: Tracer
  readonly #context: Tracers['context']
  readonly #propagation: Tracers['propagation']
  readonly #clientId: string

  /** Returns undefined if the program does not trace. */
  static with(telemetry: Telemetry | undefined, clientId: string): Tracing | undefined {
    const { trace, context, propagation } = telemetry ?? {}
    return trace && context && propagation && new Tracing({ trace, context, propagation }, clientId)
  }

  private constructor({ trace, context, propagation }: Tracers, clientId: string) {
    this.#tracer = trace.getTracer(SCOPE)
    this.#context = context
    this.#propagation = propagation
    this.#clientId = clientId
  }

  /**
   * A span from the call to the acknowledgement.
   * @param send  sends the records with these headers in addition to their own
   */
  sending<T extends DeliveredRecord | DeliveredRecord[]>(
    records: readonly ProducerRecord[],
    send: (headers: readonly RecordHeader[]) => Promise<T>,
  ): Promise<T> {
    const [first] = records
    const topic = records.every(record => record?.topic === first?.topic) ? first?.topic : undefined
    const attributes = this.#attributes('send', 'send', { topic, recordCount: records.length })
    const options = { kind: PRODUCER, attributes }
    return this.#tracer.startActiveSpan(nameOf('send', topic), options, this.#context.active(), span =>
      ended(span, async () => {
        const headers: RecordHeader[] = []
        this.#propagation.inject(this.#context.active(), headers, HEADERS)
        const delivered = await send(headers)
        if (!Array.isArray(delivered)) span.setAttributes(placeOf(delivered))
        return delivered
      }),
    )
  }

  /**
   * A span for one call of the program's function. It continues the trace of its record; with several records, it has links to their
   * traces.
   * @param groupId  undefined without a group
   */
  processing(records: readonly ConsumedRecord[], groupId: string | undefined, work: () => unknown): Promise<unknown> {
    const first = records[0]!
    const active = this.#context.active()
    const origins = records.map(record => this.#propagation.extract(active, record.headers as RecordHeader[], HEADERS))
    const isAlone = records.length === 1
    const options = {
      kind: CONSUMER,
      attributes: {
        ...this.#attributes('process', 'process', { topic: first.topic, recordCount: records.length }),
        ...placeOf(first),
        ...(groupId !== undefined && { 'messaging.consumer.group.name': groupId }),
      },
      links: isAlone ? [] : origins.flatMap(linkTo),
    }
    return this.#tracer.startActiveSpan(nameOf('process', first.topic), options, isAlone ? origins[0]! : active, span =>
      ended(span, async () => work()),
    )
  }

  #attributes(name: string, type: string, o: { readonly topic: string | undefined; readonly recordCount: number }): Attributes {
    return {
      'messaging.system': 'kafka',
      'messaging.operation.name': name,
      'messaging.operation.type': type,
      'messaging.client.id': this.#clientId,
      ...(o.topic !== undefined && { 'messaging.destination.name': o.topic }),
      ...(o.recordCount > 1 && { 'messaging.batch.message_count': o.recordCount }),
    }
  }
}

/** Reads and writes the context in headers. If several headers have one key, the last counts. */
const HEADERS = {
  set: (headers: RecordHeader[], key: string, value: string) => void headers.push({ key, value: Buffer.from(value) }),
  keys: (headers: RecordHeader[]) => headers.map(({ key }) => key),
  get: (headers: RecordHeader[], wanted: string) => {
    const value = headers.findLast(({ key }) => key === wanted)?.value
    return value == null ? undefined : Buffer.from(value).toString()
  },
}

function nameOf(operation: string, topic: string | undefined): string {
  return topic === undefined ? operation : `${operation} ${topic}`
}

function placeOf({ partition, offset }: { readonly partition: number; readonly offset: number }): Attributes {
  return { 'messaging.destination.partition.id': String(partition), ...(offset >= 0 && { 'messaging.kafka.offset': offset }) }
}

function linkTo(context: TelemetryContext): { readonly context: object }[] {
  const span = context.getValue(SPAN_KEY) as Span | undefined
  return span === undefined ? [] : [{ context: span.spanContext() }]
}

async function ended<T>(span: Span, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (error instanceof Error) span.recordException(error)
    span.setAttributes({ 'error.type': errorType(error) })
    span.setStatus({ code: ERROR, message: error instanceof Error ? error.message : String(error) })
    throw error
  } finally {
    span.end()
  }
}
