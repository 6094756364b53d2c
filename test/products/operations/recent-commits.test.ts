// The warning about a consumer that commits without being a member of its group.
import { expect, test } from 'vitest'
import { kafkaTest } from '../../../src/index/runners/vitest.ts'
import { committerWarning, runningAgeMs } from '../../../src/products/operations/logs/recent-commits.ts'
import { openConsole } from '../console/http/console.ts'
import { innerClient } from './state/watched.ts'

/** Each commit is `second:offset`, with an `e` if it has a leader epoch. The present is second 200. */
test.each([
  ['commits every second', '197:1 198:2 199:3', true],
  ['commits the same offset every five seconds', '187:4 192:4 197:4', true],
  ['commits every minute', '30:1 90:2 150:3', true],
  ['has made one commit with a leader epoch', '199:1e', true],
  ['has undone a reset', '191:1 192:2 193:3 194:4 195:5 196:6 197:7 198:0 199:8', true],
  ['has no commits', '', false],
  ['was reset once', '199:5', false],
  ['was reset twice', '198:5 199:6', false],
  ['was reset back and forth', '196:5 197:0 198:9 199:3', false],
  ['has stopped half a minute ago', '168:1e 169:2e 170:3e', false],
  ['has missed two commits of each minute', '-50:1 10:2 70:3', false],
])('a group that %s', (_, text, isRunning) => {
  const commits = [...text.matchAll(/(-?\d+):(\d+)(e?)/g)].map(([, second, offset, epoch]) => ({
    at: Number(second) * 1000,
    offset: Number(offset),
    leaderEpoch: epoch === '' ? -1 : 0,
  }))
  expect(runningAgeMs(commits, 200_000) !== undefined).toBe(isRunning)
})

kafkaTest()('commits without membership are warned of, and those of a member that has left are not', async ({ kafka }) => {
  await using client = innerClient({ bootstrapServers: kafka.brokers })
  await using api = openConsole(String(kafka.brokers))
  const topic = await kafka.createTopic({ partitions: 2 })
  await kafka.send(topic, 'x', { partition: 0 })
  for (const groupId of ['job', 'member']) {
    await using consumer = client.kafka.consumer({ groupId, autoCommit: false, autoOffsetReset: 'earliest' })
    if (groupId === 'job') consumer.assign([{ topic, partition: 0, position: 'earliest' }])
    else consumer.subscribe([topic])
    await expect.poll(() => consumer.poll({ maxWaitMs: 100 })).toHaveLength(1)
    for (const offset of [0, 0, 0]) await consumer.commit([{ topic, partition: 0, offset }])
  }
  const warning = expect.stringContaining('its next commit will overwrite this change: stop that consumer first')
  expect((await api.preview('/api/group/reset-offsets', { group: 'job', to: 'end' })).warnings).toEqual([warning])
  expect((await api.preview('/api/group/skip', { group: 'job', topic, partition: 0 })).warnings).toEqual([warning])
  expect((await api.preview('/api/group/reset-offsets', { group: 'member', to: 'end' })).warnings).toEqual([])
  expect(await committerWarning(client.env, client.kafka, { groupId: 'job', partitions: [{ topic, partition: 1 }] })).toBeUndefined()
})
