// The handshake on the internal listener. Both sides send their identity and prove that they know the cluster secret:
//   dialler → HELLO · listener → HELLO · dialler → PROOF · listener → PROOF, ACCEPTED
// Either side can send REFUSAL instead, with a reason that people can read.
// A proof lets its receiver test guesses of the secret without asking again. So the dialler proves itself first, and a listener tells
// nothing without the secret. With a release below level 3 on one side, the listener proves itself first, in the same frame order as then:
//   dialler → HELLO · listener → HELLO, PROOF · dialler → PROOF · listener → ACCEPTED
// A listener whose cluster is at level 3 refuses such diallers, because no node of the cluster can be one.
// A proof is an HMAC-SHA256 over the sender's role and both hellos. Each hello has 32 random bytes,
// so a proof is valid only in this handshake. The secret itself is never sent. Pure.
// Every release must be able to read a hello. So new fields are only added at its end, and older releases ignore them.
import { ProtocolError } from '../../protocol/errors.ts'
import { equalInConstantTime, hmacSha256 } from '../../util/hmac.ts'
import { type Packable, PackError, pack, type Unpacked, unpack } from '../../util/pack.ts'
import type { Formats, RpcIdentity } from './rpc.ts'

const HELLO = 1
const VERSION = 1
const NONCE_BYTES = 32
const MAX_ID_LENGTH = 64
/** Formats of releases whose hello does not contain them. */
const FIRST_FORMATS: Formats = { level: 0, min: 1, max: 1 }

/** Level of ottla.version from which the dialler proves itself first. */
const DIALLER_FIRST_LEVEL = 3

/** Identity of a node that has not sent its hello yet. */
export const NOBODY: RpcIdentity = { clusterId: '', nodeId: -1, directoryId: '', incarnationId: '', formats: FIRST_FORMATS }

/** The last time that a cluster went on without the majority of its voters (src/node/recovery/recover.ts). */
export interface Recovery {
  readonly id: string
  /** The offset at which its metadata log begins. A later recovery has a higher one. 0: the node only seeks this recovery. */
  readonly offset: number
}

export type Role = 'dialler' | 'listener'

/** The bytes of both hellos, exactly as they were sent. */
export interface Hellos {
  readonly dialler: Uint8Array
  readonly listener: Uint8Array
}

/**
 * @param nonce  32 random bytes
 * @param o.acceptsTls  the sender is a listener that also accepts encrypted connections
 */
export function encodeHello(identity: RpcIdentity, nonce: Uint8Array, o: { readonly acceptsTls: boolean }): Buffer {
  const { clusterId, nodeId, directoryId, incarnationId, formats, release, recovery, isBroker } = identity
  const levels = [formats.level, formats.min, formats.max]
  const role = isBroker === undefined ? [] : [isBroker]
  const later = (release ?? recovery ?? isBroker) === undefined ? [] : [release ?? null, packRecovery(recovery), ...role]
  return pack(HELLO, VERSION, [clusterId, nodeId, directoryId, incarnationId, nonce, levels, o.acceptsTls, ...later])
}

/** @param hello  a hello that `decodeHello` accepts */
export function acceptsTls(hello: Uint8Array): boolean {
  return unpackHello(hello).fields[6] === true
}

export function newNonce(random: { bytes(length: number): Buffer }): Buffer {
  return random.bytes(NONCE_BYTES)
}

/** @throws ProtocolError */
export function decodeHello(bytes: Uint8Array): RpcIdentity {
  const { type, version, fields } = unpackHello(bytes)
  if (type !== HELLO) throw new ProtocolError('not a hello of an Ottla node')
  if (version !== VERSION)
    throw new ProtocolError(
      `it uses version ${version} of the internal protocol, but this node uses version ${VERSION}: run the same release on all nodes`,
    )
  const [clusterId, nodeId, directoryId, incarnationId, nonce, levels, , release, , isBroker] = fields
  const recovery = readRecovery(fields[8])
  const formats = readFormats(levels)
  const texts = [clusterId, directoryId, incarnationId]
  const isWhole =
    texts.every(text => typeof text === 'string' && text.length <= MAX_ID_LENGTH) &&
    Number.isSafeInteger(nodeId) &&
    (nodeId as number) >= 0 &&
    Buffer.isBuffer(nonce) &&
    nonce.length === NONCE_BYTES
  if (!isWhole || formats === undefined) throw new ProtocolError('the handshake has unexpected fields')
  return {
    clusterId: clusterId as string,
    nodeId: nodeId as number,
    directoryId: directoryId as string,
    incarnationId: incarnationId as string,
    formats,
    ...(typeof release === 'string' && release.length <= MAX_ID_LENGTH ? { release } : {}),
    ...(recovery === undefined ? {} : { recovery }),
    ...(typeof isBroker === 'boolean' ? { isBroker } : {}),
  }
}

export function packRecovery(recovery: Recovery | undefined): Packable {
  return recovery === undefined ? null : [recovery.id, recovery.offset]
}

