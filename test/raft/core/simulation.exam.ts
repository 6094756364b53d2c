import { describe, expect, test } from 'vitest'
import { simulateRaft } from '../../../fuzz/raft/simulation.ts'

describe('a simulated quorum', () => {
  test('keeps its guarantees and recovers, for every seed', () => {
    for (let seed = 10_001; seed <= 10_040; seed++)
      expect(simulateRaft(seed).failure, `npm run sim -- raft --seed ${seed} --trace`).toBeUndefined()
  })

  test.each([
    ['a slow voter does not help to overthrow the leader that it has just elected', 105_812_579],
    ['a node whose log names no other voter finds the leader', 105_814_083],
    ['a node that restarts from a snapshot and an older log changes one voter at a time', 240_136_479],
    ['followers catch up after the leader has replaced many snapshots that they were fetching', 205_420_048],
    ['a voter that has given way is not hurried into a split vote by an unfit candidate', 9_606_954],
  ])('%s', (_, seed) => {
    expect(simulateRaft(seed, { variant: 'plain' }).failure).toBeUndefined()
  })

  test.each([
    ['a leader resigns for a flush that began before everything healed', 7_711_878],
    ['a successor whose links stall commits the empty first entry of its epoch', 7_710_419],
    ['the leader hangs while a voter that is needed has yet to fetch a snapshot', 99_391_681],
    ['that voter gives up on the snapshot, and fetches again from the same offset', 538_450_262],
    ['one voter gets the first entry of a stalled successor late', 7_786_190],
    ['the two voters with the best logs both have stalled links', 7_783_590],
    ['a voter was due to restart when the second history began', 7_786_412],
    ['only the last two leaders can win, and the links of the latest have stalled', 7_808_726],
    ['the leader before the stalled one is needed, because a voter has lost its disk', 7_820_512],
    ['a removed voter saves its vote long after it has lost the elected leader', 1_525_798_830],
    ['the leader with the winning history crashes before it has flushed an entry of its epoch', 1_923_915_250],
    ['only an observer has the entries of a lost leader, and the best voter counts it as a voter', 1_265_545_688],
    ['a voter saves its vote slowly, and only the former leader can win, because two disks were replaced', 1_265_550_372],
    ['the same after one of these voters was removed', 1_265_552_630],
  ])('recovers although %s', (_, seed) => {
    expect(simulateRaft(seed).failure).toBeUndefined()
  })

  test('does the same in every run of a seed', () => {
    for (const seed of [1, 2, 3]) expect(simulateRaft(seed).hash).toBe(simulateRaft(seed).hash)
    expect(simulateRaft(1).hash).not.toBe(simulateRaft(2).hash)
  })
})
