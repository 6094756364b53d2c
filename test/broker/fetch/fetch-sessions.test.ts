// The cases of KIP-227.
import { describe, expect, test } from 'vitest'
import { FetchSessions, type FetchTarget, type PartitionSummary } from '../../../src/broker/fetch/fetch-sessions.ts'
import { ZERO_UUID } from '../../../src/util/uuid.ts'

const FETCH_SESSION_ID_NOT_FOUND = 70
const INVALID_FETCH_SESSION_EPOCH = 71
const FETCH_SESSION_TOPIC_ID_ERROR = 106

function sessions(o: { maxSessions?: number; maxBytes?: number } = {}) {
  let id = 100
  return new FetchSessions({ maxSessions: o.maxSessions ?? 1000, maxBytes: o.maxBytes ?? 1e9, evictionMs: 120_000, randomId: () => ++id })
}

function target(topic: string, partition = 0, fetchOffset = 0): FetchTarget {
  return {
    topic,
    topicId: ZERO_UUID,
    requested: { partition, currentLeaderEpoch: -1, fetchOffset, lastFetchedEpoch: -1, partitionMaxBytes: 100 },
  }
}

function answer(o: Partial<PartitionSummary> = {}): PartitionSummary {
  return { errorCode: 0, highWatermark: 5, logStartOffset: 0, recordsBytes: 0, preferredReadReplica: -1, diverges: false, ...o }
}

interface Asked {
  sessionId?: number
  sessionEpoch: number
  targets?: FetchTarget[]
  forgotten?: { topic: string; topicId: string; partition: number }[]
  usesTopicIds?: boolean
  answers?: PartitionSummary[]
  nowMs?: number
}

/** One fetch request from its beginning to its answer. */
function fetch(cache: FetchSessions, o: Asked) {
  const context = cache.begin(
    {
      sessionId: o.sessionId ?? 0,
      sessionEpoch: o.sessionEpoch,
      usesTopicIds: o.usesTopicIds ?? false,
      targets: o.targets ?? [],
      forgotten: o.forgotten ?? [],
    },
    o.nowMs ?? 0,
  )
  const result = cache.finish(context, o.answers ?? context.targets.map(() => answer()), o.nowMs ?? 0)
  return { ...result, read: context.targets.map(({ topic }) => topic), answered: result.sent.map(i => context.targets[i]!.topic) }
}

function opened(cache: FetchSessions, topics: string[], nowMs = 0): number {
  return fetch(cache, { sessionEpoch: 0, targets: topics.map(topic => target(topic)), nowMs }).sessionId
}

describe('a fetch with epoch', () => {
  test('-1 has no session, and its response names all partitions', () => {
    const cache = sessions()
    expect(fetch(cache, { sessionEpoch: -1, targets: [target('a'), target('b')] })).toMatchObject({ sessionId: 0, answered: ['a', 'b'] })
    expect(cache.size).toBe(0)
  })

  test('0 opens a session, and its response names all partitions', () => {
    const cache = sessions()
    const { sessionId, answered } = fetch(cache, { sessionEpoch: 0, targets: [target('a'), target('b')] })
    expect(sessionId).toBeGreaterThan(0)
    expect(answered).toEqual(['a', 'b'])
  })

  test('0 or -1 closes the session it names', () => {
    const cache = sessions()
    const first = opened(cache, ['a'])
    fetch(cache, { sessionId: first, sessionEpoch: -1, targets: [target('a')] })
    expect(cache.size).toBe(0)
    const second = opened(cache, ['a'])
    const third = fetch(cache, { sessionId: second, sessionEpoch: 0, targets: [target('a')] }).sessionId
    expect(third).not.toBe(second)
    expect(cache.size).toBe(1)
  })

  test('n of an unknown session is refused', () => {
    expect(fetch(sessions(), { sessionId: 5, sessionEpoch: 1 })).toMatchObject({
      errorCode: FETCH_SESSION_ID_NOT_FOUND,
      sessionId: 0,
      answered: [],
    })
  })

  test('that is not the next one is refused', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a'])
    expect(fetch(cache, { sessionId, sessionEpoch: 2 })).toMatchObject({ errorCode: INVALID_FETCH_SESSION_EPOCH, sessionId: 0 })
    expect(fetch(cache, { sessionId, sessionEpoch: 1 }).errorCode).toBe(0)
    expect(fetch(cache, { sessionId, sessionEpoch: 1 }).errorCode).toBe(INVALID_FETCH_SESSION_EPOCH)
    expect(fetch(cache, { sessionId, sessionEpoch: 2 }).errorCode).toBe(0)
  })

  test('n that changes between names and ids is refused', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a'])
    expect(fetch(cache, { sessionId, sessionEpoch: 1, usesTopicIds: true }).errorCode).toBe(FETCH_SESSION_TOPIC_ID_ERROR)
  })

  test('2^31-1 is followed by 1', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a'])
    const context = cache.begin({ sessionId, sessionEpoch: 1, usesTopicIds: false, targets: [], forgotten: [] }, 0)
    context.session!.epoch = 0x7fffffff
    expect(fetch(cache, { sessionId, sessionEpoch: 0x7fffffff }).errorCode).toBe(0)
    expect(fetch(cache, { sessionId, sessionEpoch: 1 }).errorCode).toBe(0)
  })
})

