// The least that a broker in Node must do with records: receive them, check their checksum and write them, or read, check and send them.
// It has no producer state, no index on the disk, no limits and no flush. It passes all other requests on to a real broker behind it.
//   node floor-child.js PORT PORT_OF_THE_BROKER DIRECTORY
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import type { Socket } from '../../src/env/env.ts'
import { RealClock } from '../../src/env/real/clock.ts'
import { RealNet } from '../../src/env/real/net.ts'
import { FrameReader } from '../../src/net/kafka/frames.ts'
import { BufferPool, type BufferRef } from '../../src/util/buffer-pool.ts'
import { crc32c } from '../../src/util/crc32c.ts'

const KEY = { produce: 0, fetch: 1, apiVersions: 18, deleteTopics: 20 }
/** Clients are told that no later versions exist. These have fields of fixed sizes. */
const VERSIONS = new Map([
  [KEY.produce, 3],
  [KEY.fetch, 4],
])
/** Positions in a record batch. */
const BATCH = { length: 8, crc: 17, checked: 21, recordCount: 57 }
const MAX_FRAME_BYTES = 100 * 1024 * 1024

interface Log {
  readonly file: number
  /** Position of each batch, and then the size of the file. */
  readonly positions: number[]
  /** The number of each batch by its base offset. */
  readonly numbers: Map<number, number>
  endOffset: number
}

const [port, brokerPort, directory] = process.argv.slice(2)
const net = new RealNet(new RealClock(), { log: () => {} })
const pool = new BufferPool({ smallestBytes: 16 * 1024, maxIdleBytes: 32 * 1024 * 1024, poisons: false })
const logs = new Map<string, Log>()
/** Fetch requests that wait for records. */
const parked = new Set<() => void>()

class Cursor {
  at: number
  readonly bytes: Buffer

  constructor(bytes: Buffer, at: number) {
    this.bytes = bytes
    this.at = at
  }

  /** @returns the position of the skipped bytes */
  skip(count: number): number {
    this.at += count
    return this.at - count
  }

  int32(): number {
    return this.bytes.readInt32BE(this.skip(4))
  }

  text(): string {
    const start = this.skip(Math.max(0, this.bytes.readInt16BE(this.skip(2))))
    return this.bytes.toString('latin1', start, this.at)
  }
}

function int32(...values: number[]): Buffer {
  const bytes = Buffer.allocUnsafe(4 * values.length)
  for (const [i, value] of values.entries()) bytes.writeInt32BE(value, 4 * i)
  return bytes
}

const NO_ERROR = Buffer.alloc(2)

/** Produce and Fetch both have a list of topics with lists of partitions, and so have their answers. */
function answerEach(request: Cursor, answerOne: (log: Log) => Buffer[]): Buffer[] {
  const topicCount = request.int32()
  const answer = [int32(topicCount)]
  for (let t = 0; t < topicCount; t++) {
    const start = request.at
    const topic = request.text()
    const partitionCount = request.int32()
    answer.push(Buffer.from(request.bytes.subarray(start, request.at)))
    for (let p = 0; p < partitionCount; p++) {
      const index = request.int32()
      answer.push(int32(index), NO_ERROR, ...answerOne(logOf(`${topic}-${index}`)))
    }
  }
  return answer
}

function logOf(name: string): Log {
  let log = logs.get(name)
  if (log === undefined) {
    logs.set(name, (log = { file: openSync(join(directory!, `${name}.log`), 'w+'), positions: [0], numbers: new Map(), endOffset: 0 }))
  }
  return log
}

function deleteLogs(): void {
  for (const [name, { file }] of logs) {
    closeSync(file)
    unlinkSync(join(directory!, `${name}.log`))
  }
  logs.clear()
}

function check(batches: Buffer): void {
  for (let at = 0, end = 0; at < batches.length; at = end) {
    end = at + BATCH.length + 4 + batches.readInt32BE(at + BATCH.length)
    if (crc32c(batches, at + BATCH.checked, end) !== batches.readUInt32BE(at + BATCH.crc)) throw new Error('a batch has a wrong checksum')
  }
}

function produce(request: Cursor): Buffer[] {
  // The transactional id, acks and the timeout.
  request.text()
  request.skip(6)
  const answer = answerEach(request, log => {
    const batch = request.bytes.subarray(request.skip(request.int32()), request.at)
    const { file, positions, numbers, endOffset: baseOffset } = log
    check(batch)
    batch.writeInt32BE(baseOffset, 4)
    writeSync(file, batch, 0, batch.length, positions.at(-1))
    numbers.set(baseOffset, positions.length - 1)
    positions.push(positions.at(-1)! + batch.length)
    log.endOffset += batch.readInt32BE(BATCH.recordCount)
    return [int32(0, baseOffset, -1, -1)]
  })
  return [...answer, int32(0)]
}

