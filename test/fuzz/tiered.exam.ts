import { expect, test } from 'vitest'
import { simulateTiered } from '../../fuzz/tiered/simulation.ts'

test.each([3, 4])('seed %i: records that have left the disks are read whole, through faults of nodes and of the store', async seed => {
  const { failure, counts } = await simulateTiered(seed, { slip: 'none' })
  expect(failure).toBeUndefined()
  expect(counts['offsets that are only in the archive']).toBeGreaterThan(100)
})
