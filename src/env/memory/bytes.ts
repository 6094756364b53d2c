// The bytes of a file in memory. They are stored in pages, so that an append does not copy the existing bytes. Holes read as zeros.

const PAGE_BYTES = 64 * 1024

export class PagedBytes {
  #size = 0
  #pages: (Buffer | undefined)[] = []
  /** Pages that a copy uses too. They are copied before they change. */
  #shared: Set<number> | undefined

  get size(): number {
    return this.#size
  }

  /** Returns a copy of its own. The pages are copied only when one of the two changes them. */
  share(): PagedBytes {
    const copy = new PagedBytes()
    copy.#size = this.#size
    copy.#pages = [...this.#pages]
    copy.#shared = new Set(this.#pages.keys())
    this.#shared = new Set(copy.#shared)
    return copy
  }

  /** Copies `chunk` into the file. */
  write(chunk: Uint8Array, position: number): void {
    if (chunk.length === 0) return
    this.#clearTo(position)
    let at = 0
    while (at < chunk.length) {
      const inPage = (position + at) % PAGE_BYTES
      const count = Math.min(PAGE_BYTES - inPage, chunk.length - at)
      this.#page(Math.floor((position + at) / PAGE_BYTES), inPage + count).set(chunk.subarray(at, at + count), inPage)
      at += count
    }
    this.#size = Math.max(this.#size, position + chunk.length)
  }

  /** Copies up to `length` bytes, into `into` if it is given; fewer only at the end of the file. */
  read(position: number, length: number, into?: Buffer): Buffer {
    const count = Math.max(0, Math.min(length, this.#size - position))
    const out = into === undefined ? Buffer.alloc(count) : into.subarray(0, count).fill(0)
    for (let at = 0; at < count;) {
      const inPage = (position + at) % PAGE_BYTES
      const part = Math.min(PAGE_BYTES - inPage, count - at)
      const page = this.#pages[Math.floor((position + at) / PAGE_BYTES)]
      if (page !== undefined) out.set(page.subarray(inPage, Math.min(inPage + part, page.length)), at)
      at += part
    }
    return out
  }

  truncate(size: number): void {
    if (size > this.#size) {
      this.#clearTo(size)
      this.#size = size
      return
    }
    this.#size = size
    this.#pages.length = Math.min(this.#pages.length, Math.ceil(size / PAGE_BYTES))
  }

  /** Clears the rest of the last page, so that bytes removed by `truncate` do not come back when the file grows. */
  #clearTo(position: number): void {
    if (position <= this.#size) return
    const inPage = this.#size % PAGE_BYTES
    const last = Math.floor(this.#size / PAGE_BYTES)
    if (inPage > 0 && this.#pages[last] !== undefined) this.#page(last, 0).fill(0, inPage)
  }

  #page(index: number, needed: number): Buffer {
    const page = this.#pages[index]
    const isShared = this.#shared?.delete(index) === true
    if (page !== undefined && page.length >= needed) return isShared ? (this.#pages[index] = Buffer.from(page)) : page
    // The first page grows by doubling, so that small files use little memory.
    const length = index > 0 ? PAGE_BYTES : Math.min(PAGE_BYTES, Math.max(1024, 2 ** Math.ceil(Math.log2(needed))))
    const grown = Buffer.alloc(length)
    if (page !== undefined) grown.set(page)
    return (this.#pages[index] = grown)
  }
}
