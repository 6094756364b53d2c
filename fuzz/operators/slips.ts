// The slips of an operator, for the simulators `archive` and `tiered`. Each one goes the same way:
// 1. The cluster is healthy, its status is quiet, and the operator writes receipts (receipts.ts).
// 2. The operator makes the slip, and corrects it if that is possible. The slip judges what must hold meanwhile.
// 3. The operator follows the advice of the status (advice.ts). Then the status must be quiet, the newest restore point intact, and every
//    receipt readable, also after the archive has cleaned up.
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import type { SimWorld } from '../../src/env/virtual/world.ts'
import { leaveOutArchive, mistypeAddress, moveArchive, startUnmounted, unmountWhileRunning } from './addresses.ts'
import { followAdvice } from './advice.ts'
import { bringBackOneDirectory, bringBackOnlyDirectory, recoverMetadata } from './directories.ts'
import { restoreAtLast } from './last-restore.ts'
import { damageSpareObject, damageTieredSegment, loseManifestAndCrash } from './objects.ts'
import type { Operator } from './operator.ts'
import { ANOTHER_COPY, FOREIGN_ARCHIVE } from './status.ts'
import { startTwin } from './twin.ts'

interface Slip {
  readonly make: (operator: Operator) => Promise<void>
  /** Default: any number. */
  readonly nodes?: 'one' | 'three or more'
  /** The slip may cost records or metadata. So it waits until the simulation's own clients, which tolerate no loss, have ended. */
  readonly loses?: 'records' | 'the newest state'
  /** An archive that lacks its last manifests looks like an older copy of itself, so the status may ask for a hand-over. */
  readonly looksOlder?: true
}

export const SLIPS = {
  'wrong-address': { make: mistypeAddress },
  'no-archive': { make: leaveOutArchive },
  'start-unmounted': { make: startUnmounted },
  unmount: { make: unmountWhileRunning },
  'moved-archive': { make: moveArchive },
  'old-directory': { make: bringBackOneDirectory, nodes: 'three or more' },
  'old-only-directory': { make: bringBackOnlyDirectory, nodes: 'one', loses: 'the newest state' },
  'quorum-recover': { make: recoverMetadata, nodes: 'one', loses: 'the newest state' },
  twin: { make: startTwin },
  'damaged-object': { make: damageSpareObject },
  'damaged-segment': { make: damageTieredSegment, loses: 'records' },
  'lost-manifest': { make: loseManifestAndCrash, looksOlder: true },
} as const satisfies Record<string, Slip>

export type SlipName = keyof typeof SLIPS

/** The slips of one seed. Four of five seeds have some. */
export class SlipPlan {
  readonly hasSlips: boolean
  readonly #random: SeededRandom
  readonly #names: readonly SlipName[]

  /** @param only  the name of the only slip to draw, or 'none' */
  constructor(world: SimWorld, only: string | undefined) {
    const all = Object.keys(SLIPS) as SlipName[]
    this.#random = world.stream('slips')
    this.#names = all.filter(name => only === undefined || name === only)
    if (this.#names.length === 0 && only !== 'none') throw new Error(`--slip takes none, ${all.join(', ')}`)
    this.hasSlips = only === undefined ? this.#random.chance(0.8) : only !== 'none'
  }

  /** Returns the numbers of nodes with which a slip is possible. */
  nodeCounts(counts: readonly number[]): readonly number[] {
    return this.hasSlips ? counts.filter(count => this.#names.some(name => fits(SLIPS[name], count))) : counts
  }

  /** Makes a slip that loses nothing, so that other clients may run meanwhile. */
  async underLoad(operator: Operator): Promise<void> {
    const names = this.#possible(operator).filter(name => !canLose(name))
    if (names.length > 0) await play(operator, this.#random.pick(names))
  }

  /** Makes any slip, and then destroys the cluster and restores it. No other client may run. */
  async atEnd(operator: Operator): Promise<void> {
    const names = this.#possible(operator)
    const losing = names.filter(canLose)
    await play(operator, this.#random.pick(losing.length > 0 && this.#random.chance(0.4) ? losing : names))
    await labelled('the last restore', restoreAtLast(operator))
  }

  #possible({ nodes }: Operator): SlipName[] {
    return this.#names.filter(name => fits(SLIPS[name], nodes.length))
  }
}

async function play(operator: Operator, name: SlipName): Promise<void> {
  const slip: Slip = SLIPS[name]
  await labelled('before a slip', operator.begin())
  operator.say(`the slip ${name} begins`)
  operator.receipts.useNextPartition()
  operator.count(`slips ${name}`)
  await labelled(`during ${name}`, slip.make(operator))
  await labelled(`after ${name}`, recover(operator, slip))
}

async function recover(operator: Operator, { loses, looksOlder }: Slip): Promise<void> {
  await followAdvice(operator, { handOverAt: looksOlder ? FOREIGN_ARCHIVE : loses === 'the newest state' ? ANOTHER_COPY : undefined })
  // A clean-up may delete objects that no manifest names after the slip. Only the last restore shows that: nodes read from caches.
  await operator.linger()
  await operator.stopWriting()
  await followAdvice(operator, { handOverAt: undefined })
}

function fits({ nodes }: Slip, count: number): boolean {
  return nodes === undefined || (nodes === 'one' ? count === 1 : count >= 3)
}

function canLose(name: SlipName): boolean {
  return 'loses' in SLIPS[name]
}

function labelled(label: string, work: Promise<void>): Promise<void> {
  return work.catch((cause: Error) => {
    cause.stack = `${label}: ${cause.stack}`
    throw cause
  })
}
