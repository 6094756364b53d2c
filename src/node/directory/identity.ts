// The identity of a data directory: format version, cluster id, node id and directory id (docs/internals/ARCHITECTURE.md, rule 4), in
// `meta` under "node/". A directory of another program, node or cluster is refused with advice. It is never taken over or formatted again.
// A node without a cluster already has a directory id, and keeps it. It joins a cluster only when the list of voters is on its disk.
// The mark of a clean shutdown contains the broker epoch of the process that wrote it. The next process deletes it first, and syncs that.

import { type DirectoryEntry, type Disk, type Env, EnvError, type Kv, type KvOperation } from '../../env/env.ts'
import { isMissing } from '../../env/files.ts'
import { assert } from '../../util/assert.ts'
import { PackError, pack, type Unpacked, unpack } from '../../util/pack.ts'
import { isUuid, type Uuid, uuidFromBytes } from '../../util/uuid.ts'
import { COPY_FILE } from './meta/copy-file.ts'
import { META_PROPERTIES } from './meta-properties.ts'

/** A node that votes in the metadata log. The same node id with another directory is another voter (docs/internals/ARCHITECTURE.md, rule 4). */
export interface Voter {
  readonly nodeId: number
  readonly directoryId: Uuid
}

/** The facts that a node keeps for good when it has formed or joined a cluster. */
export interface Membership {
  readonly clusterId: Uuid
  /** The first voters that the node knew. It may not be one of them. */
  readonly voters: readonly Voter[]
}

export interface Identity {
  /** '' until the cluster is formed or joined. */
  readonly clusterId: Uuid | ''
  /** In ascending order of their ids; empty until the cluster is formed or joined. */
  readonly voters: readonly Voter[]
  readonly nodeId: number
  /** Id of this copy of the data. A replaced disk has another one under the same node id. */
  readonly directoryId: Uuid
  /** Broker epoch of the previous process if it shut down cleanly; else, and in a new directory, -1. */
  readonly previousBrokerEpoch: number
  readonly clean: boolean
  /** True if the directory was empty and has just received these ids. */
  readonly formatted: boolean
}

export type StoredIdentity = Pick<Identity, 'clusterId' | 'voters' | 'nodeId' | 'directoryId'>

/** Raised when earlier versions cannot read the directory. 2: the node belongs to a cluster of several nodes, or to none yet. */
const FORMAT_VERSION = 2
const ALONE_FORMAT = 1

const IDENTITY_KEY = Buffer.from('node/identity')
export const CLEAN_KEY: Buffer = Buffer.from('node/clean')
const VOTERS_KEY = Buffer.from('node/voters')
const IDENTITY = 1
const CLEAN = 2
const VOTERS = 3
const VERSION = 1

/** The names at the top of a data directory. */
const OURS: Readonly<Record<string, DirectoryEntry['kind']>> = {
  meta: 'directory',
  index: 'directory',
  logs: 'directory',
  tls: 'directory',
  vote: 'file',
  [COPY_FILE]: 'file',
  reserve: 'file',
}
/** Names that may stand beside them: the folder of a mount point, hidden files. */
const NEUTRAL = /^(lost\+found|(index|meta)\.damaged-\d+|\..*)$/
/** The folder in which `ottla restore` builds a data directory. */
export const UNFINISHED_RESTORE = 'unfinished-restore'

/**
 * Call it before anything is created in the directory.
 * @returns true if a node has used the directory
 * @throws EnvError EEXIST if it contains files of other programs, or is not a directory; EACCES if it cannot be read
 */
