import { expect, test } from 'vitest'
import { numbers } from '../../archive/archived-cluster.ts'
import { withTiering } from './tiered-cluster.ts'

const BUDGET = { 'disk.budget': '1000000' }
const PROPERTIES = { 'message.max.bytes': '10000' }
const CONFIGS = { 'remote.storage.enable': 'true' }
const VALUES = numbers(300).map(number => number.padEnd(8000))

test('a new budget closes the large open segment of a tiered topic, and writes go on', () =>
  withTiering(
    async tiered => {
      const { archived, cluster } = tiered
      await archived.createTopic('t', { configs: CONFIGS })
      await archived.produce('t', VALUES.slice(0, 200))
      await cluster.stop(1)
      await cluster.start(1, BUDGET)
      await archived.produce('t', VALUES.slice(200))
      expect(await tiered.read(300)).toEqual(VALUES)
    },
    { properties: PROPERTIES },
  ))

test('a follower with a budget has its leader, which has none, close the segments of a tiered topic', () =>
  withTiering(
    async tiered => {
      const { archived, cluster } = tiered
      await archived.createTopic('t', { replicationFactor: 3, configs: CONFIGS })
      const followerId = (tiered.leaderId % 3) + 1
      await cluster.stop(followerId)
      await cluster.start(followerId, BUDGET)
      await archived.produce('t', VALUES)
      await cluster.until('the follower has all records', () => tiered.log(followerId)!.logEndOffset === 300)
      expect(tiered.log(followerId)!.sizeBytes).toBeLessThan(1_000_000)
      expect(await tiered.read(300)).toEqual(VALUES)
    },
    { voters: [1, 2, 3], properties: PROPERTIES },
  ))