/** @param bufferRefs  gets the memory of the records; it stays empty if there are none */
function fetch(request: Cursor, bufferRefs: BufferRef[]): Buffer[] {
  const answer = answerEach(request, ({ file, positions, numbers, endOffset }) => {
    request.skip(4)
    const first = numbers.get(request.int32())
    const maxBytes = request.int32()
    const head = (sizeBytes: number) => int32(0, endOffset, 0, endOffset, 0, sizeBytes)
    if (first === undefined) return [head(0)]
    const from = positions[first]!
    let end = first + 1
    while (end + 1 < positions.length && positions[end + 1]! - from <= maxBytes) end++
    const sizeBytes = positions[end]! - from
    const bufferRef = pool.take(Math.max(sizeBytes, pool.smallestBytes))!
    bufferRefs.push(bufferRef)
    const batches = bufferRef.bytes.subarray(0, readSync(file, bufferRef.bytes, 0, sizeBytes, from))
    check(batches)
    return [head(sizeBytes), batches]
  })
  return [int32(0), ...answer]
}

/** Lowers the versions in an answer to ApiVersions 3 or 4: after the error and the count, 7 bytes for each API. */
function lowerVersions(answer: Buffer): void {
  if (answer.readInt16BE(4) !== 0) return
  for (let at = 7, left = answer[6]! - 1; left > 0; at += 7, left--) {
    const version = VERSIONS.get(answer.readInt16BE(at))
    if (version !== undefined) answer.writeInt16BE(version, at + 4)
  }
}

/** Serves the requests of a client one after another. */
async function serve(client: Socket): Promise<void> {
  const broker = await net.connect({ host: '127.0.0.1', port: Number(brokerPort), timeoutMs: 10_000 })
  const waiting: { frame: Buffer; bufferRef: BufferRef | undefined }[] = []
  let isBusy = false

  const answer = (chunks: readonly Buffer[], sent?: () => void) => {
    client.write([int32(chunks.reduce((sum, { length }) => sum + length, 0)), ...chunks], sent)
    waiting.shift()!.bufferRef?.release()
    isBusy = false
    if (waiting.length > 0) start()
  }
  const fetchOrPark = (request: Cursor, correlationId: Buffer) => {
    // The replica, the longest wait, the least and the most bytes, and the isolation level.
    const maxWaitMs = request.bytes.readInt32BE(request.skip(17) + 4)
    const poll = (mayWait = true) => {
      const bufferRefs: BufferRef[] = []
      const chunks = fetch(new Cursor(request.bytes, request.at), bufferRefs)
      if (bufferRefs.length === 0 && mayWait) return
      parked.delete(poll)
      clearTimeout(timer)
      answer([correlationId, ...chunks], () => {
        for (const bufferRef of bufferRefs) bufferRef.release()
      })
    }
    const timer = setTimeout(poll, maxWaitMs, false)
    parked.add(poll)
    poll()
  }
  const start = () => {
    isBusy = true
    const { frame } = waiting[0]!
    const key = frame.readInt16BE(0)
    if (key === KEY.deleteTopics) deleteLogs()
    if (!VERSIONS.has(key)) return void broker.write([int32(frame.length), frame])
    const request = new Cursor(frame, 4)
    const correlationId = int32(request.int32())
    // The client id.
    request.text()
    if (key === KEY.fetch) return fetchOrPark(request, correlationId)
    answer([correlationId, ...produce(request)])
    for (const poll of [...parked]) poll()
  }

  const requests = new FrameReader(MAX_FRAME_BYTES, pool, () => true)
  const requested = (frame: Buffer, bufferRef: BufferRef | undefined) => {
    waiting.push({ frame, bufferRef })
    if (!isBusy) start()
  }
  client.handle({ data: chunk => requests.push(chunk, requested), space: () => requests.space, close: () => broker.destroy() })
  const answers = new FrameReader(MAX_FRAME_BYTES)
  const answered = (frame: Buffer) => {
    if (waiting[0]!.frame.readInt16BE(0) === KEY.apiVersions) lowerVersions(frame)
    answer([frame])
  }
  broker.handle({ data: chunk => answers.push(chunk, answered), close: () => client.destroy() })
}

void net.listen({ host: '127.0.0.1', port: Number(port), onConnection: client => void serve(client) })
