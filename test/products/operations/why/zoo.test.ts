// Healthy readers get no warning and no false sentence for ten minutes. Then all are broken, and each trouble is told in time.
import { beforeAll, describe, expect, test } from 'vitest'
import type { ClusterState } from '../../../../src/products/operations/state/cluster-state.ts'
import { series, slowTest } from '../../../series.ts'
import { inZoo, type Trouble, type Zoo } from './zoo.ts'

const HEALTHY_MS = 600_000
const BROKEN_MS = 330_000
const MAX_POLL_MS = 300_000

interface Reader {
  /** Returns the function that breaks it. */
  start(zoo: Zoo, name: string): Promise<() => unknown>
  /** Is said at some time while it is healthy. */
  readonly healthy: RegExp
  readonly broken: RegExp
  readonly saidWithinMs: number
  readonly warnsWithinMs: number
}

function one(trouble: Trouble, habits: Parameters<Zoo['read']>[1], feed?: Parameters<Zoo['feed']>[1]): Reader['start'] {
  return async (zoo, name) => {
    await zoo.feed(name, feed)
    const breakIt = zoo.read(name, habits)
    return () => breakIt(trouble)
  }
}

const RESTS = /has committed nothing/
const READERS: Readonly<Record<string, Reader>> = {
  defaults: { start: one('ends', {}), healthy: /is reading: /, broken: /has no member/, saidWithinMs: 30_000, warnsWithinMs: 30_000 },
  'defaults-that-hang': {
    start: one('hangs', {}),
    healthy: /is reading: /,
    broken: RESTS,
    saidWithinMs: 30_000,
    warnsWithinMs: 80_000,
  },
  'connect-sink': {
    start: one('hangs', { commitMs: 60_000 }, { partitions: 2 }),
    healthy: /is reading, and commits every 6\d s/,
    broken: RESTS,
    saidWithinMs: 120_000,
    warnsWithinMs: 120_000,
  },
  streams: {
    start: one('hangs', { commitMs: 30_000 }),
    healthy: /is reading, and commits every 3\d s/,
    broken: RESTS,
    saidWithinMs: 60_000,
    warnsWithinMs: 80_000,
  },
  assigner: {
    start: one('hangs', { assigns: true, commitMs: 60_000 }),
    healthy: /is reading, and commits every 6\d s/,
    broken: /has no member/,
    saidWithinMs: 120_000,
    warnsWithinMs: 120_000,
  },
  'slow-records': {
    start: one('hangs', { commitMs: 0, workMs: () => 30_000 }, { everyMs: 35_000 }),
    healthy: /may still be working on offset 1\b/,
    broken: RESTS,
    saidWithinMs: 35_000 + 70_000,
    warnsWithinMs: 35_000 + 80_000,
  },
  'one-slow-record': {
    start: one('ends', { workMs: offset => (offset === 50 ? 60_000 : 0) }),
    healthy: /may still be working on offset/,
    broken: /has no member/,
    saidWithinMs: 30_000,
    warnsWithinMs: 30_000,
  },
  'quiet-topic': {
    start: one('hangs', { repeats: true }, { everyMs: 122_000 }),
    healthy: /is up to date/,
    broken: RESTS,
    saidWithinMs: 10_000 + 30_000,
    warnsWithinMs: 10_000 + 220_000,
  },
  'old-records': {
    start: one('ends', { workMs: () => 1950 }, { ageMs: 86_400_000 }),
    healthy: /is reading: .* for \d+ s/,
    broken: /has no member/,
    saidWithinMs: 30_000,
    warnsWithinMs: 30_000,
  },
  'behind-checkpoints': {
    async start(zoo, name) {
      const breakIt = await zoo.feedInTransactions(name, 50_000)
      zoo.read(name, { isolationLevel: 'read_committed' })
      return breakIt
    },
    healthy: /waits for an open transaction/,
    broken: /waits for an open transaction/,
    saidWithinMs: 30_000,
    warnsWithinMs: 30_000,
  },
  'two-listeners': {
    async start(zoo, name) {
      for (const topic of ['orders', 'payments']) await zoo.feed(topic)
      zoo.read(name, { topic: 'orders', clientId: `consumer-${name}-1` })
      const breakIt = zoo.read(name, { topic: 'payments', clientId: `consumer-${name}-2`, workMs: offset => (offset === 50 ? 60_000 : 0) })
      return () => breakIt('ends')
    },
    healthy: /is reading: /,
    broken: /has no member for payments-0/,
    saidWithinMs: 30_000,
    warnsWithinMs: 30_000,
  },
  'ended-job': {
    async start(zoo, name) {
      await zoo.feed(name, { count: 5 })
      const breakIt = zoo.read(name)
      void zoo.sleep(30_000).then(() => breakIt('ends'))
      return () => zoo.feed(name)
    },
    healthy: /has no member, and no record waits/,
    broken: /has no member for/,
    saidWithinMs: 30_000,
    warnsWithinMs: 30_000,
  },
  'rolling-restart': {
    async start(zoo, name) {
      await zoo.feed(name, { partitions: 3 })
      const members = [0, 1, 2].map(() => zoo.read(name))
      const restart = async (index: number, downMs: number) => {
        members[index]!('ends')
        await zoo.sleep(downMs)
        members[index] = zoo.read(name, { clientId: 'worker' })
      }
      void (async () => {
        for (let i = 0; i < 12; i++) await zoo.sleep(15_000).then(() => restart(i % 3, 8000))
      })()
      return async () => {
        for (;;) await restart(0, 2000).then(() => zoo.sleep(5000))
      }
    },
    healthy: /is reading: /,
    broken: /has rebalanced \d+ times in \d+ s: worker joins and leaves/,
    saidWithinMs: 35_000,
    warnsWithinMs: 35_000,
  },
  restart: {
    async start(zoo, name) {
      await zoo.feed(name)
      let breakIt = zoo.read(name)
      void (async () => {
        await zoo.sleep(100_000)
        breakIt('ends')
        await zoo.sleep(12_000)
        breakIt = zoo.read(name)
      })()
      return () => {
        breakIt('ends')
        zoo.read(name, { commitMs: 0, workMs: () => 4000 })
      }
    },
    healthy: /is reading: /,
    broken: /is falling behind/,
    saidWithinMs: 45_000,
    warnsWithinMs: 90_000,
  },
}