/** Undefined if there is none, or if `packRecovery` did not make the value. */
export function readRecovery(value: Unpacked | undefined): Recovery | undefined {
  const [id, offset] = Array.isArray(value) ? value : []
  return typeof id === 'string' && id.length <= MAX_ID_LENGTH && Number.isSafeInteger(offset) ? { id, offset } : undefined
}

/** True if `a` came after `b`. Undefined stands for the time before all recoveries. */
export function isLater(a: Recovery | undefined, b: Recovery | undefined): boolean {
  return (a?.offset ?? 0) > (b?.offset ?? 0)
}

type Side = Pick<RpcIdentity, 'clusterId' | 'nodeId' | 'recovery'>

/**
 * The reason why two nodes of one cluster must not talk to each other; undefined if they may. It is checked after both proofs, because a
 * node stops when it learns of a later recovery. The message must be correct on both sides.
 */
export function recoveryMismatch(ours: Side, theirs: Side): string | undefined {
  if (ours.clusterId === '' || theirs.clusterId === '' || ours.recovery?.id === theirs.recovery?.id) return undefined
  const [later, earlier] = isLater(theirs.recovery, ours.recovery) ? [theirs, ours] : [ours, theirs]
  return (
    `the cluster of node ${later.nodeId} was recovered (ottla quorum recover) without the data directory of node ${earlier.nodeId}: ` +
    `start node ${earlier.nodeId} with an empty data directory`
  )
}

function readFormats(levels: Unpacked | undefined): Formats | undefined {
  if (levels === undefined) return FIRST_FORMATS
  if (!Array.isArray(levels) || levels.length < 3 || !levels.every(level => Number.isSafeInteger(level) && level >= 0)) return undefined
  const [level, min, max] = levels as readonly number[]
  return { level: level!, min: min!, max: max! }
}

export function proofOf(secret: Uint8Array, prover: Role, hellos: Hellos): Buffer {
  const head = Buffer.alloc(8)
  head.writeUInt32BE(hellos.dialler.length, 0)
  head.writeUInt32BE(hellos.listener.length, 4)
  return hmacSha256(secret, [Buffer.from(`ottla rpc ${prover}`), head, hellos.dialler, hellos.listener])
}

export function isProof(bytes: Uint8Array, secret: Uint8Array, prover: Role, hellos: Hellos): boolean {
  return equalInConstantTime(bytes, proofOf(secret, prover, hellos))
}

export const WRONG_SECRET = 'it does not know the cluster secret: give all nodes the same cluster.secret'

/** Returns whether the dialler proves itself before the listener does. Both ends know it from the hellos. */
export function diallerProvesFirst(ours: RpcIdentity, theirs: RpcIdentity): boolean {
  return Math.min(ours.formats.max, theirs.formats.max) >= DIALLER_FIRST_LEVEL
}

/**
 * The reason why the two nodes must not talk to each other; undefined if they may.
 * @param expectedNodeId  the node that the dialler wants to reach; undefined: any node
 */
export function mismatch(ours: RpcIdentity, theirs: RpcIdentity, expectedNodeId?: number): string | undefined {
  if (ours.clusterId !== '' && theirs.clusterId !== '' && ours.clusterId !== theirs.clusterId)
    return `it belongs to cluster ${theirs.clusterId}, but this node belongs to cluster ${ours.clusterId}`
  if (expectedNodeId !== undefined && theirs.nodeId !== expectedNodeId)
    return `expected node ${expectedNodeId} at this address, but found node ${theirs.nodeId}: check the addresses of the voters`
  if (theirs.nodeId === ours.nodeId && theirs.incarnationId !== ours.incarnationId)
    return `it has the same node id as this node, ${ours.nodeId}: give each node its own id`
  return formatMismatch(ours, theirs)
}

/** The reason why one of the nodes cannot read the formats of the other's cluster; undefined if both can. */
export function formatMismatch(ours: RpcIdentity, theirs: RpcIdentity): string | undefined {
  return unreadable(ours, theirs) ?? unreadable(theirs, ours)
}

/** The message must be correct on both sides, because either may print it. */
function unreadable(
  { nodeId: writerId, formats: { level } }: RpcIdentity,
  { nodeId, formats: { min, max } }: RpcIdentity,
): string | undefined {
  if (level === 0 || (min <= level && level <= max)) return undefined
  const [known, which] = level > max ? [`up to ${max}`, 'a newer'] : [`from ${min} on`, 'an older']
  return (
    `the cluster of node ${writerId} is at ottla.version ${level}, but node ${nodeId} supports only versions ${known}: ` +
    `start node ${nodeId} with ${which} release of Ottla`
  )
}

function unpackHello(bytes: Uint8Array) {
  try {
    return unpack(bytes, 'hello')
  } catch (error) {
    if (!(error instanceof PackError)) throw error
    throw new ProtocolError('not a hello of an Ottla node', { cause: error })
  }
}
