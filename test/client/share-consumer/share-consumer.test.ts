// Members of a share group that use `kafka.shareConsumer()`.
import { describe, expect, test } from 'vitest'
import { testSeries } from '../../series.ts'
import { textOf, withJobs } from './jobs.ts'

const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i))

test('each record goes to one member, and those that are faster get more', () =>
  withJobs(
    async ({ add, member, cluster, sleep }) => {
      await add(...numbers(90))
      const done: string[][] = [[], [], []]
      const members = done.map((seen, i) =>
        member({
          async each(record) {
            await sleep(i === 0 ? 2500 : 20)
            seen.push(textOf(record))
          },
        }),
      )
      await cluster.until('all jobs are done', () => done.flat().length === 90, 60_000)
      expect(done.flat().sort()).toEqual(numbers(90).sort())
      expect(done[0]!.length).toBeLessThan(10)
      await Promise.all(members.map(each => each.stop()))
      await Promise.all(members.map(each => each.done))
    },
    { partitions: 1 },
  ))

test('a record stays locked for as long as its call takes', () =>
  withJobs(async ({ add, member, cluster, sleep, lag }) => {
    await add('long')
    let calls = 0
    let isDone = false
    const members = [1, 2].map(() =>
      member({
        async each() {
          calls++
          await sleep(20_000)
          isDone = true
        },
      }),
    )
    await cluster.until('the job is done', () => isDone, 60_000)
    await sleep(3000)
    expect(calls).toBe(1)
    expect(await lag()).toBe(0)
    await Promise.all(members.map(each => each.stop()))
  }))

describe('a record that fails', () => {
  test('ends the run, and comes again', () =>
    withJobs(async ({ add, member }) => {
      await add('bad')
      const failure = new Error('not today')
      const first = member({ each: () => Promise.reject(failure) })
      await expect(first.done).rejects.toBe(failure)
      const seen = await new Promise<string>(resolve => {
        const second = member({
          each(record) {
            resolve(`${textOf(record)} × ${record.deliveryCount}`)
            void second.stop()
          },
        })
      })
      expect(seen).toBe('bad × 2')
    }))

  test('is tried again, then put aside, and the others go on', () =>
    withJobs(async ({ add, member, cluster, lag, sleep }) => {
      const { kafka } = cluster
      await kafka.admin().createTopics([{ name: 'jobs.failed', numPartitions: 1, replicationFactor: 3 }])
      await add('good', 'bad', 'good')
      const tried: string[] = []
      const each = (record: Parameters<typeof textOf>[0]) => {
        tried.push(textOf(record))
        if (textOf(record) === 'bad') throw new Error('not today')
      }
      const worker = member({ each, retries: 2, retryBackoffMs: 1500, deadLetterTopic: 'jobs.failed' })
      const reader = kafka.consumer()
      reader.assign([{ topic: 'jobs.failed', partition: 0, position: 'earliest' }])
      const [failed] = await reader.poll({ maxWaitMs: 60_000 })
      expect(String(failed!.value)).toBe('bad')
      await sleep(1000)
      expect(tried.sort()).toEqual(['bad', 'bad', 'bad', 'good', 'good'])
      expect(await lag()).toBe(0)
      await worker.stop()
    }))
})

test('transaction markers do not hold the group up', () =>
  withJobs(async ({ cluster, member, sleep, lag }) => {
    const producer = cluster.kafka.producer({ transactionalId: 'planner' })
    const seen: string[] = []
    const worker = member({ each: record => void seen.push(textOf(record)) })
    for (const value of ['a', 'b', 'c'])
      await producer.transaction(async transaction => void (await transaction.send({ topic: 'jobs', partition: 0, value })))
    await cluster.until('all jobs are done', () => seen.length === 3, 60_000)
    await sleep(1000)
    expect(await lag()).toBe(0)
    await worker.stop()
  }))

test('a signal ends the run, and the consumer may run again', () =>
  withJobs(async ({ add, cluster, sleep }) => {
    const consumer = cluster.kafka.shareConsumer({ groupId: 'workers' })
    consumer.subscribe(['jobs'])
    for (const value of ['first', 'second']) {
      await add(value)
      const stopping = new AbortController()
      const seen: string[] = []
      const each = async (record: Parameters<typeof textOf>[0]) => {
        stopping.abort()
        await sleep(100)
        seen.push(textOf(record))
      }
      await consumer.run({ each, signal: stopping.signal })
      expect(seen).toEqual([value])
    }
    await consumer.close()
    await expect(consumer.run({ each: () => undefined })).rejects.toThrow('the consumer is closed')
  }))

test('a busy member holds no records back that idle members could take', () =>
  withJobs(async ({ add, member, cluster, sleep }) => {
    const { clock } = cluster.clientEnv
    await add('0', '1', '2')
    let count = 0
    const each = () => sleep(20_000).then(() => void count++)
    const members = [member({ each })]
    await sleep(2000)
    // Each partition has two members.
    members.push(...Array.from({ length: 5 }, () => member({ each })))
    const startedAt = clock.now()
    await cluster.until('all jobs are done', () => count === 3, 120_000)
    expect(clock.now() - startedAt).toBeLessThan(25_000)
    await Promise.all(members.map(each => each.stop()))
  }))

test('with one call at a time, all brokers get their turn', () =>
  withJobs(async ({ add, member, sleep }) => {
    const seen = new Set<string>()
    const worker = member({ each: record => void seen.add(textOf(record)) })
    await sleep(3000)
    for (const value of numbers(60)) {
      await add(value)
      await sleep(700 + 13 * Number(value))
      expect([...seen].at(-1)).toBe(value)
    }
    await worker.stop()
  }))