describe('an incremental fetch', () => {
  test('reads the partitions of earlier requests, with its own changes, additions and removals', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a', 'b'])
    const context = cache.begin(
      {
        sessionId,
        sessionEpoch: 1,
        usesTopicIds: false,
        targets: [target('a', 0, 77), target('c')],
        forgotten: [{ topic: 'b', topicId: ZERO_UUID, partition: 0 }],
      },
      0,
    )
    expect(context.targets.map(({ topic, requested }) => [topic, requested.fetchOffset])).toEqual([
      ['a', 77],
      ['c', 0],
    ])
  })

  test('gets no partition that has not changed', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a', 'b'])
    expect(fetch(cache, { sessionId, sessionEpoch: 1 }).answered).toEqual([])
  })

  test.each<[string, Partial<PartitionSummary>]>([
    ['records', { recordsBytes: 10 }],
    ['another high watermark', { highWatermark: 6 }],
    ['another log start', { logStartOffset: 1 }],
    ['an error', { errorCode: 6 }],
    ['a preferred read replica', { preferredReadReplica: 3 }],
    ['a divergence', { diverges: true }],
  ])('gets %s', (_, change) => {
    const cache = sessions()
    const sessionId = opened(cache, ['a', 'b'])
    expect(fetch(cache, { sessionId, sessionEpoch: 1, answers: [answer(), answer(change)] }).answered).toEqual(['b'])
  })

  test('gets a partition whose error is over, although nothing else changed', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a'])
    fetch(cache, { sessionId, sessionEpoch: 1, answers: [answer({ errorCode: 6, highWatermark: -1, logStartOffset: -1 })] })
    expect(fetch(cache, { sessionId, sessionEpoch: 2 }).answered).toEqual(['a'])
    expect(fetch(cache, { sessionId, sessionEpoch: 3 }).answered).toEqual([])
  })

  test('gets a partition that it has just added', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a'])
    expect(fetch(cache, { sessionId, sessionEpoch: 1, targets: [target('b')] }).answered).toEqual(['b'])
  })

  test('reads a partition that returned records after all others', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a', 'b', 'c'])
    fetch(cache, { sessionId, sessionEpoch: 1, answers: [answer({ recordsBytes: 10 }), answer(), answer({ highWatermark: 9 })] })
    expect(fetch(cache, { sessionId, sessionEpoch: 2 }).read).toEqual(['b', 'c', 'a'])
  })

  test('that removes all partitions ends the session', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a'])
    expect(fetch(cache, { sessionId, sessionEpoch: 1, forgotten: [{ topic: 'a', topicId: ZERO_UUID, partition: 0 }] })).toMatchObject({
      sessionId: 0,
      errorCode: 0,
    })
    expect(cache.size).toBe(0)
  })

  test('is refused if a later request used its session while it waited', () => {
    const cache = sessions()
    const sessionId = opened(cache, ['a'])
    const slow = cache.begin({ sessionId, sessionEpoch: 1, usesTopicIds: false, targets: [], forgotten: [] }, 0)
    fetch(cache, { sessionId, sessionEpoch: 2 })
    expect(cache.finish(slow, [answer()], 0)).toMatchObject({ errorCode: INVALID_FETCH_SESSION_EPOCH, sent: [] })
  })
})

describe('a full cache', () => {
  test('opens no session while the others are in use', () => {
    const cache = sessions({ maxSessions: 1 })
    opened(cache, ['a'])
    expect(opened(cache, ['b', 'c'], 1000)).toBe(0)
  })

  test('evicts a session that was unused for two minutes', () => {
    const cache = sessions({ maxSessions: 1 })
    const stale = opened(cache, ['a', 'b'])
    expect(opened(cache, ['c'], 120_001)).toBeGreaterThan(0)
    expect(fetch(cache, { sessionId: stale, sessionEpoch: 1 }).errorCode).toBe(FETCH_SESSION_ID_NOT_FOUND)
  })

  test('evicts an old session only for a larger one', () => {
    const cache = sessions({ maxSessions: 1 })
    const sessionId = opened(cache, ['a', 'b'])
    fetch(cache, { sessionId, sessionEpoch: 1, nowMs: 100_000 })
    expect(opened(cache, ['c', 'd'], 130_000)).toBe(0)
    expect(opened(cache, ['c', 'd', 'e'], 130_000)).toBeGreaterThan(0)
    expect(cache.size).toBe(1)
  })

  test('also has a limit in bytes', () => {
    const cache = sessions({ maxBytes: 1000 })
    const sessionId = opened(cache, ['a', 'b'])
    expect(sessionId).toBeGreaterThan(0)
    expect(opened(cache, ['x'.repeat(500)])).toBe(0)
    expect(fetch(cache, { sessionId, sessionEpoch: 1, targets: [target('y'.repeat(500))] }).errorCode).toBe(FETCH_SESSION_ID_NOT_FOUND)
    expect(cache.size).toBe(0)
    expect(opened(cache, ['a', 'b'])).toBeGreaterThan(0)
  })
})
