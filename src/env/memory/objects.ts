// Stores of objects in memory. Like the disk, their contents outlive the nodes that use them.

import { type Clock, nextTurn } from '../env.ts'
import {
  type ByteRange,
  checkName,
  checkRange,
  chunksOf,
  type ListOptions,
  MAX_PAGE_OBJECTS,
  noSuchObject,
  type ObjectBody,
  type ObjectPage,
  type ObjectStore,
  type Objects,
  type PutOptions,
  storeIsClosed,
} from '../objects.ts'
import { OrderedMap } from './ordered-map.ts'

/** The bytes of each object of a store, by name. */
export type ObjectContents = OrderedMap<Buffer>

/** Every address is a store, which is empty at first. */
export class MemoryObjects implements Objects {
  readonly #clock: Clock
  readonly #stores = new Map<string, ObjectContents>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  async open(address: string): Promise<ObjectStore> {
    await nextTurn(this.#clock)
    return new MemoryObjectStore(this.#clock, address, this.contents(address))
  }

  /** For tests that inspect or damage a store. */
  contents(address: string): ObjectContents {
    let contents = this.#stores.get(address)
    if (contents === undefined) this.#stores.set(address, (contents = new OrderedMap()))
    return contents
  }
}

export class MemoryObjectStore implements ObjectStore {
  readonly address: string
  readonly #clock: Clock
  readonly #contents: ObjectContents
  #isClosed = false

  constructor(clock: Clock, address = 'memory', contents: ObjectContents = new OrderedMap()) {
    this.address = address
    this.#clock = clock
    this.#contents = contents
  }

  async put(name: string, body: ObjectBody, options: PutOptions = {}): Promise<boolean> {
    checkName(name)
    const bytes = await collect(body)
    await this.#turn()
    if (options.onlyIfAbsent === true && this.#contents.get(name) !== undefined) return false
    this.#contents.set(name, bytes)
    return true
  }

  async get(name: string, range?: ByteRange): Promise<Buffer> {
    checkName(name)
    checkRange(range)
    await this.#turn()
    const bytes = this.#contents.get(name)
    if (bytes === undefined) throw noSuchObject(this.address, name)
    return copyOf(bytes, range)
  }

  async list(options: ListOptions): Promise<ObjectPage> {
    await this.#turn()
    return pageOf(this.#contents, options)
  }

  async delete(name: string): Promise<void> {
    checkName(name)
    await this.#turn()
    this.#contents.delete(name)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await nextTurn(this.#clock)
  }

  async #turn(): Promise<void> {
    await nextTurn(this.#clock)
    if (this.#isClosed) throw storeIsClosed(this.address)
  }
}

/** Copies a body into one buffer. */
export async function collect(body: ObjectBody): Promise<Buffer> {
  const copies: Buffer[] = []
  for await (const chunk of chunksOf(body)) copies.push(Buffer.from(chunk))
  return Buffer.concat(copies)
}

export function copyOf(bytes: Buffer, range: ByteRange | undefined): Buffer {
  return Buffer.from(range === undefined ? bytes : bytes.subarray(range.position, range.position + range.length))
}

export function pageOf(contents: ObjectContents, { prefix, after = '', limit = MAX_PAGE_OBJECTS }: ListOptions): ObjectPage {
  const entries = contents.range({ gte: after < prefix ? prefix : `${after}\0`, lt: `${prefix}\xff`, limit: limit + 1 })
  return { objects: entries.slice(0, limit).map(([name, bytes]) => ({ name, sizeBytes: bytes.length })), hasMore: entries.length > limit }
}
