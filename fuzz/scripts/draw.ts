// Draws the script of a seed, or a neighbour of a given script. No limit of the manual restricts the choice.
import { SeededRandom } from '../../src/env/virtual/random.ts'
import { type Pause, SETTLED } from './cluster.ts'
import type { Script, Step } from './script.ts'
import { DEFAULTS, nodeCountOf, type Setup } from './setup.ts'
import { STEPS, type StepName } from './steps.ts'

/** Five brokers, three controllers, transactions and compaction each make a script much slower. */
const SHARES = { outage: 0.7, fiveBrokers: 0.08, threeControllers: 0.08, transactions: 0.12, compaction: 0.1 }
const ENDS: readonly StepName[] = ['kill', 'kill', 'power', 'torn', 'torn', 'stop']
const HARMS: readonly StepName[] = ['restore', 'wipe', 'nofolder', 'flip', 'shorten']
const OF_TRANSACTIONS: readonly StepName[] = ['begin', 'commit', 'abort']
const OF_COMPACTION: readonly StepName[] = ['delete', 'compact']
const NAMES = Object.keys(STEPS) as StepName[]

export function scriptOf(seed: number): Script {
  const random = new SeededRandom(seed, 'script')
  const setup = drawSetup(random, seed)
  const draft = new Draft(random, setup, { hasTransactions: random.chance(SHARES.transactions) })
  if (random.chance(SHARES.outage)) drawOutages(draft)
  else drawAnySteps(draft)
  return { setup, steps: draft.steps }
}

/** Makes one to four edits: a new step, a missing one, another order, another pause or another node. */
export function neighbourOf(script: Script, seed: number): Script {
  const random = new SeededRandom(seed, 'neighbour')
  const { partitions, small } = drawSetup(random, seed)
  const setup = { ...script.setup, seed, ...(random.chance(0.3) && { partitions, small }) }
  const draft = new Draft(random, setup, { hasTransactions: script.steps.some(({ name }) => name === 'begin') })
  const steps = [...script.steps]
  for (let edits = random.integerBetween(1, 4); edits > 0; edits--) {
    const [at, step] = [random.integer(steps.length), draft.step(random.pick(draft.names))]
    const old = steps[at]
    const edit = random.pick(['insert', 'insert', 'insert', 'insert', 'move', 'move', 'pause', 'pause', 'node', 'remove'] as const)
    if (edit === 'insert' || old === undefined) steps.splice(random.integer(steps.length + 1), 0, step)
    else if (edit === 'move') steps.splice(random.integer(steps.length), 0, ...steps.splice(at, 1))
    else if (edit === 'pause') steps[at] = { ...old, pause: step.pause }
    else if (edit === 'node') steps[at] = { ...draft.step(old.name), pause: old.pause }
    else steps.splice(at, 1)
  }
  return { setup, steps }
}

function drawSetup(random: SeededRandom, seed: number): Setup {
  const layout = random.pick(['apart', 'together'] as const)
  const brokers = random.chance(SHARES.fiveBrokers) ? 5 : 3
  return {
    ...DEFAULTS[layout],
    brokers,
    voters: layout === 'together' ? random.pick([3, brokers]) : random.chance(SHARES.threeControllers) ? 3 : 1,
    partitions: random.chance(0.25) ? 3 : 1,
    replicas: random.chance(0.05) ? 2 : random.pick([3, brokers]),
    minIsr: random.chance(0.8) ? 2 : random.pick([1, 1, 3]),
    small: random.integer(2),
    compact: Number(random.chance(SHARES.compaction)),
    unclean: Number(random.chance(0.03)),
    seed,
  }
}

