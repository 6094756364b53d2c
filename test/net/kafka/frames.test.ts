import { describe, expect, test } from 'vitest'
import { FrameReader } from '../../../src/net/kafka/frames.ts'
import { ProtocolError } from '../../../src/protocol/errors.ts'
import { BufferPool } from '../../../src/util/buffer-pool.ts'
import { frameOf, seeded } from '../fake-world.ts'

function read(chunks: readonly Uint8Array[], maxFrameBytes = 1 << 20): Buffer[] {
  const reader = new FrameReader(maxFrameBytes)
  const frames: Buffer[] = []
  for (const chunk of chunks) reader.push(Buffer.from(chunk), frame => frames.push(frame))
  return frames
}

const stream = Buffer.concat(['first', '', 'the third one', 'x'.repeat(40)].map(frameOf))
const texts = ['first', '', 'the third one', 'x'.repeat(40)]

describe('frames', () => {
  test('a stream cut in two at every byte gives the same frames', () => {
    for (let cut = 0; cut <= stream.length; cut++) {
      expect(read([stream.subarray(0, cut), stream.subarray(cut)]).map(String)).toEqual(texts)
    }
  })

  test('a stream that arrives byte by byte gives the same frames', () => {
    expect(read([...stream].map(byte => Uint8Array.of(byte))).map(String)).toEqual(texts)
  })

  test.each([1, 2, 3, 4, 5, 6, 7, 8])('frames of all sizes cut at random places arrive whole (seed %i)', seed => {
    const random = seeded(seed)
    const bodies = Array.from({ length: 40 }, () => Buffer.alloc(random(4) === 0 ? random(200_000) : random(300), random(256)))
    const whole = Buffer.concat(bodies.map(frameOf))
    const chunks: Buffer[] = []
    for (let p = 0; p < whole.length;) {
      const size = 1 + random(random(2) === 0 ? 70_000 : 50)
      chunks.push(whole.subarray(p, p + size))
      p += size
    }
    const frames = read(chunks)
    expect(frames.length).toBe(bodies.length)
    for (const [i, frame] of frames.entries()) expect(frame.equals(bodies[i]!)).toBe(true)
  })

  test('a frame that is kept does not keep the memory of other frames in its chunk', () => {
    const big = Buffer.alloc(20_000, 1)
    const [first, second] = read([Buffer.concat([frameOf(big), frameOf(big), frameOf(big)])])
    expect(first!.buffer.byteLength).toBe(20_000)
    expect(second!.buffer.byteLength).toBe(20_000)
  })

  test('a frame shares no memory with the chunk, because the socket reuses that', () => {
    const memory = Buffer.from(new ArrayBuffer(50_004))
    frameOf(Buffer.alloc(50_000, 7)).copy(memory)
    const frames: Buffer[] = []
    new FrameReader(1 << 20).push(memory, frame => frames.push(frame))
    memory.fill(0)
    expect(frames[0]).toEqual(Buffer.alloc(50_000, 7))
  })

  test('a long frame that is read into its own memory arrives whole and is not copied', () => {
    const body = Buffer.from(Array.from({ length: 50_000 }, (_, i) => i % 251))
    const whole = Buffer.concat([frameOf(body), frameOf(Buffer.from('short'))])
    const reader = new FrameReader(1 << 20, undefined, () => true)
    const frames: Buffer[] = []
    const spaces: Buffer[] = []
    for (let p = 0; p < whole.length;) {
      const { space } = reader
      if (space !== undefined) spaces.push(space)
      const chunk = (space ?? Buffer.alloc(8192)).subarray(0, 20_000)
      const count = whole.copy(chunk, 0, p)
      reader.push(chunk.subarray(0, count), frame => frames.push(frame))
      p += count
    }
    expect(frames.map(frame => frame.equals(body) || String(frame))).toEqual([true, 'short'])
    expect(spaces.map(({ length }) => length)).toEqual([41_812, 21_812, 1812])
    expect(spaces.every(({ buffer }) => buffer === frames[0]!.buffer)).toBe(true)
  })

  test('the space for a read is never empty, however the permissions and the cuts of the stream fall', () => {
    for (let seed = 1; seed <= 200; seed++) {
      const random = seeded(seed)
      const upTo = (most: number) => 1 + random(most)
      const bodies = Array.from({ length: 8 }, (_, i) => Buffer.alloc(upTo(60_000), i))
      const whole = Buffer.concat(bodies.map(frameOf))
      const pool = new BufferPool({ smallestBytes: 0, maxIdleBytes: 1 << 20, poisons: true })
      let isWaiting = false
      const reader = new FrameReader(1 << 20, pool, () => !(isWaiting = random(10) < 4))
      const whichAreWhole: boolean[] = []
      for (let p = 0; p < whole.length;) {
        const space = reader.space ?? Buffer.alloc(random(2) === 0 ? 6 : 20_000)
        expect(space.length, `seed ${seed}`).toBeGreaterThan(0)
        // The socket has its space already when these come.
        if (isWaiting) reader.grant()
        else if (random(10) === 0) reader.revoke()
        isWaiting = false
        const count = whole.copy(space, 0, p, p + Math.min(space.length, upTo(9000)))
        reader.push(space.subarray(0, count), (frame, bufferRef) => {
          whichAreWhole.push(frame.equals(bodies[whichAreWhole.length]!))
          bufferRef?.release()
        })
        // A permission may also come when its frame is complete.
        if (isWaiting && reader.filledBytes === 0) reader.grant()
        p += count
      }
      expect(whichAreWhole, `seed ${seed}`).toEqual(bodies.map(() => true))
    }
  })

  test('an announced length uses memory only for the bytes that arrived', () => {
    const reader = new FrameReader(100 << 20)
    const length = Buffer.alloc(4)
    length.writeInt32BE(100 << 20)
    const frames: Buffer[] = []
    reader.push(length, frame => frames.push(frame))
    expect(reader.heldBytes).toBe(0)
    reader.push(Buffer.alloc(10), frame => frames.push(frame))
    expect(reader.heldBytes).toBe(16 * 1024)
    let sent = 10
    while (sent < 3 << 20) {
      reader.push(Buffer.alloc(65_536), frame => frames.push(frame))
      sent += 65_536
      expect(reader.heldBytes).toBeLessThanOrEqual(4 * sent)
    }
    expect(frames).toEqual([])
  })

  test('a frame of exactly the limit is accepted, one byte more is not', () => {
    expect(read([frameOf('12345')], 5).map(String)).toEqual(['12345'])
    expect(() => read([frameOf('123456')], 5)).toThrow(ProtocolError)
  })

  test.each([-1, -2147483648, 2147483647])('a length of %i is refused, the frames before it are delivered', length => {
    const bad = Buffer.alloc(4)
    bad.writeInt32BE(length)
    for (const cut of [0, 2]) {
      const reader = new FrameReader(1000)
      const frames: string[] = []
      const bytes = Buffer.concat([frameOf('good'), bad])
      expect(() => {
        reader.push(bytes.subarray(0, 8 + cut), frame => frames.push(String(frame)))
        reader.push(bytes.subarray(8 + cut), frame => frames.push(String(frame)))
      }).toThrow(/0 to 1000/)
      expect(frames).toEqual(['good'])
    }
  })
})
