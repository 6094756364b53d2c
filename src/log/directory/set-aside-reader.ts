// Reads the damaged data that a node has set aside (set-aside.ts), for the `ottla set-aside` commands. The node may be running.

import type { Disk } from '../../env/env.ts'
import * as batch from '../../protocol/batch.ts'
import { type DecodedRecord, decodeBatch } from '../../protocol/records.ts'
import { readProducerBatch } from '../batches/producer-batch.ts'
import { findHeader, walkFile } from '../batches/walk.ts'
import { listIfThere, SET_ASIDE, sizeOfFolder } from './set-aside.ts'

const DATABASE = /^(index|meta)\.damaged-\d+$/
/** Matches the name of a whole segment file, or of a segment's tail that was copied from a byte position on. */
const SEGMENT = /^\d{20}\.log(\.from-\d+)?$/
/** A segment file is read in parts of about this size, to limit memory use. */
const PART_BYTES = 4 * 1024 * 1024
const MAX_UNPACKED_BYTES = 1024 * 1024 * 1024

export interface SetAsideEntry {
  /**
   * The entry's numbered folder in `logs/set-aside`, such as `1`, or a damaged database's name. Releases up to 0.4.0 could put several logs
   * into one numbered folder. The name then includes the partition: `1/orders-0`.
   */
  readonly name: string
  readonly path: string
  readonly sizeBytes: number
  /** The partition and its segment files. Undefined if the entry is not a log, such as a damaged database. */
  readonly log: { readonly topic: string; readonly partition: number; readonly segments: readonly string[] } | undefined
}

export interface IntactRecords {
  readonly count: number
  /** Offset of the first intact record. It is -1, as is `lastOffset`, if there is none. */
  readonly firstOffset: number
  readonly lastOffset: number
}

/** Lists everything that was set aside: logs, oldest first, and then damaged databases. */
export async function listSetAside(disk: Disk, directory: string): Promise<SetAsideEntry[]> {
  const root = `${directory}/logs/${SET_ASIDE}`
  const numbered = (await foldersIn(disk, root)).filter(name => /^\d+$/.test(name)).sort((a, b) => Number(a) - Number(b))
  const databases = (await foldersIn(disk, directory)).filter(name => DATABASE.test(name))
  const entries: SetAsideEntry[] = []
  for (const name of [...numbered, ...databases]) {
    const path = `${DATABASE.test(name) ? directory : root}/${name}`
    const folders = await foldersIn(disk, path)
    for (const folder of folders.length === 0 ? [''] : folders) {
      const own = folders.length > 1 ? { name: `${name}/${folder}`, path: `${path}/${folder}` } : { name, path }
      entries.push({ ...own, sizeBytes: await sizeOfFolder(disk, own.path), log: await logIn(disk, path, folder) })
    }
  }
  return entries
}

async function foldersIn(disk: Disk, path: string): Promise<string[]> {
  return (await listIfThere(disk, path)).filter(({ kind }) => kind === 'directory').map(({ name }) => name)
}

async function logIn(disk: Disk, path: string, folder: string): Promise<SetAsideEntry['log']> {
  const [, topic, partition] = /^(?:[0-9a-f]+~)?(.+)-(\d+)$/.exec(folder) ?? []
  if (topic === undefined) return undefined
  const files = (await disk.list(`${path}/${folder}`)).filter(({ name, kind }) => kind === 'file' && SEGMENT.test(name))
  return { topic, partition: Number(partition), segments: files.map(({ name }) => `${path}/${folder}/${name}`) }
}

/** Counts the records in intact batches, including those of aborted and open transactions. */
export async function countIntact(disk: Disk, { log }: SetAsideEntry): Promise<IntactRecords> {
  const found = { count: 0, firstOffset: -1, lastOffset: -1 }
  for await (const b of intactBatches(disk, log?.segments ?? [])) {
    if (batch.isControl(b, 0)) continue
    if (found.count === 0) found.firstOffset = batch.baseOffset(b, 0)
    found.count += batch.recordCount(b, 0)
    found.lastOffset = batch.lastOffset(b, 0)
  }
  return found
}

/**
 * Yields the records of each intact batch. `isCommitted` is false for a transaction that was aborted, or whose marker is not in these
 * files.
 */
export async function* readIntact(
  disk: Disk,
  { log }: SetAsideEntry,
): AsyncGenerator<{ readonly records: DecodedRecord[]; readonly isCommitted: boolean }> {
  const segments = log?.segments ?? []
  /** For each producer id, the outcomes of its transactions: true for a commit, false for an abort. */
  const outcomes = new Map<number, boolean[]>()
  for await (const b of intactBatches(disk, segments)) {
    const marker = batch.isControl(b, 0) ? readProducerBatch(b, 0) : undefined
    if (marker?.type !== 'marker') continue
    if (!outcomes.has(marker.producerId)) outcomes.set(marker.producerId, [])
    outcomes.get(marker.producerId)!.push(!marker.aborts)
  }
  for (const ofProducer of outcomes.values()) ofProducer.reverse()
  for await (const b of intactBatches(disk, segments)) {
    const next = outcomes.get(batch.producerId(b, 0))
    if (batch.isControl(b, 0)) next?.pop()
    else {
      const isCommitted = !batch.isTransactional(b, 0) || next?.at(-1) === true
      yield { records: decodeBatch(b, 0, { maxBytes: MAX_UNPACKED_BYTES }), isCommitted }
    }
  }
}

/** Yields the batches that have a valid checksum. After a damaged batch, it searches byte by byte for the next header. */
async function* intactBatches(disk: Disk, paths: readonly string[]): AsyncGenerator<Buffer> {
  for (const path of paths) {
    const file = await disk.open(path, 'read')
    try {
      for (let from: number | undefined = 0; from !== undefined && from < file.size;) {
        const start: number = from
        const part: Buffer[] = []
        const take = (b: Buffer, p: number, position: number): boolean => {
          if (position - start >= PART_BYTES || !batch.crcIsValid(b, p)) return false
          part.push(b.subarray(p, p + batch.batchSize(b, p)))
          return true
        }
        const { position } = await walkFile(file, { from, to: file.size, whole: true }, take)
        yield* part
        from = position > start ? position : await findHeader(file, start + 1, () => true)
      }
    } finally {
      await file.close()
    }
  }
}
