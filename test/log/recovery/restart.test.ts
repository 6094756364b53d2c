// State that a log must have again after a restart.
import { expect, test } from 'vitest'
import { encodeProducers } from '../../../src/log/producers/producer-snapshot.ts'
import { ProducerState } from '../../../src/log/producers/producer-state.ts'
import { rebuildProducers } from '../../../src/log/state/replay.ts'
import { Lab } from '../lab.ts'

test('the leader epochs survive a restart, even if no segment is read', async () => {
  const lab = new Lab(1)
  await lab.run(async () => {
    await lab.open()
    lab.append(['a'], { leaderEpoch: 3 })
    lab.append(['b'], { leaderEpoch: 5 })
    await lab.acked()
    await lab.reopen()
    expect([lab.verdict, lab.log.leaderEpochAt(0), lab.log.leaderEpochAt(1)]).toEqual(['clean', 3, 5])
  })
})

test('after a power cut an ackable record exists, or the log is marked as having had unflushed acknowledgements', async () => {
  for (let seed = 0; seed < 60; seed++) {
    const lab = new Lab(seed, { config: { flushMessages: 1000 } })
    await lab.run(async () => {
      await lab.open()
      lab.append(['a'])
      await lab.until(() => lab.log.ackableOffset === 1)
      await lab.crash({ power: true })
      expect(lab.loose || lab.log.logEndOffset === 1, `seed ${seed}`).toBe(true)
    })
  }
})

test('a producer snapshot from beyond the log end is not used', async () => {
  const future = new ProducerState()
  const batch = { producerId: 7, producerEpoch: 0, timestamp: 1, transactional: false, baseOffset: 8, lastOffset: 9 }
  future.apply({ type: 'data', firstSequence: 0, lastSequence: 1, leaderEpoch: 0, ...batch })
  const { producers } = await rebuildProducers([], 5, [{ offset: 10, bytes: encodeProducers(future) }])
  expect([...producers.keys()]).toEqual([])
})

test('truncated records are not read from memory either', async () => {
  const lab = new Lab(1)
  await lab.run(async () => {
    await lab.open()
    lab.append(['a'])
    lab.append(['b'])
    await lab.acked()
    await lab.log.truncateTo(1)
    lab.append(['c'])
    await lab.acked()
    expect((await lab.readAll()).map(({ value }) => value?.toString())).toEqual(['a', 'c'])
  })
})

test('a stored high watermark is used only if the record before it is still the same', async () => {
  const remembered = async (after: (lab: Lab) => Promise<void>) => {
    const lab = new Lab(1)
    return lab.run(async () => {
      await lab.open()
      lab.append(['a', 'b', 'c'], { leaderEpoch: 3 })
      await lab.acked()
      lab.store.rememberHighWatermarks([{ log: lab.log, highWatermark: 2 }])
      await after(lab)
      await lab.crash({ power: false })
      return lab.highWatermark
    })
  }
  expect(await remembered(async () => {})).toBe(2)
  expect(await remembered(lab => lab.log.truncateTo(0)), 'cut below it').toBe(0)
  const replaced = async (lab: Lab) => {
    await lab.log.truncateTo(0)
    lab.append(['x', 'y', 'z'], { leaderEpoch: 4 })
    await lab.acked()
  }
  expect(await remembered(replaced), 'others stand there').toBe(0)
})
