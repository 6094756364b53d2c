// The keys and values of a store, in memory and in the simulation.
import type { KvOperation, KvRange } from '../env.ts'
import { OrderedMap } from './ordered-map.ts'

/** The contents of one store: keys as latin1 strings, values as private copies. */
export class KvContents {
  readonly map: OrderedMap<Buffer>
  openedBy: object | undefined

  constructor(map = new OrderedMap<Buffer>()) {
    this.map = map
  }

  get(key: Uint8Array): Buffer | undefined {
    const value = this.map.get(keyOf(key))
    return value === undefined ? undefined : Buffer.from(value)
  }

  range(range: KvRange): (readonly [key: Buffer, value: Buffer])[] {
    const { gte, lt, reverse, limit } = range
    return this.map
      .range({
        gte: gte === undefined ? undefined : keyOf(gte),
        lt: lt === undefined ? undefined : keyOf(lt),
        reverse: reverse ?? false,
        ...(limit === undefined ? {} : { limit }),
      })
      .map(([key, value]) => [Buffer.from(key, 'latin1'), Buffer.from(value)] as const)
  }

  /**
   * Stores the values without copying them, so they must not change afterwards.
   * @returns the operations that undo these, in the order in which to apply them
   */
  apply(operations: readonly KvOperation[]): KvOperation[] {
    const undo: KvOperation[] = []
    for (const operation of operations) {
      const key = keyOf(operation.key)
      const previous = operation.type === 'put' ? this.map.set(key, bufferOf(operation.value)) : this.map.delete(key)
      const ownKey = Buffer.from(key, 'latin1')
      undo.push(previous === undefined ? { type: 'delete', key: ownKey } : { type: 'put', key: ownKey, value: previous })
    }
    return undo.reverse()
  }

  /** The operations that delete all keys of a range. */
  clearing(range: { readonly gte: Uint8Array; readonly lt: Uint8Array }): KvOperation[] {
    return this.map
      .range({ gte: keyOf(range.gte), lt: keyOf(range.lt) })
      .map(([key]): KvOperation => ({ type: 'delete', key: Buffer.from(key, 'latin1') }))
  }
}

export function copyOfOperation(operation: KvOperation): KvOperation {
  const key = Buffer.from(operation.key)
  return operation.type === 'put' ? { type: 'put', key, value: Buffer.from(operation.value) } : { type: 'delete', key }
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

function keyOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1')
}
