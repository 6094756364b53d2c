import { expect, test } from 'vitest'
import { HandshakeTurns } from '../../../../src/env/real/tls/handshake-turns.ts'

/** A clock that moves only when work is done, or when a timer is due. */
function testClock() {
  const clock = {
    atMs: 0,
    next: [] as { readonly dueMs: number; readonly work: () => void }[],
    now: () => clock.atMs,
    nextRound: (work: () => void) => void clock.next.push({ dueMs: clock.atMs, work }),
    atEnd: (work: () => void) => work(),
    setTimer: (ms: number, work: () => void) => void clock.next.push({ dueMs: clock.atMs + ms, work }),
    runAll() {
      for (let due = clock.next.shift(); due !== undefined; due = clock.next.shift()) {
        clock.atMs = Math.max(clock.atMs, due.dueMs)
        due.work()
      }
    },
  }
  return clock
}

function testTurns() {
  const clock = testClock()
  const begun: string[] = []
  const handshake = (name: string, tookMs: number) => () => {
    begun.push(`${name} at ${clock.atMs}`)
    clock.atMs += tookMs
  }
  return { clock, begun, handshake, turns: new HandshakeTurns(clock) }
}

test('handshakes begin one after another, and leave time for their later messages and for others', () => {
  const { clock, begun, handshake, turns } = testTurns()
  turns.take(handshake('a', 3))
  turns.take(handshake('b', 1))
  turns.take(handshake('c', 1))
  expect(begun).toEqual([])
  clock.runAll()
  expect(begun).toEqual(['a at 0', 'b at 12', 'c at 16'])
  turns.take(handshake('d', 1))
  clock.runAll()
  expect(begun.at(-1)).toBe('d at 20')
})

test('after a long stop of the process, the next handshake begins soon', () => {
  const { clock, begun, handshake, turns } = testTurns()
  turns.take(handshake('a', 60_000))
  turns.take(handshake('b', 1))
  clock.runAll()
  expect(begun).toEqual(['a at 0', 'b at 60050'])
})
