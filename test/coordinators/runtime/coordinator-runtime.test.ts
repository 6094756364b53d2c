// The runtime with a coordinator that only counts: loading, deciding, batches, refused and lost appends, and the end of a leadership.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { NOT_COORDINATOR } from '../../../src/protocol/errors.ts'
import type { LocalReplica } from '../../../src/replication/local-replica.ts'
import { inLab, type ReplicationLab } from '../../replication/lab.ts'
import { Counter } from './counter.ts'

/** Starts the coordinator of a broker and waits until it has loaded the log. */
async function start(lab: ReplicationLab, id = 1): Promise<Counter> {
  const counter = new Counter(lab.broker(id))
  await lab.until(() => counter.read() !== 'COORDINATOR_LOAD_IN_PROGRESS')
  return counter
}

/** How many records each batch of the log has. */
async function batches({ log }: LocalReplica): Promise<number[]> {
  const { chunks } = await log.read({ offset: 0, maxBytes: 1 << 20, endOffset: log.logEndOffset, minOneBatch: true })
  const b = Buffer.concat(chunks)
  const counts: number[] = []
  for (let p = 0; p < b.length; p += batch.batchSize(b, p)) counts.push(batch.recordCount(b, p))
  return counts
}

test('a shard decides with the records that were loaded from the log', () =>
  inLab({ brokers: 1 }, async lab => {
    await lab.createTopic([[1]])
    const first = await start(lab)
    expect(await first.add(5)).toBe(5)
    expect(await first.add(2)).toBe(7)
    first.runtime.close()
    expect([await first.add(1), first.read()]).toEqual(['NOT_COORDINATOR', 'NOT_COORDINATOR'])

    const second = new Counter(lab.broker(1))
    expect(await second.add(1)).toBe('COORDINATOR_LOAD_IN_PROGRESS')
    await lab.until(() => second.read() === 7)
    expect(await second.add(3)).toBe(10)
  }))

test('the first decision follows loading, and maintenance repeats until the coordinator is closed', () =>
  inLab({ brokers: 1 }, async lab => {
    await lab.createTopic([[1]])
    const counter = await start(lab)
    await counter.add(4)
    await sleep(lab.clock, 25_000)
    counter.runtime.close()
    await sleep(lab.clock, 25_000)
    const lines = lab.world.host('b1').lines.filter(line => /decided first|maintenance/.test(line))
    expect(lines.map(line => /(decided first|maintenance).*total\D+(\d+)/.exec(line)?.slice(1))).toEqual([
      ['decided first', '0'],
      ['maintenance', '4'],
      ['maintenance', '4'],
    ])
  }))

test('decisions of one turn share a batch if they may, and a decision with its own batch sees them', () =>
  inLab({ brokers: 1 }, async lab => {
    await lab.createTopic([[1]])
    const counter = await start(lab)
    const answers = [
      counter.add(1, { sharesBatch: true }),
      counter.add(2, { sharesBatch: true }),
      counter.double(),
      counter.add(8),
      counter.add(16, { sharesBatch: true }),
      counter.add(32, { sharesBatch: true }),
    ]
    // The records of one batch are durable together.
    expect(await Promise.all(answers)).toEqual([1, 3, 6, 14, 30, 62])
    expect(await batches(lab.replica(1))).toEqual([2, 1, 1, 2])
  }))

test('an answer waits for the high watermark, and reads of stable state wait with it', () =>
  inLab({ brokers: 2, minInsyncReplicas: 2 }, async lab => {
    await lab.createTopic([[1, 2]])
    const counter = await start(lab)
    expect(await counter.add(1)).toBe(1)
    lab.mute.add(2)
    const answers: unknown[] = []
    const added = counter.add(2).then(total => answers.push(total))
    const read = counter.runtime
      .readStable<unknown>(0, { read: shard => shard.durableTotal, refused: code => code, timeoutMs: 5000 })
      .then(total => answers.push(`read ${total}`))
    await sleep(lab.clock, 100)
    expect([answers, counter.read()]).toEqual([[], 1])
    lab.mute.delete(2)
    await Promise.all([added, read])
    expect(answers).toEqual([3, 'read 3'])
  }))

test('a refused append changes nothing and answers with the error of the log', () =>
  inLab({ brokers: 2, minInsyncReplicas: 2 }, async lab => {
    await lab.createTopic([[1, 2]])
    const counter = await start(lab)
    expect(await counter.add(1)).toBe(1)
    lab.change({ isr: [1] })
    const refused = [counter.add(2, { sharesBatch: true }), counter.add(4, { sharesBatch: true }), counter.add(8)]
    expect(await Promise.all(refused)).toEqual(['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS'])
    expect(counter.read()).toBe(1)
    lab.change({ isr: [1, 2] })
    expect(await counter.add(16)).toBe(17)
  }))

