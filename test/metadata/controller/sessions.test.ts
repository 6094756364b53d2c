import { expect, test } from 'vitest'
import {
  checkIntervalMs,
  contact,
  countSilence,
  expired,
  follow,
  lowestOffset,
  newSessions,
  type Sessions,
} from '../../../src/metadata/controller/sessions.ts'
import { emptyImage, type MetadataImage } from '../../../src/metadata/image/image.ts'

const TIMEOUT_MS = 1500

function imageOf(...brokers: readonly { id: number; epoch?: number; fenced?: boolean }[]): MetadataImage {
  const image = emptyImage()
  for (const { id, epoch = 10 * id, fenced = false } of brokers) {
    image.brokers.set(id, {
      brokerId: id,
      brokerEpoch: epoch,
      incarnationId: `process ${id}`,
      directoryId: `directory ${id}`,
      rack: null,
      fenced,
      listeners: [],
      features: [],
      internalListener: null,
      shuttingDown: false,
    })
  }
  return image
}

function activeAt(now: number, image: MetadataImage): Sessions {
  const sessions = newSessions(TIMEOUT_MS, now)
  follow(sessions, image, now)
  return sessions
}

const beat = (sessions: Sessions, id: number, now: number, metadataOffset = 0) =>
  contact(sessions, { brokerId: id, brokerEpoch: 10 * id, metadataOffset }, now)

/**
 * Calls the check as often as it requests.
 * @returns the brokers whose sessions ended, with the time
 */
function watch(sessions: Sessions, image: MetadataImage, from: number, to: number, onCheck: (now: number) => void = () => {}): string[] {
  const found: string[] = []
  for (let now = from; now <= to; now += checkIntervalMs(sessions)) {
    onCheck(now)
    for (const { brokerId, brokerEpoch } of expired(sessions, image, { now, exempt: 1 })) {
      found.push(`${brokerId}@${brokerEpoch} at ${now}`)
      image.brokers.set(brokerId, { ...image.brokers.get(brokerId)!, fenced: true })
    }
  }
  return found
}

test("a broker without heartbeats for the session timeout expires once; the controller's own broker never does", () => {
  const image = imageOf({ id: 1 }, { id: 2 }, { id: 3 })
  const sessions = activeAt(1000, image)
  expect(watch(sessions, image, 1000, 6000, now => void beat(sessions, 3, now))).toEqual(['2@20 at 2500'])
})

test('every session starts when the controller becomes active', () => {
  const image = imageOf({ id: 2 })
  expect(watch(activeAt(50_000, image), image, 50_000, 60_000)).toEqual(['2@20 at 51500'])
})

test('a fenced broker has no session', () => {
  const image = imageOf({ id: 2, fenced: true })
  expect(watch(activeAt(0, image), image, 0, 5000)).toEqual([])
})

test('a new process of a broker has a new session, and the old one ends', () => {
  const image = imageOf({ id: 2 })
  const sessions = activeAt(0, image)
  watch(sessions, image, 0, 1250)
  const again = imageOf({ id: 2, epoch: 77 })
  follow(sessions, again, 1300)
  expect(watch(sessions, again, 1500, 5000)).toEqual(['2@77 at 3000'])
  follow(sessions, imageOf(), 5000)
  expect(sessions.byBroker.size).toBe(0)
})

test('a long pause of the controller itself restarts all sessions', () => {
  const image = imageOf({ id: 2 }, { id: 3 })
  const sessions = activeAt(0, image)
  beat(sessions, 2, 200)
  expect(watch(sessions, image, 250, 500)).toEqual([])
  // The controller did not run for two seconds, so the brokers were not silent.
  expect(watch(sessions, image, 2500, 3900)).toEqual([])
  beat(sessions, 2, 3900)
  expect(watch(sessions, image, 4000, 4250)).toEqual(['3@30 at 4000'])
})

test('a short pause of the controller changes nothing', () => {
  const image = imageOf({ id: 2 })
  const sessions = activeAt(0, image)
  watch(sessions, image, 0, 1000)
  expect(watch(sessions, image, 1700, 1700)).toEqual(['2@20 at 1700'])
})

test('the silence of a former leader counts, up to half a session', () => {
  const image = imageOf({ id: 2 }, { id: 3 })
  const sessions = activeAt(0, image)
  countSilence(sessions, 2, 1000)
  countSilence(sessions, 9, 1000)
  expect(watch(sessions, image, 0, 3000)).toEqual(['2@20 at 750', '3@30 at 1500'])
})

test('the offset that all others have applied is the lowest one in their last heartbeats', () => {
  const image = imageOf({ id: 1 }, { id: 2 }, { id: 3 }, { id: 4, fenced: true })
  const sessions = activeAt(0, image)
  beat(sessions, 2, 10, 55)
  expect(lowestOffset(sessions, image, [1])).toBe(-1)
  beat(sessions, 3, 10, 44)
  expect(lowestOffset(sessions, image, [1])).toBe(44)
  expect(lowestOffset(sessions, image, [1, 3])).toBe(55)
  // A delayed heartbeat does not lower the offset.
  beat(sessions, 2, 20, 50)
  expect(lowestOffset(sessions, image, [1, 3])).toBe(55)
  expect(lowestOffset(sessions, image, [1, 2, 3])).toBe(Number.MAX_SAFE_INTEGER)
})

test('the silence of a broker does not count while most voters are silent too', () => {
  const image = imageOf({ id: 1 }, { id: 2 })
  const sessions = activeAt(0, image)
  expect(watch(sessions, image, 0, 500)).toEqual([])
  for (let now = 750; now <= 5000; now += 250) expect(expired(sessions, image, { now, exempt: 1, isMajoritySilent: true })).toEqual([])
  expect(watch(sessions, image, 5250, 8000)).toEqual(['2@20 at 6000'])
})

test('a controller that pauses every second fences a dead broker', () => {
  const image = imageOf({ id: 1 }, { id: 2 }, { id: 3 })
  const sessions = activeAt(0, image)
  const runFrom = (from: number) => watch(sessions, image, from, from + 1000, now => beat(sessions, 3, now))
  expect([0, 2000, 4000, 6000].flatMap(runFrom)).toEqual(['2@20 at 4250'])
})

test('a heartbeat after the end of its lease is a lapse, unless the controller was paused', () => {
  const image = imageOf({ id: 1 }, { id: 2 })
  const sessions = activeAt(0, image)
  watch(sessions, image, 0, 1250)
  expect([1600, 2000, 9000].map(now => beat(sessions, 2, now).hasLapsed)).toEqual([true, false, false])
})
