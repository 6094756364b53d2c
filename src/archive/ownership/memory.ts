// All that a node keeps in `meta` about its archive. Each write is synced before anything depends on it.
import { ARCHIVE_KEYS } from '../../broker/maintenance/archive.ts'
import type { Kv, KvOperation } from '../../env/env.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type ManifestName, manifestName, parseManifestName } from '../format/names.ts'
import type { WriterEpochId } from '../writing/fencing.ts'
import type { KnownArchive } from './standing.ts'

/** The node writes nothing after this writer epoch, until a hand-over follows it. */
export interface Refusal extends WriterEpochId {
  /** Missing in entries of release 0.3.0. */
  readonly cause?: string
}

interface Facts {
  known: KnownArchive
  /**
   * The newest manifest of the cluster's archive that this node has had. A store may list a manifest late, and a node must not go on from
   * an older one after it has deleted segments that only the newer one names.
   */
  keptManifest: ManifestName
  /** The writer epoch of the last round in the cluster's archive that this node has joined. It may have no manifest yet. */
  joinedEpoch: number
  /** A recovery has set `meta` back, so the node may have had later manifests and writer epochs than it knows. */
  isSetBack: true
  refusal: Refusal
  /** The incarnation ids of the last processes of this directory that have tried to take a writer epoch. */
  writerIncarnations: readonly Uuid[]
  /** As in the step `begin`, for the cluster's archive. */
  damaged: readonly string[]
  /** The address at which the archive was last checked, and when it is due again, in milliseconds since 1970. */
  nextCheck: { readonly address: string; readonly dueAtMs: number }
  /** The node has said that it runs without its archive. */
  isLeft: true
}

/** Undefined deletes a fact. */
type Changes = { readonly [Name in keyof Facts]?: Facts[Name] | undefined }

export class ArchiveMemory {
  readonly #meta: Kv
  #facts: Changes

  static async open(meta: Kv): Promise<ArchiveMemory> {
    const entries = Object.entries(ARCHIVE_KEYS).map(async ([name, key]) => {
      const text = (await meta.get(key))?.toString()
      return [name, text && (name === 'keptManifest' ? parseManifestName(text) : JSON.parse(text))]
    })
    return new ArchiveMemory(meta, Object.fromEntries(await Promise.all(entries)))
  }

  private constructor(meta: Kv, facts: Changes) {
    this.#meta = meta
    this.#facts = facts
  }

  get facts(): Changes {
    return this.#facts
  }

  /** Writes the facts that differ, all at once. */
  async change(changes: Changes): Promise<void> {
    const operations = (Object.keys(changes) as (keyof Facts)[])
      .filter(name => JSON.stringify(changes[name]) !== JSON.stringify(this.#facts[name]))
      .map((name): KvOperation => {
        const text = name === 'keptManifest' ? changes.keptManifest && manifestName(changes.keptManifest) : JSON.stringify(changes[name])
        return text === undefined
          ? { type: 'delete', key: ARCHIVE_KEYS[name] }
          : { type: 'put', key: ARCHIVE_KEYS[name], value: Buffer.from(text) }
      })
    if (operations.length === 0) return
    await this.#meta.batch(operations, { sync: true })
    this.#facts = { ...this.#facts, ...changes }
  }
}
