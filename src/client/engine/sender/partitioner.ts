// Chooses the partition of a record. Does no I/O.
// Facts: the partition for a key is (murmur2(key) & 0x7fffffff) mod the number of partitions, as in all clients that are compatible with
// the Java client. Records without a key go to one partition until it has received a batch's worth of bytes,
// then to another random partition that has a leader (KIP-480, KIP-794).
import { murmur2 } from '../../../util/murmur2.ts'

/** A record that needs a partition, and the number of partitions of its topic. */
export interface PartitionChoice {
  readonly topic: string
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  /** Number of partitions that the topic has now. */
  readonly partitionCount: number
}

/** A partitioner of the user. Returns a partition from 0 to partitionCount - 1, or undefined to use the default partitioner. */
export type Partitioner = (choice: PartitionChoice) => number | undefined

export function partitionForKey(key: Uint8Array, partitionCount: number): number {
  return (murmur2(key) & 0x7fffffff) % partitionCount
}

/** Most bytes for one partition before the next one has its turn. Large writes then go to several partitions, which work side by side. */
const STICKY_BYTES = 64 * 1024

export interface StickyState {
  partition: number
  bytesLeft: number
}

/** True if the next record without a key needs another partition. */
export function isTurnOver({ partition, bytesLeft }: StickyState, partitionCount: number): boolean {
  return bytesLeft <= 0 || partition >= partitionCount
}

/**
 * Chooses the partition for the next records without a key.
 * @param led  the partitions whose leader is known; if there are none, all partitions are candidates
 * @param integer  returns a random whole number in [0, bound)
 */
export function nextTurn(
  sticky: StickyState,
  { batchBytes, partitionCount }: { readonly batchBytes: number; readonly partitionCount: number },
  led: readonly number[],
  integer: (bound: number) => number,
): void {
  const others = led.length > 1 ? led.filter(partition => partition !== sticky.partition) : led
  sticky.partition = others.length > 0 ? others[integer(others.length)]! : integer(partitionCount)
  sticky.bytesLeft = Math.min(batchBytes, STICKY_BYTES)
}
