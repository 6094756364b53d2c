// Reads what was set aside in a data directory (set-aside.ts), for the operator. The node may run meanwhile.

import type { Disk } from '../../env/env.ts'
import * as batch from '../../protocol/batch.ts'
import { type DecodedRecord, decodeBatch } from '../../protocol/records.ts'
import { readProducerBatch } from '../batches/producer-batch.ts'
import { findHeader, walkFile } from '../batches/walk.ts'
import { listIfThere, SET_ASIDE, sizeOfFolder } from './set-aside.ts'

const DATABASE = /^(index|meta)\.damaged-\d+$/
/** A segment, or its end. */
const SEGMENT = /^\d{20}\.log(\.from-\d+)?$/
/** Bytes of batches that are held in memory at a time. */
const PART_BYTES = 4 * 1024 * 1024
const MAX_UNPACKED_BYTES = 1024 * 1024 * 1024

export interface SetAsideEntry {
  /** Its number in `logs/set-aside`, or the name of a damaged database. Up to 0.4.0, logs could share a number: `1/orders-0`. */
  readonly name: string
  readonly path: string
  readonly sizeBytes: number
  /** Undefined if it holds no log. */
  readonly log: { readonly topic: string; readonly partition: number; readonly segments: readonly string[] } | undefined
}

export interface IntactRecords {
  readonly count: number
  /** Both are -1 without records. */
  readonly firstOffset: number
  readonly lastOffset: number
}

/** Oldest first, and damaged databases last. */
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

/** Counts the records in intact batches. Those of transactions count however these ended. */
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

/** Yields the records of each intact batch. `isCommitted` is false for a transaction that was aborted, or whose end is not here. */
export async function* readIntact(
  disk: Disk,
  { log }: SetAsideEntry,
): AsyncGenerator<{ readonly records: DecodedRecord[]; readonly isCommitted: boolean }> {
  const segments = log?.segments ?? []
  /** By producer id: whether each of its next transactions was committed. */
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

/** Yields the batches with a right checksum. After damage, the next one is searched byte by byte. */
async function* intactBatches(disk: Disk, paths: readonly string[]): AsyncGenerator<Buffer> {
  for (const path of paths) {
    const file = await disk.open(path, 'read')
    try {
      for (let from: number | undefined = 0; from !== undefined && from < file.size; ) {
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
