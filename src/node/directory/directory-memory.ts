// Stores which processes of this broker have used its data directory. So an old copy of the directory is recognised: one restored from a
// backup, or copied while the node ran. Its logs may lack acknowledged records. The directory is old if it does not know the process that
// is registered in the metadata log, or does not know that this process was stopping. Both facts are written to disk before the controller
// learns of them, so a crash at any moment does not make a directory look old. A copy that was
// made while a process ran that crashed later is not recognised here, but by followers (src/replication/follower/fetcher.ts).
import type { Kv } from '../../env/env.ts'
import type { BrokerImage } from '../../metadata/image/image.ts'
import { pack, unpack } from '../../util/pack.ts'
import { isUuid, type Uuid } from '../../util/uuid.ts'
import type { Identity } from './identity.ts'

export interface Seen {
  /** Incarnation ids: the last process that is known to have been registered, then those that may have been. */
  readonly processes: readonly Uuid[]
  /** Incarnation id of the process that asked the controller for permission to stop; '' if there is none. */
  readonly stopping: Uuid | ''
}

const KEY = Buffer.from('node/processes')
const SEEN = 4
const VERSION = 1
/** Limit for processes that ended before they learned whether they were registered. */
const MAX_PROCESSES = 100

export class DirectoryMemory {
  readonly #meta: Kv
  readonly #incarnationId: Uuid
  /** Undefined if an older release, which did not store this, used the directory last. */
  #seen: Seen | undefined

  private constructor(meta: Kv, incarnationId: Uuid, seen: Seen | undefined) {
    this.#meta = meta
    this.#incarnationId = incarnationId
    this.#seen = seen
  }

  /** @param incarnationId  id of this process */
  static async open(meta: Kv, incarnationId: Uuid): Promise<DirectoryMemory> {
    const bytes = await meta.get(KEY)
    return new DirectoryMemory(meta, incarnationId, bytes === undefined ? undefined : decode(bytes))
  }

  get seen(): Seen | undefined {
    return this.#seen
  }

  /** Call it before the registration is sent. Settles when it is on disk. */
  registering(): Promise<void> {
    const { processes = [], stopping = '' } = this.#seen ?? {}
    const [first, ...others] = processes
    const kept = first === undefined ? [] : [first, ...others.slice(2 - MAX_PROCESSES)]
    return this.#write({ processes: [...kept, this.#incarnationId], stopping })
  }

  /** This process is registered, and the registration is committed. The process may have been asked to stop meanwhile. */
  registered(): Promise<void> {
    const stopping = this.#seen?.stopping === this.#incarnationId ? this.#incarnationId : ''
    return this.#write({ processes: [this.#incarnationId], stopping })
  }

  /** Call it before the controller is asked for permission to stop. Settles when it is on disk. */
  stopping(): Promise<void> {
    return this.#write({ processes: [this.#incarnationId], stopping: this.#incarnationId })
  }

  #write(seen: Seen): Promise<void> {
    this.#seen = seen
    return this.#meta.batch([{ type: 'put', key: KEY, value: pack(SEEN, VERSION, [seen.processes, seen.stopping]) }], { sync: true })
  }
}

/**
 * Returns the reason why the directory is an old copy; undefined if nothing shows that.
 * @param o.registered  the broker's registration in the metadata log
 * @param o.metadataEndOffset  end offset of the metadata log on disk when this process started
 */
export function whyOld(o: {
  readonly seen: Seen | undefined
  readonly registered: BrokerImage | undefined
  readonly identity: Pick<Identity, 'directoryId' | 'previousBrokerEpoch'>
  readonly metadataEndOffset: number
  /** The end offset that this node's metadata log once had according to other voters, if it is shorter now; else 0. */
  readonly lostMetadataOffset: number
}): string | undefined {
  const { seen, registered, identity, metadataEndOffset, lostMetadataOffset } = o
  // The controller itself notices a replaced disk.
  if (registered === undefined || registered.directoryId !== identity.directoryId) return undefined
  if (lostMetadataOffset > 0) return `its metadata log grew to offset ${lostMetadataOffset} after the copy was made`
  if (seen === undefined) return undefined
  if (registered.brokerEpoch === identity.previousBrokerEpoch) return undefined
  if (!seen.processes.includes(registered.incarnationId)) {
    // An older release may have used the directory meanwhile. Then its metadata log contains the registration.
    if (metadataEndOffset > registered.brokerEpoch) return undefined
    return `the node was started again after the copy was made (broker epoch ${registered.brokerEpoch})`
  }
  if (registered.shuttingDown && seen.stopping !== registered.incarnationId)
    return `the node was stopped after the copy was made (broker epoch ${registered.brokerEpoch})`
  return undefined
}

/** Undefined if the format is unknown. */
function decode(bytes: Buffer): Seen | undefined {
  const { type, version, fields } = unpack(bytes, 'processes of the data directory')
  const [processes, stopping] = fields
  if (type !== SEEN || version !== VERSION || !Array.isArray(processes) || typeof stopping !== 'string') return undefined
  return { processes: processes.filter((id): id is Uuid => typeof id === 'string' && isUuid(id)), stopping }
}
