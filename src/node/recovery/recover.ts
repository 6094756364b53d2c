// `ottla quorum recover`: makes a stopped node the only voter of its cluster, after the majority of the voters is lost for good.
// Its metadata log becomes one snapshot (plan.ts) far beyond the old end, in a far higher epoch. The directory gets a mark with a new
// id (mark.ts), which shuts out all directories from before until they rejoin (rejoin.ts).
// The same steps let a node go on whose own metadata have lost their end (../directory/meta/salvage.ts).
//
// The mark is written first, as unfinished, and a node does not start on such a directory. So after a crash at any moment the directory is
// as before, recovered, or waits for the same command again.

import { archiveFlag } from '../../broker/maintenance/archive.ts'
import { type Env, EnvError, type Kv } from '../../env/env.ts'
import { applyRecord, emptyImage, type MetadataImage } from '../../metadata/image/image.ts'
import { rangeOf, readRecord, THIS_RELEASE } from '../../metadata/image/release.ts'
import { decodeSnapshot, encodeSnapshot } from '../../metadata/image/snapshot.ts'
import { greet } from '../../net/rpc/rpc-greeting.ts'
import { isLater, NOBODY, type Recovery } from '../../net/rpc/rpc-handshake.ts'
import { voterSetsOf } from '../../raft/core/voter-sets.ts'
import { type LoadedLog, QuorumStore } from '../../raft/store.ts'
import type { Voter } from '../../raft/types.ts'
import { encodeVoters, isControlEntry, readVoters } from '../../raft/voter-entry.ts'
import { formatAddress } from '../../util/address.ts'
import { uuidFromBytes } from '../../util/uuid.ts'
import { identityOperations, peekIdentity, refuseForeignDirectory, type StoredIdentity } from '../directory/identity.ts'
import { openMeta } from '../directory/meta/open-meta.ts'
import { lastSetAside, salvage } from '../directory/meta/salvage.ts'
import { type KnownNetwork, networkOperation, readNetwork } from '../membership/known-nodes.ts'
import { markOperation, type RecoveryMark, readMark } from './mark.ts'
import { type PartitionOutcome, planRecovery } from './plan.ts'
import { hadTiering, markLogsInDoubt } from './tiered-logs.ts'

/** More entries and elections than the lost voters can have had without this node. */
const OFFSET_STEP = 100_000_000
const EPOCH_STEP = 1_000_000
const ANSWER_TIMEOUT_MS = 3000

export interface RecoverOptions {
  readonly directory: string
  /** Ids of other brokers that still have their data, and will rejoin. Brokers without a vote that answer are kept too. */
  readonly keep: readonly number[]
  /** As in PlanOptions. */
  readonly startsEmpty: boolean
  /** False: nothing is changed. */
  readonly executes: boolean
}

export interface Recovered {
  readonly clusterId: string
  readonly nodeId: number
  /** The end of this node's metadata log before the recovery. Among several nodes, the highest epoch and then offset is the newest. */
  readonly metadata: { readonly epoch: number; readonly endOffset: number }
  /** The other voters, with the addresses at which they did not answer. */
  readonly lostVoters: readonly { readonly nodeId: number; readonly addresses: readonly string[] }[]
  readonly keptBrokers: readonly number[]
  readonly lostBrokers: readonly number[]
  readonly partitions: readonly PartitionOutcome[]
  readonly settings: Readonly<Record<string, string>>
  /** The value of controller.quorum.rejoin for the other directories; null if nothing was changed. */
  readonly recoveryId: string | null
  /** True if the metadata were damaged, and only those before the damage count. */
  readonly isSalvaged: boolean
}

/** Everything that the directory knows about its cluster. */
interface Survivor {
  readonly identity: StoredIdentity
  readonly mark: RecoveryMark | undefined
  readonly network: KnownNetwork
  readonly log: LoadedLog
  readonly voters: readonly Voter[]
  readonly image: MetadataImage
}

/** @throws EnvError ELOCKED while the node runs; EINVAL with the reason if the recovery is refused; ECORRUPT */
export async function recoverQuorum(env: Env, o: RecoverOptions): Promise<Recovered> {
  const isUsed = await refuseForeignDirectory(env.disk, o.directory)
  const setAside = await lastSetAside(env.disk, o.directory)
  if (!isUsed && setAside === undefined) throw refusal(`${o.directory} is not the data directory of a node.`)
  const whole = await recoverIn(env, { ...o, dataDirectory: o.directory, isSalvaged: false }).catch(error =>
    isDamage(error) ? 'damaged' : Promise.reject(error),
  )
  if (typeof whole === 'object') return whole
  const source = whole === 'damaged' ? 'meta' : setAside
  if (source === undefined) throw refusal(`${o.directory} belongs to no cluster.`)
  const work = async (directory: string): Promise<Recovered> => {
    const left = await recoverIn(env, { ...o, directory, dataDirectory: o.directory, isSalvaged: true })
    if (left === 'empty') throw new EnvError('ECORRUPT', 'the identity of the node is lost')
    return left
  }
  return salvage(env, { ...o, source }, work).catch(cause => {
    const advice = 'Restore the directory from a backup. The records are still in its logs/ folder.'
    throw isDamage(cause)
      ? new EnvError('ECORRUPT', `The metadata in ${o.directory} is too damaged to recover. ${advice}`, { cause })
      : cause
  })
}

