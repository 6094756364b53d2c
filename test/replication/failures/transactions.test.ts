// Every replica knows the same transactions as the leader, so that consumers with read_committed notice no change of the leader.
import { expect, test } from 'vitest'
import type { AppendResult } from '../../../src/log/partition-log.ts'
import { NONE } from '../../../src/protocol/errors.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { encodeTxnMarker } from '../../../src/protocol/txn-marker.ts'
import type { LocalReplica } from '../../../src/replication/local-replica.ts'
import { recordOf } from '../../log/lab.ts'
import { readCommitted } from '../../log/transactions/committed-reader.ts'
import { inLab, type ReplicationLab } from '../lab.ts'

const REPLICAS = [1, 2, 3]

function send(lab: ReplicationLab, replica: LocalReplica, producerId: number, baseSequence: number): Promise<number> {
  const producer = { producerId, producerEpoch: 0, baseSequence, transactional: true }
  return replicated(
    lab,
    replica,
    replica.append(encodeBatch({ records: [recordOf(`${producerId}/${baseSequence}`)], codec: 0, ...producer })),
  )
}

function end(lab: ReplicationLab, replica: LocalReplica, producerId: number, committed: boolean): Promise<number> {
  const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 0, committed, timestamp: 1_767_225_600_000 }
  return replicated(lab, replica, replica.appendAsCoordinator(encodeTxnMarker(marker)))
}

function replicated(lab: ReplicationLab, replica: LocalReplica, result: AppendResult): Promise<number> {
  if (!result.ok) throw new Error(result.errorMessage)
  return lab.acked(replica, result.lastOffset + 1)
}

async function valuesOf({ log, lastStableOffset }: LocalReplica): Promise<string[]> {
  return (await readCommitted(log, { from: 0, endOffset: lastStableOffset, maxBytes: 1 << 20 })).map(({ value }) => value)
}

test('a new leader goes on with open transactions, and knows the aborted ones', () =>
  inLab({ minInsyncReplicas: 2 }, async lab => {
    await lab.createTopic([REPLICAS])
    const old = lab.replica(1)
    await send(lab, old, 7, 0)
    await send(lab, old, 8, 0)
    await end(lab, old, 7, false)
    await send(lab, old, 7, 1)
    expect(await end(lab, old, 7, true)).toBe(NONE)
    await lab.until(() => REPLICAS.every(id => lab.replica(id).highWatermark === 5))
    expect(REPLICAS.map(id => lab.replica(id).lastStableOffset)).toEqual([1, 1, 1])

    lab.isolate(1)
    const next = await lab.elect(2, { isr: [2, 3] })
    expect([next.lastStableOffset, await valuesOf(next)]).toEqual([1, []])
    expect(await end(lab, next, 8, true)).toBe(NONE)
    expect([next.lastStableOffset, await valuesOf(next)]).toEqual([6, ['8/0', '7/1']])
    await lab.until(() => lab.replica(3).lastStableOffset === 6)
    expect(await valuesOf(lab.replica(3))).toEqual(['8/0', '7/1'])
  }))

test('a marker that only the old leader had is truncated there, and its transaction is open again', () =>
  inLab({ minInsyncReplicas: 2 }, async lab => {
    await lab.createTopic([REPLICAS])
    const old = lab.replica(1)
    expect(await send(lab, old, 7, 0)).toBe(NONE)
    await lab.until(() => lab.replica(2).highWatermark === 1)
    lab.isolate(1)
    void end(lab, old, 7, true)
    await lab.until(() => old.log.flushedOffset === 2)
    // The end of the transaction is not replicated.
    expect(old.lastStableOffset).toBe(0)
    const next = await lab.elect(2, { isr: [2, 3] })
    expect(await end(lab, next, 7, false)).toBe(NONE)
    lab.isolate(1, false)
    await lab.until(() => lab.state().isr.length === 3 && old.highWatermark === 2)
    expect([old.lastStableOffset, await valuesOf(old)]).toEqual([2, []])
  }))
