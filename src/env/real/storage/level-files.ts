// Checks the files of a LevelDB database before LevelDB opens them. As classic-level sets it up, LevelDB 1.20 believes them:
// - It reads tables without their checksums (table/format.cc), so a flipped bit becomes a wrong key or value.
// - It skips the rest of a block after a damaged record of its log (db/log_reader.cc).
// - It takes a manifest whose end is missing for an older one, and a folder without CURRENT for a new database (db/db_impl.cc).
// After each of these it deletes the files that it does not need, and with them the evidence.
// Formats: doc/log_format.md, doc/table_format.md and db/version_edit.cc of LevelDB.

import * as fs from 'node:fs/promises'
import * as path from 'node:path'
import { crc32c } from '../../../util/crc32c.ts'

const LOG_BLOCK_BYTES = 32 * 1024
/** Checksum u32, length u16, type u8. */
const RECORD_HEADER_BYTES = 7
const RECORD = { full: 1, first: 2, middle: 3, last: 4 } as const
/** The unit in which a disk stores a write, or loses it in a power cut. */
const SECTOR_BYTES = 512
const FOOTER_BYTES = 48
const TABLE_MAGIC = 0xdb4775248b80fb57n
/** Type of compression u8, checksum u32. */
const BLOCK_TRAILER_BYTES = 5
const EDIT = { comparator: 1, logNumber: 2, compactPointer: 5, deletedFile: 6, newFile: 7 } as const

interface Manifest {
  /** Log files from this number on hold writes that are in no table. 0 in a new database. */
  logNumber: number
  /** Sizes of the tables in bytes, by their numbers. */
  readonly tables: Map<number, number>
}

/**
 * @param o.inLog  false: damage in the log files does not count, because the caller can do without any of the last writes
 * @returns the first damage, with the name of its file; undefined if there is none
 */
export async function findDamage(location: string, o: { readonly inLog: boolean }): Promise<string | undefined> {
  const names = await fs.readdir(location)
  const read = (name: string) => fs.readFile(path.join(location, name))
  const logs = names.filter(isLog)
  if (!names.includes('CURRENT')) return logs.length > 0 || names.some(isTable) ? 'CURRENT is missing' : undefined
  const [, manifestName = ''] = /^(MANIFEST-\d+)\n$/.exec((await read('CURRENT')).toString('latin1')) ?? []
  if (!names.includes(manifestName)) return 'CURRENT does not point to an existing manifest'
  const edits = readLog(await read(manifestName))
  if (edits.damagedAt !== undefined) return `${manifestName} is damaged at byte ${edits.damagedAt}`
  const { logNumber, tables } = manifestOf(edits.records)
  if (logNumber > 0 && !logs.includes(fileName(logNumber, 'log')))
    return `${fileName(logNumber, 'log')} is missing, or ${manifestName} is truncated`
  for (const [number, sizeBytes] of tables) {
    const name = fileName(number, 'ldb')
    const fault = names.includes(name) ? tableFault(await read(name), sizeBytes) : 'is missing'
    if (fault !== undefined) return `${name} ${fault}`
  }
  for (const name of o.inLog ? logs.filter(log => Number.parseInt(log, 10) >= logNumber) : []) {
    const { damagedAt } = readLog(await read(name))
    if (damagedAt !== undefined) return `${name} is damaged at byte ${damagedAt}`
  }
  return undefined
}

/** Cuts the log files before their first record that is not whole. */
export async function cutLogs(location: string): Promise<void> {
  let isCut = false
  for (const name of (await fs.readdir(location)).filter(isLog).sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))) {
    const bytes = await fs.readFile(path.join(location, name))
    const sizeBytes: number = isCut ? 0 : readLog(bytes).wholeBytes
    isCut ||= sizeBytes < bytes.length
    if (isCut) await fs.truncate(path.join(location, name), sizeBytes)
  }
}

const isLog = (name: string): boolean => /^\d+\.log$/.test(name)

const isTable = (name: string): boolean => /^\d+\.ldb$/.test(name)

const fileName = (number: number, ending: string): string => `${String(number).padStart(6, '0')}.${ending}`

// ------------------------------------------------------------------------------------------------------------------------------------ logs

/** Reads a log file or a manifest up to its end, up to a write that a crash left unfinished, or up to damage. */
function readLog(bytes: Buffer): { records: Buffer[]; wholeBytes: number; damagedAt: number | undefined } {
  const records: Buffer[] = []
  let parts: Buffer[] = []
  for (let at = 0; at + RECORD_HEADER_BYTES <= bytes.length;) {
    const leftInBlock = LOG_BLOCK_BYTES - (at % LOG_BLOCK_BYTES)
    if (leftInBlock < RECORD_HEADER_BYTES) {
      at += leftInBlock
      continue
    }
    const end = recordEnd(bytes, at)
    if (!isRecord(bytes, at)) return { records, wholeBytes: at, damagedAt: isUnfinished(bytes, at) ? undefined : at }
    const type = bytes[at + 6]
    if (type === RECORD.full || type === RECORD.first) parts = []
    parts.push(bytes.subarray(at + RECORD_HEADER_BYTES, end))
    if (type === RECORD.full || type === RECORD.last) records.push(parts.length === 1 ? parts[0]! : Buffer.concat(parts))
    at = end
  }
  return { records, wholeBytes: bytes.length, damagedAt: undefined }
}

