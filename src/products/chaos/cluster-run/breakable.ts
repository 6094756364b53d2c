// I/O interfaces for a node of `ottla chaos run`, which runs in its own process: the real ones, with the faults in front of them. The
// parent reports each fault to every process, because a connection between two nodes is interrupted at the end that opened it.
import type { Env } from '../../../env/env.ts'
import { NodeNet } from '../../testing/embedded/net.ts'
import { NodeProcess } from '../../testing/embedded/node-process.ts'
import { Links } from '../../testing/faults/links.ts'
import { MachineFaults } from '../../testing/faults/machine.ts'
import type { DoorFault } from '../../testing/faults/table.ts'
import { HangingDisk } from './hung-disk.ts'

export interface BreakablePlace {
  readonly id: number
  /** Node id by internal port, for all nodes. */
  readonly internalPorts: ReadonlyMap<number, number>
  /** The node that is only a controller, if there is one. */
  readonly controller?: number | undefined
}

/** Extra time for each write and flush on a slow disk, in milliseconds. */
const SLOW_DISK_MS = 200
/** Error of a clock that jumps, in milliseconds. */
const CLOCK_JUMP_MS = 600_000

export class BreakableDoors {
  readonly #place: BreakablePlace
  readonly #links = new Links()
  readonly #machine = new MachineFaults()
  readonly #disk = new HangingDisk()

  constructor(place: BreakablePlace) {
    this.#place = place
  }

  /**
   * Causes a fault. partition: interrupts all traffic between the node and the other nodes; clients still reach all of them.
   * cut-off-leader: the same, but the node still reaches the separate controller.
   * one-way-partition: nothing of the node reaches the others, but it hears them. heal: ends all faults of all nodes.
   */
  act(fault: DoorFault | 'heal', node: number): void {
    const { id, internalPorts, controller } = this.#place
    const spared = fault === 'cut-off-leader' ? controller : undefined
    const others = [...internalPorts.values()].filter(other => other !== node && other !== spared)
    switch (fault) {
      case 'heal':
        this.#machine.heal()
        this.#links.heal()
        this.#disk.heal()
        break
      case 'partition':
      case 'cut-off-leader':
        this.#links.cut({ from: others, to: [node] })
        this.#links.cut({ from: [node], to: others })
        break
      case 'one-way-partition':
        this.#links.cut({ from: [node], to: others })
        break
      default:
        if (node === id) this.#break(fault)
    }
  }

  #break(fault: 'slow-disk' | 'hung-disk' | 'full-disk' | 'clock-jump'): void {
    if (fault === 'slow-disk') this.#machine.slowDisk(SLOW_DISK_MS)
    else if (fault === 'hung-disk') this.#disk.hang()
    else if (fault === 'full-disk') this.#machine.fullDisk()
    else this.#machine.clockJump(CLOCK_JUMP_MS)
  }

  inFrontOf(env: Env): Env {
    const faulty = this.#machine.inFrontOf(this.#disk.inFrontOf(env))
    const { clock } = faulty
    const process = new NodeProcess(clock, () => {})
    return { ...faulty, net: new NodeNet(env.net, process, { ...this.#place, links: this.#links, clock, nodeCount: 1 }) }
  }
}
