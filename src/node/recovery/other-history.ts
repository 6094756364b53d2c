// A node meets another history of the metadata (src/raft/core/history.ts). If the node must yield, it notes where the
// histories split, empties its metadata log, and takes the cluster's. Its broker later needs the note to tell which records belong to the
// history that was given up (split-logs.ts). A running broker cannot go back, so it restarts (restarts.ts), and yields then.
import { type Config, hasRole } from '../../config/config.ts'
import type { Env, Kv } from '../../env/env.ts'
import { applyRecord, emptyImage, type MetadataImage } from '../../metadata/image/image.ts'
import type { MetadataRecord } from '../../metadata/image/records.ts'
import { type Release, readRecord } from '../../metadata/image/release.ts'
import { decodeSnapshot } from '../../metadata/image/snapshot.ts'
import type { RaftDriver } from '../../raft/driver.ts'
import { endOf } from '../../raft/log-tail.ts'
import type { LoadedLog } from '../../raft/store.ts'
import type { OtherHistory } from '../../raft/types.ts'
import { isControlEntry } from '../../raft/voter-entry.ts'
import { newerError, pack, unpack } from '../../util/pack.ts'
import type { Lifetime } from '../lifetime.ts'
import { RestartNeeded } from './restarts.ts'

const KEY = Buffer.from('node/split')
const SPLIT = 6
const VERSION = 1
const CAUSE = 'a voter was started on an old copy of its data directory, and formed a majority with voters that had been down'

/** The note of a node that has given up its history. It is deleted when the broker has registered its reconciled logs. */
export interface SplitNote {
  /** Both histories are equal before this offset; 0 if that is unknown. */
  readonly commonOffset: number
  /** End offset of the metadata log that was given up. */
  readonly endOffset: number
  /** By `topicId/partition`: the leader epoch at `commonOffset`. Each history has given out the later ones. Empty if that is unknown. */
  readonly leaderEpochs: ReadonlyMap<string, number>
  /** `topicId/partition` of the replicas that the history which was given up has taken from this node, or deleted. */
  readonly removed: ReadonlySet<string>
  /** False if the controller may be of a release that cannot raise leader epochs. */
  readonly canRaiseEpochs: boolean
  /** By `topicId/partition`: the logs that a start has begun to cut. They no longer show what the registration must report. */
  readonly cuts: ReadonlyMap<string, Cut>
}

export interface Cut {
  /** The latest leader epoch of the log before it was cut. */
  readonly usedEpoch: number
  /** True if the log loses records. */
  readonly isShortened: boolean
}

type StoredNote = readonly [number, number, [string, number][], boolean, [string, number, boolean][]?, string[]?]

type StoredLog = Pick<LoadedLog, 'snapshot' | 'batches'>

interface KeeperOptions {
  readonly nodeId: number
  readonly config: Config
  readonly meta: Kv
  readonly release: Release
  readonly lifetime: Lifetime
}

export class HistoryKeeper {
  readonly #env: Env
  readonly #o: KeeperOptions
  #phase: 'free' | 'yielding' | 'broker runs' = 'free'
  #rivalId = -1

  constructor(env: Env, options: KeeperOptions) {
    this.#env = env
    this.#o = options
  }

  /** The last node with another history that this node did not yield to; -1 if there was none. */
  get rivalId(): number {
    return this.#rivalId
  }

  get isYielding(): boolean {
    return this.#phase === 'yielding'
  }

