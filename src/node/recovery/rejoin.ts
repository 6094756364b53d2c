// A data directory from before a recovery joins the recovered cluster (controller.quorum.rejoin). It gives up its vote and metadata log,
// which may have entries that the cluster never had, and keeps its records. The broker then treats them as always: logs of partitions that
// it no longer has are set aside, and the others follow their leader, or lead if they are the only copy.
import { type Env, EnvError, type Kv } from '../../env/env.ts'
import type { Recovery } from '../../net/rpc/rpc-handshake.ts'
import { QuorumStore } from '../../raft/store.ts'
import { encodeVoters } from '../../raft/voter-entry.ts'
import { type Identity, identityOperations, type Voter } from '../directory/identity.ts'
import { markOperation, readMark } from './mark.ts'

export interface RecoveryState {
  /** The recovery that the node names to other nodes. While it rejoins, only the id is known. */
  readonly recovery: Recovery | undefined
  readonly mustRejoin: boolean
}

/**
 * @param o.wanted  the value of controller.quorum.rejoin
 * @throws EnvError EEXIST if a recovery of this directory was interrupted
 */
export async function recoveryAtStart(o: {
  readonly directory: string
  readonly meta: Kv
  readonly identity: Identity
  readonly wanted: string | null
}): Promise<RecoveryState> {
  const mark = await readMark(o.meta)
  if (mark?.unfinished === 'recover')
    throw new EnvError('EEXIST', `The recovery of ${o.directory} was interrupted. Run the same command again: ottla quorum recover`)
  const isWanted = o.wanted !== null && o.identity.clusterId !== '' && o.wanted !== mark?.recovery.id
  if (isWanted) return { recovery: { id: o.wanted, offset: 0 }, mustRejoin: true }
  return { recovery: mark?.recovery, mustRejoin: mark?.unfinished === 'rejoin' }
}

/**
 * Settles when the directory is an observer of these voters, without metadata. After a crash, the next start does it again.
 * @throws EnvError EEXIST if its metadata log goes on beyond the recovery
 */
export async function rejoin(
  env: Env,
  { directory, meta }: { readonly directory: string; readonly meta: Kv },
  identity: Identity,
  { recovery, voters }: { readonly recovery: Recovery; readonly voters: readonly Voter[] },
): Promise<Identity> {
  const { store, log } = await QuorumStore.open(env.disk, { directory, meta })
  try {
    // The log never goes back. The controller sends its snapshot to a node whose log ends before the recovery.
    const endOffset = log.endOffset + 1
    if (endOffset >= recovery.offset)
      throw new EnvError(
        'EEXIST',
        `${directory} has been through a recovery of its own, so it cannot rejoin. Start this node with an empty data directory.`,
      )
    await meta.batch([markOperation({ recovery, unfinished: 'rejoin' })], { sync: true })
    const epoch = log.batches.at(-1)?.epoch ?? log.snapshot?.epoch ?? 0
    await store.installSnapshot({ endOffset, epoch, chunks: [encodeVoters(voters)], removed: [] })
  } finally {
    await store.close()
  }
  const member = { ...identity, voters }
  await meta.batch([...identityOperations(member), markOperation({ recovery, unfinished: null })], { sync: true })
  env.logger.log('warn', 'rejoined the recovered cluster', {
    directory,
    effect:
      'this node cannot vote until you run `ottla quorum add`; replicas that are no longer assigned to it are moved to logs/set-aside',
  })
  return member
}

/** The error with which a node from before a recovery stops. */
export function shutOut(nodeId: number, by: { readonly nodeId: number; readonly recovery: Recovery }): EnvError {
  return new EnvError(
    'EEXIST',
    `Node ${nodeId} cannot join its cluster: ` +
      `node ${by.nodeId} is in a cluster that was recovered (ottla quorum recover) without this data directory. ` +
      `Start this node with an empty data directory, or with -X controller.quorum.rejoin=${by.recovery.id} to keep its records.`,
  )
}
