// `Turns`: every waiting connection gets its turn, even if another one closes, and one round of the event loop counts as one round.
import { expect, test } from 'vitest'
import { type IncomingRequest, Server } from '../../../src/net/kafka/server.ts'
import { TURN_MS, Turns, type TurnTaker } from '../../../src/net/kafka/turns.ts'
import { frameOf, HandClock, HandWorld } from '../fake-world.ts'

test('a client that disconnects when it may run its heavy request leaves the place to the next one', async () => {
  const world = new HandWorld()
  const handled: IncomingRequest[] = []
  await Server.open(world.env, {
    listeners: [{ name: 'CLIENT', host: '127.0.0.1', port: 0 }],
    maxRequestBytes: 1000,
    onRequest: request => handled.push(request),
    mayOverlap: () => false,
    isHeavy: () => true,
  })
  const [, leaver, waiter] = [world.accept(), world.accept(), world.accept()].map((client, i) => {
    client.deliver(frameOf(`H${i}`))
    return client
  })
  handled[0]!.respondNothing()
  leaver!.close()
  world.clock.advance(5000)
  expect(handled.map(request => String(request.frame))).toEqual(['H0', 'H2'])
  expect(waiter!.destroyed).toBe(false)
})

test('many connections that begin with a backlog do not have their first turns without a pause, and are all served', async () => {
  const world = new HandWorld()
  let handledCount = 0
  await Server.open(world.env, {
    listeners: [{ name: 'CLIENT', host: '127.0.0.1', port: 0 }],
    maxRequestBytes: 1000,
    onRequest: request => {
      handledCount++
      world.clock.work(0.25)
      request.respondNothing()
    },
    mayOverlap: () => false,
  })
  const backlog = Buffer.concat(Array.from({ length: 100 }, () => frameOf('a')))
  for (let i = 0; i < 50; i++) world.accept().deliver(backlog)
  // Without a pause, no time passes but that of the requests.
  for (let round = 0; round < 200; round++) world.clock.goRound()
  expect(handledCount * 0.25).toBeLessThanOrEqual(2 * TURN_MS)
  for (let ms = 0; ms < 3000; ms++) world.clock.advance(1)
  expect(handledCount).toBe(5000)
})

test.each([
  { kind: 'is one turn, so a pause follows', overlaps: false },
  { kind: 'needs no pause if its requests overlap, as those of a producer do', overlaps: true },
])('a backlog that arrives in small pieces $kind', async ({ overlaps }) => {
  const world = new HandWorld()
  let handledCount = 0
  await Server.open(world.env, {
    listeners: [{ name: 'CLIENT', host: '127.0.0.1', port: 0 }],
    maxRequestBytes: 1000,
    onRequest: request => {
      handledCount++
      world.clock.work(1 / 32)
      request.respondNothing()
    },
    mayOverlap: () => overlaps,
  })
  const client = world.accept()
  for (let piece = 0; piece < 4; piece++) {
    client.deliver(Buffer.concat(Array.from({ length: 100 }, () => frameOf('a'))))
    world.clock.goRound()
  }
  if (overlaps) expect(handledCount).toBe(400)
  else expect(handledCount).toBeLessThan(200)
  for (let ms = 0; ms < 100; ms++) world.clock.advance(1)
  expect(handledCount).toBe(400)
})

test('a connection with work for many rounds gets one turn in each round', () => {
  const clock = new HandClock()
  const turns = new Turns({ clock })
  let heard = 0
  const taker: TurnTaker = {
    usedTime: { ms: 0, atMs: 0 },
    goOn: () => {
      heard++
      turns.spent(5)
      turns.defer(taker, 5)
    },
  }
  turns.spent(5)
  turns.defer(taker, 5)
  for (let round = 1; round <= 8; round++) {
    clock.goRound()
    expect(heard).toBeLessThanOrEqual(round)
  }
  expect(heard).toBeGreaterThan(2)
})

test.each([
  { hasPauses: true, sharesThread: false, pauses: true },
  { hasPauses: false, sharesThread: false, pauses: false },
  { hasPauses: true, sharesThread: true, pauses: false },
])(
  'after an expensive request, a connection pauses only if others could use the time: $hasPauses, $sharesThread',
  ({ hasPauses, sharesThread, pauses }) => {
    const clock = new HandClock()
    const turns = new Turns({ clock }, { hasPauses })
    let isOn = false
    turns.rest({ usedTime: { ms: 0, atMs: 0 }, sharesThread, goOn: () => (isOn = true) }, 20, 60)
    for (let round = 0; round < 3; round++) clock.goRound()
    expect(isOn).toBe(!pauses)
    clock.advance(60)
    expect(isOn).toBe(true)
  },
)

test('bytes decompressed before a round do not count in it', () => {
  const taker: TurnTaker = { usedTime: { ms: 1, atMs: 0 }, goOn: () => undefined }
  let unpackedBytes = 64 * 1024 * 1024
  const turns = new Turns({ clock: new HandClock(), unpackedBytes: () => unpackedBytes })
  expect(turns.mustWait(taker)).toBe(false)
  unpackedBytes += 64 * 1024 * 1024
  expect(turns.mustWait(taker)).toBe(true)
})