let [healthy, broken, brokenAt] = [[] as ClusterState[], [] as ClusterState[], 0]
beforeAll(async () => {
  await inZoo(async zoo => {
    const breakers = []
    for (const [name, { start }] of series(Object.entries(READERS))) breakers.push(await start(zoo, name))
    await zoo.sleep(HEALTHY_MS)
    ;[healthy, brokenAt] = [[...zoo.states], zoo.now()]
    for (const breakIt of breakers) breakIt()
    await zoo.sleep(BROKEN_MS)
    broken = zoo.states.slice(healthy.length)
  })
}, 240_000)

const rowsOf = (states: readonly ClusterState[], name: string) =>
  states.flatMap(({ builtAt, groups }) => groups.flatMap(row => (row.groupId === name ? [{ ...row, afterMs: builtAt - brokenAt }] : [])))

test('the cluster is green at each poll while all are healthy', () => {
  expect(healthy.length).toBeGreaterThan(300)
  expect(healthy.flatMap(({ concerns }) => concerns.map(({ sentence }) => sentence))).toEqual([])
})

describe.each(series(Object.entries(READERS)))('%s', (name, reader) => {
  test('is not blamed while it is healthy', () => {
    const rows = rowsOf(healthy, name)
    const sentences = rows.flatMap(({ sentence, causes }) => [sentence, ...causes.map(cause => cause.sentence)])
    expect(
      sentences.filter(sentence => /is stalled|stuck|fails|another program|is falling behind|rebalanced|every 2 min/.test(sentence)),
    ).toEqual([])
    expect(sentences).toContainEqual(expect.stringMatching(reader.healthy))
  })

  test('is told in time when it is broken', () => {
    const rows = rowsOf(broken, name)
    expect(rows.find(({ sentence }) => reader.broken.test(sentence))?.afterMs).toBeLessThan(reader.saidWithinMs)
    expect(rows.find(({ severity }) => severity !== 'ok')?.afterMs).toBeLessThan(reader.warnsWithinMs)
  })

  test('is never offered to skip a record or to delete the group', () => {
    const repairs = rowsOf([...healthy, ...broken], name).flatMap(({ causes }) => causes.flatMap(cause => cause.repairs))
    expect(repairs.filter(({ action, command }) => action?.type === 'move-offset' || command?.[1] === 'delete')).toEqual([])
  })
})

slowTest('a record with an old timestamp waits only from the time at which it came', () => {
  expect(Math.max(...rowsOf(healthy.slice(20), 'old-records').map(({ lagSeconds }) => lagSeconds ?? 0))).toBeLessThan(20)
})

slowTest('a member that hangs is blamed when its max.poll.interval.ms is over, and not before', () => {
  const blamed = rowsOf(broken, 'streams').find(({ causes }) => causes.some(({ kind }) => kind !== 'not-committing'))
  expect(blamed?.sentence).toMatch(/a poll takes too long/)
  expect(blamed?.afterMs).toBeGreaterThanOrEqual(MAX_POLL_MS)
})

test('`why` does not take a record that has just come with an old timestamp for one that has waited', async () => {
  const { group } = await inZoo(async zoo => {
    await zoo.feed('reload', { everyMs: 400_000, ageMs: 86_400_000 })
    zoo.read('reload', { workMs: () => 3000 })
    await zoo.sleep(401_000)
    return zoo.why('reload')
  })
  expect(group).toMatchObject({ severity: 'ok', causes: [] })
})
