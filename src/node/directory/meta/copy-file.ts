// The format of `meta.copy`: all entries of `meta` at one moment, and every write since. It is a row of frames: length u32, CRC-32C u32,
// and a packed value. The entries count only if a numbered write follows them, so a file that ends among them is of no use.
import { type Env, EnvError, type KvOperation } from '../../../env/env.ts'
import { crc32c } from '../../../util/crc32c.ts'
import { type Packable, pack, unpack } from '../../../util/pack.ts'

export const COPY_FILE = 'meta.copy'

/** Values by their keys in latin1. */
export type Entries = Map<string, Buffer>

export interface Progress {
  /** Number of a write to `meta`. Each write has a higher one than all before it. */
  readonly number: number
  /** LevelDB had made the writes up to this number durable by then. */
  readonly settled: number
}

/** `settled` is the highest one in the file, also behind damage. So if it is above `number`, the copy lacks durable writes. */
export interface Copy extends Progress {
  readonly entries: Entries
  /** Size of the file; undefined if it does not end with a whole frame. */
  readonly sizeBytes: number | undefined
}

export interface KeyRange {
  readonly gte: Uint8Array
  readonly lt: Uint8Array
}

const HEAD_BYTES = 8
const ENTRIES = 1
const BATCH = 2
const CLEAR = 3
const VERSION = 1
/** The first byte of a packed list with up to 7 fields. After damage, the checksum is tried only where a frame may begin. */
const SHORT_LIST = 0x90

type Change = readonly [key: Buffer, value: Buffer | null]

export function entriesFrame(entries: readonly (readonly [key: Buffer, value: Buffer])[]): Buffer {
  return frame(ENTRIES, [entries])
}

export function batchFrame({ number, settled }: Progress, operations: readonly KvOperation[]): Buffer {
  return frame(BATCH, [number, settled, operations.map(each => [each.key, each.type === 'put' ? each.value : null])])
}

export function clearFrame({ number, settled }: Progress, { gte, lt }: KeyRange): Buffer {
  return frame(CLEAR, [number, settled, gte, lt])
}

function frame(type: number, fields: readonly Packable[]): Buffer {
  const body = pack(type, VERSION, fields)
  const head = Buffer.alloc(HEAD_BYTES)
  head.writeUInt32BE(body.length, 0)
  head.writeUInt32BE(crc32c(body, 0, body.length), 4)
  return Buffer.concat([head, body])
}

/**
 * Reads the copy up to its end, or its first damage. Its `number` is -1 if even its entries are not whole.
 * @returns undefined if there is none, or the disk cannot read it
 */
export async function readCopy({ disk, logger }: Pick<Env, 'disk' | 'logger'>, directory: string): Promise<Copy | undefined> {
  try {
    const file = await disk.open(`${directory}/${COPY_FILE}`, 'read')
    return decodeCopy(await file.read(0, file.size).finally(() => file.close()))
  } catch (error) {
    if (!(error instanceof EnvError) || (error.code !== 'ENOENT' && error.code !== 'EIO')) throw error
    if (error.code === 'EIO') logger.log('warn', 'failed to read the copy of the metadata', { error })
    return undefined
  }
}

/** Whether the copy has every write that is known to have been durable. */
export const isWhole = ({ number, settled }: Copy): boolean => number >= settled

function decodeCopy(bytes: Buffer): Copy | undefined {
  const entries: Entries = new Map()
  let [number, settled] = [-1, 0]
  let isIntact = true
  for (let at = 0; at < bytes.length;) {
    const body = bodyAt(bytes, at)
    at += body === undefined ? 1 : HEAD_BYTES + body.length
    isIntact &&= body !== undefined
    if (body === undefined) continue
    const { type, version, fields } = unpack(body, COPY_FILE, body.length)
    // A later release wrote it.
    if (version !== VERSION || type > CLEAR) return undefined
    if (type !== ENTRIES) settled = Math.max(settled, fields[1] as number)
    if (!isIntact) continue
    if (type === CLEAR) clear(entries, { gte: fields[2] as Buffer, lt: fields[3] as Buffer })
    else change(entries, fields.at(-1) as readonly Change[])
    if (type !== ENTRIES) number = fields[0] as number
  }
  return { number, settled, entries, sizeBytes: isIntact ? bytes.length : undefined }
}

function bodyAt(bytes: Buffer, at: number): Buffer | undefined {
  const start = at + HEAD_BYTES
  if (start + 1 >= bytes.length || (bytes[start]! & 0xf8) !== SHORT_LIST || bytes[start + 1]! > 0x7f) return undefined
  const end = start + bytes.readUInt32BE(at)
  return end > start && end <= bytes.length && crc32c(bytes, start, end) === bytes.readUInt32BE(at + 4)
    ? bytes.subarray(start, end)
    : undefined
}

function change(entries: Entries, changes: readonly Change[]): void {
  for (const [key, value] of changes) {
    if (value === null) entries.delete(key.toString('latin1'))
    else entries.set(key.toString('latin1'), value)
  }
}

function clear(entries: Entries, range: { readonly gte: Buffer; readonly lt: Buffer }): void {
  const [gte, lt] = [range.gte.toString('latin1'), range.lt.toString('latin1')]
  for (const key of entries.keys()) if (key >= gte && key < lt) entries.delete(key)
}
