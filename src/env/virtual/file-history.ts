// The changes of one file that are not flushed yet, and the part of them that a kill or a power cut leaves.
import { PagedBytes } from '../memory/bytes.ts'
import type { SeededRandom } from './random.ts'

/** Size of the pages that the page cache writes back. */
const PAGE_BYTES = 4096

type FileChange =
  { readonly type: 'write'; readonly position: number; readonly bytes: Buffer } | { readonly type: 'truncate'; readonly size: number }

/** A file's durable bytes, and the changes since. */
export class FileHistory {
  durable = new PagedBytes()
  /** Changes that were carried out but are not durable. The first one has the number `#firstNumber`. */
  #changes: FileChange[] = []
  #firstNumber = 0
  /** True if the file contains changes that no later flush makes durable, because a flush failed. */
  #forgot = false
  /** Changes that were accepted but not yet carried out. A power cut may leave them half done. */
  readonly underWay = new Set<FileChange>()

  get nextNumber(): number {
    return this.#firstNumber + this.#changes.length
  }

  add(change: FileChange): void {
    this.#changes.push(change)
  }

  /** A flush that began at `number` has succeeded: all earlier changes are durable. */
  makeDurable(number: number): void {
    const count = Math.max(0, number - this.#firstNumber)
    for (const change of this.#changes.splice(0, count)) applyChange(this.durable, change)
    this.#firstNumber += count
  }

  /** A flush that began at `number` has failed: the kernel forgets all earlier changes, and no later flush makes them durable. */
  forget(number: number): void {
    const count = Math.max(0, number - this.#firstNumber)
    this.#changes.splice(0, count)
    this.#firstNumber += count
    this.#forgot ||= count > 0
  }

  /** The process was killed during writes. A random number of them are in the file, and perhaps a part of the next one. */
  killed(random: SeededRandom, current: PagedBytes): void {
    let kept = this.underWay.size === 0 ? 0 : random.integer(this.underWay.size + 1)
    for (let change of this.underWay) {
      if (kept-- <= 0) {
        if (change.type !== 'write' || random.chance(0.7)) break
        change = { ...change, bytes: change.bytes.subarray(0, random.integer(change.bytes.length + 1)) }
        kept = -1
      }
      applyChange(current, change)
      this.add(change)
      if (kept < 0) break
    }
    this.underWay.clear()
  }

  /**
   * @param random  undefined: the worst case, in which only durable bytes survive
   * @returns the contents of the file after the power cut, all of them durable
   */
  powerCut(random: SeededRandom | undefined, current: PagedBytes): PagedBytes {
    const changes = [...this.#changes, ...this.underWay]
    if (changes.length === 0 && !this.#forgot) return current
    this.#forgot = false
    if (changes.length > 0 && random !== undefined) {
      const way = random.fraction()
      if (way < 0.2) for (const change of changes) applyChange(this.durable, change)
      else if (way < 0.85) {
        const whole = this.underWay.size === 0 && changes.every(change => change.type === 'write')
        if (way < 0.6 || !whole) this.#loseSuffix(random, changes)
        else this.#losePages(random, changes, current)
      }
    }
    this.#firstNumber += this.#changes.length
    this.#changes = []
    this.underWay.clear()
    return copyOf(this.durable)
  }

  /** A random number of the first changes survives, and perhaps a part of the next one. */
  #loseSuffix(random: SeededRandom, changes: readonly FileChange[]): void {
    const kept = random.integer(changes.length + 1)
    for (const change of changes.slice(0, kept)) applyChange(this.durable, change)
    const torn = changes[kept]
    if (torn?.type !== 'write' || random.chance(0.3)) return
    const length = random.integer(torn.bytes.length + 1)
    applyChange(this.durable, { type: 'write', position: torn.position, bytes: torn.bytes.subarray(0, length) })
    // The file may have its new length before the bytes are there.
    if (random.chance(0.3)) this.durable.truncate(Math.max(this.durable.size, torn.position + torn.bytes.length))
  }

  /**
   * Each dirty page survives or is lost by itself, so later bytes may survive without earlier ones.
   * A lost page shows its old bytes, or zeros.
   */
  #losePages(random: SeededRandom, changes: readonly FileChange[], current: PagedBytes): void {
    const dirty = new Set<number>()
    for (const change of changes) {
      if (change.type !== 'write' || change.bytes.length === 0) continue
      const last = Math.floor((change.position + change.bytes.length - 1) / PAGE_BYTES)
      for (let page = Math.floor(change.position / PAGE_BYTES); page <= last; page++) dirty.add(page)
    }
    const share = random.pick([0.1, 0.5, 0.9])
    for (const page of dirty) {
      if (random.chance(share)) this.durable.write(current.read(page * PAGE_BYTES, PAGE_BYTES), page * PAGE_BYTES)
    }
    if (random.chance(0.5) && current.size > this.durable.size) this.durable.truncate(current.size)
  }
}

function applyChange(bytes: PagedBytes, change: FileChange): void {
  if (change.type === 'write') bytes.write(change.bytes, change.position)
  else bytes.truncate(change.size)
}

function copyOf(bytes: PagedBytes): PagedBytes {
  const copy = new PagedBytes()
  copy.write(bytes.read(0, bytes.size), 0)
  copy.truncate(bytes.size)
  return copy
}
