// The file of a snapshot. Later releases must read it, so it is simple:
//   line 1: {"ottla":"snapshot","version":1,"crc32c":…} – the checksum is that of the bytes that the other lines hold
//   other lines: base64 of gzip of: uint32 length of the index, the index as JSON, then the parts one after another
// The index names the files and stores of each node, and the part that each of them has. Replicas with equal files share a part.
// A store is a part too: uint32 length, key, uint32 length, value, and so on. Numbers are big-endian.
// The directories inside have the format of data directories, which every later release opens.
// The file is text, because version control and editors may convert line ends and encodings of any file.
import { PagedBytes } from '../../../env/memory/bytes.ts'
import { OrderedMap } from '../../../env/memory/ordered-map.ts'
import { gzipPack, gzipUnpack } from '../../../protocol/compression/gzip.ts'
import { crc32c } from '../../../util/crc32c.ts'
import { plainText } from '../../../util/quote.ts'
import { decodeText } from '../../../util/saved-text.ts'
import type { NodeProperties } from '../embedded/properties.ts'
import type { DiskImage } from './disk-image.ts'
import type { ClusterState } from './snapshot.ts'

const VERSION = 1
const LINE = /.{1,120}/g
const MAX_BYTES = 2 ** 31 - 1
const CONFLICT = /^<{7} /m

interface NodeIndex {
  readonly id: number
  readonly folders: readonly string[]
  /** Path and number of the part. */
  readonly files: readonly (readonly [string, number])[]
  readonly stores: readonly (readonly [string, number])[]
}

interface Index {
  readonly config: NodeProperties
  readonly nodeConfig: Readonly<Record<number, NodeProperties>>
  readonly nodes: readonly NodeIndex[]
  /** Size of each part in bytes. */
  readonly parts: readonly number[]
}

export function writeSnapshot({ config, nodeConfig, disks }: ClusterState): string {
  const parts = new Parts()
  const nodes = [...disks].map(
    ([id, { folders, files, stores }]): NodeIndex => ({
      id,
      folders,
      files: [...files].map(([path, bytes]) => [path, parts.add(bytes.read(0, bytes.size))] as const),
      stores: [...stores].map(([path, map]) => [path, parts.add(storeBytes(map))] as const),
    }),
  )
  const index: Index = { config, nodeConfig, nodes, parts: parts.all.map(({ length }) => length) }
  const indexBytes = Buffer.from(JSON.stringify(index))
  const packed = gzipPack(Buffer.concat([uint32(indexBytes.length), indexBytes, ...parts.all]))
  const head = { ottla: 'snapshot', version: VERSION, crc32c: checksum(packed) }
  return `${JSON.stringify(head)}\n${packed.toString('base64').match(LINE)!.join('\n')}\n`
}

/** @throws Error with the reason if the bytes are no whole snapshot */
export function readSnapshot(file: Uint8Array, name: string): ClusterState {
  const refuse = (reason: string, cause?: unknown) => new Error(`${plainText(name)} ${reason}`, { cause })
  let text: string
  try {
    text = decodeText(file)
  } catch (error) {
    throw refuse('is not an Ottla snapshot: it is not text.', error)
  }
  const start = text.trimStart()
  if (start === '') throw refuse('is empty.')
  if (start.startsWith('version https://git-lfs.')) throw refuse('is only a Git LFS pointer. Fetch the file: git lfs pull')
  if (CONFLICT.test(start)) throw refuse('contains merge conflict markers. Take one side: git checkout --ours, or --theirs.')
  const end = start.indexOf('}') + 1
  const head = headOf(start.slice(0, end))
  if (head === undefined) throw refuse('is not an Ottla snapshot: its first line is not the snapshot header.')
  if (head.version > VERSION)
    throw refuse(`was written by a newer Ottla (format ${head.version}; this release supports ${VERSION}). Use that version.`)
  const packed = Buffer.from(start.slice(end), 'base64')
  if (checksum(packed) !== head.crc32c)
    throw refuse('is damaged: its end is missing, or characters were changed. Write it again with save().')
  const bytes = gzipUnpack(packed, MAX_BYTES)
  const indexEnd = 4 + bytes.readUInt32BE(0)
  const { config, nodeConfig, nodes, parts: sizes } = JSON.parse(bytes.toString('utf8', 4, indexEnd)) as Index
  const parts: Buffer[] = []
  let at = indexEnd
  for (const size of sizes) parts.push(bytes.subarray(at, (at += size)))
  const diskOf = ({ folders, files, stores }: NodeIndex): DiskImage => ({
    folders,
    files: new Map(files.map(([path, part]) => [path, fileOf(parts[part]!)])),
    stores: new Map(stores.map(([path, part]) => [path, storeOf(parts[part]!)])),
  })
  return { config, nodeConfig, disks: new Map(nodes.map(node => [node.id, diskOf(node)])) }
}

function headOf(line: string): { readonly version: number; readonly crc32c: number } | undefined {
  try {
    const head = JSON.parse(line)
    return head.ottla === 'snapshot' && Number.isInteger(head.version) ? head : undefined
  } catch {
    return undefined
  }
}

/** Equal parts are stored once. */
class Parts {
  readonly all: Buffer[] = []
  readonly #byChecksum = new Map<string, number[]>()

  add(bytes: Buffer): number {
    const key = `${bytes.length} ${checksum(bytes)}`
    const alike = this.#byChecksum.get(key) ?? []
    const known = alike.find(part => this.all[part]!.equals(bytes))
    if (known !== undefined) return known
    this.#byChecksum.set(key, [...alike, this.all.length])
    return this.all.push(bytes) - 1
  }
}

function storeBytes(map: OrderedMap<Buffer>): Buffer {
  return Buffer.concat(
    map.range({}).flatMap(([key, value]) => [uint32(key.length), Buffer.from(key, 'latin1'), uint32(value.length), value]),
  )
}

function storeOf(bytes: Buffer): OrderedMap<Buffer> {
  const map = new OrderedMap<Buffer>()
  for (let at = 0; at < bytes.length;) {
    const keyEnd = at + 4 + bytes.readUInt32BE(at)
    const valueEnd = keyEnd + 4 + bytes.readUInt32BE(keyEnd)
    map.set(bytes.toString('latin1', at + 4, keyEnd), bytes.subarray(keyEnd + 4, valueEnd))
    at = valueEnd
  }
  return map
}

function fileOf(bytes: Buffer): PagedBytes {
  const file = new PagedBytes()
  file.write(bytes, 0)
  return file
}

function checksum(bytes: Buffer): number {
  return crc32c(bytes, 0, bytes.length) >>> 0
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}
