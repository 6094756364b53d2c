// Restores into the directory that `ottla start --data DIR [-n N]` takes. Everything is written into the folder `unfinished-restore` in it,
// and moved up at the end. The name by which a start knows its data comes last: `meta` for one node, cluster.json for several. Until then
// every start refuses the directory. Nothing but that folder is ever deleted.
import { type Disk, type Env, EnvError, type Kv } from '../../env/env.ts'
import { flushFile, writeFile } from '../../env/files.ts'
import { UNFINISHED_RESTORE } from '../../node/directory/identity.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type ClusterShape, refuseUsedDirectory, restoreNodes, topicsOfCluster } from './nodes.ts'
import type { RestorePlan } from './plan.ts'
import { type ProgressOptions, sizeOfTopic } from './progress.ts'

const CLUSTER_FILE = 'cluster.json'

export interface DirectoryOptions extends ClusterShape, ProgressOptions {
  readonly directory: string
}

/**
 * @returns the id of the new cluster
 * @throws EnvError EEXIST if the directory is not empty; ELOCKED if another restore writes to it; ENOSPC; the errors of the archive
 */
export async function restoreDirectory(env: Env, plan: RestorePlan, options: DirectoryOptions): Promise<Uuid> {
  const { disk } = env
  const { directory } = options
  const folder = `${directory}/${UNFINISHED_RESTORE}`
  const work = `${folder}/data`
  await refuseUsedDirectory(disk, directory)
  const lock = await lockFolder(env, directory)
  let clusterId: Uuid
  try {
    // Another restore may have ended since the first check.
    await refuseUsedDirectory(disk, directory)
    await disk.remove(work)
    await refuseSmallDisk(env, plan, options)
    clusterId = await writeCluster(env, plan, { ...options, directory: work })
    await moveUp(disk, { from: work, to: directory, last: options.nodeCount === 1 ? 'meta' : CLUSTER_FILE })
  } catch (error) {
    // The folder stays, so that nobody takes the empty directory for the restored one and starts a new cluster there.
    await disk.remove(work).catch(() => undefined)
    throw error
  } finally {
    await lock.close()
  }
  await disk.remove(folder)
  await disk.syncDirectory(directory)
  return clusterId
}

/** Creates the folder durably. A database is the one lock that ends with its process on every system. */
function lockFolder({ kv }: Env, directory: string): Promise<Kv> {
  return kv.open(`${directory}/${UNFINISHED_RESTORE}/lock`).catch((cause: EnvError) => {
    throw cause.code === 'ELOCKED' ? new EnvError('ELOCKED', `Another restore writes to ${directory}.`, { cause }) : cause
  })
}

async function refuseSmallDisk({ disk, clock }: Env, plan: RestorePlan, options: DirectoryOptions): Promise<void> {
  const topics = topicsOfCluster(plan, options, clock.wallTime())
  const neededBytes = topics.reduce((sum, topic) => sum + sizeOfTopic(topic) * topic.replicationFactor, 0)
  const { freeBytes } = await disk.space(options.directory)
  if (neededBytes <= freeBytes) return
  const [needed, free] = [Math.ceil(neededBytes / 1e6), Math.floor(freeBytes / 1e6)]
  throw new EnvError(
    'ENOSPC',
    `The restore needs ${needed} MB, and the disk of ${options.directory} has ${free} MB free. Choose another disk, or fewer topics or replicas.`,
  )
}

async function writeCluster(env: Env, plan: RestorePlan, options: DirectoryOptions): Promise<Uuid> {
  const { directory, nodeCount } = options
  if (nodeCount === 1) return restoreNodes(env, plan, { ...options, nodes: [{ env, nodeId: 1, directory }] })
  const ids = Array.from({ length: nodeCount }, (_, i) => i + 1)
  const nodes = ids.map(nodeId => ({ env, nodeId, directory: `${directory}/node-${nodeId}` }))
  const clusterId = await restoreNodes(env, plan, { ...options, nodes })
  // The form of src/products/local-cluster/cluster-file.ts. The first start chooses the ports and the secret.
  const cluster = { format: 1, clusterId, formed: true, nodes: ids.map(id => ({ id, port: 0, internalPort: 0, state: 'stopped' })) }
  const file = await env.disk.open(`${directory}/${CLUSTER_FILE}`, 'create')
  try {
    await writeFile(file, Buffer.from(`${JSON.stringify(cluster, null, 2)}\n`))
    await flushFile(file)
  } finally {
    await file.close()
  }
  return clusterId
}

async function moveUp(
  disk: Disk,
  { from, to, last }: { readonly from: string; readonly to: string; readonly last: string },
): Promise<void> {
  const others = (await disk.list(from)).map(({ name }) => name).filter(name => name !== last)
  for (const names of [others, [last]]) {
    for (const name of names) await disk.rename(`${from}/${name}`, `${to}/${name}`)
    await disk.syncDirectory(from)
    await disk.syncDirectory(to)
  }
}
