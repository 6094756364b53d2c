// Runs a script in a worker thread. Each end gets a `Channel` (src/gossip/elsewhere.ts) to the other.
// The thread does not keep the process alive.
import { setPriority } from 'node:os'
import { parentPort, Worker } from 'node:worker_threads'

/** Heap limit of the thread, so that it cannot use up the node's memory. */
const MAX_HEAP_MB = 256

export function openThread(script: URL) {
  const worker = new Worker(script, { resourceLimits: { maxOldGenerationSizeMb: MAX_HEAP_MB } })
  worker.unref()
  const ended = new Promise<void>(resolve => worker.on('exit', () => resolve()))
  return {
    post: (message: unknown) => worker.postMessage(message),
    onMessage: (listener: (message: unknown) => void) => void worker.on('message', listener),
    onEnd(listener: (reason: Error) => void) {
      worker.on('error', listener)
      worker.on('exit', code => listener(new Error(`the thread exited with code ${code}`)))
    },
    async close() {
      worker.ref()
      await worker.terminate()
      await ended
    },
  }
}

/**
 * The channel to the node, for the script in the thread. On Linux, where each thread has its own priority,
 * the script gets a lower one than the node.
 */
export function threadOwner() {
  const port = parentPort
  if (port === null) throw new Error('this script must run in a worker thread')
  if (process.platform === 'linux') setPriority(10)
  return {
    post: (message: unknown) => port.postMessage(message),
    onMessage: (listener: (message: unknown) => void) => void port.on('message', listener),
    onEnd: () => {},
    close: () => Promise.resolve(port.close()),
  }
}
