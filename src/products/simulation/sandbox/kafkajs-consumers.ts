// Sees the failures that a consumer of kafkajs keeps to itself: commits that never reach a broker, and assertions in its handlers.
// A consumer is known by the names of its properties, because a bundle keeps neither the files of kafkajs nor the names of its classes.
// Facts (kafkajs 2.2):
// - each `consumer.run` makes a `Runner`. That is an EventEmitter, which assigns `consumerGroup` and then `eachBatchAutoResolve`
// - each commit, automatic or by hand, is a call of `consumerGroup.offsetManager.commitOffsets`. Each rebalance makes a new manager
// - `Runner.heartbeat` comes between a finished record and its automatic commit. If it fails, that commit is left out

import { EventEmitter } from 'node:events'
import { isOwnAssertion } from './assertions.ts'
import { replace, type Simulated, standIn } from './replace.ts'

const OF_RUNNERS = 'eachBatchAutoResolve'

export interface TriedCommit {
  readonly groupId: string
  readonly topics: readonly {
    readonly topic: string
    readonly partitions: readonly { readonly partition: number; readonly offset: string | number }[]
  }[]
}

interface Runner {
  readonly consumerGroup?: { readonly offsetManager?: object }
}

/** @returns a function that ends the watch */
export function watchKafkajsConsumers(): () => void {
  Object.defineProperty(EventEmitter.prototype, OF_RUNNERS, { set: watchRunner, configurable: true })
  return () => void Reflect.deleteProperty(EventEmitter.prototype, OF_RUNNERS)
}

function watchRunner(this: Runner, value: unknown): void {
  Object.defineProperty(this, OF_RUNNERS, { value, writable: true, enumerable: true, configurable: true })
  const group = this.consumerGroup
  if (group === undefined || !('uncommittedOffsets' in Object(group))) return
  watch(this, 'heartbeat', heartbeat)
  watch(this, 'processEachMessage', callHandler)
  watch(this, 'processEachBatch', callHandler)
  let { offsetManager } = group
  const set = (next: object) => watch((offsetManager = next), 'commitOffsets', commitOffsets)
  Object.defineProperty(group, 'offsetManager', { get: () => offsetManager, set, configurable: true })
}

function watch(owner: object, method: string, simulated: Simulated): void {
  const original = Object(owner)[method]
  if (typeof original === 'function') replace(owner, method, standIn(original, simulated))
}

const callHandler: Simulated = ({ sandbox }, _, { original }) => {
  const result = original() as Promise<void>
  result.catch(error => isOwnAssertion(error) && sandbox.events.onAssertion(error))
  return result
}

const commitOffsets: Simulated = ({ sandbox }, [offsets], { self, original }) => {
  const { topics } = offsets?.topics === undefined ? self.uncommittedOffsets() : offsets
  const result = original() as Promise<void>
  result.catch(error => {
    if (!isRefusal(error)) sandbox.events.onFailedCommit({ groupId: self.groupId, topics })
  })
  return result
}

const heartbeat: Simulated = ({ sandbox }, _, { self: { autoCommit, consumerGroup }, original }) => {
  const result = original() as Promise<void>
  result.catch(error => {
    if (!autoCommit || isRefusal(error)) return
    sandbox.events.onFailedCommit({ groupId: consumerGroup.groupId, topics: consumerGroup.uncommittedOffsets().topics })
  })
  return result
}

/** The broker would refuse such a request without any fault too. */
function isRefusal(error: { readonly name?: string; readonly retriable?: boolean } | undefined): boolean {
  return error?.name === 'KafkaJSProtocolError' && !error.retriable
}