const isDamage = (error: unknown): boolean => error instanceof EnvError && error.code === 'ECORRUPT'

/** In a salvage, `directory` is a folder in the node's `dataDirectory`. */
type Attempt = RecoverOptions & Pick<Recovered, 'isSalvaged'> & { readonly dataDirectory: string }

async function recoverIn(env: Env, o: Attempt): Promise<Recovered | 'empty'> {
  const { directory } = o
  const meta = await openMeta(env, { directory })
  try {
    const identity = await peekIdentity(meta, directory)
    if (identity === undefined) return 'empty'
    if (identity.clusterId === '') throw refusal(`${directory} belongs to no cluster.`)
    const { store, log } = await QuorumStore.open(env.disk, { directory, meta })
    try {
      const voters = voterSetsOf(log.batches).at(-1)?.voters ?? readVoters(log.snapshot?.chunks[0]) ?? identity.voters
      const survivor = { identity, log, voters, image: imageOf(log), mark: await readMark(meta), network: await readNetwork(meta) }
      return await recover(env, survivor, { ...o, meta, store })
    } finally {
      await store.close()
    }
  } finally {
    await meta.close()
  }
}

async function recover(env: Env, survivor: Survivor, o: Attempt & { meta: Kv; store: QuorumStore }): Promise<Recovered> {
  const { identity, image, voters } = survivor
  const { nodeId, clusterId } = identity
  checkSurvivor(survivor, o)
  const answering = await askOthers(env, survivor)
  const keptBrokers = [...new Set([...o.keep, ...answering])].filter(id => id !== nodeId).sort((a, b) => a - b)
  const remaining = [...(image.brokers.has(nodeId) ? [nodeId] : []), ...keptBrokers]
  if (remaining.length === 0)
    throw refusal(`Node ${nodeId} is not a broker. List the brokers that still have their data: --keep ${brokerIds(image).join(',')}`)
  const { image: after, partitions, settings } = planRecovery(image, { remaining, startsEmpty: o.startsEmpty, endsRetention: o.isSalvaged })
  return {
    clusterId,
    nodeId,
    metadata: { epoch: image.epoch, endOffset: image.offset },
    lostVoters: voters
      .filter(voter => voter.nodeId !== nodeId)
      .map(voter => ({ nodeId: voter.nodeId, addresses: addressesOf(survivor, voter.nodeId).map(formatAddress) })),
    keptBrokers,
    lostBrokers: brokerIds(image).filter(id => !remaining.includes(id)),
    partitions,
    settings,
    isSalvaged: o.isSalvaged,
    recoveryId: o.executes ? (await write(env, survivor, after, o)).id : null,
  }
}

/** Applies the whole log. Its last entries may have been committed without this node knowing it. */
function imageOf({ snapshot, batches, endOffset }: LoadedLog): MetadataImage {
  const chunks = snapshot?.chunks.filter(chunk => !isControlEntry(chunk)) ?? []
  const image = snapshot === undefined ? emptyImage() : decodeSnapshot({ ...snapshot, chunks })
  for (const { payloads } of batches)
    for (const payload of payloads) if (!isControlEntry(payload)) applyRecord(image, readRecord(THIS_RELEASE, payload))
  image.offset = endOffset
  image.epoch = batches.at(-1)?.epoch ?? image.epoch
  return image
}

function checkSurvivor({ identity, image, voters, mark }: Survivor, { directory, keep, isSalvaged }: Attempt): void {
  if (image.clusterId === '' && isSalvaged) throw new EnvError('ECORRUPT', 'the whole metadata log is lost')
  if (image.clusterId === '')
    throw refusal(`${directory} has no metadata: its node never followed a controller. Recover on a node that served before the loss.`)
  const isOnlyVoter = voters.every(({ directoryId }) => directoryId === identity.directoryId)
  if (isOnlyVoter && !isSalvaged && mark?.unfinished !== 'recover')
    throw refusal(`Node ${identity.nodeId} is the only voter of its cluster, so there is nothing to recover. Start it.`)
  const unknown = keep.find(id => !image.brokers.has(id))
  if (unknown !== undefined) throw refusal(`--keep: there is no broker ${unknown}. The brokers are ${brokerIds(image).join(', ')}.`)
}

