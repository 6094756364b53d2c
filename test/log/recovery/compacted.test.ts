// Compaction leaves offset gaps within a segment, but none between two segments. So recovery can tell its gaps from lost records.
import { expect, test } from 'vitest'
import * as batch from '../../../src/protocol/batch.ts'
import { FOLDER, Lab } from '../lab.ts'

const LIMITS = { mapBytes: 1 << 20, mapLoadFactor: 0.9, maxBytesPerSecond: Number.MAX_SAFE_INTEGER, leaveFreeBytes: 0 }
const RECORD_COUNT = 40

test.each([
  { lost: 'nothing', verdict: 'clean' },
  { lost: 'the last batch of a segment', verdict: 'corrupt' },
])('a compacted log without its index that has lost $lost is $verdict', async ({ lost, verdict }) => {
  const lab = new Lab(1, { config: { cleanupPolicy: ['compact'], segmentBytes: 600 } })
  await lab.run(async () => {
    await lab.open()
    // Odd offsets share one key, so compaction removes most of them.
    for (let i = 0; i < RECORD_COUNT; i++)
      lab.append([{ key: Buffer.from(i % 2 === 0 ? `key ${i}` : 'shared'), value: Buffer.from('value'), timestamp: 1000 + i }])
    await lab.acked()
    await lab.log.compaction.clean({ ...LIMITS, highWatermark: RECORD_COUNT })
    expect((await lab.readAll()).length).toBeLessThan(RECORD_COUNT)
    await lab.close()
    // The index has the size of each segment, which would show the loss too.
    await lab.env.disk.remove('data/index')
    const [first] = await lab.segmentFiles()
    if (lost !== 'nothing') await lab.damage(`${FOLDER}/${first}`, withoutLastBatch)
    await lab.open()
    expect(lab.verdict).toBe(verdict)
  })
})

function withoutLastBatch(bytes: Buffer): Buffer {
  let position = 0
  while (position + batch.batchSize(bytes, position) < bytes.length) position += batch.batchSize(bytes, position)
  return bytes.subarray(0, position)
}
