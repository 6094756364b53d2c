// Two combined nodes, and a separate controller as the third voter.
import { expect, test } from 'vitest'
import { brokerResource } from '../../../src/metadata/image/image.ts'
import { Shop } from '../recovery/old-copy.ts'
import { withCluster } from './test-cluster.ts'

test.each([
  [1, 2, 3],
  [3, 1, 2],
  [1, 3, 2],
])('the defaults are those of two brokers if the nodes start in the order %i, %i, %i', (...order) =>
  withCluster(
    async cluster => {
      const shop = new Shop(cluster, [1, 2])
      for (const id of order) {
        shop.start(id)
        await shop.pause(3000)
      }
      await shop.started()
      expect(Object.fromEntries(cluster.node(1).image.configs.get(brokerResource())!)).toEqual({
        'default.replication.factor': '2',
        'offsets.topic.replication.factor': '2',
        'min.insync.replicas': '1',
      })
    },
    { seed: 1, voters: [1, 2, 3], brokers: [1, 2], starts: false },
  ),
)
