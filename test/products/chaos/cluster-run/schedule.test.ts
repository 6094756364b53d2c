// The plan of a run: its faults, their targets, and its cluster.
import { expect, test } from 'vitest'
import { leaderFrom } from '../../../../src/products/chaos/cluster-run/record.ts'
import { chaosSchedule, layoutFor } from '../../../../src/products/chaos/cluster-run/schedule.ts'

test('a seed gives the faults that it gave in 0.5.0', () => {
  const schedule = chaosSchedule(3, { nodes: 3, durationMs: 30_000, faults: ['kill', 'pause', 'partition', 'slow-disk'] })
  expect(schedule.map(({ atMs, fault, node, lastsMs }) => `${atMs} ${fault} ${node} for ${lastsMs}`)).toEqual([
    '1000 partition 3 for 3726',
    '9459 partition 3 for 3130',
    '16023 slow-disk 1 for 4424',
    '24167 kill 2 for 3436',
  ])
})

test.each(['hung-disk', 'cut-off-leader'] as const)('%s lasts longer than the replacement of a leader', fault => {
  const schedule = chaosSchedule(1, { nodes: 3, durationMs: 600_000, faults: [fault] })
  expect(schedule.length).toBeGreaterThan(30)
  expect(schedule.filter(({ lastsMs }) => lastsMs < 7500 || lastsMs > 12_000)).toEqual([])
})

test.each([
  [['kill', 'pause', 'partition', 'slow-disk', 'one-way-partition', 'full-disk', 'clock-jump'], false, undefined],
  [['kill', 'hung-disk'], true, undefined],
  [['cut-off-leader', 'kill'], true, 6],
] as const)('five brokers with %j have demotion: %s, and the separate controller %s', (faults, hasDemotion, controller) => {
  expect(layoutFor(faults, 5)).toEqual({ hasDemotion, controller })
})

test('a fault that aims at a leader passes over nodes that lead no partition now', () => {
  const leads = [
    { atMs: 0, node: 1, log: 0 },
    { atMs: 0, node: 4, log: 1 },
    { atMs: 0, node: 3, log: 'metadata' },
    { atMs: 9, node: 2, log: 0 },
  ] as const
  expect([1, 2, 3, 4, 5].map(node => leaderFrom(node, leads))).toEqual([2, 2, 4, 4, 2])
})
