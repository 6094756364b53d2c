import { expect, test } from 'vitest'
import { type CheckedAt, type Event, newLeaderChecks, step } from '../../../src/broker/departures/leader-checks.ts'

/** Each call is an event at a time in milliseconds, and returns the effects. A request is named after its connection. */
function conversation() {
  const checks = newLeaderChecks<string>()
  const connections = new Map<string, CheckedAt>()
  const tell = (now: number, event: Event<string>) =>
    step(checks, event, now)
      .map(effect => (effect.type === 'ping' ? `ping ${effect.brokerId}` : `respond ${effect.waiter}`))
      .join(', ')
  return {
    checks,
    ask(now: number, waiter: string, ...leaderIds: number[]) {
      if (!connections.has(waiter)) connections.set(waiter, new Map())
      return tell(now, { type: 'requested', waiter, leaderIds, checkedAt: connections.get(waiter)! })
    },
    pong: (now: number, brokerId: number) => tell(now, { type: 'pingEnded', brokerId, hasResponded: true }),
    noPong: (now: number, brokerId: number) => tell(now, { type: 'pingEnded', brokerId, hasResponded: false }),
    connected: (now: number, brokerId: number) => tell(now, { type: 'connected', brokerId }),
  }
}

test('a response waits for every leader that it names', () => {
  const { ask, pong, checks } = conversation()
  expect(ask(0, 'a', 2, 3)).toBe('ping 2, ping 3')
  expect(pong(1, 3)).toBe('')
  expect(pong(2, 2)).toBe('respond a')
  expect(checks.waiting.size).toBe(0)
})

test('a ping that was sent before a request does not count for it, and such requests share the next ping', () => {
  const { ask, pong } = conversation()
  expect(ask(0, 'a', 2)).toBe('ping 2')
  expect([ask(1, 'b', 2), ask(1, 'c', 2)]).toEqual(['', ''])
  expect(pong(2, 2)).toBe('respond a, ping 2')
  expect(pong(3, 2)).toBe('respond b, respond c')
})

test('a connection waits for each leader at most once in 250 ms', () => {
  const { ask, pong } = conversation()
  ask(0, 'a', 2)
  pong(1, 2)
  expect(ask(2, 'a', 2)).toBe('respond a')
  expect(ask(3, 'a', 2, 3)).toBe('ping 3')
  pong(4, 3)
  expect(ask(249, 'a', 2)).toBe('respond a')
  expect(ask(250, 'a', 2)).toBe('ping 2')
})

test('a ping without a response ends all waits for that leader, and it is left alone for two seconds', () => {
  const { ask, noPong, checks } = conversation()
  ask(0, 'a', 2)
  ask(100, 'b', 2)
  expect(noPong(200, 2)).toBe('respond a, respond b')
  expect(ask(2199, 'c', 2)).toBe('respond c')
  expect(checks.waiting.size).toBe(0)
  expect(ask(2200, 'd', 2)).toBe('ping 2')
})

test('no response waits for a far leader after three pings, until one ping is quick', () => {
  const { ask, pong } = conversation()
  for (const now of [0, 1000, 2000]) expect([ask(now, 'a', 2), pong(now + 30, 2)]).toEqual(['ping 2', 'respond a'])
  expect([ask(3000, 'a', 2), pong(3030, 2)]).toEqual(['ping 2, respond a', ''])
  expect([ask(4000, 'a', 2), pong(4001, 2)]).toEqual(['ping 2, respond a', ''])
  expect(ask(5000, 'a', 2)).toBe('ping 2')
})

test('a near leader on a busy machine does not count as far', () => {
  const { ask, pong } = conversation()
  ask(0, 'a', 2)
  pong(1, 2)
  for (let now = 1000; now < 10_000; now += 1000) expect([ask(now, 'a', 2), pong(now + 80, 2)]).toEqual(['ping 2', 'respond a'])
})

test('a new connection to a leader is judged anew', () => {
  const { ask, noPong, connected } = conversation()
  for (const now of [0, 3000, 6000]) expect([ask(now, 'a', 2), noPong(now + 200, 2)]).toEqual(['ping 2', 'respond a'])
  connected(6500, 2)
  expect(ask(6600, 'a', 2)).toBe('ping 2')
})
