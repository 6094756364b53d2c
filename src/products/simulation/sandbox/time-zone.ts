// Gives each process the time zone of its variable TZ. Node has one zone for the whole thread, which follows the real variable. So the real
// variable changes whenever a process with another zone begins to run.

import { isMainThread } from 'node:worker_threads'
import type { Identity } from './identity.ts'
import { realProcess } from './replace.ts'

export class TimeZone {
  /** Taken before the run, in which `process.env` depends on the process. */
  readonly #variables = realProcess().env
  readonly #warn: (text: string) => void
  /** Set while the real variable has the zone of a program. */
  #ofTest: { readonly zone: string | undefined } | undefined

  constructor(warn: (text: string) => void) {
    this.#warn = warn
  }

  /** @param identity  undefined: the zone of the test */
  use(identity: Identity | undefined): void {
    if (identity === undefined && this.#ofTest === undefined) return
    const [present, wanted] = [this.#variables['TZ'], identity === undefined ? this.#ofTest?.zone : identity.env['TZ']]
    if (identity === undefined) this.#ofTest = undefined
    if (wanted === present) return
    if (!isMainThread) {
      this.#warn(`TZ of ${identity?.hostname} has no effect in a worker thread. Set TZ for the whole test command.`)
      return
    }
    if (identity !== undefined) this.#ofTest ??= { zone: present }
    if (wanted === undefined) delete this.#variables['TZ']
    else this.#variables['TZ'] = wanted
  }
}
