// Stands in for an experiment before a proxy.
import type { DependencySetting, Fault, Operation, Watcher } from '../../../../src/products/chaos/dependencies/dependency.ts'
import { Ids } from '../../../../src/products/chaos/program-run/traffic/ids.ts'

export const ID = 482910014

export function watching() {
  const ids = new Ids()
  for (const id of [ID, ID + 1]) ids.add(id, String(id))
  /** Each fault fires once. */
  const faults = new Map<Operation['step'], Fault>()
  const [steps, notes] = [[] as string[], [] as Parameters<Watcher['note']>[0][]]
  const watcher: Watcher = {
    faultAt({ step, subjects }) {
      const fault = faults.get(step)
      faults.delete(step)
      steps.push(`${step}: ${subjects.join(', ')}`)
      return fault
    },
    note: event => void notes.push(event),
    close() {},
  }
  const setting: DependencySetting = { copies: 1, idsIn: values => ids.inValues(values), watch: () => watcher }
  return { setting, watcher, faults, steps, notes }
}
