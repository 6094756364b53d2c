// The mark of a recovery in a data directory, in `meta` under "node/recovery". Nodes talk to each other only if they have the same one, or
// none (src/net/rpc/rpc-handshake.ts).
import type { Kv, KvOperation } from '../../env/env.ts'
import { packRecovery, type Recovery, readRecovery } from '../../net/rpc/rpc-handshake.ts'
import { newerError, PackError, pack, unpack } from '../../util/pack.ts'

export interface RecoveryMark {
  readonly recovery: Recovery
  /** The work on this directory that has begun and not ended; null if there is none. */
  readonly unfinished: 'recover' | 'rejoin' | null
}

const KEY = Buffer.from('node/recovery')
const MARK = 5
const VERSION = 1

/** Undefined if the cluster of this directory was never recovered. @throws PackError */
export async function readMark(meta: Kv): Promise<RecoveryMark | undefined> {
  const bytes = await meta.get(KEY)
  if (bytes === undefined) return undefined
  const { type, version, fields } = unpack(bytes, 'mark of a recovery')
  if (type !== MARK || version !== VERSION) throw newerError('mark of a recovery', { type, version })
  const [recovery, unfinished] = [readRecovery(fields[0]), fields[1]]
  if (recovery === undefined || (unfinished !== null && unfinished !== 'recover' && unfinished !== 'rejoin'))
    throw new PackError('the recovery marker in the data directory is damaged')
  return { recovery, unfinished }
}

/** @param mark  undefined removes it */
export function markOperation(mark: RecoveryMark | undefined): KvOperation {
  if (mark === undefined) return { type: 'delete', key: KEY }
  return { type: 'put', key: KEY, value: pack(MARK, VERSION, [packRecovery(mark.recovery), mark.unfinished]) }
}
