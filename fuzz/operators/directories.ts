// Slips with data directories: an old copy comes back, or the metadata of a single node are recovered from what is left of them.
import { EnvError, type KvStore } from '../../src/env/env.ts'
import type { FolderCopy } from '../../src/env/virtual/storage.ts'
import type { SimWorld } from '../../src/env/virtual/world.ts'
import { brokerResource } from '../../src/metadata/image/image.ts'
import { COPY_FILE } from '../../src/node/directory/meta/copy-file.ts'
import { recoverQuorum } from '../../src/node/recovery/recover.ts'
import type { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import type { Operator } from './operator.ts'

/** Time until every voter has stored which metadata the others have (src/raft/acknowledged-store.ts). */
const SPREAD_MS = 1500

/** The other replicas have all records, so none may be lost. */
export async function bringBackOneDirectory(operator: Operator): Promise<void> {
  const { nodes, brokerNodes } = operator.place.cluster
  // No other voter has the metadata of a single controller.
  const replaceable = nodes.length === brokerNodes.length + 1 ? brokerNodes : nodes
  const node = operator.random.pick([nodes[0]!, operator.random.pick(replaceable)])
  const copy = await copyDirectory(operator, node)
  await operator.linger()
  await operator.until('the cluster becomes whole', () => operator.place.cluster.whatIsMissing())
  if (operator.random.chance(0.4)) return replaceDirectory(operator, node, copy)
  await requireTwoInSync(operator)
  // Other clients write all the time, and tolerate no loss. So all voters must have seen a change since the copy.
  await operator.withClient(kafka => operator.receipts.touch(kafka))
  await operator.pause(SPREAD_MS)
  await replaceWhileAllAreDown(operator, node, copy)
}

/** The records after the copy are given up. Those before it must be readable, also before a hand-over. */
export async function bringBackOnlyDirectory(operator: Operator): Promise<void> {
  const node = operator.nodes[0]!
  const before = operator.receipts.copy()
  const copy = await copyDirectory(operator, node)
  await operator.linger({ longChance: 0.8 })
  await operator.stopWriting()
  await replaceDirectory(operator, node, copy)
  operator.receipts.goBackTo(before)
  await operator.audit()
  operator.startWriting()
}

/** Both copies of `meta` are damaged. The logs are whole, so no record may be lost and no offset used again. */
export async function recoverMetadata(operator: Operator): Promise<void> {
  const node = operator.nodes[0]!
  const earlier = operator.random.chance(0.3) ? operator.firstCopy! : node.copyDisk()
  await operator.linger()
  await operator.stopWriting()
  await operator.stop([node])
  await recoverWithMetaOf(earlier, { world: operator.world, host: node.name, directory: node.directory })
  await operator.start([node])
  operator.startWriting()
}

/** Runs `ottla quorum recover` on a stopped node whose `meta` has no copy, and is damaged behind the state of an earlier copy. */
export async function recoverWithMetaOf(
  { stores }: FolderCopy,
  { world, host, directory }: { readonly world: SimWorld; readonly host: string; readonly directory: string },
): Promise<void> {
  world.host(host).storage.tree.remove(`${directory}/${COPY_FILE}`)
  const env = world.restart(host)
  // A simulated database has no files. So this door plays the damage: the part of the log before it has the earlier entries.
  const kv: KvStore = {
    async open(path, options) {
      if (path === `${directory}/meta`) throw new EnvError('ECORRUPT', `open ${path}: a wrong checksum (simulated)`)
      const database = await env.kv.open(path, options)
      if (options?.cutsLog === true) await database.batch(stores.find(store => store.path === '/meta')!.operations, { sync: true })
      return database
    },
  }
  await recoverQuorum({ ...env, kv }, { directory, keep: [], startsEmpty: false, executes: true })
  world.crash(host, { power: false })
}

/** A snapshot of the running node, or a copy that is packed between a stop and a start. */
async function copyDirectory(operator: Operator, node: ClusterNode): Promise<FolderCopy> {
  if (operator.random.chance(0.4)) return node.copyDisk()
  await operator.stop([node], { isCrash: false })
  const copy = node.copyDisk()
  await operator.start([node])
  return copy
}

/**
 * A cluster that was restored from two nodes keeps min.insync.replicas=1. The last replica to stop would then be the only one that is known
 * to have all records, and its old copy would leave the partition offline.
 */
async function requireTwoInSync(operator: Operator): Promise<void> {
  const name = 'min.insync.replicas'
  if (operator.nodes[0]!.node!.image.configs.get(brokerResource())?.get(name) !== '1') return
  const operations = [{ operation: 'set' as const, name, value: '2' }]
  await operator.withClient(kafka => kafka.admin().incrementalAlterConfigs([{ type: 'broker', name: '', operations }]))
}

/** The nodes stop in one order and start in another. */
async function replaceWhileAllAreDown(operator: Operator, node: ClusterNode, copy: FolderCopy): Promise<void> {
  const { place, random } = operator
  const pauseMs = random.pick([0, 200, 1500])
  for (const each of shuffled(operator)) {
    await operator.stop([each])
    await operator.pause(pauseMs * random.fraction())
  }
  putBack(node, copy)
  for (const each of shuffled(operator)) {
    each.start()
    await operator.pause(pauseMs)
  }
  await operator.untilServing(place.cluster.nodes)
}

function shuffled({ place, random }: Operator): ClusterNode[] {
  const { nodes } = place.cluster
  const left = [...nodes]
  return nodes.flatMap(() => left.splice(random.integer(left.length), 1))
}

function putBack({ host, directory }: ClusterNode, copy: FolderCopy): void {
  host.storage.tree.remove(directory)
  host.storage.putFolder(directory, copy)
}

async function replaceDirectory(operator: Operator, node: ClusterNode, copy: FolderCopy): Promise<void> {
  await operator.stop([node])
  putBack(node, copy)
  await operator.start([node])
}
