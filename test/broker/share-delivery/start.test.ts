// A new share group gets every record that is written after its first fetch was answered.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { findCoordinator } from '../../coordinators/group/group-client.ts'
import { Member, sharing } from '../../coordinators/group/share-group/sharing.ts'
import { batchOf, produce } from '../../node/test-node.ts'

const AT_ONCE = { minBytes: 0, maxWaitMs: 0 }

describe.each(['latest', 'by_duration:PT1S'])('a group that begins at %s', start => {
  test.each(['the same member', 'a later session', 'a restarted broker'])('a record after the first fetch is delivered to %s', who =>
    sharing(
      [],
      async ({ scene, client, topicId, member }) => {
        const { clock } = scene.env
        await produce(client, 'orders', batchOf({ value: Buffer.from('before'), timestamp: clock.wallTime() - 60_000 }))
        let reader = await member('a')
        await reader.beat(0)
        expect(await reader.fetch(AT_ONCE)).toBe('')
        if (who !== 'the same member') reader.client.close()
        await produce(client, 'orders', batchOf({ value: Buffer.from('after'), timestamp: clock.wallTime() }))
        if (who !== 'the same member') await sleep(clock, 2000)
        if (who === 'a restarted broker') {
          await scene.restart('after a crash')
          await findCoordinator(scene, await scene.connect(), 'g')
        }
        if (who !== 'the same member') reader = new Member('a', await scene.connect(), topicId)
        expect(await reader.fetch({ maxWaitMs: 5000 })).toBe('1-1×1')
      },
      start,
    ),
  )
})

test('a fetch gets an error for as long as the start cannot be stored', () =>
  sharing(
    ['before'],
    async ({ scene, client, member }) => {
      const a = await member('a')
      await a.beat(0)
      scene.world.host('broker').diskSlowness = 10_000
      expect(await a.fetch(AT_ONCE)).toBe('NOT_LEADER_OR_FOLLOWER')
      scene.world.host('broker').diskSlowness = 1
      await sleep(scene.env.clock, 120_000)
      await a.fetch(AT_ONCE)
      expect(await a.fetch(AT_ONCE)).toBe('')
      await produce(client, 'orders', batchOf('after'))
      expect(await a.fetch()).toBe('1-1×1')
    },
    'latest',
  ))