/** One or two outages: nodes end in some order, disks are harmed, and the nodes start in some order. Other steps fall in between. */
function drawOutages(draft: Draft): void {
  const { random, setup } = draft
  const between = () => {
    if (random.chance(0.4)) draft.work()
    if (random.chance(0.2)) draft.add(random.pick(draft.names))
    if (random.chance(0.1)) draft.steps.push({ ...draft.step('trickle'), pause: '+0' })
  }
  draft.work()
  for (let rounds = random.chance(0.3) ? 2 : 1; rounds > 0; rounds--) {
    const ids = draft.ids.filter(id => id <= setup.brokers || setup.voters > 1 || random.chance(0.15))
    const down = shuffled(random, ids).slice(random.pick([0, 0, 0, 1, 2]))
    const victims = shuffled(random, down).slice(0, random.pick([0, 1, 1, 1, 1, 1, 1, 2]))
    const harms = victims.map(id => {
      return { id, name: random.chance(0.5) ? 'restore' : random.pick(HARMS), copyAt: random.integer(down.indexOf(id) + 1) } as const
    })
    for (const [i, id] of down.entries()) {
      for (const harm of harms.filter(({ name, copyAt }) => name === 'restore' && copyAt === i)) {
        draft.add('copy', harm.id)
        draft.work()
      }
      between()
      draft.add(random.pick(ENDS), id)
      if (setup.compact === 1 && i === 0) draft.compact()
    }
    for (const { name, id } of harms) draft.add(name, id)
    for (const id of shuffled(random, down).slice(rounds === 1 && random.chance(0.2) ? 1 : 0)) {
      draft.add('start', id)
      if (random.chance(0.1)) draft.add('wait')
      between()
    }
  }
}

/** Any steps. Each script leaves out about half of their kinds, so that the others meet more often. */
function drawAnySteps(draft: Draft): void {
  const { random } = draft
  const names = [...draft.names.filter(() => random.chance(0.5)), 'start', 'start', 'start', 'heal'] as const
  const down = new Set<number>()
  draft.work()
  for (let tries = 0, length = random.integerBetween(8, 18); tries < 100 && draft.steps.length < length; tries++) {
    const name = random.pick(names)
    const ids = name === 'start' || HARMS.includes(name) ? [...down] : draft.ids.filter(id => !ENDS.includes(name) || !down.has(id))
    if (ids.length === 0) continue
    const id = random.pick(ids)
    if (name === 'restore') draft.steps.splice(random.integer(draft.steps.length), 0, draft.step('copy', id))
    draft.add(name, id)
    if (name === 'start') down.delete(id)
    for (const ended of name === 'blackout' ? draft.ids.slice(0, draft.setup.brokers) : ENDS.includes(name) ? [id] : []) down.add(ended)
    if (random.chance(0.25)) draft.work()
  }
}

class Draft {
  readonly random: SeededRandom
  readonly setup: Setup
  readonly steps: Step[] = []
  readonly ids: readonly number[]
  /** The kinds of steps that this script may have. */
  readonly names: readonly StepName[]
  #transaction: 'unused' | 'open' | 'ended'

  constructor(random: SeededRandom, setup: Setup, { hasTransactions }: { readonly hasTransactions: boolean }) {
    this.random = random
    this.setup = setup
    this.ids = Array.from({ length: nodeCountOf(setup) }, (_, i) => i + 1)
    const unused = [...(hasTransactions ? [] : OF_TRANSACTIONS), ...(setup.compact === 1 ? [] : OF_COMPACTION)]
    this.names = NAMES.filter(name => !unused.includes(name))
    this.#transaction = hasTransactions ? 'ended' : 'unused'
  }

  /** Half of the steps let the cluster settle, and the others are followed in the middle of what they began. */
  step(name: StepName, id = this.random.pick(this.ids)): Step {
    const { random } = this
    const hurried: Pause[] = ['+0', '+100', `@${random.integerBetween(1, 6)}`, `@${random.integerBetween(1, 30)}`]
    return { name, nodeId: STEPS[name].hasNode ? id : undefined, pause: random.chance(0.5) ? SETTLED : random.pick(hurried) }
  }

  add(name: StepName, id?: number): void {
    this.steps.push(this.step(name, id))
  }

  /** Adds a step of the clients. */
  work(): void {
    if (this.#transaction !== 'unused' && this.random.chance(0.7)) this.#beginOrEnd()
    else this.add(this.random.chance(0.25) ? 'burst' : 'write')
  }

  /** Deletes the keys or ends a transaction, and lets compaction remove the traces. */
  compact(): void {
    if (this.#transaction === 'open') this.#beginOrEnd()
    this.add('delete')
    this.add('compact')
  }

  #beginOrEnd(): void {
    this.add(this.#transaction === 'open' ? this.random.pick(['commit', 'abort'] as const) : 'begin')
    this.#transaction = this.#transaction === 'open' ? 'ended' : 'open'
  }
}

function shuffled(random: SeededRandom, ids: readonly number[]): number[] {
  const left = [...ids]
  return ids.map(() => left.splice(random.integer(left.length), 1)[0]!)
}
