// Sees the commits of kafkajs that fail. A commit that finds no connection never reaches a broker, so only the client knows of it.
// Fact (kafkajs 2.2): each commit of a consumer, automatic or by hand, is a call of `OffsetManager.commitOffsets`.

import { createRequire } from 'node:module'
import { replace, type Simulated, standIn } from './replace.ts'

const OFFSET_MANAGER = /[\\/]kafkajs[\\/]src[\\/]consumer[\\/]offsetManager[\\/]index\.js$/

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
  for (const file of Object.keys(cache)) if (OFFSET_MANAGER.test(file)) watchCommits(file, cache[file]?.exports)
}

/** Does nothing unless the file is the one of kafkajs that commits. */
export function watchCommits(file: string, exported: unknown): void {
  const { prototype } = OFFSET_MANAGER.test(file) ? Object(exported) : { prototype: undefined }
  if (typeof prototype?.commitOffsets !== 'function' || WATCHED.has(prototype.commitOffsets)) return
  const watching = standIn(prototype.commitOffsets, commitOffsets)
  WATCHED.add(watching)
  replace(prototype, 'commitOffsets', watching)
}

const commitOffsets: Simulated = ({ sandbox }, [offsets], { self, original }) => {
  const { topics } = offsets?.topics === undefined ? self.uncommittedOffsets() : offsets
  const result = original() as Promise<void>
  result.catch(error => {
    // The broker would refuse such a commit without any fault too.
    const isRefused = error?.name === 'KafkaJSProtocolError' && !error.retriable
    if (!isRefused) sandbox.events.onFailedCommit({ groupId: self.groupId, topics })
  })
  return result
}
