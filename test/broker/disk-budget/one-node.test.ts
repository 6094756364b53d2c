import { expect, test } from 'vitest'
import { testSeries } from '../../series.ts'
import { BUDGET_BYTES, inLab, VALUE } from './lab.ts'

const WAITS = { 'disk.budget': String(BUDGET_BYTES) }
const DELETES = { ...WAITS, 'disk.budget.policy': 'delete' }

test('writes are refused when all is unread, and go on when a group has committed', () =>
  inLab([WAITS], async lab => {
    await lab.createTopic('orders')
    const { count, error } = await lab.fill('orders')
    expect(error.message).toContain('The disk budget of node 1 (1.0 MB) is used up: all records that are left are unread')
    expect([lab.startOf('orders'), lab.lines('the disk budget is used up').length]).toEqual([0, 1])
    expect(await lab.report()).toMatchObject({ full: 'unread', readBytes: 0, next: [], holders: [{ groupId: null, topic: 'orders' }] })

    await lab.commit('fast', 'orders', count)
    await lab.commit('slow', 'orders', 40)
    await lab.write('orders', 20)
    expect(await lab.report()).toMatchObject({
      full: null,
      next: [{ topic: 'orders', partition: 0, isRead: true }],
      holders: [{ groupId: 'slow', topic: 'orders' }],
    })
    await lab.fill('orders')
    expect(lab.startOf('orders')).toBe(40)
    expect(lab.usedBytes()).toBeLessThan(BUDGET_BYTES)
  }))

test('a burst of several budgets is not refused while its records are read', () =>
  inLab([WAITS], async lab => {
    await lab.createTopic('orders')
    const producer = lab.cluster.kafka.producer({ batchBytes: 9000 })
    for (let sent = 50; sent <= 300; sent += 50) {
      await producer.sendBatch(Array.from({ length: 50 }, () => ({ topic: 'orders', value: VALUE })))
      await lab.commit('g', 'orders', sent)
      expect(lab.usedBytes()).toBeLessThan(BUDGET_BYTES)
    }
    expect(lab.lines('refused')).toEqual([])
  }))

test('the other choice deletes the oldest records, and says which group lost how many', () =>
  inLab([DELETES], async lab => {
    await lab.createTopic('orders')
    await lab.commit('slow', 'orders', 3)
    await lab.write('orders', 150)
    await lab.pass()
    const logStartOffset = lab.startOf('orders')
    const warnings = lab.lines('deleted unread records')
    expect(warnings[0]).toMatch(/WARN.*slow.*orders/)
    const lostCount = warnings.reduce((sum, line) => sum + Number(/recordCount\W+(\d+)/.exec(line)![1]), 0)
    expect([lostCount, lab.cluster.node(1).broker.grants.deletedUnreadCount]).toEqual([logStartOffset - 3, logStartOffset - 3])
    expect((await lab.report()).losses).toEqual([{ groupId: 'slow', topic: 'orders', partition: 0, offset: 3, logStartOffset }])
  }))

test('a share group holds the records that it has not finished', () =>
  inLab([WAITS], async lab => {
    await lab.createTopic('jobs')
    const operations = [{ operation: 'set', name: 'share.auto.offset.reset', value: 'earliest' } as const]
    await lab.admin.incrementalAlterConfigs([{ type: 'group', name: 'workers', operations }])
    await lab.admin.progress.alterOffsets({ groupId: 'workers', protocolType: 'share' }, [{ topic: 'jobs', partition: 0, offset: 0 }])
    const { count } = await lab.fill('jobs')
    await lab.commit('g', 'jobs', count)
    await lab.pass()
    expect([lab.startOf('jobs'), (await lab.report()).holders[0]?.groupId]).toEqual([0, 'workers'])

    const consumer = lab.cluster.kafka.shareConsumer({ groupId: 'workers' })
    consumer.subscribe(['jobs'])
    const running = consumer.run({ each: () => {} })
    await lab.cluster.until('records go', () => lab.startOf('jobs') > 0)
    await consumer.close()
    await running
  }))

test('a share group that begins at the end holds no earlier records', () =>
  inLab([WAITS], async lab => {
    await lab.createTopic('jobs')
    const { count } = await lab.fill('jobs')
    const consumer = lab.cluster.kafka.shareConsumer({ groupId: 'workers' })
    consumer.subscribe(['jobs'])
    const running = consumer.run({ each: () => {} })
    await lab.pass(15_000)
    await lab.commit('g', 'jobs', count)
    await lab.cluster.until('records go', () => lab.startOf('jobs') > 0)
    expect((await lab.report()).losses).toEqual([])
    await consumer.close()
    await running
  }))

test('a transaction that fills the budget is named, while it is open and after its abort', () =>
  inLab([WAITS], async lab => {
    await lab.createTopic('orders')
    await lab.write('orders', 2)
    await lab.commit('g', 'orders', 2)
    const producer = lab.cluster.kafka.producer({ transactionalId: 'x', lingerMs: 0 })
    const aborted = producer.transaction(async transaction => {
      await transaction.send({ topic: 'orders', value: VALUE })
      const { error } = await lab.fill('orders')
      expect(error.message).toMatch(/an open transaction .* \(orders-0 from offset 2, producer id \d+\)/)
      expect(await lab.report()).toMatchObject({ full: 'transaction', holders: [] })
      throw new Error('given up')
    })
    await expect(aborted).rejects.toThrow('given up')
    await lab.pass()
    const offset = lab.replica('orders').log.logEndOffset
    expect(await lab.report()).toMatchObject({ full: 'aborted', fullAt: [{ topic: 'orders', offset }], holders: [{ groupId: 'g' }] })
    await lab.commit('g', 'orders', offset)
    await lab.write('orders', 1)
  }))

