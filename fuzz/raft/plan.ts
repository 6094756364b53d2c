// The plan of a seed: number of nodes, speed of the world and kinds of faults.
// Most seeds leave out most kinds, so that each kind occurs alone as well as together with others.
import { SeededRandom } from '../../src/env/virtual/random.ts'

export interface Plan {
  readonly seed: number
  readonly variant: Variant
  readonly voters: number
  readonly observers: number
  readonly fetchTimeoutMs: number
  readonly electionTimeoutMs: number
  /** Duration of the faults, in milliseconds. After that everything works again. */
  readonly faultyMs: number
  readonly proposeEveryMs: number
  readonly snapshotEveryEntries: number
  /** Number of entries that the log keeps behind its snapshot. */
  readonly keptEntries: number
  /** Usual time for which a message is on its way. */
  readonly delayMs: number
  /** Longest additional delay of a late message, which others can overtake. */
  readonly lateMs: number
  readonly lateChance: number
  readonly lossChance: number
  readonly doubleChance: number
  readonly flushMs: number
  readonly slowFlushMs: number
  readonly slowFlushChance: number
  /** True if reading entries for a fetch takes time, in which the node may lose its role. */
  readonly slowReads: boolean
  /** True if the other nodes notice a crash because the connection closes. */
  readonly noticesLoss: boolean
  /** True if a healthy node is sometimes treated as gone. */
  readonly falseAlarms: boolean
  readonly faults: readonly Fault[]
  readonly faultEveryMs: number
  /** False: only observers act on the committed entries. */
  readonly areVotersBrokers: boolean
}

/**
 * - short epochs: each leader is cut off soon after its election.
 * - stalls: disks also hang, and links drop large messages.
 * - old copies: at last, the log gets two histories.
 */
export type Variant = 'plain' | 'short epochs' | 'stalls' | 'old copies'

const VARIANTS: readonly Variant[] = ['plain', 'short epochs', 'stalls', 'stalls', 'old copies']

export type Fault =
  'crash' | 'crashAll' | 'wipe' | 'cut' | 'oneWay' | 'isolate' | 'pause' | 'resign' | 'slowDisk' | 'falseAlarm' | 'snapshot'

const FAULTS: readonly Fault[] = [
  'crash',
  'crashAll',
  'wipe',
  'cut',
  'oneWay',
  'isolate',
  'pause',
  'resign',
  'slowDisk',
  'falseAlarm',
  'snapshot',
]

export function planOf(seed: number, variant: Variant = new SeededRandom(seed, 'variant').pick(VARIANTS)): Plan {
  const random = new SeededRandom(seed, 'plan')
  const sometimes = (chance: number, value: () => number) => (random.chance(chance) ? value() : 0)
  const isFast = random.chance(0.6)
  return {
    seed,
    variant,
    voters: random.pick([3, 3, 3, 4, 5, 5]),
    observers: random.pick([0, 0, 1, 2]),
    fetchTimeoutMs: isFast ? 300 : 1000,
    electionTimeoutMs: isFast ? 100 : 300,
    faultyMs: isFast ? random.between(1500, 4000) : random.between(4000, 8000),
    proposeEveryMs: random.pick([15, 40, 120]),
    snapshotEveryEntries: random.pick([15, 50, 1_000_000]),
    keptEntries: random.pick([0, 0, 5]),
    delayMs: random.pick([0.5, 2, 10]),
    lateMs: random.pick([20, 100, 600]),
    lateChance: sometimes(0.5, () => random.between(0, 0.2)),
    lossChance: sometimes(0.4, () => random.between(0, 0.15)),
    doubleChance: sometimes(0.5, () => random.between(0, 0.2)),
    flushMs: random.pick([0.2, 2, 15]),
    slowFlushMs: random.pick([100, 500, 2000]),
    slowFlushChance: sometimes(0.4, () => random.between(0, 0.1)),
    slowReads: random.chance(0.3),
    noticesLoss: random.chance(0.6),
    falseAlarms: random.chance(0.2),
    faults: FAULTS.filter(() => random.chance(0.55)),
    faultEveryMs: isFast ? random.between(60, 500) : random.between(150, 1200),
    areVotersBrokers: random.chance(0.5),
  }
}