export async function refuseForeignDirectory(disk: Disk, directory: string): Promise<boolean> {
  const entries = await entriesOf(disk, directory)
  for (const { name, kind } of entries) {
    const expected = OURS[name]
    if (expected === undefined || kind === expected) continue
    const [found, wanted] = kind === 'file' ? ['a file', 'a folder'] : ['a folder', 'a file']
    throw new EnvError(
      'EEXIST',
      `${directory}/${name} is ${found}, but should be ${wanted}. Restore the directory from a backup, or use another data directory.`,
    )
  }
  const names = entries.map(({ name }) => name)
  if (names.includes('meta')) return true
  if (names.includes(UNFINISHED_RESTORE))
    throw new EnvError('EEXIST', `${directory} holds a restore that has not finished. Wait for it, or run \`ottla restore\` again.`)
  // Kafka's directories have this file too, but none of our other names. If only `meta` is missing, `openIdentity` reports it.
  const isOurs = names.some(name => Object.hasOwn(OURS, name))
  const foreign = names.filter(name => !Object.hasOwn(OURS, name) && !NEUTRAL.test(name) && !(isOurs && name === META_PROPERTIES))
  if (foreign.length === 0) return false
  const kafka = foreign.includes(META_PROPERTIES) ? ' It looks like an Apache Kafka data directory, which Ottla cannot use.' : ''
  throw new EnvError(
    'EEXIST',
    `${directory} holds files that are not Ottla's (${foreign.slice(0, 5).join(', ')}).${kafka} Use an empty directory.`,
  )
}

/** Empty if the directory does not exist. */
export async function entriesOf(disk: Disk, directory: string): Promise<readonly DirectoryEntry[]> {
  try {
    return await disk.list(directory)
  } catch (error) {
    if (!(error instanceof EnvError)) throw error
    switch (error.code) {
      case 'ENOENT':
        return []
      case 'ENOTDIR':
        throw new EnvError('EEXIST', `${directory} is a file, not a directory. Specify a directory for the data.`, { cause: error })
      case 'EACCES':
      case 'EPERM':
        throw new EnvError(
          'EACCES',
          `${directory} cannot be read by this user (${error.code}). ` +
            'Make this user the owner of the directory and its contents, or use another directory.',
          { cause: error },
        )
      default:
        throw error
    }
  }
}

export interface IdentityOptions {
  readonly directory: string
  readonly meta: Kv
  readonly nodeId: number
  /** The cluster that this node must belong to. Undefined: any, and a random id for a new directory. */
  readonly clusterId?: Uuid | undefined
  /** True: an empty directory becomes a cluster of its own. False: it belongs to no cluster until `becomeMember`. */
  readonly alone: boolean
}

/**
 * Reads the identity, or gives one to an empty directory.
 * @throws EnvError EEXIST if the directory belongs to another node or cluster, or has a newer format; ECORRUPT if its identity is lost
 */
export async function openIdentity(env: Env, o: IdentityOptions): Promise<Identity> {
  const stored = await o.meta.get(IDENTITY_KEY)
  if (stored === undefined) return format(env, o)
  const { clusterId, nodeId, directoryId } = readIdentity(stored, o.directory)
  if (nodeId !== o.nodeId) {
    throw new EnvError(
      'EEXIST',
      `${o.directory} belongs to node ${nodeId}, but this is node ${o.nodeId}. Set node.id=${nodeId}, or use another data directory.`,
    )
  }
  if (o.clusterId !== undefined && clusterId !== '' && o.clusterId !== clusterId) {
    throw new EnvError(
      'EEXIST',
      `${o.directory} belongs to cluster ${clusterId}, but this node was started for cluster ${o.clusterId}. Use another data directory.`,
    )
  }
  const previousBrokerEpoch = await takeCleanMark(o.meta)
  const identity: Identity = {
    clusterId,
    voters: await readVoters(o.meta, { clusterId, nodeId, directoryId }),
    nodeId,
    directoryId,
    previousBrokerEpoch,
    clean: previousBrokerEpoch !== -1,
    formatted: false,
  }
  if (clusterId !== '' || !o.alone) return identity
  // It once waited for other nodes, and is now started as a cluster of its own.
  const own = { clusterId: o.clusterId ?? uuidFromBytes(env.random.bytes(16)), voters: [{ nodeId, directoryId }] }
  return becomeMember(env, o, identity, own)
}

/** Reads the identity and changes nothing. Undefined if the directory has none. */
export async function peekIdentity(meta: Kv, directory: string): Promise<StoredIdentity | undefined> {
  const stored = await meta.get(IDENTITY_KEY)
  if (stored === undefined) return undefined
  const ids = readIdentity(stored, directory)
  return { ...ids, voters: await readVoters(meta, ids) }
}

