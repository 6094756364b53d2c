// Which records `consumer.run()` processes at the same time.
import { expect, test } from 'vitest'
import type { ConsumedRecord } from '../../../src/client/api.ts'
import {
  addRecord,
  beginJob,
  dropRecords,
  endJob,
  firstUnfinished,
  hasSpace,
  isSettled,
  type Job,
  type Lanes,
  type Limit,
  openLanes,
} from '../../../src/client/run/lanes.ts'

/** Records named by partition, key and offset: `0a5` has the key a and offset 5 in partition 0; `0-5` has no key. */
function record(name: string): ConsumedRecord {
  const [partition, key, offset] = [Number(name[0]), name[1]!, Number(name.slice(2))]
  return {
    topic: 't',
    partition,
    offset,
    timestamp: 0,
    key: key === '-' ? null : Buffer.from(key),
    value: null,
    headers: [],
    leaderEpoch: 0,
  }
}
const nameOf = ({ partition, key, offset }: ConsumedRecord) => `${partition}${key ?? '-'}${offset}`

function lanesWith(options: { order?: 'partition' | 'key'; concurrency?: number; maxRecords?: number }, names: string): Lanes {
  const lanes = openLanes({ order: 'partition', concurrency: 10, maxRecords: 1, ...options })
  for (const name of names.split(' ')) addRecord(lanes, record(name))
  return lanes
}

function beginAll(lanes: Lanes, limitOf = (_partition: string): Limit => 'all'): Job[] {
  const jobs: Job[] = []
  for (let job = beginJob(lanes, limitOf); job !== undefined; job = beginJob(lanes, limitOf)) jobs.push(job)
  return jobs
}
const shown = (jobs: readonly Job[]) => jobs.map(({ records }) => records.map(nameOf).join('+')).join(' ')
const unfinished = (lanes: Lanes) => [...firstUnfinished(lanes).values()].map(nameOf).join(' ')

test.each([
  ['partition', '0a0 0b1 1a0 1a1', '0a0 1a0'],
  ['key', '0a0 0b1 0a2 1a0 1a1', '0a0 0b1 1a0'],
  ['key', '0-0 0-1 0-2', '0-0 0-1 0-2'],
] as const)('in order of the %s, %s begin with %s', (order, names, begun) => {
  expect(shown(beginAll(lanesWith({ order }, names)))).toBe(begun)
})

test('a batch has records of one partition in order', () => {
  const lanes = lanesWith({ maxRecords: 3 }, '0a0 1a0 0b1 0c2 0d3')
  const jobs = beginAll(lanes)
  expect(shown(jobs)).toBe('0a0+0b1+0c2 1a0')
  endJob(lanes, jobs[0]!, true)
  expect(shown(beginAll(lanes))).toBe('0d3')
})

test('there are never more jobs than the concurrency, and partitions take turns', () => {
  const lanes = lanesWith({ concurrency: 1 }, '0a0 0a1 1a0 1a1')
  const order: string[] = []
  for (let jobs = beginAll(lanes); jobs.length > 0; jobs = beginAll(lanes)) {
    expect(jobs.length).toBe(1)
    order.push(shown(jobs))
    endJob(lanes, jobs[0]!, true)
  }
  expect(order).toEqual(['0a0', '1a0', '0a1', '1a1'])
})

test('offsets may be committed up to the first record that is not processed', () => {
  const lanes = lanesWith({ order: 'key' }, '0a0 0b1 0c2')
  const [a, b, c] = beginAll(lanes)
  endJob(lanes, b!, true)
  expect(unfinished(lanes)).toBe('0a0')
  endJob(lanes, a!, true)
  expect(unfinished(lanes)).toBe('0c2')
  endJob(lanes, c!, true)
  expect(unfinished(lanes)).toBe('')
})

test('a record whose job was interrupted comes first again', () => {
  const lanes = lanesWith({}, '0a0 0a1')
  endJob(lanes, beginAll(lanes)[0]!, false)
  expect(unfinished(lanes)).toBe('0a0')
  expect(shown(beginAll(lanes))).toBe('0a0')
})

test('a partition with 500 unfinished records gives no more until half of them are processed', () => {
  const lanes = lanesWith({ maxRecords: 249 }, Array.from({ length: 500 }, (_, offset) => `0a${offset}`).join(' '))
  expect([hasSpace(lanes, 't-0'), hasSpace(lanes, 't-1')]).toEqual([false, true])
  expect(endJob(lanes, beginAll(lanes)[0]!, true)).toBe(false)
  expect(endJob(lanes, beginAll(lanes)[0]!, true)).toBe(true)
  expect(hasSpace(lanes, 't-0')).toBe(true)
})

test('a partition that was given up has no more jobs, and its last one changes nothing', () => {
  const lanes = lanesWith({}, '0a0 0a1 1a0')
  const [job] = beginAll(lanes)
  dropRecords(lanes, 't-0')
  addRecord(lanes, record('0a7'))
  endJob(lanes, job!, true)
  expect(unfinished(lanes)).toBe('1a0 0a7')
  expect(shown(beginAll(lanes))).toBe('0a7')
})

test('partitions that are paused wait', () => {
  const lanes = lanesWith({}, '0a0 1a0')
  expect(shown(beginAll(lanes, partition => (partition === 't-0' ? 'none' : 'all')))).toBe('1a0')
  expect(shown(beginAll(lanes))).toBe('0a0')
})

test('before a partition is given up, the records before the processed ones are processed', () => {
  const lanes = lanesWith({ order: 'key', concurrency: 2 }, '0a0 0a1 0b2 0c3 0a4')
  const [a, b] = beginAll(lanes)
  endJob(lanes, b!, true)
  expect(isSettled(lanes, 't-0')).toBe(false)
  endJob(lanes, a!, true)
  const last = beginAll(lanes, () => 'begun')
  expect(shown(last)).toBe('0a1')
  endJob(lanes, last[0]!, true)
  expect(isSettled(lanes, 't-0')).toBe(true)
  expect(beginAll(lanes, () => 'begun')).toEqual([])
  expect(unfinished(lanes)).toBe('0c3')
})
