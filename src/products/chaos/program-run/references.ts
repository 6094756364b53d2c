// References: runs of the program without faults, on the input of an experiment and a fresh state.
// - A first pair, in two orders, shows the noise. It also shows whether the state is fresh, because both runs have the same ids.
// - Experiments share their input and end at a few common sizes, so one reference serves several.
// - A difference is confirmed by a further reference in the other order, which may show more noise.
import { requestDirectly } from '../../../broker/direct-requests.ts'
import { WriteTxnMarkers } from '../../../protocol/api/27-write-txn-markers.ts'
import { type Viewing, type Views, viewsOf } from '../state/noise.ts'
import { type ReferencePair, restrictedTo } from '../state/state.ts'
import { BROKERS_MS, patienceMs } from './aiming.ts'
import { begin } from './beginning.ts'
import { inputPartitionsOf } from './cluster.ts'
import { widenedProfile } from './limits.ts'
import type { Profile } from './profile.ts'
import { finishingHabitsOf, type Habits, type Settled, settle } from './settling.ts'
import type { RunSettings } from './subject.ts'
import { kindOf, type Slot } from './tally.ts'
import { Mishap, type Testbed, Undecided } from './testbed.ts'

/** Runs the work on a new testbed, and closes that. */
export type OnTestbed = (profile: Profile, work: (testbed: Testbed) => Promise<Settled>) => Promise<Settled>

/** `mixed`: the partitions take turns. `reversed`: each gets all its input at once, the last one first. `shifted`: also at other offsets. */
export type Order = 'mixed' | 'reversed' | 'shifted'

/** A `mixed` input comes in this many rounds, a poll of the testbed apart. */
const ROUNDS = 30
/** The longest wait for the program to finish the input that it has fetched, before the next part comes. */
const FINISHING_MS = 500
/** The least number of inputs in each partition. */
const LEAST_SIZE = 12
/** No producer of a chaos run gets this id. */
const UNUSED_PRODUCER_ID = 2 ** 40

export class References {
  /** With all that the references have shown so far. */
  profile: Profile
  readonly pair: ReferencePair
  readonly viewing: Viewing
  readonly views: Views
  readonly habits: Habits
  /** The numbers of inputs in each partition at which runs have ended. The first is that of `pair`. */
  readonly #sizes: number[]
  /** Number of inputs in each partition that take the program as long as a start. */
  readonly #startInputs: number
  readonly #runs = new Map<string, { readonly done: Promise<Settled>; settled?: Settled }>()

  /** @returns why the state cannot be compared, as a clause, if it cannot */
  static async learn(onTestbed: OnTestbed, given: Profile, settings: RunSettings & Viewing): Promise<References | string> {
    if (!settings.hasReset && (settings.hasCheck || settings.dependencies?.includes('proxy')))
      return 'the comparison needs a fresh state: add --reset'
    const profile = { ...given, sharesIds: true }
    // Each line comes twice. One input more shows a batch whose size divides the rest.
    let size = Math.ceil(Math.max(LEAST_SIZE, ...profile.lanes.map(({ lines, stride }) => (4 * lines.length) / stride)))
    const play = (o: { order: Order; lagMs?: number }) =>
      onTestbed(profile, testbed =>
        replay(testbed, profile, { ...o, slots: [...slotsUpTo(size, profile), { lane: profile.lanes.length - 1, position: size }] }),
      )
    const skippedIn = ({ unfinished, deadCount }: Settled) => unfinished.length + deadCount
    try {
      let first = await play({ order: 'mixed' })
      if (first.unfinished.length > 0 && first.rows.length === 0) {
        // Its batch needs more input to fill.
        size += profile.window ?? 0
        first = await play({ order: 'mixed' })
      }
      const second = await play({ order: 'reversed', lagMs: first.lagMs })
      const giving = first.inputs.filter(input => profile.isCountedByOffsets || profile.expectations.get(kindOf(input))?.total)
      const remembers = skippedIn(second) > (giving.length + skippedIn(first)) / 2
      if (remembers) return 'it skips inputs that an earlier run has processed. Empty its store with --reset'
      return new References(profile, settings, size, [first, second])
    } catch (error) {
      if (error instanceof Undecided) return error.message
      throw error
    }
  }

  private constructor(profile: Profile, viewing: Viewing, size: number, runs: readonly [Settled, Settled]) {
    this.viewing = viewing
    this.pair = pairOf(...runs)
    this.views = viewsOf([this.pair], viewing)
    this.habits = finishingHabitsOf(runs, this.views, viewing)
    this.profile = { ...profile, polled: runs[0].polled, slowsDown: !this.habits.keepsTail }
    this.#sizes = [size]
    this.#startInputs = (size * profile.startMs) / Math.max(1, Math.min(...runs.map(({ workMs }) => workMs)))
  }

