// The size of the blocks that `statfs` counts. On Linux that is `frsize`, and `bsize` is the best size of a transfer. They differ on the
// bind mounts of Docker Desktop, Colima and Podman (virtiofs), where `bsize` is 256 times larger.
// The first releases of Node 26 lack `frsize`. There the size follows from the total that `df` prints.

/** The fields of `statfs` that matter here. */
export interface Counted {
  readonly type: number
  readonly blocks: number
  readonly bsize: number
  readonly frsize?: number
}

/** No file system is known whose `bsize` is this small and differs from its `frsize`. */
const TRUSTED_BYTES = 4096
const DF_TIMEOUT_MS = 5000
/** Some file systems change their size between two calls, such as ZFS. */
const SIZE_TOLERANCE = 0.1

export class BlockSizes {
  /** By the type of the file system and its `bsize`, so `df` runs once and not for each folder. */
  readonly #measured = new Map<string, Promise<number>>()

  /** Bytes in a block of the file system of `path`. It is `bsize` if neither Node nor `df` tells. */
  async of(path: string, { type, blocks, bsize, frsize }: Counted): Promise<number> {
    if (frsize !== undefined && frsize > 0) return frsize
    if (process.platform !== 'linux' || bsize <= TRUSTED_BYTES) return bsize
    const key = `${type} ${bsize}`
    const measured = this.#measured.get(key) ?? totalBytesByDf(path).then(total => powerOfTwoNear(total / blocks) ?? bsize)
    this.#measured.set(key, measured)
    return measured
  }
}

/** @returns NaN if there is no `df`, or if it fails */
async function totalBytesByDf(path: string): Promise<number> {
  const { execFile } = process.getBuiltinModule('node:child_process')
  const output = new Promise<string>(resolve =>
    execFile('df', ['-Pk', '--', path], { timeout: DF_TIMEOUT_MS }, (_error, stdout) => resolve(stdout)),
  )
  // Node's permission model refuses the call. Names of devices and mount points may have spaces; the four figures in between do not.
  const figures = /\s(\d+)\s+\d+\s+-?\d+\s+\d+%\s/.exec(await output.catch(() => ''))
  return Number(figures?.[1]) * 1024
}

function powerOfTwoNear(value: number): number | undefined {
  const power = 2 ** Math.round(Math.log2(value))
  return Math.abs(value / power - 1) <= SIZE_TOLERANCE ? power : undefined
}
