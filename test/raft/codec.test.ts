import { describe, expect, test } from 'vitest'
import { RPC_RAFT } from '../../src/net/rpc/rpc-methods.ts'
import { ProtocolError } from '../../src/protocol/errors.ts'
import { decodeMessage, encodeMessage, MAX_MESSAGE_BYTES } from '../../src/raft/codec.ts'
import { RAFT_NOTICE } from '../../src/raft/driver.ts'
import { MessageCache } from '../../src/raft/message-cache.ts'
import type { RaftMessage } from '../../src/raft/messages.ts'
import { type Packable, pack, unpack } from '../../src/util/pack.ts'
import { expectForEver } from '../golden-lines.ts'

const ends = { from: 2, directoryId: 'directory-2', to: 1 }
const envelope = { ...ends, epoch: 7 }
const batches = [
  { baseOffset: 40, epoch: 5, payloads: [Buffer.from('a'), Buffer.alloc(0), Buffer.from('ccc')] },
  { baseOffset: 43, epoch: 7, payloads: [Buffer.alloc(0)] },
]
const MESSAGES: readonly RaftMessage[] = [
  { type: 'preVote', ...envelope, lastEpoch: 5, endOffset: 44, voterDirectoryId: 'e' },
  { type: 'preVoteAnswer', ...envelope, granted: true, leaderId: -1 },
  { type: 'vote', ...envelope, lastEpoch: 0, endOffset: 0, voterDirectoryId: 'e' },
  { type: 'voteAnswer', ...envelope, granted: false, leaderId: 3 },
  { type: 'beginQuorumEpoch', ...envelope },
  { type: 'endQuorumEpoch', ...envelope, successors: [3, 1] },
  { type: 'fetch', ...envelope, fetchOffset: 44, lastEpoch: 5, flushedOffset: 40, highWatermark: 39 },
  { type: 'flushReport', ...envelope, fetchOffset: 44, lastEpoch: 5, flushedOffset: 44 },
  { type: 'fetchRefused', ...envelope, leaderId: -1 },
  { type: 'fetchAnswer', ...envelope, fetchOffset: 40, lastEpoch: 5, highWatermark: 39, diverging: null, snapshot: null, batches },
  {
    type: 'fetchAnswer',
    ...envelope,
    fetchOffset: 40,
    lastEpoch: 5,
    highWatermark: 2 ** 52,
    diverging: { epoch: 4, endOffset: 30 },
    snapshot: { endOffset: 20, epoch: 3 },
    batches: [],
  },
  { type: 'fetchSnapshot', ...envelope, snapshot: { endOffset: 20, epoch: 3 }, index: 0 },
  { type: 'snapshotChunk', ...envelope, snapshot: { endOffset: 20, epoch: 3 }, index: 1, chunkCount: 2, chunk: Buffer.from('part') },
]
const history = { epochs: [{ epoch: 5, startOffset: 30, mark: 77 }], endOffset: 44, committedOffset: 39, usedOffset: 38 }
/** Messages with fields at their end that older releases neither send nor read. */
const LONGER: readonly RaftMessage[] = [
  { type: 'vote', ...envelope, lastEpoch: 5, endOffset: 44, voterDirectoryId: 'e', voterHadOffset: 41 },
  {
    type: 'fetchAnswer',
    ...envelope,
    fetchOffset: 40,
    lastEpoch: 5,
    highWatermark: 39,
    diverging: null,
    snapshot: null,
    batches: [],
    acknowledged: [{ nodeId: 1, directoryId: 'e', offset: 39 }],
  },
  { type: 'preVote', ...envelope, lastEpoch: 5, endOffset: 44, voterDirectoryId: 'e', voterHadOffset: 0, history },
  { type: 'fetch', ...envelope, fetchOffset: 44, lastEpoch: 5, flushedOffset: 40, highWatermark: 0, history },
  {
    type: 'fetchAnswer',
    ...envelope,
    fetchOffset: 43,
    lastEpoch: 5,
    highWatermark: 39,
    diverging: null,
    snapshot: null,
    batches: [{ ...batches[1]!, mark: 2 ** 32 }],
    acknowledged: [],
    usedOffset: 38,
    split: { commonOffset: 30, mustYield: true },
  },
  { type: 'preVoteAnswer', ...envelope, granted: false, leaderId: -1, isVoting: true },
]