/**
 * Makes the directory a member of this cluster, for good. Settles when that is on disk.
 * @param more  written in the same batch
 * @returns the new identity
 */
export async function becomeMember(
  env: Env,
  o: { readonly directory: string; readonly meta: Kv },
  identity: Identity,
  { clusterId, voters }: Membership,
  more: readonly KvOperation[] = [],
): Promise<Identity> {
  assert(identity.clusterId === '', `${o.directory} belongs to cluster ${identity.clusterId}, and cannot join ${clusterId}`)
  const member = { ...identity, clusterId, voters: inOrder(voters) }
  await o.meta.batch([...more, ...identityOperations(member)], { sync: true })
  const voterIds = member.voters.map(({ nodeId }) => nodeId)
  env.logger.log('info', 'became member of a cluster', { directory: o.directory, clusterId, nodeId: identity.nodeId, voters: voterIds })
  return member
}

/**
 * Gives an empty directory its place in a cluster that is about to be started.
 * @param more  written in the same batch
 * @throws EnvError EEXIST if the directory has an identity already
 */
export async function writeIdentity(
  o: { readonly directory: string; readonly meta: Kv },
  identity: Membership & { readonly nodeId: number; readonly directoryId: Uuid },
  more: readonly KvOperation[],
): Promise<void> {
  if ((await o.meta.get(IDENTITY_KEY)) !== undefined) throw new EnvError('EEXIST', `${o.directory} already belongs to a node`)
  await o.meta.batch([...more, ...identityOperations({ ...identity, voters: inOrder(identity.voters) })], { sync: true })
}

/** True if this copy of the data votes. The node id alone is not enough. */
export function isVoter({ nodeId, directoryId, voters }: Pick<Identity, 'nodeId' | 'directoryId' | 'voters'>): boolean {
  return voters.some(voter => voter.nodeId === nodeId && voter.directoryId === directoryId)
}

/** The last write of a node, after it has flushed and closed everything else. Settles when it is on disk. */
export function markClean(meta: Kv, brokerEpoch: number): Promise<void> {
  return meta.batch([{ type: 'put', key: CLEAN_KEY, value: pack(CLEAN, VERSION, [brokerEpoch]) }], { sync: true })
}

/**
 * The mark with the number of the last write to `meta` (meta/copied-meta.ts).
 * @param brokerEpoch  -1: there was no clean shutdown
 */
export function encodeCleanMark(brokerEpoch: number, number: number): Buffer {
  return pack(CLEAN, VERSION, [brokerEpoch, number])
}

/** `brokerEpoch` is -1 without a clean shutdown. `number` is undefined if the mark is missing, or an older release wrote it. */
export function decodeCleanMark(bytes: Uint8Array | undefined): { readonly brokerEpoch: number; readonly number: number | undefined } {
  const mark = bytes === undefined ? undefined : unpack(bytes, 'clean shutdown mark')
  const [brokerEpoch, number] = mark?.type === CLEAN && mark.version === VERSION ? mark.fields : []
  return {
    brokerEpoch: Number.isSafeInteger(brokerEpoch) ? (brokerEpoch as number) : -1,
    number: typeof number === 'number' ? number : undefined,
  }
}

async function format(env: Env, o: IdentityOptions): Promise<Identity> {
  await refuseLostIdentity(env.disk, o.directory)
  const { nodeId } = o
  const clusterId = o.alone ? (o.clusterId ?? uuidFromBytes(env.random.bytes(16))) : ''
  const directoryId = uuidFromBytes(env.random.bytes(16))
  const voters = o.alone ? [{ nodeId, directoryId }] : []
  await o.meta.batch(identityOperations({ clusterId, voters, nodeId, directoryId }), { sync: true })
  env.logger.log('info', 'formatted data directory', { directory: o.directory, clusterId, nodeId, directoryId })
  return { clusterId, voters, nodeId, directoryId, previousBrokerEpoch: -1, clean: false, formatted: true }
}