  /** The node has applied its leader's history, and its broker acts on it from now on. */
  caughtUp(): void {
    if (hasRole(this.#o.config, 'broker')) this.#phase = 'broker runs'
  }

  met(other: OtherHistory, quorum: RaftDriver): void {
    const { nodeId, lifetime } = this.#o
    if (lifetime.closing || this.#phase === 'yielding') return
    if (!other.mustYield) this.#report(other)
    else if (this.#phase === 'broker runs') {
      const text =
        `The metadata log of node ${nodeId} has diverged from that of controller ${other.nodeId}: ${CAUSE}. ` +
        "Restart this node with the same data directory. It will adopt the cluster's metadata, and keep its records."
      this.#env.clock.turn(() => lifetime.giveUp(new RestartNeeded(text)))
    } else {
      this.#phase = 'yielding'
      this.#rivalId = -1
      quorum
        .giveUpHistory(log => this.#note(other, log))
        .then(
          () => (this.#phase = 'free'),
          (error: Error) => lifetime.closing || lifetime.fail(error),
        )
    }
  }

  #report({ nodeId, foundBy }: OtherHistory): void {
    if (this.#rivalId !== -1) return
    this.#rivalId = nodeId
    this.#env.logger.log('error', 'met another history of the metadata', {
      otherNodeId: nodeId,
      cause: CAUSE,
      effect: foundBy === 'voter' ? 'the two nodes do not vote for each other' : 'this node does not follow that controller',
      advice:
        'start all voters, so that the cluster can choose one metadata log. If the missing voters are permanently lost, start the ' +
        'nodes that should discard their metadata with -X controller.quorum.accept.old.copy=true. They keep their records',
    })
  }

  async #note({ nodeId, commonOffset, foundBy }: OtherHistory, log: StoredLog): Promise<void> {
    const { config, meta, release } = this.#o
    const last = log.batches.at(-1)
    const endOffset = last === undefined ? (log.snapshot?.endOffset ?? 0) : endOf(last)
    const common = commonOffset === 0 ? undefined : imageAt(release, log, commonOffset)
    const topics = [...imageAt(release, log, endOffset)!.topicsById.values()]
    this.#env.logger.log('error', 'gave up its history of the metadata', {
      leaderId: nodeId,
      cause: CAUSE,
      commonOffset,
      endOffset,
      lostTopics:
        common === undefined ? 'unknown' : topics.filter(({ topicId }) => !common.topicsById.has(topicId)).map(({ name }) => name),
      effect:
        "this node now uses the controller's topics, settings, users and ACLs. Records that the cluster cannot keep are moved to logs/set-aside",
      advice: 'repeat the lost changes, and check for records that were set aside: ottla set-aside list',
    })
    if (!hasRole(config, 'broker')) return
    const earlier = await readSplit(meta)
    // The broker has not run since the earlier note, so that one describes its logs, unless this split lies before it.
    if (earlier !== undefined && earlier.commonOffset <= commonOffset) return
    const leaderEpochs = [...(common?.topicsById.values() ?? [])].flatMap(({ topicId, partitions }) =>
      partitions.map(({ partition, leaderEpoch }) => [`${topicId}/${partition}`, leaderEpoch] as const),
    )
    await writeSplit(meta, {
      commonOffset,
      endOffset: earlier?.endOffset ?? endOffset,
      leaderEpochs: new Map(leaderEpochs),
      removed: new Set([...(earlier?.removed ?? []), ...(common === undefined ? [] : removedAfter(this.#o, log, commonOffset))]),
      canRaiseEpochs: foundBy === 'leader',
      cuts: earlier?.cuts ?? new Map(),
    })
  }
}

/** @throws PackError if only a newer release can read it */
export async function readSplit(meta: Kv): Promise<SplitNote | undefined> {
  const bytes = await meta.get(KEY)
  if (bytes === undefined) return undefined
  const unpacked = unpack(bytes, 'note of a split history')
  if (unpacked.type !== SPLIT || unpacked.version !== VERSION) throw newerError('note of a split history', unpacked)
  const [commonOffset, endOffset, epochs, canRaiseEpochs, cutLogs = [], removed = []] = unpacked.fields as StoredNote
  const cuts = new Map(cutLogs.map(([key, usedEpoch, isShortened]) => [key, { usedEpoch, isShortened }]))
  return { commonOffset, endOffset, leaderEpochs: new Map(epochs), removed: new Set(removed), canRaiseEpochs, cuts }
}

export function writeSplit(meta: Kv, note: SplitNote): Promise<void> {
  const { commonOffset, endOffset, leaderEpochs, removed, canRaiseEpochs, cuts } = note
  const cutLogs = [...cuts].map(([key, { usedEpoch, isShortened }]) => [key, usedEpoch, isShortened])
  const value = pack(SPLIT, VERSION, [commonOffset, endOffset, [...leaderEpochs], canRaiseEpochs, cutLogs, [...removed]])
  return meta.batch([{ type: 'put', key: KEY, value }], { sync: true })
}

export function forgetSplit(meta: Kv): Promise<void> {
  return meta.batch([{ type: 'delete', key: KEY }], { sync: true })
}

/** Undefined if a snapshot has replaced the entries before it. */
function imageAt(release: Release, { snapshot, batches }: StoredLog, offset: number): MetadataImage | undefined {
  if (offset < (snapshot?.endOffset ?? 0)) return undefined
  const image = snapshot === undefined ? emptyImage() : decodeSnapshot({ ...snapshot, chunks: snapshot.chunks.filter(isOfImage) }, release)
  for (const record of recordsOf(
    release,
    batches.filter(batch => endOf(batch) <= offset),
  ))
    applyRecord(image, record)
  return image
}

/** @param offset  must not lie before the snapshot */
function removedAfter({ nodeId, release }: KeeperOptions, log: StoredLog, offset: number): string[] {
  const image = imageAt(release, log, offset)!
  const records = recordsOf(
    release,
    log.batches.filter(batch => endOf(batch) > offset),
  )
  return records
    .flatMap(record => applyRecord(image, record))
    .flatMap(change => {
      if (change.type === 'topicDeleted') return change.topic.partitions.map(({ partition }) => `${change.topic.topicId}/${partition}`)
      if (change.type !== 'partitionChanged') return []
      const { topic, partition, previous } = change
      return previous?.replicas.includes(nodeId) && !partition.replicas.includes(nodeId) ? [`${topic.topicId}/${partition.partition}`] : []
    })
}

function recordsOf(release: Release, batches: StoredLog['batches']): MetadataRecord[] {
  return batches.flatMap(({ payloads }) => payloads.filter(isOfImage).map(payload => readRecord(release, payload)))
}

function isOfImage(payload: Uint8Array): boolean {
  return !isControlEntry(payload)
}
