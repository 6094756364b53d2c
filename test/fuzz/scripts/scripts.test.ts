// Scripts that once failed, or that guard a guarantee of the manual. Paste the line of a failed seed into the first table.
import { describe, expect, test } from 'vitest'
import type { Limit } from '../../../fuzz/scripts/limits.ts'
import { play } from '../../../fuzz/scripts/play.ts'
import { parseScript } from '../../../fuzz/scripts/script.ts'

describe('every acknowledged record stays, and no operator is needed', () => {
  test.each([
    [
      'an old copy has fetched once, and is far behind',
      'apart small=1 seed=10: write; kill 3; copy 2; burst +100; burst; kill 2; restore 2; start 2 @10; kill 1; start 3; start 1',
    ],
    [
      'an old copy is cut off while it waits, and is elected again',
      'apart: write; copy 1; write; kill 3; torn 2; kill 1; restore 1; start 1; blip 1; start 2; start 3',
    ],
    [
      'an old copy has a record that was never replicated',
      'apart: write; blip 1 +0; write +1900; copy 1; write; kill 3; torn 2; kill 1; restore 1; start 2; start 1; start 3',
    ],
    ['one holder is empty, and the other has a torn write', 'apart: write; kill 3; torn 2; kill 1; wipe 1; start 1; start 2; start 3'],
    [
      'one of two replicas is an old copy, and the other has a torn write',
      'together replicas=2: write; copy 2; write; torn 1; kill 2; restore 2; start 1',
    ],
    [
      'the only holder gives up its history, and a former leader has a record that was never replicated',
      'together minIsr=1: write; copy 3; isolate 1 +0; write +100; kill 1; heal; write; stop 3; power 2; restore 3; start 1; start 3',
    ],
    [
      'one holder is an old copy, and the other has a damaged end and another history',
      'together: write; copy 1; write; kill 3; kill 1; power 2; restore 1; start 1; flip 2',
    ],
    ['one of two voters is demoted when its disk has healed', 'together: write; unvote 2 +100; hang 3; wait'],
    [
      'a replica is removed while its node gives up its history',
      'together seed=6209721: copy 3 +0; kill 1; stop 3; blip 2; power 2; restore 3; start 3 +0; start 1 @5; start 2 @15; remove 2; write',
    ],
    ['a broker is demoted twice, and returns after minutes', 'apart: write; hang 1; wait; blip 3; wait'],
    [
      'a replica whose disk hangs is elected alone, and all three are needed',
      'apart partitions=3 minIsr=3: write; write @1; hang 1; kill 3; kill 2; start 2; start 3',
    ],
    [
      'one holder is an old copy, and another history has removed the replica of the other',
      'together: write; copy 1; write; remove 2 +0; power 3; power 1; restore 1',
    ],
    [
      'a leader gets its first follower, whose disk has just hung',
      'together replicas=2 seed=6411554: hang 2; remove 2; unvote 3; hang 3; add 3; write; write',
    ],
    [
      'an old copy leads, and cannot take the records of another history',
      'together minIsr=3 seed=1465608270: write +0; copy 3 @10; torn 1; kill 3; kill 2; restore 3; start 1; start 3',
    ],
    [
      'a leader that was found to lack records is elected again as the last known one',
      'together: copy 1; write; kill 2; kill 1; kill 3; restore 1; start 2; start 1; start 3 @5; copy 3 +100; kill 3; restore 3',
    ],
    [
      'that leader has stored a later epoch than the replicas that have the records',
      'together: write; copy 1; write; kill 2; kill 1; kill 3; restore 1; start 2; start 1; start 3 @5; copy 3 +100; kill 3; restore 3',
    ],
    [
      'a holder with another history offers its records to an old copy, while a client writes with acks=1',
      'together: copy 1; write; kill 2; kill 1; kill 3; restore 1; start 2; start 1; trickle +0; start 3 @5; copy 3 +100; kill 3; restore 3',
    ],
    [
      'a follower reports an old copy that leads, and unclean elections are allowed',
      'apart unclean=1: write; copy 1; write; kill 2; kill 3; kill 1; restore 1; start 1; wait; start 2',
    ],
    [
      'a controller that was cut off unfences an empty replica first, and unclean elections are allowed',
      'apart unclean=1 seed=1821714068: isolate 2 @20; remove 3 @4; write @2; isolate 4 +0; write; write; write; write',
    ],
    [
      'the only holder returns with an empty disk during an unclean election, and the complete replica comes last',
      'apart minIsr=1 unclean=1: write; kill 3; write; kill 2; kill 1; wipe 1; start 3; start 1; start 2',
    ],
    [
      'a replica is in sync again after a torn write, gets no record, and is the only sound holder after the next crash',
      'together seed=18286828: write; kill 3; torn 1; kill 2; wipe 3; start 1; start 2; start 3 +100; kill 1; kill 2; kill 3; nofolder 2',
    ],
    ['a disk hangs while only a read of an index waits for it', 'apart compact=1: compact; kill 1; start 1; hang 1'],
    ['one voter has a new disk, and the disk of another hangs', 'together: write; kill 1; kill 3; wipe 3; start 3; start 1; hang 1'],
    [
      'the controller changes while a node with a new disk waits for its former session',
      'together: power 1; power 3; wipe 3; start 1 +0; write; start 3 +100; kill 2; kill 1; wait; start 1; start 2; write',
    ],
    ['a leader is demoted when the controller returns', 'apart: write; delete; stop 4 +100; hang 1; hang 3; wait; start 4'],
    ['a leader is killed within a transaction', 'together: begin; kill 1; commit; begin; kill 2 +0; abort; start 1; start 2'],
    ['a disk dies, and its node gets its vote back', 'together: write; kill 2; wipe 2; start 2; vote 2; kill 1; write'],
    ['five brokers lose their power', 'together brokers=5 voters=5 replicas=5: write; burst @3; blackout'],
    ['a replica misses a tombstone', 'apart compact=1: write; write; kill 3; delete; compact; start 3'],
    ['a replica misses an abort marker', 'together compact=1: begin; kill 3; abort; compact; compact; start 3'],
    [
      'a leader takes the records of another history, whose abort marker has expired',
      'together compact=1: copy 1; begin; abort +0; kill 3; compact; begin; kill 2; kill 1; restore 1; start 1; start 3; commit',
    ],
    [
      'a replica moves away while it offers the records of another history',
      'together: copy 1; kill 3; write; kill 2; kill 1; restore 1; start 1; start 3; remove 2',
    ],
    ['keys are deleted and compacted', 'apart compact=1: burst; delete; write; compact; kill 1'],
  ])('%s', async (_, line) => {
    const { script, findings, recordCount } = await play(parseScript(line))
    expect({ findings, script }).toEqual({ findings: [], script: parseScript(line) })
    expect(recordCount).toBeGreaterThan(0)
  })
})

