// Simulated stores of objects. They belong to the world, so they outlive every host and its disk.
// A request takes effect at the store, between its two ways over the network, even if its process has ended meanwhile.

import { EnvError } from '../env.ts'
import { collect, copyOf, type ObjectContents, pageOf } from '../memory/objects.ts'
import { OrderedMap } from '../memory/ordered-map.ts'
import {
  type ByteRange,
  checkName,
  checkRange,
  type ListOptions,
  noSuchObject,
  type ObjectBody,
  type ObjectPage,
  type ObjectStore,
  type Objects,
  type PutOptions,
  storeIsClosed,
} from '../objects.ts'
import type { SimProcess } from './host.ts'
import type { SeededRandom } from './random.ts'
import type { SimWorld } from './world.ts'

/** How a store behaves. Chances are probabilities for each request. */
export interface StoreFaults {
  /** Time for each way between a host and the store, in milliseconds. */
  readonly latencyMs: readonly [least: number, most: number]
  /** The request fails and has no effect. 1: the store is away. */
  readonly refusalChance: number
  /** The request takes effect, but fails. */
  readonly lostResponseChance: number
  /** A `put` or a `delete` fails, and takes effect up to `LATE_MS` later. */
  readonly lateEffectChance: number
  /** A `put` of a new name fails, and leaves the first bytes as an object. */
  readonly halfWriteChance: number
  /** Listings show a change up to so many milliseconds late. `get` shows it at once. */
  readonly listingDelayMs: number
  /** A `put` beyond this total size fails with ENOSPC. */
  readonly capacityBytes: number
  /** Requests get no answer until their store is closed, as on a network drive that hangs. */
  readonly hangs: boolean
  /** Objects whose names begin so are listed, and cannot be read: a rule of the bucket has moved them to cold storage. */
  readonly coldPrefix: string | undefined
}

export const HEALTHY_STORE: StoreFaults = {
  latencyMs: [1, 10],
  refusalChance: 0,
  lostResponseChance: 0,
  lateEffectChance: 0,
  halfWriteChance: 0,
  listingDelayMs: 0,
  capacityBytes: Number.POSITIVE_INFINITY,
  hangs: false,
  coldPrefix: undefined,
}

const LATE_MS = 30_000

type Operation = 'put' | 'get' | 'list' | 'delete'

/** All stores of a world. Every address is a store, which is empty at first. */
export class SimStores {
  readonly #world: SimWorld
  readonly #stores = new Map<string, SimStore>()

  constructor(world: SimWorld) {
    this.#world = world
  }

  store(address: string): SimStore {
    let store = this.#stores.get(address)
    if (store === undefined) this.#stores.set(address, (store = new SimStore(this.#world, address)))
    return store
  }

  /** The door of one process. */
  doorOf(process: SimProcess): Objects {
    return {
      open: address => new Promise(resolve => process.later(0, 'open store', () => resolve(new SimClient(process, this.store(address))))),
    }
  }
}

/** The server's side of a store. */
export class SimStore {
  readonly address: string
  /** May be replaced at any time. */
  faults: StoreFaults = HEALTHY_STORE
  /** Change it only through `set`. */
  readonly contents: ObjectContents = new OrderedMap()
  /** Number of requests that have arrived. */
  readonly requests: Record<Operation, number> = { put: 0, get: 0, list: 0, delete: 0 }
  readonly random: SeededRandom
  readonly #world: SimWorld
  /** The contents as listings show them. */
  readonly #listed: ObjectContents = new OrderedMap()
  #sizeBytes = 0

