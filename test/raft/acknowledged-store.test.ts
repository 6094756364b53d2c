// Offsets that voters acknowledged are written beside the metadata log, but rarely enough that the log does not wait for it.
import { expect, test } from 'vitest'
import type { Kv } from '../../src/env/env.ts'
import { memoryEnv } from '../../src/env/memory/env.ts'
import { AcknowledgedStore } from '../../src/raft/acknowledged-store.ts'
import type { Acknowledged } from '../../src/raft/core/acknowledged.ts'

test('a hundred changes cause one write, and a second one half a second later', async () => {
  const meta = await memoryEnv().kv.open('meta')
  let writeCount = 0
  const counted: Kv = {
    get: key => meta.get(key),
    batch: (operations, options) => {
      writeCount++
      return meta.batch(operations, options)
    },
    entries: range => meta.entries(range),
    clear: range => meta.clear(range),
    close: () => meta.close(),
  }
  let now = 1000
  const { offsetStore, acknowledged } = await AcknowledgedStore.open(counted, { now: () => now })
  expect(acknowledged).toEqual([])
  const all = new Map<string, Acknowledged>()
  const save = async (offset: number) => {
    all.set('1/d', { nodeId: 1, directoryId: 'd', offset })
    offsetStore.save({ acknowledged: [...all.values()], committed: undefined }, error => expect.unreachable(error.message))
    await offsetStore.close()
  }
  const stored = async () => (await AcknowledgedStore.open(meta, { now: () => now })).acknowledged

  for (let offset = 1; offset <= 100; offset++) await save(offset)
  expect(writeCount).toBe(1)
  expect(await stored()).toEqual([{ nodeId: 1, directoryId: 'd', offset: 1 }])
  now += 500
  await save(100)
  expect(writeCount).toBe(2)
  expect(await stored()).toEqual([{ nodeId: 1, directoryId: 'd', offset: 100 }])
})

test('offsets that wait for their write travel with the next synced one', async () => {
  const [meta, clock] = [await memoryEnv().kv.open('meta'), { now: () => 0 }]
  const { offsetStore } = await AcknowledgedStore.open(meta, clock)
  for (const committedOffset of [1, 2])
    offsetStore.save({ acknowledged: [], committed: { committedOffset, epoch: 3, usedOffset: 1, yieldedEpoch: 2 } }, error =>
      expect.unreachable(error.message),
    )
  await offsetStore.meta.batch([], { sync: true })
  expect((await AcknowledgedStore.open(meta, clock)).committed).toEqual({ committedOffset: 2, epoch: 3, usedOffset: 1, yieldedEpoch: 2 })
})
