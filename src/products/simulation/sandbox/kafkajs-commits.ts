// Sees the commits of kafkajs that fail. A commit that finds no connection never reaches a broker, so only the client knows of it.
// Facts (kafkajs 2.2):
// - each commit of a consumer, automatic or by hand, is a call of `OffsetManager.commitOffsets`
// - `Runner.heartbeat` comes between a finished record and its automatic commit. If it fails, that commit is left out

import { createRequire } from 'node:module'
import { replace, type Simulated, standIn } from './replace.ts'

const OFFSET_MANAGER = /[\\/]kafkajs[\\/]src[\\/]consumer[\\/]offsetManager[\\/]index\.js$/
const RUNNER = /[\\/]kafkajs[\\/]src[\\/]consumer[\\/]runner\.js$/

export interface TriedCommit {
  readonly groupId: string
  readonly topics: readonly {
    readonly topic: string
    readonly partitions: readonly { readonly partition: number; readonly offset: string | number }[]
  }[]
}

const WATCHED = new WeakSet<object>()

/** For the programs that share their modules with the test. */
export function watchSharedCommits(testFile: string): void {
  const { cache } = createRequire(testFile)
  for (const file of Object.keys(cache)) if (OFFSET_MANAGER.test(file) || RUNNER.test(file)) watchCommits(file, cache[file]?.exports)
}

/** Does nothing unless the file is one of those of kafkajs that commit. */
export function watchCommits(file: string, exported: unknown): void {
  if (OFFSET_MANAGER.test(file)) watch(exported, 'commitOffsets', commitOffsets)
  else if (RUNNER.test(file)) watch(exported, 'heartbeat', heartbeat)
}

function watch(exported: unknown, method: string, simulated: Simulated): void {
  const { prototype } = Object(exported)
  if (typeof prototype?.[method] !== 'function' || WATCHED.has(prototype[method])) return
  const watching = standIn(prototype[method], simulated)
  WATCHED.add(watching)
  replace(prototype, method, watching)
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
