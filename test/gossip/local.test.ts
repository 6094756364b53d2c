import { expect, test } from 'vitest'
import { realEnv } from '../../src/env/real/env.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'
import { LocalBus } from '../../src/gossip/local.ts'
import { GossipMesh, gossipContract } from '../env/contract/gossip.ts'
import { series } from '../series.ts'

const quiet = { log: () => {} }

const BUSES: Parameters<typeof gossipContract>[0][] = [
  {
    name: 'within a simulation',
    run: async body => {
      const world = new SimWorld(1)
      await world.run(() => body(world.env('all'), new LocalBus().open))
    },
  },
  { name: 'within a process', run: body => body(realEnv({ logger: quiet }), new LocalBus().open) },
]
for (const bus of series(BUSES)) gossipContract(bus)

test('a bus that is cut delivers nothing until it is healed', async () => {
  const bus = new LocalBus()
  await using mesh = new GossipMesh(realEnv({ logger: quiet }), bus.open)
  const [one, two] = [await mesh.join(1), await mesh.join(2)]
  bus.cut()
  one.network.publish(Buffer.from('lost'))
  expect(one.network.peerCount).toBe(0)
  bus.heal()
  one.network.publish(Buffer.from('heard'))
  await mesh.until('heard', () => two.heard.length > 0)
  expect(two.heard).toEqual(['heard'])
})
