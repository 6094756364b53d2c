// Encodes and decodes raft messages as `[type, version, epoch, …fields]` (src/util/pack.ts). Sender and receiver are
// known from the connection. A message that cannot be decoded is the sender's fault, and an unknown version is refused.
// Every release ignores unknown fields at the end of a message. So optional fields are added there, and omitted if they are empty.
import { ProtocolError } from '../protocol/errors.ts'
import { type Packable, PackError, pack, type Unpacked, unpack } from '../util/pack.ts'
import type { Acknowledged } from './core/acknowledged.ts'
import type { History, Split } from './core/history.ts'
import type { RaftMessage, SnapshotId } from './messages.ts'
import type { EntryBatch } from './store.ts'
import { packEpochs, unpackEpochs } from './voter-entry.ts'

const VERSION = 1
/** Upper limit for the size of a message. The largest real one is a fetch response with a proposal of 16 MiB. */
export const MAX_MESSAGE_BYTES = 32 * 1024 * 1024

/** The type number of each message on the wire. A number is never reused. */
const NUMBERS = {
  preVote: 1,
  preVoteAnswer: 2,
  vote: 3,
  voteAnswer: 4,
  beginQuorumEpoch: 5,
  endQuorumEpoch: 6,
  fetch: 7,
  flushReport: 8,
  fetchRefused: 9,
  fetchAnswer: 10,
  fetchSnapshot: 11,
  snapshotChunk: 12,
} as const satisfies Record<RaftMessage['type'], number>

/** The two ends of the connection. */
export interface ConnectionEnds {
  readonly from: number
  readonly directoryId: string
  readonly to: number
}

export function encodeMessage(message: RaftMessage): Buffer {
  return pack(NUMBERS[message.type], VERSION, [message.epoch, ...fieldsOf(message)])
}

/** @throws ProtocolError */
export function decodeMessage(bytes: Uint8Array, ends: ConnectionEnds): RaftMessage {
  try {
    const { type, version, fields } = unpack(bytes, 'raft message', MAX_MESSAGE_BYTES)
    if (version !== VERSION) throw new PackError(`raft message has version ${version}, but this node supports only version ${VERSION}`)
    return messageOf(type, new Fields(fields), ends)
  } catch (error) {
    if (!(error instanceof PackError)) throw error
    throw new ProtocolError(error.message, { cause: error })
  }
}

function fieldsOf(m: RaftMessage): Packable[] {
  switch (m.type) {
    case 'preVote':
    case 'vote':
      return [m.lastEpoch, m.endOffset, m.voterDirectoryId, ...trailing([m.voterHadOffset, 0], [packHistory(m.history), null])]
    case 'preVoteAnswer':
      return [m.granted, m.leaderId, ...trailing([m.isVoting, false])]
    case 'voteAnswer':
      return [m.granted, m.leaderId]
    case 'beginQuorumEpoch':
      return trailing([m.hasLargeChange, false])
    case 'endQuorumEpoch':
      return [m.successors]
    case 'fetch':
      return [m.fetchOffset, m.lastEpoch, m.flushedOffset, m.highWatermark, ...trailing([packHistory(m.history), null])]
    case 'flushReport':
      return [m.fetchOffset, m.lastEpoch, m.flushedOffset]
    case 'fetchRefused':
      return [m.leaderId]
    case 'fetchAnswer':
      return [
        m.fetchOffset,
        m.lastEpoch,
        m.highWatermark,
        pairOf(m.diverging),
        pairOf(m.snapshot),
        m.batches.map(packBatch),
        ...trailing(
          [m.acknowledged?.map(each => [each.nodeId, each.directoryId, each.offset]), []],
          [m.usedOffset, 0],
          [m.split && [m.split.commonOffset, m.split.mustYield], null],
        ),
      ]
    case 'fetchSnapshot':
      return [pairOf(m.snapshot), m.index]
    case 'snapshotChunk':
      return [pairOf(m.snapshot), m.index, m.chunkCount, m.chunk]
  }
}

function messageOf(type: number, f: Fields, ends: ConnectionEnds): RaftMessage {
  const envelope = { ...ends, epoch: f.count() }
  switch (type) {
    case NUMBERS.preVote:
      return { type: 'preVote', ...envelope, ...logAndVoter(f) }
    case NUMBERS.vote:
      return { type: 'vote', ...envelope, ...logAndVoter(f) }
    case NUMBERS.preVoteAnswer:
      return { type: 'preVoteAnswer', ...envelope, granted: f.flag(), leaderId: f.id(), ...(f.isOver ? {} : { isVoting: f.flag() }) }
    case NUMBERS.voteAnswer:
      return { type: 'voteAnswer', ...envelope, granted: f.flag(), leaderId: f.id() }
    case NUMBERS.beginQuorumEpoch:
      return { type: 'beginQuorumEpoch', ...envelope, ...(f.isOver ? {} : { hasLargeChange: f.flag() }) }
    case NUMBERS.endQuorumEpoch:
      return { type: 'endQuorumEpoch', ...envelope, successors: f.ids() }
    case NUMBERS.fetch:
      return {
        type: 'fetch',
        ...envelope,
        fetchOffset: f.count(),
        lastEpoch: f.count(),
        flushedOffset: f.count(),
        highWatermark: f.count(),
        ...(f.isOver ? {} : { history: f.history() }),
      }
    case NUMBERS.flushReport:
      return { type: 'flushReport', ...envelope, fetchOffset: f.count(), lastEpoch: f.count(), flushedOffset: f.count() }
    case NUMBERS.fetchRefused:
      return { type: 'fetchRefused', ...envelope, leaderId: f.id() }
    case NUMBERS.fetchAnswer:
      return {
        type: 'fetchAnswer',
        ...envelope,
        fetchOffset: f.count(),
        lastEpoch: f.count(),
        highWatermark: f.count(),
        diverging: f.pair(),
        snapshot: f.pair(),
        batches: f.batches(),
        ...(f.isOver ? {} : { acknowledged: f.acknowledged() }),
        ...(f.isOver ? {} : { usedOffset: f.count() }),
        ...(f.isOver ? {} : { split: f.split() }),
      }
    case NUMBERS.fetchSnapshot:
      return { type: 'fetchSnapshot', ...envelope, snapshot: f.somePair(), index: f.count() }
    case NUMBERS.snapshotChunk:
      return { type: 'snapshotChunk', ...envelope, snapshot: f.somePair(), index: f.count(), chunkCount: f.count(), chunk: f.bytes() }
    default:
      throw new PackError(`raft message has the unknown type ${type}`)
  }
}

