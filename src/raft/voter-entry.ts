// Encodes a voter set, as a log entry or as the first chunk of a snapshot. It corresponds to Kafka's VotersRecord (KIP-853), a control
// record that only Raft reads. It starts with a byte that MessagePack never uses, which distinguishes it from metadata records.
import { newerError, type Packable, PackError, pack, type Unpacked, unpack } from '../util/pack.ts'
import type { MarkedEpoch } from './core/history.ts'
import type { Voter } from './types.ts'

const MARK = 0xc1
const VOTERS = 1
const VERSION = 1

/** @param epochs  for a snapshot: the epochs of the entries that it replaces. Older releases ignore them */
export function encodeVoters(voters: readonly Voter[], epochs: readonly MarkedEpoch[] = []): Buffer {
  const list = voters.map(({ nodeId, directoryId, address }): Packable => {
    return [nodeId, directoryId, address === undefined ? null : [address.host, address.port]]
  })
  return Buffer.concat([Buffer.of(MARK), pack(VOTERS, VERSION, epochs.length === 0 ? [list] : [list, packEpochs(epochs)])])
}

export function packEpochs(epochs: readonly MarkedEpoch[]): Packable {
  return epochs.map(({ epoch, startOffset, mark }) => [epoch, startOffset, mark])
}

/** @throws PackError */
export function unpackEpochs(value: Unpacked | undefined): readonly MarkedEpoch[] {
  const isEpoch = (entry: Unpacked) => Array.isArray(entry) && entry.length >= 3 && entry.slice(0, 3).every(Number.isSafeInteger)
  if (!Array.isArray(value) || !value.every(isEpoch)) throw new PackError('the list of leader epochs of the metadata log is malformed')
  return value.map(([epoch, startOffset, mark]) => ({ epoch, startOffset, mark }))
}

/** Reads the list of leader epochs that is stored at the start of a snapshot; empty if there is no such list. @throws PackError */
export function readEpochs(chunk: Uint8Array | undefined): readonly MarkedEpoch[] {
  return chunk?.[0] === MARK ? unpackEpochs(unpack(chunk.subarray(1), 'voters in the metadata log').fields[1] ?? []) : []
}

export function isControlEntry(payload: Uint8Array | undefined): boolean {
  return payload !== undefined && (payload.length === 0 || payload[0] === MARK)
}

/**
 * The voters in this payload; undefined if it is another kind of entry.
 * @throws PackError if only a newer release of Ottla can read it
 */
export function readVoters(payload: Uint8Array | undefined): readonly Voter[] | undefined {
  if (payload?.[0] !== MARK) return undefined
  const { type, version, fields } = unpack(payload.subarray(1), 'voters in the metadata log')
  if (type !== VOTERS || version !== VERSION) throw newerError('control entry in the metadata log', { type, version })
  return listOf(fields[0]).map(voterOf)
}

function voterOf(entry: Unpacked): Voter {
  const [nodeId, directoryId, address] = listOf(entry)
  if (!Number.isSafeInteger(nodeId) || typeof directoryId !== 'string') throw damaged()
  const voter = { nodeId: nodeId as number, directoryId }
  if (address === null) return voter
  const [host, port] = listOf(address)
  if (typeof host !== 'string' || !Number.isSafeInteger(port)) throw damaged()
  return { ...voter, address: { host, port: port as number } }
}

function listOf(value: Unpacked | undefined): readonly Unpacked[] {
  if (!Array.isArray(value)) throw damaged()
  return value
}

function damaged(): PackError {
  return new PackError('a voter set in the metadata log is malformed')
}
