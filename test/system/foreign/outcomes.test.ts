import { expect, test } from 'vitest'
import { outcomesOf } from './outcomes.ts'

const GO = '=== RUN   TestA\n=== RUN   TestA/b\n--- PASS: TestA (0.1s)\n    --- PASS: TestA/b (0.1s)\n'
const WHOLE = 'the run as a whole'

test.each([
  ['a healthy run of Go', GO, 0, { passed: ['TestA'], failed: [] }],
  ['a listed failure', `${GO}--- FAIL: TestKnown (1s)`, 1, { failed: [], leftOut: ['TestKnown'] }],
  ['another failure', `${GO}--- FAIL: TestB (1s)`, 1, { failed: ['TestB'] }],
  ['a test that never ends', `${GO}=== RUN   TestB\n`, 0, { failed: ['TestB'] }],
  ['a panic in a listed test', `${GO}--- FAIL: TestKnown (1s)\npanic: nil`, 0, { failed: [WHOLE] }],
  [
    'a run of pytest',
    'PASSED a.py::x\nSKIPPED a.py::y - no\nFAILED a.py::z - 1',
    1,
    { passed: ['a.py::x'], failed: ['a.py::z'], leftOut: ['a.py::y'] },
  ],
  ['a failed teardown', 'PASSED a.py::x\nERROR a.py::x', 1, { failed: ['a.py::x', WHOLE] }],
  ['a run of Cargo', 'test a ... ok\ntest b ... ignored, no\ntest with_java ... ok', 0, { passed: ['a'], leftOut: ['b', 'with_java'] }],
  ['a name in two files', 'test a ... FAILED\ntest a ... ok', 101, { failed: ['a'] }],
  ['a crash beside a listed failure', 'test a ... ok\ntest TestKnown ... FAILED\n(signal: 6, SIGABRT)', 101, { failed: [WHOLE] }],
  ['a run of Jest', '  ✓ reads it (5 ms)\n  ✕ writes it', 1, { passed: ['reads it'], failed: ['writes it'] }],
  ['a run that skips all', 'SKIPPED a.py::y', 0, { failed: [WHOLE] }],
])('the outcomes of %s', (_, output, code, expected) => {
  expect(outcomesOf({ output, code }, { mayFail: { TestKnown: 'Kafka too' }, hollow: /java/, passCount: 1 })).toMatchObject(expected)
})