function logAndVoter(f: Fields) {
  const known = { lastEpoch: f.count(), endOffset: f.count(), voterDirectoryId: f.text() }
  return { ...known, ...(f.isOver ? {} : { voterHadOffset: f.count() }), ...(f.isOver ? {} : { history: f.history() }) }
}

/** Encodes the optional fields at the end of a message. Unset fields are omitted, or written as `empty` if a later field is set. */
function trailing(...fields: readonly (readonly [value: Packable | undefined, empty: Packable])[]): Packable[] {
  return fields.slice(0, fields.findLastIndex(([value]) => value !== undefined) + 1).map(([value, empty]) => value ?? empty)
}

function packHistory(history: History | undefined): Packable | undefined {
  return history && [packEpochs(history.epochs), history.endOffset, history.committedOffset, history.usedOffset]
}

function pairOf(pair: SnapshotId | null): Packable {
  return pair === null ? null : [pair.endOffset, pair.epoch]
}

function packBatch({ baseOffset, epoch, payloads, mark }: EntryBatch): Packable {
  return mark === undefined ? [baseOffset, epoch, payloads] : [baseOffset, epoch, payloads, mark]
}

/** Reads the fields of a received message one after another, and checks their types. */
class Fields {
  readonly #fields: readonly Unpacked[]
  #next = 0

  constructor(fields: readonly Unpacked[]) {
    this.#fields = fields
  }

  /** True if all fields have been read. Optional fields at the end of a message may be missing. */
  get isOver(): boolean {
    return this.#next >= this.#fields.length
  }

  count(): number {
    return countOf(this.#take())
  }

  /** Reads the next field as a node id, which may be -1 for no node. */
  id(): number {
    return idOf(this.#take())
  }

  ids(): number[] {
    return listOf(this.#take()).map(idOf)
  }

  flag(): boolean {
    const value = this.#take()
    return typeof value === 'boolean' ? value : fail('a boolean', value)
  }

  text(): string {
    const value = this.#take()
    return typeof value === 'string' ? value : fail('a string', value)
  }

  bytes(): Buffer {
    return bytesOf(this.#take())
  }

  pair(): SnapshotId | null {
    const value = this.#take()
    if (value === null) return null
    const [endOffset, epoch] = listOf(value)
    return { endOffset: countOf(endOffset), epoch: countOf(epoch) }
  }

  somePair(): SnapshotId {
    return this.pair() ?? fail('a snapshot', null)
  }

  batches(): EntryBatch[] {
    return listOf(this.#take()).map(value => {
      const [baseOffset, epoch, payloads, mark] = listOf(value)
      const batch = { baseOffset: countOf(baseOffset), epoch: countOf(epoch), payloads: listOf(payloads).map(bytesOf) }
      return mark === undefined ? batch : { ...batch, mark: countOf(mark) }
    })
  }

  history(): History {
    const f = new Fields(listOf(this.#take()))
    return { epochs: unpackEpochs(f.#take()), endOffset: f.count(), committedOffset: f.count(), usedOffset: f.count() }
  }

  split(): Split {
    const f = new Fields(listOf(this.#take()))
    return { commonOffset: f.count(), mustYield: f.flag() }
  }

  acknowledged(): Acknowledged[] {
    return listOf(this.#take()).map(value => {
      const [nodeId, directoryId, offset] = listOf(value)
      if (typeof directoryId !== 'string') return fail('a directory id', directoryId)
      return { nodeId: idOf(nodeId), directoryId, offset: countOf(offset) }
    })
  }

  #take(): Unpacked | undefined {
    return this.#fields[this.#next++]
  }
}

function countOf(value: Unpacked | undefined): number {
  return Number.isSafeInteger(value) && (value as number) >= 0 ? (value as number) : fail('a non-negative integer', value)
}

function idOf(value: Unpacked | undefined): number {
  return Number.isSafeInteger(value) && (value as number) >= -1 ? (value as number) : fail('a node id', value)
}

function listOf(value: Unpacked | undefined): readonly Unpacked[] {
  return Array.isArray(value) ? value : fail('a list', value)
}

function bytesOf(value: Unpacked | undefined): Buffer {
  return Buffer.isBuffer(value) ? value : fail('bytes', value)
}

function fail(expected: string, value: unknown): never {
  throw new PackError(`malformed raft message: expected ${expected}, but got a value of type ${typeof value}`)
}