test('records that a full disk drops are answered with an error, and the shard is loaded without them', () =>
  inLab({ brokers: 1 }, async lab => {
    await lab.createTopic([[1]])
    const counter = await start(lab)
    expect(await counter.add(1)).toBe(1)
    const { storage } = lab.world.host('b1')
    storage.full = true
    const lost = counter.add(2)
    const watched = counter.watch()
    expect([await lost, await watched]).toEqual(['NOT_COORDINATOR', 'NOT_COORDINATOR'])
    storage.heal()
    await lab.until(() => counter.read() === 1)
  }))

test('the end of a leadership answers all requests that wait, and the next leader has what is durable', () =>
  inLab({ brokers: 3, minInsyncReplicas: 2 }, async lab => {
    await lab.createTopic([[1, 2, 3]])
    const old = await start(lab)
    expect(await old.add(1)).toBe(1)
    for (const id of [2, 3]) lab.mute.add(id)
    const waiting = [old.add(2), old.add(4, { sharesBatch: true }), old.watch()]
    await lab.until(() => lab.replica(2).log.writtenOffset === 3)
    await lab.elect(2)
    old.runtime.roleChanged(lab.replica(1))
    expect(await Promise.all(waiting)).toEqual(['NOT_COORDINATOR', 'NOT_COORDINATOR', 'NOT_COORDINATOR'])
    expect([await old.add(8), old.read()]).toEqual(['NOT_COORDINATOR', 'NOT_COORDINATOR'])

    lab.mute.clear()
    const next = await start(lab, 2)
    expect(next.read()).toBe(7)
    expect(await next.add(8)).toBe(15)
  }))

test('a coordinator that is still loading sends its clients away when its lease is long over', () =>
  inLab({ brokers: 2 }, async lab => {
    await lab.createTopic([[1, 2]])
    const first = await start(lab)
    await first.add(1)
    first.runtime.close()
    const broker = lab.broker(1)
    const second = new Counter(broker)
    expect(second.read()).toBe('COORDINATOR_LOAD_IN_PROGRESS')
    broker.leaseUntil = broker.env.clock.now() - 2100
    expect(second.read()).toBe('NOT_COORDINATOR')
  }))

test('clients wait for two seconds after the end of the lease, and then look for their coordinator until it is renewed', () =>
  inLab({ brokers: 2 }, async lab => {
    await lab.createTopic([[1, 2]])
    const counter = await start(lab)
    expect(await counter.add(1)).toBe(1)
    const broker = lab.broker(1)
    const answers: unknown[] = []
    counter.watch().then(answer => answers.push(answer))
    broker.leaseUntil = broker.env.clock.now() - 1
    counter.runtime.leaseEnded(broker.replica())
    await sleep(lab.clock, 1900)
    expect([answers, counter.read()]).toEqual([[], 1])
    await sleep(lab.clock, 200)
    expect([answers, counter.read(), await counter.add(2)]).toEqual([['NOT_COORDINATOR'], 'NOT_COORDINATOR', 'NOT_COORDINATOR'])

    let isDecided = false
    const decide = () => {
      isDecided = true
      return []
    }
    expect(await counter.runtime.ask<number>(0, { decide, refused: code => code, isHeartbeat: true })).toBe(NOT_COORDINATOR)
    expect(isDecided).toBe(true)

    broker.leaseUntil = Number.POSITIVE_INFINITY
    broker.replica().leaseRenewed()
    counter.runtime.leaseRenewed(broker.replica())
    expect([counter.read(), await counter.add(4)]).toEqual([1, 5])
  }))

test('a coordinator that closes while it leads still answers for records that become durable', () =>
  inLab({ brokers: 2, minInsyncReplicas: 2 }, async lab => {
    await lab.createTopic([[1, 2]])
    const counter = await start(lab)
    lab.mute.add(2)
    const added = counter.add(2)
    const watched = counter.watch()
    counter.runtime.close()
    expect(await watched).toBe('NOT_COORDINATOR')
    lab.mute.delete(2)
    expect(await added).toBe(2)
  }))

test('during a pause no record behind its end has an effect, and afterwards the answers come in order', () =>
  inLab({ brokers: 1 }, async lab => {
    await lab.createTopic([[1]])
    const counter = await start(lab)
    await counter.add(1)
    const pause = counter.runtime.pause(1000)
    const answers: unknown[] = []
    const added = [2, 4].map(amount => counter.add(amount).then(total => answers.push(total)))
    await lab.until(() => lab.replica(1).leader?.highWatermark === 3)
    expect([pause.ends, answers]).toMatchObject([[{ partition: 0, endOffset: 1 }], []])
    expect(pause.resume()).toBe(true)
    await Promise.all(added)
    expect([answers, counter.runtime.pause(1000).ends]).toMatchObject([[3, 7], [{ endOffset: 3 }]])
  }))

test('a pause ends by itself or with the leadership, and then does not count', () =>
  inLab({ brokers: 2 }, async lab => {
    await lab.createTopic([[1, 2]])
    const counter = await start(lab)
    const forgotten = counter.runtime.pause(1000)
    expect([await counter.add(1), forgotten.resume()]).toEqual([1, false])

    const broken = counter.runtime.pause(60_000)
    await lab.elect(2)
    counter.runtime.roleChanged(lab.replica(1))
    expect(broken.resume()).toBe(false)
  }))
