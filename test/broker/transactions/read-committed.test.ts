// Fetch and ListOffsets with isolation_level=read_committed, while transactions are open and after they have ended.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { ListOffsets } from '../../../src/protocol/api/02-list-offsets.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { batchOf, fetchFrom, produce, withNode } from '../../node/test-node.ts'
import { OpenTransactions } from './open-transactions.ts'

const READ_COMMITTED = 1

/** Base offsets of the batches. */
function batchesIn(records: Uint8Array | null): number[] {
  const b = Buffer.from(records ?? [])
  const found: number[] = []
  for (let p = 0; p < b.length; p += batch.batchSize(b, p)) found.push(batch.baseOffset(b, p))
  return found
}

async function latest({ client }: OpenTransactions, isolationLevel: number): Promise<number> {
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
  const answer = await client.ask(ListOffsets, 7, { replicaId: -1, isolationLevel, topics })
  return answer.topics[0]!.partitions[0]!.offset
}

test('a consumer with read_committed reads up to the oldest open transaction, and learns what was aborted', async () => {
  await withNode(async scene => {
    const opened = await OpenTransactions.begin(scene)
    const { client } = opened
    const committed = (offset: number) => fetchFrom(client, 't', offset, { isolationLevel: READ_COMMITTED })
    await produce(client, 't', batchOf('plain'))
    await opened.send(1, 0)
    await opened.send(2, 0)
    await produce(client, 't', batchOf('plain'))
    opened.end(2, false)

    const open = await committed(0)
    expect([open.highWatermark, open.lastStableOffset, batchesIn(open.records), open.abortedTransactions]).toEqual([4, 1, [0], []])
    const uncommitted = await fetchFrom(client, 't', 0)
    expect([batchesIn(uncommitted.records).slice(0, 4), uncommitted.abortedTransactions]).toEqual([[0, 1, 2, 3], null])
    expect([await latest(opened, 0), await latest(opened, READ_COMMITTED)]).toEqual([5, 1])

    opened.end(1, true)
    await sleep(scene.env.clock, 50)
    const ended = await committed(0)
    expect([ended.lastStableOffset, batchesIn(ended.records)]).toEqual([6, [0, 1, 2, 3, 4, 5]])
    expect(ended.abortedTransactions).toEqual([{ producerId: 2, firstOffset: 2 }])
    expect((await committed(5)).abortedTransactions).toEqual([])
    expect(await latest(opened, READ_COMMITTED)).toBe(6)
  })
})

test('a waiting fetch with read_committed gets a response when the transaction ends, and not by its records', async () => {
  await withNode(async scene => {
    const opened = await OpenTransactions.begin(scene)
    const reader = await scene.connect()
    await opened.send(1, 0)
    const { clock } = scene.env
    const startedAt = clock.now()
    let answeredAt = -1
    const waiting = fetchFrom(reader, 't', 0, { isolationLevel: READ_COMMITTED, maxWaitMs: 5000 }).then(answer => {
      answeredAt = clock.now()
      return answer
    })
    await sleep(clock, 300)
    await opened.send(1, 1)
    await sleep(clock, 300)
    expect(answeredAt).toBe(-1)
    opened.end(1, true)
    expect(batchesIn((await waiting).records)).toEqual([0, 1, 2])
    expect(answeredAt - startedAt).toBeLessThan(1000)
  })
})

test('a restart in the middle of a transaction changes nothing for consumers with read_committed', async () => {
  await withNode(async scene => {
    const before = await OpenTransactions.begin(scene)
    await before.send(1, 0)
    before.end(1, false)
    await before.send(2, 0)
    await scene.restart('after a crash')
    const client = await scene.connect()
    const answer = await fetchFrom(client, 't', 0, { isolationLevel: READ_COMMITTED })
    expect([answer.highWatermark, answer.lastStableOffset, batchesIn(answer.records)]).toEqual([3, 2, [0, 1]])
    expect(answer.abortedTransactions).toEqual([{ producerId: 1, firstOffset: 0 }])
  })
})
