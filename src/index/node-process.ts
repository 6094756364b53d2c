// For `ottla start`: prepares a process that is one node and nothing else.

/** Tunes V8 for low memory use. V8's flags apply to the whole process. */
export { stayLean } from '../env/real/collector.ts'
export { avoidFastCalls } from '../env/real/fast-calls.ts'

/** Loads the modules of a node ahead of time, while its options are not known yet. */
export async function preloadNode(): Promise<void> {
  await Promise.all([import('../node/node.ts'), import('../env/real/env.ts'), import('../env/real/logger.ts')])
}
