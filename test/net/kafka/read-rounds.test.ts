import { expect, test } from 'vitest'
import { ReadRounds } from '../../../src/net/kafka/read-rounds.ts'
import { HandClock } from '../fake-world.ts'

const KIB = 1024

test.each([
  { name: 'go on together if their frames are small', kib: [16, 16, 16], roundMs: 1, expected: [[0, 1, 2], []] },
  { name: 'take turns if their frames are large', kib: [900, 900, 16, 900], roundMs: 1, expected: [[0], [1, 2], [3], []] },
  { name: 'go on even if they need more than a round', kib: [2000, 2000], roundMs: 1, expected: [[0], [1], []] },
  { name: 'do not wait until they look stalled', kib: [900, 900, 900, 900], roundMs: 60, expected: [[0], [1, 2, 3], []] },
])('paused connections $name', ({ kib, roundMs, expected }) => {
  const clock = new HandClock()
  const rounds = new ReadRounds(clock)
  const called: number[] = []
  expect(rounds.isOver(1024 * KIB)).toBe(true)
  for (const [i, size] of kib.entries()) rounds.wait(size * KIB, () => called.push(i))
  for (const inRound of expected) {
    clock.work(roundMs)
    clock.runTurns()
    expect(called.splice(0)).toEqual(inRound)
  }
  expect(rounds.isOver(1)).toBe(false)
})
