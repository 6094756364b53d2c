// One node gets an old copy of its data directory back, in every order of stops and starts (old-copy.ts).
import { expect, test } from 'vitest'
import { SeededRandom } from '../../../src/env/virtual/random.ts'
import { type Play, play } from './old-copy.ts'

const ENDS = ['stop', 'kill', 'power cut'] as const
const COPIES = ['running', 'stopped', 'late'] as const
/** OLD_COPY_ROUND=n plays the same orders with other circumstances. */
const ROUND = Number(process.env['OLD_COPY_ROUND'] ?? 0)

function ordersOf(ids: readonly number[]): number[][] {
  return ids.length === 0 ? [[]] : ids.flatMap(id => ordersOf(ids.filter(other => other !== id)).map(rest => [id, ...rest]))
}

/** The circumstances are drawn, because every order with all of them would take an hour. */
function drawn(
  index: number,
  orders: (random: SeededRandom) => Pick<Play, 'stops' | 'starts' | 'victim' | 'layout'>,
): readonly [string, Play] {
  const seed = 1000 * ROUND + index
  const random = new SeededRandom(seed, 'old copy')
  const o = {
    ...orders(random),
    seed,
    end: random.pick(ENDS),
    copy: random.pick([...COPIES, 'late' as const]),
    movesController: random.chance(0.3),
    pauseMs: random.pick([0, 200, 1500, 1500, 4000]),
    ...(random.chance(0.2) && { properties: { 'internal.snapshot.entries': '10' } }),
  }
  return [JSON.stringify(o), o]
}

const THREE = ordersOf([1, 2, 3])
const EVERY_ORDER = THREE.flatMap(stops => THREE.flatMap(starts => [1, 2, 3].map(victim => ({ stops, starts, victim }))))

test.each(EVERY_ORDER.map((orders, index) => drawn(index, () => orders)))('three nodes keep every record: %s', async (_, o) => {
  await play(o)
})

const FIVE = ordersOf([1, 2, 3, 4, 5])
const SIX = ordersOf([1, 2, 3, 4, 5, 6])
const some = (count: number, first: number) => Array.from({ length: count }, (_, index) => first + index)

test.each(
  some(12, 200).map(index =>
    drawn(index, random => ({ stops: random.pick(FIVE), starts: random.pick(FIVE), victim: random.pick([1, 2, 3]) })),
  ),
)('five nodes keep every record: %s', async (_, o) => {
  await play(o)
})

test.each(
  some(18, 300).map(index =>
    drawn(index, random => ({ layout: 'separate', stops: random.pick(SIX), starts: random.pick(SIX), victim: 1 + (index % 6) })),
  ),
)('three controllers and three brokers keep every record: %s', async (_, o) => {
  await play(o)
})

test.each(THREE.flatMap(order => ENDS.map(end => ({ order, end }))))(
  'the metadata split if the voter that was down starts with the copy, and no record is lost: $order, $end',
  async ({ order, end }) => {
    const seed = 1000 * ROUND + 1
    expect(await play({ seed, stops: order, starts: order, victim: order[1]!, end, copy: 'late' })).toBe(true)
  },
)
