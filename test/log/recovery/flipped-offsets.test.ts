// No checksum covers a batch's offset, and in a compacted log a higher one looks like a gap. So it is checked against what follows it.
import { expect, test } from 'vitest'
import * as batch from '../../../src/protocol/batch.ts'
import { FOLDER, Lab, recordsOf, values } from '../lab.ts'

const LIMITS = { mapBytes: 1 << 20, mapLoadFactor: 0.9, maxBytesPerSecond: Number.MAX_SAFE_INTEGER, leaveFreeBytes: 0 }
const END_OFFSET = 22

/** Each flip moves a batch beyond its neighbour, or beyond the end of its segment. The segments begin at the offsets 0, 8 and 16. */
const FLIPS = [
  { where: 'among gaps', offset: 2, bit: 2 },
  { where: 'among gaps, far up', offset: 2, bit: 15 },
  { where: 'among gaps, down', offset: 12, bit: 2 },
  { where: 'at the end of a closed segment', offset: 7, bit: 3 },
  { where: 'in the active segment', offset: 17, bit: 1 },
  { where: 'in the active segment, far up', offset: 17, bit: 15 },
  { where: 'at the end of the log', offset: 21, bit: 1 },
  { where: 'at the end of the log, far up', offset: 21, bit: 15 },
]

/** Runs `body` with a compacted log in which the flip is made, and with the values that it had before. */
function withFlip({ offset, bit }: (typeof FLIPS)[number], valueBytes: number, body: (lab: Lab, before: string[]) => Promise<void>) {
  const lab = new Lab(1, { config: { cleanupPolicy: ['compact'], segmentBytes: 8.5 * (valueBytes + 73) } })
  return lab.run(async () => {
    await lab.open()
    for (let i = 0; i < END_OFFSET; i++) {
      const key = Buffer.from(i % 2 === 0 ? String(100 + i) : 'odd')
      lab.append([{ key, value: Buffer.from(String(i).padEnd(valueBytes)), timestamp: 1000 + i }])
    }
    await lab.acked()
    await lab.log.compaction.clean({ ...LIMITS, highWatermark: END_OFFSET })
    lab.store.rememberHighWatermarks([{ log: lab.log, highWatermark: END_OFFSET }])
    const before = values(await lab.readAll())
    await lab.close()
    const flippedAt: number[] = []
    for (const name of await lab.segmentFiles()) {
      await lab.damage(`${FOLDER}/${name}`, bytes => {
        for (let p = 0; p < bytes.length; p += batch.batchSize(bytes, p)) {
          if (batch.baseOffset(bytes, p) !== offset) continue
          bytes[p + 7 - (bit >> 3)]! ^= 1 << (bit & 7)
          flippedAt.push(p)
        }
        return bytes
      })
    }
    expect(flippedAt).toHaveLength(1)
    await body(lab, before)
  })
}

const below = (offset: number, all: string[]) => all.filter(value => Number(value) < offset)

test.each(FLIPS)('recovery sets a log aside from a flipped offset $where', flip =>
  withFlip(flip, 10, async (lab, before) => {
    await lab.env.disk.remove('data/index')
    await lab.open()
    expect(lab.verdict === 'corrupt' || lab.loose).toBe(true)
    expect(await lab.setAside()).not.toEqual([])
    if (lab.verdict === 'corrupt') await lab.log.acceptDamage()
    expect(values(await lab.readAll())).toEqual(below(flip.offset, before))
  }),
)

test.each(FLIPS.flatMap(flip => [10, 8100, 20_000].map(valueBytes => ({ ...flip, valueBytes }))))(
  'a reader of values with $valueBytes bytes gets an error, and no flipped offset $where',
  flip =>
    withFlip(flip, flip.valueBytes, async lab => {
      await lab.open({ clean: true })
      const readOn = async (offset: number): Promise<void> => {
        const slice = await lab.log.read({ offset, maxBytes: 16 * 1024, endOffset: END_OFFSET, minOneBatch: true })
        for (const record of recordsOf(slice)) expect(record.offset).toBe(Number(String(record.value)))
        if (slice.sizeBytes > 0) await readOn(slice.nextOffset)
      }
      await expect(readOn(0)).rejects.toThrow('cannot be read')
    }),
)

test.each(FLIPS)('a lookup by time gets an error, and no flipped offset $where', flip =>
  withFlip(flip, 10, async lab => {
    await lab.open({ clean: true })
    await expect(lab.log.offsetForTimestamp(1000 + flip.offset, END_OFFSET)).rejects.toThrow('cannot be read')
  }),
)

test.each(FLIPS.filter(({ offset }) => offset < 16))('compaction stops at a flipped offset $where', flip =>
  withFlip(flip, 10, async lab => {
    await lab.open({ clean: true })
    for (let i = 0; i < 10; i++) lab.append([{ key: Buffer.from('odd'), value: Buffer.alloc(10), timestamp: 2000 }])
    await lab.acked()
    await expect(lab.log.compaction.clean({ ...LIMITS, highWatermark: END_OFFSET + 10 })).rejects.toThrow(/offset/)
  }),
)