test('a run that ends gives its waiting records to others, though one call takes long', () =>
  withJobs(
    async ({ add, member, cluster, sleep }) => {
      const { clock } = cluster.clientEnv
      await add('long', ...numbers(600))
      const stopping = new AbortController()
      let [count, others] = [0, 0]
      const each = (record: Parameters<typeof textOf>[0]) => {
        count++
        return sleep(textOf(record) === 'long' ? 60_000 : 5)
      }
      const first = member({ each, concurrency: 2, signal: stopping.signal })
      await cluster.until('200 jobs are done', () => count > 200, 30_000)
      stopping.abort()
      const abortedAt = clock.now()
      const second = member({ each: () => void others++ })
      await cluster.until('all jobs are done', () => count + others === 601, 200_000)
      expect(clock.now() - abortedAt).toBeLessThan(10_000)
      await second.stop()
      await first.done
    },
    { partitions: 1 },
  ))

test('a record that no member worked on is not dropped, however many runs end before it', () =>
  withJobs(
    async ({ add, cluster, sleep }) => {
      await add(...numbers(12))
      const seen: string[] = []
      for (let before = -1; seen.length > before;) {
        before = seen.length
        const consumer = cluster.kafka.shareConsumer({ groupId: 'workers' })
        consumer.subscribe(['jobs'])
        const stopping = new AbortController()
        const each = async (record: Parameters<typeof textOf>[0]) => {
          seen.push(textOf(record))
          stopping.abort()
          await sleep(50)
        }
        await Promise.race([consumer.run({ each, signal: stopping.signal }), sleep(5000)])
        await consumer.close()
      }
      expect(seen.sort()).toEqual(numbers(12).sort())
    },
    { partitions: 6 },
  ))

test('calls that are shorter than a lock count, also if the group does not allow to renew locks', () =>
  withJobs(async ({ add, member, cluster, sleep, lag }) => {
    const operations = [{ operation: 'set', name: 'share.renew.acknowledge.enable', value: 'false' }] as const
    await cluster.kafka.admin().incrementalAlterConfigs([{ type: 'group', name: 'workers', operations }])
    let calls = 0
    const each = () => {
      calls++
      return sleep(1700)
    }
    const worker = member({ each, concurrency: 3 })
    // The records arrive at different moments of a fetch that waits for 500 ms.
    for (const pauseMs of [3000, 3170, 3170]) {
      await sleep(pauseMs)
      await add('a', 'b', 'c')
    }
    await sleep(10_000)
    expect(calls).toBe(9)
    expect(await lag()).toBe(0)
    await worker.stop()
  }))

test('a run whose consumer was closed meanwhile ends without an error', () =>
  withJobs(async ({ add, cluster, sleep }) => {
    await add('a')
    const consumer = cluster.kafka.shareConsumer({ groupId: 'workers' })
    consumer.subscribe(['jobs'])
    let isBusy = false
    const done = consumer.run({
      each() {
        isBusy = true
        return sleep(10_000)
      },
    })
    const outcome = done.then(
      () => 'fine',
      error => String(error),
    )
    await cluster.until('the call is under way', () => isBusy)
    await consumer.close({ timeoutMs: 1000 })
    expect(await outcome).toBe('fine')
  }))

test('closing the client lets the last failed records be put aside', () =>
  withJobs(async ({ add, cluster, sleep }) => {
    const { kafka } = cluster
    await kafka.admin().createTopics([{ name: 'jobs.failed', numPartitions: 1, replicationFactor: 3 }])
    await add('quick', 'slow', 'slow')
    const consumer = kafka.shareConsumer({ groupId: 'workers' })
    consumer.subscribe(['jobs'])
    let count = 0
    const each = async (record: Parameters<typeof textOf>[0]) => {
      count++
      await sleep(textOf(record) === 'quick' ? 10 : 1000)
      throw new Error('not today')
    }
    const done = consumer.run({ concurrency: 3, deadLetterTopic: 'jobs.failed', each })
    await cluster.until('all calls are under way', () => count === 3, 30_000)
    await sleep(200)
    await kafka.close()
    await done
    const reader = kafka.consumer()
    reader.assign([{ topic: 'jobs.failed', partition: 0, position: 'earliest' }])
    expect((await reader.poll({ maxWaitMs: 10_000 })).map(({ value }) => String(value))).toEqual(['quick', 'slow', 'slow'])
    await reader.close()
  }))

test('a cluster without share groups refuses the run', () =>
  withJobs(async ({ cluster, member }) => {
    const featureUpdates = [{ feature: 'share.version', maxVersionLevel: 0, allowDowngrade: false, upgradeType: 3 }]
    const { controller } = cluster.nodes[0]!.broker
    await controller.updateFeatures({ timeoutMs: 5000, featureUpdates, validateOnly: false })
    await expect(member({ each: () => undefined }).done).rejects.toMatchObject({ codeName: 'UNSUPPORTED_VERSION' })
  }))

testSeries([1, 2, 3])('no record is lost while nodes are killed in turn (seed %i)', seed =>
  withJobs(
    async ({ add, member, cluster, sleep }) => {
      const done = new Set<string>()
      const members = [1, 2, 3].map(() => member({ each: record => void done.add(textOf(record)), concurrency: 3 }))
      const adding = (async () => {
        for (const value of numbers(200)) {
          await add(value)
          await sleep(50)
        }
      })()
      for (const id of cluster.voters) {
        await sleep(2500)
        cluster.kill(id, { power: true })
        await sleep(2500)
        await cluster.start(id)
      }
      await adding
      await cluster.until('all jobs are done', () => done.size === 200, 60_000)
      await Promise.all(members.map(each => each.stop()))
      await Promise.all(members.map(each => each.done))
    },
    { seed },
  ),
)
