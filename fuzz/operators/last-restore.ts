// The end of a seed with slips: the cluster is gone, and often one more object is damaged. A restore must bring every receipt that is not
// in that object.
import { restoreArchive } from '../../src/archive/restore/restore.ts'
import { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import { damagedStretches } from './advice.ts'
import { damage, drawObject } from './objects.ts'
import type { Operator } from './operator.ts'

const HOST = 'restored'

export async function restoreAtLast(operator: Operator): Promise<void> {
  const { world, random, place, store } = operator
  await operator.stop(place.cluster.nodes, { isCrash: true })
  // Requests of the dead nodes may still be on their way to the store.
  await operator.pause(100)
  const skipsDamaged = random.chance(0.7)
  if (skipsDamaged) damage(operator, await drawObject(operator, () => true))
  const lost = skipsDamaged ? await damagedStretches(operator) : []
  const node = new ClusterNode({ world, id: 1, name: HOST, voters: [1], fail: reason => place.fail(new Error(reason)) })
  const target = { nodes: [{ env: world.env(HOST), nodeId: node.id, directory: node.directory }] }
  const options = { archive: store.address, keyFile: place.keyFile, target, replicationFactor: 1, skipsDamaged, executes: true }
  await restoreArchive(operator.env, options)
  await operator.start([node])
  await operator.audit({ nodes: [node], except: lost })
  await operator.stop([node])
}