test.each([...MESSAGES, ...LONGER].map(message => [message.type, message] as const))(
  '%s is decoded to the same message',
  (_type, message) => {
    expect(decodeMessage(encodeMessage(message), ends)).toEqual(message)
  },
)

test('the encoding of each message has not changed', () => {
  expectForEver('raft-messages', new Map([...MESSAGES, ...LONGER].map((message, i) => [`${i} ${message.type}`, encodeMessage(message)])))
})

test('the sender is the one that the connection has proven', () => {
  const decoded = decodeMessage(encodeMessage(MESSAGES[0]!), { from: 9, directoryId: 'another', to: 4 })
  expect(decoded).toMatchObject({ from: 9, directoryId: 'another', to: 4, epoch: 7 })
})

test('the driver and the internal listener use the same method number', () => {
  expect(RAFT_NOTICE).toBe(RPC_RAFT)
})

describe('a message that cannot be decoded is a ProtocolError', () => {
  test.each(MESSAGES.map(message => [message.type, message] as const))('%s, cut off anywhere', (_type, message) => {
    const bytes = encodeMessage(message)
    for (let length = 0; length < bytes.length; length++) {
      expect(() => decodeMessage(bytes.subarray(0, length), ends)).toThrow(ProtocolError)
    }
  })

  test.each(MESSAGES.map(message => [message.type, message] as const))(
    '%s, with a missing field or one of another type',
    (_type, message) => {
      const { type, fields } = unpack(encodeMessage(message), 'test')
      for (let at = 0; at < fields.length; at++) {
        for (const wrong of ['text', -2, 1.5, { not: 'ours' } as unknown as Packable]) {
          if (typeof wrong === typeof fields[at] && typeof wrong === 'string') continue
          const changed = fields.map((field, i) => (i === at ? wrong : (field as Packable)))
          expect(() => decodeMessage(pack(type, 1, changed), ends)).toThrow(ProtocolError)
        }
        expect(() => decodeMessage(pack(type, 1, fields.slice(0, at) as Packable[]), ends)).toThrow(ProtocolError)
      }
    },
  )

  test('an unknown version or type', () => {
    expect(() => decodeMessage(pack(1, 2, [7, 5, 44]), ends)).toThrow(/version 2, but this node supports only version 1/)
    expect(() => decodeMessage(pack(77, 1, [7]), ends)).toThrow(/unknown type 77/)
  })

  test('a message that is too long', () => {
    const chunk = Buffer.alloc(MAX_MESSAGE_BYTES)
    const message: RaftMessage = { ...(MESSAGES.at(-1) as RaftMessage & { type: 'snapshotChunk' }), chunk }
    expect(() => decodeMessage(encodeMessage(message), ends)).toThrow(ProtocolError)
  })
})

describe('the cache of the last message', () => {
  test('codes every message rightly after every other one, also from memory that is used again', () => {
    const [cache, memory, all] = [new MessageCache(), Buffer.alloc(1000), [...MESSAGES, ...LONGER]]
    for (const message of all.flatMap(first => all.flatMap(second => [first, second]))) {
      const bytes = cache.encode({ ...message })
      expect(bytes).toEqual(encodeMessage(message))
      expect(cache.decode(memory.subarray(0, bytes.copy(memory)), ends)).toEqual(message)
    }
  })

  test('codes a repeated message once, unless another directory sends it', () => {
    const [cache, fetch] = [new MessageCache(), LONGER.find(({ type }) => type === 'fetch')!]
    const bytes = cache.encode(fetch)
    expect(cache.encode(structuredClone(fetch))).toBe(bytes)
    expect(cache.decode(bytes, ends)).toBe(cache.decode(bytes, ends))
    expect(cache.decode(bytes, { ...ends, directoryId: 'new' }).directoryId).toBe('new')
  })
})
