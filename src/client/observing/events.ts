// Events of a client for programs that listen: on channels of `node:diagnostics_channel`, and as metrics of OpenTelemetry.
import type { Clock, Env } from '../../env/env.ts'
import type { Observers } from '../../env/observers.ts'
import type { TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import { shown } from '../../util/quote.ts'
import type { OffsetToCommit } from '../api.ts'
import { Metrics } from './metrics.ts'
import { Tracing } from './tracing.ts'

/** The events of the client, by the name of their channel in `node:diagnostics_channel`. */
export interface ClientEvents {
  /** Records for one partition were acknowledged, or failed for good. */
  readonly 'ottla.producer.sent': ClientEvent &
    Outcome & {
      readonly topic: string
      /** Undefined if the records failed before one was chosen. */
      readonly partition: number | undefined
      readonly recordCount: number
    }
  /** `poll`, `run`, a loop or a stream got records of one partition. */
  readonly 'ottla.consumer.received': GroupEvent & TopicPartition & { readonly recordCount: number }
  /** A call of the function that `run` was given has ended. `offset` is that of its first record. */
  readonly 'ottla.consumer.processed': GroupEvent & Outcome & TopicPartition & { readonly offset: number; readonly recordCount: number }
  /** Offsets were committed, or refused. */
  readonly 'ottla.consumer.committed': GroupEvent & Outcome & { readonly offsets: readonly OffsetToCommit[] }
  /** The group has assigned more partitions to the consumer. */
  readonly 'ottla.consumer.assigned': GroupEvent & { readonly partitions: readonly TopicPartition[] }
  /** The consumer gives up partitions. */
  readonly 'ottla.consumer.revoked': GroupEvent & { readonly partitions: readonly TopicPartition[] }
}

/** Fields of all events. */
export interface ClientEvent {
  readonly clientId: string
}

/** Fields of a consumer's events. */
export interface GroupEvent extends ClientEvent {
  /** Undefined for a consumer without a group. */
  readonly groupId: string | undefined
}

/** Fields of events that end something. */
export interface Outcome {
  readonly durationMs: number
  /** Undefined after a success. */
  readonly error: Error | undefined
}

export type EventName = keyof ClientEvents

/** An event without the field that all have. */
export type EventFields<N extends EventName> = Omit<ClientEvents[N], 'clientId'>

/** The observers of one client. Those of OpenTelemetry count if they are registered before the client is created. */
export class Observation {
  /** Undefined if the program does not trace. */
  readonly tracing: Tracing | undefined
  readonly #clock: Clock
  readonly #observers: Observers | undefined
  readonly #metrics: Metrics | undefined
  readonly #clientId: string

  constructor({ clock, observers }: Pick<Env, 'clock' | 'observers'>, clientId: string) {
    const telemetry = observers?.telemetry()
    this.#clock = clock
    this.#observers = observers
    this.#clientId = clientId
    this.#metrics = telemetry?.metrics && new Metrics(telemetry.metrics)
    this.tracing = Tracing.with(telemetry, clientId)
  }

  /** @param event  called only if somebody listens */
  publish<N extends EventName>(name: N, event: () => EventFields<N>): void {
    if (!this.isHeard(name)) return
    const fields = event()
    this.#metrics?.record(name, fields)
    this.#observers?.channel(name).publish({ clientId: this.#clientId, ...fields })
  }

  /** Runs an operation, and publishes how long it took and whether it failed. */
  async timed<N extends 'ottla.consumer.processed' | 'ottla.consumer.committed'>(
    name: N,
    event: () => Omit<EventFields<N>, keyof Outcome>,
    operation: () => unknown,
  ): Promise<void> {
    const startedAtMs = this.#clock.now()
    let error: Error | undefined
    try {
      await operation()
    } catch (thrown) {
      error = thrown instanceof Error ? thrown : new Error(shown(thrown))
      throw thrown
    } finally {
      this.publish(name, () => ({ ...event(), durationMs: this.#clock.now() - startedAtMs, error }) as unknown as EventFields<N>)
    }
  }

  isHeard(name: EventName): boolean {
    return this.#metrics !== undefined || this.#observers?.channel(name).hasSubscribers === true
  }
}
