import { expect, test } from 'vitest'
import type { Claim } from '../../../src/archive/format/claims.ts'
import { type Found, isNewer, standingOf } from '../../../src/archive/ownership/standing.ts'

const known = { id: 'a', generation: 1, sinceMs: 5, foreignEpochs: [] }
const keptNote = { epoch: 2, sequence: 7, timeMs: 9, writerId: 'w' }
const claim = { clusterId: 'ours', broker: {} } as Claim
const EMPTY: Found = {
  claim: undefined,
  highestEpoch: 0,
  identity: undefined,
  hasKeptNote: false,
  hasKeptClaim: false,
  reachesKeptNote: false,
}
const USED = { ...EMPTY, claim, highestEpoch: 2, reachesKeptNote: true }
const [A, B] = ['a', 'b'].map(id => ({ ...USED, identity: { id, timeMs: 0 } })) as [Found, Found]

test.each([
  ['a new or restored cluster at an empty address', {}, EMPTY, 'new'],
  ['a blank node at the archive of its cluster', {}, A, 'own'],
  ['a node at its archive', { known, keptNote }, { ...A, hasKeptNote: true, hasKeptClaim: true }, 'own'],
  ['a node whose note has expired', { known, keptNote }, A, 'own'],
  ['a node whose archive has lost its identity', { known, keptNote }, { ...USED, hasKeptClaim: true }, 'own'],
  ['a node of 0.3.0 where its claim is', { keptNote }, { ...USED, hasKeptClaim: true }, 'own'],
  ['a node of 0.3.0 at a second archive of its cluster', { keptNote }, USED, 'another'],
  ['a node of 0.3.0 at an empty address', { keptNote }, EMPTY, 'empty'],
  ['a node at an empty address', { known, keptNote }, EMPTY, 'empty'],
  ['a node at a second archive of its cluster', { known, keptNote }, B, 'another'],
  ['a node at a copy that lacks its note', { known, keptNote }, { ...A, hasKeptClaim: true, reachesKeptNote: false }, 'older copy'],
  ['a node at the archive of another cluster', { known }, { ...A, claim: { ...claim, clusterId: 'theirs' } }, 'foreign'],
  ['a node after a hand-over', { known, keptNote }, { ...B, claim: { ...claim, broker: null } }, 'handed over'],
])('%s', (_, remembered, found, standing) => {
  expect(standingOf({ clusterId: 'ours', known: undefined, keptNote: undefined, ...remembered }, found)).toBe(standing)
})

test('a confirmed archive replaces the one before, and of two first ones the older counts', () => {
  expect(isNewer({ id: 'b', generation: 2, sinceMs: 9, foreignEpochs: [] }, known)).toBe(true)
  expect(isNewer({ id: 'b', generation: 1, sinceMs: 9, foreignEpochs: [] }, known)).toBe(false)
  expect(isNewer({ id: 'b', generation: 1, sinceMs: 1, foreignEpochs: [] }, known)).toBe(true)
  expect(isNewer({ ...known, generation: 2 }, known)).toBe(true)
  expect(isNewer({ ...known, sinceMs: 1 }, known)).toBe(false)
})
