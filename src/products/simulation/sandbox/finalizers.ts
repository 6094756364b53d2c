// V8 collects garbage at real times, so a finalizer would make two runs of a seed differ. For example, `fetch` closes the connection
// of an unread response when that is collected. An object that a process registers for finalization therefore lives until the run ends.

import { runInThisContext } from 'node:vm'
import { replace, type Simulated, standIn } from './replace.ts'

/** @returns a function that releases the objects, and puts the originals back */
export function postponeFinalizers(): () => void {
  const kept = new Set<unknown>()
  const register: Simulated = (_, [target], { original }) => {
    kept.add(target)
    return original()
  }
  // Jest gives each test file a class of its own, while Node's `fetch` uses the outer one.
  const classes = new Set([FinalizationRegistry, runInThisContext('FinalizationRegistry')])
  const undo = [...classes].map(({ prototype }) => replace(prototype, 'register', standIn(prototype.register, register)))
  return () => {
    for (const each of undo) each()
    kept.clear()
  }
}
