import { describe, expect, test } from 'vitest'
import { type Connectivity, Reachability } from '../../../../src/client/engine/cluster/reachability.ts'
import { EnvError } from '../../../../src/env/env.ts'

const [boot, one, two] = ['boot', 'one', 'two'].map(host => ({ host, port: 9092 })) as [Address, Address, Address]
type Address = { host: string; port: number }

/** Simulates an address that fails once in each of these seconds, while the brokers answer metadata requests all the time. */
function judge(
  address: Address,
  code: string,
  seconds: readonly [number, number],
  o: { listed: readonly Address[]; others?: string } = { listed: [one, two] },
) {
  const reachability = new Reachability(() => undefined)
  for (let second = seconds[0]; second <= seconds[1]; second++) {
    const at = { startedAtMs: second * 1000, nowMs: second * 1000 }
    reachability.failed(address, { ...at, error: new EnvError(code, 'it failed') })
    if (o.others !== undefined) for (const other of o.listed) reachability.failed(other, { ...at, error: new EnvError(o.others, 'too') })
  }
  const nowMs = seconds[1] * 1000
  return reachability.whyUnusable(address, { answeredBy: boot, answeredAtMs: nowMs, addresses: o.listed }, nowMs)
}

describe('an address that brokers advertise and that was never reached', () => {
  test.each([
    ['ENOTFOUND', 5, 'which this machine cannot resolve'],
    ['EAI_AGAIN', 5, 'which this machine cannot resolve'],
    ['ECONNREFUSED', 20, 'which refuses connections from this machine'],
    ['ETIMEDOUT', 20, 'which does not respond to this machine'],
    ['ECONNRESET', 20, 'which does not work from this machine (it failed)'],
  ])('with %s is given up after %i s if other addresses may work', (code, seconds, words) => {
    expect(judge(one, code, [0, seconds - 1])).toBe(undefined)
    const advice = `see advertised.listeners${seconds === 20 ? ', and check that this broker is running' : ''}`
    expect(judge(one, code, [0, seconds])).toBe(`boot:9092 responds, but advertises one:9092, ${words}: ${advice}`)
  })

  test('is given up after 2.5 s if no address works, because one of them belongs to the broker that answers', () => {
    expect(judge(one, 'ECONNREFUSED', [0, 2], { listed: [one] })).toBe(undefined)
    expect(judge(one, 'ECONNREFUSED', [0, 3], { listed: [one] })).toMatch(/advertises one:9092/)
    expect(judge(one, 'ECONNREFUSED', [0, 3], { listed: [one, two], others: 'ETIMEDOUT' })).toMatch(/advertises one:9092.*; two:9092/)
  })

  test('is tried further if the brokers no longer list it, or if none has answered since it failed', () => {
    expect(judge(one, 'ECONNREFUSED', [0, 60], { listed: [two] })).toBe(undefined)
    const reachability = new Reachability(() => undefined)
    for (const nowMs of [1000, 4000]) reachability.failed(one, { startedAtMs: nowMs, nowMs, error: new EnvError('ECONNREFUSED', '') })
    expect(reachability.whyUnusable(one, { answeredBy: boot, answeredAtMs: 999, addresses: [one] }, 4000)).toBe(undefined)
  })

  test('is judged only by consecutive failures', () => {
    const reachability = new Reachability(() => undefined)
    for (const nowMs of [0, 60_000]) reachability.failed(one, { startedAtMs: nowMs, nowMs, error: new EnvError('ECONNREFUSED', '') })
    expect(reachability.whyUnusable(one, { answeredBy: boot, answeredAtMs: 60_000, addresses: [one] }, 60_000)).toBe(undefined)
  })
})

test('an address that was reached once belongs to a broker that may return', () => {
  const reachability = new Reachability(() => undefined)
  reachability.connected(one)
  for (let nowMs = 0; nowMs <= 60_000; nowMs += 1000) {
    reachability.failed(one, { startedAtMs: nowMs, nowMs, error: new EnvError('ECONNREFUSED', '') })
  }
  expect(reachability.whyUnusable(one, { answeredBy: boot, answeredAtMs: 60_000, addresses: [one] }, 60_000)).toBe(undefined)
})

test('it is reported once that no broker answers, after two seconds, and once that one answers again', () => {
  const reported: Connectivity[] = []
  const reachability = new Reachability(connectivity => void reported.push(connectivity))
  reachability.unheard('refused', 0)
  reachability.heard()
  reachability.unheard('refused', 1000)
  reachability.unheard('refused', 2999)
  expect(reported).toEqual([])
  reachability.unheard('refused', 3000)
  reachability.unheard('refused', 9000)
  expect(reported).toEqual([{ connected: false, reason: 'refused' }])
  reachability.heard()
  reachability.heard()
  expect(reported).toEqual([{ connected: false, reason: 'refused' }, { connected: true }])
})