test('bytes that compaction frees cost no unread records', () =>
  inLab([DELETES], async lab => {
    await lab.createTopic('orders')
    await lab.createTopic('table', { configs: { 'cleanup.policy': 'compact' } })
    await lab.write('orders', 20)
    for (let round = 0; round < 50; round++) await lab.write('table', 5)
    expect([lab.startOf('orders'), lab.lines('refused')]).toEqual([0, []])
  }))

test('a transaction ends while the budget is used up, and its offsets count only then', () =>
  inLab([WAITS], async lab => {
    await lab.createTopic('orders')
    await lab.createTopic('results')
    await lab.commit('g', 'orders', 0)
    const consumer = lab.cluster.kafka.consumer({ groupId: 'g' })
    await lab.cluster.kafka.producer({ transactionalId: 'x' }).transaction(async transaction => {
      await transaction.send({ topic: 'results', value: 'result' })
      await lab.fill('orders')
      await transaction.commitOffsets(consumer, [{ topic: 'orders', partition: 0, offset: 50 }])
      await lab.pass()
      expect(lab.startOf('orders')).toBe(0)
    })
    await lab.cluster.until('records go', () => lab.startOf('orders') > 0)
  }))

test('the files of a deleted topic go at once, and its offsets do not count for a new topic of that name', () =>
  inLab([WAITS], async lab => {
    await lab.createTopic('orders')
    await lab.write('orders', 90)
    await lab.commit('g', 'orders', 90)
    await lab.admin.deleteTopics(['orders'])
    await lab.createTopic('orders')
    await lab.write('orders', 90)
    await lab.fill('orders')
    expect(lab.startOf('orders')).toBe(0)
    expect(lab.usedBytes()).toBeLessThan(BUDGET_BYTES)
  }))

test('an offset beyond the end of the log has not read it', () =>
  inLab([WAITS], async lab => {
    await lab.createTopic('orders')
    await lab.commit('g', 'orders', 5000)
    await lab.fill('orders')
    expect(lab.startOf('orders')).toBe(0)
  }))

test('a compacted topic is counted and left alone', () =>
  inLab([DELETES], async lab => {
    await lab.createTopic('table', { configs: { 'cleanup.policy': 'compact,delete', 'min.compaction.lag.ms': 3_600_000 } })
    await lab.commit('g', 'table', 50)
    await lab.fill('table')
    expect([lab.startOf('table'), (await lab.report()).full]).toEqual([0, 'kept'])
  }))

test('a batch that could use up the margin is refused for good', () =>
  inLab([WAITS], async lab => {
    await lab.createTopic('orders', { configs: { 'max.message.bytes': 500_000 } })
    await expect(lab.producer.send({ topic: 'orders', value: Buffer.alloc(100_000) })).rejects.toThrow('allows at most 62500 per batch')
  }))

test('a directory takes a budget at its next start, also one that it exceeds', () =>
  inLab([{}], async lab => {
    await lab.createTopic('orders')
    await lab.write('orders', 200)
    expect([(await lab.admin.describeNode(1))!.diskBudgets, lab.cluster.node(1).broker.grants.isEmpty]).toEqual([[], true])
    await lab.cluster.stop(1)
    await lab.cluster.start(1, WAITS)
    expect((await lab.fill('orders')).count).toBe(0)
    await lab.commit('g', 'orders', 190)
    await lab.pass()
    expect((await lab.fill('orders')).error.message).toMatch(/share a large segment .* \(orders-0 up to offset 200\)/)
    await lab.commit('g', 'orders', 200)
    await lab.write('orders', 1)
    expect(lab.usedBytes()).toBeLessThan(BUDGET_BYTES)
  }))

test('a budget that is too small is refused with the smallest one that works', () =>
  inLab([{}], async ({ cluster }) => {
    await cluster.stop(1)
    const start = (size: string) => cluster.start(1, { 'disk.budget': size, 'message.max.bytes': '1000000' })
    await expect(start('15mb')).rejects.toThrow('of 15mb is too small: it is 15.0 MB. The smallest one that works is 16MB')
    await start('16MB')
  }))

testSeries(['goes on', 'stops', 'loses power'])('a new budget has a large open segment compacted; the node then %s', next =>
  inLab([{}], async lab => {
    await lab.createTopic('table', { configs: { 'cleanup.policy': 'compact' } })
    for (let round = 0; round < 20; round++) await lab.write('table', 10)
    await lab.cluster.stop(1)
    await lab.cluster.start(1, WAITS)
    await lab.pass()
    expect(lab.replica('table').log.sizeBytes).toBeLessThan(11 * VALUE.length)
    if (next === 'stops') await lab.cluster.stop(1)
    if (next === 'loses power') lab.cluster.kill(1, { power: true })
    if (next !== 'goes on') await lab.cluster.start(1, WAITS)
    await lab.write('table', 10)
    const consumer = lab.cluster.kafka.consumer()
    consumer.assign([{ topic: 'table', partition: 0, position: { offset: 0 } }])
    const offsets: number[] = []
    while (offsets.at(-1) !== 209) offsets.push(...(await consumer.poll({ maxWaitMs: 500 })).map(({ offset }) => offset))
    expect(offsets).toEqual(Array.from({ length: 20 }, (_, i) => 190 + i))
    expect([...lab.lines(' error '), ...lab.lines('set aside'), ...lab.lines('refused')]).toEqual([])
  }),
)
