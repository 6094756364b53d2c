import type { Env, Logger } from '../env.ts'
import { realNetworkEnv } from './network-env.ts'
import { realObjects } from './objects/door.ts'
import { RealDisk } from './storage/disk.ts'
import { RealKvStore } from './storage/kv.ts'
import { sharedPool } from './storage/pool.ts'

/** The production environment: Node's timers and sockets, the file system, LevelDB. */
export function realEnv(options: { readonly logger?: Logger } = {}): Env {
  const env = realNetworkEnv(options)
  const pool = sharedPool()
  return { ...env, disk: new RealDisk(env.clock, pool), kv: new RealKvStore(pool), objects: realObjects }
}
