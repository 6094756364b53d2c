// Merges the records of several partitions into one list by their timestamps, and says what has to be read for it. Pure.
// A log can only be read forwards. So a listing backwards reads windows that end where the last one began.
// Each partition keeps its own order, whatever its timestamps say. The cursor holds all that is left, so the server keeps nothing.
import { OperationError } from '../../../operations/failure.ts'
import type { Range } from '../../../operations/records/range-reader.ts'

export type { Range }

export interface Placed {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
}

export interface Cursor {
  readonly isBackwards: boolean
  /** For each partition, the offsets that are not listed yet. */
  readonly ranges: readonly Range[]
  /** The ends of the partitions when the listing began. */
  readonly ends: ReadonlyMap<number, number>
}

interface PartitionScan<R> {
  unread: Range
  /** Records that fit and are not listed yet, the next one first. */
  found: R[]
  /** The timestamp at which `unread` begins in the direction of the listing; undefined before the first record. */
  frontier: number | undefined
}

export interface Listing<R extends Placed> {
  readonly isBackwards: boolean
  readonly limit: number
  readonly scans: ReadonlyMap<number, PartitionScan<R>>
  readonly listed: R[]
}

/** The result of reading a window. */
export interface Read<R> {
  readonly window: Range
  /** The oldest first. With more than `limit`, those that come first in the listing. */
  readonly found: readonly R[]
  /** The timestamp of the record that comes last in the listing; undefined if there was none. */
  readonly frontier: number | undefined
}

export function beginListing<R extends Placed>({ isBackwards, ranges }: Cursor, limit: number): Listing<R> {
  return {
    isBackwards,
    limit,
    listed: [],
    scans: new Map(ranges.map(unread => [unread.partition, { unread, found: [], frontier: undefined }])),
  }
}

/** Lists the records whose turn is certain, and returns the windows that must be read before the next one. Empty: it is complete. */
export function advance<R extends Placed>(listing: Listing<R>, windowLength: number): readonly Range[] {
  const { isBackwards, limit, scans, listed } = listing
  while (listed.length < limit) {
    const next = nextLane(listing)
    const head = next?.found[0]
    const mayComeFirst = ({ unread, found, frontier }: PartitionScan<R>) =>
      found.length === 0 &&
      unread.start < unread.end &&
      (head === undefined || frontier === undefined || isBefore(listing, frontier, head.timestamp))
    const blocking = [...scans.values()].filter(mayComeFirst)
    if (blocking.length > 0 || next === undefined) {
      return blocking.map(({ unread: { partition, start, end } }) =>
        isBackwards
          ? { partition, start: Math.max(start, end - windowLength), end }
          : { partition, start, end: Math.min(end, start + windowLength) },
      )
    }
    listed.push(next.found.shift()!)
  }
  return []
}

export function addRead<R extends Placed>({ isBackwards, limit, scans }: Listing<R>, { window, found, frontier }: Read<R>): void {
  const scan = scans.get(window.partition)!
  scan.found = isBackwards ? found.toReversed() : [...found]
  scan.frontier = frontier ?? scan.frontier
  // Further records of a full window were dropped, so that part is read again.
  const last = found.length >= limit ? scan.found.at(-1)! : undefined
  scan.unread = isBackwards
    ? { ...scan.unread, end: last?.offset ?? window.start }
    : { ...scan.unread, start: last === undefined ? window.end : last.offset + 1 }
}

/** Lists what was found without waiting for the other partitions, and returns the ranges that are left. */
export function finish<R extends Placed>(listing: Listing<R>): readonly Range[] {
  for (let next = nextLane(listing); next !== undefined && listing.listed.length < listing.limit; next = nextLane(listing))
    listing.listed.push(next.found.shift()!)
  return [...listing.scans.values()]
    .map(({ unread, found: [head] }) =>
      head === undefined ? unread : listing.isBackwards ? { ...unread, end: head.offset + 1 } : { ...unread, start: head.offset },
    )
    .filter(({ start, end }) => start < end)
}

function nextLane<R extends Placed>(listing: Listing<R>): PartitionScan<R> | undefined {
  let next: PartitionScan<R> | undefined
  for (const scan of listing.scans.values()) {
    const [head] = scan.found
    if (head !== undefined && (next === undefined || isBefore(listing, head.timestamp, next.found[0]!.timestamp))) next = scan
  }
  return next
}

const isBefore = ({ isBackwards }: { readonly isBackwards: boolean }, a: number, b: number): boolean => (isBackwards ? a > b : a < b)

// A cursor is a letter, then rows of numbers in base 36.

export function encodeCursor({ isBackwards, ranges, ends }: Cursor): string {
  const left = new Map(ranges.map(({ partition, start, end }) => [partition, [start, end - start]]))
  return encodeRows(
    isBackwards ? 'b' : 'f',
    [...ends].map(([partition, end]) => [partition, end, ...(left.get(partition) ?? [0, 0])]),
  )
}

export function decodeCursor(text: string): Cursor {
  const rows = decodeRows(text, /^[bf]/, 4) as [number, number, number, number][]
  return {
    isBackwards: text.startsWith('b'),
    ranges: rows.map(([partition, , start, length]) => ({ partition, start, end: start + length })),
    ends: new Map(rows.map(([partition, end]) => [partition, end])),
  }
}

/** @param positions  the next offset of each partition */
export const encodeBookmarks = (positions: ReadonlyMap<number, number>): string => encodeRows('p', [...positions])
export const decodeBookmarks = (text: string): Map<number, number> => new Map(decodeRows(text, /^p/, 2) as [number, number][])

function encodeRows(letter: string, rows: readonly (readonly number[])[]): string {
  return letter + rows.map(row => row.map(number => number.toString(36)).join('.')).join('_')
}

function decodeRows(text: string, letter: RegExp, width: number): number[][] {
  const rows = (text.length === 1 ? [] : text.slice(1).split('_')).map(row => row.split('.'))
  const isRow = (row: readonly string[]) => row.length === width && row.every(digits => /^[\da-z]{1,10}$/.test(digits))
  if (!letter.test(text) || !rows.every(isRow)) throw new OperationError('invalid', 'The cursor did not come from this route.')
  return rows.map(row => row.map(digits => Number.parseInt(digits, 36)))
}
