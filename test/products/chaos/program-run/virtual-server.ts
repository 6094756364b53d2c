// A server behind `--proxy DB=…` on virtual time. It has no socket, and shows an experiment the same steps as the real proxy.
import { type Clock, sleep } from '../../../../src/env/env.ts'
import type { Dependency, DependencySetting } from '../../../../src/products/chaos/dependencies/dependency.ts'
import { operationOf, type RequestEnd, Requests, tracesOf } from '../../../../src/products/chaos/dependencies/tcp/requests.ts'
import type { StateWrite } from '../../../../src/products/chaos/state/state.ts'

/** Sends these bytes. The server runs `work` if they arrive. */
export type Send = (bytes: string, work?: () => unknown) => Promise<unknown>

export function virtualServer({ idsIn, watch }: Omit<DependencySetting, 'copies'>) {
  const [positions, writes] = [new Map<string, number>(), [] as StateWrite[]]
  const dependency: Dependency = {
    variablesOf: () => ({}),
    outputs: async () => [],
    usedStores: () => [],
    state: () => [],
    writes: () => writes,
    close: async () => {},
  }

  function connect(clock: Clock, copy: number): Send {
    const [watcher, requests] = [watch('proxy', copy, () => {}, 'DB'), new Requests({ idsIn, positions, checksumOf: String })]
    return async (bytes, work) => {
      await sleep(clock, 1)
      const request = requests.read(Buffer.from(`${bytes}\n`))
      let fault = watcher.faultAt(operationOf('DB', 'write', request))
      while (fault?.type === 'hang') fault = await fault.until.then(() => watcher.faultAt(operationOf('DB', 'write', request)))
      const result = fault ?? work?.()
      const end: RequestEnd = fault ? 'dropped' : watcher.faultAt(operationOf('DB', 'after commit', request)) ? 'response lost' : 'done'
      const { event, write } = tracesOf('DB', request, { end, isHit: end !== 'done' })
      watcher.note(event)
      if (write !== undefined) writes.push(write)
      if (end === 'done') requests.complete(request)
      await sleep(clock, 1)
      return end === 'done' ? result : Promise.reject(new Error('the connection is cut'))
    }
  }
  return { dependency, connect }
}