test('an unclean election after a cut link does not wait for a replica that has long been out of sync', async () => {
  const events: string[] = []
  const script = parseScript('apart minIsr=1 unclean=1 seed=1: write; kill 3; wait; isolate 4; wait; heal; write; wait')
  const { findings, recordCount } = await play(script, { onWorld: world => world.logListeners.push(event => events.push(event)) })
  expect({ findings, recordCount }).toEqual({ findings: [], recordCount: 2 })
  expect(events).not.toContain('stopped waiting for other logs')
})

describe('a loss or an outage that the manual allows is counted under its sentence', () => {
  test.each<[Limit[], string]>([
    [['noLeader', 'lastCopy'], 'apart: kill 3; write; kill 2; kill 1; wipe 1; wipe 2'],
    [['noLeader'], 'together: copy 2; write; blip 1; power 2 +100; torn 3; restore 2; start 3'],
    [['noLeader'], 'apart minIsr=1 seed=6: write; wait; blackout; nofolder 1'],
    [
      ['onlyHolder', 'displaced'],
      'apart minIsr=1 compact=1 seed=6006564: burst; copy 2; kill 1; delete; compact; kill 3; kill 2; restore 2',
    ],
    [['noController'], 'together: copy 1; kill 2; kill 1; kill 3; restore 1; start 1; start 2; kill 1; restore 1'],
    [['late'], 'apart: write; copy 1; kill 3; write; kill 2; kill 1; restore 1; start 1; start 3; wait; write'],
    [['onlyHolder'], 'apart minIsr=1: write; copy 1; write; kill 3; kill 2; kill 1; restore 1; start 1; write'],
    [['onlyHolder'], 'apart: begin; copy 2; kill 3; commit @2; delete; minisr; torn 1; begin; kill 2; restore 2'],
    [['unclean'], 'apart: write; kill 3; write; kill 2; kill 1; start 3; unclean; minisr; write'],
    [['unclean'], 'apart minIsr=1 unclean=1 seed=3: write; blip 3 +0; write; copy 2 @4; blackout; start 3'],
    [['twoCopies'], 'apart: write; copy 1; copy 2; write; kill 3; kill 2; kill 1; restore 1; restore 2; start 1; start 2; write'],
    [['noController', 'lastCopy'], 'together: write; kill 3; write; kill 2; kill 1; wipe 1; wipe 2'],
    [['noController'], 'together: write; copy 1; copy 2; write; stop 1; stop 2; stop 3; restore 1; restore 2; start 3'],
    [['twoHistories'], 'together: write; kill 3; copy 1; minisr; minisr; write; kill 2; kill 1; restore 1; start 1; start 3; wait; write'],
    [['movedAway'], 'together partitions=3 seed=2641: copy 1; kill 3; write; kill 2; kill 1; restore 1; start 1; start 3; remove 2'],
    [['olderHistory'], 'apart voters=3: copy 6; kill 4; kill 5; kill 6; restore 6; start 4; start 6; write'],
    [['olderHistory'], 'apart voters=3: copy 6; kill 4; kill 5; kill 3; kill 6; restore 6; start 4; start 6; write'],
    [['expiredTombstone'], 'together compact=1: write; copy 1; kill 3; delete; compact; kill 2; kill 1; restore 1; start 3; start 1'],
    [
      ['noLeader', 'twoHistories'],
      'together: begin; copy 3; torn 1; write; kill 3; power 2; restore 3; start 3; start 1; start 2 @7; stop 3; wait',
    ],
    [['damagedLog'], 'apart: kill 3; write; kill 2; copy 1; stop 1; restore 1; flip 2; start 1; kill 1; start 2; wait'],
    [['damagedLog'], 'apart: write; kill 3; torn 1; kill 2; start 1; kill 1; flip 2; start 2; wait'],
    [['onlyHolder', 'notSetAside'], 'apart minIsr=1: write @5; hang 2; heal; write; kill 1; copy 3; write; kill 2; kill 3; restore 3'],
    [['noLeader'], 'together minIsr=1 seed=6423275: begin; copy 3; stop 2; power 3; minisr; stop 1 +100; restore 3'],
    [['lostMarker', 'lastCopy'], 'apart compact=1: kill 2; compact; begin; compact; copy 3; abort; kill 3; kill 1; restore 3; shorten 1'],
    [['lostMarker'], 'apart compact=1: kill 2; begin; copy 3; abort; kill 3; begin; kill 1; restore 3; shorten 1; commit'],
    [['onlyHolder'], 'apart minIsr=1 compact=1: copy 3; stop 2; write; kill 1; kill 3; restore 3; start 2; start 3; trickle'],
    [['allDisks'], 'together: write; blackout; wipe 1; wipe 2; wipe 3'],
  ])('%j: %s', async (limits, line) => {
    const { findings } = await play(parseScript(line))
    expect([...new Set(findings.map(({ limit }) => limit))]).toEqual(limits)
  })
})
