import { warnOfMissingBinaries } from '../../util/native/binaries.ts'
import { unpackedBytes } from '../../util/native/memory.ts'
import type { Clock, Disk, Env, Logger, Net } from '../env.ts'
import { RealClock } from '../real/clock.ts'
import { LocalNet } from '../real/local/net.ts'
import { realLogger } from '../real/logger.ts'
import { realObjects } from '../real/objects/door.ts'
import { heapLimitBytes } from '../real/process.ts'
import { realRandom } from '../real/random.ts'
import { MemoryDisk } from './disk.ts'
import { MemoryKvStore } from './kv.ts'

export interface MemoryEnvOptions {
  readonly logger?: Logger
  readonly clock?: Clock
  readonly net?: Net
  /** The disk of an earlier environment, with the data of its node. */
  readonly disk?: MemoryDisk
}

export interface MemoryEnv extends Env {
  readonly disk: MemoryDisk
  readonly kv: MemoryKvStore
}

/**
 * An environment with real time and real sockets that keeps durable data in memory. For embedding and for `--memory`.
 * It never loads `level`. Stores of objects are the real ones, because users name them.
 */
export function memoryEnv(options: MemoryEnvOptions = {}): MemoryEnv {
  const clock = options.clock ?? new RealClock()
  const logger = options.logger ?? realLogger()
  const disk = options.disk ?? memoryDisk(clock)
  const net = options.net ?? new LocalNet(clock, logger)
  return {
    clock,
    random: realRandom,
    net,
    disk,
    userFiles: realFiles(clock),
    kv: new MemoryKvStore(clock, disk.storage),
    objects: realObjects,
    logger,
    poisonsMemory: true,
    isInMemory: true,
    get heapLimitBytes() {
      return heapLimitBytes()
    },
    unpackedBytes,
    warnOfMissingBinaries,
  }
}

/** Loads the real disk only when a file is opened. */
function realFiles(clock: Clock): Pick<Disk, 'open'> {
  return {
    async open(path, mode) {
      const [{ RealDisk }, { sharedPool }] = await Promise.all([import('../real/storage/disk.ts'), import('../real/storage/pool.ts')])
      return new RealDisk(clock, sharedPool()).open(path, mode)
    },
  }
}

export function memoryDisk(clock: Clock = new RealClock()): MemoryDisk {
  return new MemoryDisk(clock)
}
