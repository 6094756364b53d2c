import { expect, test } from 'vitest'
import { hasAtomics } from '../../../src/util/native/processor.ts'

test.each([
  ['a Cortex-A72', [6, 4096, 16, 0x8fb, 0, 0], false],
  ['a Neoverse N1', [6, 4096, 16, 0x10119ffb, 0, 0], true],
  ['a processor whose features are not named', [5, 16, 0x100, 0x100], false],
])('%s has atomic instructions: %j says %s', (_, words, expected) =>
  expect(hasAtomics(Buffer.from(BigUint64Array.from(words, BigInt).buffer))).toBe(expected),
)
