// A broker can give up its history of the metadata only while it starts (other-history.ts). So a running one is opened again.
import { EnvError } from '../../env/env.ts'

/** The node has closed, and a new start on the same data directory removes the cause. */
export class RestartNeeded extends EnvError {
  constructor(message: string) {
    super('EEXIST', message)
  }
}

interface Running {
  /** Settles with the cause after a failure has stopped the node. Never rejects. */
  readonly failed: Promise<Error>
  close(): Promise<void>
}

/** Returns a node that stands for `first` and its successors. @param open  must reject when its signal is aborted */
export function withRestarts(first: Running, open: (signal: AbortSignal) => Promise<Running>): Running {
  const closing = new AbortController()
  let current: Promise<Running | undefined> = Promise.resolve(first)
  const failed = new Promise<Error>(fail => {
    const watch = (node: Running): Running => {
      void node.failed.then(cause => {
        if (!(cause instanceof RestartNeeded) || closing.signal.aborted) return fail(cause)
        current = open(closing.signal).then(watch, (error: Error) => void (closing.signal.aborted || fail(error)))
      })
      return node
    }
    watch(first)
  })
  return {
    failed,
    async close() {
      closing.abort()
      await (await current)?.close()
    },
  }
}
