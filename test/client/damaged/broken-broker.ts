// A broker with damaged answers: a server that stands before a real node, passes all bytes on, and damages the answers to one API.
import { gzipSync } from 'node:zlib'
import type { Env, NetListener, Socket } from '../../../src/env/env.ts'
import { FrameReader } from '../../../src/net/kafka/frames.ts'
import { Fetch } from '../../../src/protocol/api/01-fetch.ts'
import { CODEC_GZIP } from '../../../src/protocol/compression.ts'
import { decodeResponse, encodeResponse } from '../../../src/protocol/message.ts'
import { withRecords } from '../../../src/protocol/records.ts'
import type { Api } from '../../../src/protocol/schema.ts'
import type { Address } from '../../../src/util/address.ts'

const MIB = 1024 * 1024
/** Bytes of the length and the correlation id. */
const HEAD_BYTES = 8
const MAX_FRAME_BYTES = 100 * MIB

interface Damaged {
  readonly bytes: Buffer
  /** Behaviour after the bytes. Default: the next answers follow. */
  readonly followedBy?: 'close' | 'silence' | 'endless zeros'
}

/** @param frame  the answer of the real node, with its length in front */
export type Damage = (frame: Buffer, version: number) => Damaged

export const DAMAGES: Record<string, Damage> = {
  'is cut off': frame => ({ bytes: half(frame), followedBy: 'close' }),
  'never ends': frame => ({ bytes: frame.subarray(0, -1), followedBy: 'silence' }),
  'is too short for its fields': frame => ({ bytes: withLength(half(frame), half(frame).length - 4) }),
  'has a negative length': frame => ({ bytes: withLength(frame, -5) }),
  'declares 2 GiB and sends them': frame => ({ bytes: withLength(frame, 2 ** 31 - 1), followedBy: 'endless zeros' }),
  'declares lists of a billion items': frame => ({ bytes: Buffer.from(frame).fill(0x7f, HEAD_BYTES) }),
  'belongs to another request': frame => ({ bytes: Buffer.from(frame).fill(0x55, 4, HEAD_BYTES) }),
}

function half(frame: Buffer): Buffer {
  return frame.subarray(0, frame.length >> 1)
}

function withLength(frame: Buffer, length: number): Buffer {
  const changed = Buffer.from(frame)
  changed.writeInt32BE(length)
  return changed
}

const BOMB = { packed: gzipSync(Buffer.alloc(200 * MIB), { level: 1 }), codec: CODEC_GZIP } as const

/** Replaces the records in the answer to a fetch by a few hundred KB that unpack to 200 MiB. */
export const withBomb: Damage = (frame, version) => {
  const { correlationId, body } = decodeResponse(Fetch, version, frame.subarray(4))
  for (const { partitions } of body.responses)
    for (const partition of partitions) if (partition.records?.length) partition.records = withRecords(partition.records, 0, BOMB)
  return { bytes: Buffer.concat(encodeResponse(Fetch, version, correlationId, body)) }
}

export class BrokenBroker {
  readonly #env: Env
  readonly #sockets = new Set<Socket>()
  #listener: NetListener | undefined
  #damaged: { readonly api: Api; readonly damage: Damage } | undefined
  /** Address of the real node, which must advertise the address of this server. */
  node: Address | undefined

  private constructor(env: Env) {
    this.#env = env
  }

  static async listen(env: Env, address: Address): Promise<BrokenBroker> {
    const broker = new BrokenBroker(env)
    broker.#listener = await env.net.listen({ ...address, onConnection: client => void broker.#serve(client) })
    return broker
  }

  get port(): number {
    return this.#listener!.port
  }

  /** From now on, all answers to this API are damaged. */
  damage(api: Api, damage: Damage): void {
    this.#damaged = { api, damage }
  }

  heal(): void {
    this.#damaged = undefined
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    await this.#listener?.close()
  }

  async #serve(client: Socket): Promise<void> {
    /** The requests without an answer. */
    const asked: { readonly key: number; readonly version: number }[] = []
    const early: Buffer[] = []
    let node: Socket | undefined
    let isOver = false
    const end = () => {
      isOver = true
      client.destroy()
      node?.destroy()
    }
    const requests = new FrameReader(MAX_FRAME_BYTES)
    const zeros = Buffer.alloc(MIB)
    let isFlooding = false
    // One write for each turn. A closed socket accepts every write, and reports that it is closed only in a later turn.
    const flood = () => {
      if (!isOver && isFlooding && client.write([zeros])) this.#env.clock.turn(flood)
    }
    this.#sockets.add(client)
    client.handle({
      data: chunk => {
        requests.push(chunk, frame => void asked.push({ key: frame.readInt16BE(0), version: frame.readInt16BE(2) }))
        if (node === undefined) early.push(Buffer.from(chunk))
        else node.write([Buffer.from(chunk)])
      },
      drain: flood,
      close: end,
    })
    node = await this.#env.net.connect({ ...this.node!, timeoutMs: 5000 })
    const answers = new FrameReader(MAX_FRAME_BYTES)
    let isSilent = false
    node.write(early)
    node.handle({
      data: chunk =>
        answers.push(chunk, body => {
          const { key, version } = asked.shift()!
          const frame = Buffer.concat([Buffer.alloc(4), body])
          frame.writeInt32BE(body.length)
          const isDamaged = this.#damaged?.api.key === key
          const { bytes, followedBy } = isDamaged ? this.#damaged!.damage(frame, version) : ({ bytes: frame } as Damaged)
          if (!isSilent) client.write([bytes])
          isSilent ||= followedBy !== undefined
          if (followedBy === 'close') client.end()
          isFlooding ||= followedBy === 'endless zeros'
          flood()
        }),
      close: end,
    })
  }
}

/** Returns the growth of the process's memory since the call, at its peak. */
export function watchMemory(): { peakMib(): number } {
  const before = process.memoryUsage.rss()
  let peak = before
  const poll = () => {
    peak = Math.max(peak, process.memoryUsage.rss())
  }
  const timer = setInterval(poll, 5)
  return {
    peakMib: () => {
      poll()
      clearInterval(timer)
      return (peak - before) / MIB
    },
  }
}
