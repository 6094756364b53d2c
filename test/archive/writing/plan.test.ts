import { expect, test } from 'vitest'
import type { ArchivedPartition, Extent, ExtentKind } from '../../../src/archive/format/catalogue.ts'
import { changeOf, fitForTail, isWorthCopyingAnew, type LedLog, nextOfBacklog, nextReplacement } from '../../../src/archive/writing/plan.ts'
import { grown } from '../small-archive.ts'

const ID = { topicId: 't', partition: 0 }
const MIB = 1024 * 1024

/** @param text  such as 'segment 0-10, tail 10-12' */
function extents(text: string): Extent[] {
  return [...text.matchAll(/(\w+) (\d+)-(\d+)/g)].map(([name, kind, base, end]) => {
    const bytes = { name, position: 0, sizeBytes: 1, checksum: 0, maxTimestamp: 0, copiedAtMs: 0 }
    return { kind: kind as ExtentKind, baseOffset: Number(base), endOffset: Number(end), ...bytes }
  })
}

function textOf(copies: readonly (Pick<Extent, 'kind' | 'baseOffset' | 'endOffset'> | undefined)[]): string {
  return copies.map(copy => (copy === undefined ? '' : `${copy.kind} ${copy.baseOffset}-${copy.endOffset}`)).join(', ')
}

const archived = (text: string): ArchivedPartition => grown(ID, extents(text))

/** Segments of 100 records, and an open one with 50. */
const LOG: LedLog = {
  ...ID,
  logStartOffset: 0,
  logEndOffset: 350,
  epochs: [{ epoch: 0, startOffset: 0 }],
  segments: [0, 100, 200, 300].map(baseOffset => ({
    baseOffset,
    endOffset: Math.min(350, baseOffset + 100),
    sizeBytes: 100,
    maxTimestamp: 0,
  })),
}

test.each([
  [
    'a tail does not cut into a segment that was finished meanwhile',
    'tail 0-90',
    'tail 90-120, segment 0-100',
    'segment 0-100, tail 100-120',
  ],
  ['nor into a listed one', 'segment 0-100', 'tail 90-120', 'tail 100-120'],
  ['a part replaces tails', 'tail 0-5, tail 5-9', 'tail 9-12, part 0-9', 'part 0-9, tail 9-12'],
  ['copies behind a hole are left out', 'tail 0-5', 'tail 7-9, segment 100-200', ''],
  [
    'so are copies that end behind the cut',
    'tail 0-90',
    'segment 0-100, segment 100-200, segment 200-300',
    'segment 0-100, segment 100-200',
  ],
])('%s', (_, listed, copies, expected) => {
  expect(textOf(changeOf(archived(listed), LOG, extents(copies), 250).extents)).toBe(expected)
})

test('after an unclean election, the archive ends where the new leader began, although its log has grown beyond the archive', () => {
  const listed = { ...archived('tail 0-60'), epochs: LOG.epochs }
  const log = { ...LOG, epochs: [...LOG.epochs, { epoch: 1, startOffset: 20 }] }
  expect(changeOf(listed, log, []).endOffset).toBe(20)
  expect(textOf(changeOf(listed, log, extents('tail 20-90')).extents)).toBe('tail 20-90')
})

test.each([
  ['', 'segment 0-100'],
  ['segment 0-130', 'segment 130-200'],
  ['segment 0-100, tail 100-150', 'part 150-200'],
  ['segment 0-100, tail 100-150, part 150-200', 'segment 100-200'],
  ['segment 0-300, tail 300-310', 'part 310-340'],
  ['segment 0-300, tail 300-340', ''],
])('a large backlog after "%s" goes on with "%s"', (listed, expected) => {
  expect(textOf([nextOfBacklog(archived(listed), LOG, { endOffset: 340, mayCopySegment: true })])).toBe(expected)
})

test.each([
  ['a closed segment is copied', 'segment 0-200, tail 200-320', 0, 'segment 200-300'],
  ['a few young tails stay', 'segment 0-300, tail 300-310, tail 310-320', 0, ''],
  ['many tails become a part', 'segment 0-300, tail 300-310, tail 310-320, tail 320-330', 0, 'part 300-330'],
  ['so does an old one', 'segment 0-300, part 300-310, tail 310-320, part 320-330', 3_600_000, 'part 310-320'],
])('%s', (_, listed, nowMs, expected) => {
  expect(textOf([nextReplacement(archived(listed), LOG, { highWatermark: 350, nowMs, maxTails: 3 })])).toBe(expected)
})

test.each([
  ['when compaction has removed most of it', 'segment 0-300', 2 * MIB, 0, true],
  ['not for a few bytes', 'segment 0-300', 301, 0, false],
  ['but also for these after a week', 'segment 0-300', 301, 8 * 86_400_000, true],
  ['not when nothing was removed', 'segment 0-300', 300, 8 * 86_400_000, false],
  ['not for a segment that reaches into the open one', 'segment 0-320', 2 * MIB, 0, false],
])('a compacted log is copied anew %s', (_, listed, sizeBytes, nowMs, expected) => {
  expect(
    isWorthCopyingAnew(grown(ID, [{ ...extents(listed)[0]!, sizeBytes }]), LOG, nowMs, { removedTo: 0, deleteRetentionMs: 1000 }),
  ).toBe(expected)
})

test.each([
  ['if its copy is larger', 0, 201, true],
  ['if its copy is smaller', 0, 199, true],
  ['but not if it is the same', 0, 200, false],
  ['and not for the bytes below its start', 50, 150, false],
])('a log whose tombstones the archive may have missed is copied anew %s', (_, startOffset, sizeBytes, expected) => {
  const [early, late] = extents(`segment ${startOffset}-100, segment 100-200`)
  const copies = [
    { ...early!, sizeBytes: sizeBytes - 100 },
    { ...late!, sizeBytes: 100, copiedAtMs: 1000 },
  ]
  expect(isWorthCopyingAnew(grown(ID, copies), LOG, 1000, { removedTo: 150, deleteRetentionMs: 1000 })).toBe(expected)
})

test.each([
  ['is copied anew if the store was away', [0, 100, 200], [0, 100, 1100], true],
  ['is copied anew if the store was slow', [0, 100, 200], [0, 600, 1200], true],
  ['is copied anew if the store was away, and its records are from the future', [9000, 9000, 9000], [0, 100, 1100], true],
  ['is not copied anew if the store kept up', [0, 600, 1200], [0, 600, 1200], false],
  ['is not copied anew twice', [0, 100, 200], [5000, 5001, 5002], false],
])('a log that has lost tombstones %s', (_, timestamps, copyTimes, expected) => {
  const copies = extents('segment 0-100, segment 100-200, segment 200-300').map((extent, i) => ({
    ...extent,
    sizeBytes: 101,
    maxTimestamp: timestamps[i]!,
    copiedAtMs: copyTimes[i]!,
  }))
  expect(isWorthCopyingAnew(grown(ID, copies), LOG, 6000, { removedTo: 250, deleteRetentionMs: 1000 })).toBe(expected)
})

test('a tail takes the small backlogs, and at most 256 MiB', () => {
  const sizes = (mibs: number[]) => fitForTail(mibs.map(mib => ({ sizeBytes: mib * MIB }))).map(({ sizeBytes }) => sizeBytes / MIB)
  expect(sizes([33, 2, 1])).toEqual([1, 2])
  expect(sizes(Array(10).fill(30))).toHaveLength(8)
})
