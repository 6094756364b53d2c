// A disk that can hang: the node then gets no result of any file or database operation, until the hang ends.
// The real disk still carries the operations out, so this needs no privileges, and blocks no thread.
import type { DiskFile, Env } from '../../../env/env.ts'
import { diskThrough, fileThrough, type Guard, kvThrough } from '../../../env/through.ts'

export class HangingDisk {
  /** Each reports one result. Undefined while the disk works. */
  #held: (() => void)[] | undefined

  hang(): void {
    this.#held ??= []
  }

  /** Reports the results that were held back, in their order. */
  heal(): void {
    const held = this.#held ?? []
    this.#held = undefined
    for (const report of held) report()
  }

  inFrontOf(env: Env): Env {
    const disk = diskThrough(env.disk, this.#guard)
    return {
      ...env,
      disk: { ...disk, open: async (path, mode) => this.#file(await disk.open(path, mode)) },
      kv: { open: async (path, options) => kvThrough(await this.#guard(() => env.kv.open(path, options)), this.#guard) },
    }
  }

  #file(file: DiskFile): DiskFile {
    const own: Pick<DiskFile, 'write' | 'flush'> = {
      write: (chunks, position, done) => file.write(chunks, position, error => this.#pass(() => done(error))),
      flush: done => file.flush(error => this.#pass(() => done(error))),
    }
    return fileThrough(file, own, this.#guard)
  }

  readonly #guard: Guard = operation => operation().finally(() => new Promise<void>(resolve => this.#pass(resolve)))

  #pass(report: () => void): void {
    if (this.#held === undefined) report()
    else this.#held.push(report)
  }
}
