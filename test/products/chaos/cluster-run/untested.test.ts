import { expect, test } from 'vitest'
import { chaosSchedule } from '../../../../src/products/chaos/cluster-run/schedule.ts'
import { type Tested, untestedOf } from '../../../../src/products/chaos/cluster-run/untested.ts'
import type { HistoryEvent } from '../../../../src/products/chaos/judge/history.ts'

/** Each word is a record: its partition, and the time of its acknowledgement or `refused`. */
function historyOf(script: string): HistoryEvent[] {
  return (script.match(/\S+/g) ?? []).flatMap((word, index): HistoryEvent[] => {
    const [[partition, end], id] = [word.split(':'), String(index)]
    return [
      { type: 'sent', id, topic: 'load', partition: Number(partition), producer: 'p', acks: -1, idempotent: true },
      end === 'refused'
        ? { type: 'refused', id, certain: true, reason: 'INVALID_RECORD' }
        : { type: 'acked', id, offset: 0, timeMs: Number(end) },
    ]
  })
}

const OWN: Tested = { lastFaultAtMs: 10, needsFault: true, isSteady: true }
const OTHER: Tested = { lastFaultAtMs: undefined, needsFault: false, isSteady: true }

test.each<[string, Tested, string | undefined]>([
  ['0:11 1:12', OWN, undefined],
  ['0:refused 0:11 1:12', OWN, undefined],
  ['0:1 1:2', OTHER, undefined],
  ['0:11 1:refused', { ...OWN, isSteady: false }, undefined],
  ['', OTHER, 'no record was acknowledged'],
  ['0:refused 1:refused', OTHER, 'no record was acknowledged (INVALID_RECORD)'],
  ['0:1 1:refused', OTHER, 'no record of partition 1 was acknowledged (INVALID_RECORD)'],
  ['0:1 1:2 0:refused', OWN, 'no record was acknowledged since the last fault ended (INVALID_RECORD)'],
  ['0:11 1:2', OWN, 'no record of partition 1 was acknowledged since the last fault ended'],
  ['0:1 1:2', { ...OWN, lastFaultAtMs: undefined }, 'the run was too short for a fault; give it a --duration of 2 s or more'],
])('a run with the records "%s" and %j has left untested: %s', (script, tested, untested) => {
  expect(untestedOf(historyOf(script), tested)).toBe(untested)
})

test('a run of 2 s has a fault, whatever its seed', () => {
  for (let seed = 0; seed < 50; seed++) {
    const schedule = chaosSchedule(seed, { nodes: 3, durationMs: 2000, faults: ['kill'] })
    expect(schedule.map(({ atMs, lastsMs }) => atMs + lastsMs <= 2000)).toEqual([true])
  }
})