  /** The input of an experiment that has come this far in some partition. More input is cheaper than one more reference, up to a point. */
  slotsFrom(count: number): Slot[] {
    const least = Math.max(count, Math.ceil(1.5 * this.#sizes[0]!))
    const spare = Math.min(least, this.#startInputs)
    const known = this.#sizes.filter(size => least <= size && size <= least + spare)
    const size = known.length > 0 ? Math.min(...known) : Math.ceil(least + spare / 2)
    this.#sizes.push(size)
    return slotsUpTo(size, this.profile)
  }

  /** @throws Undecided */
  run(onTestbed: OnTestbed, slots: readonly Slot[], order: Order): Promise<Settled> {
    const { profile, habits } = this
    const key = keyOf(slots, order)
    const run = this.#runs.get(key) ?? { done: onTestbed(profile, testbed => replay(testbed, profile, { slots, order, habits })) }
    this.#runs.set(key, run)
    run.done.then(
      settled => (run.settled = settled),
      () => this.#runs.delete(key),
    )
    return run.done
  }

  /**
   * The `mixed` reference for an experiment.
   * @param used  the profile by which its ids were judged
   * @throws Mishap if that has turned out to be too narrow. Undecided
   */
  async fitting(onTestbed: OnTestbed, slots: readonly Slot[], used: Profile): Promise<Settled> {
    const reference = used === this.profile ? await this.run(onTestbed, slots, 'mixed') : undefined
    if (reference !== undefined && used === this.profile) {
      const widened = this.habits.keepsTail ? undefined : widenedProfile(used, reference, this.viewing)
      if (widened === undefined) return reference
      this.profile = widened
      this.#runs.clear()
    }
    throw new Mishap('its outputs keep changing as the input goes on, even without faults')
  }

  /** The `mixed` reference for this input, if it has run already. */
  known(slots: readonly Slot[]): Settled | undefined {
    return this.#runs.get(keyOf(slots, 'mixed'))?.settled
  }
}

/** Without the inputs that one of the two has left in an open batch. */
export function pairOf(first: Settled, second: Settled): ReferencePair {
  const unfinished = new Set([...first.unfinished, ...second.unfinished])
  return [restrictedTo(first, id => !unfinished.has(id)), restrictedTo(second, id => !unfinished.has(id))]
}

function slotsUpTo(size: number, { lanes }: Profile): Slot[] {
  return Array.from({ length: size }, (_, position) => lanes.map((_, lane) => ({ lane, position }))).flat()
}

const inOrder = (slots: readonly Slot[]): Slot[] => slots.toSorted((a, b) => a.position - b.position || a.lane - b.lane)

const keyOf = (slots: readonly Slot[], order: Order): string => `${order} ${inOrder(slots).map(({ lane, position }) => [lane, position])}`

async function replay(
  testbed: Testbed,
  profile: Profile,
  { order, ...o }: { readonly slots: readonly Slot[]; readonly order: Order; readonly habits?: Habits; readonly lagMs?: number },
): Promise<Settled> {
  const { flow, settings } = testbed
  const isFed = settings.in.length === 0
  const slots = isFed && order !== 'mixed' ? inOrder(o.slots).reverse() : inOrder(o.slots)
  flow.pace = 'stopped'
  if (isFed) flow.play(slots)
  const failure = await begin(testbed, { copies: settings.copies, limitMs: patienceMs(profile) })
  if (failure !== undefined) throw new Undecided(`in another run without faults, ${failure}`)
  if (order === 'shifted') await shiftOffsets(testbed)
  if (!isFed) await (order === 'mixed' ? playMixed : playReversed)(testbed, profile, slots)
  return settle(testbed, profile, o)
}

/** The last input comes alone, so that the two orders are sure to end differently. */
async function playMixed(testbed: Testbed, profile: Profile, slots: readonly Slot[]): Promise<void> {
  const size = slots.at(-1)?.position || 1
  for (const round of Map.groupBy(slots.slice(0, -1), ({ position }) => String(Math.floor((ROUNDS * position) / size))).values()) {
    testbed.flow.play(round)
    await testbed.wait('its input', 1)
  }
  await letFinish(testbed, profile)
  testbed.flow.play(slots.slice(-1))
}

async function playReversed(testbed: Testbed, profile: Profile, slots: readonly Slot[]): Promise<void> {
  for (const partition of [...Map.groupBy(slots, ({ lane }) => String(lane)).values()].reverse()) {
    await letFinish(testbed, profile)
    testbed.flow.play(partition)
  }
}

async function letFinish(testbed: Testbed, profile: Profile): Promise<void> {
  const { flow, ledger, offsets, nowMs } = testbed
  await testbed.must('its input', BROKERS_MS, () => !flow.isWriting)
  const lasts = [...new Map(ledger.tally.inputs.map(input => [input.slot!.lane, input])).values()]
  await testbed.until('its next fetch', patienceMs(profile), () => lasts.every(({ place }) => offsets.deliveredMs(place!) <= nowMs()))
  await testbed.until('its work', FINISHING_MS, () => lasts.every(({ id }) => ledger.seen.has(id)))
}

/** A marker takes an offset, and is no record. Stored offsets then show as noise, as they must beside aborted or bad records. */
async function shiftOffsets(testbed: Testbed): Promise<void> {
  const topics = testbed.settings.in.map(name => ({ name, partitionIndexes: [...inputPartitionsOf(testbed.settings)] }))
  const marker = { producerId: UNUSED_PRODUCER_ID, producerEpoch: 0, transactionResult: true, coordinatorEpoch: 0, transactionVersion: 0 }
  const request = { markers: [{ ...marker, topics }], sequence: 0 }
  const written = testbed.view.brokers.map(broker => requestDirectly(broker, WriteTxnMarkers, request))
  await testbed.finish('its input', BROKERS_MS, Promise.all(written))
}
