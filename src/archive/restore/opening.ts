// Opens an archive for a restore. Its reads wait for a store that is away, and an empty address is told apart from a damaged archive.
import { type Clock, type Env, EnvError, sleep } from '../../env/env.ts'
import { GrowingPause } from '../../env/growing-pause.ts'
import { type ObjectStore, openObjects } from '../../env/objects.ts'
import type { Uuid } from '../../util/uuid.ts'
import { isLost } from '../format/envelope.ts'
import { MANIFESTS, SEGMENTS, TAILS } from '../format/names.ts'
import { type ArchivePlace, openArchive, openStores, removedTopicsOf } from '../format/open.ts'
import { newestWriterEpoch } from '../format/writer-epochs.ts'

export const SKIP_ADVICE = '--skip-damaged restores everything that is intact, and lists what is missing.'

/** The store has answered, and has no records at this address. A script may start an empty cluster then, and after no other error. */
export class NoBackupError extends EnvError {
  readonly isWithoutBackup = true
}

export interface RestoreArchive {
  readonly store: ObjectStore
  /** True if the store checks every byte that it returns, as an encrypted one does. */
  readonly isAuthenticated: boolean
  readonly removedTopics: ReadonlySet<Uuid>
}

export interface OpeningOptions extends ArchivePlace {
  /** True: an archive whose writer epochs are all lost is opened too. */
  readonly skipsDamaged?: boolean | undefined
  /** Closes the store. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Runs `work` with the opened archive, and closes it afterwards.
 * @throws NoBackupError; EnvError as `openArchive`
 */
export async function withArchive<T>(env: Env, options: OpeningOptions, work: (archive: RestoreArchive) => Promise<T>): Promise<T> {
  const { address, signal } = options
  const plain = withRetries(env.clock, await openObjects(env, address))
  const stop = () => void plain.close()
  signal?.addEventListener('abort', stop)
  try {
    // `openArchive` would close the store after a failure.
    const objects = { open: async () => ({ ...plain, close: async () => undefined }) }
    const { store, keyId, removedTopics } = await openDespiteLostEpochs({ ...env, objects }, options)
    return await work({ store, isAuthenticated: keyId !== null, removedTopics })
  } catch (error) {
    throw signal?.aborted === true && error instanceof EnvError && error.code === 'ECANCELED' ? signal.reason : error
  } finally {
    signal?.removeEventListener('abort', stop)
    await plain.close()
  }
}

/** A writer epoch says only which cluster may write, and with which key. A restore can do without it. */
async function openDespiteLostEpochs(env: Env, options: OpeningOptions) {
  try {
    return await openArchive(env, options)
  } catch (cause) {
    if (!isLost(cause)) throw cause
    const stores = await openStores(env, options)
    if (await isEmpty(stores.plain)) throw cause.code === 'ENOENT' ? new NoBackupError('ENOENT', cause.message) : cause
    // A running cluster may have begun the archive since the first attempt.
    if ((await newestWriterEpoch(stores.plain)).writerEpoch !== undefined) return await openArchive(env, options)
    if (options.skipsDamaged === true) return { ...stores, removedTopics: await removedTopicsOf(stores.plain) }
    throw new EnvError('ECORRUPT', `All objects under writers/ in ${stores.plain.address} are missing or damaged. ${SKIP_ADVICE}`, {
      cause,
    })
  }
}

/** Returns whether an archive has neither manifests nor records. */
export async function isEmpty(store: ObjectStore): Promise<boolean> {
  for (const prefix of [MANIFESTS, SEGMENTS, TAILS]) if ((await store.list({ prefix, limit: 1 })).objects.length > 0) return false
  return true
}

/** A store that has never answered may have a wrong address, and the user should hear of that soon. */
const FIRST_ANSWER_MS = 10_000
const RETRY_FOR_MS = 120_000
/** The codes of src/env/objects.ts after which another attempt cannot succeed. */
const LASTING: ReadonlySet<string> = new Set(['ENOENT', 'EINVAL', 'EACCES', 'ENXIO', 'ECORRUPT', 'ENOKEY', 'ECANCELED'])

/** The same store, whose `get` and `list` wait for a store that is away. A short outage must not undo hours of copying. */
function withRetries(clock: Clock, store: ObjectStore): ObjectStore {
  let patienceMs = FIRST_ANSWER_MS
  async function retrying<T>(call: () => Promise<T>): Promise<T> {
    const pause = new GrowingPause({ firstMs: 100, longestMs: 5000 })
    for (const untilMs = clock.now() + patienceMs; ; await sleep(clock, pause.next())) {
      try {
        const result = await call()
        patienceMs = RETRY_FOR_MS
        return result
      } catch (error) {
        if (!(error instanceof EnvError) || LASTING.has(error.code) || clock.now() >= untilMs) throw error
      }
    }
  }
  return {
    address: store.address,
    get: (name, range) => retrying(() => store.get(name, range)),
    list: options => retrying(() => store.list(options)),
    put: (name, body, options) => store.put(name, body, options),
    delete: name => store.delete(name),
    close: () => store.close(),
  }
}
