// How a member of the quorum starts if a power cut has removed the chunks of a snapshot, which could happen in release 0.1.0.
import { describe, expect, test } from 'vitest'
import type { Env, Kv } from '../../src/env/env.ts'
import { memoryEnv } from '../../src/env/memory/env.ts'
import { type EntryBatch, type LoadedLog, QuorumStore } from '../../src/raft/store.ts'
import { encodeVoters } from '../../src/raft/voter-entry.ts'

const directory = '/data'
const batch = (baseOffset: number): EntryBatch => ({ baseOffset, epoch: 3, payloads: [Buffer.from(`${baseOffset}`), Buffer.from('x')] })
const voters = (count: number) => Array.from({ length: count }, (_, i) => ({ nodeId: i + 1, directoryId: `directory-${i}` }))
const snapshotAt = (endOffset: number, voterCount = 1) => ({
  endOffset,
  epoch: 3,
  chunks: [encodeVoters(voters(voterCount)), Buffer.from(`state at ${endOffset}`)],
})

async function withStore<T>(env: Env, body: (store: QuorumStore, log: LoadedLog, meta: Kv) => Promise<T>): Promise<T> {
  const meta = await env.kv.open(`${directory}/meta`)
  try {
    const { store, log } = await QuorumStore.open(env.disk, { directory, meta })
    const result = await body(store, log, meta)
    await store.close()
    return result
  } finally {
    await meta.close()
  }
}

async function loseChunks(meta: Kv, endOffset: number): Promise<void> {
  const keyAt = (offset: number) => {
    const end = Buffer.alloc(8)
    end.writeBigUInt64BE(BigInt(offset))
    return Buffer.concat([Buffer.from('raft/chunk/'), end])
  }
  await meta.clear({ gte: keyAt(endOffset), lt: keyAt(endOffset + 1) })
}

async function damaged(o: { earlier: boolean; voterCount?: number; forgotten?: boolean }): Promise<Env> {
  const env = memoryEnv({ logger: { log: () => {} } })
  await withStore(env, async (store, _log, meta) => {
    await store.write({ vote: { epoch: 3, votedFor: 1 }, append: [batch(0), batch(2)], endOffset: 4 })
    if (o.earlier) {
      await store.saveSnapshot(snapshotAt(4, o.voterCount))
      await store.forgetBefore(4)
    }
    await store.write({ append: [batch(4), batch(6)], endOffset: 8 })
    await store.saveSnapshot(snapshotAt(6, o.voterCount))
    if (o.forgotten) await store.forgetBefore(6)
    await loseChunks(meta, 6)
  })
  return env
}

describe('a snapshot without its chunks', () => {
  test('is replaced by the log from which it was made', async () => {
    const env = await damaged({ earlier: false })
    for (let i = 0; i < 2; i++) {
      await withStore(env, async (_, { snapshot, batches, endOffset }) => {
        expect(snapshot).toBeUndefined()
        expect(batches).toEqual([0, 2, 4, 6].map(batch))
        expect(endOffset).toBe(8)
      })
    }
  })

  test('is replaced by the snapshot before it and the log since', async () => {
    const env = await damaged({ earlier: true })
    for (let i = 0; i < 2; i++) {
      await withStore(env, async (_, { snapshot, batches }) => {
        expect(snapshot).toEqual(snapshotAt(4))
        expect(batches).toEqual([4, 6].map(batch))
      })
    }
  })

  test.each([
    ['the log before it is gone', { earlier: false, forgotten: true }],
    ['other voters would ask for an epoch that is no longer known', { earlier: true, voterCount: 3 }],
  ])('is refused if %s, and the message says what to do', async (_name, o) => {
    const env = await damaged(o)
    const opening = withStore(env, async () => {})
    await expect(opening).rejects.toMatchObject({ code: 'ECORRUPT' })
    await expect(opening).rejects.toThrow(/snapshot at offset 6 has only 0 of its 2 chunks.*restore the directory from a backup/)
  })
})
