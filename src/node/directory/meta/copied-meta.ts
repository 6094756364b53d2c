// The database `meta` with its copy. Each write goes to both at the same time, and settles when both have it.
// Each batch also stores its number, so that the next start sees which of the two is ahead. The number stands in the mark of a clean
// shutdown, because every release deletes that mark when it starts: `meta` has a number only if no older release has written to it since.
import type { Env, Kv, KvOperation, KvRange } from '../../../env/env.ts'
import { CLEAN_KEY, decodeCleanMark, encodeCleanMark } from '../identity.ts'
import { batchFrame, type Copy, clearFrame, type KeyRange, type Progress } from './copy-file.ts'
import { CopyWriter } from './copy-writer.ts'

export interface CopiedMetaOptions {
  readonly directory: string
  /** No write in `meta` or in the copy has a higher number. */
  readonly lastNumber: number
  /** Broker epoch in the mark of a clean shutdown; -1 without one. */
  readonly cleanEpoch: number
  /** The copy, if it holds exactly what `meta` holds. Else the first write makes a new one. */
  readonly found: Copy | undefined
}

export class CopiedMeta implements Kv {
  readonly #meta: Kv
  readonly #writer: CopyWriter
  #number: number
  #settled = 0
  #cleanEpoch: number

  constructor(env: Env, meta: Kv, { directory, lastNumber, cleanEpoch, found }: CopiedMetaOptions) {
    this.#meta = meta
    this.#number = lastNumber
    this.#cleanEpoch = cleanEpoch
    this.#writer = new CopyWriter(env, { directory, meta, found, progress: () => this.#progress })
  }

  get(key: Uint8Array): Promise<Buffer | undefined> {
    return this.#meta.get(key)
  }

  entries(range: KvRange): AsyncIterable<readonly [key: Buffer, value: Buffer]> {
    return this.#meta.entries(range)
  }

  async batch(operations: readonly KvOperation[], o: { readonly sync: boolean }): Promise<void> {
    const number = ++this.#number
    const mark = operations.findLast(({ key }) => CLEAN_KEY.equals(key))
    if (mark !== undefined) this.#cleanEpoch = mark.type === 'put' ? decodeCleanMark(mark.value).brokerEpoch : -1
    const numbered: KvOperation[] = [...operations, { type: 'put', key: CLEAN_KEY, value: encodeCleanMark(this.#cleanEpoch, number) }]
    await this.#copy(this.#meta.batch(numbered, o), batchFrame(this.#progress, numbered), o)
    if (o.sync) this.#settled = Math.max(this.#settled, number)
  }

  clear(range: KeyRange): Promise<void> {
    return this.#copy(this.#meta.clear(range), clearFrame(this.#progress, range), { sync: false })
  }

  async close(): Promise<void> {
    try {
      await this.#writer.close()
    } finally {
      await this.#meta.close()
    }
  }

  get #progress(): Progress {
    return { number: this.#number, settled: this.#settled }
  }

  async #copy(writing: Promise<void>, frame: Buffer, o: { readonly sync: boolean }): Promise<void> {
    writing.catch(() => this.#writer.outdate())
    const results = await Promise.allSettled([writing, this.#writer.append(frame, o)])
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }
}