const recordEnd = (bytes: Buffer, at: number): number => at + RECORD_HEADER_BYTES + bytes.readUInt16LE(at + 4)

function isRecord(bytes: Buffer, at: number): boolean {
  const [type, end] = [bytes[at + 6]!, recordEnd(bytes, at)]
  return type >= RECORD.full && type <= RECORD.last && end <= bytes.length && masked(crc32c(bytes, at + 6, end)) === bytes.readUInt32LE(at)
}

/** A crash leaves a file that ends within its last record, or sectors that were never written and read as zeros. */
function isUnfinished(bytes: Buffer, at: number): boolean {
  const end = recordEnd(bytes, at)
  for (let from = at; from < Math.min(end, bytes.length);) {
    const to = from + SECTOR_BYTES - (from % SECTOR_BYTES)
    if (bytes.subarray(from, to).every(byte => byte === 0)) return true
    from = to
  }
  if (end <= bytes.length) return false
  // The length itself may be damaged. Then the record is whole as it stands, or others follow.
  if (masked(crc32c(bytes, at + 6, bytes.length)) === bytes.readUInt32LE(at)) return false
  for (let next = at + RECORD_HEADER_BYTES; next + RECORD_HEADER_BYTES <= bytes.length; next++) if (isRecord(bytes, next)) return false
  return true
}

/** LevelDB stores checksums in this form (util/crc32c.h). */
const masked = (crc: number): number => (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0

function manifestOf(edits: readonly Buffer[]): Manifest {
  const manifest: Manifest = { logNumber: 0, tables: new Map() }
  for (const edit of edits) {
    for (const fields = new Fields(edit); !fields.isAtEnd;) {
      const tag = fields.number()
      if (tag === EDIT.comparator) {
        fields.bytes()
        continue
      }
      // A number, or the level of a table.
      const first = fields.number()
      if (tag === EDIT.logNumber) manifest.logNumber = first
      else if (tag === EDIT.compactPointer) fields.bytes()
      else if (tag === EDIT.deletedFile) manifest.tables.delete(fields.number())
      else if (tag === EDIT.newFile) {
        manifest.tables.set(fields.number(), fields.number())
        fields.bytes()
        fields.bytes()
      }
    }
  }
  return manifest
}

// ---------------------------------------------------------------------------------------------------------------------------------- tables

interface Block {
  readonly at: number
  readonly sizeBytes: number
}

/** The footer names two blocks, which list the blocks of the filter and of the data. */
function tableFault(bytes: Buffer, sizeBytes: number): string | undefined {
  if (bytes.length !== sizeBytes) return `has ${bytes.length} bytes instead of ${sizeBytes}`
  const footerAt = sizeBytes - FOOTER_BYTES
  if (bytes.readBigUInt64LE(sizeBytes - 8) !== TABLE_MAGIC) return `is damaged at byte ${footerAt}`
  const footer = new Fields(bytes.subarray(footerAt))
  for (const list of [footer.block(), footer.block()]) {
    const damaged = isBlock(bytes, list) ? blocksIn(bytes, list).find(block => !isBlock(bytes, block)) : list
    if (damaged !== undefined) return `is damaged in the block at byte ${Math.min(damaged.at, footerAt)}`
  }
  return undefined
}

function isBlock(bytes: Buffer, { at, sizeBytes }: Block): boolean {
  const end = at + sizeBytes
  return end + BLOCK_TRAILER_BYTES <= bytes.length && masked(crc32c(bytes, at, end + 1)) === bytes.readUInt32LE(end + 1)
}

/** Ottla writes no compressed block. Another program may have, and then the blocks that it lists stay unchecked. */
function blocksIn(bytes: Buffer, { at, sizeBytes }: Block): Block[] {
  const end = at + sizeBytes
  if (bytes[end] !== 0) return []
  const restartCount = bytes.readUInt32LE(end - 4)
  const blocks: Block[] = []
  for (const fields = new Fields(bytes.subarray(at, end - 4 * (restartCount + 1))); !fields.isAtEnd;) {
    const [, ownKeyBytes, valueBytes] = [fields.number(), fields.number(), fields.number()]
    fields.bytes(ownKeyBytes)
    blocks.push(new Fields(fields.bytes(valueBytes)).block())
  }
  return blocks
}

/** Reads varints, and bytes after their length. Beyond the end there are zeros. */
class Fields {
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length
  }

  number(): number {
    for (let value = 0, factor = 1; ; factor *= 0x80) {
      const byte = this.#bytes[this.#at++] ?? 0
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
  }

  bytes(length = this.number()): Buffer {
    return this.#bytes.subarray(this.#at, (this.#at += length))
  }

  block(): Block {
    return { at: this.number(), sizeBytes: this.number() }
  }
}
