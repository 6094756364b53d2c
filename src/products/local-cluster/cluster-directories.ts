// For programs that start a whole cluster at once: data directories that already know each other.

import type { Env } from '../../env/env.ts'
import { realEnv } from '../../env/real/env.ts'
import { realLogger } from '../../env/real/logger.ts'
import { type PlannedNode, prepareCluster as prepareDirectories } from '../../node/prepare.ts'
import { type Uuid, uuidFromBytes } from '../../util/uuid.ts'

/**
 * Writes the identity of each node of a new cluster into its empty data directory, before any node starts.
 * @param nodes  id, address and data directory of each node
 * @param o.clusterId  id of the new cluster, see `newClusterId`
 * @param o.secret  shared secret by which the nodes authenticate each other (`cluster.secret`)
 * @returns the cluster id
 * @throws EnvError EEXIST if a directory already belongs to a node, or holds files that are not Ottla's
 */
export function prepareCluster(nodes: readonly PlannedNode[], o: { readonly clusterId: Uuid; readonly secret: string }): Promise<Uuid> {
  return prepareDirectories(doors(), nodes, o)
}

/** Returns a random id for a new cluster. */
export function newClusterId(): Uuid {
  return uuidFromBytes(doors().random.bytes(16))
}

function doors(): Env {
  return realEnv({ logger: realLogger({ level: 'warn' }) })
}