/**
 * @returns the brokers without a vote that answer with their registered directory
 * @throws EnvError EINVAL if another voter may still run, or if the cluster was recovered on another node
 */
async function askOthers(env: Env, survivor: Survivor): Promise<number[]> {
  const { identity, image, voters, mark } = survivor
  const self = { ...NOBODY, ...identity, formats: { level: 0, ...rangeOf(THIS_RELEASE) } }
  const ids = new Set([...voters.map(({ nodeId }) => nodeId), ...image.brokers.keys()].filter(id => id !== identity.nodeId))
  const questions = [...ids].flatMap(id => addressesOf(survivor, id).map(address => ({ id, address })))
  const answers = await Promise.all(questions.map(({ address }) => greet(env, { ...address, self, timeoutMs: ANSWER_TIMEOUT_MS })))
  const brokers: number[] = []
  for (const [i, { id, address }] of questions.entries()) {
    const [answer, where] = [answers[i]!, formatAddress(address)]
    if (answer === 'silent' && voters.some(({ nodeId }) => nodeId === id))
      throw refusal(
        `Voter ${id} may still be running: ${where} accepts connections, but does not respond. Resume that process, or kill it.`,
      )
    if (typeof answer === 'string' || answer.clusterId !== identity.clusterId) continue
    const { nodeId, directoryId, recovery } = answer
    if (isLater(recovery, undefined) && recovery!.id !== mark?.recovery.id && !isLater(mark?.recovery, recovery))
      throw refusal(
        `The cluster has already been recovered: node ${nodeId} responds at ${where}. ` +
          `To add this node to it, start it with -X controller.quorum.rejoin=${recovery!.id}`,
      )
    if (voters.some(voter => voter.directoryId === directoryId))
      throw refusal(
        `Voter ${nodeId} responds at ${where}. If a majority of the voters (${voters.map(voter => voter.nodeId).join(', ')}) have ` +
          'their data, start them, and nothing is lost. Otherwise stop them all, and recover on the one with the newest metadata.',
      )
    if (image.brokers.get(nodeId)?.directoryId === directoryId) brokers.push(nodeId)
  }
  return brokers
}

function addressesOf({ network, image, voters }: Survivor, id: number): { host: string; port: number }[] {
  const known = [
    network.addresses.find(({ nodeId }) => nodeId === id),
    image.brokers.get(id)?.internalListener,
    voters.find(({ nodeId }) => nodeId === id)?.address,
  ].flatMap(address => (address == null || address.port === 0 ? [] : [{ host: address.host, port: address.port }]))
  return [...new Map(known.map(address => [formatAddress(address), address])).values()]
}

async function write(
  env: Env,
  { identity, log, network }: Survivor,
  image: MetadataImage,
  { meta, store, dataDirectory, isSalvaged, startsEmpty }: Attempt & { readonly meta: Kv; readonly store: QuorumStore },
): Promise<Recovery> {
  const { nodeId, directoryId } = identity
  const voters = [{ nodeId, directoryId }]
  // A round number, so that two nodes that were recovered from the same cluster get the same one: neither recovery is the later one.
  const endOffset = (Math.floor(log.endOffset / OFFSET_STEP) + 2) * OFFSET_STEP
  const epoch = log.vote.epoch + EPOCH_STEP
  const recovery = { id: uuidFromBytes(env.random.bytes(16)), offset: endOffset }
  if (isSalvaged || hadTiering(image)) await markLogsInDoubt(env.disk, dataDirectory, { isSalvaged, startsEmpty })
  if (isSalvaged) await meta.batch([archiveFlag('isSetBack')], { sync: false })
  await meta.batch([markOperation({ recovery, unfinished: 'recover' })], { sync: true })
  await store.write({ vote: { epoch, votedFor: -1 }, endOffset: log.endOffset })
  await store.installSnapshot({ endOffset, epoch, chunks: [encodeVoters(voters), ...encodeSnapshot(image)], removed: [] })
  const own = networkOperation({ ...network, addresses: network.addresses.filter(address => address.nodeId === nodeId) })
  await meta.batch([...identityOperations({ ...identity, voters }), own, markOperation({ recovery, unfinished: null })], { sync: true })
  return recovery
}

function brokerIds({ brokers }: MetadataImage): number[] {
  return [...brokers.keys()].sort((a, b) => a - b)
}

function refusal(reason: string): EnvError {
  return new EnvError('EINVAL', reason)
}