/** The writes that store this identity in `meta`. */
export function identityOperations(identity: StoredIdentity): KvOperation[] {
  const { clusterId, voters, nodeId, directoryId } = identity
  const alone = voters.length === 1 && isVoter(identity)
  const own = pack(IDENTITY, VERSION, [alone ? ALONE_FORMAT : FORMAT_VERSION, clusterId, nodeId, directoryId])
  const put: KvOperation = { type: 'put', key: IDENTITY_KEY, value: own }
  if (clusterId === '') return [put]
  const all = pack(VOTERS, VERSION, [voters.map(voter => [voter.nodeId, voter.directoryId])])
  return [{ type: 'put', key: VOTERS_KEY, value: all }, put]
}

/** A directory of an older release has no list. Its node was a cluster of its own. */
async function readVoters(meta: Kv, { clusterId, nodeId, directoryId }: Pick<Identity, 'clusterId' | 'nodeId' | 'directoryId'>) {
  const bytes = await meta.get(VOTERS_KEY)
  if (bytes === undefined) return clusterId === '' ? [] : [{ nodeId, directoryId }]
  const { type, version, fields } = unpack(bytes, 'voters')
  const voters = readVoterList(fields[0])
  if (type !== VOTERS || version !== VERSION || voters === undefined)
    throw new PackError('the list of voters in the data directory is damaged')
  return voters
}

/** Reads `[[nodeId, directoryId] …]`; undefined if `list` has another form. */
export function readVoterList(list: Unpacked | undefined): Voter[] | undefined {
  if (!Array.isArray(list)) return undefined
  const voters: Voter[] = []
  for (const entry of list as readonly Unpacked[]) {
    const [nodeId, directoryId] = Array.isArray(entry) ? (entry as readonly Unpacked[]) : []
    if (!Number.isSafeInteger(nodeId) || typeof directoryId !== 'string' || !isUuid(directoryId)) return undefined
    voters.push({ nodeId: nodeId as number, directoryId })
  }
  return voters
}

function inOrder(voters: readonly Voter[]): readonly Voter[] {
  return [...voters].sort((a, b) => a.nodeId - b.nodeId)
}

/** The vote and the logs are written after the identity. If they exist and the identity does not, `meta` has lost data. */
export async function refuseLostIdentity(disk: Disk, directory: string, firstAdvice = ''): Promise<void> {
  for (const path of [directory, `${directory}/logs`]) {
    let names: string[] = []
    try {
      names = (await disk.list(path)).map(entry => entry.name)
    } catch (error) {
      if (!isMissing(error)) throw error
    }
    const left = path === directory ? names.filter(name => name === 'vote') : names
    if (left.length === 0) continue
    throw new EnvError(
      'ECORRUPT',
      `${directory} holds data (${path}/${left[0]}) but no node identity: its database 'meta' is missing or was damaged. ` +
        firstAdvice +
        'For a single node, restore the directory from a backup. In a cluster, start with an empty directory and add the node as a voter again (ottla quorum remove, then add). ' +
        'Data that only this node had is then lost.',
    )
  }
}

function readIdentity(bytes: Buffer, directory: string): { clusterId: Uuid | ''; nodeId: number; directoryId: Uuid } {
  const { type, version, fields } = unpack(bytes, 'node identity')
  const [format, clusterId, nodeId, directoryId] = fields
  if (type !== IDENTITY || version > VERSION || (typeof format === 'number' && format > FORMAT_VERSION)) {
    throw new EnvError(
      'EEXIST',
      `${directory} was written by a newer Ottla (format ${format}; this release supports ${FORMAT_VERSION}). Start that version.`,
    )
  }
  if (typeof clusterId !== 'string' || typeof directoryId !== 'string' || !Number.isSafeInteger(nodeId) || !isUuid(directoryId))
    throw new PackError(`${directory}: the identity of the node is damaged`)
  return { clusterId, nodeId: nodeId as number, directoryId }
}

/** Deletes the mark. @returns the broker epoch of the clean shutdown, or -1 */
async function takeCleanMark(meta: Kv): Promise<number> {
  const bytes = await meta.get(CLEAN_KEY)
  if (bytes !== undefined) await meta.batch([{ type: 'delete', key: CLEAN_KEY }], { sync: true })
  return decodeCleanMark(bytes).brokerEpoch
}