  constructor(world: SimWorld, address: string) {
    this.address = address
    this.random = world.stream(`store ${address}`)
    this.#world = world
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** @param bytes  undefined deletes the object */
  set(name: string, bytes: Buffer | undefined): void {
    const before = setOrDelete(this.contents, name, bytes)
    this.#sizeBytes += (bytes?.length ?? 0) - (before?.length ?? 0)
    const show = (): void => void setOrDelete(this.#listed, name, this.contents.get(name))
    if (this.faults.listingDelayMs === 0) show()
    else this.#world.schedule(this.random.between(0, this.faults.listingDelayMs), 'store lists', show)
  }

  put(name: string, bytes: Buffer, { onlyIfAbsent = false }: PutOptions): boolean | EnvError {
    const before = this.contents.get(name)
    if (onlyIfAbsent && before !== undefined) return false
    if (this.#sizeBytes + bytes.length - (before?.length ?? 0) > this.faults.capacityBytes)
      return new EnvError('ENOSPC', `${this.address} is full`)
    if (before === undefined && this.random.chance(this.faults.halfWriteChance)) {
      this.set(name, bytes.subarray(0, this.random.integer(Math.max(1, bytes.length))))
      return new EnvError('ECONNRESET', `${this.address} closed the connection in the middle of ${name}`)
    }
    this.set(name, bytes)
    return true
  }

  list(options: ListOptions): ObjectPage {
    return pageOf(this.#listed, options)
  }

  /** Carries out a request that has arrived, unless a fault comes first. */
  serve<T>(operation: Operation, perform: () => T | EnvError): T | EnvError {
    const { faults, random } = this
    this.requests[operation]++
    if (random.chance(faults.refusalChance)) return new EnvError('EIO', `${this.address} refused a ${operation}: it is not available`)
    const timeout = (): EnvError => new EnvError('ETIMEDOUT', `${this.address} did not respond to a ${operation}`)
    if ((operation === 'put' || operation === 'delete') && random.chance(faults.lateEffectChance)) {
      this.#world.schedule(random.between(0, LATE_MS), `store: late ${operation}`, () => void perform())
      return timeout()
    }
    const result = perform()
    return random.chance(faults.lostResponseChance) ? timeout() : result
  }
}

function setOrDelete(contents: ObjectContents, name: string, bytes: Buffer | undefined): Buffer | undefined {
  return bytes === undefined ? contents.delete(name) : contents.set(name, bytes)
}

/** A store as one process has opened it. */
class SimClient implements ObjectStore {
  readonly address: string
  readonly #process: SimProcess
  readonly #store: SimStore
  /** Rejects each request that is under way. */
  readonly #underWay = new Set<(error: EnvError) => void>()
  #isClosed = false

  constructor(process: SimProcess, store: SimStore) {
    this.address = store.address
    this.#process = process
    this.#store = store
  }

  async put(name: string, body: ObjectBody, options: PutOptions = {}): Promise<boolean> {
    checkName(name)
    const bytes = await collect(body)
    return this.#request('put', () => this.#store.put(name, bytes, options))
  }

  async get(name: string, range?: ByteRange): Promise<Buffer> {
    checkName(name)
    checkRange(range)
    return this.#request('get', () => {
      const bytes = this.#store.contents.get(name)
      const { coldPrefix } = this.#store.faults
      if (bytes === undefined) return noSuchObject(this.address, name)
      const isCold = coldPrefix !== undefined && name.startsWith(coldPrefix)
      return isCold ? new EnvError('EACCES', `${name} in ${this.address} is in cold storage`) : copyOf(bytes, range)
    })
  }

  list(options: ListOptions): Promise<ObjectPage> {
    return this.#request('list', () => this.#store.list(options))
  }

  async delete(name: string): Promise<void> {
    checkName(name)
    await this.#request('delete', () => this.#store.set(name, undefined))
  }

  close(): Promise<void> {
    this.#isClosed = true
    return new Promise(resolve =>
      this.#process.later(0, 'close store', () => {
        for (const reject of this.#underWay) reject(storeIsClosed(this.address))
        resolve()
      }),
    )
  }

  #request<T>(operation: Operation, perform: () => T | EnvError): Promise<T> {
    const process = this.#process
    const store = this.#store
    const latencyMs = (): number => store.random.between(...store.faults.latencyMs)
    return new Promise((resolve, reject) => {
      const respond = (delayMs: number, result: T | EnvError): void =>
        void process.later(delayMs, `store answers ${operation}`, () => {
          this.#underWay.delete(reject)
          if (result instanceof EnvError) reject(result)
          else resolve(result)
        })
      if (!process.alive) return
      if (this.#isClosed) return respond(0, storeIsClosed(this.address))
      this.#underWay.add(reject)
      if (store.faults.hangs) return
      process.world.schedule(latencyMs(), `store: ${operation}`, () => respond(latencyMs(), store.serve(operation, perform)))
    })
  }
}
