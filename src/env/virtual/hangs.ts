// Disk operations that do not return, and report no error. A hang belongs to the machine: a new process finds the disk still hung.
// When a hang ends, the operations that have waited complete in their order.

import type { SimProcess } from './host.ts'
import type { SimWorld } from './world.ts'

export interface DiskOperation {
  /** `flush` includes the sync of a directory and a synced write to a database. `read` includes operations on names. */
  readonly type: 'read' | 'write' | 'flush'
  readonly path: string
}

export interface Hang {
  /** Default: operations of all types. */
  readonly type?: DiskOperation['type'] | undefined
  /** Only operations whose path contains this hang. */
  readonly path?: string | undefined
  /** Number of operations that hang. Default: all. */
  readonly count?: number | undefined
  /** Duration of the hang, from its start. Default: until `end`. */
  readonly ms?: number | undefined
}

interface ActiveHang {
  readonly hang: Hang
  readonly waiting: { readonly process: SimProcess; readonly complete: () => void }[]
}

export class DiskHangs {
  readonly #world: SimWorld
  #active: readonly ActiveHang[] = []

  constructor(world: SimWorld) {
    this.#world = world
  }

  /** Operations that are under way hang too. */
  start(hang: Hang = {}): void {
    const active: ActiveHang = { hang, waiting: [] }
    this.#active = [...this.#active, active]
    if (hang.ms !== undefined && Number.isFinite(hang.ms)) this.#world.schedule(hang.ms, 'heal', () => this.#release(active))
  }

  end(): void {
    for (const active of this.#active) this.#release(active)
  }

  /** True while an operation of the running process hangs. */
  get isBlocking(): boolean {
    return this.#active.some(({ waiting }) => waiting.some(({ process }) => process.alive))
  }

  affects(operation: DiskOperation): boolean {
    return this.#find(operation) !== undefined
  }

  /** Calls `complete` now, or when no hang affects the operation any more. */
  pass(process: SimProcess, operation: DiskOperation, complete: () => void): void {
    const active = this.#find(operation)
    if (active === undefined) complete()
    else active.waiting.push({ process, complete: () => this.pass(process, operation, complete) })
  }

  #find({ type, path }: DiskOperation): ActiveHang | undefined {
    return this.#active.find(
      ({ hang, waiting }) => waiting.length !== hang.count && (hang.type ?? type) === type && path.includes(hang.path ?? ''),
    )
  }

  #release(active: ActiveHang): void {
    this.#active = this.#active.filter(other => other !== active)
    for (const { process, complete } of active.waiting.splice(0)) process.later(0, 'disk returns', complete)
  }
}
