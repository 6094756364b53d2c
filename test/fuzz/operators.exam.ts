import { expect, test } from 'vitest'
import { simulateArchive } from '../../fuzz/archive/simulation.ts'
import { SLIPS } from '../../fuzz/operators/slips.ts'
import { simulateTiered } from '../../fuzz/tiered/simulation.ts'

/** This seed of the simulator `tiered` has a single node unless the slip needs more, so it is cheap. */
const SINGLE_NODE = 2

test.each(Object.keys(SLIPS))(
  'after the slip %s, every tiered record that still exists is read and restored, and the status is quiet',
  async slip => {
    const { failure, counts } = await simulateTiered(SINGLE_NODE, { slip })
    expect(failure).toBeUndefined()
    expect(counts[`slips ${slip}`]).toBeGreaterThan(0)
    expect(counts['receipts read']).toBeGreaterThan(0)
  },
)

test.each(['wrong-address', 'twin', 'damaged-object'])(
  'a cluster that has had the slip %s is restored with its transactions and groups',
  async slip => {
    const { failure, counts } = await simulateArchive(1, { slip })
    expect(failure).toBeUndefined()
    expect(counts[`slips ${slip}`]).toBe(2)
  },
)

test('a cluster is restored after its store has kept half of the copy of an expired manifest', async () => {
  expect((await simulateArchive(205418152)).failure).toBeUndefined()
})

test('a cluster is restored after a late request has brought back an expired manifest without its chain', async () => {
  expect((await simulateArchive(129996941)).failure).toBeUndefined()
})

test("objects that were missing under an empty mount point do not count as damaged once the cluster's archive is back", async () => {
  expect((await simulateTiered(229275721)).failure).toBeUndefined()
})

test('a broker becomes the writer of the archive although many attempts have left their writer epochs, and reads fail', async () => {
  expect((await simulateArchive(1759255005)).failure).toBeUndefined()
})

test('read_committed skips an aborted record whose marker is in a segment that another leader has uploaded', async () => {
  expect((await simulateTiered(97173319)).failure).toBeUndefined()
})

test('an object that was missing during a short unmount does not count as damaged', async () => {
  expect((await simulateTiered(97173506)).failure).toBeUndefined()
})
